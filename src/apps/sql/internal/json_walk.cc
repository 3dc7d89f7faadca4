// Each after_...() yields what follows its part, or null when that is malformed.
#include "sql/internal/json_walk.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/json_escapes.h"
#include "base/json_text.h"
#include "base/number_text.h"
#include "base/utf8.h"
#include "serde/framing.h"

namespace moldau::sql::internal {
namespace {

constexpr std::string_view kJsonSpace = " \n\t\r";

bool is_digit(char letter) { return letter >= '0' && letter <= '9'; }

const char* after_space(const char* at) {
  while (*at <= ' ' && (*at == ' ' || *at == '\n' || *at == '\t' || *at == '\r')) ++at;
  return at;
}

// The bytes that stand for themselves in a string.
constexpr auto kPlainInString = [] {
  std::array<bool, 256> plain{};
  for (std::size_t byte = ' '; byte < plain.size(); ++byte)
    plain[byte] = byte != '"' && byte != '\\';
  return plain;
}();

[[gnu::noinline]] const char* after_escape(const char* at) {
  if (*at++ != '\\') return nullptr;
  if (*at == 'u') return std::strspn(at + 1, "0123456789abcdefABCDEF") < 4 ? nullptr : at + 5;
  return std::string_view("\"\\/bfnrt").contains(*at) ? at + 1 : nullptr;
}

[[gnu::always_inline]] inline const char* after_string(const char* at, bool& escaped) {
  if (*at++ != '"') return nullptr;
  for (;;) {
    while (kPlainInString[static_cast<unsigned char>(*at)]) ++at;
    if (*at == '"') return at + 1;
    escaped = true;
    if ((at = after_escape(at)) == nullptr) return nullptr;
  }
}

const char* after_digits(const char* at) {
  if (!is_digit(*at)) return nullptr;
  while (is_digit(*at)) ++at;
  return at;
}

const char* after_number(const char* at) {
  if (*at == '-') ++at;
  at = *at == '0' ? at + 1 : after_digits(at);
  if (at != nullptr && *at == '.') at = after_digits(at + 1);
  if (at == nullptr || (*at != 'e' && *at != 'E')) return at;
  return after_digits(at + (at[1] == '+' || at[1] == '-' ? 2 : 1));
}

const char* after_word(const char* at, std::string_view word) {
  for (const char letter : word) {
    if (*at++ != letter) return nullptr;
  }
  return at;
}

const char* after_container(const char* at, int depth, JsonMembers* members);

// A scan spends most of its time here, and a call for each member would be a third of that.
[[gnu::always_inline]] inline const char* after_value(const char* at, int depth,
                                                      JsonMembers* members) {
  if (bool escaped = false; *at == '"') return after_string(at, escaped);
  if (*at == 't') return after_word(at, "true");
  if (*at == 'f') return after_word(at, "false");
  if (*at == 'n') return after_word(at, "null");
  return *at == '{' || *at == '[' ? after_container(at, depth, members) : after_number(at);
}

const char* after_container(const char* at, int depth, JsonMembers* members) {
  if (depth == kJsonDepthMax) return nullptr;
  const char close = *at == '{' ? '}' : ']';
  at = after_space(at + 1);
  if (*at == close) return at + 1;
  for (;;) {
    std::string_view name;
    bool escaped = false;
    if (close == '}') {
      const char* end = after_string(at, escaped);
      if (end == nullptr) return nullptr;
      name = {at + 1, end - 1};
      if (*(at = after_space(end)) != ':') return nullptr;
      at = after_space(at + 1);
    }
    const char* end = after_value(at, depth + 1, nullptr);
    if (end == nullptr) return nullptr;
    if (members != nullptr) members->emplace_back() = {name, {at, end}, escaped};
    at = after_space(end);
    if (*at != ',') return *at == close ? at + 1 : nullptr;
    at = after_space(at + 1);
  }
}

bool is_json_space(char letter) { return letter <= ' ' && kJsonSpace.contains(letter); }

std::string unescaped(std::string_view text) {
  std::string meaning;
  base::append_json_unescaped(meaning, text);
  return meaning;
}

// The text begins with \u. Yields how many of its bytes were used.
std::size_t respell_code_point(std::string& out, std::string_view text) {
  constexpr std::size_t kUnit = 6;
  std::size_t used = 2 * kUnit;
  std::string letter = unescaped(text.substr(0, used));
  if (base::utf8_character_bytes(letter) != 4) letter = unescaped(text.substr(0, used = kUnit));
  if (letter.size() > 4 || (letter == base::kUtf8Replacement && (text[2] | ' ') == 'd')) {
    out += text.substr(0, 2);
    return 2;
  }
  std::string quoted;
  base::append_json_string(quoted, letter);
  out.append(quoted, 1, quoted.size() - 2);
  return used;
}

}  // namespace

std::string_view json_text_in(std::string_view bytes) {
  if (bytes.starts_with('{') && bytes.ends_with('}')) return bytes;
  if (bytes.starts_with('\0')) {
    const auto framed = serde::unframe(base::as_bytes(bytes), std::nullopt);
    // Not a number: one byte of Avro would often pass for one.
    const std::string_view payload = framed ? base::as_text(framed->payload) : "";
    const std::size_t first = payload.find_first_not_of(kJsonSpace);
    if (first == payload.npos || !std::string_view("{[\"").contains(payload[first])) return bytes;
    bytes = payload;
  }
  if (bytes.starts_with("\xEF\xBB\xBF")) bytes.remove_prefix(3);
  while (!bytes.empty() && is_json_space(bytes.front())) bytes.remove_prefix(1);
  while (!bytes.empty() && (is_json_space(bytes.back()) || (bytes.back() == 0 && bytes[0] != 0))) {
    bytes.remove_suffix(1);
  }
  return bytes;
}

bool walk_json(std::string_view text, JsonMembers* members) {
  if (members != nullptr) members->clear();
  return !text.empty() && after_value(text.data(), 0, members) == text.data() + text.size();
}

void append_respelled(std::string& out, std::string_view text) {
  for (std::size_t at = text.find('\\'); at != text.npos; at = text.find('\\')) {
    out += text.substr(0, at);
    text.remove_prefix(at);
    if (text.starts_with("\\u")) {
      text.remove_prefix(respell_code_point(out, text));
      continue;
    }
    const std::string_view escape = text.substr(0, 2);
    out += escape == "\\/" ? "/" : escape;
    text.remove_prefix(escape.size());
  }
  out += text;
}

void append_plain_json(std::string& out, std::string_view value, Respell which) {
  const char* const end = value.data() + value.size();
  const char* run = value.data();  // from here on the bytes stay, and are copied at once
  for (const char* at = run; at < end;) {
    if (*at != '"') {
      if (is_json_space(*at)) out.append(std::exchange(run, at + 1), at);
      ++at;
      continue;
    }
    bool escaped = false;
    const std::string_view string(at, after_string(at, escaped));
    at += string.size();
    if (escaped && (which == Respell::kAll || *after_space(at) == ':')) {
      out.append(std::exchange(run, at), string.data());
      append_respelled(out, string);
    }
  }
  out.append(run, end);
}

std::vector<const char*> json_nodes_of(std::string_view value) {
  std::vector<const char*> nodes;
  const char* const end = value.data() + value.size();
  for (const char* at = value.data(); at < end;) {
    const bool starts = !is_json_space(*at) && !std::string_view("}],:").contains(*at);
    if (starts) nodes.push_back(at);
    at = starts && *at != '{' && *at != '[' ? after_value(at, 0, nullptr) : at + 1;
  }
  return nodes;
}

// --- Paths --------------------------------------------------------------------------------------

std::optional<JsonPath::Step> JsonPath::take_name(std::string_view& text) {
  if (!text.starts_with('"')) {
    const std::string_view name = text.substr(0, text.find_first_of(".["));
    text.remove_prefix(name.size());
    return name.empty() ? std::nullopt : std::optional(Step{.name = std::string(name)});
  }
  std::size_t end = 1;
  while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2U : 1U;
  if (end >= text.size()) return std::nullopt;
  Step step{.name = unescaped(text.substr(1, end - 1))};
  text.remove_prefix(end + 1);
  return step;
}

std::optional<JsonPath::Step> JsonPath::take_index(std::string_view& text) {
  const std::size_t end = text.find(']');
  if (end == text.npos) return std::nullopt;
  std::string_view digits = text.substr(0, end);
  text.remove_prefix(end + 1);
  if (digits == "#") return Step{.from_end = true};
  if (digits.starts_with("#-")) digits.remove_prefix(1);
  Step step{.from_end = digits.starts_with('-')};
  if (step.from_end) digits.remove_prefix(1);
  if (digits.empty() || !std::ranges::all_of(digits, is_digit)) return std::nullopt;
  step.index = base::parse_integer<std::size_t>(digits).value_or(SIZE_MAX);
  return step;
}

std::optional<std::vector<JsonPath::Step>> JsonPath::steps_of(std::string_view text) {
  std::vector<Step> steps;
  while (!text.empty()) {
    const char first = text[0];
    text.remove_prefix(1);
    if (first != '.' && first != '[') return std::nullopt;
    std::optional<Step> step = first == '.' ? take_name(text) : take_index(text);
    if (!step) return std::nullopt;
    steps.push_back(std::move(*step));
  }
  return steps;
}

std::optional<JsonPath> JsonPath::parse(std::string_view text) {
  JsonPath path;
  if (text == "$" || text.starts_with("$.") || text.starts_with("$[")) {
    path.steps_ = steps_of(text.substr(1));
    return path.steps_ ? std::optional(std::move(path)) : std::nullopt;
  }
  const std::string name(text);
  path.whole_name_ = Step{.name = name};
  path.steps_ = steps_of(text.starts_with('[') ? name : "[" + name + "]");
  if (!path.steps_ && text.find_first_of(".[\"") != text.npos) path.steps_ = steps_of("." + name);
  return path;
}

[[gnu::always_inline]] inline JsonPath::Found JsonPath::Step::find(
    std::string_view parent, const JsonMembers& members) const {
  if (parent[0] != (name ? '{' : '[')) return {};
  if (!name) {
    const std::size_t at = from_end && index <= members.size() ? members.size() - index : index;
    return at < members.size() ? Found{.value = members[at].value} : Found();
  }
  Found found;
  const std::string_view sought = *name;
  // Names are too short to be worth a call of memcmp.
  const auto is_sought = [&](std::string_view one) {
    return one.size() == sought.size() &&
           std::mismatch(one.begin(), one.end(), sought.begin()).first == one.end();
  };
  for (const JsonMember& member : members) {
    if (!is_sought(member.name) && (!member.escaped || unescaped(member.name) != sought)) continue;
    if (found.value.empty()) {
      found.value = member.value;
    } else if (found.value != member.value) {
      found.repeated = true;
    }
  }
  return found;
}

JsonPath::Found JsonPath::find(std::string_view root, const JsonMembers& members) const {
  Found found = whole_name_ ? whole_name_->find(root, members) : Found();
  if (!found.value.empty() || !steps_) return found;
  found.value = root;
  for (const Step& step : *steps_) {
    const bool top = &step == steps_->data();
    if (!top && !walk_json(found.value, &inner_)) return {};
    const Found next = step.find(found.value, top ? members : inner_);
    if (next.value.empty()) return {};
    found = {.value = next.value, .repeated = found.repeated || next.repeated};
  }
  return found;
}

}  // namespace moldau::sql::internal
