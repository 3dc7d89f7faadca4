// The writers and groups of a queue, and how they are judged in the end.
#include "sim/scenario/queue_load.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "base/number_text.h"
#include "client/admin.h"
#include "client/consumer.h"
#include "client/group_admin.h"
#include "client/settings_admin.h"
#include "client/transactional_producer.h"
#include "config/letter_keys.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/topic_outcome.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::int32_t kJobPartitions = 2;
constexpr std::uint64_t kJobsConfirmedMin = 20;
constexpr base::Duration kQueueLooksEvery = 20ms;
// For so long no start offset moves. A member that fetches one record at a time needs far longer to
// finish a topic that others have filled.
constexpr base::Duration kQueueStallLimit = 2min;
// Of a tiered topic, while the cluster and the store work.
constexpr base::Duration kJobsLeaveDisksWithin = 40s;

std::string job_header(const record::RecordView& letter, std::string_view name) {
  for (const record::HeaderView& header : letter.headers()) {
    if (header.key == name && header.value) return std::string(base::as_text(*header.value));
  }
  return {};
}

// -1 without one.
std::int32_t job_header_number(const record::RecordView& letter, std::string_view name) {
  return base::leading_integer<std::int32_t>(job_header(letter, name)).value_or(-1);
}

client::ProducerOptions job_producer(base::Rng& rng) {
  client::ProducerOptions options;
  options.compression.codec = rng.chance(1, 3) ? record::Codec::kLz4 : record::Codec::kNone;
  options.batch_bytes = 1'500;
  options.linger = 1ms;
  options.delivery_timeout = kPatience;
  options.request_timeout = 2s;
  return options;
}

}  // namespace

