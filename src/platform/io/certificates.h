// Makes keys and certificates for a cluster that has no authority of its own: EC keys on P-256, as
// PEM text. Any thread; it takes some milliseconds.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "rt/tls.h"

namespace moldau::io {

struct CertificateOrder {
  std::string common_name;
  std::vector<std::string> hosts;  // names and addresses; with one at least it may serve, too
  int days = 0;                    // for which it is valid from now on
};

struct IssuedCertificate {
  std::string key;
  std::string certificate;
};

[[nodiscard]] std::expected<IssuedCertificate, std::string> make_authority(
    const CertificateOrder& order);
[[nodiscard]] std::expected<IssuedCertificate, std::string> issue_certificate(
    const IssuedCertificate& authority, const CertificateOrder& order);

// 32 letters and digits from the system's source of chance.
[[nodiscard]] std::string random_password();
// As rt::Net::load_tls(), for a command that has no loop yet. The stores have their content.
[[nodiscard]] std::expected<rt::TlsContextRef, std::string> load_tls_now(
    const rt::TlsSettings& settings);

}  // namespace moldau::io
