// moldau edge: runs a regional edge until it is told to stop.
#include "edge/edge.h"

#include <map>
#include <memory>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/node/settings_file.h"
#include "io/memory_limit.h"
#include "io/runtime.h"

namespace moldau::cmd {
namespace {

struct EdgeOptions {
  std::string file;
  std::vector<std::string> overrides;
  bool debug = false;
};

rt::Task<int> run_edge(io::Runtime* runtime, edge::EdgeSettings settings) {
  rt::Loop& loop = runtime->loop(0);
  log_problems(loop.log(), settings.warnings, settings.clients.layers);
  edge::Edge edge(loop, std::move(settings));
  const auto started = co_await edge.start();
  if (started) {
    co_await runtime->wait_for_signal({});
    LOG_INFO(loop.log(), "edge", "shutting down");
  } else {
    LOG_ERROR(loop.log(), "edge", "cannot start: {error}", started.error());
  }
  co_await edge.stop();
  co_return started ? kExitDone : kExitFailed;
}

std::expected<edge::EdgeSettings, std::vector<config::Problem>> read_edge_settings(
    const EdgeOptions& options, config::Properties file) {
  std::vector<config::Problem> problems;
  for (const std::string& pair : options.overrides) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos || equals == 0) {
      problems.push_back({.kind = config::Problem::Kind::kError,
                          .key = pair,
                          .message = "--override " + pair + ": write it as key=value"});
    } else {
      file.set(pair.substr(0, equals), pair.substr(equals + 1));
    }
  }
  if (problems.empty())
    problems = config::resolve_references(file, process_sources(), config::SettingsOf::kEdge);
  if (!problems.empty()) return std::unexpected(std::move(problems));
  return edge::edge_settings_of(file, io::memory_limit());
}

int start_edge(const EdgeOptions& options) {
  auto file = read_settings_file(options.file);
  if (!file) {
    print_error(file.error());
    return kExitUsage;
  }
  auto settings = read_edge_settings(options, std::move(*file));
  if (!settings) {
    for (const config::Problem& problem : settings.error()) {
      const std::string line = problem.line > 0 ? ":" + std::to_string(problem.line) : "";
      print_error(options.file + line + ": " + problem.message);
    }
    return kExitUsage;
  }
  const config::BrokerConfig& config = settings->clients;
  io::RuntimeOptions runtime_options;
  runtime_options.cores = 1;
  runtime_options.disk = io::DiskBackend::kWorkers;
  runtime_options.idle_poll = io::IdlePoll::kNever;
  runtime_options.log_format = config.json_log ? io::LogFormat::kJson : io::LogFormat::kText;
  runtime_options.log_level = options.debug ? base::LogLevel::kDebug : base::LogLevel::kInfo;
  runtime_options.send_buffer_bytes = config.network.send_buffer_bytes;
  runtime_options.receive_buffer_bytes = config.network.receive_buffer_bytes;
  runtime_options.listen_backlog = config.network.listen_backlog;
  runtime_options.handle_signals = true;
  auto runtime = io::Runtime::create(runtime_options);
  if (!runtime) {
    print_error("cannot set up the event loop: " + runtime.error().to_string());
    return kExitFailed;
  }
  return (*runtime)->run(run_edge(runtime->get(), std::move(*settings)));
}

}  // namespace

void add_edge(CLI::App& app, Action& action) {
  auto options = std::make_shared<EdgeOptions>();
  CLI::App* command = app.add_subcommand(
      "edge", "Run an edge near far-away clients, which carries them to a cluster, until SIGTERM");
  command->add_option("--config,-c", options->file, "The edge's properties file")->required();
  command->add_option("--override", options->overrides, "Sets one key: --override cluster.id=ID")
      ->allow_extra_args(false)
      ->type_name("KEY=VALUE");
  command->add_flag("--debug", options->debug, "Also log debug lines");
  command->footer(
      "The file has a node's keys for listeners, TLS and SASL, and with the prefix \"cluster.\" a\n"
      "client's keys for the links. The brokers name the edge in moldau.edge.principals.\n\n"
      "Examples:\n"
      "  moldau edge --config edge.properties");
  command->callback([options, &action] { action = [options] { return start_edge(*options); }; });
}

}  // namespace moldau::cmd
