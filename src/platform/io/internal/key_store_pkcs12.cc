// PKCS12, bag by bag. OpenSSL's own PKCS12_parse() knows one password and one key only, and needs a
// module that is not linked for the RC2 with which Java 8 and OpenSSL 1 encrypt certificates.
#include <array>

#include <openssl/pkcs12.h>
#include <openssl/rc2.h>

#include "base/result.h"
#include "io/internal/key_store.h"

namespace moldau::io::internal {
namespace {

void free_bags(STACK_OF(PKCS12_SAFEBAG) * bags) {
  sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
}
void free_safes(STACK_OF(PKCS7) * safes) { sk_PKCS7_pop_free(safes, PKCS7_free); }
using OwnedBags = Owned<STACK_OF(PKCS12_SAFEBAG), free_bags>;

OwnedBags open_rc2_bags(const PKCS7_ENC_CONTENT& content, const std::string& password) {
  const Owned<PBEPARAM, PBEPARAM_free> parameters(static_cast<PBEPARAM*>(
      ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBEPARAM), content.algorithm->parameter)));
  if (!parameters || content.enc_data == nullptr) return nullptr;
  const long size = content.enc_data->length;
  if (size == 0 || size % RC2_BLOCK != 0) return nullptr;
  constexpr int kKeyBits = 40;
  std::array<unsigned char, kKeyBits / 8> key{};
  std::array<unsigned char, RC2_BLOCK> start{};
  const auto derive = [&](int id, auto& into) {
    return PKCS12_key_gen_utf8(password.c_str(), -1, parameters->salt->data,
                               parameters->salt->length, id,
                               static_cast<int>(ASN1_INTEGER_get(parameters->iter)),
                               static_cast<int>(into.size()), into.data(), EVP_sha1()) == 1;
  };
  if (!derive(PKCS12_KEY_ID, key) || !derive(PKCS12_IV_ID, start)) return nullptr;
  std::vector<unsigned char> plain(static_cast<std::size_t>(size));
  RC2_KEY schedule;
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wdeprecated-declarations"
  RC2_set_key(&schedule, static_cast<int>(key.size()), key.data(), kKeyBits);
  RC2_cbc_encrypt(content.enc_data->data, plain.data(), size, &schedule, start.data(), RC2_DECRYPT);
#pragma clang diagnostic pop
  const unsigned char* at = plain.data();
  return OwnedBags(reinterpret_cast<STACK_OF(PKCS12_SAFEBAG)*>(
      ASN1_item_d2i(nullptr, &at, size, ASN1_ITEM_rptr(PKCS12_SAFEBAGS))));
}

OwnedBags open_bags(PKCS7* safe, const std::string& password) {
  if (safe->d.ptr == nullptr) return nullptr;
  if (PKCS7_type_is_data(safe)) return OwnedBags(PKCS12_unpack_p7data(safe));
  if (!PKCS7_type_is_encrypted(safe)) return nullptr;
  const PKCS7_ENC_CONTENT& content = *safe->d.encrypted->enc_data;
  if (OBJ_obj2nid(content.algorithm->algorithm) == NID_pbe_WithSHA1And40BitRC2_CBC) {
    return open_rc2_bags(content, password);
  }
  return OwnedBags(PKCS12_unpack_p7encdata(safe, password.c_str(), -1));
}

// Nothing for a bag that holds something else.
std::expected<OwnedKey, std::string> key_in_bag(const PKCS12_SAFEBAG* bag,
                                                const StoreAccess& access) {
  OwnedKey key;
  if (PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag) {
    key.reset(EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(bag)));
  } else if (PKCS12_SAFEBAG_get_nid(bag) == NID_pkcs8ShroudedKeyBag) {
    // keytool gives a key the password of the store, whatever it was told.
    for (const auto& password : {access.key_password.value_or(""), access.password.value_or("")}) {
      const Owned<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> opened(
          key ? nullptr : PKCS12_decrypt_skey(bag, password.c_str(), -1));
      if (opened) key.reset(EVP_PKCS82PKEY(opened.get()));
    }
  } else {
    return key;
  }
  if (!key) return std::unexpected(std::string(kWrongKeyPassword));
  return key;
}

}  // namespace

StoreResult read_pkcs12(std::string_view content, const StoreAccess& access) {
  const unsigned char* at = unsigned_data(content);
  const Owned<PKCS12, PKCS12_free> file(
      d2i_PKCS12(nullptr, &at, static_cast<long>(content.size())));
  if (!file) return std::unexpected("it is neither PEM, PKCS12 nor JKS");
  const std::string password = access.password.value_or("");
  const std::string wrong(access.password ? kWrongStorePassword
                                          : "it is a PKCS12 store, and its password is not set");
  if (access.password && PKCS12_mac_present(file.get()) == 1 &&
      PKCS12_verify_mac(file.get(), password.c_str(), -1) != 1) {
    return std::unexpected(wrong);
  }
  const Owned<STACK_OF(PKCS7), free_safes> safes(PKCS12_unpack_authsafes(file.get()));
  if (!safes) return std::unexpected("the PKCS12 store is damaged");
  KeyStore store;
  for (int i = 0; i < sk_PKCS7_num(safes.get()); ++i) {
    const OwnedBags bags = open_bags(sk_PKCS7_value(safes.get(), i), password);
    if (!bags) return std::unexpected(wrong);
    for (int k = 0; k < sk_PKCS12_SAFEBAG_num(bags.get()); ++k) {
      const PKCS12_SAFEBAG* bag = sk_PKCS12_SAFEBAG_value(bags.get(), k);
      if (OwnedCertificate certificate{PKCS12_SAFEBAG_get1_cert(bag)}) {
        store.certificates.push_back(std::move(certificate));
      } else if (access.wants_keys) {
        if (OwnedKey key = TRY(key_in_bag(bag, access))) store.keys.push_back(std::move(key));
      }
    }
  }
  return store;
}

}  // namespace moldau::io::internal
