// The writers, readers and operators of the table.
#include "sim/scenario/table_load.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/number_text.h"
#include "client/admin.h"
#include "client/key_lookup.h"
#include "client/settings_admin.h"
#include "client/transactional_producer.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/topic_outcome.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;
using KeyFate = LookupLedger::Fate;

// The beginning of the name tells ReplicaWatch that the topic may be compacted.
constexpr std::string_view kTableTopic = "keyed-table";
static_assert(kTableTopic.starts_with(kCompactedTopic));
constexpr std::string_view kTieredTableTopic = "table";
constexpr std::size_t kTablePartitions = 2;
// The last one writes in transactions.
constexpr std::size_t kTableWriters = 3;
constexpr std::size_t kKeysOfTableWriter = 12;
constexpr std::size_t kTableKeys = kTableWriters * kKeysOfTableWriter;
constexpr std::size_t kTableForksMax = 4;
constexpr base::Duration kTableFillingMax = 5s;

client::ProducerOptions table_producer(base::Rng& rng) {
  client::ProducerOptions options;
  options.compression.codec = rng.chance(1, 3) ? record::Codec::kLz4 : record::Codec::kNone;
  options.batch_bytes = 9'000;
  options.linger = 1ms;
  options.delivery_timeout = kPatience;
  options.request_timeout = 2s;
  return options;
}

std::optional<LookupLedger::Seen> seen_in(const client::KeyAnswer& answer) {
  const client::KeyVersion* version = answer.newest();
  if (version == nullptr) return std::nullopt;
  LookupLedger::Seen seen{.number = SIZE_MAX, .offset = version->offset, .value = std::nullopt};
  if (version->value) seen.value = version->value->text();
  for (const auto& header : version->headers) {
    const base::SharedBytes text = header.value.value_or(base::SharedBytes());
    seen.number = base::leading_integer<std::size_t>(text.text()).value_or(seen.number);
  }
  return seen;
}

base::PartitionIndex table_partition_of(std::size_t key) {
  return base::PartitionIndex(static_cast<std::int32_t>(key % kTablePartitions));
}

}  // namespace

TableLoad::TableLoad(ClusterWorld& world, TableLoadOptions options, base::Rng rng)
    : trial_(&world.trial()),
      node_(&trial_->world().add_node({.name = "table clients", .loops = 1})),
      rng_(rng),
      options_(std::move(options)),
      topic_(options_.tiered ? kTieredTableTopic : kTableTopic),
      compacted_(!options_.tiered && rng_.chance(1, 2)),
      filling_(options_.fills && !compacted_ && rng_.chance(2, 3)),
      ledger_(kTableKeys),
      scope_(std::make_unique<rt::Scope>(loop())) {}

TableLoad::~TableLoad() {
  node_->crash(CrashKind::kProcess);
  scope_.reset();
}

client::ClusterOptions TableLoad::options(std::string name) const {
  client::ClusterOptions made = patient_client(trial_->world(), std::move(name));
  made.channel.request_timeout = 3s;  // A broker may wait before it responds to a lookup.
  return made;
}

bool TableLoad::start() {
  first_time_ = last_time_ = loop().wall_now();
  started_ = loop().now();
  run_task(trial_->world(), loop(), create(), kPatience);
  for (std::size_t i = 0; i + 1 < kTableWriters; ++i) scope_->spawn(write_plain(i, rng_.fork()));
  scope_->spawn(write_in_transactions(rng_.fork()));
  if (options_.lookups) {
    scope_->spawn(look_up_some(rng_.fork()));
    scope_->spawn(look_up_some(rng_.fork()));
  }
  if (options_.forks) scope_->spawn(fork_some(rng_.fork()));
  if (options_.lookups && rng_.chance(1, 3)) scope_->spawn(switch_index(rng_.fork()));
  return fill();
}

