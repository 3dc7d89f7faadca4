// PKCS12, bag by bag, made into entries as Java's PKCS12KeyStore does. OpenSSL's own PKCS12_parse()
// knows one password and one key only, and not the old ciphers.
#include <algorithm>

#include <openssl/pkcs12.h>

#include "base/result.h"
#include "io/internal/key_cipher.h"
#include "io/internal/key_store.h"

namespace moldau::io::internal {
namespace {

void free_bags(STACK_OF(PKCS12_SAFEBAG) * bags) {
  sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
}
void free_safes(STACK_OF(PKCS7) * safes) { sk_PKCS7_pop_free(safes, PKCS7_free); }
using OwnedBags = Owned<STACK_OF(PKCS12_SAFEBAG), free_bags>;

struct CertificateBag {
  const PKCS12_SAFEBAG* bag = nullptr;
  OwnedCertificate certificate;
  bool trusted = false;  // an entry of its own, as `keytool -importcert` makes it
};

struct Pkcs12Bags {
  std::vector<OwnedBags> owners;
  std::vector<const PKCS12_SAFEBAG*> keys;
  std::vector<CertificateBag> certificates;
};

std::unexpected<std::string> damaged_pkcs12() {
  return std::unexpected<std::string>("the PKCS12 store is damaged");
}

std::unexpected<std::string> wrong_pkcs12_password(const StoreAccess& access) {
  return std::unexpected<std::string>(
      access.password ? kWrongStorePassword : "it is a PKCS12 store, and its password is not set");
}

std::expected<OwnedBags, std::string> open_bags(PKCS7* safe, const StoreAccess& access,
                                                Decrypter& decrypter) {
  if (safe->d.ptr == nullptr) return damaged_pkcs12();
  if (PKCS7_type_is_data(safe)) {
    OwnedBags bags(PKCS12_unpack_p7data(safe));
    if (!bags) return damaged_pkcs12();
    return bags;
  }
  if (!PKCS7_type_is_encrypted(safe)) return damaged_pkcs12();
  const PKCS7_ENC_CONTENT& content = *safe->d.encrypted->enc_data;
  if (content.enc_data == nullptr) return damaged_pkcs12();
  const std::string plain =
      TRY(decrypter.decrypt(*content.algorithm, *content.enc_data, access.password.value_or("")));
  const unsigned char* at = unsigned_data(plain);
  OwnedBags bags(reinterpret_cast<STACK_OF(PKCS12_SAFEBAG)*>(ASN1_item_d2i(
      nullptr, &at, static_cast<long>(plain.size()), ASN1_ITEM_rptr(PKCS12_SAFEBAGS))));
  if (!bags) return wrong_pkcs12_password(access);
  return bags;
}

std::expected<Pkcs12Bags, std::string> all_bags(const PKCS12* file, const StoreAccess& access,
                                                Decrypter& decrypter) {
  const Owned<ASN1_OBJECT, ASN1_OBJECT_free> trusted_key_usage(
      OBJ_txt2obj("2.16.840.1.113894.746875.1.1", 1));
  const Owned<STACK_OF(PKCS7), free_safes> safes(PKCS12_unpack_authsafes(file));
  if (!safes) return damaged_pkcs12();
  Pkcs12Bags all;
  for (int i = 0; i < sk_PKCS7_num(safes.get()); ++i) {
    OwnedBags bags = TRY(open_bags(sk_PKCS7_value(safes.get(), i), access, decrypter));
    for (int k = 0; k < sk_PKCS12_SAFEBAG_num(bags.get()); ++k) {
      const PKCS12_SAFEBAG* bag = sk_PKCS12_SAFEBAG_value(bags.get(), k);
      const int kind = PKCS12_SAFEBAG_get_nid(bag);
      if (kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag) {
        all.keys.push_back(bag);
      } else if (OwnedCertificate certificate{PKCS12_SAFEBAG_get1_cert(bag)}) {
        const int mark =
            X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), trusted_key_usage.get(), -1);
        all.certificates.push_back({bag, std::move(certificate), mark >= 0});
      }
    }
    all.owners.push_back(std::move(bags));
  }
  return all;
}

