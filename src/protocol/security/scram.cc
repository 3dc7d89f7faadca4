#include "security/scram.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/base64.h"
#include "base/number_text.h"
#include "base/result.h"
#include "base/text.h"
#include "base/utf8.h"
#include "security/sasl_text.h"

namespace moldau::security {
namespace {

constexpr std::string_view kMalformedScram = "a SCRAM message is malformed";
// A server must not keep a client busy for minutes.
constexpr std::int64_t kClientIterationsMax = 1'000'000;

std::string exclusive_or(std::string a, std::string_view b) {
  for (std::size_t i = 0; i < a.size() && i < b.size(); ++i) a[i] = static_cast<char>(a[i] ^ b[i]);
  return a;
}

bool is_scram_nonce(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::string to_sasl_name(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c == ',' || c == '=') {
      text += c == ',' ? "=2C" : "=3D";
    } else {
      text += c;
    }
  }
  return text;
}

using AddScramParts = std::map<std::string, std::string, std::less<>>;

// Unlike Kafka's, it lets a value in quotes have commas.
std::expected<AddScramParts, std::string> add_scram_parts(std::string_view text) {
  AddScramParts parts;
  while (!text.empty()) {
    const std::size_t equals = text.find('=');
    const std::string_view key = base::trim(text.substr(0, equals), base::kWhitespace);
    const bool known = key == "name" || key == "password" || key == "salt" ||
                       key == "saltedpassword" || key == "iterations";
    if (equals == std::string_view::npos || !known) {
      return std::unexpected(
          "--add-scram takes name=, password=, salt=, saltedpassword= and iterations= between the "
          "brackets; put a value that has a comma in double quotes");
    }
    text.remove_prefix(equals + 1);
    std::size_t end = std::min(text.find(','), text.size());
    if (text.starts_with('"') && text.find("\",", 1) != std::string_view::npos) {
      end = text.find("\",", 1) + 1;
    } else if (text.starts_with('"') && text.ends_with('"')) {
      end = text.size();
    }
    std::string_view value = text.substr(0, end);
    if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"')) {
      value = value.substr(1, value.size() - 2);
    }
    parts[std::string(key)] = value;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

}  // namespace

std::string_view scram_name(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<ScramMechanism> scram_named(std::string_view name) {
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    if (name == scram_name(mechanism)) return mechanism;
  }
  return std::nullopt;
}

std::optional<ScramMechanism> scram_numbered(std::int8_t number) {
  if (number != 1 && number != 2) return std::nullopt;
  return static_cast<ScramMechanism>(number);
}

ScramCredential scram_credential(ScramMechanism mechanism, std::string_view user,
                                 std::string_view salted_password, std::string_view salt,
                                 std::int32_t iterations) {
  const Digest digest = digest_for(mechanism);
  ScramCredential credential;
  credential.name = user;
  credential.mechanism = static_cast<std::int8_t>(mechanism);
  credential.salt = base::SharedBytes::copy_of(salt);
  credential.stored_key =
      base::SharedBytes::copy_of(digest_of(digest, hmac_of(digest, salted_password, "Client Key")));
  credential.server_key =
      base::SharedBytes::copy_of(hmac_of(digest, salted_password, "Server Key"));
  credential.iterations = iterations;
  return credential;
}

ScramCredential scram_record(ScramMechanism mechanism, std::string_view user,
                             std::string_view password, std::string_view salt,
                             std::int32_t iterations) {
  const std::string salted = stretch_password(digest_for(mechanism), password, salt, iterations);
  return scram_credential(mechanism, user, salted, salt, iterations);
}

std::expected<ScramCredential, std::string> parse_add_scram(std::string_view argument,
                                                            std::string_view random_salt) {
  argument = base::trim(argument, base::kWhitespace);
  const std::size_t open = argument.find("=[");
  const auto mechanism = scram_named(argument.substr(0, open));
  if (open == std::string_view::npos || !mechanism || !argument.ends_with(']')) {
    return std::unexpected(
        "--add-scram takes SCRAM-SHA-256=[name=NAME,password=PASSWORD], or the same with "
        "SCRAM-SHA-512");
  }
  AddScramParts parts = TRY(add_scram_parts(argument.substr(open + 2, argument.size() - open - 3)));
  const std::string name = parts["name"];
  if (name.empty() || !base::is_valid_utf8(name)) {
    return std::unexpected("--add-scram needs name= with the user's name, in UTF-8");
  }
  const std::int64_t count = parts.contains("iterations")
                                 ? base::parse_integer(parts["iterations"]).value_or(0)
                                 : kScramIterationsMin;
  if (count < kScramIterationsMin || count > kScramIterationsMax) {
    return std::unexpected("--add-scram takes iterations= from 4096 to 16384");
  }
  const auto iterations = static_cast<std::int32_t>(count);
  const bool has_salt = parts.contains("salt");
  const std::string salt =
      has_salt ? base::from_base64(parts["salt"]).value_or("") : std::string(random_salt);
  if (salt.empty()) return std::unexpected("--add-scram takes salt= in base64");
  if (!parts["password"].empty()) {
    return scram_record(*mechanism, name, parts["password"], salt, iterations);
  }
  const std::string salted = base::from_base64(parts["saltedpassword"]).value_or("");
  if (salted.empty() || !has_salt) {
    return std::unexpected("--add-scram needs password=, or saltedpassword= and salt= in base64");
  }
  return scram_credential(*mechanism, name, salted, salt, iterations);
}

std::string token_hmac(std::string_view secret_key, std::string_view token_id) {
  return hmac_of(Digest::kSha512, secret_key, token_id);
}

std::optional<std::string> from_sasl_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    const bool escaped = text.front() == '=';
    if (escaped && !text.starts_with("=2C") && !text.starts_with("=3D")) return std::nullopt;
    name += !escaped ? text.front() : text[1] == '2' ? ',' : '=';
    text.remove_prefix(escaped ? 3 : 1);
  }
  if (name.empty() || name.contains('\0') || !base::is_valid_utf8(name)) return std::nullopt;
  return name;
}

