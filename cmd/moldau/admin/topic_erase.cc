// moldau topic erase: removes all values of some keys from a compacted topic, and says what it has
// checked. Only shown without --execute: nothing brings them back.
#include "cmd/moldau/admin/topic_erase.h"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <memory>
#include <set>

#include <fmt/core.h>

#include "base/hex_text.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client/admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/records/line_input.h"
#include "config/mistakes.h"
#include "eraser/eraser.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

constexpr base::Duration kEraseProgressEvery = std::chrono::seconds(10);
// Each request of the erasure has a hash of each key.
constexpr std::size_t kErasedKeysMax = 1'000'000;

struct EraseOptions {
  ClientOptions client;
  std::string name;
  std::vector<std::string> keys;
  std::string keys_file;
  bool hex = false;
  bool if_exists = false;
  std::int64_t wait_seconds = eraser::kDefaultWait.count();
  bool execute = false;
};

// A list that a shell has cut into words keeps its byte order mark and its CRs. A spreadsheet adds
// quotation marks and separators.
std::string oddity_of(std::string_view key) {
  if (const std::size_t valid = base::valid_utf8_bytes(key); valid < key.size()) {
    return fmt::format("has the byte 0x{:02X} that is not UTF-8",
                       static_cast<std::uint8_t>(key[valid]));
  }
  std::optional<std::string> code = config::invisible_character(key);
  const auto* const control = std::ranges::find_if(key, [](char c) { return c >= 0 && c < ' '; });
  if (control != key.end()) code = fmt::format("U+{:04X}", int{*control});
  if (code) return "has the invisible character " + *code;
  if (key.starts_with('"') || key.starts_with('\'')) return "begins with a quotation mark";
  if (key.ends_with(',') || key.ends_with(';')) return "ends with a separator of columns";
  return key.starts_with(' ') || key.ends_with(' ') ? "begins or ends with a blank (U+0020)" : "";
}

// Blank lines are no keys.
rt::Task<std::expected<std::vector<std::string>, std::string>> lines_of_keys_file(
    rt::Loop* loop, std::string path) {
  LineInput input = CO_TRY(LineInput::open(path, {.is_text = true}));
  std::vector<std::string> lines;
  while (lines.size() <= kErasedKeysMax && CO_TRY(co_await input.read_more(*loop))) {
    while (const std::optional<std::string_view> line = input.next_line()) {
      if (!base::trim(*line).empty()) lines.emplace_back(*line);
    }
  }
  if (lines.empty()) co_return std::unexpected(input.name() + " has no key");
  co_return lines;
}

rt::Task<client::ClientResult<std::vector<eraser::Key>>> keys_to_erase(
    rt::Loop* loop, const EraseOptions* options) {
  using enum client::ClientErrorKind;
  std::vector<std::string> texts = options->keys;
  if (!options->keys_file.empty()) {
    const auto lines = co_await lines_of_keys_file(loop, options->keys_file);
    if (!lines) co_return client::fail(kUsage, lines.error());
    texts.insert(texts.end(), lines->begin(), lines->end());
  }
  if (texts.size() > kErasedKeysMax) {
    co_return client::fail(
        kUsage, fmt::format("one run erases at most {} keys; split the list", kErasedKeysMax));
  }
  std::vector<eraser::Key> keys;
  std::set<std::string> seen;
  for (const std::string& text : texts) {
    const std::optional<std::string> bytes = options->hex ? base::bytes_of_hex(text) : text;
    if (!bytes) {
      co_return client::fail(kUsage, text + ": with --hex, a key is pairs of hexadecimal digits");
    }
    if (!seen.insert(*bytes).second) continue;
    keys.push_back({.bytes = *bytes, .label = text, .oddity = options->hex ? "" : oddity_of(text)});
  }
  co_return keys;
}

