// moldau sql: queries over topics, once or continuously.
#include <memory>
#include <unistd.h>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/codec_option.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/registry_options.h"
#include "cmd/moldau/common/start_position.h"
#include "cmd/moldau/sql/sql_run.h"

namespace moldau::cmd {
namespace {

// So soon a continuous query sees partitions that were added.
constexpr auto kSqlMetadataAge = std::chrono::seconds(10);

struct SqlOptions {
  ClientOptions client;
  RegistryOptions registry;
  std::optional<std::string> query;
  bool csv = false;
  bool quiet = false;
  bool follow = false;
  std::optional<std::string> from;
  std::optional<std::string> into;
  std::string group;
  std::optional<std::string> dead_letter;
  CodecOption codec;
  int commit_ms = 100;
  int session_ms = 6000;
};

std::expected<SqlPlan, std::string> sql_plan_of(const SqlOptions& options, base::Timestamp now) {
  using Form = ResultText::Form;
  SqlPlan plan{.cluster = TRY(options.client.cluster_options()),
               .registry = &options.registry,
               .form = options.client.json ? Form::kJson
                       : options.csv       ? Form::kCsv
                                           : Form::kTable,
               .quiet = options.quiet,
               .follow = options.follow};
  plan.cluster.metadata_max_age = kSqlMetadataAge;
  if (options.from) {
    if (!options.follow && !options.into) {
      return std::unexpected(
          "--from is for --follow and --into; other queries say where they "
          "begin with WHERE offset >= ... or timestamp >= ...");
    }
    const auto from = parse_start("--from", *options.from, now);
    if (!from) return std::unexpected(from.error().message);
    plan.from = *from;
  }
  if (!options.into) return plan;
  if (options.group.empty()) return std::unexpected("--group needs a name");
  if (!options.query && is_terminal(STDIN_FILENO)) return std::unexpected("--into needs a query");
  sql::EnrichmentOptions& enrichment = plan.enrichment.emplace(
      sql::EnrichmentOptions{.group = base::GroupId(options.group),
                             .into = base::TopicName(*options.into),
                             .from = plan.from,
                             .follow = options.follow,
                             .compression = options.codec.compression(),
                             .commit_interval = std::chrono::milliseconds(options.commit_ms),
                             .session_timeout = base::Milliseconds32(options.session_ms)});
  if (options.dead_letter) enrichment.dead_letter = base::TopicName(*options.dead_letter);
  return plan;
}

// It never gives way: the thread of the first loop, which has the large stack and gets the
// signals, is SQLite's. The client has the second.
rt::Task<int> run_sql_command(io::Runtime* runtime, const SqlOptions* options) {
  const auto plan = sql_plan_of(*options, runtime->loop(0).wall_now());
  if (!plan) {
    print_error(plan.error());
    co_return kExitUsage;
  }
  cancel_sql_at_signals();
  const std::optional<std::string>& query = options->query;
  if (query) co_return run_sql(runtime->loop(1), *plan, *query);
  co_return run_sql_from_input(runtime->loop(1), *plan);
}

int sql_command(const SqlOptions& options) {
  auto runtime = io::Runtime::create(
      {.cores = 2, .disk = io::DiskBackend::kWorkers, .log_level = base::LogLevel::kWarn});
  if (!runtime) {
    print_error("cannot set up an event loop: " + runtime.error().to_string());
    return kExitFailed;
  }
  return (*runtime)->run(run_sql_command(runtime->get(), &options));
}

void add_continuous_options(CLI::App& command, SqlOptions& options) {
  command.add_flag("--follow", options.follow,
                   "Run for each record of the first table, and continue as more arrive; the other "
                   "tables show the newest record of each key");
  CLI::Option* into = command.add_option(
      "--into", options.into,
      "Write the columns key, value, headers, timestamp and partition to this topic, exactly once; "
      "without --follow, up to the end that the first table has at the start");
  CLI::Option* group = command.add_option(
      "--group,-g", options.group,
      "The group that keeps the offsets of --into; its processes share the partitions");
  into->needs(group)->excludes("--json")->excludes("--csv")->type_name("TOPIC");
  group->needs(into);
  command.add_option("--from", options.from,
                     "Where the first table begins if the group is new to it: beginning (the "
                     "default), end, an offset, -N, @MILLISECONDS, an ISO time or one like -1h");
  command
      .add_option("--dead-letter", options.dead_letter,
                  "Write records for which the query fails to this topic, and continue")
      ->needs(into)
      ->type_name("TOPIC");
  options.codec.add_to(command);
  command.get_option("--codec")->needs(into);
  command.add_option("--commit-ms", options.commit_ms, "Milliseconds between commits")
      ->capture_default_str()
      ->check(CLI::Range(0, 10'000))
      ->needs(into);
  command
      .add_option("--session-ms", options.session_ms,
                  "Session timeout of the group, in milliseconds")
      ->capture_default_str()
      ->check(CLI::Range(1000, 300'000))
      ->needs(into);
}

}  // namespace

void add_sql(CLI::App& app, Action& action) {
  auto options = std::make_shared<SqlOptions>();
  CLI::App* command = app.add_subcommand("sql", "Query topics with SQL, once or continuously");
  options->client.add_to(*command);
  command->add_option("query", options->query,
                      "SQLite's SQL, with a table for each topic (default: standard input, or a "
                      "prompt)");
  command->add_flag("--csv", options->csv, "Print CSV, with a row of names")->excludes("--json");
  command->add_flag("--quiet,-q", options->quiet, "No progress and no summary");
  add_continuous_options(*command, *options);
  options->registry.add_to(*command);
  command->footer(
      "A topic has the columns partition, offset, timestamp (milliseconds), key, value and "
      "headers.\n"
      "latest.TOPIC has only the newest record of each key.\n\n"
      "Examples:\n"
      "  moldau sql \"SELECT key, sum(value ->> 'stake') FROM bets GROUP BY key\"\n"
      "  moldau sql --csv \"SELECT * FROM bets WHERE timestamp > (unixepoch() - 3600) * 1000\"\n"
      "  moldau sql \"SELECT b.value, p.value FROM bets b JOIN latest.players p ON p.key = "
      "b.key\"\n"
      "  moldau sql --follow --from end \"SELECT key, value FROM bets WHERE value ->> 'stake' > "
      "99\"\n"
      "  moldau sql --follow --into rich-bets --group enrich --dead-letter bad-bets \\\n"
      "    \"SELECT b.key, json_set(b.value, '$.player', json(p.value)) AS value\n"
      "     FROM bets b LEFT JOIN players p ON p.key = b.key\"");
  command->callback([options, &action] { action = [options] { return sql_command(*options); }; });
}

}  // namespace moldau::cmd
