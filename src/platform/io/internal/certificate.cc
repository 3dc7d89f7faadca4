#include "io/internal/certificate.h"

#include <array>
#include <ctime>

#include <openssl/x509v3.h>

#include "base/bytes.h"
#include "rt/net.h"

namespace moldau::io::internal {
namespace {

std::string_view name_keyword(int nid) {
  switch (nid) {
    case NID_commonName:
      return "CN";
    case NID_countryName:
      return "C";
    case NID_localityName:
      return "L";
    case NID_stateOrProvinceName:
      return "ST";
    case NID_organizationName:
      return "O";
    case NID_organizationalUnitName:
      return "OU";
    case NID_streetAddress:
      return "STREET";
    case NID_domainComponent:
      return "DC";
    case NID_userId:
      return "UID";
    default:
      return {};
  }
}

std::string escaped_name_value(std::string_view value) {
  const std::size_t first = value.find_first_not_of(" \r");
  const std::size_t last = value.find_last_not_of(" \r");
  std::string text;
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (value[i] == '\0') {
      text += "\\00";
      continue;
    }
    if (i < first || i > last || std::string_view(",=+<>#;\"\\").contains(value[i])) text += '\\';
    text += value[i];
  }
  return text;
}

std::string name_part(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* object = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(entry);
  std::string text(name_keyword(OBJ_obj2nid(object)));
  unsigned char* bytes = nullptr;
  // Java spells other kinds of string in hexadecimal, so they never get a user's name there.
  constexpr unsigned long kTextKinds = B_ASN1_PRINTABLESTRING | B_ASN1_T61STRING |
                                       B_ASN1_IA5STRING | B_ASN1_BMPSTRING | B_ASN1_UTF8STRING;
  const bool is_text = !text.empty() && (ASN1_tag2bit(ASN1_STRING_type(value)) & kTextKinds) != 0;
  if (const int size = is_text ? ASN1_STRING_to_UTF8(&bytes, value) : -1; size >= 0) {
    text += "=" + escaped_name_value(text_of(bytes, size));
  } else {
    std::array<char, 128> number{};
    OBJ_obj2txt(number.data(), static_cast<int>(number.size()), object, 1);
    if (text.empty()) text = number.data();
    const int encoded = i2d_ASN1_PRINTABLE(value, &bytes);
    text += "=#" + base::to_hex(base::as_bytes(text_of(bytes, encoded)));
  }
  OPENSSL_free(bytes);
  return text;
}

std::vector<std::string> alternative_names(const X509* certificate) {
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> all(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> names;
  for (int i = 0; all && i < sk_GENERAL_NAME_num(all.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(all.get(), i);
    if (name->type == GEN_DNS) {
      names.push_back("DNS:" + std::string(text_of(name->d.dNSName)));
    } else if (name->type == GEN_URI) {
      names.push_back("URI:" + std::string(text_of(name->d.uniformResourceIdentifier)));
    } else if (name->type == GEN_IPADD) {
      names.push_back("IP:" +
                      rt::address_text(base::as_bytes(text_of(name->d.iPAddress))).value_or("?"));
    }
  }
  return names;
}

base::Timestamp certificate_time(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return base::kNoTimestamp;
  return base::Timestamp(std::int64_t{::timegm(&parts)} * 1000);
}

}  // namespace

std::string java_name(const X509_NAME* name) {
  std::string text;
  // The last group first, but the parts of one group in their order.
  for (int end = X509_NAME_entry_count(name); end > 0;) {
    const auto group = [name](int i) { return X509_NAME_ENTRY_set(X509_NAME_get_entry(name, i)); };
    int begin = end - 1;
    while (begin > 0 && group(begin - 1) == group(begin)) --begin;
    for (int i = begin; i < end; ++i) {
      if (!text.empty()) text += i == begin ? ',' : '+';
      text += name_part(X509_NAME_get_entry(name, i));
    }
    end = begin;
  }
  return text;
}

bool is_valid_now(const X509* certificate) {
  return X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
         X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0;
}

bool may_have_signed(X509* issuer, X509* certificate) {
  const int fit = X509_check_issued(issuer, certificate);
  return fit == X509_V_OK || fit == X509_V_ERR_KEYUSAGE_NO_CERTSIGN;
}

bool has_signed(X509* issuer, X509* certificate) {
  ERR_set_mark();
  const bool has = may_have_signed(issuer, certificate) &&
                   X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
  ERR_pop_to_mark();
  return has;
}

rt::Certificate describe_certificate(const X509* certificate) {
  return {.subject = java_name(X509_get_subject_name(certificate)),
          .issuer = java_name(X509_get_issuer_name(certificate)),
          .serial = base::to_hex(base::as_bytes(text_of(X509_get0_serialNumber(certificate)))),
          .names = alternative_names(certificate),
          .valid_from = certificate_time(X509_get0_notBefore(certificate)),
          .valid_until = certificate_time(X509_get0_notAfter(certificate))};
}

}  // namespace moldau::io::internal
