// Java's JKS: a list of keys with their chains and of certificates, then a SHA-1 over the password
// and all that. Each key is hidden by a stream of SHA-1 sums of its own password and a salt.
#include <cstdint>

#include <boost/nowide/utf/convert.hpp>
#include <openssl/sha.h>

#include "base/result.h"
#include "io/internal/key_store.h"

namespace moldau::io::internal {
namespace {

constexpr std::size_t kSumBytes = SHA_DIGEST_LENGTH;
constexpr std::uint32_t kKeyEntry = 1;
constexpr std::uint32_t kCertificateEntry = 2;

std::unexpected<std::string> damaged_jks() {
  return std::unexpected<std::string>("the JKS store is damaged");
}

// Once it has met the end it yields nothing more.
class JksReader {
 public:
  explicit JksReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool ended_early() const { return ended_early_; }
  std::string_view take(std::size_t count) {
    ended_early_ = ended_early_ || count > rest_.size();
    if (ended_early_) return {};
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  std::uint32_t number(std::size_t bytes) {
    std::uint32_t value = 0;
    for (const char byte : take(bytes)) value = value << 8 | static_cast<unsigned char>(byte);
    return value;
  }
  std::string_view text() { return take(number(2)); }
  std::string_view blob() { return take(number(4)); }

 private:
  std::string_view rest_;
  bool ended_early_ = false;
};

std::string sha1_of(const std::string& bytes) {
  std::string sum(kSumBytes, '\0');
  SHA1(unsigned_data(bytes), bytes.size(), reinterpret_cast<unsigned char*>(sum.data()));
  return sum;
}

// Java's chars, high byte first.
std::string java_chars(std::string_view utf8) {
  std::string chars;
  for (const char16_t unit :
       boost::nowide::utf::convert_string<char16_t>(utf8.begin(), utf8.end())) {
    chars += {static_cast<char>(unit >> 8), static_cast<char>(unit)};
  }
  return chars;
}

std::expected<OwnedKey, std::string> open_jks_key(std::string_view der,
                                                  const std::string& password) {
  const unsigned char* at = unsigned_data(der);
  const Owned<X509_SIG, X509_SIG_free> wrapped(
      d2i_X509_SIG(nullptr, &at, static_cast<long>(der.size())));
  if (!wrapped) return damaged_jks();
  const ASN1_OCTET_STRING* octets = nullptr;
  X509_SIG_get0(wrapped.get(), nullptr, &octets);
  const std::string_view hidden = text_of(octets);
  if (hidden.size() <= 2 * kSumBytes) return damaged_jks();
  std::string stream(hidden.substr(0, kSumBytes));
  std::string plain(hidden.substr(kSumBytes, hidden.size() - 2 * kSumBytes));
  for (std::size_t i = 0; i < plain.size(); ++i) {
    if (i % kSumBytes == 0) stream = sha1_of(std::string(password).append(stream));
    plain[i] = static_cast<char>(plain[i] ^ stream[i % kSumBytes]);
  }
  if (!hidden.ends_with(sha1_of(password + plain))) {
    return std::unexpected(std::string(kWrongKeyPassword));
  }
  at = unsigned_data(plain);
  OwnedKey key(d2i_AutoPrivateKey(nullptr, &at, static_cast<long>(plain.size())));
  if (!key) return std::unexpected("its private key is of an unknown kind");
  return key;
}

std::expected<OwnedCertificate, std::string> next_jks_certificate(JksReader& in,
                                                                  std::uint32_t version) {
  if (version == 2) in.text();  // "X.509"
  const std::string_view der = in.blob();
  if (der.empty()) return damaged_jks();
  const unsigned char* at = unsigned_data(der);
  OwnedCertificate certificate(d2i_X509(nullptr, &at, static_cast<long>(der.size())));
  if (!certificate) return damaged_jks();
  return certificate;
}

}  // namespace

StoreResult read_jks(std::string_view content, const StoreAccess& access) {
  if (content.size() < kSumBytes) return damaged_jks();
  const std::string_view summed = content.substr(0, content.size() - kSumBytes);
  // As in Java, the certificates can be read without the password.
  if (access.password && !content.ends_with(sha1_of(java_chars(*access.password) +
                                                    "Mighty Aphrodite" + std::string(summed)))) {
    return std::unexpected(std::string(kWrongStorePassword));
  }
  const std::string key_password =
      java_chars(access.key_password.value_or(access.password.value_or("")));
  JksReader in(summed);
  in.take(4);
  const std::uint32_t version = in.number(4);
  if (version != 1 && version != 2) return damaged_jks();
  KeyStore store;
  bool trusts_an_entry = false;
  for (std::uint32_t entries = in.number(4); entries > 0; --entries) {
    const std::uint32_t kind = in.number(4);
    in.text();  // The alias and the time of its making.
    in.take(8);
    if (kind != kKeyEntry && kind != kCertificateEntry) return damaged_jks();
    trusts_an_entry = trusts_an_entry || kind == kCertificateEntry;
    KeyEntry entry{.key = nullptr, .chain = {}, .chain_is_whole = true};
    std::uint32_t chain = 1;
    if (kind == kKeyEntry) {
      const std::string_view key = in.blob();
      if (key.empty()) return damaged_jks();
      if (access.wants_keys) entry.key = TRY(open_jks_key(key, key_password));
      chain = in.number(4);
    }
    for (std::uint32_t i = 0; i < chain; ++i) {
      X509* last = entry.chain.emplace_back(TRY(next_jks_certificate(in, version))).get();
      // Of a key's chain Java trusts only the first.
      if (access.wants_keys || i == 0) {
        store.certificates.push_back(share_certificate(last));
      } else {
        store.leaves_issuers_out = true;
      }
    }
    if (entry.key) store.keys.push_back(std::move(entry));
  }
  if (trusts_an_entry) store.leaves_issuers_out = false;
  if (in.ended_early()) return damaged_jks();
  return store;
}

}  // namespace moldau::io::internal
