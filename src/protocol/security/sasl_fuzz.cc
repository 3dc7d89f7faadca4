// Whatever the bytes, the readers of SASL messages, JAAS settings, key sets, tokens and a
// provider's responses end with a result or an error, and none of them lets anybody in.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "base/base64.h"
#include "security/http_text.h"
#include "security/identity_provider.h"
#include "security/jaas.h"
#include "security/jwt.h"
#include "security/sasl_login.h"
#include "security/sasl_messages.h"
#include "security/scram.h"

namespace moldau::security {
namespace {

void read_as_scram(std::string_view text) {
  constexpr auto kMechanism = ScramMechanism::kSha256;
  const std::size_t line_end = text.find('\n');
  if (const auto hello = parse_scram_hello(text.substr(0, line_end))) {
    const ScramServer server(kMechanism, *hello,
                             scram_credential(kMechanism, "", "salted", "salt", 4'096), "n");
    ASSERT(!server.finish(text.substr(line_end + 1)));
  }
  ScramClient client(kMechanism, "user", false, "n");
  if (client.read_challenge(text)) static_cast<void>(client.proof("salted"));
  ASSERT(!client.accepts(text));
  // With a password each input would take milliseconds.
  if (text.contains("saltedpassword") || !text.contains("password")) {
    static_cast<void>(parse_add_scram(text, "salt").has_value());
  }
}

void read_as_jaas(std::string_view text) {
  static_cast<void>(parse_jaas_file(text).has_value());
  const auto entry = parse_jaas_config(text);
  if (!entry) return;
  const auto again = parse_jaas_config(entry->to_text());
  ASSERT(again && again->module == entry->module && again->options == entry->options);
  static_cast<void>(sasl_login_of([&](std::string_view key) -> std::optional<std::string> {
                      if (key == "sasl.mechanism") return entry->option("mechanism");
                      return key == "sasl.jaas.config" ? std::string(text) : entry->option(key);
                    }).has_value());
}

void read_as_bearer(std::string_view text) {
  // The generator of P-256, and the example of RFC 8037, as public keys.
  static const SigningKeys keys =
      parse_key_set(R"({"keys":[{"kty":"EC","crv":"P-256",)"
                    R"("x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",)"
                    R"("y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"},)"
                    R"({"kty":"OKP","crv":"Ed25519","key_ops":["verify"],)"
                    R"("x":"11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo="}]})")
          .value_or(SigningKeys());
  ASSERT(keys.size() == 2);
  ASSERT(!check_bearer_token(text, keys, {}, base::Timestamp(0)));
  // The claims {"exp":9,"sub":"a"} under ES256 and EdDSA, so that the text is the signature.
  for (const std::string header : {"eyJhbGciOiJFUzI1NiJ9", "eyJhbGciOiJFZERTQSJ9"}) {
    const std::string token = header + ".eyJleHAiOjksInN1YiI6ImEifQ." + std::string(text);
    ASSERT(!check_bearer_token(token, keys, {}, base::Timestamp(0)));
  }
  static_cast<void>(parse_key_set(R"({"keys":[{)" + std::string(text) + "}]}").has_value());
  static_cast<void>(parse_bearer_hello(text));
  static_cast<void>(parse_key_set(text).has_value());
  static_cast<void>(parse_granted_token(text));
  static_cast<void>(claimed_expiry(text));
  if (const auto url = parse_provider_url(text)) static_cast<void>(url->to_string());
}

void read_as_location(std::string_view text) {
  ProviderRequest request;
  request.url = {.scheme = ProviderUrl::Scheme::kHttps, .host = "a", .port = 443, .path = "/b/c?d"};
  request.authorization = std::string("Basic e");
  const auto next = request.redirected(text);
  if (!next) return;
  ASSERT(next->url.scheme == ProviderUrl::Scheme::kHttps);
  ASSERT(next->url.path.find_first_of("\r\n ") == std::string::npos);
  ASSERT(next->authorization.empty() || next->url.host == "a" || next->url.host == "A");
}

void read_as_http(std::string_view text) {
  for (const std::string_view head :
       {"", "HTTP/1.1 200 OK\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"}) {
    HttpResponseReader reader;
    reader.read(head);
    const std::size_t step = 1 + text.size() / 4;
    for (std::size_t at = 0; at < text.size(); at += step) reader.read(text.substr(at, step));
    reader.read_end();
    ASSERT(reader.take().body.size() <= text.size());
  }
}

}  // namespace
}  // namespace moldau::security

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace security = moldau::security;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  ASSERT(moldau::base::from_base64(moldau::base::to_base64(text)) == text);
  static_cast<void>(security::parse_plain_hello(text));
  security::read_as_scram(text);
  security::read_as_jaas(text);
  security::read_as_bearer(text);
  security::read_as_location(text);
  security::read_as_http(text);
  return 0;
}
