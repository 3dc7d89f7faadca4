// moldau produce: lines, rows of CSV or whole files as records of a topic.
#include <algorithm>
#include <charconv>
#include <iostream>
#include <memory>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/codec_option.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/registry_options.h"
#include "cmd/moldau/common/start_position.h"
#include "cmd/moldau/records/produce_run.h"
#include "cmd/moldau/usage/value_checks.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kFileBytesMax = std::size_t{1} << 30;

struct ProduceOptions {
  ClientOptions client;
  CodecOption codec;
  RegistryOptions registry;
  EncodingOptions key_encoding;
  EncodingOptions value_encoding;
  ProducePlan plan;
  std::string topic;
  std::vector<std::string> headers;
  std::optional<std::int32_t> partition;
  std::string timestamp;
  std::optional<std::string> transactional_id;
  double transaction_seconds = 60;
  int acks = -1;
  bool plain = false;
  bool quiet = false;
  double linger_ms = 5;
  std::size_t batch_bytes = client::ProducerOptions{}.batch_bytes;
};

client::ProducerOptions producer_options(const ProduceOptions& options) {
  client::ProducerOptions chosen;
  chosen.acks = static_cast<std::int16_t>(options.acks);
  chosen.idempotent = !options.plain;
  chosen.compression = options.codec.compression();
  chosen.batch_bytes = options.batch_bytes;
  chosen.record_bytes_max = kFileBytesMax;
  chosen.linger = std::chrono::duration_cast<base::Duration>(
      std::chrono::duration<double, std::milli>(options.linger_ms));
  chosen.delivery_timeout = std::chrono::duration_cast<base::Duration>(
      std::chrono::duration<double>(options.client.timeout_seconds));
  if (!options.plan.files.empty()) chosen.buffer_bytes_max = kFileBytesMax;
  return chosen;
}

// \t, \0 and \xHH as in --format. Any other backslash is part of the separator.
std::string separator_of(const std::string& text) {
  if (text == "\\t") return "\t";
  if (text == "\\0") return std::string(1, '\0');
  if (text.size() != 4 || !text.starts_with("\\x")) return text;
  unsigned byte = 0;
  const char* end = text.data() + text.size();
  if (std::from_chars(text.data() + 2, end, byte, 16).ptr != end) return text;
  return std::string(1, static_cast<char>(byte));
}

// Its headers are views of the options.
std::expected<ProducePlan, std::string> plan_of(const ProduceOptions& options,
                                                base::Timestamp now) {
  if (options.registry.is_another() && !options.key_encoding.subject &&
      !options.value_encoding.subject) {
    return std::unexpected("--registry needs --schema or --key-schema");
  }
  ProducePlan plan = options.plan;
  plan.key_separator = separator_of(plan.key_separator);
  plan.lines.has_zeros = plan.key_separator.contains('\0');
  plan.lines.has_plain_part = !plan.key_separator.empty() &&
                              !(options.key_encoding.subject && options.value_encoding.subject);
  plan.lines.is_text = plan.lines.is_csv || plan.json_lines || options.key_encoding.subject ||
                       options.value_encoding.subject;
  // JSON has no use for raw bytes, and its encoding must be checked before a record is sent.
  if (plan.json_lines || (options.value_encoding.subject && !plan.lines.has_plain_part)) {
    plan.lines.raw = false;
  }
  plan.topic = base::TopicName(options.topic);
  plan.producer = producer_options(options);
  plan.fits_batches = options.batch_bytes == client::ProducerOptions{}.batch_bytes;
  plan.progress = !options.quiet;
  if (plan.inputs.empty() && plan.files.empty()) plan.inputs.emplace_back("-");
  if (options.partition) plan.partition = base::PartitionIndex(*options.partition);
  if (options.transactional_id) {
    if (options.transactional_id->empty()) return std::unexpected("--transactional-id is empty");
    if (options.acks != -1) return std::unexpected("--transactional-id works only with --acks all");
    const double milliseconds = std::clamp<double>(options.transaction_seconds * 1000, 1,
                                                   base::Milliseconds32::max().count());
    plan.transaction = {.id = base::TransactionalId(*options.transactional_id),
                        .timeout = base::Milliseconds32(static_cast<std::int32_t>(milliseconds))};
  }
  for (const std::string& pair : options.headers) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos || equals == 0) {
      return std::unexpected("--header " + pair + ": write it as name=value");
    }
    const std::string_view text(pair);
    plan.headers.push_back(
        {.key = text.substr(0, equals), .value = base::as_bytes(text.substr(equals + 1))});
  }
  if (!options.timestamp.empty()) {
    const std::string forms =
        "write @MILLISECONDS, a time like 2026-01-31T12:00:00Z, or one like -1h";
    const auto at = parse_start("--timestamp", options.timestamp, now, forms);
    if (!at) return std::unexpected(at.error().message);
    if (at->kind != client::StartAt::Kind::kTimestamp) {
      return std::unexpected("--timestamp " + options.timestamp + ": " + forms);
    }
    plan.timestamp = base::Timestamp(at->value);
  }
  return plan;
}

