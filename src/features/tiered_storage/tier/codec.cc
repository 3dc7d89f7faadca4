// The bytes of manifests, pages, indexes and the marker: a magic number, the version, the fields in
// big-endian order, and a CRC-32C of all that. A list or text begins with its length in 32 bits.
// One list of fields serves both directions, and its order is frozen.
// In version 2 a manifest's fields are followed by the inline index of each segment.
#include <algorithm>
#include <concepts>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "base/crc32c.h"
#include "base/endian.h"
#include "tier/manifest.h"
#include "tier/names.h"
#include "tier/owner_record.h"

namespace moldau::tier {
namespace {

template <class T, class Wanted>
concept Is = std::same_as<std::remove_const_t<T>, Wanted>;

auto fields(Is<ObjectId> auto& x) { return std::tie(x.home, x.base, x.writer, x.nonce); }
auto fields(Is<Chunk> auto& x) { return std::tie(x.end, x.bytes, x.crc, x.max_timestamp); }
auto fields(Is<Segment> auto& x) {
  return std::tie(x.id, x.chunks, x.index_bytes, x.has_aborted, x.merges, x.first_copied,
                  x.last_copied);
}
auto fields(Is<Page> auto& x) { return std::tie(x.segments); }
auto fields(Is<Extent> auto& x) { return std::tie(x.end, x.bytes, x.time); }
auto fields(Is<PageRef> auto& x) {
  return std::tie(x.id, x.end, x.segments, x.dropped, x.bytes, x.max_timestamp, x.oldest);
}
auto fields(Is<logstate::AbortedTxn> auto& x) {
  return std::tie(x.producer_id, x.first_offset, x.last_offset, x.last_stable_offset);
}
auto fields(Is<logstate::EpochEntry> auto& x) { return std::tie(x.epoch, x.start_offset); }
auto fields(Is<std::pair<std::string, std::string>> auto& x) { return std::tie(x.first, x.second); }
auto fields(Is<Index> auto& x) { return std::tie(x.aborted, x.producers); }
auto fields(Is<OpenTxn> auto& x) { return std::tie(x.producer_id, x.first_offset, x.aborted); }
auto fields(Is<Garbage> auto& x) { return std::tie(x.kind, x.id, x.due); }
auto fields(Is<Marker> auto& x) { return std::tie(x.store_id); }
auto fields(Is<OwnerRecord> auto& x) { return std::tie(x.era, x.highest_epoch, x.topics); }
auto fields(Is<Manifest> auto& x) {
  return std::tie(x.sequence, x.nonce, x.state, x.heir, x.leader_epoch, x.synced, x.topic,
                  x.partitions, x.settings, x.start, x.end, x.was_cut, x.compacted_upto,
                  x.purged_upto, x.highest_producer_id, x.epochs, x.open, x.late_aborts, x.pages,
                  x.segments, x.garbage);
}

template <class T>
constexpr std::string_view kMagic = std::same_as<T, Manifest>      ? "MTMF"
                                    : std::same_as<T, Page>        ? "MTPG"
                                    : std::same_as<T, Index>       ? "MTIX"
                                    : std::same_as<T, OwnerRecord> ? "MTER"
                                                                   : "MTMK";
constexpr std::size_t kMagicBytes = 4;
constexpr std::size_t kCrcBytes = 4;

class FieldWriter {
 public:
  base::ByteBuffer bytes;

  template <class T>
  void put(const T& value) {
    if constexpr (std::same_as<T, bool>) {
      put(static_cast<std::int8_t>(value));
    } else if constexpr (std::integral<T>) {
      base::store_be(bytes.extend(sizeof(T)).data(), value);
    } else if constexpr (std::is_enum_v<T>) {
      put(std::to_underlying(value));
    } else if constexpr (std::same_as<T, std::string>) {
      put_sized(base::as_bytes(value));
    } else if constexpr (std::same_as<T, base::SharedBytes>) {
      put_sized(value.span());
    } else if constexpr (requires { value.value(); }) {
      put(value.value());
    } else if constexpr (requires { value.size(); }) {
      put(static_cast<std::uint32_t>(value.size()));
      for (const auto& element : value) put(element);
    } else {
      std::apply([this](const auto&... field) { (this->put(field), ...); }, fields(value));
    }
  }

 private:
  void put_sized(base::Bytes content) {
    put(static_cast<std::uint32_t>(content.size()));
    if (!content.empty()) bytes.append(content);
  }
};

// After a failure all further values are zero or empty.
class FieldReader {
 public:
  explicit FieldReader(base::Bytes bytes) : rest_(bytes) {}
  [[nodiscard]] bool complete() const { return !failed_ && rest_.empty(); }

  template <class T>
  void get(T& value) {
    if constexpr (std::same_as<T, bool>) {
      const auto byte = number<std::uint8_t>();
      failed_ = failed_ || byte > 1;
      value = byte == 1;
    } else if constexpr (std::integral<T>) {
      value = number<T>();
    } else if constexpr (std::is_enum_v<T>) {
      value = static_cast<T>(number<std::underlying_type_t<T>>());
    } else if constexpr (std::same_as<T, std::string> || std::same_as<T, base::TopicName>) {
      value = T(std::string(base::as_text(take(number<std::uint32_t>()))));
    } else if constexpr (std::same_as<T, base::SharedBytes>) {
      value = base::SharedBytes::copy_of(take(number<std::uint32_t>()));
    } else if constexpr (requires { typename T::rep; }) {
      value = T(number<typename T::rep>());
    } else if constexpr (requires { value.size(); }) {
      for (auto left = number<std::uint32_t>(); left > 0 && !failed_; --left) {
        get(value.emplace_back());
      }
    } else {
      std::apply([this](auto&... field) { (this->get(field), ...); }, fields(value));
    }
  }