// Amid faults the writers seldom fill enough runs for a merge, so some worlds begin with one.
bool TableLoad::fill() {
  const base::Instant end = trial_->world().now() + kTableFillingMax;
  while (filling_) {
    if (!trial_->run_for(50ms)) return false;
    filling_ = trial_->marked("key runs merged") == 0 && trial_->world().now() < end;
  }
  return true;
}

bool TableLoad::finish() {
  closing_ = true;
  return trial_->run_until([this] { return scope_->size() == 0; }, kProgressLimit,
                           "the table's clients do not come to their end");
}

bool TableLoad::verify() {
  run_task(trial_->world(), loop(), verify_all(), kPatience);
  return trial_->problems().empty();
}

rt::Task<> TableLoad::create() {
  client::Cluster cluster(loop(), options("table creator"));
  client::NewTopic table{.name = topic(), .partitions = kTablePartitions};
  table.configs = {{"moldau.lookup", options_.lookups ? "true" : "false"},
                   {"cleanup.policy", compacted_ ? "compact" : "delete"},
                   {"retention.ms", "-1"},
                   {"message.timestamp.after.max.ms", "9000000000000"},
                   {"delete.retention.ms", "9000000000000"},
                   {"min.cleanable.dirty.ratio", "0.2"},
                   {"internal.segment.bytes", rng_.chance(1, 2) ? "14000" : "20000"},
                   {"index.interval.bytes", "300"}};
  table.configs.insert(table.configs.end(), options_.configs.begin(), options_.configs.end());
  const auto outcomes = co_await client::Admin(cluster).create_topics(std::vector(1, table));
  if (!outcomes || !is_created(outcomes->front())) trial_->problems().add("no table is created");
  co_await cluster.close();
}

template <class Producer>
rt::Task<bool> TableLoad::write(Producer* producer, std::size_t writer, base::Rng* rng,
                                std::vector<Written>* written) {
  const std::size_t key = writer * kKeysOfTableWriter + rng->below(kKeysOfTableWriter);
  const bool tombstone = rng->chance(1, 6);
  last_time_ = std::max(last_time_ + 1, first_time_ + (loop().now() - started_) / 1ms);
  const KeyFate fate = writer + 1 == kTableWriters ? KeyFate::kOpen : KeyFate::kUnknown;
  const std::size_t number =
      ledger_.write(key, {.time = last_time_, .tombstone = tombstone, .fate = fate});
  written->push_back({.key = key, .number = number});
  const std::string name = std::to_string(key);
  const std::string value = LookupLedger::value_of(key, number);
  const std::string text = std::to_string(number);
  const record::NewHeader header{.key = "number", .value = base::as_bytes(text)};
  record::NewRecord record{
      .timestamp = last_time_, .key = base::as_bytes(name), .headers = {&header, 1}};
  if (!tombstone) record.value = base::as_bytes(value);
  co_return (
      co_await producer->send(topic(), record, table_partition_of(key), number * kTableKeys + key))
      .has_value();
}

// A transaction's offsets do not tell whether a fork has its marker, so they are not noted.
void TableLoad::take(const client::Delivery& delivery) {
  if (!delivery.base_offset) return;
  base::Offset offset = *delivery.base_offset;
  for (const client::DeliveryTag tag : delivery.tags) {
    if (offset >= base::Offset(0)) {
      ledger_.version(tag % kTableKeys, tag / kTableKeys).offset = offset;
      offset = offset + 1;
    }
    ledger_.commit(tag % kTableKeys, tag / kTableKeys);
  }
}

rt::Task<> TableLoad::write_plain(std::size_t writer, base::Rng rng) {
  client::Cluster cluster(loop(), options("table writer"));
  client::ProducerOptions settings = table_producer(rng);
  if (filling_) settings.compression.codec = record::Codec::kNone;
  client::Producer producer(cluster, settings, [this](const auto& one) { take(one); });
  while (!closing_) {
    std::vector<Written> written;
    for (std::uint64_t left = 1 + rng.below(5); left > 0; --left) {
      co_await write(&producer, writer, &rng, &written);
    }
    std::ignore = co_await producer.flush();  // What failed stays unknown.
    co_await rt::sleep_for(loop(), up_to(rng, filling_ ? 10ms : 150ms));
  }
  co_await producer.close();
  co_await cluster.close();
}