std::string records(std::uint64_t count) {
  return human_count(count) + (count == 1 ? " record" : " records");
}

void report(const ProduceResult& result, const ProduceOptions& options) {
  if (options.client.json) {
    print_json(
        boost::json::object{{"topic", options.topic},
                            {"delivered", result.delivered},
                            {"failed", result.failed},
                            {"bytes", result.sent.bytes},
                            {"seconds", std::chrono::duration<double>(result.took).count()}});
    return;
  }
  if (options.quiet || result.sent.records == 0) return;
  std::cerr << records(result.delivered);
  if (result.delivered == result.sent.records) {
    std::cerr << " (" << human_bytes(static_cast<double>(result.sent.bytes)) << ")";
  }
  std::cerr << " delivered to " << options.topic << " in " << human_duration(result.took) << "\n";
  if (result.failed > 0) std::cerr << records(result.failed) << " failed\n";
}

rt::Task<int> produce(client::Cluster& cluster, const ProduceOptions& options) {
  auto plan = plan_of(options, cluster.loop().wall_now());
  const auto registry = options.registry.open(cluster);
  if (!plan || !registry) {
    print_error(plan ? registry.error() : plan.error());
    co_return kExitUsage;
  }
  auto keys = co_await SchemaEncoding::open(registry->get(), &options.key_encoding);
  if (!keys) co_return failed(keys.error());
  auto values = co_await SchemaEncoding::open(registry->get(), &options.value_encoding);
  if (!values) co_return failed(values.error());
  plan->key_encoding = std::move(*keys);
  plan->value_encoding = std::move(*values);
  plan->registry = registry->get();
  ProduceRun run(cluster, std::move(*plan));
  const auto done = co_await run.run();
  report(run.result(), options);
  if (done) co_return kExitDone;
  const int code = failed(done.error());
  co_return run.result().sent.records > 0 ? kExitFailed : code;
}

void add_input_options(CLI::App& command, ProduceOptions& options) {
  ProducePlan& plan = options.plan;
  command
      .add_option("topic,--topic", options.topic,
                  "Topic to write to, also as --topic; it is created where the cluster allows it")
      ->required();
  CLI::Option* inputs = command.add_option(
      "input", plan.inputs, "Files whose lines are records (default: - for standard input)");
  CLI::Option* files =
      command.add_option("--file,-f", plan.files, "Send this file as one record; may be repeated")
          ->allow_extra_args(false)
          ->excludes(inputs);
  command.add_flag("--file-names", plan.names_are_keys, "The key of each --file is its name")
      ->needs(files);
  command
      .add_flag("--json-lines,-J", plan.json_lines,
                "Lines are records in JSON, as `consume --json` prints them, and go to the "
                "partitions that they name")
      ->excludes(files);
  command.add_flag("--keep-cr", plan.lines.keep_cr, "Keep the CR of lines that end with CRLF");
  command.add_flag("--raw", plan.lines.raw,
                   "Keep the CR, and a byte order mark too; do not convert UTF-16");
  command.add_flag("--repartition", plan.partitions_anew,
                   "With --json-lines: choose partitions again, by key");
}

void add_record_options(CLI::App& command, ProduceOptions& options) {
  ProducePlan& plan = options.plan;
  CLI::Option* json = command.get_option("--json-lines");
  command
      .add_option("--key-separator,-K", plan.key_separator,
                  "Separator between the key and the value in a line; may be \\t, \\0 or \\xHH")
      ->excludes(json);
  command.add_option("--key,-k", plan.key, "The key of every record")->excludes(json);
  command.add_option("--header,-H", options.headers, "A header of every record")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false)
      ->excludes(json);
  command
      .add_option(
          "--timestamp,-T", options.timestamp,
          "The time of every record, @MILLISECONDS, an ISO time or one like -1h (default: now)")
      ->excludes(json);
  command.add_flag("--null", plan.empty_is_null, "An empty value is null: a tombstone")
      ->excludes(json);
  command
      .add_option("--partition,-p", options.partition, "Partition (default: by key, else in turns)")
      ->check(zero_or_more());
}