 private:
  base::Bytes take(std::size_t size) {
    failed_ = failed_ || size > rest_.size();
    if (failed_) return {};
    return std::exchange(rest_, rest_.subspan(size)).first(size);
  }
  template <std::integral T>
  T number() {
    const base::Bytes bytes = take(sizeof(T));
    return failed_ ? T{} : base::load_be<T>(bytes.data());
  }

  base::Bytes rest_;
  bool failed_ = false;
};

bool is_valid(const ObjectId& id) {
  return id.base >= base::Offset(0) && id.writer >= base::LeaderEpoch(0) &&
         (id.home.empty() || is_partition_prefix(id.home));
}

// They must begin at or above `end`, which then is theirs.
bool ascend(const std::vector<Segment>& segments, base::Offset& end) {
  for (const Segment& segment : segments) {
    if (!is_valid(segment.id) || segment.id.base < end || segment.chunks.empty()) return false;
    end = segment.id.base;
    for (const Chunk& chunk : segment.chunks) {
      if (chunk.end <= end || chunk.bytes == 0) return false;
      end = chunk.end;
    }
  }
  return true;
}

bool is_valid(const Page& page) {
  base::Offset end(0);
  return !page.segments.empty() && ascend(page.segments, end);
}

bool is_valid(const Manifest& manifest) {
  base::Offset end(0);
  for (const PageRef& page : manifest.pages) {
    if (!is_valid(page.id) || page.id.base < end || page.end <= page.id.base) return false;
    if (page.dropped >= page.segments) return false;
    end = page.end;
  }
  if (!ascend(manifest.segments, end) || end > manifest.end) return false;
  logstate::EpochEntry before;
  for (const logstate::EpochEntry& entry : manifest.epochs) {
    if (entry.epoch <= before.epoch || entry.start_offset <= before.start_offset) return false;
    before = entry;
  }
  const auto is_known = [](const Garbage& garbage) {
    return is_valid(garbage.id) && garbage.kind >= Garbage::Kind::kSegment &&
           garbage.kind <= Garbage::Kind::kPageAndSegments;
  };
  return manifest.state >= State::kLive && manifest.state <= State::kTakenOver &&
         manifest.start >= base::Offset(0) && manifest.start <= manifest.end &&
         (manifest.pages.empty() || !manifest.segments.empty()) &&
         std::ranges::all_of(manifest.garbage, is_known);
}

bool is_valid(const Index& /*index*/) { return true; }
bool is_valid(const OwnerRecord& mark) { return mark.highest_epoch >= base::LeaderEpoch(0); }
bool is_valid(const Marker& marker) { return base::Uuid::parse(marker.store_id).has_value(); }

std::int16_t version_of(const auto& /*object*/) { return kFormatVersion; }
std::int16_t version_of(const Manifest& manifest) {
  return manifest.inline_bytes() > 0 ? kInlineIndexesVersion : kFormatVersion;
}

constexpr std::size_t kHeadBytes = kMagicBytes + sizeof kFormatVersion;

template <class T>
std::expected<base::Bytes, std::string> checked_part(base::Bytes bytes) {
  if (bytes.size() < kHeadBytes + kCrcBytes) return std::unexpected("it is cut off");
  if (!base::as_text(bytes).starts_with(kMagic<T>)) {
    return std::unexpected("it is another kind of object");
  }
  const base::Bytes checked = bytes.first(bytes.size() - kCrcBytes);
  if (base::crc32c(checked) != base::load_be<std::uint32_t>(bytes.last(kCrcBytes).data())) {
    return std::unexpected("its checksum is wrong");
  }
  return checked;
}

}  // namespace

bool is_intact_manifest(base::Bytes bytes) { return checked_part<Manifest>(bytes).has_value(); }

template <class T>
base::SharedBytes encode(const T& object) {
  FieldWriter out;
  out.bytes.append(base::as_bytes(kMagic<T>));
  out.put(version_of(object));
  out.put(object);
  if constexpr (std::same_as<T, Manifest>) {
    if (version_of(object) == kInlineIndexesVersion) {
      for (const Segment& segment : object.segments) out.put(segment.inline_index);
    }
  }
  out.put(base::crc32c(out.bytes.span()));
  return out.bytes.freeze();
}

template <class T>
std::expected<T, std::string> decode(base::Bytes bytes) {
  const auto checked = checked_part<T>(bytes);
  if (!checked) return std::unexpected(checked.error());
  const auto version = base::load_be<std::int16_t>(bytes.subspan(kMagicBytes).data());
  if (version != kFormatVersion &&
      (version != kInlineIndexesVersion || !std::same_as<T, Manifest>)) {
    return std::unexpected("its version " + std::to_string(version) + " needs a newer release");
  }
  T object;
  FieldReader in(checked->subspan(kHeadBytes));
  in.get(object);
  if constexpr (std::same_as<T, Manifest>) {
    if (version == kInlineIndexesVersion) {
      for (Segment& segment : object.segments) in.get(segment.inline_index);
    }
  }
  if (!in.complete() || !is_valid(object) || version != version_of(object)) {
    return std::unexpected("its fields do not fit together");
  }
  return object;
}

template base::SharedBytes encode(const Manifest&);
template base::SharedBytes encode(const Page&);
template base::SharedBytes encode(const Index&);
template base::SharedBytes encode(const Marker&);
template base::SharedBytes encode(const OwnerRecord&);
template std::expected<Manifest, std::string> decode(base::Bytes);
template std::expected<Page, std::string> decode(base::Bytes);
template std::expected<Index, std::string> decode(base::Bytes);
template std::expected<Marker, std::string> decode(base::Bytes);
template std::expected<OwnerRecord, std::string> decode(base::Bytes);

}  // namespace moldau::tier
