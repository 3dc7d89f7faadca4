#include "security/sasl_messages.h"

#include "base/text.h"
#include "security/jaas.h"
#include "security/sasl_text.h"
#include "security/scram.h"

namespace moldau::security {

std::optional<std::string_view> login_module_of(std::string_view mechanism) {
  if (mechanism == kPlainMechanism) return kPlainLoginModule;
  if (mechanism == kBearerMechanism) return kBearerLoginModule;
  if (mechanism == kKerberosMechanism) return kKerberosLoginModule;
  if (scram_named(mechanism)) return kScramLoginModule;
  return std::nullopt;
}

std::optional<PlainHello> parse_plain_hello(std::string_view message) {
  const auto parts = split_at(message, '\0');
  if (parts.size() != 3) return std::nullopt;
  return PlainHello{.acts_as = std::string(parts[0]),
                    .user = std::string(parts[1]),
                    .password = std::string(parts[2])};
}

std::string plain_hello(std::string_view user, std::string_view password) {
  return '\0' + std::string(user) + '\0' + std::string(password);
}

std::optional<BearerHello> parse_bearer_hello(std::string_view message) {
  if (!message.ends_with("\x01\x01")) return std::nullopt;
  const auto fields = split_at(message.substr(0, message.size() - 2), '\x01');
  const auto header = split_at(fields.front(), ',');
  if (header.size() != 3 || header[0] != "n" || !header[2].empty()) return std::nullopt;
  BearerHello hello;
  if (header[1].starts_with("a=")) hello.acts_as = from_sasl_name(header[1].substr(2)).value_or("");
  if (hello.acts_as.empty() != header[1].empty()) return std::nullopt;
  constexpr std::string_view kField = "auth=bearer ";
  for (std::size_t i = 1; i < fields.size(); ++i) {
    if (!fields[i].contains('=')) return std::nullopt;
    if (!fields[i].starts_with("auth=")) continue;
    if (base::lower(fields[i].substr(0, kField.size())) != kField) return std::nullopt;
    hello.token = std::string(base::trim(fields[i].substr(kField.size()), base::kWhitespace));
  }
  if (hello.token.empty()) return std::nullopt;
  return hello;
}

std::string bearer_hello(std::string_view token,
                         const std::map<std::string, std::string>& extensions) {
  std::string message = "n,,\x01";
  message += "auth=Bearer " + std::string(token) + '\x01';
  for (const auto& [name, value] : extensions) {
    message.append(name).append("=").append(value).append(1, '\x01');
  }
  return message + '\x01';
}

}  // namespace moldau::security
