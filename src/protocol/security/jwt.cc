#include "security/jwt.h"

#include <algorithm>
#include <utility>

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include "base/base64.h"
#include "base/result.h"
#include "base/text.h"
#include "security/sasl_text.h"

namespace moldau::security {

struct SigningKey {
  std::string id;
  std::vector<std::string> algorithms;
  std::size_t coordinate_bytes = 0;  // of an ECDSA curve; else 0
  std::shared_ptr<EVP_PKEY> key;
};

namespace {

using JwtObject = boost::json::object;
template <class T>
using JwtOwned = std::unique_ptr<T, void (*)(T*)>;

constexpr int kRsaBitsMin = 2'048;
constexpr int kRsaBitsMax = 16'384;

struct JwtCurve {
  const char* name;
  const char* algorithm;
  std::size_t coordinate_bytes;
};
constexpr JwtCurve kJwtCurves[] = {
    {"P-256", "ES256", 32}, {"P-384", "ES384", 48}, {"P-521", "ES512", 66}};

// Empty for what is not an object.
JwtObject jwt_object(std::string_view json) {
  boost::json::error_code error;
  boost::json::value value = boost::json::parse(json, error);
  return error || !value.is_object() ? JwtObject() : std::move(value.get_object());
}

std::string jwt_text(const boost::json::value* value) {
  const auto* text = value == nullptr ? nullptr : value->if_string();
  return text == nullptr ? std::string() : std::string(text->data(), text->size());
}
std::string jwt_text(const JwtObject& object, std::string_view name) {
  return jwt_text(object.if_contains(name));
}
// Some providers write a key's numbers in plain base64, and Kafka takes that too.
std::string jwt_bytes(const JwtObject& object, std::string_view name) {
  const std::string text = jwt_text(object, name);
  return base::from_base64_url(text).value_or(base::from_base64(text).value_or(""));
}

std::optional<base::Timestamp> jwt_time(const JwtObject& claims, std::string_view name) {
  const boost::json::value* value = claims.if_contains(name);
  if (value == nullptr || !value->is_number()) return std::nullopt;
  boost::json::error_code error;
  constexpr double kSecondsMax = 1e12;  // so that no sum of times overflows
  const double seconds = std::clamp(value->to_number<double>(error), 0.0, kSecondsMax);
  return base::Timestamp(static_cast<std::int64_t>(seconds * 1'000));
}

const unsigned char* jwt_data(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
JwtOwned<BIGNUM> jwt_number(std::string_view bytes) {
  return {BN_bin2bn(jwt_data(bytes), static_cast<int>(bytes.size()), nullptr), &BN_free};
}

std::shared_ptr<EVP_PKEY> jwt_public_key(const char* type, OSSL_PARAM_BLD* builder) {
  const JwtOwned<OSSL_PARAM> values(OSSL_PARAM_BLD_to_param(builder), &OSSL_PARAM_free);
  const JwtOwned<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr),
                                       &EVP_PKEY_CTX_free);
  EVP_PKEY* key = nullptr;
  if (!values || !context || EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, values.get()) != 1) {
    return nullptr;
  }
  return {key, &EVP_PKEY_free};
}

void read_rsa_key(const JwtObject& json, OSSL_PARAM_BLD* builder, SigningKey& key) {
  const auto modulus = jwt_number(jwt_bytes(json, "n"));
  const auto exponent = jwt_number(jwt_bytes(json, "e"));
  if (!modulus || !exponent) return;
  const int bits = BN_num_bits(modulus.get());
  // With the exponent 1 anybody could sign.
  if (bits < kRsaBitsMin || bits > kRsaBitsMax || BN_num_bits(exponent.get()) < 2) return;
  OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus.get());
  OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent.get());
  key.key = jwt_public_key("RSA", builder);
  key.algorithms = {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"};
}

void read_curve_key(const JwtObject& json, OSSL_PARAM_BLD* builder, SigningKey& key) {
  for (const JwtCurve& curve : kJwtCurves) {
    if (jwt_text(json, "crv") != curve.name) continue;
    std::string point = "\x04";
    for (const std::string& coordinate : {jwt_bytes(json, "x"), jwt_bytes(json, "y")}) {
      if (coordinate.size() > curve.coordinate_bytes) return;
      point.append(curve.coordinate_bytes - coordinate.size(), '\0').append(coordinate);
    }
    OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve.name, 0);
    OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size());
    key.key = jwt_public_key("EC", builder);
    key.algorithms = {curve.algorithm};
    key.coordinate_bytes = curve.coordinate_bytes;
  }
}

