// Who a Kerberos client is, and where its tickets come from. A value; any thread.
#pragma once

#include <optional>
#include <string>

#include "base/secret.h"

namespace moldau::base {

struct KerberosIdentity {
  std::string principal;  // may be empty if there is a cache, which names a principal
  // The credential cache and the keytab file; the cache is tried first. An empty name means the
  // machine's default, and nullopt means that this source is not used.
  std::optional<std::string> cache;
  std::optional<std::string> keytab;
  // The bytes of a keytab that a user has sent. It replaces both `cache` and `keytab`: no
  // credential of this machine may be used in its place.
  Secret keytab_content;
};

}  // namespace moldau::base
