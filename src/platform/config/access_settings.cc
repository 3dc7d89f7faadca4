// Reads AccessSettings. What we cannot honour is an error: a node must not start more open than its
// file says. Source: StandardAuthorizer.java, KafkaConfig.scala (4.4).
#include "config/access_settings.h"

#include <algorithm>

#include "base/text.h"
#include "config/internal/values_reader.h"
#include "config/principal.h"

namespace moldau::config {

std::vector<std::string> parse_super_users(std::string_view text) {
  std::vector<std::string> users;
  while (!text.empty()) {
    const std::string_view user = text.substr(0, text.find(';'));
    text.remove_prefix(std::min(text.size(), user.size() + 1));
    if (const auto name = base::trim(user, " \t"); !name.empty()) users.emplace_back(name);
  }
  return users;
}

namespace internal {
namespace {

constexpr std::size_t kMetricsTokenBytesMin = 16;

bool has_listener(const NetworkConfig& network, const auto& wanted) {
  return std::ranges::any_of(network.broker_listeners, wanted) ||
         std::ranges::any_of(network.controller_listeners, wanted);
}

void read_authorizer(ValuesReader& values, AccessSettings& access) {
  const std::string name = values.text("authorizer.class.name");
  access.acls = !name.empty();
  values.require(name.empty() || name == kStandardAuthorizer, "authorizer.class.name",
                 "authorizer.class.name=" + name +
                     " cannot be honoured: this node loads no Java classes. For ACLs set it to " +
                     std::string(kStandardAuthorizer));
  access.super_users = parse_super_users(values.text("super.users"));
  for (const std::string& user : access.super_users) {
    values.require(!access.acls || parse_principal(user).has_value(), "super.users",
                   "Invalid value " + user +
                       " for configuration super.users: each is a principal such as User:admin, "
                       "and semicolons separate them");
  }
  access.open_without_acls = values.boolean("allow.everyone.if.no.acl.found");
  access.acls_max = values.int32("moldau.acls.max");
}

void read_early_listeners(ValuesReader& values, const NetworkConfig& network,
                          AccessSettings& access) {
  access.early_listeners = values.list("early.start.listeners");
  for (std::string& name : access.early_listeners) {
    name = base::upper(name);
    const bool known =
        has_listener(network, [&](const Listener& listener) { return listener.name == name; }) ||
        std::ranges::count(network.controller_listener_names, name) > 0;
    values.require(known || !access.acls, "early.start.listeners",
                   "early.start.listeners contains listener " + name +
                       ", but this is not contained in listeners or controller.listener.names");
  }
  if (!values.is_set("early.start.listeners")) {
    access.early_listeners = network.controller_listener_names;
  }
}

}  // namespace

void read_access(ValuesReader& values, BrokerConfig& config) {
  AccessSettings& access = config.access;
  read_authorizer(values, access);
  read_early_listeners(values, config.network, access);
  access.audit_file = values.text("moldau.audit.file");
  access.audit_rate = values.int32("moldau.audit.rate");
  const bool secured = access.acls || has_listener(config.network, [](const Listener& listener) {
                         return listener.protocol != SecurityProtocol::kPlaintext;
                       });
  const std::string audit = values.text("moldau.audit.enable");
  access.audit = audit == "true" || (audit == "auto" && (secured || !access.audit_file.empty()));
  values.require(access.audit || access.audit_file.empty(), "moldau.audit.file",
                 "moldau.audit.file is set and moldau.audit.enable is false: remove one of them");
  access.link_key_file = values.text("moldau.links.key.file");
  access.http_data = values.boolean("moldau.http.data");
  access.http_data_localhost = values.boolean("moldau.http.data.localhost");
  access.console_write = values.boolean("moldau.console.write");
  access.http_metrics_login = values.boolean("moldau.http.metrics.login");
  access.http_metrics_token = values.maybe_text("moldau.http.metrics.token").value_or("");
  const std::size_t token_bytes = access.http_metrics_token.reveal().size();
  values.require(token_bytes == 0 || token_bytes >= kMetricsTokenBytesMin,
                 "moldau.http.metrics.token",
                 "moldau.http.metrics.token is so short that it can be guessed: make one with "
                 "openssl rand -hex 16");
}

}  // namespace internal
}  // namespace moldau::config