// RFC 8037. RFC 9864 names the algorithm after the curve.
void read_edwards_key(const JwtObject& json, OSSL_PARAM_BLD* builder, SigningKey& key) {
  const std::string curve = jwt_text(json, "crv");
  const std::string point = jwt_bytes(json, "x");
  if ((curve != "Ed25519" && curve != "Ed448") || point.empty()) return;
  OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size());
  key.key = jwt_public_key(curve.c_str(), builder);
  key.algorithms = {"EdDSA", curve};
}

bool is_for_signatures(const JwtObject& json) {
  if (json.contains("use") && jwt_text(json, "use") != "sig") return false;
  const boost::json::value* operations = json.if_contains("key_ops");
  if (operations == nullptr) return true;
  const auto* list = operations->if_array();
  return list != nullptr && std::any_of(list->begin(), list->end(), [](const auto& operation) {
           return jwt_text(&operation) == "verify";
         });
}

// Null for one that is of no use.
std::shared_ptr<const SigningKey> read_signing_key(const JwtObject& json) {
  const JwtOwned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), &OSSL_PARAM_BLD_free);
  if (!builder || !is_for_signatures(json)) return nullptr;
  auto key = std::make_shared<SigningKey>();
  key->id = jwt_text(json, "kid");
  if (jwt_text(json, "kty") == "RSA") read_rsa_key(json, builder.get(), *key);
  if (jwt_text(json, "kty") == "EC") read_curve_key(json, builder.get(), *key);
  if (jwt_text(json, "kty") == "OKP") read_edwards_key(json, builder.get(), *key);
  ERR_clear_error();
  if (json.contains("alg")) {
    std::erase_if(key->algorithms, [&](const auto& name) { return name != jwt_text(json, "alg"); });
  }
  if (key->key == nullptr || key->algorithms.empty()) return nullptr;
  return key;
}

// A token has the two numbers side by side, and OpenSSL wants DER. Empty when they do not fit.
std::string ecdsa_der(std::string_view signature, std::size_t coordinate_bytes) {
  const JwtOwned<ECDSA_SIG> pair(ECDSA_SIG_new(), &ECDSA_SIG_free);
  if (!pair || signature.size() != 2 * coordinate_bytes) return {};
  auto r = jwt_number(signature.substr(0, coordinate_bytes));
  auto s = jwt_number(signature.substr(coordinate_bytes));
  if (!r || !s) return {};
  ECDSA_SIG_set0(pair.get(), r.release(), s.release());
  std::string der(static_cast<std::size_t>(std::max(i2d_ECDSA_SIG(pair.get(), nullptr), 0)), '\0');
  auto* into = reinterpret_cast<unsigned char*>(der.data());
  if (!der.empty()) i2d_ECDSA_SIG(pair.get(), &into);
  return der;
}

bool is_signed_by(const SigningKey& key, std::string_view algorithm, std::string_view content,
                  std::string signature) {
  if (key.coordinate_bytes > 0) signature = ecdsa_der(signature, key.coordinate_bytes);
  // EdDSA hashes the content by itself.
  const EVP_MD* digest = algorithm.starts_with("Ed")  ? nullptr
                         : algorithm.ends_with("256") ? EVP_sha256()
                         : algorithm.ends_with("384") ? EVP_sha384()
                                                      : EVP_sha512();
  const JwtOwned<EVP_MD_CTX> context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  EVP_PKEY_CTX* padding = nullptr;
  bool good = context && !signature.empty() &&
              EVP_DigestVerifyInit(context.get(), &padding, digest, nullptr, key.key.get()) == 1;
  if (good && algorithm.starts_with("PS")) {
    good = EVP_PKEY_CTX_set_rsa_padding(padding, RSA_PKCS1_PSS_PADDING) > 0 &&
           EVP_PKEY_CTX_set_rsa_pss_saltlen(padding, RSA_PSS_SALTLEN_DIGEST) > 0;
  }
  good = good && EVP_DigestVerify(context.get(), jwt_data(signature), signature.size(),
                                  jwt_data(content), content.size()) == 1;
  ERR_clear_error();
  return good;
}

bool has_audience(const JwtObject& claims, const std::vector<std::string>& wanted) {
  const auto is_wanted = [&](const boost::json::value& value) {
    return value.is_string() && std::ranges::find(wanted, jwt_text(&value)) != wanted.end();
  };
  const boost::json::value* audience = claims.if_contains("aud");
  if (audience == nullptr) return false;
  const auto* list = audience->if_array();
  return list == nullptr ? is_wanted(*audience)
                         : std::any_of(list->begin(), list->end(), is_wanted);
}

