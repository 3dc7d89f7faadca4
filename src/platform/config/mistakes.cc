#include "config/mistakes.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/control_characters.h"
#include "base/nearest_word.h"
#include "base/text.h"
#include "base/utf8.h"
#include "config/guards.h"
#include "config/link_settings.h"
#include "config/principal.h"
#include "config/table.h"
#include "config/tls_settings.h"
#include "config/value.h"

namespace moldau::config {
namespace {

// --- characters ---

// Unicode's White_Space and Default_Ignorable_Code_Point, and the blank of Braille.
constexpr std::pair<char32_t, char32_t> kInvisibleRanges[] = {
    {0xa0, 0xa0},     {0xad, 0xad},     {0x34f, 0x34f},     {0x115f, 0x1160},  {0x1680, 0x1680},
    {0x17b4, 0x17b5}, {0x180b, 0x180f}, {0x2000, 0x200f},   {0x202f, 0x202f},  {0x205f, 0x206f},
    {0x2800, 0x2800}, {0x3000, 0x3000}, {0x3164, 0x3164},   {0xfe00, 0xfe0f},  {0xfeff, 0xfeff},
    {0xffa0, 0xffa0}, {0xfff0, 0xfffb}, {0x1d173, 0x1d17a}, {0xe0000, 0xe0fff}};

bool is_invisible(char32_t code) {
  return code >= 0x7f && (base::is_control_code(code) ||
                          std::ranges::any_of(kInvisibleRanges, [code](const auto& range) {
                            return code >= range.first && code <= range.second;
                          }));
}

bool fits_no_key(char32_t code) { return code <= ' ' || code >= 0x7f; }

std::string code_name(char32_t code) {
  return fmt::format("U+{:04X}", static_cast<std::uint32_t>(code));
}

std::string_view after_first_character(std::string_view text) {
  return text.substr(std::max(base::utf8_character_bytes(text), 1UZ));
}

std::optional<std::string> character_mistake(std::string_view name, std::string_view value) {
  // An empty line or a comment sets nothing, whatever indents it.
  std::string_view seen = name;
  while (!seen.empty() && is_invisible(base::code_point(seen))) seen = after_first_character(seen);
  if (seen.empty() && !name.empty()) seen = value;
  if (seen.empty() || seen.starts_with('#') || seen.starts_with('!')) return std::nullopt;
  std::string shown;
  std::optional<char32_t> first;
  for (std::string_view rest = name; !rest.empty(); rest = after_first_character(rest)) {
    const char32_t code = base::code_point(rest);
    if (fits_no_key(code) && !first) first = code;
    shown += fits_no_key(code) ? "<" + code_name(code) + ">" : std::string(1, rest.front());
  }
  if (!first) return std::nullopt;
  // Behind a plain blank, the key that was meant has become the value.
  const std::string_view meant = seen.substr(0, seen.find_first_of("=: \t"));
  if (seen.data() == value.data() && find_broker_key(meant) != nullptr) {
    shown += " " + std::string(meant);
  }
  const bool invisible = *first <= ' ' || is_invisible(*first);
  return "the key " + shown + " has the " + (invisible ? "invisible " : "") + "character " +
         code_name(*first) + ", so it names no setting. Type the line again to apply it, or " +
         "delete the line to keep what is in force";
}

// --- misspelt keys ---

// Valid for Java's clients, librdkafka or an older Kafka, and absent from the table of the broker.
constexpr std::string_view kOtherSecurityKeys[] = {
    "delegation.token.master.key",
    "enable.sasl.oauthbearer.unsecure.jwt",
    "enable.ssl.certificate.verification",
    "https.ca.location",
    "https.ca.pem",
    "sasl.kerberos.keytab",
    "sasl.kerberos.keytab.content",
    "sasl.kerberos.principal",
    "sasl.mechanism",
    "sasl.mechanisms",
    "sasl.oauthbearer.assertion.claim.iat",
    "sasl.oauthbearer.assertion.jwt.template.file",
    "sasl.oauthbearer.assertion.private.key.pem",
    "sasl.oauthbearer.client.id",
    "sasl.oauthbearer.client.secret",
    "sasl.oauthbearer.config",
    "sasl.oauthbearer.extensions",
    "sasl.oauthbearer.grant.type",
    "sasl.oauthbearer.header.urlencode",
    "sasl.oauthbearer.metadata.authentication.type",
    "sasl.oauthbearer.method",
    "sasl.oauthbearer.token",
    "sasl.password",
    "sasl.username",
    "security.protocol",
    "ssl.ca.certificate.stores",
    "ssl.ca.location",
    "ssl.ca.pem",
    "ssl.certificate.location",
    "ssl.certificate.pem",
    "ssl.crl.location",
    "ssl.curves.list",
    "ssl.engine.id",
    "ssl.engine.location",
    "ssl.key.location",
    "ssl.key.pem",
    "ssl.providers",
    "ssl.sigalgs.list",
};

const std::vector<std::string_view>& security_keys() {
  static const std::vector<std::string_view> all = [] {
    std::vector<std::string_view> names;
    for (const Key& key : keys(Scope::kBroker)) {
      if (is_guard_key(key.name)) names.push_back(key.name);
    }
    names.insert(names.end(), std::begin(kOtherSecurityKeys), std::end(kOtherSecurityKeys));
    return names;
  }();
  return all;
}

bool is_valid_key(std::string_view key) {
  return find_key(Scope::kBroker, key) != nullptr ||
         std::ranges::count(kOtherSecurityKeys, key) > 0;
}

// The key of security that ends the name, behind a prefix.
std::optional<std::string_view> key_behind_prefix(std::string_view name) {
  std::optional<std::string_view> longest;
  for (const std::string_view key : security_keys()) {
    const bool ends = name.size() > key.size() && name.ends_with(key) &&
                      name[name.size() - key.size() - 1] == '.';
    if (ends && key.size() > longest.value_or("").size()) longest = key;
  }
  return longest;
}

// For a name without a listener's prefix.
std::optional<std::string_view> meant_security_key(std::string_view name) {
  // No key is nearly so long, and the search takes time by the length.
  constexpr std::size_t kNameBytesMax = 100;
  if (is_valid_key(name) || name.size() > kNameBytesMax) return std::nullopt;
  std::string plain = base::lower(name);
  std::ranges::replace_if(plain, [](char c) { return c == '_' || c == '-'; }, '.');
  // A plugin or a tool names its own connections so, as in zookeeper.ssl.keystore.location.
  if (const auto key = key_behind_prefix(plain)) {
    return plain == "moldau." + std::string(*key) ? key : std::nullopt;
  }
  if (const auto near = base::nearest_word(plain, security_keys())) {
    const auto of_broker = nearest_key(Scope::kBroker, plain);
    const std::array both{*near, of_broker.value_or(*near)};
    return base::nearest_word(plain, both) == near ? near : std::nullopt;
  }
  const std::vector<std::string_view> words = fields_of(plain, '.');
  // Scripts have variables of their own, such as KAFKA_SSL_ENABLED and KAFKA_SSL_KEY.
  const bool is_general =
      words.size() < 3 && (plain.starts_with("ssl") || plain.starts_with("sasl"));
  for (const std::string_view key : security_keys()) {
    const bool lacks_last_word =
        words.size() > 1 && !is_general && key.substr(0, key.rfind('.')) == plain;
    if (plain.starts_with(key) || lacks_last_word ||
        std::ranges::is_permutation(words, fields_of(key, '.'))) {
      return key;
    }
  }
  return std::nullopt;
}

std::optional<std::string> meant_listener_key(std::string_view name) {
  constexpr std::string_view kPrefix = "listener.name.";
  const std::string any_listener = std::string(kPrefix) + "NAME.";
  const auto split = split_listener_key(name);
  if (!split) {
    constexpr std::array<std::string_view, 1> kFirstWord{"listener"};
    const std::string plain = base::lower(name);
    const auto key = key_behind_prefix(plain);
    if (!key || !base::nearest_word(plain.substr(0, plain.find('.')), kFirstWord)) {
      return std::nullopt;
    }
    return any_listener + std::string(*key);
  }
  if (is_valid_key(split->key)) return std::nullopt;
  const std::string_view unprefixed = name.substr(kPrefix.size());
  if (std::ranges::count(security_keys(), unprefixed) > 0) {
    return any_listener + std::string(unprefixed);
  }
  std::string prefix = std::string(kPrefix) + std::string(split->listener) + ".";
  std::string_view rest = split->key;
  // A mechanism may follow the listener.
  if (const std::size_t dot = rest.find(".sas"); dot != rest.npos && dot == rest.find('.')) {
    prefix += rest.substr(0, dot + 1);
    rest.remove_prefix(dot + 1);
  }
  return meant_security_key(rest).transform(
      [&prefix](std::string_view key) { return prefix + std::string(key); });
}

// --- values ---

constexpr std::string_view kQuotes[] = {"\"",     "'",      "`",      "\u2018",
                                        "\u2019", "\u201c", "\u201d", "\u201e"};

bool begins_with_quote(std::string_view text) {
  return std::ranges::any_of(kQuotes, [text](auto quote) { return text.starts_with(quote); });
}

bool has_comment(std::string_view value) {
  for (const std::string_view start : {" #", "\t#", " //", "\t//", " ; ", " ! "}) {
    if (value.contains(start)) return true;
  }
  return value.starts_with('#');
}

constexpr std::string_view kCommentClause =
    "a comment, which counts as one only on a line of its own";

// A node opens data under any name that it has, so these are judged before it creates one.
bool names_data_directories(std::string_view key) {
  return key == "log.dirs" || key == "log.dir" || key == "metadata.log.dir" ||
         key == "cordoned.log.dirs" || key == "moldau.tier.url";
}

std::optional<std::string> value_mistake(const Key& key, std::string_view value) {
  if (!key.honoured() || key.sensitive() || names_data_directories(key.name)) return std::nullopt;
  if (key.name == "moldau.audit.file") return path_mistake(value);
  // A file that is only read cannot be found under a wrong name.
  if (key.name.ends_with(".location") || key.name.ends_with(".file")) return std::nullopt;
  if (const auto code = invisible_character(value)) return "the invisible character " + *code;
  // A rule holds a pattern, and has a parser of its own.
  if (key.name.ends_with(".rules")) return std::nullopt;
  std::string text(value);
  if (key.name == "super.users" || key.name.ends_with(".principals")) {
    // A semicolon separates these, and a certificate may be that of "CN=Team #1".
    std::erase(text, ';');
    for (char digit = '0'; digit <= '9' && text.contains('='); ++digit) {
      const std::string number{'#', digit};
      while (text.contains(number)) text.erase(text.find(number), 1);
    }
  }
  if (has_comment(text)) return std::string(kCommentClause);
  if (std::ranges::any_of(split_list(value), begins_with_quote)) return "quotes";
  return std::nullopt;
}

}  // namespace

std::optional<std::string> invisible_character(std::string_view text) {
  for (; !text.empty(); text = after_first_character(text)) {
    if (const char32_t code = base::code_point(text); is_invisible(code)) return code_name(code);
  }
  return std::nullopt;
}

bool is_guard_key(std::string_view key) {
  constexpr std::string_view kStarts[] = {"allow.everyone.",
                                          "authorizer.",
                                          "client.quota.callback.",
                                          "delegation.token.",
                                          "listener.security.",
                                          "moldau.acls.",
                                          "moldau.audit.",
                                          "moldau.console.write",
                                          "moldau.edge.principals",
                                          "moldau.http.data",
                                          "moldau.http.metrics.",
                                          "moldau.http.tls",
                                          "moldau.links.key.",
                                          "moldau.proxy.",
                                          "moldau.residency.",
                                          "moldau.sasl.",
                                          "moldau.syslog.principal",
                                          "moldau.tier.region",
                                          "moldau.tls.",
                                          "security.",
                                          "super.users"};
  return is_security_key(key) || key.ends_with(".policy.class.name") ||
         std::ranges::any_of(kStarts, [key](auto start) { return key.starts_with(start); });
}

std::optional<std::string> path_mistake(std::string_view path) {
  if (const auto code = invisible_character(path)) return "the invisible character " + *code;
  if (has_comment(path)) return std::string(kCommentClause);
  for (const std::string_view step : fields_of(path, '/')) {
    if (begins_with_quote(step) || step.contains('"') || step.ends_with('\'')) return "quotes";
    if (step == "~" || path.starts_with('~')) return "a tilde, which only a shell expands";
    if (step.starts_with('$')) return "a variable, which only a shell expands";
  }
  return std::nullopt;
}

std::optional<std::string> key_mistake(std::string_view name, std::string_view value) {
  if (auto mistake = character_mistake(name, value)) return mistake;
  if (base::trim(value).empty()) return std::nullopt;
  std::optional<std::string> meant = meant_listener_key(name);
  if (!meant && !split_listener_key(name)) meant = meant_security_key(name);
  if (!meant) return std::nullopt;
  return std::string(name) +
         " is not a known configuration, and would guard nothing; did you mean " + *meant +
         "? Correct it, or delete it";
}

std::optional<std::string> setting_mistake(std::string_view name, std::string_view value) {
  const Key* key = find_broker_key(name);
  if (key == nullptr || character_mistake(name, value)) return key_mistake(name, value);
  value = base::trim(value);
  const std::string setting = std::string(name) + "=" + std::string(value);
  if (const auto consequence = unenforced_guard(name, value)) {
    return setting + " cannot be honoured: this node loads no Java classes. Delete the setting " +
           "if you accept this: " + std::string(*consequence);
  }
  const auto split = split_listener_key(name);
  if (const auto why = split && is_guard_key(key->name) ? no_listener_effect(*split) : std::nullopt;
      why && !value.empty()) {
    return std::string(name) + " would guard nothing: " + std::string(*why) +
           ". Correct it, or delete it";
  }
  if (const auto clause = value_mistake(*key, value)) {
    return "Invalid value " + std::string(value) + " for configuration " + std::string(name) +
           ": it has " + *clause + ". Write only the value itself";
  }
  for (const Mismatch& mismatch : setting_mismatches(name, value)) {
    if (!mismatch.plausible) return mismatch.text();
  }
  return std::nullopt;
}

}  // namespace moldau::config
