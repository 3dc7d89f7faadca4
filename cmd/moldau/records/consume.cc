// moldau consume: records of a topic on standard output.
#include <memory>
#include <set>
#include <unistd.h>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/registry_options.h"
#include "cmd/moldau/common/start_position.h"
#include "cmd/moldau/records/consume_run.h"
#include "cmd/moldau/usage/value_checks.h"

namespace moldau::cmd {
namespace {

// With --json a record is a line of JSON; these are for the other two.
constexpr std::string_view kPlainFormat = "%s\\n";
constexpr std::string_view kKeyFormat = "%k\\t%s\\n";

struct ConsumeOptions {
  ClientOptions client;
  RegistryOptions registry;
  std::vector<std::string> topics;
  std::vector<std::int32_t> partitions;
  std::string group;
  std::string share_group;
  std::string from = "end";
  std::string until;
  std::string isolation;  // empty: read_committed, but open transactions are waited for
  std::optional<std::uint64_t> count;
  std::vector<std::string> keys;
  std::vector<std::string> headers;
  std::string format;
  bool print_keys = false;
  bool print_headers = false;
  bool exit = false;
  bool escape = false;
  bool raw = false;
  bool decode = false;
  bool quiet = false;
};

std::string format_of(const ConsumeOptions& options) {
  if (!options.format.empty()) return options.format;
  std::string format(options.print_keys ? kKeyFormat : kPlainFormat);
  if (options.print_headers) format.insert(0, "%h\\t");
  return format;
}

Escape escape_of(const ConsumeOptions& options) {
  if (options.escape) return Escape::kAll;
  return is_terminal(STDOUT_FILENO) && !options.raw ? Escape::kTerminal : Escape::kNone;
}

// Where a share group begins and what it sees are settings of the group, for all its members.
std::expected<void, std::string> check_share_options(const ConsumeOptions& options) {
  const std::string set = "`moldau config set group " + options.share_group + " ";
  if (options.from != "end") {
    return std::unexpected("a share group does not take --from: " + set +
                           "share.auto.offset.reset=earliest` lets a new one begin with the oldest "
                           "record, and `moldau group reset` moves one");
  }
  if (options.isolation == "read_committed") {
    return std::unexpected("a share group does not take --isolation: run " + set +
                           "share.isolation.level=read_committed`");
  }
  return {};
}

std::expected<ConsumePlan, std::string> plan_of(const ConsumeOptions& options,
                                                base::Timestamp now) {
  const std::set<base::TopicName> topics(options.topics.begin(), options.topics.end());
  ConsumePlan plan{.topics = {topics.begin(), topics.end()},
                   .partitions = {options.partitions.begin(), options.partitions.end()},
                   .group = options.group,
                   .share_group = options.share_group};
  if (!options.share_group.empty()) TRY(check_share_options(options));
  plan.count = options.count;
  plan.read_committed = options.isolation != "read_uncommitted";
  plan.awaits_transactions = options.isolation.empty();
  const bool saves = options.client.json && !is_terminal(STDOUT_FILENO);
  plan.warn_of_open =
      saves && options.isolation == "read_committed" && (options.exit || options.until == "end");
  plan.progress = !options.quiet && !is_terminal(STDOUT_FILENO);
  plan.say_waiting = !options.quiet && is_terminal(STDERR_FILENO);
  plan.filter = TRY(RecordFilter::parse(options.keys, options.headers));
  for (const std::string& header : options.headers) {
    if (const auto warning = header_filter_warning(header)) print_error("warning: " + *warning);
  }
  const auto from = parse_start("--from", options.from, now);
  if (!from) return std::unexpected(from.error().message);
  plan.from = *from;
  const std::string& until = options.exit ? "end" : options.until;
  if (!until.empty()) {
    const auto end = parse_start("--until", until, now);
    if (!end) return std::unexpected(end.error().message);
    plan.until = *end;
  }
  if (!options.client.json)
    plan.format = TRY(RecordFormat::parse(format_of(options), escape_of(options)));
  plan.hint = !options.quiet && !options.decode;
  plan.uses_keys = !plan.format || plan.format->shows('k') || !options.keys.empty();
  plan.uses_values = !plan.format || plan.format->shows('s');
  return plan;
}

rt::Task<int> consume(client::Cluster& cluster, const ConsumeOptions& options,
                      rt::StopToken interrupted) {
  auto plan = plan_of(options, cluster.loop().wall_now());
  const auto registry = options.registry.open(cluster);
  if (!plan || !registry) {
    print_error(plan ? registry.error() : plan.error());
    co_return kExitUsage;
  }
  // A group would pass the record for good.
  const bool commits = !plan->group.empty() || !plan->share_group.empty();
  RecordDecoding decoding(**registry, commits ? Undecodable::kStop : Undecodable::kPrintBytes);
  if (options.decode) plan->decoding = &decoding;
  ConsumeRun run(cluster, std::move(*plan), interrupted);
  const auto read = co_await run.run();
  if (!read) co_return failed(read.error());
  const std::string unwritten = run.output().failure();
  if (!unwritten.empty()) print_error(unwritten);
  const auto undecoded = decoding.summary();
  if (undecoded) print_error(*undecoded);
  co_return run.output().closed() || undecoded ? kExitFailed : kExitDone;
}

void add_range(CLI::App& command, ConsumeOptions& options) {
  command.add_option("topic,--topic", options.topics, "Topics to read; also as --topic")
      ->required()
      ->delimiter(',');
  CLI::Option* partitions =
      command
          .add_option("--partition,-p", options.partitions, "Only these partitions (default: all)")
          ->allow_extra_args(false)
          ->check(zero_or_more());
  command
      .add_option(
          "--group,-g", options.group,
          "Consume in this group, from its committed offsets, or from --from in a topic that is "
          "new to it; commits the records that were printed")
      ->excludes(partitions);
  CLI::Option* from =
      command
          .add_option(
              "--from,-f", options.from,
              "beginning, end, an offset, -N (the last N of each partition), @MILLISECONDS, "
              "an ISO time or one like -1h")
          ->capture_default_str();
  command
      .add_flag_callback(
          "--from-beginning", [&options] { options.from = "beginning"; },
          "The same as --from beginning")
      ->excludes(from);
  CLI::Option* until = command.add_option("--until,-u", options.until,
                                          "Stop before this position, written as for --from; end "
                                          "is the end offset when the command starts");
  command.add_flag("--exit,-e", options.exit, "The same as --until end")->excludes(until);
  command
      .add_option("--isolation,--isolation-level", options.isolation,
                  "By default only committed records are printed, and open transactions are "
                  "waited for. With read_committed a partition ends at its first open transaction. "
                  "read_uncommitted also prints open and aborted transactions")
      ->check(CLI::IsMember({"read_uncommitted", "read_committed"}));
  command.add_option("--count,--max-messages,-n", options.count, "Stop after so many records");
  command
      .add_option("--key,-k", options.keys,
                  "Only records with this key; * stands for anything, \\* for a star")
      ->allow_extra_args(false)
      ->type_name("PATTERN");
  command
      .add_option("--header,-H", options.headers,
                  "Only records with this header; with several, all of them")
      ->allow_extra_args(false)
      ->type_name("NAME[=PATTERN]");
}

void add_share_group(CLI::App& command, ConsumeOptions& options) {
  CLI::Option* shared = command.add_option(
      "--share-group", options.share_group,
      "Consume as a member of this share group; accepts each record once it is printed");
  // A record that a filter passes over would be lost to the other members.
  for (const char* other : {"--group", "--partition", "--until", "--key", "--header"}) {
    shared->excludes(other);
  }
}

void add_output(CLI::App& command, ConsumeOptions& options) {
  command.add_option("--format", options.format,
                     "Text of a record: %t topic, %p partition, %o offset, %T timestamp, %k key, "
                     "%s value, %K and %S their sizes, %R the value's in four bytes, %h headers");
  command.add_flag("--keys", options.print_keys, "Print the key, a tab and the value");
  command.add_flag("--headers", options.print_headers,
                   "Print the headers before the key and value");
  CLI::Option* escape = command.add_flag(
      "--escape", options.escape, "Write control characters, line ends too, as \\n, \\t, \\xHH");
  command
      .add_flag("--raw", options.raw, "Send control characters to a terminal, which may obey them")
      ->excludes(escape);
  command.add_flag("--quiet,-q", options.quiet, "No progress and no hints");
  CLI::Option* decode = command.add_flag("--decode", options.decode,
                                         "Print keys and values that name a schema as JSON");
  options.registry.add_to(command)->needs(decode);
}

}  // namespace

void add_consume(CLI::App& app, Action& action) {
  auto options = std::make_shared<ConsumeOptions>();
  CLI::App* command = app.add_subcommand("consume", "Print the records of topics");
  options->client.add_to(*command);
  add_range(*command, *options);
  add_share_group(*command, *options);
  add_output(*command, *options);
  command->footer(
      "Examples:\n"
      "  moldau consume hello --from beginning --exit\n"
      "  moldau consume orders refunds --from -1h --format '%t %s\\n'\n"
      "  moldau consume orders --from -10 --exit --json\n"
      "  moldau consume orders --from beginning --exit --decode\n"
      "  moldau consume orders -p 0 --from 2026-01-31T12:00:00Z --format '%o %k: %s\\n'\n"
      "  moldau consume orders --from beginning --exit --key 'user-42*' --header type=refund\n"
      "  moldau consume orders --from beginning --exit --isolation read_uncommitted\n"
      "  moldau consume orders --group billing --from beginning >>orders.txt\n"
      "  moldau consume jobs --share-group workers --count 1\n"
      "  moldau consume orders --from beginning --exit --json >saved.json\n"
      "  moldau produce copy saved.json --json-lines");
  command->callback(
      [options, &action] { action = [options] { return with_cluster(*options, &consume); }; });
}

}  // namespace moldau::cmd
