// moldau get: the values of keys, from a topic's key index.
#include <memory>
#include <unistd.h>

#include "base/hex_text.h"
#include "client/key_lookup.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/registry_options.h"
#include "cmd/moldau/common/time_text.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/records/output_stream.h"
#include "cmd/moldau/records/record_decoding.h"
#include "cmd/moldau/records/record_format.h"
#include "cmd/moldau/records/record_json.h"
#include "cmd/moldau/records/schema_encoding.h"
#include "record/builder.h"

namespace moldau::cmd {
namespace {

struct GetOptions {
  ClientOptions client;
  RegistryOptions registry;
  EncodingOptions key_encoding;
  std::string topic;
  std::vector<std::string> keys;
  std::optional<std::string> at;
  std::string format;
  bool print_keys = false;
  bool hex = false;
  bool raw = false;
  bool decode = false;
};

std::expected<client::KeyQuery, std::string> key_query_of(const GetOptions& options,
                                                          SchemaEncoding* encoding,
                                                          base::Timestamp now) {
  client::KeyQuery query{.topic = base::TopicName(options.topic), .keys = {}};
  for (const std::string& text : options.keys) {
    const std::optional<std::string> key = options.hex ? base::bytes_of_hex(text) : text;
    if (!key) return std::unexpected(text + ": with --hex, a key is pairs of hexadecimal digits");
    const auto bytes = encoding != nullptr ? encoding->encode(*key) : base::as_bytes(*key);
    if (!bytes) return std::unexpected("key " + text + " " + bytes.error());
    query.keys.push_back(base::SharedBytes::copy_of(*bytes));
  }
  if (options.at) query.at = TRY(parse_instant("--at", *options.at, now));
  return query;
}

struct VersionPrinter {
  base::TopicName topic;
  const RecordFormat* format = nullptr;  // null: JSON
  RecordDecoding* decoding = nullptr;    // null: bytes are printed as they are
  bool hinted = false;

