#include "sim/scenario/keyed_load.h"

#include <array>
#include <chrono>
#include <optional>
#include <string_view>

#include "client/admin.h"
#include "client/consumer.h"
#include "client/settings_admin.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/topic_outcome.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kKeysOfWriter = 6;
constexpr std::size_t kValueBytesMax = 200;
constexpr base::Duration kWriterPauseMax = 3ms;  // of a writer between two records

// What may change while records come: nothing of it lets the newest record of a key go.
constexpr std::array<std::pair<std::string_view, std::string_view>, 9> kSettings = {{
    {"cleanup.policy", "compact"},
    {"cleanup.policy", "compact"},
    {"cleanup.policy", "compact,delete"},
    {"cleanup.policy", "delete"},
    {"min.cleanable.dirty.ratio", "0.01"},
    {"min.cleanable.dirty.ratio", "0.6"},
    {"segment.ms", "50"},
    {"segment.ms", "604800000"},
    {"max.compaction.lag.ms", "100"},
}};

}  // namespace

KeyedLoad::KeyedLoad(const Servers& servers, KeyedLoadOptions options, base::Rng rng,
                     Problems& problems)
    : servers_(&servers),
      world_(&servers.world()),
      node_(&world_->add_node({.name = "clients", .loops = 1})),
      options_(std::move(options)),
      rng_(rng),
      problems_(&problems),
      scope_(std::make_unique<rt::Scope>(node_->loop(0))) {
  for (std::int32_t i = 0; i < options_.partitions; ++i) {
    ledgers_.emplace_back(
        KeyedLedgerOptions{.name = options_.topic.value() + "-" + std::to_string(i),
                           .value_bytes_max = kValueBytesMax,
                           .tombstones_stay = options_.tombstones_stay});
  }
}

// Nothing runs on the machine any more: frames first, then what they use.
KeyedLoad::~KeyedLoad() {
  node_->crash(CrashKind::kProcess);
  scope_.reset();
}

void KeyedLoad::create_topic() { run_task(*world_, node_->loop(0), create(), kPatience); }

void KeyedLoad::write(std::uint64_t records) {
  writing_ = options_.writers;
  running_ = writing_ + 2;
  for (std::uint64_t i = 0; i < options_.writers; ++i) {
    scope_->spawn(write_some(i, records, rng_.fork()));
  }
  scope_->spawn(read_on());
  scope_->spawn(change_settings(rng_.fork()));
}

// It may read twice, and a reader that does not end is a problem to report.
void KeyedLoad::verify() {
  run_task(*world_, node_->loop(0), verify_all(), kPatience + 2 * kReadingLimit);
}

rt::Task<> KeyedLoad::create() {
  client::Cluster cluster(node_->loop(0), patient_client(*world_, "creator"));
  client::Admin admin(cluster);
  const auto outcomes = co_await admin.create_topics(
      {{.name = options_.topic, .partitions = options_.partitions, .configs = options_.configs}});
  const bool created = outcomes && is_created(outcomes->front());
  if (!created) problems_->add("the topic cannot be created");
  co_await cluster.close();
}

// --- Writing ------------------------------------------------------------------------------------

void KeyedLoad::take(const client::Delivery& delivery) {
  if (!delivery.base_offset) {
    problems_->add("a batch was not delivered: " + delivery.base_offset.error().message);
    return;
  }
  KeyedLedger& log = ledgers_.at(static_cast<std::size_t>(delivery.partition.value()));
  std::int64_t index = 0;
  for (const client::DeliveryTag tag : delivery.tags) {
    ++acknowledged_;
    if (*delivery.base_offset < base::Offset(0)) continue;  // The broker only knows the batch.
    log.acknowledge(tag, *delivery.base_offset + index++);
  }
}

