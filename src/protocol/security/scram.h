// SCRAM (RFC 5802, 7677) as Kafka speaks it: without channel binding and without normalized
// passwords, and with the extension tokenauth=true for delegation tokens. Both sides; nonces come
// in as arguments. Errors are clauses for the log, and hold nothing of a message. Pure; one owner.
// Source: ScramSaslServer.java, ScramMessages.java, ScramParser.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "security/digest.h"
#include "wire/user_scram_credential_record.h"

namespace moldau::security {

// The numbers are those of the records (frozen).
enum class ScramMechanism : std::int8_t { kSha256 = 1, kSha512 = 2 };

inline constexpr std::int32_t kScramIterationsMin = 4'096;
inline constexpr std::int32_t kScramIterationsMax = 16'384;
// Random bytes of a salt, and of a nonce before it is made printable.
inline constexpr std::size_t kScramRandomBytes = 24;

[[nodiscard]] std::string_view scram_name(ScramMechanism mechanism);
[[nodiscard]] std::optional<ScramMechanism> scram_named(std::string_view name);
[[nodiscard]] std::optional<ScramMechanism> scram_numbered(std::int8_t number);
[[nodiscard]] constexpr Digest digest_for(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::kSha256 ? Digest::kSha256 : Digest::kSha512;
}

// What a server keeps of a password.
using ScramCredential = wire::UserScramCredentialRecord;

[[nodiscard]] ScramCredential scram_credential(ScramMechanism mechanism, std::string_view user,
                                               std::string_view salted_password,
                                               std::string_view salt, std::int32_t iterations);
// The next two stretch the password, which takes milliseconds.
[[nodiscard]] ScramCredential scram_record(ScramMechanism mechanism, std::string_view user,
                                           std::string_view password, std::string_view salt,
                                           std::int32_t iterations = kScramIterationsMin);
// The value of --add-scram: SCRAM-SHA-256=[name=alice,password=secret]. `random_salt` is used when
// it names none. The error is a sentence.
[[nodiscard]] std::expected<ScramCredential, std::string> parse_add_scram(
    std::string_view argument, std::string_view random_salt);

// The password of a delegation token is this in base64.
[[nodiscard]] std::string token_hmac(std::string_view secret_key, std::string_view token_id);

// RFC 5801's form of a name, in which `,` and `=` are escaped; nothing when it is malformed.
[[nodiscard]] std::optional<std::string> from_sasl_name(std::string_view text);

// The client's first message.
struct ScramHello {
  std::string user;
  std::string acts_as;  // the authorization id, mostly empty
  std::string nonce;
  bool by_token = false;
  std::string header;  // the message up to the user
  std::string bare;    // and the rest
};
[[nodiscard]] std::expected<ScramHello, std::string_view> parse_scram_hello(
    std::string_view message);

class ScramServer {
 public:
  ScramServer(ScramMechanism mechanism, ScramHello hello, ScramCredential credential,
              std::string_view random);

  [[nodiscard]] const std::string& challenge() const { return challenge_; }
  // The server's last message, when the client has proved that it knows the password.
  [[nodiscard]] std::expected<std::string, std::string_view> finish(std::string_view message) const;

 private:
  Digest digest_;
  ScramHello hello_;
  ScramCredential credential_;
  std::string nonce_;
  std::string challenge_;
};

class ScramClient {
 public:
  struct Stretching {
    std::string salt;
    std::int32_t iterations = 0;
  };

  ScramClient(ScramMechanism mechanism, std::string_view user, bool by_token,
              std::string_view nonce);

  [[nodiscard]] std::string hello() const { return "n,," + bare_; }
  // How the server has stretched the password.
  [[nodiscard]] std::expected<Stretching, std::string_view> read_challenge(
      std::string_view message);
  [[nodiscard]] std::string proof(std::string_view salted_password);
  // Whether the server has proved that it knows the credential.
  [[nodiscard]] bool accepts(std::string_view message) const;

 private:
  Digest digest_;
  std::string nonce_;
  std::string bare_;
  std::string challenge_;
  std::string signature_;
};

}  // namespace moldau::security
