// Walks Avro's binary encoding. One walk serves validation and printing, so the two agree.
#include <bit>
#include <cstring>
#include <utility>

#include "base/endian.h"
#include "base/utf8.h"
#include "serde/avro/branches.h"
#include "serde/avro/connect.h"
#include "serde/avro/logical.h"
#include "serde/avro/model.h"
#include "serde/avro/reals.h"
#include "serde/avro/views.h"
#include "serde/internal/steps.h"

namespace moldau::serde::avro {
namespace {

// Each record around a value may skip it once more, to read its fields in another order.
constexpr Steps kSkipsPerStep = 8;

// Most strings are short and ASCII, for which a call costs more than the check.
[[gnu::always_inline]] inline bool is_text(std::string_view text) {
  std::uint64_t bits = 0;
  if (text.size() < 8) {
    for (const char c : text) bits |= static_cast<unsigned char>(c);
  } else {
    std::memcpy(&bits, text.data() + text.size() - 8, 8);
    for (std::size_t at = 0; at + 8 < text.size(); at += 8) {
      std::uint64_t word = 0;
      std::memcpy(&word, text.data() + at, 8);
      bits |= word;
    }
  }
  return (bits & 0x8080'8080'8080'8080) == 0 || base::is_valid_utf8(text);
}

std::size_t steps_for(base::Bytes payload) {
  return kStepsPerRecord + kStepsPerByte * payload.size();
}

// Its functions return false after they have set the error.
template <bool kPrints>
class Decoder {
 public:
  Decoder(base::Bytes payload, std::string* out, Steps steps)
      : at_(payload.data()),
        end_(at_ + payload.size()),
        steps_(steps),
        out_(out),
        out_end_(kPrints ? out->size() + kJsonBytesMax : 0) {}

  Result<void> run(const Type& type) {
    // Confluent's serializers write a schema of plain bytes without a length.
    return finish(type.kind == Kind::kBytes ? binary(type, left()) : value(type));
  }

  Result<void> run(Views& views) {
    views_ = &views;
    skip_steps_ = kSkipsPerStep * steps_;
    starts_.reserve(64);
    View& root = views.root();
    if (root.written->kind != Kind::kBytes) return finish(viewed(root));
    if (const ConnectType named = root.written->connect_type;
        named.is_known() && root.is_sought &&
        append_unscaled(*out_, base::as_text({at_, left()}), named.scale)) {
      return {};
    }
    if (root.wanted->kind != Kind::kBytes || root.wanted->logical != root.written->logical) {
      views.warn_of_unread(root, "The whole record was bytes.");
    }
    return run(*root.written);
  }

  [[nodiscard]] Steps steps() const { return steps_; }

  Result<const Type*> branch(const Type& of_union) {
    std::size_t index = 0;
    if (read_index(of_union.inner.size(), index, "branches")) return of_union.inner[index];
    return std::unexpected(std::move(error_));
  }

 private:
  friend class Decoder<!kPrints>;

  Result<void> finish(bool ok) {
    if (!ok) return std::unexpected(std::move(error_));
    if (left() > 0) return refuse("{} bytes are left after the schema's last value.", left());
    return {};
  }

  [[nodiscard]] std::size_t left() const { return static_cast<std::size_t>(end_ - at_); }

  template <class... Args>
  [[gnu::cold, gnu::noinline]] bool fail(fmt::format_string<Args&...> text, Args... args) {
    error_ = errors::error(text, args...);
    return false;
  }

  bool cut_short() { return fail("The bytes end within this value."); }

  [[gnu::always_inline]] void put(std::string_view text) {
    if constexpr (kPrints) out_->append(text);
  }

  [[gnu::always_inline]] bool read_long(std::int64_t& number) {
    const std::byte* at = at_;
    std::uint64_t bits = 0;
    for (unsigned shift = 0;; shift += 7) {
      if (at == end_) return cut_short();
      const auto byte = std::to_integer<std::uint64_t>(*at++);
      if (shift == 63 && byte > 1) return fail("The number has more than 64 bits.");
      bits |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    at_ = at;
    number = static_cast<std::int64_t>((bits >> 1) ^ -(bits & 1));
    return true;
  }

  [[gnu::always_inline]] bool read_length(std::size_t& length) {
    std::int64_t number = 0;
    if (!read_long(number)) return false;
    length = static_cast<std::size_t>(number);
    return length <= left() || fail("The length is {}, and {} bytes are left.", number, left());
  }

  [[gnu::always_inline]] bool read_index(std::size_t count, std::size_t& index, const char* what) {
    std::int64_t number = 0;
    if (!read_long(number)) return false;
    index = static_cast<std::size_t>(number);
    return index < count || fail("The index is {}, and there are {} {}.", number, count, what);
  }

  [[gnu::always_inline]] bool string(std::string_view& text) {
    std::size_t length = 0;
    if (!read_length(length)) return false;
    text = base::as_text({std::exchange(at_, at_ + length), length});
    if (!is_text(text)) return fail("The string is not UTF-8.");
    if constexpr (kPrints) json::append_string(*out_, text);
    return true;
  }

  bool binary(const Type& type, std::size_t length) {
    if (length > left()) return cut_short();
    if (type.logical == Logical::kDecimal && length > kDecimalBytesMax) {
      return fail("The decimal has {} bytes, and the limit is {}.", length, kDecimalBytesMax);
    }
    if constexpr (kPrints) append_binary(*out_, type, base::as_text({at_, length}));
    at_ += length;
    return true;
  }

  template <class Real, class Bits>
  [[gnu::always_inline]] bool real() {
    if (left() < sizeof(Real)) return cut_short();
    if constexpr (kPrints) {
      append_real(*out_, std::bit_cast<Real>(std::byteswap(base::load_be<Bits>(at_))));
    }
    at_ += sizeof(Real);
    return true;
  }

  [[gnu::always_inline]] bool value(const Type& declared) {
    if constexpr (kPrints) {
      if (out_->size() > out_end_) return fail("The JSON has over {} bytes.", kJsonBytesMax);
    }
    std::size_t size = 0;
    if (declared.kind == Kind::kUnion && !read_index(declared.inner.size(), size, "branches")) {
      return false;
    }
    if constexpr (kPrints) {
      if (declared.kind == Kind::kUnion && declared.contested[size])
        return contested(declared, size);
    }
    return bare(declared.kind == Kind::kUnion ? *declared.inner[size] : declared);
  }

  [[gnu::always_inline]] bool bare(const Type& type) {
    std::size_t size = 0;
    std::int64_t number = 0;
    std::string_view text;
    switch (type.kind) {
      case Kind::kNull:
        put("null");
        return true;
      case Kind::kBoolean:
        if (at_ == end_) return cut_short();
        if (*at_ > std::byte{1}) return fail("A boolean is the byte 0 or 1.");
        put(*at_++ == std::byte{1} ? "true" : "false");
        return true;
      case Kind::kInt:
      case Kind::kLong:
        if (!read_long(number)) return false;
        if (type.kind == Kind::kInt && !std::in_range<std::int32_t>(number)) {
          return fail("{} does not fit an int.", number);
        }
        if constexpr (kPrints) append_integer(*out_, type, number);
        return true;
      case Kind::kFloat:
        return real<float, std::uint32_t>();
      case Kind::kDouble:
        return real<double, std::uint64_t>();
      case Kind::kString:
        return string(text);
      case Kind::kBytes:
        return read_length(size) && binary(type, size);
      case Kind::kFixed:
        return binary(type, type.size);
      case Kind::kEnum:
        if (!read_index(type.symbols.size(), size, "symbols")) return false;
        if constexpr (kPrints) json::append_string(*out_, type.symbols[size].text);
        return true;
      default:
        if (++depth_ > kDepthMax) return fail("Values nest more than {} deep.", kDepthMax);
        if (!(type.kind == Kind::kRecord ? record(type) : blocks(type))) return false;
        --depth_;
        return true;
    }
  }

  [[gnu::always_inline]] bool spend(std::uint64_t steps) {
    if (std::cmp_greater(steps, steps_)) {
      steps_ = -1;
      return fail("The record claims more values than the limit of {} and {} for each byte.",
                  kStepsPerRecord, kStepsPerByte);
    }
    steps_ -= static_cast<Steps>(steps);
    return true;
  }

  bool record(const Type& type) {
    if (!spend(type.fields.size())) return false;
    put("{");
    for (const Field& field : type.fields) {
      put(&field == type.fields.data() ? "\"" : ",\"");
      put(field.name);
      put("\":");
      if (value(*field.type)) continue;
      in_field(error_, field.name);
      return false;
    }
    put("}");
    return true;
  }

  bool blocks(const Type& type, View* of_items = nullptr) {
    const bool is_map = type.kind == Kind::kMap;
    put(is_map ? "{" : "[");
    for (std::size_t index = 0;;) {
      std::int64_t count = 0;
      if (!read_long(count)) return false;
      if (count == 0) break;
      // A negative count is followed by the block's size, by which readers skip it.
      std::size_t size = 0;
      if (count < 0 && !read_length(size)) return false;
      const std::byte* const block_end = at_ + size;
      const auto bits = static_cast<std::uint64_t>(count);
      std::uint64_t items = count < 0 ? -bits : bits;
      if (!spend(items)) return false;
      for (; items > 0; --items, ++index) {
        if (index > 0) put(",");
        std::string_view key;
        if (is_map && !string(key)) return false;
        if (is_map) put(":");
        if (item(*type.inner[0], of_items)) continue;
        is_map ? in_field(error_, key) : in_item(error_, index);
        return false;
      }
      if (count < 0 && at_ != block_end)
        return fail("A block has not the {} bytes it claims.", size);
    }
    put(is_map ? "}" : "]");
    return true;
  }

  [[gnu::always_inline]] bool item(const Type& type, [[maybe_unused]] View* view) {
    if constexpr (kPrints) {
      if (view != nullptr) return viewed(*view);
    }
    return value(type);
  }

  // --- Branches that may look alike ---

  bool contested(const Type& of_union, std::size_t branch) {
    const std::size_t start = out_->size();
    if (!bare(*of_union.inner[branch])) return false;
    if (is_ambiguous(of_union, branch, start)) name_branch(*of_union.inner[branch], start);
    return true;
  }

  // Of what was printed from `start` on.
  bool is_ambiguous(const Type& of_union, std::size_t branch, std::size_t start) {
    const std::string_view text = std::string_view(*out_).substr(start);
    if (const auto known = needs_name_by_type(of_union, *of_union.inner[branch], text))
      return *known;
    // Each union around a value parses it again.
    if ((parsed_bytes_ += text.size()) > kJsonBytesMax) return true;
    const auto document = json::Document::parse(text, json::Source::kRecord);
    choice_steps_ += static_cast<Steps>(kStepsPerByte * text.size());
    return !document ||
           !Chooser(choice_steps_).choose(of_union, document->root()).is_bare(branch) ||
           choice_steps_ < 0;
  }

  void name_branch(const Type& branch, std::size_t start) {
    std::string head = "{";
    json::append_string(head, branch_name(branch));
    out_->insert(start, head + ':') += '}';
  }

  // --- As a query sees it ---

  bool viewed(View& view) {
    if (out_->size() > out_end_) return fail("The JSON has over {} bytes.", kJsonBytesMax);
    if (view.shown == nullptr && !views_->open(view)) {
      return fail("To read it by the latest schema takes more than {} steps.", kViewStepsMax);
    }
    if (std::size_t index = 0; view.written->kind == Kind::kUnion) {
      return read_index(view.inner.size(), index, "branches") && viewed(*view.inner[index]);
    }
    const std::size_t start = out_->size();
    if (!converted(view)) return false;
    if (view.naming == Naming::kNever) return true;
    if (view.naming == Naming::kAlways || is_ambiguous(*view.wanted, view.branch, start)) {
      view.naming == Naming::kWarnIfAmbiguous ? views_->warn_of_branch(view)
                                              : name_branch(*view.shown, start);
    }
    return true;
  }

  [[gnu::always_inline]] bool converted(const View& view) {
    const Type& written = *view.written;
    if (view.by_connect_type) return connect_value(view);
    if (written.kind == Kind::kRecord || !view.inner.empty()) {
      if (++depth_ > kDepthMax) return fail("Values nest more than {} deep.", kDepthMax);
      if (!(view.inner.empty() ? members(view) : blocks(written, view.inner[0]))) return false;
      --depth_;
      return true;
    }
    if (std::size_t index = 0; written.kind == Kind::kEnum) {
      if (!read_index(written.symbols.size(), index, "symbols")) return false;
      json::append_string(*out_, views_->symbol(view, index));
      return true;
    }
    return written.kind == view.shown->kind ? bare(*view.shown) : promoted(view);
  }

  bool connect_value(const View& view) {
    const Type& type = *view.written;
    const std::byte* const start = at_;
    std::int64_t number = type.connect_type.scale;  // or else a time, or a value's own scale
    std::size_t length = 0;
    if (type.kind != Kind::kBytes && !read_long(number)) return false;
    if (!type.connect_type.is_time()) {
      if (!read_length(length)) return false;
      const std::string_view bytes = base::as_text({std::exchange(at_, at_ + length), length});
      if (append_unscaled(*out_, bytes, number)) return true;
    } else if (type.kind == Kind::kLong || std::in_range<std::int32_t>(number)) {
      // Where the latest schema has a logical type, newer records have text.
      if (view.shown->logical != Logical::kNone) {
        append_integer(*out_, logical_form_of(type.connect_type, type.kind), number);
      } else {
        append_connect_time(*out_, number, type.connect_type, views_->reading());
      }
      return true;
    }
    at_ = start;
    return bare(type);
  }

  // A number keeps its digits, which a float or a double may not hold.
  bool promoted(const View& view) {
    if (view.written->kind == Kind::kFloat) return real<float, std::uint32_t>();
    if (view.shown->kind == Kind::kFloat || view.shown->kind == Kind::kDouble) {
      std::int64_t number = 0;
      if (!read_long(number)) return false;
      put(fmt::format("{}.0", number));
      return true;
    }
    const std::byte* const start = at_;
    if (bare(*view.shown)) return true;
    at_ = start;
    if (!bare(*view.written)) return false;
    views_->warn_of_unread(view, error_.message);
    return true;
  }

  // The members have each field of the writer, in any order.
  bool members(const View& view) {
    if (!spend(view.written->fields.size())) return false;
    const std::size_t first = starts_.size();
    starts_.push_back(at_);
    put("{");
    for (const View::Member& member : view.members) {
      put(member.head);
      if (member.position && !seek(*view.written, first, *member.position)) return false;
      if (!(member.position ? viewed(*member.view) : fallback(member))) {
        in_field(error_, member.name);
        return false;
      }
      if (member.position == starts_.size() - first - 1) starts_.push_back(at_);
    }
    put("}");
    at_ = starts_.back();
    starts_.resize(first);
    return true;
  }

  bool seek(const Type& record, std::size_t first, std::size_t position) {
    while (starts_.size() <= first + position) {
      const Field& field = record.fields[starts_.size() - first - 1];
      Decoder<false> skipper({starts_.back(), end_}, nullptr, skip_steps_);
      if (!skipper.value(*field.type)) {
        error_ = std::move(skipper.error_);
        in_field(error_, field.name);
        return false;
      }
      skip_steps_ = skipper.steps_;
      starts_.push_back(skipper.at_);
    }
    at_ = starts_[first + position];
    return true;
  }

  bool fallback(const View::Member& member) {
    const base::Bytes bytes = base::as_bytes(member.fallback);
    at_ = bytes.data();
    const std::byte* const end = std::exchange(end_, at_ + bytes.size());
    const Steps steps = std::exchange(steps_, static_cast<Steps>(steps_for(bytes)));
    const bool ok = viewed(*member.view);
    end_ = end;
    steps_ = steps;
    return ok;
  }

  const std::byte* at_;
  const std::byte* end_;
  Steps steps_;
  std::size_t depth_ = 0;
  std::string* const out_;
  const std::size_t out_end_;
  Error error_;
  std::size_t parsed_bytes_ = 0;
  Steps choice_steps_ = kStepsPerText;
  Steps skip_steps_ = 0;
  Views* views_ = nullptr;
  std::vector<const std::byte*> starts_;  // of the fields found so far, for each open record
};

}  // namespace

Result<void> check(const Type& type, base::Bytes payload, Steps& left) {
  return internal::within(left, steps_for(payload), [&](Steps& steps) {
    Decoder<false> decoder(payload, nullptr, steps);
    Result<void> done = decoder.run(type);
    steps = decoder.steps();
    return done;
  });
}

Result<const Type*> branch_of(const Type& of_union, base::Bytes payload) {
  return Decoder<false>(payload, nullptr, 0).branch(of_union);
}

Result<void> decode(const Type& type, base::Bytes payload, std::string& out) {
  return Decoder<true>(payload, &out, static_cast<Steps>(steps_for(payload))).run(type);
}

Result<void> decode(Views& views, base::Bytes payload, std::string& out) {
  return Decoder<true>(payload, &out, static_cast<Steps>(steps_for(payload))).run(views);
}

}  // namespace moldau::serde::avro
