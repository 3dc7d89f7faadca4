#include "serde/internal/json.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <numeric>
#include <utility>

#include <boost/json/basic_parser_impl.hpp>

#include "base/digits.h"
#include "base/json_text.h"
#include "serde/internal/errors.h"

namespace moldau::serde::json {

template <class T>
std::span<T> Document::keep(std::span<const T> values) {
  if (values.empty()) return {};
  const std::size_t bytes = (values.size_bytes() + 7) / 8 * 8;
  if (bytes > free_.size()) {
    const std::size_t size = std::max({bytes, heap_bytes_ / 2 / 8 * 8, std::size_t{1024}});
    blocks_.push_back(std::make_unique_for_overwrite<std::byte[]>(size));
    free_ = {blocks_.back().get(), size};
    heap_bytes_ += size;
  }
  T* const kept = reinterpret_cast<T*>(free_.data());
  std::uninitialized_copy(values.begin(), values.end(), kept);
  free_ = free_.subspan(bytes);
  return {kept, values.size()};
}

// The handler of Boost.JSON's parser.
class Document::Builder {
 public:
  using Text = boost::json::string_view;
  using Code = boost::system::error_code;
  static constexpr std::size_t max_object_size = SIZE_MAX;
  static constexpr std::size_t max_array_size = SIZE_MAX;
  static constexpr std::size_t max_key_size = SIZE_MAX;
  static constexpr std::size_t max_string_size = SIZE_MAX;

  explicit Builder(Document& document) : document_(document) { open_.reserve(16); }

  bool on_document_begin(Code&) { return true; }
  bool on_document_end(Code&) {
    document_.root_ = document_.keep<Value>(open_).data();
    return true;
  }
  bool on_array_begin(Code& code) { return add(Kind::kArray, {}, code); }
  bool on_object_begin(Code& code) { return add(Kind::kObject, {}, code); }
  bool on_array_end(std::size_t count, Code&) { return close(count); }
  bool on_object_end(std::size_t count, Code&) {
    sort_keys(count);
    if (const std::size_t dropped = drop_repeated_keys(count)) sort_keys(count -= dropped);
    close(count);
    open_.back().by_key = document_.keep<std::uint32_t>(order_).data();
    return true;
  }
  bool on_key_part(Text text, std::size_t, Code&) { return add_part(text); }
  bool on_string_part(Text text, std::size_t, Code&) { return add_part(text); }
  bool on_number_part(Text text, Code&) { return add_part(text); }
  bool on_key(Text text, std::size_t, Code&) {
    key_ = whole(text);
    return true;
  }
  bool on_string(Text text, std::size_t, Code& code) {
    return add(Kind::kString, whole(text), code);
  }
  bool on_int64(std::int64_t, Text text, Code& code) { return add_number(text, code); }
  bool on_uint64(std::uint64_t, Text text, Code& code) { return add_number(text, code); }
  bool on_double(double, Text text, Code& code) { return add_number(text, code); }
  bool on_bool(bool value, Code& code) {
    return add(Kind::kBoolean, value ? "true" : "false", code);
  }
  bool on_null(Code& code) { return add(Kind::kNull, "null", code); }
  bool on_comment_part(Text, Code&) { return true; }
  bool on_comment(Text, Code&) { return true; }

 private:
  bool add_part(Text text) {
    parts_.append(text.data(), text.size());
    return true;
  }

  std::string_view whole(Text last) {
    std::span<const char> text(last.data(), last.size());
    if (!parts_.empty()) text = parts_.append(last.data(), last.size());
    const std::span<char> kept = document_.keep(text);
    parts_.clear();
    return {kept.data(), kept.size()};
  }

  bool add_number(Text text, Code& code) { return add(Kind::kNumber, whole(text), code); }

  bool add(Kind kind, std::string_view text, Code& code) {
    if (++count_ > kValuesMax) {
      code = boost::json::error::array_too_large;
      return false;
    }
    open_.push_back({.kind = kind, .key = std::exchange(key_, {}), .text = text});
    return true;
  }

  bool close(std::size_t count) {
    const auto items = document_.keep<Value>(std::span(open_).last(count));
    open_.resize(open_.size() - count);
    open_.back().items = items;
    return true;
  }

  void sort_keys(std::size_t count) {
    const auto members = std::span(open_).last(count);
    order_.resize(count);
    std::iota(order_.begin(), order_.end(), 0U);
    std::sort(order_.begin(), order_.end(), [members](std::uint32_t a, std::uint32_t b) {
      const int order = members[a].key.compare(members[b].key);
      return order != 0 ? order < 0 : a < b;
    });
  }