// A commit is acknowledged before its markers are written; when the next transaction has ended,
// they are.
rt::Task<> TableLoad::write_in_transactions(base::Rng rng) {
  client::Cluster cluster(loop(), options("table teller"));
  client::TransactionalProducer producer(
      cluster, {.id = base::TransactionalId("table"), .timeout = 5s}, table_producer(rng));
  std::vector<Written> committed;
  while (!closing_) {
    co_await rt::sleep_for(loop(), up_to(rng, 200ms));
    if (producer.state() != client::TransactionState::kUsable && !co_await producer.init())
      continue;
    std::vector<Written> written;
    bool well = true;
    for (std::uint64_t left = 1 + rng.below(3); left > 0 && well; --left) {
      well = co_await write(&producer, kTableWriters - 1, &rng, &written);
    }
    well = well && (co_await producer.flush()).has_value();
    for (const Written& one : well ? std::exchange(committed, {}) : std::vector<Written>()) {
      ledger_.commit(one.key, one.number);
    }
    co_await rt::sleep_for(loop(), up_to(rng, rng.chance(1, 4) ? 600ms : 20ms));
    const bool commits = well && rng.chance(2, 3);
    for (const Written& one : written) {
      ledger_.version(one.key, one.number).fate = commits ? KeyFate::kUnknown : KeyFate::kAborted;
    }
    if (!commits) {
      if (!co_await producer.abort()) std::ignore = co_await producer.init();
    } else if (co_await producer.commit()) {
      committed = std::move(written);
    }
  }
  co_await producer.close();
  co_await cluster.close();
}

rt::Task<client::ClientResult<std::vector<base::Offset>>> TableLoad::check_keys(
    client::Cluster* cluster, std::optional<base::Timestamp> at, const Fork* fork,
    base::Duration patience) {
  client::KeyQuery query{.topic = fork == nullptr ? topic() : fork->name,
                         .keys = {},
                         .at = at,
                         .deadline = loop().now() + patience};
  for (std::size_t key = 0; key < kTableKeys; ++key) {
    query.keys.push_back(base::SharedBytes::copy_of(std::to_string(key)));
  }
  LookupLedger::Question question{.tick = fork == nullptr ? ledger_.now() : fork->tick, .at = at};
  // Nobody knows where a fork of an earlier time ends whose making seemed to fail.
  if (fork != nullptr && !fork->of_now && fork->partitions.empty()) question.tick = 0;
  ReplicaWatch::LocalStarts starts;
  if (options_.tiered) {
    starts = fork == nullptr ? trial_->watch().local_starts(topic_) : fork->local_starts;
  }
  const auto answers = CO_TRY(co_await client::look_up(cluster, query));
  std::vector<base::Offset> offsets;
  for (std::size_t key = 0; key < kTableKeys; ++key) {
    if (fork != nullptr && !fork->of_now && !fork->partitions.empty()) {
      question.below = fork->partitions[key % kTablePartitions].end;
    }
    const auto seen = seen_in(answers[key]);
    const bool removed = answers[key].past_removed;
    if (removed && !seen) trial_->mark("removed past told");
    std::string wrong = ledger_.check(key, question, seen, removed);
    if (removed && (!compacted_ || !at)) wrong = "a lookup says that a past is gone which is there";
    if (!wrong.empty()) trial_->problems().add(query.topic.value() + ": " + wrong);
    if (seen && is_only_in_store(starts, table_partition_of(key), seen->offset)) {
      trial_->mark(fork == nullptr ? "key looked up in the store"
                                   : "fork has records from the store");
    }
    offsets.push_back(seen ? seen->offset : base::kNoOffset);
  }
  co_return offsets;
}

