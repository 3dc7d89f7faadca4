// Logins by the Authorization header or a certificate, and what holds on a node without logins.
#include "node/http_access.h"

#include <algorithm>
#include <cctype>
#include <optional>

#include "base/base64.h"
#include "base/text.h"
#include "metadata/set_aside.h"
#include "security/digest.h"
#include "server/logins.h"

namespace moldau::broker {
namespace {

constexpr int kHttpUnauthorized = 401;
constexpr int kHttpForbidden = 403;
constexpr int kHttpUnavailable = 503;

// Whether a node without logins may serve a caller as User:ANONYMOUS.
enum class Anonymous : std::uint8_t { kPossible, kRefused };

std::unexpected<HttpRefusal> refuse_http(int status, std::string text) {
  return std::unexpected(HttpRefusal{.status = status, .text = std::move(text)});
}

bool is_loopback_address(std::string_view host) {
  return metadata::acl_host_matches("127.0.0.0/8", host) || metadata::acl_host_matches("::1", host);
}

// A web page can make its own name resolve to this machine, and would then read from it.
bool names_this_machine(std::string_view header) {
  const std::string_view host = header.starts_with('[') ? header.substr(1, header.find(']') - 1)
                                                        : header.substr(0, header.find(':'));
  return header.empty() || host == "localhost" || is_loopback_address(host);
}

// What follows the scheme in an Authorization header.
std::optional<std::string> credentials_of(std::string_view header, std::string_view scheme) {
  const std::size_t space = header.find(' ');
  const std::size_t value = header.find_first_not_of(' ', space);
  if (value == std::string_view::npos || !base::same_in_any_case(header.substr(0, space), scheme)) {
    return std::nullopt;
  }
  return std::string(header.substr(value));
}

rt::Task<HttpAdmission> log_in_by_header(BrokerServices* broker, const HttpCaller* caller,
                                         RequestContext context) {
  std::string_view mechanism = "Basic";
  LoginResult result = std::unexpected("the header is malformed");
  if (auto token = credentials_of(caller->authorization.reveal(), "bearer")) {
    mechanism = "Bearer";
    result = co_await broker->shard(0).logins().check_bearer(&broker->loop0(), std::move(*token));
  } else if (const auto basic = credentials_of(caller->authorization.reveal(), "basic")) {
    const std::string pair = base::from_base64(*basic).value_or("");
    const std::size_t colon = pair.find(':');
    if (colon != std::string::npos) context.principal.name = pair.substr(0, colon);
    if (!caller->tls) {
      broker->shard(0).audit().login(context, mechanism, "a password without TLS");
      co_return refuse_http(kHttpForbidden,
                            "Passwords are taken only over TLS: set moldau.http.tls=true.");
    }
    if (colon != std::string::npos) {
      result = co_await broker->shard(0).logins().check_password(
          &broker->loop0(), context.principal.name, pair.substr(colon + 1));
    }
  }
  if (result) context.principal = *result;
  broker->shard(0).audit().login(context, mechanism, result ? "" : result.error());
  if (result) co_return context.principal;
  if (is_undecided(result.error())) {
    co_return refuse_http(
        kHttpUnavailable,
        "The node lacks the identity provider's keys, and cannot check the token. Try again.");
  }
  co_return std::unexpected(HttpRefusal{.status = kHttpUnauthorized,
                                        .text = "The login has failed.",
                                        .of_token = mechanism == "Bearer"});
}

HttpAdmission admit_anonymous(BrokerServices& broker, const HttpCaller& caller,
                              Anonymous anonymous) {
  if (broker.shard(0).logins().any()) {
    return refuse_http(kHttpUnauthorized,
                       "Log in, with a user's password (Basic, over TLS) or a bearer token.");
  }
  if (anonymous == Anonymous::kRefused) {
    return refuse_http(
        kHttpForbidden,
        "moldau.http.metrics.login is set and no listener has SASL, so only a client "
        "certificate or moldau.http.metrics.token can log in.");
  }
  const config::AccessSettings& access = broker.config().access;
  const bool local = access.http_data_localhost || is_loopback_address(caller.listener_host);
  if (access.http_data || (local && names_this_machine(caller.host))) return Principal{};
  return refuse_http(
      kHttpForbidden,
      "This node has no logins, so it serves /v1 only as localhost, on an HTTP "
      "listener that is bound to a loopback address. Set up SASL, or set "
      "moldau.http.data=true to serve everybody who reaches this port. In a container whose port "
      "is published on loopback, set moldau.http.data.localhost=true.");
}

rt::Task<HttpAdmission> log_in_and_authorize(BrokerServices* broker, HttpCaller caller,
                                             Anonymous anonymous, std::vector<HttpRight> rights) {
  const config::AccessSettings& access = broker->config().access;
  // Before that the node may know neither its users nor its ACLs.
  if (!broker->serving() || (access.acls && !broker->acls_loaded())) {
    co_return refuse_http(kHttpUnavailable, "The node is not ready: see /readyz.");
  }
  // A browser sends its saved password along with the requests of any page.
  if (!caller.origin.empty() && !caller.origin.ends_with("://" + caller.host)) {
    co_return refuse_http(kHttpForbidden, "Pages of other sites may not ask this node.");
  }
  ListenerInfo listener;
  listener.name = kHttpListener;
  RequestContext context;
  context.listener = &listener;
  context.peer = caller.peer;
  context.client_id = caller.route;
  if (caller.known) {
    context.principal = *caller.known;
  } else if (!caller.authorization.empty() && broker->shard(0).logins().any()) {
    context.principal = CO_TRY(co_await log_in_by_header(broker, &caller, context));
  } else if (!caller.certificate_name.empty()) {
    context.principal.name = caller.certificate_name;
    broker->shard(0).audit().login(context, "SSL", "");
  } else if (!caller.certificate_nameless.empty()) {
    context.principal.name.clear();
    broker->shard(0).audit().login(context, "SSL", caller.certificate_nameless);
    co_return refuse_http(kHttpForbidden,
                          "The client's certificate names no principal: its subject is empty, or "
                          "no rule of ssl.principal.mapping.rules fits it.");
  } else {
    context.principal = CO_TRY(admit_anonymous(*broker, caller, anonymous));
  }
  for (const auto& [operation, type, name] : rights) {
    if (broker->shard(0).authorizer().authorize(context, operation, type, name)) continue;
    co_return refuse_http(kHttpForbidden, "This needs the operation " +
                                              std::string(name_of(operation)) + " on the " +
                                              std::string(name_of(type)) + ".");
  }
  co_return context.principal;
}

bool has_metrics_token(const config::AccessSettings& access, const HttpCaller& caller) {
  const auto token = credentials_of(caller.authorization.reveal(), "bearer");
  return token && !access.http_metrics_token.empty() &&
         security::same_secret(*token, access.http_metrics_token.reveal());
}

}  // namespace

rt::Task<HttpAdmission> admit_http(BrokerServices* broker, HttpCaller caller,
                                   std::vector<HttpRight> rights) {
  co_return co_await log_in_and_authorize(broker, std::move(caller), Anonymous::kPossible,
                                          std::move(rights));
}

rt::Task<MetricsAdmission> admit_to_metrics(BrokerServices* broker, HttpCaller caller) {
  const config::AccessSettings& access = broker->config().access;
  if (has_metrics_token(access, caller)) co_return VisibleNames{};
  if (access.http_metrics_login) {
    CO_TRY(co_await log_in_and_authorize(broker, std::move(caller), Anonymous::kRefused,
                                         std::vector<HttpRight>(1)));
    co_return VisibleNames{};
  }
  if (!access.acls) co_return VisibleNames{};
  const HttpAdmission principal = co_await admit_http(broker, caller, {});
  if (!principal) co_return VisibleNames{.all = false};
  // The page is written off the loops, where a loop's authorizer cannot be asked.
  auto may_describe = [image = broker->image(), super_users = access.super_users,
                       open = access.open_without_acls, who = principal->to_string(),
                       host = caller.peer.host](ResourceType type, std::string_view name) {
    return metadata::decide_access(*image, {.super_users = super_users, .open_without_acls = open},
                                   {who, host, Operation::kDescribe, type, name})
        .allowed;
  };
  // With this right DescribeLogDirs names every topic, and ListGroups every group.
  const bool all = may_describe(ResourceType::kCluster, kClusterResource);
  co_return VisibleNames{.all = all, .may_describe = std::move(may_describe)};
}

}  // namespace moldau::broker
