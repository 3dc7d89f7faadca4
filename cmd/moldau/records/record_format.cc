#include "cmd/moldau/records/record_format.h"

#include <algorithm>
#include <charconv>

#include "base/endian.h"

namespace moldau::cmd {
namespace {

constexpr std::string_view kLetters = "tpoTkKsSRh";

struct Unescaped {
  char letter = 0;
  std::size_t size = 1;  // of what stands behind the backslash
};

Unescaped unescaped(std::string_view text) {
  switch (text[0]) {
    case 'n':
      return {'\n'};
    case 't':
      return {'\t'};
    case 'r':
      return {'\r'};
    case '0':
      return {'\0'};
    case 'x': {
      unsigned number = 0;
      const std::string_view digits = text.substr(1, 2);
      const auto [end, error] =
          std::from_chars(digits.data(), digits.data() + digits.size(), number, 16);
      if (error != std::errc()) return {'x'};
      return {static_cast<char>(number), 1 + static_cast<std::size_t>(end - digits.data())};
    }
    default:
      return {text[0]};
  }
}

std::int64_t size_of(const std::optional<base::Bytes>& bytes) {
  return bytes ? static_cast<std::int64_t>(bytes->size()) : -1;
}

void append_binary_size(const std::optional<base::Bytes>& bytes, std::string& out) {
  std::array<std::byte, sizeof(std::int32_t)> size{};
  base::store_be(size.data(), static_cast<std::int32_t>(size_of(bytes)));
  out += base::as_text(size);
}

}  // namespace

std::expected<RecordFormat, std::string> RecordFormat::parse(std::string_view text, Escape escape) {
  RecordFormat format;
  format.escape_ = escape;
  std::string literal;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool last = i + 1 == text.size();
    if (text[i] == '\\' && !last) {
      const Unescaped said = unescaped(text.substr(i + 1));
      literal += said.letter;
      i += said.size;
    } else if (text[i] == '%' && !last && text[i + 1] == '%') {
      literal += text[++i];
    } else if (text[i] == '%') {
      const char letter = last ? '\0' : text[++i];
      if (last || kLetters.find(letter) == std::string_view::npos) {
        return std::unexpected("--format: %" + std::string(last ? 0 : 1, letter) +
                               " is not known; there are %t %p %o %T %k %K %s %S %R %h and %%");
      }
      if (!literal.empty()) format.pieces_.push_back({.text = std::exchange(literal, {})});
      format.pieces_.push_back({.letter = letter});
    } else {
      literal += text[i];
    }
  }
  if (!literal.empty()) format.pieces_.push_back({.text = literal});
  return format;
}

bool RecordFormat::shows(char letter) const {
  return std::ranges::find(pieces_, letter, &Piece::letter) != pieces_.end();
}

void RecordFormat::append_bytes(const std::optional<base::Bytes>& bytes, std::string& out) const {
  if (bytes) append_escaped(base::as_text(*bytes), escape_, out);
}

void RecordFormat::append_headers(const record::RecordView& record, std::string& out) const {
  if (record.header_count == 0) return;
  const char* comma = "";
  for (const record::HeaderView& header : record.headers()) {
    out += comma;
    append_escaped(header.key, escape_, out);
    out += '=';
    append_bytes(header.value, out);
    comma = ",";
  }
}

void RecordFormat::append(const base::TopicPartition& partition, const record::RecordView& record,
                          std::string& out) const {
  for (const Piece& piece : pieces_) {
    switch (piece.letter) {
      case 't':
        out += partition.topic.view();
        break;
      case 'p':
        out += std::to_string(partition.partition.value());
        break;
      case 'o':
        out += std::to_string(record.offset.value());
        break;
      case 'T':
        out += std::to_string(record.timestamp.value());
        break;
      case 'k':
        append_bytes(record.key, out);
        break;
      case 'K':
        out += std::to_string(size_of(record.key));
        break;
      case 's':
        append_bytes(record.value, out);
        break;
      case 'S':
        out += std::to_string(size_of(record.value));
        break;
      case 'R':
        append_binary_size(record.value, out);
        break;
      case 'h':
        append_headers(record, out);
        break;
      default:
        out += piece.text;
    }
  }
}

}  // namespace moldau::cmd
