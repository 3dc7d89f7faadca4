// These types describe who sends an HTTP request and which permissions its route needs. They are
// the arguments and the result of Admin::admit(), and are values, usable on any loop.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/secret.h"
#include "metadata/acl.h"
#include "rt/net.h"
#include "server/request_context.h"

namespace moldau::broker {

struct HttpCaller {
  rt::Endpoint peer;
  std::string listener_host;  // The numeric address that the listener is bound to.
  bool tls = false;
  // The principal name from the client's TLS certificate; empty if there is none.
  std::string certificate_name;
  // Why the client's certificate yields no principal name. If this is set, the client must
  // authenticate in another way.
  std::string certificate_nameless;
  std::string route;  // The route for the audit trail, such as "GET /metrics".
  // The headers Authorization, Host and Origin. Each is empty if the request lacks it.
  base::Secret authorization;
  std::string host;
  std::string origin;
  // The caller's principal, if it has authenticated before. `authorization` is then ignored.
  std::optional<Principal> known = std::nullopt;
};

// An ACL permission that a route needs. The default is what /metrics needs: Describe on the
// cluster.
struct HttpRight {
  metadata::AclOperation operation = metadata::AclOperation::kDescribe;
  metadata::AclResource type = metadata::AclResource::kCluster;
  std::string name{metadata::kAclCluster};
};

// The names that a caller may read in /metrics and /readyz. It may be asked on any thread.
struct VisibleNames {
  // Also those of links, and the texts of problems, which may name anything.
  bool all = true;
  // Without `all`, it decides on a topic or a group. If it is null, no name is visible.
  std::function<bool(metadata::AclResource, std::string_view)> may_describe = nullptr;

  [[nodiscard]] bool has(metadata::AclResource type, std::string_view name) const {
    return all || (may_describe != nullptr && may_describe(type, name));
  }
};

struct HttpRefusal {
  int status = 403;
  std::string text;       // The error message. It quotes nothing that the caller has sent.
  bool of_token = false;  // True if the caller sent a bearer token, and it was rejected.

  // Returns the value of the WWW-Authenticate header for a 401 response.
  [[nodiscard]] std::string bearer_challenge() const {
    return of_token ? R"(Bearer realm="Moldau", error="invalid_token")"
                    : R"(Bearer realm="Moldau")";
  }
};

using HttpAdmission = std::expected<Principal, HttpRefusal>;
using MetricsAdmission = std::expected<VisibleNames, HttpRefusal>;

}  // namespace moldau::broker
