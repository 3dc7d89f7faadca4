#include "io/internal/key_store.h"

#include <algorithm>
#include <cstring>

#include <openssl/pem.h>

#include "base/result.h"
#include "io/internal/key_cipher.h"

namespace moldau::io::internal {
namespace {

constexpr std::string_view kPemBegin = "-----BEGIN ";
constexpr std::string_view kPemEnd = "-----END ";
constexpr std::string_view kPemDashes = "-----";

// A properties file joins the lines of a value with blanks, and an environment variable may have
// "\n" spelled out. OpenSSL wants lines.
std::string in_pem_lines(std::string_view label, std::string_view body) {
  std::string text = std::string(kPemBegin) + std::string(label) + "-----";
  if (body.contains("Proc-Type:")) {
    text += body;
  } else {
    constexpr std::size_t kLineLength = 64;
    std::size_t count = 0;
    for (std::size_t i = 0; i < body.size(); ++i) {
      if (body[i] == '\\') {
        ++i;
      } else if (!std::string_view(" \t\r\n").contains(body[i])) {
        if (count++ % kLineLength == 0) text += '\n';
        text += body[i];
      }
    }
    text += '\n';
  }
  return text + std::string(kPemEnd) + std::string(label) + "-----\n";
}

// Without this callback OpenSSL would ask at the terminal.
int give_pem_password(char* into, int room, int, void* given) {
  const auto& password = *static_cast<const std::optional<std::string>*>(given);
  if (!password || password->size() > static_cast<std::size_t>(room)) return -1;
  std::ranges::copy(*password, into);
  return static_cast<int>(password->size());
}

std::expected<OwnedKey, std::string> read_pem_key(std::string_view label, std::string_view block,
                                                  std::optional<std::string> password,
                                                  Decrypter& decrypter) {
  constexpr std::string_view kDamaged = "its private key is damaged, or of an unknown kind";
  constexpr std::string_view kCipherHeader = "DEK-Info: ";  // of OpenSSL's own, older form
  const OwnedBio bio = reading_bio(block);
  OwnedKey key;
  if (label == "ENCRYPTED PRIVATE KEY") {
    const Owned<X509_SIG, X509_SIG_free> wrapped(
        PEM_read_bio_PKCS8(bio.get(), nullptr, give_pem_password, &password));
    if (!wrapped) return std::unexpected(std::string(kDamaged));
    key = TRY(decrypter.open_key(*wrapped, password.value_or("")));
  } else if (const std::size_t header = block.find(kCipherHeader); header != block.npos) {
    constexpr std::size_t kCipherNameMax = 32;
    const std::string_view rest = block.substr(header + kCipherHeader.size(), kCipherNameMax);
    const std::string name(rest.substr(0, rest.find_first_of(",\r\n")));
    if (!Owned<EVP_CIPHER, EVP_CIPHER_free>(EVP_CIPHER_fetch(nullptr, name.c_str(), nullptr))) {
      return std::unexpected(unknown_cipher(name));
    }
    key.reset(PEM_read_bio_PrivateKey(bio.get(), nullptr, give_pem_password, &password));
  } else {
    password.reset();
    key.reset(PEM_read_bio_PrivateKey(bio.get(), nullptr, give_pem_password, &password));
    if (!key) return std::unexpected(std::string(kDamaged));
  }
  if (!key) return std::unexpected(std::string(kWrongKeyPassword));
  return key;
}

StoreResult read_pem(std::string_view text, const StoreAccess& access) {
  KeyStore store;
  Decrypter decrypter(access.rounds_max);
  std::optional<std::string> password = access.key_password ? access.key_password : access.password;
  for (auto at = text.find(kPemBegin); at != std::string_view::npos; at = text.find(kPemBegin)) {
    text.remove_prefix(at + kPemBegin.size());
    const auto label_end = text.find(kPemDashes);
    const auto end = label_end == std::string_view::npos
                         ? label_end
                         : text.find(kPemEnd, label_end + kPemDashes.size());
    if (end == std::string_view::npos) return std::unexpected("a PEM block has no END line");
    const std::string_view label = text.substr(0, label_end);
    const std::size_t body = label_end + kPemDashes.size();
    const std::string block = in_pem_lines(label, text.substr(body, end - body));
    text.remove_prefix(end);
    if (label == "CERTIFICATE" || label == "TRUSTED CERTIFICATE" || label == "X509 CERTIFICATE") {
      const OwnedBio bio = reading_bio(block);
      OwnedCertificate read(
          PEM_read_bio_X509_AUX(bio.get(), nullptr, give_pem_password, &password));
      if (!read) return std::unexpected("a certificate in it is damaged");
      store.certificates.push_back(std::move(read));
    } else if (label.ends_with("PRIVATE KEY") && access.wants_keys) {
      OwnedKey key = TRY(read_pem_key(label, block, password, decrypter));
      store.keys.emplace_back().key = std::move(key);
    }
  }
  if (!access.wants_keys && store.certificates.empty()) {
    return std::unexpected("it has no certificate");
  }
  return store;
}

StoreResult read_any_store(std::string_view content, const StoreAccess& access) {
  if (content.empty()) return std::unexpected("it is empty");
  if (content.starts_with("\xFE\xED\xFE\xED")) return read_jks(content, access);
  if (content.starts_with("\xCE\xCE\xCE\xCE")) {
    return std::unexpected(
        "it is a JCEKS store; convert it with keytool -importkeystore -deststoretype PKCS12");
  }
  if (content.contains(kPemBegin)) return read_pem(content, access);
  if (content.starts_with("\xFF\xFE") || content.starts_with("\xFE\xFF")) {
    return std::unexpected("it is text in UTF-16; save it as UTF-8");
  }
  const unsigned char* der = unsigned_data(content);
  if (OwnedCertificate lone{d2i_X509(nullptr, &der, static_cast<long>(content.size()))}) {
    KeyStore store;
    store.certificates.push_back(std::move(lone));
    return store;
  }
  return read_pkcs12(content, access);
}

}  // namespace

StoreResult read_key_store(std::string_view content, const StoreAccess& access) {
  StoreResult store = read_any_store(content, access);
  ERR_clear_error();
  return store;
}

}  // namespace moldau::io::internal
