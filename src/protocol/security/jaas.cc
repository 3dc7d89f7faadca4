#include "security/jaas.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "base/utf8.h"
#include "security/sasl_text.h"

namespace moldau::security {
namespace {

class JaasReader {
 public:
  explicit JaasReader(std::string_view text) : text_(text) {}

  [[nodiscard]] bool at_end() {
    skip_blanks();
    return at_ == text_.size();
  }
  [[nodiscard]] bool take(char mark) {
    if (at_end() || text_[at_] != mark) return false;
    ++at_;
    return true;
  }
  [[nodiscard]] std::unexpected<std::string> lacks(std::string_view what) const {
    const auto line = 1 + std::ranges::count(text_.substr(0, at_), '\n');
    return std::unexpected("line " + std::to_string(line) + " lacks " + std::string(what));
  }

  // In quotes or without.
  std::expected<std::string, std::string> word(std::string_view what) {
    if (take('"')) return rest_of_quoted('"');
    if (take('\'')) return rest_of_quoted('\'');
    const std::size_t end = std::min(text_.find_first_of(" \t\r\n\f=;{}\"'", at_), text_.size());
    if (end == at_) return lacks(what);
    const std::size_t from = std::exchange(at_, end);
    return std::string(text_.substr(from, end - from));
  }

  std::expected<JaasEntry, std::string> entry() {
    JaasEntry read;
    read.module = TRY(word("the name of a login module"));
    constexpr std::string_view kFlag = "the word `required` after the login module";
    const std::string flag = base::lower(TRY(word(kFlag)));
    if (flag != "required" && flag != "requisite" && flag != "sufficient" && flag != "optional") {
      return lacks(kFlag);
    }
    while (!take(';')) {
      std::string name = TRY(word("the `;` that ends the login module's options"));
      if (!take('=')) return lacks("a `=` after the name of an option, or a `;` before it");
      read.options[std::move(name)] = TRY(word("the value of an option"));
    }
    return read;
  }

 private:
  void skip_blanks() {
    while (at_ < text_.size()) {
      const std::string_view rest = text_.substr(at_);
      if (static_cast<unsigned char>(rest.front()) <= ' ') {
        ++at_;
      } else if (rest.starts_with("//")) {
        at_ += std::min(rest.find('\n'), rest.size());
      } else if (rest.starts_with("/*")) {
        const std::size_t end = rest.find("*/", 2);
        at_ += end == std::string_view::npos ? rest.size() : end + 2;
      } else {
        return;
      }
    }
  }

  // As Java's StreamTokenizer reads what follows a backslash.
  void append_escaped(std::string& out) {
    const auto is_octal = [&] {
      return at_ < text_.size() && text_[at_] >= '0' && text_[at_] <= '7';
    };
    if (is_octal()) {
      const int digits_max = text_[at_] <= '3' ? 3 : 2;
      std::uint32_t value = 0;
      for (int i = 0; i < digits_max && is_octal(); ++i) {
        value = value * 8 + static_cast<std::uint32_t>(text_[at_++] - '0');
      }
      return base::append_utf8(out, value);
    }
    const std::size_t known = std::string_view("abfnrtv").find(text_[at_]);
    out += known == std::string_view::npos ? text_[at_] : "\a\b\f\n\r\t\v"[known];
    ++at_;
  }

  std::expected<std::string, std::string> rest_of_quoted(char quote) {
    std::string out;
    while (at_ < text_.size() && text_[at_] != '\n' && text_[at_] != '\r') {
      const char c = text_[at_++];
      if (c == quote) return out;
      if (c == '\\' && at_ < text_.size()) {
        append_escaped(out);
      } else {
        out += c;
      }
    }
    return lacks("a closing quote");
  }

  std::string_view text_;
  std::size_t at_ = 0;
};

}  // namespace

std::optional<std::string> JaasEntry::option(std::string_view name) const {
  const auto found = options.find(name);
  if (found == options.end()) return std::nullopt;
  return found->second.reveal();
}

std::string JaasEntry::to_text() const {
  std::string text = jaas_quoted(module) + " required";
  for (const auto& [name, value] : options) {
    text += " " + jaas_quoted(name) + "=" + jaas_quoted(value.reveal());
  }
  return text + ";";
}

std::expected<JaasEntry, std::string> parse_jaas_config(std::string_view text) {
  JaasReader in(text);
  JaasEntry entry = TRY(in.entry());
  if (!in.at_end()) return std::unexpected("it has more than one login module, or text after `;`");
  return entry;
}

std::expected<JaasSections, std::string> parse_jaas_file(std::string_view text) {
  JaasReader in(text);
  JaasSections sections;
  while (!in.at_end()) {
    std::string name = TRY(in.word("the name of a section"));
    if (!in.take('{')) return in.lacks("a `{` after the name of a section");
    const auto [section, is_new] = sections.try_emplace(std::move(name));
    if (!is_new) return in.lacks("a name that no earlier section has");
    while (!in.take('}')) section->second.push_back(TRY(in.entry()));
    if (!in.take(';')) return in.lacks("a `;` after `}`");
  }
  return sections;
}

std::string jaas_quoted(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '\n' || c == '\r') {
      out += c == '\n' ? "\\n" : "\\r";
      continue;
    }
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  return out + '"';
}

}  // namespace moldau::security