void add_queue_settings(ClusterShape& shape, base::Rng& rng) {
  shape.table = true;
  const auto set = [&shape](std::string key, std::int64_t value) {
    shape.more.emplace_back(std::move(key), std::to_string(value));
  };
  set("group.share.min.session.timeout.ms", 1'000);
  set("group.share.session.timeout.ms", 2'000);
  set("group.share.min.heartbeat.interval.ms", 100);
  set("group.share.heartbeat.interval.ms", 500);
  set("group.share.assignment.interval.ms", one_of(rng, {0, 400}));
  set("group.share.min.record.lock.duration.ms", kJobLockTime.count());
  set("group.share.record.lock.duration.ms", kJobLockTime.count());
  set("group.share.partition.max.record.locks", one_of(rng, {100, 2'000}));
  set("share.coordinator.state.topic.num.partitions", one_of(rng, {1, 3}));
  set("share.coordinator.snapshot.update.records.per.snapshot", one_of(rng, {0, 5, 500}));
  set("share.coordinator.state.topic.prune.interval.ms", one_of(rng, {1'000, 300'000}));
  set("share.coordinator.cold.partition.snapshot.interval.ms", one_of(rng, {2'000, 300'000}));
  set("share.coordinator.load.buffer.size", one_of(rng, {200, 5'242'880}));
}

QueueLoad::QueueLoad(ClusterWorld& world, QueueLoadOptions options, base::Rng rng)
    : trial_(&world.trial()),
      node_(&trial_->world().add_node(
          {.name = options.others_topic ? "guest clients" : "job clients", .loops = 1})),
      rng_(rng),
      options_(std::move(options)),
      cleanup_(draw_cleanup()),
      desk_(*trial_, topic_name(), options_.tiered),
      scope_(std::make_unique<rt::Scope>(loop())) {
  add_group(options_.others_topic ? "guest" : "strict",
            {.read_committed = true, .dead_letters = true, .delivery_limit = 4}, 0s);
  if (options_.others_topic) return;
  QueueRules rules{.read_committed = rng_.chance(1, 3),
                   .dead_letters = rng_.chance(1, 2),
                   .delivery_limit = one_of(rng_, {2, 3, 10})};
  if (options_.waits) {
    // A key's records wait for each failure, and must not pile up.
    rules.delivery_limit = std::min(rules.delivery_limit, 3);
    rules.ordered = true;
    rules.backoff = one_of(rng_, {100ms, 900ms});
    if (rng_.chance(1, 3)) rules.delay = 400ms;
  }
  const base::Duration delay = rng_.chance(1, 2) ? 0s : up_to(rng_, 20s);
  add_group("drawn", rules, options_.tiered ? delay + kJobsLeaveDisksWithin : delay);
}

QueueLoad::Cleanup QueueLoad::draw_cleanup() {
  using enum Cleanup;
  if (options_.others_topic) {
    return options_.others_topic->view().starts_with(kCompactedTopic) ? kCompacted : kNone;
  }
  return one_of(rng_, {kNone, options_.tiered ? kNone : kCompacted, kTrimmed});
}

base::TopicName QueueLoad::topic_name() const {
  return options_.others_topic.value_or(base::TopicName(
      cleanup_ == Cleanup::kCompacted ? std::string(kCompactedTopic) + "-jobs" : "jobs"));
}

QueueLoad::~QueueLoad() {
  if (next_tick_) trial_->world().cancel(*next_tick_);
  node_->crash(CrashKind::kProcess);
  scope_.reset();
}

void QueueLoad::add_group(const std::string& name, QueueRules rules, base::Duration delay) {
  auto group = std::make_unique<Group>(name, rules, trial_->problems());
  group->begins = trial_->world().now() + delay;
  for (std::uint64_t i = 2 + rng_.below(2); i > 0; --i) {
    group->workers.push_back(std::make_unique<QueueWorker>(
        desk_, group->ledger, group->id, fmt::format("{}-{}", name, i), rng_.fork()));
  }
  groups_.push_back(std::move(group));
}

client::ClusterOptions QueueLoad::options(std::string name) const {
  client::ClusterOptions made = patient_client(trial_->world(), std::move(name));
  made.channel.request_timeout = 3s;
  return made;
}

rt::Task<> QueueLoad::step_with_client(rt::Task<Result> (QueueLoad::*step)(client::Cluster*)) {
  client::Cluster cluster(loop(), options("job operator"));
  const Result done = co_await (this->*step)(&cluster);
  if (!done) trial_->problems().add(done.error().message);
  co_await cluster.close();
}

bool QueueLoad::run_step(rt::Task<Result> (QueueLoad::*step)(client::Cluster*)) {
  scope_->spawn(step_with_client(step));
  return trial_->run_until([this] { return scope_->size() == 0; }, kPatience,
                           "the queue's operator does not come to an end");
}

bool QueueLoad::create() {
  if (!run_step(&QueueLoad::create_all)) return false;
  tick();
  return true;
}

rt::Task<QueueLoad::Result> QueueLoad::create_all(client::Cluster* cluster) {
  std::vector<client::NewTopic> topics(2);
  topics[0] = {.name = desk_.topic(), .partitions = kJobPartitions};
  topics[0].configs = {
      {"cleanup.policy", cleanup_ == Cleanup::kCompacted ? "compact" : "delete"},
      {"retention.ms", "-1"},
      {"min.cleanable.dirty.ratio", "0.1"},
      {"internal.segment.bytes", rng_.chance(1, 2) || options_.tiered ? "2000" : "20000"},
      {"index.interval.bytes", "300"}};
  topics[1] = {.name = letters_topic(), .partitions = one_of(rng_, {1, 2})};
  topics[1].configs = {{"errors.deadletterqueue.group.enable", "true"}, {"retention.ms", "-1"}};
  for (client::NewTopic& one : topics) {
    one.configs.insert(one.configs.end(), options_.configs.begin(), options_.configs.end());
  }
  if (options_.others_topic) topics.erase(topics.begin());
  for (const auto& outcome : CO_TRY(co_await client::Admin(*cluster).create_topics(topics))) {
    if (!is_created(outcome)) co_return std::unexpected(outcome.result.error());
  }
  for (const auto& group : groups_) {
    const QueueRules& rules = group->ledger.rules();
    std::vector<client::SettingChange> changes{
        {"share.auto.offset.reset", "earliest"},
        {"share.isolation.level", rules.read_committed ? "read_committed" : "read_uncommitted"},
        {"share.delivery.count.limit", std::to_string(rules.delivery_limit)},
        {"errors.deadletterqueue.copy.record.enable", rng_.chance(1, 2) ? "true" : "false"}};
    if (rules.dead_letters) {
      changes.push_back({"errors.deadletterqueue.topic.name", letters_topic().value()});
    }
    if (rules.ordered) {
      changes.push_back({"moldau.share.order", "key"});
      changes.push_back({"moldau.share.backoff.ms", std::to_string(rules.backoff.count())});
      changes.push_back(
          {"moldau.share.delay.ms", std::to_string(rules.delay.value_or(-1ms).count())});
    }
    CO_TRY(co_await client::SettingsAdmin(*cluster).change(client::ConfigResource::kGroup,
                                                           group->id.value(), std::move(changes)));
  }
  co_await trial_->servers().await_metadata(&loop());
  co_return {};
}

void QueueLoad::tick() {
  desk_.look_at_leaders();
  for (const auto& group : groups_) {
    if (!desk_.calm && trial_->world().now() < group->begins) continue;
    for (const auto& worker : group->workers) {
      if (!worker->running() && rng_.chance(1, 20)) worker->start();
      if (worker->running() && !desk_.calm && rng_.chance(1, 400)) trouble_worker(*worker);
    }
  }
  next_tick_ = trial_->world().after(kQueueLooksEvery, [this] { tick(); });
}

void QueueLoad::trouble_worker(QueueWorker& worker) {
  switch (rng_.below(3)) {
    case 0:
      return worker.crash();
    case 1:
      return worker.pause(up_to(rng_, 3 * kJobLockTime));
    default:
      return worker.leave();
  }
}

// --- Writers ------------------------------------------------------------------------------------

void QueueLoad::start_writers(bool with_transactions) {
  closing_ = false;
  desk_.calm = false;
  if (options_.others_topic) return;
  scope_->spawn(write_plain());
  if (with_transactions) scope_->spawn(write_in_transactions());
  if (cleanup_ == Cleanup::kTrimmed && written_ == 0) scope_->spawn(trim());
}

// No member may acknowledge a record that the ledger has forgotten.
void QueueLoad::truncated(JobPlace from) {
  for (const auto& group : groups_) {
    for (const auto& worker : group->workers) worker->crash();
    group->ledger.truncated(from);
    for (const auto& [own, job] : group->letters) {
      if (job.partition == from.partition && job >= from) group->outdated_letters.insert(own);
    }
  }
}

template <class Producer>
rt::Task<bool> QueueLoad::write_some(Producer* producer, std::vector<std::string>* of_transaction) {
  for (std::uint64_t left = 1 + rng_.below(rng_.chance(1, 10) ? 40 : 5); left > 0; --left) {
    const std::string value = fmt::format("job {}", ++written_);
    const std::string key = rng_.chance(1, 2) ? value : std::to_string(rng_.below(6));
    if (of_transaction != nullptr) {
      of_transaction->push_back(value);
      desk_.uncommitted.insert(value);
    }
    const record::NewRecord job{
        .timestamp = loop().wall_now(), .key = base::as_bytes(key), .value = base::as_bytes(value)};
    if (!co_await producer->send(desk_.topic(), job)) co_return false;
  }
  co_return (co_await producer->flush()).has_value();
}

rt::Task<> QueueLoad::write_plain() {
  client::Cluster cluster(loop(), options("job writer"));
  client::Producer producer(cluster, job_producer(rng_));
  while (!closing_) {
    co_await write_some(&producer, nullptr);  // The log says what has arrived.
    co_await rt::sleep_for(loop(), up_to(rng_, 500ms));
  }
  co_await producer.close();
  co_await cluster.close();
}

rt::Task<> QueueLoad::write_in_transactions() {
  using enum client::TransactionState;
  client::Cluster cluster(loop(), options("job teller"));
  client::TransactionalProducer producer(
      cluster, {.id = base::TransactionalId("jobs"), .timeout = 5s}, job_producer(rng_));
  while (!closing_ || producer.state() != kUsable) {
    co_await rt::sleep_for(loop(), up_to(rng_, 800ms));
    if (producer.state() != kUsable && !co_await producer.init()) continue;
    std::vector<std::string> values;
    const bool written = co_await write_some(&producer, &values);
    co_await rt::sleep_for(loop(), up_to(rng_, rng_.chance(1, 4) ? 600ms : 20ms));
    if (written && rng_.chance(3, 5)) {
      for (const std::string& value : values) desk_.uncommitted.erase(value);
      std::ignore = co_await producer.commit();
    } else {
      std::ignore = co_await producer.abort();
    }
  }
  co_await producer.close();
  co_await cluster.close();
}

// Near the end, where members hold records. Only a few times: what is deleted is not judged.
rt::Task<> QueueLoad::trim() {
  client::Cluster cluster(loop(), options("job trimmer"));
  client::Admin admin(cluster);
  for (int round = 0; round < 4 && !closing_; ++round) {
    co_await rt::sleep_for(loop(), up_to(rng_, 5s));
    const auto topic = co_await cluster.topic(desk_.topic());
    if (!topic) continue;
    std::map<base::PartitionIndex, base::Offset> before;
    std::int32_t index = 0;
    for (const auto& range : co_await admin.offsets(*topic)) {
      const base::PartitionIndex partition(index++);
      if (!range) continue;
      before[partition] = std::max(range->earliest, range->latest + rng_.between(-20, 0));
    }
    std::ignore = co_await admin.delete_records(*topic, std::move(before));
  }
  co_await cluster.close();
}

// --- The end ------------------------------------------------------------------------------------

template <class Take>
rt::Task<QueueLoad::Result> QueueLoad::read_all(client::Cluster* cluster, base::TopicName topic,
                                                bool read_committed, JobLog* spans, Take take) {
  client::Consumer consumer(*cluster, {.wait_max = 50ms,
                                       .out_of_range = client::OutOfRange::kEarliest,
                                       .read_committed = read_committed});
  Result result = co_await consumer.assign(topic, {}, {});
  for (const base::TopicPartition& one : consumer.assignment()) {
    spans->whole[one.partition].first = consumer.position(one).value_or(base::kNoOffset);
  }
  while (result && !consumer.reached_ends()) {
    auto polled = co_await consumer.poll(loop().now() + 1s);
    if (!polled) result = std::unexpected(polled.error());
    std::optional<client::ConsumedBatch> batch = std::move(polled).value_or(std::nullopt);
    record::RecordView record;
    while (batch && batch->next(record).value_or(false)) take(batch->partition().partition, record);
  }
  for (const base::TopicPartition& one : consumer.assignment()) {
    spans->whole[one.partition].end = consumer.position(one).value_or(base::kNoOffset);
  }
  co_await consumer.close();
  co_return result;
}

rt::Task<QueueLoad::Result> QueueLoad::drain(client::Cluster* cluster, base::GroupId group,
                                             std::size_t partitions) {
  base::Instant deadline = loop().now() + kQueueStallLimit;
  std::map<base::TopicPartition, base::Offset> reached;
  for (;;) {
    const auto starts =
        co_await client::GroupAdmin(*cluster).committed(group, client::OffsetKind::kShareStart);
    std::string told = starts ? "" : " " + starts.error().message;
    std::size_t finished = 0;
    for (const auto& one : starts.value_or(std::vector<client::CommittedOffset>())) {
      finished += one.unfinished == 0 ? 1 : 0;
      if (base::Offset& start = reached[one.partition]; one.offset > start) {
        start = one.offset;
        deadline = loop().now() + kQueueStallLimit;
      }
      told += fmt::format(" {} starts at {} with a lag of {};", one.partition.to_string(),
                          one.offset.value(), one.unfinished.value_or(-1));
    }
    if (finished == partitions) co_return {};
    if (!co_await cluster->pause(500ms, deadline)) {
      co_return client::fail(client::ClientErrorKind::kTimeout,
                             "group " + group.value() + " does not finish its records:" + told);
    }
  }
}

rt::Task<QueueLoad::Result> QueueLoad::judge(client::Cluster* cluster, Group* group) {
  const QueueRules rules = group->ledger.rules();
  JobLog log;
  // Replicas are compacted each at its own time: only the last record of a key is in all of them.
  const bool compacted = cleanup_ == Cleanup::kCompacted;
  std::map<std::string, JobPlace> last_of_key;
  const auto take_job = [&](base::PartitionIndex partition, const record::RecordView& job) {
    const JobPlace place{.partition = partition, .offset = job.offset};
    log.values[place] = base::as_text(job.value.value_or(base::Bytes()));
    const auto [last, is_first] =
        last_of_key.emplace(base::as_text(job.key.value_or(base::Bytes())), place);
    if (compacted && !is_first) log.values.erase(std::exchange(last->second, place));
  };
  CO_TRY(
      co_await read_all(cluster, desk_.topic(), rules.read_committed || compacted, &log, take_job));
  CO_TRY(co_await drain(cluster, group->id, log.whole.size()));
  if (compacted) log.whole.clear();
  Letters letters;
  JobLog unused;
  const auto take_letter = [&](base::PartitionIndex partition, const record::RecordView& letter) {
    const JobPlace own{.partition = partition, .offset = letter.offset};
    if (group->outdated_letters.contains(own)) return;
    if (job_header(letter, "__dlq.errors.group") != group->id.value()) return;
    const JobPlace place{
        .partition = base::PartitionIndex(job_header_number(letter, "__dlq.errors.partition")),
        .offset = base::Offset(job_header_number(letter, "__dlq.errors.offset"))};
    const int count = job_header_number(letter, "__dlq.errors.delivery.count");
    if (count == 0) return;  // It tells of a trim.
    group->letters[own] = place;
    letters[place] = std::max(letters[place], count);
    loop().mark(count < rules.delivery_limit ? "dead letter of a rejected record"
                                             : "dead letter at the delivery limit");
  };
  const base::TopicName topic = rules.dead_letters
                                    ? letters_topic()
                                    : base::TopicName(std::string(config::kDefaultLetterTopic));
  co_await trial_->servers().await_metadata(&loop());
  if (rules.dead_letters || co_await cluster->topic(topic)) {
    CO_TRY(co_await read_all(cluster, topic, false, &unused, take_letter));
  }
  group->ledger.judge(log, letters);
  co_return {};
}

rt::Task<QueueLoad::Result> QueueLoad::judge_all(client::Cluster* cluster) {
  co_await trial_->servers().await_metadata(&loop());
  for (const auto& group : groups_) CO_TRY(co_await judge(cluster, group.get()));
  if (groups_.front()->ledger.confirmed() < kJobsConfirmedMin) {
    trial_->problems().add("hardly any acknowledgement was confirmed");
  }
  co_return {};
}

bool QueueLoad::finish_and_judge() {
  closing_ = true;
  desk_.calm = true;
  return trial_->run_until([this] { return scope_->size() == 0; }, kProgressLimit,
                           "the queue's writers do not come to their end") &&
         run_step(&QueueLoad::judge_all);
}

}  // namespace moldau::sim