rt::Task<> KeyedLoad::write_some(std::uint64_t writer, std::uint64_t records, base::Rng rng) {
  rt::Loop& loop = node_->loop(0);
  client::Cluster cluster(loop, patient_client(*world_, "writer" + std::to_string(writer)));
  client::ProducerOptions options;
  options.batch_bytes = 600;
  options.buffer_bytes_max = 6'000;
  options.linger = 0ms;
  options.delivery_timeout = kPatience;
  options.request_timeout = 2s;
  client::Producer producer(cluster, options, [this](const auto& delivery) { take(delivery); });
  for (std::uint64_t i = 0; i < records; ++i) {
    const std::uint64_t index = key_set_ * kKeysOfWriter + rng.below(kKeysOfWriter);
    const std::string key = std::to_string(writer) + "." + std::to_string(index);
    const std::size_t partition = index % ledgers_.size();
    const bool tombstone = rng.chance(1, 5);
    const std::uint64_t number = ledgers_[partition].write(key, tombstone);
    const std::string text = ledgers_[partition].value_of(number);
    std::optional<base::Bytes> value;
    if (!tombstone) value = base::as_bytes(text);
    const auto sent =
        co_await producer.send(options_.topic, {.key = base::as_bytes(key), .value = value},
                               base::PartitionIndex(static_cast<std::int32_t>(partition)), number);
    if (!sent) problems_->add("a record was not taken: " + sent.error().message);
    if (rng.chance(1, 2)) co_await rt::sleep_for(loop, up_to(rng, kWriterPauseMax));
  }
  co_await producer.flush();  // What failed was reported with its delivery.
  co_await producer.close();
  co_await cluster.close();
  --writing_;
  --running_;
}

rt::Task<> KeyedLoad::change_settings(base::Rng rng) {
  rt::Loop& loop = node_->loop(0);
  client::Cluster cluster(loop, patient_client(*world_, "changer"));
  client::SettingsAdmin admin(cluster);
  while (writing_ > 0 && options_.settings_change) {
    const auto& [name, value] = kSettings[rng.below(kSettings.size())];
    const auto changed =
        co_await admin.change(client::ConfigResource::kTopic, options_.topic.value(),
                              {{.name = std::string(name), .value = std::string(value)}});
    if (!changed && !client::Cluster::worth_retrying(changed.error())) {
      problems_->add("the topic cannot be set: " + changed.error().message);
    }
    co_await rt::sleep_for(loop, up_to(rng, 200ms));
  }
  co_await cluster.close();
  --running_;
}

// --- Reading ------------------------------------------------------------------------------------

rt::Task<KeyedLoad::Passes> KeyedLoad::read(client::Cluster& cluster) {
  rt::Loop& loop = node_->loop(0);
  co_await servers_->await_metadata(&loop);
  Passes passes(ledgers_.size());
  client::Consumer consumer(cluster, {.wait_max = 100ms});
  const auto assigned = co_await consumer.assign(options_.topic, {}, {});
  if (!assigned) problems_->add("the topic cannot be read: " + assigned.error().message);
  const base::Instant end = loop.now() + kReadingLimit;
  while (assigned && !consumer.reached_ends()) {
    auto batch = co_await consumer.poll(loop.now() + 100ms);
    if (!batch || loop.now() >= end) {
      problems_->add(batch ? "reading does not come to its end" : batch.error().message);
      break;
    }
    if (!*batch) continue;
    const auto partition = static_cast<std::size_t>((*batch)->partition().partition.value());
    record::RecordView record;
    while ((*batch)->next(record).value_or(false)) {
      KeyedLedger::Read& read = passes.at(partition).emplace_back();
      read.offset = record.offset;
      read.key = base::as_text(record.key.value_or(base::Bytes()));
      if (record.value) read.value = base::as_text(*record.value);
    }
  }
  co_await consumer.close();
  co_return passes;
}

rt::Task<> KeyedLoad::read_on() {
  client::Cluster cluster(node_->loop(0), patient_client(*world_, "reader"));
  while (writing_ > 0) {
    const Passes passes = co_await read(cluster);
    for (std::size_t i = 0; i < passes.size(); ++i) ledgers_[i].check(passes[i], false, *problems_);
  }
  co_await cluster.close();
  --running_;
}

// A tombstone may go while somebody who has seen an old value is on his way to it: what looks wrong
// must do so twice.
rt::Task<> KeyedLoad::verify_all() {
  client::Cluster cluster(node_->loop(0), patient_client(*world_, "verifier"));
  Problems first;
  const Passes passes = co_await read(cluster);
  for (std::size_t i = 0; i < passes.size(); ++i) ledgers_[i].check(passes[i], true, first);
  if (!first.empty()) {
    const Passes again = co_await read(cluster);
    for (std::size_t i = 0; i < again.size(); ++i) ledgers_[i].check(again[i], true, *problems_);
  }
  co_await cluster.close();
}

}  // namespace moldau::sim