  static bool is_same_value(const Value& one, const Value& other) {
    return one.kind == other.kind && one.key == other.key && one.text == other.text &&
           std::ranges::equal(one.items, other.items, is_same_value);
  }

  std::size_t drop_repeated_keys(std::size_t count) {
    const auto members = std::span(open_).last(count);
    std::vector<bool> dropped;
    for (std::size_t i = 1; i < count; ++i) {
      if (members[order_[i - 1]].key != members[order_[i]].key) continue;
      if (!is_same_value(members[order_[i - 1]], members[order_[i]])) {
        document_.ambiguous_key_ = members[order_[i]].key;
      }
      dropped.resize(count);
      dropped[order_[i - 1]] = true;
    }
    if (dropped.empty()) return 0;
    std::size_t kept = 0;
    for (std::size_t i = 0; i < count; ++i) {
      if (!dropped[i]) members[kept++] = members[i];
    }
    open_.resize(open_.size() - (count - kept));
    return count - kept;
  }

  Document& document_;
  std::vector<Value> open_;  // each unfinished container, followed by its items so far
  std::vector<std::uint32_t> order_;
  std::string parts_;
  std::string_view key_;
  std::size_t count_ = 0;
};

Result<Document> Document::parse(std::string_view text, Source source) {
  const bool is_schema = source == Source::kSchema;
  const std::string_view what = is_schema ? "schema" : "value";
  if (is_schema && text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) {
    return errors::refuse("The {} is in UTF-16. Save it as UTF-8.", what);
  }
  boost::json::parse_options options;
  options.max_depth = is_schema ? kSchemaDepthMax : kDepthMax;
  options.allow_comments = is_schema;
  Document document;
  boost::json::basic_parser<Builder> parser(options, document);
  Builder::Code code;
  const std::size_t read = parser.write_some(false, text.data(), text.size(), code);
  if (code == boost::json::error::too_deep) {
    return errors::refuse("The {} nests more than {} levels of JSON.", what, options.max_depth);
  }
  if (code == boost::json::error::array_too_large) {
    return errors::refuse("The {} has more than {} values of JSON.", what, kValuesMax);
  }
  if (!code && read == text.size()) return document;
  const std::string_view before = text.substr(0, read);
  return errors::refuse("The {} is not JSON: {} at line {}, column {}.", what,
                        code ? code.message() : "extra data", std::ranges::count(before, '\n') + 1,
                        before.size() - (before.rfind('\n') + 1) + 1);
}

const Value* Value::find(std::string_view name) const {
  if (kind != Kind::kObject) return nullptr;
  const std::span order(by_key, items.size());
  const auto found =
      std::ranges::lower_bound(order, name, {}, [this](std::uint32_t i) { return items[i].key; });
  return found != order.end() && items[*found].key == name ? &items[*found] : nullptr;
}

std::string_view described(Kind kind) {
  constexpr std::array<std::string_view, 6> kWords = {"null",     "a boolean", "a number",
                                                      "a string", "an array",  "an object"};
  return kWords[std::to_underlying(kind)];
}

namespace {

std::string as_java_double(std::string_view text) {
  double value = 0;
  if (std::from_chars(text.begin(), text.end(), value).ec != std::errc()) return std::string(text);
  const base::Decimal number = base::Decimal::parse(fmt::format("{}", value));
  const std::int64_t power = number.magnitude() - 1;
  if (number.digits.empty() || (power >= -3 && power < 7)) {
    return fmt::format("{:.{}f}", value, std::max<std::int64_t>(1, -number.exponent));
  }
  return fmt::format("{}{}.{}E{}", number.negative ? "-" : "", number.digits[0],
                     number.digits.size() > 1 ? number.digits.substr(1) : "0", power);
}

}  // namespace

void append_string(std::string& out, std::string_view text) { base::append_json_string(out, text); }

void append(std::string& out, const Value& value, Style style) {
  const bool is_object = value.is(Kind::kObject);
  if (is_object || value.is(Kind::kArray)) {
    out += is_object ? '{' : '[';
    for (std::size_t i = 0; i < value.items.size(); ++i) {
      const Value& item = is_object && style.sorted ? value.sorted(i) : value.items[i];
      if (i > 0) out += ',';
      if (is_object) {
        append_string(out, item.key);
        out += ':';
      }
      append(out, item, style);
    }
    out += is_object ? '}' : ']';
  } else if (value.is(Kind::kString)) {
    append_string(out, value.text);
  } else if (style.java_doubles && value.is(Kind::kNumber) &&
             value.text.find_first_of(".eE") != std::string_view::npos) {
    out += as_java_double(value.text);
  } else {
    out += value.text;
  }
}

}  // namespace moldau::serde::json
