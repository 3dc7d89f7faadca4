#include "wire/printer.h"

#include <array>
#include <charconv>
#include <cmath>

#include "base/base64.h"
#include "base/json_text.h"

namespace moldau::wire {

void Printer::list(const void* structs, std::size_t count, std::int16_t version,
                   PrintOne print_one) {
  const char* separator = "";
  append("[");
  for (std::size_t i = 0; i < count && !full(); ++i) {
    append(separator);
    print_one(*this, structs, i, version);
    separator = comma();
  }
  append("]");
}

void Printer::append(std::string_view text) {
  if (full_) return;
  if (out_.size() + text.size() > limit_) {
    out_ += "...";
    full_ = true;
    return;
  }
  out_ += text;
}

void Printer::open(std::string_view type) {
  if (style_ == PrintStyle::kText) append(type);
  append(style_ == PrintStyle::kJson ? "{" : "(");
  first_ = true;
}

void Printer::close() {
  append(style_ == PrintStyle::kJson ? "}" : ")");
  first_ = false;
}

void Printer::key(std::string_view name) {
  if (!first_) append(comma());
  first_ = false;
  if (style_ == PrintStyle::kJson) append("\"");
  append(name);
  append(style_ == PrintStyle::kJson ? "\":" : "=");
}

void Printer::integer(std::int64_t number) {
  std::array<char, 24> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  append({digits.data(), static_cast<std::size_t>(end - digits.data())});
}

void Printer::value(double number) {
  if (!std::isfinite(number)) {
    quoted(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
    return;
  }
  std::array<char, 40> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  append({digits.data(), static_cast<std::size_t>(end - digits.data())});
}

void Printer::value(ErrorCode code) {
  if (style_ == PrintStyle::kJson) {
    integer(static_cast<std::int16_t>(code));
  } else {
    append(to_string(code));
  }
}

void Printer::value(const base::SharedBytes& bytes) {
  if (style_ == PrintStyle::kJson) {
    quoted(base::to_base64(bytes.text()));
    return;
  }
  integer(static_cast<std::int64_t>(bytes.size()));
  append(" bytes");
}

void Printer::value(const base::ByteChain& records) {
  if (style_ == PrintStyle::kJson) {
    append("{\"size\":");
    integer(static_cast<std::int64_t>(records.size()));
    append("}");
    return;
  }
  integer(static_cast<std::int64_t>(records.size()));
  append(" bytes of records");
}

void Printer::quoted(std::string_view text) {
  std::string escaped;
  base::append_json_string(escaped, text, base::JsonEscapes::kAllControls);
  append(escaped);
}

void Printer::unknown_tags(const UnknownTags& tags) {
  if (tags.empty()) return;
  key("unknown_tags");
  const char* separator = "";
  append("[");
  for (const UnknownTag& tag : tags) {
    if (full()) break;
    append(separator);
    append(style_ == PrintStyle::kJson ? "{\"tag\":" : "");
    integer(tag.tag);
    append(style_ == PrintStyle::kJson ? ",\"value\":" : ":");
    value(tag.bytes);
    append(style_ == PrintStyle::kJson ? "}" : "");
    separator = comma();
  }
  append("]");
}

}  // namespace moldau::wire