// The first certificate of the key's entry, or null. The key need not be opened for that.
X509* certificate_of_key(const PKCS12_SAFEBAG* key, const Pkcs12Bags& all) {
  const CertificateBag* best = nullptr;
  int best_rank = 0;
  for (const CertificateBag& each : all.certificates) {
    const auto same = [&](int attribute) {
      const ASN1_TYPE* own = PKCS12_SAFEBAG_get0_attr(key, attribute);
      const ASN1_TYPE* other = PKCS12_SAFEBAG_get0_attr(each.bag, attribute);
      return own != nullptr && other != nullptr && ASN1_TYPE_cmp(own, other) == 0;
    };
    const bool lone = all.keys.size() == 1 && &each == all.certificates.data() &&
                      PKCS12_SAFEBAG_get0_attr(key, NID_localKeyID) == nullptr;
    const int rank = (same(NID_localKeyID) ? 4 : 0) + (same(NID_friendlyName) ? 2 : 0) + lone;
    if (each.trusted || rank <= best_rank) continue;
    best = &each;
    best_rank = rank;
  }
  return best == nullptr ? nullptr : best->certificate.get();
}

std::expected<OwnedKey, std::string> key_in_bag(const PKCS12_SAFEBAG* bag,
                                                const StoreAccess& access, Decrypter& decrypter) {
  if (PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag) {
    OwnedKey key(EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(bag)));
    if (!key) return std::unexpected("its private key is damaged, or of an unknown kind");
    return key;
  }
  // keytool gives a key the password of the store, whatever it was told.
  for (const auto& password : {access.key_password, access.password, {std::string()}}) {
    if (!password) continue;
    OwnedKey key = TRY(decrypter.open_key(*PKCS12_SAFEBAG_get0_pkcs8(bag), *password));
    if (key) return key;
  }
  return std::unexpected(std::string(kWrongKeyPassword));
}

KeyStore trusted_of(Pkcs12Bags all) {
  const bool marks = std::ranges::any_of(all.certificates, &CertificateBag::trusted);
  std::vector<const X509*> of_keys;
  for (const PKCS12_SAFEBAG* key : all.keys) of_keys.push_back(certificate_of_key(key, all));
  // `openssl pkcs12 -export -nokeys` marks nothing, and such a store can have no other purpose.
  const bool only_certificates = !marks && all.keys.empty();
  KeyStore store;
  for (CertificateBag& each : all.certificates) {
    if (each.trusted || only_certificates || std::ranges::count(of_keys, each.certificate.get())) {
      store.certificates.push_back(std::move(each.certificate));
    } else if (!marks) {
      store.leaves_issuers_out = true;
    }
  }
  return store;
}

}  // namespace

StoreResult read_pkcs12(std::string_view content, const StoreAccess& access) {
  const unsigned char* at = unsigned_data(content);
  const Owned<PKCS12, PKCS12_free> file(
      d2i_PKCS12(nullptr, &at, static_cast<long>(content.size())));
  if (!file) return std::unexpected("it is neither PEM, PKCS12 nor JKS");
  Decrypter decrypter(access.rounds_max);
  if (access.password && PKCS12_mac_present(file.get()) == 1) {
    const ASN1_INTEGER* rounds = nullptr;
    PKCS12_get0_mac(nullptr, nullptr, nullptr, &rounds, file.get());
    TRY(decrypter.spend({rounds}));
    if (PKCS12_verify_mac(file.get(), access.password->c_str(), -1) != 1) {
      return wrong_pkcs12_password(access);
    }
  }
  Pkcs12Bags all = TRY(all_bags(file.get(), access, decrypter));
  if (!access.wants_keys) return trusted_of(std::move(all));
  KeyStore store;
  for (const PKCS12_SAFEBAG* bag : all.keys) {
    OwnedKey key = TRY(key_in_bag(bag, access, decrypter));
    KeyEntry& entry = store.keys.emplace_back();
    entry.key = std::move(key);
    if (X509* own = certificate_of_key(bag, all)) entry.chain.push_back(share_certificate(own));
  }
  for (CertificateBag& each : all.certificates) {
    store.certificates.push_back(std::move(each.certificate));
  }
  return store;
}

}  // namespace moldau::io::internal
