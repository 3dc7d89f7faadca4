// Java 8 and OpenSSL 1 encrypt with DES, RC2 and RC4. OpenSSL 3 keeps these in a module that cannot
// be linked statically, and has only their deprecated functions in the library.
#include "io/internal/key_cipher.h"

#include <algorithm>
#include <array>
#include <optional>

#include <openssl/des.h>
#include <openssl/pkcs12.h>
#include <openssl/rc2.h>
#include <openssl/rc4.h>

#include "base/result.h"

namespace moldau::io::internal {
namespace {

struct OldCipher {
  enum class Kind : std::uint8_t { kDes, kRc2, kRc4 };
  int nid;
  Kind kind;
  int key_bytes;
  const EVP_MD* (*digest)();
  bool by_pkcs12;  // else the key is derived as in PKCS5, version 1
};
constexpr std::array<OldCipher, 8> kOldCiphers = {{
    {NID_pbeWithMD5AndDES_CBC, OldCipher::Kind::kDes, 8, EVP_md5, false},
    {NID_pbeWithSHA1AndDES_CBC, OldCipher::Kind::kDes, 8, EVP_sha1, false},
    {NID_pbeWithMD5AndRC2_CBC, OldCipher::Kind::kRc2, 8, EVP_md5, false},
    {NID_pbeWithSHA1AndRC2_CBC, OldCipher::Kind::kRc2, 8, EVP_sha1, false},
    {NID_pbe_WithSHA1And40BitRC2_CBC, OldCipher::Kind::kRc2, 5, EVP_sha1, true},
    {NID_pbe_WithSHA1And128BitRC2_CBC, OldCipher::Kind::kRc2, 16, EVP_sha1, true},
    {NID_pbe_WithSHA1And40BitRC4, OldCipher::Kind::kRc4, 5, EVP_sha1, true},
    {NID_pbe_WithSHA1And128BitRC4, OldCipher::Kind::kRc4, 16, EVP_sha1, true},
}};
constexpr int kOldBlockBytes = 8;

struct OldKey {
  std::array<unsigned char, 16> key{};
  DES_cblock start{};
};

std::unexpected<std::string> damaged_cipher() {
  return std::unexpected<std::string>("the parameters of its encryption are damaged");
}

std::unexpected<std::string> refuse_cipher(const X509_ALGOR& algorithm) {
  std::array<char, 80> name{};
  OBJ_obj2txt(name.data(), static_cast<int>(name.size()), algorithm.algorithm, 0);
  return std::unexpected(unknown_cipher(name.data()));
}

template <class T>
T* parameters_of(const X509_ALGOR& algorithm, const ASN1_ITEM* item) {
  return static_cast<T*>(ASN1_TYPE_unpack_sequence(item, algorithm.parameter));
}

std::optional<OldKey> derive_old_key(const OldCipher& cipher, const PBEPARAM& given,
                                     const std::string& password) {
  const auto rounds = static_cast<int>(ASN1_INTEGER_get(given.iter));
  OldKey made;
  if (cipher.by_pkcs12) {
    const auto derive = [&](int id, unsigned char* into, int size) {
      return PKCS12_key_gen_utf8(password.c_str(), -1, given.salt->data, given.salt->length, id,
                                 rounds, size, into, cipher.digest()) == 1;
    };
    const bool well = derive(PKCS12_KEY_ID, made.key.data(), cipher.key_bytes) &&
                      derive(PKCS12_IV_ID, made.start, kOldBlockBytes);
    return well ? std::optional(made) : std::nullopt;
  }
  const std::string salted = password + std::string(text_of(given.salt));
  std::array<unsigned char, EVP_MAX_MD_SIZE> sum{};
  unsigned size = 0;
  bool well =
      EVP_Digest(salted.data(), salted.size(), sum.data(), &size, cipher.digest(), nullptr) == 1;
  for (int i = 1; well && i < rounds; ++i) {
    well = EVP_Digest(sum.data(), size, sum.data(), &size, cipher.digest(), nullptr) == 1;
  }
  std::copy_n(sum.begin(), kOldBlockBytes, made.key.begin());
  std::copy_n(sum.begin() + kOldBlockBytes, kOldBlockBytes, made.start);
  return well ? std::optional(made) : std::nullopt;
}

// The padding stays: what is inside says its own length.
std::string decrypt_old(const OldCipher& cipher, OldKey key, std::string_view hidden) {
  if (cipher.kind != OldCipher::Kind::kRc4 && hidden.size() % kOldBlockBytes != 0) return {};
  std::string plain(hidden.size(), '\0');
  auto* into = reinterpret_cast<unsigned char*>(plain.data());
  const auto size = static_cast<long>(hidden.size());
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wdeprecated-declarations"
  if (cipher.kind == OldCipher::Kind::kDes) {
    DES_cblock bytes{};
    std::copy_n(key.key.begin(), kOldBlockBytes, bytes);
    DES_key_schedule schedule;
    DES_set_key_unchecked(&bytes, &schedule);
    DES_ncbc_encrypt(unsigned_data(hidden), into, size, &schedule, &key.start, DES_DECRYPT);
  } else if (cipher.kind == OldCipher::Kind::kRc2) {
    RC2_KEY schedule;
    RC2_set_key(&schedule, cipher.key_bytes, key.key.data(), cipher.key_bytes * 8);
    RC2_cbc_encrypt(unsigned_data(hidden), into, size, &schedule, key.start, RC2_DECRYPT);
  } else {
    RC4_KEY schedule;
    RC4_set_key(&schedule, cipher.key_bytes, key.key.data());
    RC4(&schedule, hidden.size(), unsigned_data(hidden), into);
  }
#pragma clang diagnostic pop
  return plain;
}

// Nothing when the library does not have that algorithm, whatever the password is.
std::optional<std::string> decrypt_by_library(const X509_ALGOR& algorithm, std::string_view hidden,
                                              const std::string& password) {
  const Owned<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free> cipher(EVP_CIPHER_CTX_new());
  if (!cipher || EVP_PBE_CipherInit(algorithm.algorithm, password.c_str(), -1, algorithm.parameter,
                                    cipher.get(), 0) != 1) {
    return std::nullopt;
  }
  std::string plain(hidden.size() + EVP_MAX_BLOCK_LENGTH, '\0');
  auto* into = reinterpret_cast<unsigned char*>(plain.data());
  int most = 0;
  int rest = 0;
  const bool well = EVP_CipherUpdate(cipher.get(), into, &most, unsigned_data(hidden),
                                     static_cast<int>(hidden.size())) == 1 &&
                    EVP_CipherFinal_ex(cipher.get(), into + most, &rest) == 1;
  plain.resize(well ? static_cast<std::size_t>(most + rest) : 0);
  return plain;
}

}  // namespace

std::string unknown_cipher(std::string_view name) {
  return "it is encrypted with " + std::string(name) +
         ", which cannot be read here; encrypt it anew with AES, by `openssl pkcs8 -topk8` or "
         "`keytool -importkeystore`";
}

std::expected<void, std::string> Decrypter::spend(
    std::initializer_list<const ASN1_INTEGER*> factors) {
  std::uint64_t rounds = 1;
  for (const ASN1_INTEGER* factor : factors) {
    std::uint64_t value = 1;
    if (factor != nullptr && (ASN1_INTEGER_get_uint64(&value, factor) != 1 || value == 0)) {
      return damaged_cipher();
    }
    if (value > (rounds_max_ - rounds_) / rounds) {
      return std::unexpected("its passwords take more than " + std::to_string(rounds_max_) +
                             " rounds; write it anew with a lower iteration count");
    }
    rounds *= value;
  }
  rounds_ += rounds;
  return {};
}

std::expected<std::string, std::string> Decrypter::decrypt_pbes2(const X509_ALGOR& algorithm,
                                                                 std::string_view hidden,
                                                                 const std::string& password) {
  const Owned<PBE2PARAM, PBE2PARAM_free> parts(
      parameters_of<PBE2PARAM>(algorithm, ASN1_ITEM_rptr(PBE2PARAM)));
  if (!parts) return damaged_cipher();
  const X509_ALGOR& derivation = *parts->keyfunc;
  if (OBJ_obj2nid(derivation.algorithm) == NID_id_pbkdf2) {
    const Owned<PBKDF2PARAM, PBKDF2PARAM_free> given(
        parameters_of<PBKDF2PARAM>(derivation, ASN1_ITEM_rptr(PBKDF2PARAM)));
    if (!given) return damaged_cipher();
    TRY(spend({given->iter}));
  } else if (OBJ_obj2nid(derivation.algorithm) == NID_id_scrypt) {
    const Owned<SCRYPT_PARAMS, SCRYPT_PARAMS_free> given(
        parameters_of<SCRYPT_PARAMS>(derivation, ASN1_ITEM_rptr(SCRYPT_PARAMS)));
    if (!given) return damaged_cipher();
    TRY(spend({given->costParameter, given->blockSize, given->parallelizationParameter}));
  } else {
    return refuse_cipher(derivation);
  }
  auto plain = decrypt_by_library(algorithm, hidden, password);
  if (!plain) return refuse_cipher(*parts->encryption);
  return std::move(*plain);
}

std::expected<std::string, std::string> Decrypter::decrypt(const X509_ALGOR& algorithm,
                                                           const ASN1_OCTET_STRING& hidden,
                                                           const std::string& password) {
  const int nid = OBJ_obj2nid(algorithm.algorithm);
  if (nid == NID_pbes2) return decrypt_pbes2(algorithm, text_of(&hidden), password);
  const Owned<PBEPARAM, PBEPARAM_free> given(
      parameters_of<PBEPARAM>(algorithm, ASN1_ITEM_rptr(PBEPARAM)));
  // The library would take PBKDF2 here too, as a cipher that has none.
  if (!given || nid == NID_id_pbkdf2) return refuse_cipher(algorithm);
  TRY(spend({given->iter}));
  if (const auto old = std::ranges::find(kOldCiphers, nid, &OldCipher::nid);
      old != kOldCiphers.end()) {
    const std::optional<OldKey> key = derive_old_key(*old, *given, password);
    if (!key) return damaged_cipher();
    return decrypt_old(*old, *key, text_of(&hidden));
  }
  auto plain = decrypt_by_library(algorithm, text_of(&hidden), password);
  if (!plain) return refuse_cipher(algorithm);
  return std::move(*plain);
}

std::expected<OwnedKey, std::string> Decrypter::open_key(const X509_SIG& wrapped,
                                                         const std::string& password) {
  const X509_ALGOR* algorithm = nullptr;
  const ASN1_OCTET_STRING* hidden = nullptr;
  X509_SIG_get0(&wrapped, &algorithm, &hidden);
  const std::string plain = TRY(decrypt(*algorithm, *hidden, password));
  const unsigned char* at = unsigned_data(plain);
  const Owned<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> opened(
      d2i_PKCS8_PRIV_KEY_INFO(nullptr, &at, static_cast<long>(plain.size())));
  if (!opened) return OwnedKey();
  OwnedKey key(EVP_PKCS82PKEY(opened.get()));
  if (!key) return std::unexpected("its private key is damaged, or of an unknown kind");
  return key;
}

}  // namespace moldau::io::internal
