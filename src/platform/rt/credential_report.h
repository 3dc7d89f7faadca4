// What the log, the metrics and `moldau check` learn of a credential. Values; any loop.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace moldau::rt {

// How long before its expiry an operator is warned of a credential that somebody has to replace.
inline constexpr std::chrono::days kCredentialNotice{30};
inline constexpr std::string_view kCertificatesKind = "certificates";

struct CredentialReport {
  std::string holder;
  std::string kind;
  base::Timestamp ends = base::kNoTimestamp;
  std::string ending;          // which part of the credential expires at `ends`; may be empty
  std::string failure;         // why the last read failed; empty if it succeeded
  bool renews_itself = false;  // it is renewed automatically, so a near expiry is normal

  [[nodiscard]] bool has_ended(base::Timestamp now) const;
  [[nodiscard]] bool ends_soon(base::Timestamp now) const;
  // Describes the expiry: "CN=ca expires in less than 2 days", "the token has expired". Empty if
  // the credential does not expire.
  [[nodiscard]] std::string end_clause(base::Timestamp now) const;
};
using CredentialReports = std::vector<CredentialReport>;

}  // namespace moldau::rt