std::string advice_for(const eraser::Receipt& receipt,
                       const wire::CompactLogsResponse::Copy& copy) {
  if (copy.kind == erasure::kInTopic && receipt.clean_copies.contains(copy.name)) {
    return "The topic " + copy.name + " was made of this one, and has no value of these keys.";
  }
  if (copy.kind == "restore") {
    return "Cluster " + copy.name +
           " has restored this topic, as in a drill, and may have a copy of records. If it runs, "
           "erase them there or delete its topic. If it is gone, `moldau tier remove " +
           copy.name + "` shows what it has left in the store.";
  }
  if (copy.kind == "source") {
    return "Cluster " + copy.name +
           " wrote this topic earlier, and may have a copy of records. If it runs, erase "
           "them there or delete its topic. If it is gone, `moldau tier remove " +
           copy.name + "` shows what it has left in the store.";
  }
  return (copy.kind == erasure::kInTopic ? "The topic " : "The " + copy.kind + " in cluster ") +
         copy.name + " has a copy of records" +
         (copy.ban.empty() ? ", and needs its own erasure." : ", but " + copy.ban + ".");
}

json::object receipt_document(const eraser::Receipt& receipt, const EraseOptions& options) {
  json::array keys;
  for (const eraser::Key& key : receipt.keys) {
    json::array partitions;
    for (const base::PartitionIndex index : key.partitions) partitions.push_back(index.value());
    keys.push_back(json::object{{"key", key.label},
                                {"known", key.known},
                                {"values", key.values},
                                {"partitions", std::move(partitions)}});
  }
  json::array remaining;
  for (const erasure::Remaining& left : receipt.remaining) {
    json::object entry{{"place", left.place}, {"broker", nullptr}, {"reason", left.reason}};
    if (left.broker != base::kNoBroker) entry["broker"] = left.broker.value();
    remaining.push_back(std::move(entry));
  }
  json::array copies;
  for (const auto& copy : receipt.copies) {
    copies.push_back(json::object{
        {"kind", copy.kind}, {"name", copy.name}, {"advice", advice_for(receipt, copy)}});
  }
  return {{"cluster_id", receipt.cluster_id},
          {"topic", options.name},
          {"topic_id", receipt.topic_id.to_string()},
          {"time", iso_time(receipt.time)},
          {"executed", options.execute},
          {"keys", std::move(keys)},
          {"erased", receipt.erased},
          {"remaining", std::move(remaining)},
          {"copies", std::move(copies)}};
}

void print_erased_keys(const std::vector<eraser::Key>& keys) {
  Table table({"KEY", ">VALUES FOUND", "PARTITIONS"});
  for (const eraser::Key& key : keys) {
    std::string partitions = base::join(key.partitions, ",", &base::PartitionIndex::value);
    if (partitions.empty()) partitions = key.known ? "only a tombstone" : "no record";
    table.add({key.label, std::to_string(key.values), std::move(partitions)});
  }
  table.print();
}

// A key that was not found may be stored in another encoding, with all its values.
void print_success(const std::vector<eraser::Key>& keys) {
  const auto unknown = std::ranges::count(keys, false, &eraser::Key::known);
  if (unknown < std::ssize(keys)) {
    std::cout << "Erased: no file or object of this topic, and no topic that this cluster has made "
                 "of it, has a value of "
              << (unknown == 0 ? "these keys" : "the keys that were found")
              << ".\nTombstones keep the keys themselves, until compaction purges them after "
                 "delete.retention.ms.\n";
  }
  if (unknown == 0) return;
  std::cout << "Not found: " << base::counted(unknown, "key")
            << ". No file or object has a value under exactly those bytes. A key that is "
               "encoded otherwise, as with a schema, keeps its values: give it with --hex.\n";
}

void print_receipt(const eraser::Receipt& receipt, const EraseOptions& options) {
  std::cout << "Topic " << options.name << " (" << receipt.topic_id.to_string() << ") of cluster "
            << printable(receipt.cluster_id) << ", " << iso_time(receipt.time) << "\n\n";
  print_erased_keys(receipt.keys);
  std::cout << '\n';
  if (receipt.fenced) {
    std::cout
        << "Another cluster has taken this topic over, so no tombstone can be written here.\n";
  } else if (receipt.read_only) {
    std::cout << "A link writes this topic, so the erasure needs the tombstones of its source.\n";
  }
  if (!options.execute) {
    std::cout << "Nothing was erased. Add --execute to "
              << (receipt.read_only ? "" : "write the tombstones and ") << "compact the topic.\n";
  } else if (receipt.erased) {
    print_success(receipt.keys);
  } else {
    std::cout << "Not erased. Values may remain in these places; repeat the command when they are "
                 "dealt with:\n";
  }
  if (!receipt.remaining.empty()) {
    if (!options.execute) std::cout << "Values would remain in these places:\n";
    Table table({"PLACE", ">BROKER", "REASON"});
    for (const erasure::Remaining& left : receipt.remaining) {
      const bool named = left.broker != base::kNoBroker;
      table.add({left.place, named ? std::to_string(left.broker.value()) : "-", left.reason});
    }
    table.print();
  }
  for (const auto& copy : receipt.copies) std::cout << printable(advice_for(receipt, copy)) << '\n';
  std::cout << "Not searched: other clusters, what applications have derived, backups and "
               "snapshots, free blocks of the disks, and brokers that were removed.\n";
}

