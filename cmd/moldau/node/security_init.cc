// moldau security init: certificates, an admin user and the settings of a secured cluster.
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <map>
#include <memory>
#include <ranges>

#include <fmt/core.h>

#include "base/result.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/uuid.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/node/child_process.h"
#include "cmd/moldau/node/security_files.h"
#include "config/value.h"
#include "io/certificates.h"
#include "rt/net.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kSecuredNodesMax = 1000;
constexpr std::size_t kSecuredVotersMax = 3;

struct SecurityInitOptions {
  std::string folder = "security";
  std::vector<std::string> nodes;
  std::uint16_t port = 9092;
  int days = kCertificateDaysDefault;
};

// Its ports are three in a row: for clients, for controllers, for brokers.
struct SecuredNode {
  std::string host;
  int port = 0;

  [[nodiscard]] std::string address(int offset) const {
    return rt::Endpoint{host, static_cast<std::uint16_t>(port + offset)}.to_string();
  }
};

std::string joined_addresses(const std::vector<SecuredNode>& nodes, int offset) {
  return base::join(std::views::take(nodes, kSecuredVotersMax), ",",
                    [offset](const SecuredNode& node) { return node.address(offset); });
}

config::Properties secured_node_settings(const std::vector<SecuredNode>& nodes, std::size_t index,
                                         const SecurityFolder& folder) {
  const SecuredNode& node = nodes[index];
  const bool is_voter = index < kSecuredVotersMax;
  const auto listeners = [is_voter](const SecuredNode& at) {
    return "CLIENTS://" + at.address(0) + ",INTERNAL://" + at.address(2) +
           (is_voter ? ",CONTROLLER://" + at.address(1) : "");
  };
  const bool is_local = node.host == "localhost" || node.host.starts_with("127.");
  config::Properties settings;
  settings.set("node.id", std::to_string(index + 1));
  settings.set("process.roles", is_voter ? "broker,controller" : "broker");
  settings.set("listeners", listeners({.host = is_local ? node.host : "", .port = node.port}));
  settings.set("advertised.listeners", listeners(node));
  settings.set("controller.listener.names", "CONTROLLER");
  settings.set("controller.quorum.bootstrap.servers", joined_addresses(nodes, 1));
  settings.set("log.dirs", "/var/lib/moldau");
  add_security_settings(settings, folder, static_cast<int>(index + 1));
  return settings;
}

void print_first_steps(const std::vector<SecuredNode>& nodes, const SecurityFolder& folder) {
  std::cout << "Wrote an authority, certificates, the user admin and settings to " << folder.path
            << ".\n";
  if (nodes.size() == 1) {
    std::cout << "Start the node:\n\n  "
              << shell_command({"start", "--config", folder.path + "/node1.properties",
                                "--data-dir", "data"});
  } else {
    base::Rng rng(std::hash<std::string>()(io::random_password()));
    std::string voters;
    for (std::size_t i = 0; i < std::min(nodes.size(), kSecuredVotersMax); ++i) {
      const std::string directory = base::Uuid::random(rng).to_string();
      base::append_listed(voters, fmt::format("{}@{}:{}", i + 1, nodes[i].address(1), directory),
                          ",");
    }
    const std::string file = folder.path + "/nodeN.properties";
    std::cout
        << "Copy ca.pem, nodeN.pem and nodeN.properties to the same path on node N. There:\n\n  "
        << shell_command({"storage", "format", "--config", file, "--cluster-id",
                          base::Uuid::random(rng).to_string(), "--initial-controllers", voters})
        << "\n  " << shell_command({"start", "--config", file});
    if (nodes.size() > kSecuredVotersMax) {
      std::cout << "\n\nNodes 4 and up are brokers only: leave --initial-controllers out there.";
    }
  }
  std::cout
      << "\n\nOnly you can read these files. If the Debian package's service runs a node, "
         "give it the\nnode's files and its data before the start:\n\n  chown -R moldau:moldau '"
      << folder.path << "' /var/lib/moldau";
  std::cout << "\n\nThen, as admin:\n\n  "
            << shell_command({"cluster", "--profile", folder.admin_settings()})
            << "\n\nThe console takes the user admin, with the password in "
            << folder.admin_password_file()
            << ".\nadmin is created when the nodes are formatted. For a cluster that has data, see "
               "`moldau help docs/operating/security.md`.\nAnyone who has ca-key.pem can join the "
               "cluster: keep "
               "it off the nodes.\n";
}

