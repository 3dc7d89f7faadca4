#include "cmd/moldau/node/security_files.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include <fmt/core.h>

#include "base/base64.h"
#include "base/result.h"
#include "base/text.h"
#include "cmd/moldau/common/client_security.h"
#include "cmd/moldau/node/settings_file.h"
#include "config/access_settings.h"
#include "io/certificates.h"
#include "security/jaas.h"
#include "security/scram.h"

namespace moldau::cmd {
namespace {

constexpr std::string_view kNodeSubject = "moldau-node";
constexpr std::string_view kPlainModule =
    "org.apache.kafka.common.security.plain.PlainLoginModule required";
constexpr std::string_view kScramModule =
    "org.apache.kafka.common.security.scram.ScramLoginModule required";
constexpr std::string_view kPlainUsersKey = "listener.name.clients.plain.sasl.jaas.config";
constexpr int kAuthorityDays = 7300;

// Salted, so that the nodes' files do not hold the password itself.
std::string scram_credentials_of_admin(const std::string& password) {
  std::string users;
  for (const auto mechanism :
       {security::ScramMechanism::kSha256, security::ScramMechanism::kSha512}) {
    const std::string salt = io::random_password();
    const std::string salted = security::stretch_password(security::digest_for(mechanism), password,
                                                          salt, security::kScramIterationsMin);
    const std::string user =
        fmt::format("{}=[name=admin,salt={},saltedpassword={}]", security::scram_name(mechanism),
                    base::to_base64(salt), base::to_base64(salted));
    base::append_listed(users, user, ";");
  }
  return users;
}

std::expected<io::IssuedCertificate, std::string> find_authority(const SecurityFolder& folder) {
  if (folder.is_new) {
    // The random part tells two clusters' authorities apart in a trust store.
    const std::string name = "Moldau authority " + io::random_password().substr(0, 8);
    return io::make_authority({.common_name = name, .days = kAuthorityDays});
  }
  const auto text_of = [&](const std::string& name) {
    return read_credential_file(folder.path + "/" + name, name).value_or("");
  };
  io::IssuedCertificate found{.key = text_of("ca-key.pem"), .certificate = text_of("ca.pem")};
  if (!found.key.empty() && !found.certificate.empty()) return found;
  return std::unexpected(folder.path +
                         " has an authority, and its ca.pem or ca-key.pem cannot be read; put "
                         "them back, or name another folder");
}

std::expected<void, std::string> write_admin(SecurityFolder& folder, const std::string& bootstrap) {
  const std::string path = folder.admin_password_file();
  folder.admin_password = read_secret_line("the password file", path).value_or("");
  if (folder.admin_password.empty()) {
    if (!folder.is_new) {
      return std::unexpected("cannot read " + path + "; write the password of admin into it");
    }
    folder.admin_password = io::random_password();
    TRY(write_private_file(path, folder.admin_password + "\n"));
  }
  const auto first_node = read_settings_file(folder.path + "/node1.properties");
  folder.has_plain_admin =
      first_node && first_node->get(kPlainUsersKey).value_or("").contains("user_admin=");
  folder.admin_credentials = scram_credentials_of_admin(folder.admin_password);
  std::error_code ignored;
  if (std::filesystem::exists(folder.admin_settings(), ignored)) return {};
  config::Properties admin;
  admin.set("bootstrap.servers", bootstrap);
  admin.set("security.protocol", "SASL_SSL");
  admin.set("ssl.truststore.type", "PEM");
  admin.set("ssl.truststore.location", folder.path + "/ca.pem");
  admin.set("sasl.mechanism", folder.has_plain_admin ? "PLAIN" : "SCRAM-SHA-512");
  admin.set("sasl.jaas.config", fmt::format("{} username=\"admin\" password={};",
                                            folder.has_plain_admin ? kPlainModule : kScramModule,
                                            security::jaas_quoted(folder.admin_password)));
  return write_private_file(folder.admin_settings(),
                            admin.to_text("For moldau --profile, and Kafka's --command-config."));
}

}  // namespace

std::expected<void, std::string> write_private_file(const std::string& path,
                                                    const std::string& text) {
  namespace files = std::filesystem;
  const std::string draft = path + ".new";
  std::error_code error;
  std::ofstream file(draft, std::ios::binary | std::ios::trunc);
  files::permissions(draft, files::perms::owner_read | files::perms::owner_write, error);
  if (!error) file << text;
  file.close();
  if (!error && file) files::rename(draft, path, error);
  if (!error && file) return {};
  return std::unexpected("cannot write " + path + (error ? ": " + error.message() : ""));
}

std::expected<SecurityFolder, std::string> write_security_folder(const SecurityOrder& order) {
  namespace files = std::filesystem;
  std::error_code error;
  SecurityFolder folder;
  folder.path = files::absolute(order.folder, error).lexically_normal().string();
  while (folder.path.size() > 1 && folder.path.ends_with('/')) folder.path.pop_back();
  folder.is_new = !files::exists(folder.path + "/ca.pem", error);
  const io::IssuedCertificate authority = TRY(find_authority(folder));
  // All before the first file, so that a wrong name changes nothing.
  std::vector<io::IssuedCertificate> nodes;
  nodes.reserve(order.hosts.size());
  for (const std::vector<std::string>& hosts : order.hosts) {
    const io::CertificateOrder for_node{
        .common_name = std::string(kNodeSubject), .hosts = hosts, .days = order.days};
    nodes.push_back(TRY(io::issue_certificate(authority, for_node)));
  }
  if (files::create_directories(folder.path, error)) {
    files::permissions(folder.path, files::perms::owner_all, error);
  }
  if (error) return std::unexpected("cannot make " + folder.path + ": " + error.message());
  TRY(write_admin(folder, order.bootstrap));
  if (folder.is_new) {
    TRY(write_private_file(folder.path + "/ca-key.pem", authority.key));
    TRY(write_private_file(folder.path + "/ca.pem", authority.certificate));
    files::permissions(folder.path + "/ca.pem",
                       files::perms::group_read | files::perms::others_read,
                       files::perm_options::add, error);
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    TRY(write_private_file(fmt::format("{}/node{}.pem", folder.path, i + 1),
                           nodes[i].key + nodes[i].certificate));
  }
  return folder;
}

void add_security_settings(config::Properties& settings, const SecurityFolder& folder,
                           int node_id) {
  settings.set("listener.security.protocol.map", "CLIENTS:SASL_SSL,INTERNAL:SSL,CONTROLLER:SSL");
  settings.set("inter.broker.listener.name", "INTERNAL");
  settings.set("ssl.keystore.type", "PEM");
  settings.set("ssl.keystore.location", fmt::format("{}/node{}.pem", folder.path, node_id));
  settings.set("ssl.truststore.type", "PEM");
  settings.set("ssl.truststore.location", folder.path + "/ca.pem");
  settings.set("listener.name.internal.ssl.client.auth", "required");
  settings.set("listener.name.controller.ssl.client.auth", "required");
  settings.set("moldau.http.tls", "true");
  settings.set("sasl.enabled.mechanisms", folder.has_plain_admin
                                              ? "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN"
                                              : "SCRAM-SHA-512,SCRAM-SHA-256");
  for (const std::string_view scram : {"scram-sha-512", "scram-sha-256"}) {
    settings.set(fmt::format("listener.name.clients.{}.sasl.jaas.config", scram),
                 fmt::format("{};", kScramModule));
  }
  if (folder.has_plain_admin) {
    settings.set(kPlainUsersKey, fmt::format("{} user_admin={};", kPlainModule,
                                             security::jaas_quoted(folder.admin_password)));
  } else {
    settings.set("moldau.format.users", folder.admin_credentials);
  }
  // Without a limit, a connection would outlive the change of its password for ever.
  settings.set("connections.max.reauth.ms", "600000");
  settings.set("authorizer.class.name", config::kStandardAuthorizer);
  settings.set("super.users", fmt::format("User:CN={};User:admin", kNodeSubject));
}

}  // namespace moldau::cmd