rt::Task<int> erase_keys(client::Cluster* cluster, const EraseOptions* options) {
  auto keys = co_await keys_to_erase(&cluster->loop(), options);
  if (!keys) co_return failed(keys.error());
  const base::TopicName name(options->name);
  client::Admin admin(*cluster);
  const auto described = co_await admin.describe_topics({name});
  if (!described) co_return failed(described.error());
  if (const auto& topic = described->front().info; !topic) {
    co_return failed(co_await with_similar_topic(cluster, name, topic.error()));
  }
  rt::Loop* loop = &cluster->loop();
  const auto progress = [loop, due = loop->now() + kEraseProgressEvery](
                            const std::vector<erasure::Remaining>& all) mutable {
    if (loop->now() < due) return;
    due = loop->now() + kEraseProgressEvery;
    const erasure::Remaining& first = all.front();
    const bool named = first.broker != base::kNoBroker;
    print_error("waiting for " + base::counted(all.size(), "place") + ". " +
                (named ? "Broker " + std::to_string(first.broker.value()) + ": " : "") +
                first.reason);
  };
  const auto receipt =
      co_await eraser::erase(cluster, {.topic = name,
                                       .keys = std::move(*keys),
                                       .if_exists = options->if_exists,
                                       .execute = options->execute,
                                       .wait = std::chrono::seconds(options->wait_seconds),
                                       .progress = progress});
  if (!receipt) co_return failed(receipt.error());
  if (options->client.json) {
    print_json(receipt_document(*receipt, *options));
  } else {
    print_receipt(*receipt, *options);
  }
  co_return receipt->erased || !options->execute ? kExitDone : kExitFailed;
}

}  // namespace

void add_topic_erase(CLI::App& topic, Action& action) {
  auto options = std::make_shared<EraseOptions>();
  CLI::App* command =
      add_client_command(topic, "erase", "Remove all values of some keys from a compacted topic",
                         options, &erase_keys, action);
  command->add_option("name", options->name, "Name of the topic")->required();
  command->add_option("keys", options->keys,
                      "The keys. Each run compacts the whole topic, so name many at once");
  command->add_option("--keys-file", options->keys_file,
                      "A file with one key on each line, or - for standard input");
  command->parse_complete_callback([options] {
    if (options->keys.empty() && options->keys_file.empty()) {
      throw CLI::RequiredError("keys or --keys-file");
    }
  });
  command->add_flag("--hex", options->hex, "The keys are written in hexadecimal");
  command->add_flag("--if-exists", options->if_exists, "Go on if the topic has no record of a key");
  command
      ->add_option("--wait", options->wait_seconds,
                   "Seconds to wait for the disks and the store (default: 600)")
      ->check(CLI::Range(std::int64_t{0}, std::int64_t{eraser::kWaitMax.count()}));
  CLI::Option* execute = command->add_flag("--execute", options->execute,
                                           "Erase the keys (default: only show the plan)");
  command->add_flag("--dry-run")
      ->description("Only show the plan, as without --execute")
      ->excludes(execute);
  command->footer(
      "With --execute it exits with 0 only when no file or object of the topic, and none of its "
      "forks\n"
      "or dead letters, has a value of the keys. Otherwise it names what remains. It deletes no "
      "copy,\n"
      "and can be repeated after any interruption.\n\n"
      "Examples:\n"
      "  moldau topic erase players player-17\n"
      "  moldau topic erase players --keys-file requests.txt --execute\n"
      "  moldau topic erase players --execute --json -- player-17 -key-with-a-dash");
}

}  // namespace moldau::cmd