// It does not ask for leaders unless it has to: it stays with one that was cut off.
rt::Task<> TableLoad::look_up_some(base::Rng rng) {
  client::Cluster cluster(loop(), options("table reader"));
  while (!closing_) {
    const auto at = rng.chance(1, 3) ? std::optional(some_time(rng)) : std::nullopt;
    if (co_await check_keys(&cluster, at, nullptr, 2s)) trial_->mark("keys looked up");
    co_await rt::sleep_for(loop(), up_to(rng, 400ms));
  }
  co_await cluster.close();
}

rt::Task<> TableLoad::switch_index(base::Rng rng) {
  client::Cluster cluster(loop(), options("table operator"));
  client::SettingsAdmin admin(cluster);
  for (bool on = true; !closing_ || !on;) {
    co_await rt::sleep_for(loop(), up_to(rng, on ? 8s : 1s));
    const std::vector<client::SettingChange> change(
        1, {.name = "moldau.lookup", .value = on ? "false" : "true"});
    const auto changed =
        co_await admin.change(client::ConfigResource::kTopic, topic_.value(), change);
    on = !on && changed.has_value();
  }
  co_await cluster.close();
}

rt::Task<> TableLoad::check_fork(client::Cluster* cluster, Fork* fork, base::Duration patience) {
  const auto offsets = co_await check_keys(cluster, std::nullopt, fork, patience);
  if (!offsets) {
    const bool absent = offsets.error().code == wire::ErrorCode::kUnknownTopicOrPartition;
    if (!closing_ || patience < kProgressLimit || (absent && fork->partitions.empty())) co_return;
    co_return trial_->problems().add("a fork cannot be read: " + offsets.error().message);
  }
  if (fork->first_seen.empty()) fork->first_seen = *offsets;
  if (fork->first_seen != *offsets) trial_->problems().add(fork->name.value() + " has changed");
  trial_->mark("fork verified");
}

rt::Task<> TableLoad::fork_some(base::Rng rng) {
  for (std::size_t left = kTableForksMax; left > 0; --left) {
    co_await rt::sleep_for(loop(), up_to(rng, 6s));
    if (closing_) break;
    const base::Timestamp past = std::max(some_time(rng), some_time(rng));
    co_await make_fork(rng.chance(1, 2) ? std::nullopt : std::optional(past));
  }
}

rt::Task<> TableLoad::make_fork(std::optional<base::Timestamp> at) {
  client::Cluster cluster(loop(), options("table forker"));
  Fork* fork = forks_.emplace_back(std::make_unique<Fork>()).get();
  fork->name = base::TopicName(topic_.value() + "-fork" + std::to_string(forks_.size()));
  fork->tick = ledger_.now();
  fork->of_now = !at;
  fork->local_starts = trial_->watch().local_starts(topic_);
  client::ForkOptions wanted{
      .source = topic(), .name = fork->name, .configs = {{"moldau.lookup", "true"}}};
  wanted.at = at;
  auto made = co_await client::fork_topic(&cluster, std::move(wanted));
  trial_->mark(made ? "fork made" : "fork refused");
  if (made) fork->partitions = std::move(made->partitions);
  co_await check_fork(&cluster, fork, 2s);
  co_await cluster.close();
}

rt::Task<> TableLoad::verify_all() {
  client::Cluster cluster(loop(), options("table verifier"));
  co_await trial_->servers().await_metadata(&loop());
  for (int round = 0; options_.lookups && round < 4; ++round) {
    const auto at = round == 0 ? std::nullopt : std::optional(some_time(rng_));
    const auto checked = co_await check_keys(&cluster, at, nullptr, kProgressLimit);
    if (!checked) trial_->problems().add("keys cannot be looked up: " + checked.error().message);
  }
  for (const auto& fork : forks_) co_await check_fork(&cluster, fork.get(), kProgressLimit);
  co_await cluster.close();
}

}  // namespace moldau::sim