void add_csv_options(CLI::App& command, ProducePlan& plan) {
  CLI::Option* is_csv = command.add_flag(
      "--csv", plan.lines.is_csv,
      "The input is CSV with a header: each row becomes a JSON object, or a record of --schema");
  for (const char* other :
       {"--file", "--json-lines", "--keep-cr", "--raw", "--key-separator", "--null"}) {
    is_csv->excludes(command.get_option(other));
  }
  command.add_option("--key-column", plan.key_column, "The column that is also the key")
      ->type_name("NAME")
      ->needs(is_csv)
      ->excludes(command.get_option("--key"));
  std::vector<std::string> programs;
  for (const auto& one : csv::kDialects) programs.emplace_back(one.first);
  const auto choose = [&plan](const std::string& program) {
    for (const auto& [name, dialect] : csv::kDialects) {
      if (name == program) plan.dialect = dialect;
    }
  };
  command
      .add_option_function<std::string>(
          "--dialect", choose, "The program that wrote the CSV, so that nothing has to be guessed")
      ->check(CLI::IsMember(programs))
      ->type_name("PROGRAM")
      ->needs(is_csv);
}

void add_sending_options(CLI::App& command, ProduceOptions& options) {
  options.codec.add_to(command);
  add_acks_option(command, options.acks);
  command.add_flag("--no-idempotence", options.plain,
                   "Without producer id: a retry may store a record twice");
  command.add_option("--rate", options.plan.rate, "Records a second, at most")->check(above_zero());
  command.add_option("--linger", options.linger_ms, "Milliseconds a batch waits for more records")
      ->capture_default_str()
      ->check(zero_or_more());
  command.add_option("--batch-bytes", options.batch_bytes, "Bytes of a batch, at most")
      ->capture_default_str()
      ->check(above_zero());
  command.add_flag("--quiet,-q", options.quiet, "No progress and no summary");
}

void add_transaction_options(CLI::App& command, ProduceOptions& options) {
  CLI::Option* id = command
                        .add_option("--transactional-id", options.transactional_id,
                                    "Write all records or none, in a transaction; fences another "
                                    "producer with this id")
                        ->excludes("--no-idempotence");
  command
      .add_option("--commit-every", options.plan.commit_every,
                  "Records of each transaction (default: all are one)")
      ->check(above_zero())
      ->needs(id);
  command
      .add_option("--transaction-timeout", options.transaction_seconds,
                  "Seconds after which the cluster aborts a transaction that is still open")
      ->capture_default_str()
      ->check(above_zero())
      ->needs(id);
}

}  // namespace

void add_produce(CLI::App& app, Action& action) {
  auto options = std::make_shared<ProduceOptions>();
  CLI::App* command = app.add_subcommand("produce", "Write records to a topic");
  options->client.add_to(*command);
  add_input_options(*command, *options);
  add_record_options(*command, *options);
  add_csv_options(*command, options->plan);
  options->value_encoding.add_to(*command, "", "values");
  options->key_encoding.add_to(*command, "key-", "keys");
  options->registry.add_to(*command);
  add_sending_options(*command, *options);
  add_transaction_options(*command, *options);
  command->footer(
      "Examples:\n"
      "  echo world | moldau produce hello\n"
      "  moldau produce orders monday.txt tuesday.txt --key-separator : --codec zstd\n"
      "  moldau produce orders monday.txt --transactional-id import-monday\n"
      "  moldau produce orders orders.jsonl --schema orders-value\n"
      "  moldau produce orders orders.csv --csv --key-column id\n"
      "  moldau produce images --file photo.jpg --file map.png --file-names --header type=image\n"
      "  moldau consume orders --from beginning --exit --json | moldau produce copy --json-lines\n"
      "  echo '{\"key\":\"a\",\"value\":\"1\",\"headers\":{\"type\":\"new\"}}' | "
      "moldau produce orders -J");
  command->callback(
      [options, &action] { action = [options] { return with_cluster(*options, &produce); }; });
}

}  // namespace moldau::cmd
