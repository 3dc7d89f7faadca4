// Feeds arbitrary fields, under a right checksum, to the readers of the store's objects. What they
// accept must encode to the same bytes, and be fit for the decisions.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/endian.h"
#include "tier/manifest.h"
#include "tier/names.h"
#include "tier/owner_record.h"
#include "tier/policy.h"

using namespace moldau;

namespace {

template <class T>
std::expected<T, std::string> read_as(std::string_view magic, base::Bytes fields,
                                      std::int16_t version = tier::kFormatVersion) {
  static_cast<void>(tier::decode<T>(fields));
  base::ByteBuffer object;
  object.append(base::as_bytes(magic));
  base::store_be(object.extend(sizeof version).data(), version);
  if (!fields.empty()) object.append(fields);
  const std::uint32_t crc = base::crc32c(object.span());
  base::store_be(object.extend(sizeof crc).data(), crc);
  auto decoded = tier::decode<T>(object.span());
  if (decoded) ASSERT(tier::encode(*decoded) == object.freeze());
  return decoded;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const base::Bytes bytes = std::as_bytes(std::span(data, size));
  if (auto manifest = read_as<tier::Manifest>("MTMF", bytes)) {
    ASSERT(tier::common_end(*manifest, manifest->epochs, manifest->end) <= manifest->end);
    tier::Expiry(*manifest, {.high_watermark = manifest->end, .retention_bytes = 1})
        .finish(*manifest);
    ASSERT(tier::decode<tier::Manifest>(tier::encode(*manifest).span()).has_value());
  }
  if (const auto page = read_as<tier::Page>("MTPG", bytes)) {
    const tier::ObjectId id = tier::page_ref(page->segments.front().id, *page).id;
    ASSERT(tier::parse_object_key(tier::object_key("a/b/0/", id, tier::kPageSuffix)).has_value());
  }
  std::ignore = read_as<tier::Manifest>("MTMF", bytes, tier::kInlineIndexesVersion);
  std::ignore = read_as<tier::Index>("MTIX", bytes);
  std::ignore = read_as<tier::Marker>("MTMK", bytes);
  std::ignore = read_as<tier::OwnerRecord>("MTER", bytes);
  static_cast<void>(tier::parse_object_key(base::as_text(bytes)));
  return 0;
}