  [[nodiscard]] bool shows(RecordPart part) const {
    return format == nullptr || format->shows(part == RecordPart::kKey ? 'k' : 's');
  }
};

// As `consume` prints it; the way through a batch encodes the headers as that expects them.
rt::Task<schema_client::Result<void>> append_version(VersionPrinter* printer, base::SharedBytes key,
                                                     client::KeyVersion version, std::string* out) {
  const auto span_of = [](const std::optional<base::SharedBytes>& bytes) {
    return bytes ? std::optional(bytes->span()) : std::nullopt;
  };
  std::vector<record::NewHeader> headers;
  headers.reserve(version.headers.size());
  for (const auto& header : version.headers) {
    headers.push_back({.key = header.key.text(), .value = span_of(header.value)});
  }
  record::CodecContexts contexts;
  record::BatchBuilder builder({.size_max = record::kBatchBytesMax});
  const auto added = builder.add({.headers = headers});
  const auto batch = builder.finish(contexts);
  ASSERT(added.has_value() && batch.has_value());
  auto reader = record::RecordReader::open(*batch, contexts);
  record::RecordView view;
  if (!reader || !reader->next(view)) view = {};
  view.offset = version.offset;
  view.timestamp = version.timestamp;
  view.key = key.span();
  view.value = span_of(version.value);
  const base::TopicPartition partition{.topic = printer->topic, .partition = version.partition};
  DecodedSchemas schemas;
  for (const RecordPart part : {RecordPart::kValue, RecordPart::kKey}) {
    if (!printer->shows(part)) continue;
    if (printer->decoding != nullptr) {
      CO_TRY(co_await printer->decoding->decode(&partition, part, &view));
      schemas = printer->decoding->schemas();
    } else if (const auto hint = decoding_hint(view, part)) {
      if (!std::exchange(printer->hinted, true)) print_error(*hint);
    }
  }
  if (printer->format != nullptr) {
    printer->format->append(partition, view, *out);
  } else {
    append_record_json(partition, view, *out, schemas);
    *out += '\n';
  }
  co_return {};
}

std::string why_no_value(const client::KeyQuery& query, const client::KeyAnswer& answer) {
  const std::string then = query.at ? " as of " + iso_time(*query.at) : "";
  if (const client::KeyVersion* newest = answer.newest()) {
    return "has no value" + then + ": it was deleted at " + iso_time(newest->timestamp);
  }
  if (!answer.past_removed) return "is not in topic " + query.topic.value() + then;
  return "has no known value" + then +
         ": compaction or retention has removed the records of that time";
}

rt::Task<int> get_keys(client::Cluster* cluster, const GetOptions* options) {
  const auto registry = options->registry.open(*cluster);
  if (!registry) {
    print_error(registry.error());
    co_return kExitUsage;
  }
  auto encoding = co_await SchemaEncoding::open(registry->get(), &options->key_encoding);
  if (!encoding) co_return failed(encoding.error());
  std::optional<SchemaEncoding>& of_keys = *encoding;
  const auto query =
      key_query_of(*options, of_keys ? &*of_keys : nullptr, cluster->loop().wall_now());
  const std::string usual = options->print_keys ? "%k\\t%s\\n" : "%s\\n";
  const auto format = RecordFormat::parse(
      options->format.empty() ? usual : options->format,
      is_terminal(STDOUT_FILENO) && !options->raw ? Escape::kTerminal : Escape::kNone);
  if (!query || !format) {
    print_error(query ? format.error() : query.error());
    co_return kExitUsage;
  }
  const auto answers = co_await client::look_up(cluster, *query);
  if (!answers)
    co_return failed(co_await with_similar_topic(cluster, query->topic, answers.error()));
  OutputStream output(cluster->loop());
  RecordDecoding decoding(**registry);
  VersionPrinter printer{.topic = query->topic,
                         .format = options->client.json ? nullptr : &*format,
                         .decoding = options->decode ? &decoding : nullptr};
  bool all_found = true;
  for (std::size_t i = 0; i < answers->size(); ++i) {
    const client::KeyVersion* newest = (*answers)[i].newest();
    if (newest != nullptr && newest->value) {
      const auto added = co_await append_version(&printer, query->keys[i], *newest, &output.text());
      if (added) continue;
      co_await output.finish();
      co_return failed(added.error());
    }
    all_found = false;
    co_await output.finish();  // On a terminal the lines keep the order of the keys.
    print_error("key " + options->keys[i] + " " + why_no_value(*query, (*answers)[i]));
  }
  co_await output.finish();
  if (!output.failure().empty()) print_error(output.failure());
  const auto undecoded = decoding.summary();
  if (undecoded) print_error(*undecoded);
  co_return all_found && !undecoded && !output.closed() ? kExitDone : kExitFailed;
}

}  // namespace

void add_get(CLI::App& app, Action& action) {
  auto options = std::make_shared<GetOptions>();
  CLI::App* command =
      add_client_command(app, "get", "Print the values of keys of a topic with moldau.lookup=true",
                         options, &get_keys, action);
  command->add_option("topic", options->topic, "The topic")->required();
  command->add_option("key", options->keys, "The keys; the exit code is 1 if one has no value")
      ->required();
  command->add_option("--at", options->at,
                      "The value as of then: an ISO time, one like -1h, or @MILLISECONDS");
  command->add_flag("--keys", options->print_keys, "Print the key, a tab and the value");
  command->add_option("--format", options->format, "Text of a record, as for consume");
  command->add_flag("--hex", options->hex, "The keys are written in hexadecimal");
  command->add_flag("--raw", options->raw,
                    "Send control characters to a terminal, which may obey them");
  command->add_flag("--decode", options->decode,
                    "Print keys and values that name a schema as JSON");
  options->key_encoding.add_to(*command, "key-", "keys");
  command->get_option("--key-schema")->excludes("--hex");
  options->registry.add_to(*command);
  command->footer(
      "Examples:\n"
      "  moldau config set topic users moldau.lookup=true\n"
      "  moldau get users alice\n"
      "  moldau get users alice bob --json\n"
      "  moldau get users alice --at -1h");
}

}  // namespace moldau::cmd
