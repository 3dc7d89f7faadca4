// Bearer tokens: JSON web tokens (RFC 7519) with an RSA, ECDSA or EdDSA signature, checked against
// a key set (RFC 7517). The key decides which algorithms count, so `none` and HMACs never do.
// Errors are clauses for the log, and hold nothing of a token. Pure; any thread.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace moldau::security {

inline constexpr std::size_t kSigningKeysMax = 256;

struct SigningKey;
using SigningKeys = std::vector<std::shared_ptr<const SigningKey>>;

// Keys of other kinds or uses, and RSA keys below 2048 bits, are passed over. None may be left.
[[nodiscard]] std::expected<SigningKeys, std::string_view> parse_key_set(std::string_view json);

struct BearerRules {
  std::optional<std::string> issuer;   // nothing: any
  std::vector<std::string> audiences;  // empty: any
  std::string subject_claim = "sub";
  base::Milliseconds64 clock_skew{0};
};

struct Bearer {
  std::string subject;
  base::Timestamp expires;
};

// The one error that a newer key set may cure: nothing else is wrong with the token.
inline constexpr std::string_view kUnknownSigningKey =
    "the key set has no usable key that fits the token's signature";

[[nodiscard]] std::expected<Bearer, std::string_view> check_bearer_token(std::string_view token,
                                                                         const SigningKeys& keys,
                                                                         const BearerRules& rules,
                                                                         base::Timestamp now);

// The response of a token endpoint (RFC 6749).
struct GrantedToken {
  std::string token;                 // empty when there is none
  std::string error;                 // the provider's code for why not, if any
  base::Milliseconds64 lifetime{0};  // 0 when the provider does not say
};
[[nodiscard]] GrantedToken parse_granted_token(std::string_view json);
// What a token says of itself, unchecked: for the client that holds it.
[[nodiscard]] std::optional<base::Timestamp> claimed_expiry(std::string_view token);

}  // namespace moldau::security