std::expected<Bearer, std::string_view> check_claims(const JwtObject& claims,
                                                     const BearerRules& rules,
                                                     base::Timestamp now) {
  const std::int64_t skew = rules.clock_skew.count();
  const auto expires = jwt_time(claims, "exp");
  if (!expires) return std::unexpected("the token does not say when it expires");
  if (now.value() - skew >= expires->value()) return std::unexpected("the token has expired");
  const auto begins = jwt_time(claims, "nbf");
  if (claims.contains("nbf") && (!begins || now.value() + skew < begins->value())) {
    return std::unexpected("the token is not valid yet");
  }
  if (rules.issuer && jwt_text(claims, "iss") != *rules.issuer) {
    return std::unexpected("the token's issuer is not sasl.oauthbearer.expected.issuer");
  }
  if (!rules.audiences.empty() && !has_audience(claims, rules.audiences)) {
    return std::unexpected("the token's audience is none of sasl.oauthbearer.expected.audience");
  }
  const std::string subject = jwt_text(claims, rules.subject_claim);
  if (base::trim(subject, base::kWhitespace).empty()) {
    return std::unexpected("the token lacks the claim that sasl.oauthbearer.sub.claim.name names");
  }
  // Untrimmed: where users choose this claim, " admin" must not become admin.
  return Bearer{.subject = subject, .expires = *expires};
}

}  // namespace

std::expected<SigningKeys, std::string_view> parse_key_set(std::string_view json) {
  const JwtObject set = jwt_object(json);
  const boost::json::value* list = set.if_contains("keys");
  if (list == nullptr || !list->is_array()) {
    return std::unexpected("it is not a key set, which is a JSON object with the array \"keys\"");
  }
  if (list->get_array().size() > kSigningKeysMax) return std::unexpected("it has over 256 keys");
  SigningKeys keys;
  for (const boost::json::value& each : list->get_array()) {
    auto key = each.is_object() ? read_signing_key(each.get_object()) : nullptr;
    if (key != nullptr) keys.push_back(std::move(key));
  }
  return keys;
}

std::expected<Bearer, std::string_view> check_bearer_token(std::string_view token,
                                                           const SigningKeys& keys,
                                                           const BearerRules& rules,
                                                           base::Timestamp now) {
  constexpr std::string_view kNoJwt = "the token is not a JSON web token";
  const auto parts = split_at(token, '.');
  if (parts.size() != 3) return std::unexpected(kNoJwt);
  const JwtObject header = jwt_object(base::from_base64_url(parts[0]).value_or(""));
  const auto signature = base::from_base64_url(parts[2]);
  const std::string algorithm = jwt_text(header, "alg");
  if (algorithm.empty() || !signature) return std::unexpected(kNoJwt);
  if (!algorithm.starts_with("RS") && !algorithm.starts_with("PS") &&
      !algorithm.starts_with("ES") && !algorithm.starts_with("Ed")) {
    return std::unexpected("the token is not signed with RSA, ECDSA or EdDSA");
  }
  if (header.contains("crit")) return std::unexpected("the token has critical extensions");
  // Before the signature, so that an expired or foreign token causes no fetch of the key set.
  Bearer bearer =
      TRY(check_claims(jwt_object(base::from_base64_url(parts[1]).value_or("")), rules, now));
  const std::string id = jwt_text(header, "kid");
  const std::string_view content = token.substr(0, token.rfind('.'));
  // A token without a key id must not cost a check for each key of a large set.
  int tries_left = 4;
  for (const auto& key : keys) {
    if (!id.empty() && key->id != id) continue;
    if (std::ranges::find(key->algorithms, algorithm) == key->algorithms.end()) continue;
    if (is_signed_by(*key, algorithm, content, *signature)) return bearer;
    if (--tries_left == 0) break;
  }
  // A new key without an id, or with the id of an old one, looks like a wrong signature.
  return std::unexpected(kUnknownSigningKey);
}

GrantedToken parse_granted_token(std::string_view json) {
  const JwtObject object = jwt_object(json);
  GrantedToken granted{.token = jwt_text(object, "access_token"),
                       .error = jwt_text(object, "error")};
  if (granted.token.empty()) granted.token = jwt_text(object, "id_token");
  if (const auto lifetime = jwt_time(object, "expires_in")) {
    granted.lifetime = base::Milliseconds64(lifetime->value());
  }
  // A code is a short word; anything else may repeat what was sent.
  const bool is_code =
      granted.error.size() <= 40 &&
      granted.error.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") == std::string::npos;
  if (!is_code) granted.error.clear();
  return granted;
}

std::optional<base::Timestamp> claimed_expiry(std::string_view token) {
  const auto parts = split_at(token, '.');
  if (parts.size() != 3) return std::nullopt;
  return jwt_time(jwt_object(base::from_base64_url(parts[1]).value_or("")), "exp");
}

}  // namespace moldau::security
