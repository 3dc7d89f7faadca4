#include "cmd/moldau/node/local_cluster.h"

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <unistd.h>

#include <fmt/core.h>

#include "base/text.h"
#include "client/cluster.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_security.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/profiles.h"
#include "cmd/moldau/node/child_process.h"
#include "config/mistakes.h"
#include "io/runtime.h"
#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::cmd {
namespace {

constexpr auto kChildPollInterval = std::chrono::milliseconds(50);
constexpr auto kNodeStopTimeout = std::chrono::seconds(30);
constexpr auto kProbeTimeout = std::chrono::seconds(1);

// Written by the signal handler.
std::atomic<int> stop_signals{0};
std::atomic<bool> restart_signal{false};

void note_signal(int number) {
  if (number == SIGUSR1) {
    restart_signal = true;
  } else {
    ++stop_signals;
  }
}

void handle_launcher_signals() {
  for (const int number : {SIGINT, SIGTERM, SIGUSR1}) std::signal(number, &note_signal);
  if (std::signal(SIGHUP, &note_signal) == SIG_IGN) std::signal(SIGHUP, SIG_IGN);  // nohup
  std::signal(SIGCHLD, SIG_DFL);  // If it is ignored, waitpid() never reports a child.
}

class Launcher {
 public:
  Launcher(rt::Loop* loop, std::vector<LocalNode> nodes, std::vector<std::string> start_options)
      : loop_(loop),
        nodes_(std::move(nodes)),
        start_options_(std::move(start_options)),
        processes_(nodes_.size()) {}

  // The launcher asks the nodes of a secured cluster as its admin.
  std::expected<void, std::string> use_profile(const std::string& path) {
    config::Properties settings = TRY(read_client_properties(path));
    security_ = TRY(channel_security(std::move(settings)));
    profile_ = path;
    return {};
  }

  rt::Task<int> run() {
    if (!start_missing()) co_return kExitFailed;
    print_nodes();
    print_way_in();
    std::cout << std::flush;
    rt::Scope scope(*loop_);
    scope.spawn(announce_when_ready(scope.token()));
    const bool supervised = co_await supervise();
    co_await scope.stop_and_join();
    const bool stopped = co_await stop_all();
    co_return supervised&& stopped ? kExitDone : kExitFailed;
  }

 private:
  [[nodiscard]] std::vector<std::string> start_arguments(const LocalNode& node) const {
    std::vector<std::string> arguments{"start"};
    std::ranges::copy(node.settings_arguments, std::back_inserter(arguments));
    std::ranges::copy(start_options_, std::back_inserter(arguments));
    return arguments;
  }

  [[nodiscard]] std::size_t running() const {
    return static_cast<std::size_t>(std::ranges::count_if(processes_, &ChildProcess::running));
  }

  bool start_missing() {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (processes_[i].running()) continue;
      auto process = ChildProcess::start(start_arguments(nodes_[i]), nodes_[i].log());
      if (!process) {
        print_error(process.error());
        return false;
      }
      processes_[i] = std::move(*process);
    }
    return true;
  }

