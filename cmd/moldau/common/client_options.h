// What every command that talks to a cluster shares: where the cluster is, whether to answer in
// JSON or again and again, and a loop with a client::Cluster to run the command's task on.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include <CLI/CLI.hpp>

#include "client/cluster.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_security.h"
#include "config/properties.h"
#include "io/runtime.h"
#include "rt/stop.h"

namespace moldau::cmd {

struct ClientOptions {
  std::string bootstrap;
  bool json = false;
  double timeout_seconds = 30;
  std::optional<double> watch_seconds;  // between two answers

  // Stays where it is from then on. What the command line leaves open comes from a profile
  // (profiles.h), from MOLDAU_BOOTSTRAP, or is 127.0.0.1:9092.
  void add_to(CLI::App& command, bool with_json = true);
  // For commands that show what changes.
  void add_watch_to(CLI::App& command);
  [[nodiscard]] std::expected<client::ClusterOptions, std::string> cluster_options() const;
  // For a server other than the brokers, with the same trust and certificate.
  [[nodiscard]] std::expected<rt::TlsContextRef, std::string> tls() const {
    return client_tls(security_settings_, security_flags_);
  }

 private:
  void add_security_to(CLI::App& command);
  void add_profile_to(CLI::App& command, const CLI::Option* where, const CLI::Option* timeout);
  void use_settings(const std::string& source, const config::Properties& settings,
                    bool with_bootstrap, bool with_timeout);

  std::string profile_;
  config::Properties security_settings_;
  SecurityFlags security_flags_;
  bool settled_ = false;  // the command line has said where the cluster is
};

// Runs a command's task on a loop of its own and yields its exit code. What the task builds ends
// with it; the cluster is closed afterwards.
class ClientRun {
 public:
  virtual ~ClientRun() = default;
  virtual rt::Task<int> run(client::Cluster& cluster) = 0;
  // Of a command that has to finish something when the user stops it: stops at the first SIGINT or
  // SIGTERM. Without it they end the process.
  virtual rt::StopSource* interruption() { return nullptr; }
};
[[nodiscard]] int with_cluster(const ClientOptions& options, ClientRun& command);

template <class Options>
using ClientTask = rt::Task<int> (*)(client::Cluster&, const Options&);
template <class Options>
using InterruptibleTask = rt::Task<int> (*)(client::Cluster*, const Options*, rt::StopToken);

// A task takes the cluster and the options, both as pointers, which a coroutine may keep, or both
// as references. A task that has to finish something when the user stops it also takes a stop
// token.
template <class Options, class... Parameters>
[[nodiscard]] int with_cluster(const ClientOptions& client, const Options* options,
                               rt::Task<int> (*task)(Parameters...)) {
  struct Run : ClientRun {
    rt::Task<int> run(client::Cluster& cluster) override {
      if constexpr (std::is_same_v<decltype(task), ClientTask<Options>>) {
        co_return co_await task(cluster, *options);
      } else if constexpr (std::is_same_v<decltype(task), InterruptibleTask<Options>>) {
        co_return co_await task(&cluster, options, rt::StopToken(source));
      } else if constexpr (sizeof...(Parameters) == 3) {
        co_return co_await task(cluster, *options, rt::StopToken(source));
      } else {
        co_return co_await task(&cluster, options);
      }
    }
    rt::StopSource* interruption() override {
      return sizeof...(Parameters) == 3 ? &source : nullptr;
    }
    const Options* options = nullptr;
    rt::Task<int> (*task)(Parameters...) = nullptr;
    rt::StopSource source;
  } command;
  command.options = options;
  command.task = task;
  return with_cluster(client, command);
}

template <class Options, class... Parameters>
[[nodiscard]] int with_cluster(const Options& options, rt::Task<int> (*task)(Parameters...)) {
  return with_cluster(options.client, &options, task);
}

// Prints the failure, unless it only says that the user stopped us; yields the exit code.
int failed(const client::ClientError& error);

// Runs the command again and again until the process ends, with a pause of `watch_seconds`. On a
// terminal an answer covers the one before; elsewhere they follow each other.
int watch(const ClientOptions& options, ClientRun& command);

// A subcommand that runs a task with a cluster, unless one of its own subcommands does. Its options
// come after.
template <class Options, class... Parameters>
CLI::App* add_client_command(CLI::App& parent, const char* name, const char* help,
                             const std::shared_ptr<Options>& options,
                             rt::Task<int> (*task)(Parameters...), Action& action) {
  CLI::App* command = parent.add_subcommand(name, help);
  options->client.add_to(*command);
  command->callback([command, options, task, &action] {
    if (!command->get_subcommands().empty()) return;
    action = [options, task] { return with_cluster(*options, task); };
  });
  return command;
}

}  // namespace moldau::cmd