std::expected<ScramHello, std::string_view> parse_scram_hello(std::string_view message) {
  const auto parts = split_at(message, ',');
  // "y": the client could bind the channel, and has seen that the server cannot.
  if (parts.size() < 4 || (parts[0] != "n" && parts[0] != "y") || !parts[2].starts_with("n=") ||
      !parts[3].starts_with("r=") || !is_scram_nonce(parts[3].substr(2))) {
    return std::unexpected(kMalformedScram);
  }
  ScramHello hello;
  hello.user = from_sasl_name(parts[2].substr(2)).value_or("");
  if (parts[1].starts_with("a=")) hello.acts_as = from_sasl_name(parts[1].substr(2)).value_or("");
  if (hello.user.empty() || hello.acts_as.empty() != parts[1].empty()) {
    return std::unexpected(kMalformedScram);
  }
  hello.nonce = parts[3].substr(2);
  for (std::size_t i = 4; i < parts.size(); ++i) {
    if (!parts[i].contains('=')) return std::unexpected(kMalformedScram);
    if (parts[i].starts_with("tokenauth="))
      hello.by_token = base::lower(parts[i]) == "tokenauth=true";
  }
  hello.header = message.substr(0, parts[0].size() + parts[1].size() + 2);
  hello.bare = message.substr(hello.header.size());
  return hello;
}

ScramServer::ScramServer(ScramMechanism mechanism, ScramHello hello, ScramCredential credential,
                         std::string_view random)
    : digest_(digest_for(mechanism)),
      hello_(std::move(hello)),
      credential_(std::move(credential)),
      nonce_(hello_.nonce + base::to_hex(base::as_bytes(random))),
      challenge_("r=" + nonce_ + ",s=" + base::to_base64(credential_.salt.text()) +
                 ",i=" + std::to_string(credential_.iterations)) {}