  void print_nodes() const {
    Table table({">NODE", "ADDRESS", "HTTP", ">PID", "LOG"});
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const auto& http = nodes_[i].config.network.http;
      table.add({std::to_string(nodes_[i].config.node_id.value()), nodes_[i].address().to_string(),
                 http ? (nodes_[i].config.network.http_tls ? "https://" : "") +
                            rt::Endpoint{http->host, http->port}.to_string()
                      : "-",
                 std::to_string(processes_[i].id()), nodes_[i].log()});
    }
    table.print();
    std::string urls;
    for (const LocalNode& node : nodes_) {
      const config::NetworkConfig& network = node.config.network;
      if (!network.registry) continue;
      const rt::Endpoint registry{network.registry->host, network.registry->port};
      base::append_listed(urls, (network.http_tls ? "https://" : "http://") + registry.to_string(),
                          ",");
    }
    if (!urls.empty()) std::cout << "The schema registry is at " << urls << "\n";
  }

  void print_way_in() const {
    const config::NetworkConfig& network = nodes_.front().config.network;
    if (profile_.empty() || !network.http) return;
    const rt::Endpoint console{network.http->host.empty() ? "localhost" : network.http->host,
                               network.http->port};
    const std::string folder = std::filesystem::path(profile_).parent_path().string();
    std::cout << fmt::format(
        "The console is at {0}://{1}/. Log in as admin, with the password in\n"
        "  {2}/admin-password\nThe browser warns of the certificate unless it trusts ca.pem of "
        "that folder.\n",
        network.http_tls ? "https" : "http", console.to_string(), folder);
  }

  // Returns the cluster id if the node's metadata lists every broker that runs.
  rt::Task<std::optional<std::string>> probe(rt::Endpoint address) {
    client::ClusterOptions options;
    options.bootstrap = {std::move(address)};
    options.channel.security = security_;
    client::Cluster cluster(*loop_, std::move(options));
    const auto metadata = co_await cluster.refresh(std::nullopt, loop_->now() + kProbeTimeout);
    co_await cluster.close();
    if (!metadata && metadata.error().kind == client::ClientErrorKind::kAuthentication) {
      refused_ = ready_ = true;
      print_error(metadata.error().message + "; the nodes keep running. If the password of admin " +
                  "was changed, write the new one into " + profile_ + " and admin-password");
    }
    if (!metadata || metadata->brokers.size() < running()) co_return std::nullopt;
    co_return metadata->cluster_id;
  }

  rt::Task<> announce_when_ready(rt::StopToken token) {
    std::string cluster_id;
    std::string addresses;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      base::append_listed(addresses, nodes_[i].address().to_string(), ",");
      while (processes_[i].running()) {
        if (const auto id = co_await probe(nodes_[i].address())) {
          cluster_id = *id;
          break;
        }
        if (refused_ || !co_await rt::sleep_for(*loop_, kChildPollInterval, token)) co_return;
      }
    }
    if (token.stop_requested()) co_return;
    ready_ = true;
    // MOLDAU_BOOTSTRAP would win over the profile.
    const std::string variable =
        profile_.empty() ? "export MOLDAU_BOOTSTRAP=" + addresses
                         : "unset MOLDAU_BOOTSTRAP; export MOLDAU_PROFILE='" + profile_ + "'";
    std::cout << fmt::format(
                     "\nCluster {0} is ready. Ctrl-C stops all nodes. In another terminal:\n\n"
                     "  {1}\n  {2}\n\n",
                     cluster_id, variable, shell_command({"cluster"}))
              << std::flush;
  }

  // False when the cluster failed.
  rt::Task<bool> supervise() {
    while (stop_signals == 0) {
      if (!collect_ended()) co_return false;
      if (restart_signal.exchange(false) && start_missing()) print_nodes();
      co_await rt::sleep_for(*loop_, kChildPollInterval);
    }
    co_return true;
  }

  bool collect_ended() {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const LocalNode& node = nodes_[i];
      const auto status = processes_[i].poll();
      if (!status) continue;
      const std::string ended = node.name() + " " + status->to_string();
      if (!status->success() && status->signal != SIGKILL) {
        print_error(ended + "; " + node.log() + " ends with:", node.log_tail());
        if (!ready_) return false;
      }
      if (running() == 0) {
        print_error(ended + ", and no node is left; the same command starts the cluster again");
        return false;
      }
      std::cout << fmt::format(
                       "{}; the others keep running. To start it again here:\n  kill -USR1 {}\n"
                       "or in a terminal of its own:\n  {}\n",
                       ended, ::getpid(), shell_command(start_arguments(node)))
                << std::flush;
    }
    return true;
  }

  // False when a node did not stop cleanly. A second signal ends the wait.
  rt::Task<bool> stop_all() {
    if (running() > 0)
      std::cout << "\nStopping all nodes; a second Ctrl-C kills them.\n" << std::flush;
    for (const ChildProcess& process : processes_) {
      process.send(SIGTERM);
      process.send(SIGCONT);  // The user may have suspended it.
    }
    const base::Instant deadline = loop_->now() + kNodeStopTimeout;
    bool clean = true;
    while (running() > 0) {
      const bool force = stop_signals > 1 || loop_->now() >= deadline;
      for (std::size_t i = 0; i < nodes_.size(); ++i) {
        if (force) processes_[i].send(SIGKILL);
        const auto status = processes_[i].poll();
        // A node that has just started has no handler for SIGTERM yet.
        if (!status || status->success() || status->signal == SIGTERM) continue;
        print_error(nodes_[i].name() + " " + status->to_string() + "; see " + nodes_[i].log());
        clean = false;
      }
      co_await rt::sleep_for(*loop_, kChildPollInterval);
    }
    std::cout << "All nodes have stopped.\n" << std::flush;
    co_return clean;
  }

  rt::Loop* loop_;
  std::vector<LocalNode> nodes_;
  std::vector<std::string> start_options_;
  std::vector<ChildProcess> processes_;  // parallel to nodes_
  client::ChannelSecurity security_;
  std::string profile_;  // empty for an open cluster
  bool ready_ = false;
  bool refused_ = false;  // asking again would only fill the audit trail
};

rt::Task<int> launch(rt::Loop* loop, LocalClusterOptions options) {
  auto nodes = co_await prepare_local_nodes(loop, options);
  if (!nodes) co_return nodes.error();
  const bool secured = nodes->front().config.network.advertised_broker_listeners.front().protocol !=
                       config::SecurityProtocol::kPlaintext;
  Launcher launcher(loop, std::move(*nodes), options.start_options);
  if (secured) {
    std::error_code ignored;
    const auto path =
        std::filesystem::absolute(options.security_folder() + "/admin.properties", ignored);
    if (const auto usable = launcher.use_profile(path.string()); !usable) {
      print_error("this cluster is secured, and its client's settings are needed: " +
                  usable.error());
      co_return kExitFailed;
    }
  }
  co_return co_await launcher.run();
}

}  // namespace

int run_local_cluster(LocalClusterOptions options) {
  if (options.folder.empty()) options.folder = kLocalClusterFolder;
  std::error_code ignored;
  if (const auto mistake = config::path_mistake(options.folder);
      mistake && !std::filesystem::exists(options.folder, ignored)) {
    print_error("the folder " + options.folder + " does not exist, and its path has " + *mistake +
                ". Correct --data-dir. If that is its name, create it");
    return kExitUsage;
  }
  handle_launcher_signals();
  auto runtime = io::Runtime::create(
      {.cores = 1, .disk = io::DiskBackend::kWorkers, .log_level = base::LogLevel::kWarn});
  if (!runtime) {
    print_error("cannot set up an event loop: " + runtime.error().to_string());
    return kExitFailed;
  }
  return (*runtime)->run(launch(&(*runtime)->loop(0), std::move(options)));
}

}  // namespace moldau::cmd
