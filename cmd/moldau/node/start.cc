// moldau start: runs a node until it is told to stop.
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <memory>
#include <optional>

#include "cmd/moldau/command.h"
#include "cmd/moldau/node/default_registry.h"
#include "cmd/moldau/node/key_route.h"
#include "cmd/moldau/node/local_cluster.h"
#include "cmd/moldau/node/node_options.h"
#include "cmd/moldau/node/settings_file.h"
#include "config/memory_budget.h"
#include "intake/http_intake.h"
#include "intake/syslog_server.h"
#include "io/deadline.h"
#include "io/memory_limit.h"
#include "io/process_stats.h"
#include "io/runtime.h"
#include "io/service_manager.h"
#include "metrics/console.h"
#include "node/broker.h"
#include "node/format_node.h"
#include "node/node_admin.h"
#include "registry_rest/rest_server.h"
#include "web/routes.h"

namespace moldau::cmd {
namespace {

const std::map<std::string, io::DiskBackend> kDisks{{"auto", io::DiskBackend::kAuto},
                                                    {"uring", io::DiskBackend::kUring},
                                                    {"workers", io::DiskBackend::kWorkers}};
const std::map<std::string, io::IdlePoll> kIdlePolls{{"auto", io::IdlePoll::kAuto},
                                                     {"always", io::IdlePoll::kAlways},
                                                     {"never", io::IdlePoll::kNever}};
const std::map<std::string, base::LogLevel> kLevels{{"trace", base::LogLevel::kTrace},
                                                    {"debug", base::LogLevel::kDebug},
                                                    {"info", base::LogLevel::kInfo},
                                                    {"warn", base::LogLevel::kWarn},
                                                    {"error", base::LogLevel::kError}};

template <class T>
std::vector<std::string> names_of(const std::map<std::string, T>& values) {
  std::vector<std::string> names;
  for (const auto& [name, value] : values) names.push_back(name);
  return names;
}

struct StartOptions {
  NodeOptions node;
  std::optional<std::string> cluster_id;
  std::size_t cores = 0;
  std::string disk = "auto";
  std::string log_level = "info";
  int permanent_exit_code = kExitFailed;
  int cluster_nodes = 0;
  bool secure = false;
  bool with_registry = false;
  std::optional<std::uint16_t> first_port;
};

rt::Task<> stop_at_signal(io::Runtime* runtime, rt::Scope* scope) {
  co_await runtime->wait_for_signal(scope->token());
  scope->stop();
}

// The exit code, if the node does not go on. An empty voter may wait long for the others.
rt::Task<std::optional<int>> format_first_time(io::Runtime& runtime,
                                               const config::BrokerConfig& config,
                                               config::FirstFormat first) {
  rt::Loop& loop = runtime.loop(0);
  rt::Scope scope(loop);
  scope.spawn(stop_at_signal(&runtime, &scope));
  const auto formatted =
      co_await broker::format_first_start(loop, config, std::move(first), scope.token());
  const bool stopped = scope.stop_requested();
  co_await scope.stop_and_join();
  if (!formatted) {
    LOG_ERROR(loop.log(), "server", "{}", formatted.error());
    co_return kExitFailed;
  }
  for (const std::string& directory : formatted->formatted) {
    LOG_INFO(loop.log(), "server",
             "formatted the empty data directory {directory} for the new cluster {cluster_id}",
             directory, formatted->cluster_id);
  }
  if (!stopped) co_return std::nullopt;
  LOG_INFO(loop.log(), "server", "stopped while starting");
  co_return kExitDone;
}

// Ends with the first of: a signal, a failure that the node cannot go on with.
rt::Task<> wait_for_failure(broker::Broker& node, rt::StopToken token, rt::Event& end,
                            bool& failed) {
  const std::string why = co_await node.failure(token);
  if (why.empty()) co_return;
  // After a failure a service manager would restart the broker, which would register again.
  failed = !node.unregistered();
  if (failed) {
    LOG_ERROR(node.loop0().log(), "server", "stopping: {error}", why);
  } else {
    LOG_WARN(node.loop0().log(), "server", "stopping: {reason}", why);
  }
  end.set();
}

// A signal ends a start that is under way as well as a node that serves.
rt::Task<> wait_for_signal(io::Runtime& runtime, broker::Broker& node, rt::StopToken token,
                           rt::Event& end) {
  co_await runtime.wait_for_signal(token);
  node.abort_start();
  end.set();
}

// For systemd, which waits for a unit of Type=notify.
void tell_service_manager(base::Logger& log, std::string_view state) {
  const char* socket = std::getenv("NOTIFY_SOCKET");
  if (socket == nullptr || io::tell_service_manager(socket, state)) return;
  LOG_WARN(log, "server", "cannot tell {} to the service manager at NOTIFY_SOCKET, {}", state,
           socket);
}

// False when something went wrong.
rt::Task<bool> serve(broker::Broker& node, rt::Loop& loop, rt::Event& end, rt::Scope& scope) {
  bool failed = false;
  const auto started = co_await node.start();
  if (!started && end.is_set()) {
    LOG_INFO(loop.log(), "server", "stopped while starting");
    co_return true;
  }
  if (!started) {
    LOG_ERROR(loop.log(), "server", "cannot start: {error}", started.error());
    co_return false;
  }
  for (const config::Listener& listener : node.config().network.advertised_broker_listeners) {
    const std::string host = listener.host.empty() ? loop.net().host_name() : listener.host;
    LOG_INFO(loop.log(), "server", "clients connect to {address} (listener {listener})",
             rt::Endpoint{host, listener.port}.to_string(), listener.name);
  }
  scope.spawn(wait_for_failure(node, scope.token(), end, failed));
  tell_service_manager(loop.log(), "READY=1");
  co_await end.wait();
  LOG_INFO(loop.log(), "server", "shutting down");
  tell_service_manager(loop.log(), "STOPPING=1");
  co_await scope.stop_and_join();
  co_return !failed;
}

console::HttpLimits http_limits(const config::BrokerConfig& config) {
  // A body, its records with what they repeat, and their places in the response.
  constexpr std::size_t kBodiesOfRequest = 8;
  // Two listeners divide the connections that the memory allows, down to so many each.
  constexpr std::size_t kHttpConnectionsMin = 8;
  const config::IntakeSettings& intake = config.intake;
  console::HttpLimits limits{
      .connections_max = static_cast<std::size_t>(intake.http_connections_max),
      .body_bytes_max = static_cast<std::size_t>(intake.http_body_bytes_max),
      .queued_bytes_max = static_cast<std::size_t>(intake.http_queued_bytes_max)};
  if (!config::memory_limit(config.layers)) return limits;
  if (config.network.http && config.network.registry &&
      !config.layers.file.contains("moldau.http.connections.max")) {
    limits.connections_max = std::max(limits.connections_max / 2, kHttpConnectionsMin);
  }
  limits.idle_clients_max = std::min(limits.idle_clients_max, limits.connections_max / 4);
  limits.request_bytes_max =
      std::max(limits.body_bytes_max * kBodiesOfRequest, 2 * limits.queued_bytes_max);
  limits.response_bytes_max = static_cast<std::size_t>(
      config::limit_for(config.layers, config::MemoryUse::kHttpConnections, INT64_MAX));
  return limits;
}

// The routes of other modules. Their handlers own what they need.
void add_routes(console::Console& console, broker::Broker& node) {
  const auto& listeners = node.config().network.advertised_broker_listeners;
  std::string bootstrap;
  if (!listeners.empty())
    bootstrap = rt::Endpoint{listeners[0].host, listeners[0].port}.to_string();
  add_key_route(console);
  // Last: it takes every GET that no route before it has taken.
  web::add_routes(console, node.loop0(),
                  {.node_id = node.node_id().value(),
                   .version = MOLDAU_VERSION,
                   .bootstrap = std::move(bootstrap),
                   .write = node.config().access.console_write});
}

// As serve(), with the syslog listeners open from before the start until before the stop.
rt::Task<bool> serve_with_syslog(broker::Broker* node, intake::SyslogOptions options,
                                 rt::Event* end, rt::Scope* scope) {
  rt::Loop& loop = node->loop0();
  const auto tls = co_await node->security().syslog();
  if (!tls) {
    LOG_ERROR(loop.log(), "server", "cannot start: {error}", tls.error());
    co_return false;
  }
  options.tls = *tls;
  if (const config::Layers& layers = node->config().layers; config::memory_limit(layers)) {
    options.idle_clients_max =
        static_cast<std::size_t>(options.settings->syslog_connections_max) / 4;
    options.unfinished_bytes_max = static_cast<std::size_t>(
        config::limit_for(layers, config::MemoryUse::kSyslogMessages, INT64_MAX));
  }
  intake::SyslogServer syslog(std::move(options));
  const auto listening = co_await syslog.start();
  if (!listening) LOG_ERROR(loop.log(), "server", "cannot start: {error}", listening.error());
  const bool well = listening && co_await serve(*node, loop, *end, *scope);
  co_await syslog.stop();
  co_return well;
}

rt::Task<bool> start_registry(rt::Loop* loop, registry_rest::RestServer* server, std::string url) {
  const auto listening = co_await server->start();
  if (listening) {
    LOG_INFO(loop->log(), "server", "the schema registry is at {url}", url);
  } else {
    LOG_ERROR(loop->log(), "server", "cannot start: {error}", listening.error());
  }
  co_return listening.has_value();
}

// The console is there first: it tells what a long start is at, and a port that is taken is told
// before there are clients. It is gone before the node's parts are.
rt::Task<bool> serve_with_console(broker::Broker& node, io::Runtime& runtime, rt::Event& end,
                                  rt::Scope& scope) {
  rt::Loop& loop = runtime.loop(0);
  const auto process = [&runtime] {
    rt::ProcessStats stats = io::process_stats();
    stats.idle_poll = runtime.idle_poll_time();
    return stats;
  };
  broker::NodeAdmin admin(node);
  intake::Counters counters;
  std::optional<console::Console> console;
  const auto tls = co_await node.security().http();
  if (!tls) {
    LOG_ERROR(loop.log(), "server", "cannot start: {error}", tls.error());
    co_return false;
  }
  const console::HttpLimits limits = http_limits(node.config());
  if (const auto& http = node.config().network.http) {
    console.emplace(admin, loop,
                    console::ConsoleOptions{.endpoint = {.host = http->host, .port = http->port},
                                            .metric_names = node.config().metric_names,
                                            .process = process,
                                            .tls = *tls,
                                            .limits = limits});
    add_routes(*console, node);
    intake::add_routes(*console, loop, node.config().intake, counters, limits.request_bytes_max);
    const auto listening = co_await console->start();
    if (!listening && !node.config().layers.file.contains("moldau.http.listener")) {
      // Nobody asked for that port; most often a second node runs on this machine.
      LOG_WARN(loop.log(), "server", "going on without metrics: {error}", listening.error());
    } else if (!listening) {
      LOG_ERROR(loop.log(), "server", "{}", listening.error());
      co_return false;
    }
  }
  std::optional<registry_rest::RestServer> registry;
  bool well = true;
  // Nodes of all roles often share their settings.
  if (const auto& at = node.config().network.registry; at && node.config().is_broker) {
    const rt::Endpoint endpoint{.host = at->host, .port = at->port};
    registry.emplace(
        admin, loop,
        console::HttpServerOptions{.endpoint = endpoint, .tls = *tls, .limits = limits});
    well = co_await start_registry(&loop, &*registry,
                                   (*tls ? "https://" : "http://") + endpoint.to_string());
  }
  if (well) {
    well = co_await serve_with_syslog(
        &node, {&admin, runtime.loops(), &node.config().intake, &counters}, &end, &scope);
  }
  if (registry) co_await registry->stop();
  if (console) co_await console->stop();
  co_return well;
}

// Below TimeoutStopSec of the packaged unit, so that the log has the reason.
void set_stop_deadline(bool json_log, int exit_code) {
  constexpr std::chrono::seconds kStopTimeMax(110);
  io::exit_after(kStopTimeMax,
                 io::log_line(json_log ? io::LogFormat::kJson : io::LogFormat::kText,
                              base::LogLevel::kError, "server",
                              {"the stop that began at this time has not ended within {seconds} s: "
                               "the node exits, and the next start recovers its data directories",
                               {std::to_string(kStopTimeMax.count())}}),
                 exit_code);
}

rt::Task<int> run_node(io::Runtime& runtime, config::LoadedConfig loaded, config::FirstFormat first,
                       const StartOptions* options) {
  rt::Loop& loop = runtime.loop(0);
  log_problems(loop.log(), loaded.problems, loaded.config.layers);
  for (const std::string& note : loaded.notes) LOG_WARN(loop.log(), "config", "{}", note);
  if (const auto code = co_await format_first_time(runtime, loaded.config, std::move(first))) {
    co_return *code;
  }
  // A properties file may be that of a cluster in which another registry writes _schemas.
  if (options->with_registry && options->node.config_file.empty()) {
    co_await use_default_registry(&loop, &loaded.config);
  }
  broker::Broker node(
      runtime.loops(), loaded.config, {},
      storage::within_file_limit(io::process_stats().open_files_max, runtime.loops().size()));
  rt::Event end(loop);
  rt::Scope scope(loop);
  scope.spawn(wait_for_signal(runtime, node, scope.token(), end));
  const bool well = co_await serve_with_console(node, runtime, end, scope);
  co_await scope.stop_and_join();
  const int failure_code = node.failed_permanently() ? options->permanent_exit_code : kExitFailed;
  set_stop_deadline(loaded.config.json_log, failure_code);
  co_await node.stop();
  LOG_INFO(loop.log(), "server", "stopped");
  co_return well && !node.left_unclean() ? kExitDone : failure_code;
}

int start_cluster(const StartOptions& options) {
  std::vector<std::string> passed_on;
  if (options.node.strict) passed_on.emplace_back("--strict");
  if (options.cores != 0) passed_on.push_back("--cores=" + std::to_string(options.cores));
  if (options.disk != StartOptions().disk) passed_on.push_back("--disk=" + options.disk);
  if (options.log_level != StartOptions().log_level) {
    passed_on.push_back("--log-level=" + options.log_level);
  }
  return run_local_cluster({.nodes = options.cluster_nodes,
                            .folder = options.node.data_dir,
                            .cluster_id = options.cluster_id.value_or(""),
                            .first_port = options.first_port,
                            .overrides = options.node.overrides,
                            .start_options = std::move(passed_on),
                            .secure = options.secure,
                            .registry = options.with_registry});
}

// An --override of the listeners comes later, and so wins.
NodeOptions with_port(const StartOptions& options) {
  NodeOptions node = options.node;
  if (const auto port = options.first_port) {
    node.overrides.insert(node.overrides.begin(),
                          "listeners=PLAINTEXT://127.0.0.1:" + std::to_string(*port) +
                              ",CONTROLLER://127.0.0.1:" + std::to_string(*port + 1));
  }
  return node;
}

int start(const StartOptions& options) {
  if (options.cluster_nodes > 0) return start_cluster(options);
  config::FirstFormat first;
  auto loaded = with_port(options).load(&first);
  if (!loaded) return loaded.error();
  if (options.cluster_id) first.cluster_id = options.cluster_id;
  io::RuntimeOptions runtime_options;
  runtime_options.cores =
      options.cores != 0 ? options.cores : static_cast<std::size_t>(loaded->config.cores);
  runtime_options.disk = kDisks.at(options.disk);
  runtime_options.threads_follow_load = true;
  runtime_options.idle_poll = kIdlePolls.at(loaded->config.idle_poll);
  runtime_options.log_format =
      loaded->config.json_log ? io::LogFormat::kJson : io::LogFormat::kText;
  runtime_options.log_level = kLevels.at(options.log_level);
  runtime_options.send_buffer_bytes = loaded->config.network.send_buffer_bytes;
  runtime_options.receive_buffer_bytes = loaded->config.network.receive_buffer_bytes;
  runtime_options.listen_backlog = loaded->config.network.listen_backlog;
  runtime_options.handle_signals = true;
  auto runtime = io::Runtime::create(runtime_options);
  if (!runtime) {
    std::cerr << io::log_line(
        runtime_options.log_format, base::LogLevel::kError, "io",
        {"cannot set up event loops: {error}; try --disk workers", {runtime.error().to_string()}});
    return kExitFailed;
  }
  config::apply_memory_budget(
      loaded->config, {.cores = (*runtime)->loops().size(), .memory_limit = io::memory_limit()});
  io::keep_heap_within(config::memory_limit(loaded->config.layers).value_or(0));
  std::error_code unknown;
  loaded->config.log.working_directory = std::filesystem::current_path(unknown).string();
  return (*runtime)->run(run_node(**runtime, std::move(*loaded), std::move(first), &options));
}

// An option that is short for an override.
void add_setting(CLI::App& command, const std::string& option, std::string key,
                 std::vector<std::string> values, NodeOptions& node) {
  command
      .add_option_function<std::string>(
          option,
          [&node, key](const std::string& value) { node.overrides.push_back(key + "=" + value); },
          "Sets " + key)
      ->check(CLI::IsMember(std::move(values)));
}

}  // namespace

void add_start(CLI::App& app, Action& action) {
  auto options = std::make_shared<StartOptions>();
  options->node.for_log = true;
  CLI::App* command = app.add_subcommand("start", "Run a node until SIGTERM");
  options->node.add_to(*command);
  CLI::Option* file = command->add_option("file", options->node.config_file, "The same as --config")
                          ->excludes("--config");
  CLI::Option* cluster =
      command
          ->add_option("--cluster", options->cluster_nodes,
                       "Run a cluster of so many processes on this machine, under --data-dir "
                       "(default: cluster-data)")
          ->check(CLI::Range(1, kLocalNodesMax))
          ->excludes("--config")
          ->excludes(file);
  command
      ->add_option("--port", options->first_port,
                   "The clients' port, with the controller on the next one. A new --cluster takes "
                   "free ports from this one up (default: 9092)")
      ->check(CLI::Range(1, 65535))
      ->excludes("--config")
      ->excludes(file);
  command
      ->add_flag("--secure", options->secure,
                 "A new --cluster gets TLS, logins, ACLs and a user admin")
      ->needs(cluster);
  command->add_flag("--with-registry", options->with_registry,
                    "Serve a schema registry on 127.0.0.1:8081 if that is free and there is no "
                    "properties file; a new --cluster gets a port for each node");
  command->add_flag("--strict", options->node.strict,
                    "Do not start when a key is unknown or has no effect");
  command
      ->add_option("--cluster-id", options->cluster_id,
                   "The cluster that the node belongs to; empty directories get this id")
      ->envname("CLUSTER_ID");
  command
      ->add_option(
          "--permanent-exit-code", options->permanent_exit_code,
          "The exit code when the node must not be restarted, as when its id is taken (default: 1)")
      ->check(CLI::Range(1, 125))
      ->excludes(cluster);
  command->add_option("--cores", options->cores,
                      "Event loops (default: the cores this process may use)");
  command->add_option("--disk", options->disk, "How files are written: auto, uring or workers")
      ->check(CLI::IsMember(names_of(kDisks)));
  add_setting(*command, "--log-format", "moldau.log.format", {"text", "json"}, options->node);
  add_setting(*command, "--metrics-names", "moldau.metrics.names", {"moldau", "kafka", "both"},
              options->node);
  command->add_option("--log-level", options->log_level, "trace, debug, info, warn or error")
      ->check(CLI::IsMember(names_of(kLevels)));
  command->footer(
      "An empty data directory is formatted first, for a new cluster of this one node.\n"
      "If the settings name other nodes, that needs --cluster-id, and the node joins them.\n\n"
      "Examples:\n"
      "  moldau start --data-dir /var/lib/moldau\n"
      "  moldau start --cluster 3\n"
      "  moldau start --config server.properties --override log.retention.hours=24");
  command->callback([options, &action] { action = [options] { return start(*options); }; });
}

}  // namespace moldau::cmd