std::expected<void, std::string> init_security(const SecurityInitOptions& options) {
  SecurityOrder order{.folder = options.folder, .hosts = {}, .bootstrap = {}, .days = options.days};
  for (const std::string& names : options.nodes) order.hosts.push_back(config::split_list(names));
  if (order.hosts.empty()) order.hosts = {{"127.0.0.1", "localhost", "::1"}};
  std::vector<SecuredNode> nodes;
  std::map<std::string, int> earlier_on_host;
  for (const std::vector<std::string>& hosts : order.hosts) {
    if (hosts.empty() || hosts.front().contains('*')) {
      return std::unexpected("--node begins with the name or address at which the node is reached");
    }
    const int port = options.port + 3 * earlier_on_host[hosts.front()]++;
    if (port > 65533) return std::unexpected("there are too few ports above --port");
    nodes.push_back({.host = hosts.front(), .port = port});
  }
  order.bootstrap = joined_addresses(nodes, 0);
  std::error_code ignored;
  const std::string next = fmt::format("{}/node{}.pem", options.folder, nodes.size() + 1);
  if (std::filesystem::exists(next, ignored)) {
    return std::unexpected(options.folder +
                           " has more nodes: name all with --node, in their order");
  }
  const SecurityFolder folder = TRY(write_security_folder(order));
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string path = fmt::format("{}/node{}.properties", folder.path, i + 1);
    if (std::filesystem::exists(path, ignored)) continue;
    TRY(write_private_file(path, secured_node_settings(nodes, i, folder)
                                     .to_text("Written once by `moldau security init`.")));
  }
  if (folder.is_new) {
    print_first_steps(nodes, folder);
  } else {
    std::cout << "Issued new certificates in " << folder.path
              << ". The authority, the admin and existing settings stay.\nA running node takes its "
                 "nodeN.pem within moldau.tls.reload.ms once you have copied it there.\n";
  }
  return {};
}

}  // namespace

void add_security(CLI::App& app, Action& action) {
  auto options = std::make_shared<SecurityInitOptions>();
  CLI::App* parent = app.add_subcommand("security", "Set up TLS, logins and ACLs");
  parent->require_subcommand(1);
  parent->footer("Example:\n  moldau security init");
  CLI::App* command = parent->add_subcommand(
      "init",
      "Write an authority, certificates, an admin user, and settings for nodes and clients");
  command->add_option("folder", options->folder, "Where the files go")->capture_default_str();
  command
      ->add_option("--node", options->nodes,
                   "Once for each node: its host, then further names for its certificate (default: "
                   "one node on 127.0.0.1)")
      ->type_name("HOST[,NAME...]")
      ->expected(1, static_cast<int>(kSecuredNodesMax))
      ->allow_extra_args(false)
      ->take_all();
  command->add_option("--port", options->port, "Port for clients; the nodes use the next two ports")
      ->check(CLI::Range(1, 65533))
      ->capture_default_str();
  command->add_option("--days", options->days, "How long the nodes' certificates are valid")
      ->check(CLI::Range(1, 3650))
      ->capture_default_str();
  command->footer(
      "Run it again with the same nodes to renew their certificates, or with more to add some.\n\n"
      "Examples:\n"
      "  moldau security init\n"
      "  moldau security init /etc/moldau/security --node kafka1 --node kafka2 --node kafka3");
  command->callback([options, &action] {
    action = [options] {
      const auto done = init_security(*options);
      if (!done) print_error(done.error());
      return done ? kExitDone : kExitFailed;
    };
  });
}

}  // namespace moldau::cmd
