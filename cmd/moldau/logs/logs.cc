// moldau logs: searches a topic of log lines.
#include <memory>
#include <unistd.h>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/time_text.h"
#include "cmd/moldau/logs/log_search.h"

namespace moldau::cmd {
namespace {

struct LogsOptions {
  ClientOptions client;
  std::string topic;
  std::string since;
  std::string until;
  std::string grep;
  std::string severity;
  std::vector<std::string> hosts;
  std::vector<std::string> apps;
  std::vector<std::string> fields;
  std::string clock = "either";
  bool ignore_case = false;
  bool follow = false;
  bool quiet = false;
};

// "1h" is "-1h": logs are never ahead.
std::expected<base::Timestamp, std::string> log_time(const std::string& option,
                                                     const std::string& text, base::Timestamp now) {
  auto time = parse_time("-" + text, now);
  if (!time) time = parse_time(text, now);
  if (time) return std::max(*time, base::Timestamp(0));
  return std::unexpected(
      option + " " + text + ": " +
      (time.error().empty()
           ? "write a time ago such as 90s or 1h30m, or one like 2026-01-31T12:00:00Z"
           : time.error()));
}

std::expected<LogSearchPlan, std::string> log_plan(const LogsOptions& options,
                                                   base::Timestamp now) {
  using Start = client::StartAt::Kind;
  LogSearchPlan plan{.topic = base::TopicName(options.topic),
                     .follow = options.follow,
                     .progress = !options.quiet,
                     .query = {.hosts = options.hosts,
                               .apps = options.apps,
                               .json = options.client.json,
                               .colour = is_terminal(STDOUT_FILENO)}};
  if (!options.since.empty()) {
    const base::Timestamp since = TRY(log_time("--since", options.since, now));
    plan.from = {Start::kTimestamp, since.value()};
    plan.query.since = since.value() * 1000;
  }
  if (!options.until.empty()) {
    // It does not end the reading: a line may have arrived any time after it was made.
    const base::Timestamp until = TRY(log_time("--until", options.until, now));
    plan.query.until = until.value() * 1000;
    if (plan.query.until <= plan.query.since)
      return std::unexpected("--until is not after --since");
  }
  if (options.clock == "sender") plan.query.clock = LogClock::kSender;
  if (options.clock == "record") plan.query.clock = LogClock::kRecord;
  for (const std::string& field : options.fields) {
    const auto added = plan.query.fields.add(field);
    if (!added) return std::unexpected("--field " + field + ": " + added.error());
  }
  if (!options.grep.empty()) plan.query.grep = TRY(compile_grep(options.grep, options.ignore_case));
  plan.query.severity = logformat::severity_named(options.severity);
  if (!options.severity.empty() && !plan.query.severity) {
    return std::unexpected("--severity " + options.severity + ": write one of " +
                           std::string(logformat::kSeverityNames));
  }
  return plan;
}

rt::Task<int> search_logs(client::Cluster* cluster, const LogsOptions* options,
                          rt::StopToken interrupted) {
  const auto plan = log_plan(*options, cluster->loop().wall_now());
  if (!plan) {
    print_error(plan.error());
    co_return kExitUsage;
  }
  LogSearch search(*cluster, *plan, interrupted);
  const auto searched = co_await search.run();
  if (!searched) co_return failed(searched.error());
  const std::string unwritten = search.output().failure();
  if (!unwritten.empty()) print_error(unwritten);
  co_return search.output().closed() ? kExitFailed : kExitDone;
}

}  // namespace

void add_logs(CLI::App& app, Action& action) {
  auto options = std::make_shared<LogsOptions>();
  CLI::App* command = app.add_subcommand("logs", "Search a topic of log lines, by time");
  options->client.add_to(*command);
  command->add_option("topic", options->topic, "The topic; syslog and OTLP go to logs by default")
      ->required();
  command->add_option("--since,-S", options->since,
                      "Only lines from then on: a time ago such as 1h, or an ISO time");
  CLI::Option* until = command->add_option("--until,-U", options->until, "Only lines before then");
  command
      ->add_option("--clock", options->clock,
                   "Which time counts for --since and --until: the line's own, its record's, or "
                   "either (the default)")
      ->check(CLI::IsMember({"either", "sender", "record"}));
  command->add_option("--grep,-g", options->grep, "Only lines with a match of this in any field")
      ->type_name("REGEX");
  command->add_flag("--ignore-case,-i", options->ignore_case, "For --grep");
  command->add_option("--severity,-s", options->severity,
                      "Only this severity and higher: " + std::string(logformat::kSeverityNames));
  command->add_option("--host", options->hosts, "Only these hosts; * stands for anything")
      ->allow_extra_args(false)
      ->type_name("PATTERN");
  command->add_option("--app", options->apps, "Only these programs")
      ->allow_extra_args(false)
      ->type_name("PATTERN");
  command
      ->add_option("--field", options->fields,
                   "Only lines with such a field: user.id=42, path=/api/*, status>=500")
      ->allow_extra_args(false)
      ->type_name("TEST");
  command->add_flag("--follow,-f", options->follow, "Follow new lines until Ctrl-C")
      ->excludes(until);
  command->add_flag("--quiet,-q", options->quiet, "No progress");
  command->footer(
      "Examples:\n"
      "  moldau logs logs --since 1h --grep 'timeout|refused' --severity warning\n"
      "  moldau logs logs --since now --follow --host 'web-*' --app nginx\n"
      "  moldau logs logs --since 2026-01-31T12:00Z --until 2026-01-31T12:05Z --json");
  command->callback([options, &action] {
    action = [options] { return with_cluster(options->client, options.get(), &search_logs); };
  });
}

}  // namespace moldau::cmd