std::expected<std::string, std::string_view> ScramServer::finish(std::string_view message) const {
  const auto parts = split_at(message, ',');
  if (parts.size() < 3 || !parts[0].starts_with("c=") || !parts[1].starts_with("r=") ||
      !parts.back().starts_with("p=") || base::from_base64(parts[0].substr(2)) != hello_.header) {
    return std::unexpected(kMalformedScram);
  }
  // librdkafka before 2.6.1 puts its own nonce in front once more. That form has all of this
  // server's nonce too, so it cannot be replayed either.
  const std::string_view nonce = parts[1].substr(2);
  if (nonce != nonce_ && nonce != hello_.nonce + nonce_) {
    return std::unexpected("the last SCRAM message has the nonce of another login");
  }
  const std::string proof = base::from_base64(parts.back().substr(2)).value_or("");
  if (proof.size() != digest_bytes(digest_)) return std::unexpected(kMalformedScram);
  const std::string exchanged =
      hello_.bare + "," + challenge_ + "," +
      std::string(message.substr(0, message.size() - parts.back().size() - 1));
  const std::string_view stored_key = credential_.stored_key.text();
  const std::string client_key = exclusive_or(proof, hmac_of(digest_, stored_key, exchanged));
  if (!same_secret(digest_of(digest_, client_key), stored_key)) {
    return std::unexpected("the password is wrong");
  }
  return "v=" + base::to_base64(hmac_of(digest_, credential_.server_key.text(), exchanged));
}

ScramClient::ScramClient(ScramMechanism mechanism, std::string_view user, bool by_token,
                         std::string_view nonce)
    : digest_(digest_for(mechanism)),
      nonce_(nonce),
      bare_("n=" + to_sasl_name(user) + ",r=" + nonce_ + (by_token ? ",tokenauth=true" : "")) {}

std::expected<ScramClient::Stretching, std::string_view> ScramClient::read_challenge(
    std::string_view message) {
  const auto parts = split_at(message, ',');
  if (parts.size() < 3 || !parts[0].starts_with("r=") || !parts[1].starts_with("s=") ||
      !parts[2].starts_with("i=")) {
    return std::unexpected(kMalformedScram);
  }
  const std::string_view nonce = parts[0].substr(2);
  if (!nonce.starts_with(nonce_) || nonce.size() == nonce_.size()) {
    return std::unexpected("its SCRAM message has the nonce of another login");
  }
  auto salt = base::from_base64(parts[1].substr(2));
  if (!salt) return std::unexpected(kMalformedScram);
  const std::int64_t iterations = base::parse_integer(parts[2].substr(2)).value_or(0);
  if (iterations < kScramIterationsMin || iterations > kClientIterationsMax) {
    return std::unexpected("it asks for fewer than 4096 or more than 1000000 SCRAM iterations");
  }
  nonce_ = nonce;
  challenge_ = message;
  return Stretching{.salt = std::move(*salt), .iterations = static_cast<std::int32_t>(iterations)};
}

std::string ScramClient::proof(std::string_view salted_password) {
  const std::string message = "c=biws,r=" + nonce_;
  const std::string exchanged = bare_ + "," + challenge_ + "," + message;
  const std::string client_key = hmac_of(digest_, salted_password, "Client Key");
  const std::string signature = hmac_of(digest_, digest_of(digest_, client_key), exchanged);
  signature_ = hmac_of(digest_, hmac_of(digest_, salted_password, "Server Key"), exchanged);
  return message + ",p=" + base::to_base64(exclusive_or(client_key, signature));
}

bool ScramClient::accepts(std::string_view message) const {
  return !signature_.empty() &&
         same_secret(split_at(message, ',').front(), "v=" + base::to_base64(signature_));
}

}  // namespace moldau::security
