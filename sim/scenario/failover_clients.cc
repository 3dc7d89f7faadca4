#include "sim/scenario/failover_clients.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "client/consumer.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// Places in failover_partitions(). Senders and tellers share the first account.
constexpr std::size_t kSendersPartitions = 2;
constexpr std::size_t kFirstTellersPartition = 1;
constexpr std::size_t kTellersPartitions = 3;

client::ProducerOptions patient_sends() {
  return {.delivery_timeout = kPatience, .request_timeout = 1s};
}

client::TransactionOptions transactions_of(const std::string& name, int version) {
  return {.id = base::TransactionalId(name), .timeout = 10s, .version_max = version};
}

}  // namespace

std::vector<base::TopicPartition> failover_partitions() {
  const auto of = [](std::string_view topic, std::int32_t index) {
    return base::TopicPartition{base::TopicName(std::string(topic)), base::PartitionIndex(index)};
  };
  return {of("orders", 0), of(kAccountsTopic, 0), of(kAccountsTopic, 1), of("savings", 0),
          of(kJobOutputTopic, 0)};
}

FailoverClients::FailoverClients(Simulation& world, FailoverLedger& ledger, base::Rng rng)
    : world_(&world),
      ledger_(&ledger),
      rng_(rng),
      machine_(&world.add_node({.name = "applications", .loops = 1})),
      scope_(loop()) {}

FailoverClients::~FailoverClients() { machine_->crash(CrashKind::kProcess); }

void FailoverClients::start() {
  add_sender();
  scope_.spawn(tell("teller1", 1));
  scope_.spawn(tell("teller2", 2));
  scope_.spawn(run_job(one_of(rng_, {1, 2})));
  scope_.spawn(consume());
  scope_.spawn(consume_with_ours());
}

void FailoverClients::add_sender() { scope_.spawn(send(fmt::format("sender{}", ++senders_))); }

void FailoverClients::watch_mirror(client::ClusterOptions mirror) {
  scope_.spawn(watch(std::move(mirror)));
}

rt::Task<> FailoverClients::idle(base::Duration longest) {
  co_await rt::sleep_for(loop(), up_to(rng_, longest));
}

void FailoverClients::note(const std::string& text) {
  LOG_INFO(loop().log(), "sim", "{text}", text);
}

client::ClusterOptions FailoverClients::at_address(std::string name) const {
  client::ClusterOptions options = patient_client(*world_, std::move(name));
  options.channel.request_timeout = 1s;
  options.backoff_min = 50ms;
  options.backoff_max = 500ms;
  return options;
}

record::NewRecord FailoverClients::record_of(const std::string& value) const {
  record::NewRecord one{.timestamp = loop().wall_now(), .value = base::as_bytes(value)};
  if (keyed_) one.key = one.value;
  return one;
}

// --- Producers

rt::Task<> FailoverClients::send(std::string name) {
  client::Cluster cluster(loop(), at_address(name));
  const auto value_of = [&](client::DeliveryTag tag) { return fmt::format("{}:{}", name, tag); };
  client::Producer producer(cluster, patient_sends(), [&](const client::Delivery& delivery) {
    if (!delivery.base_offset) return;
    for (const client::DeliveryTag tag : delivery.tags) {
      ledger_->acknowledged[value_of(tag)] = world_->now();
      note(fmt::format("{} is at {}", value_of(tag), delivery.base_offset->value()));
    }
  });
  for (client::DeliveryTag tag = 0;;) {
    co_await idle(500ms);
    if (resting_) continue;
    ++busy_;
    for (std::uint64_t left = 1 + rng_.below(3); left > 0; --left, ++tag) {
      const base::TopicPartition& to = partitions_[rng_.below(kSendersPartitions)];
      const std::string value = value_of(tag);
      const auto taken = co_await producer.send(to.topic, record_of(value), to.partition, tag);
      if (!taken) ledger_->fatal_errors.push_back(name + ": " + taken.error().message);
      co_await idle(20ms);
    }
    if (const auto sent = co_await producer.flush(); !sent) {
      note(ledger_->fatal_errors.emplace_back(name + ": " + sent.error().message));
    }
    ledger_->producers[producer.producer_id()].insert(name);
    --busy_;
  }
}

// A transaction that is open at a promotion fails, with an error after which clients abort.
void FailoverClients::note_failure(const client::TransactionalProducer& producer,
                                   const std::string& name, const client::ClientError& error) {
  note(name + " fails: " + error.message);
  if (error.code == wire::ErrorCode::kPolicyViolation ||
      producer.state() == client::TransactionState::kNeedsInit) {
    ledger_->fatal_errors.push_back(name + ": " + error.message);
  }
}

rt::Task<> FailoverClients::recover(client::TransactionalProducer* producer, std::string name) {
  using enum client::TransactionState;
  while (producer->state() != kUsable) {
    const auto done =
        co_await (producer->state() == kMustAbort ? producer->abort() : producer->init());
    if (done) continue;
    note_failure(*producer, name, done.error());
    co_await idle(300ms);
  }
  ledger_->producers[producer->producer_id()].insert(name);
}

rt::Task<> FailoverClients::tell(std::string name, int version) {
  client::Cluster cluster(loop(), at_address(name));
  client::TransactionalProducer producer(cluster, transactions_of(name, version), patient_sends());
  for (std::uint64_t number = 0;;) {
    co_await recover(&producer, name);
    co_await idle(rushing_ ? 1ms : 300ms);
    if (resting_) continue;
    ++busy_;
    const std::string transaction = fmt::format("{}:{}", name, number++);
    const auto done = co_await transfer(&producer, transaction);
    if (!done) note_failure(producer, transaction, done.error());
    --busy_;
  }
}

FailoverClients::Outcome FailoverClients::transfer(client::TransactionalProducer* producer,
                                                   std::string name) {
  FailoverLedger::Transaction& noted = ledger_->transactions[name];
  noted.values = {name + " debit", name + " credit"};
  std::size_t account = rng_.below(kTellersPartitions);
  for (const std::string& value : noted.values) {
    const auto& to = partitions_[kFirstTellersPartition + (account++ % kTellersPartitions)];
    CO_TRY(co_await producer->send(to.topic, record_of(value), to.partition));
    if (!rushing_ && rng_.chance(1, 4)) co_await idle(300ms);
  }
  CO_TRY(co_await producer->flush());
  if (rng_.chance(1, 8)) co_return co_await producer->abort();
  noted.may_commit = true;
  if (const auto ended = co_await producer->commit(); !ended) {
    noted.may_commit = producer->state() != client::TransactionState::kMustAbort;
    co_return ended;
  }
  for (const std::string& value : noted.values) ledger_->acknowledged[value] = world_->now();
  note(name + " is committed");
  co_return {};
}

// --- The job

// It keeps its positions as long as its transactions commit and no input is truncated.
rt::Task<> FailoverClients::run_job(int version) {
  client::Cluster writing(loop(), at_address("job"));
  client::Cluster reading(loop(), at_address("job"));
  client::TransactionalProducer producer(writing, transactions_of("job", version), patient_sends());
  const std::vector<base::TopicPartition> partitions(partitions_.begin(), partitions_.end() - 1);
  for (;;) {
    co_await idle(300ms);
    co_await recover(&producer, "job");
    const auto offsets = co_await producer.committed(base::GroupId("job"), partitions);
    if (!offsets) continue;
    Readers inputs;
    for (const client::GroupOffset& one : *offsets) {
      note(fmt::format("the job reads {} from {}", one.partition.to_string(), one.offset.value()));
      inputs.emplace_back(reading, one.partition, std::max(one.offset, base::Offset(0)));
    }
    const auto done = co_await process(&producer, &inputs);
    if (!done) note_failure(producer, "job", done.error());
  }
}

FailoverClients::Outcome FailoverClients::process(client::TransactionalProducer* producer,
                                                  Readers* inputs) {
  for (;;) {
    co_await idle(500ms);
    std::vector<std::string> outputs;
    std::vector<client::GroupOffset> offsets;
    std::string text = "the job has committed";
    for (ValidatingReader& input : *inputs) {
      const ValidatingReader::Polled polled = co_await input.poll();
      if (polled.went_back || !polled.reset.empty()) co_return {};
      if (polled.records.empty()) continue;
      for (const Posting& one : polled.records) {
        outputs.push_back(std::string(kJobOutputPrefix) + one.value);
      }
      offsets.push_back({.partition = input.partition(), .offset = input.position()});
      text += fmt::format(" {}@{}", input.partition().to_string(), input.position().value());
    }
    if (outputs.empty()) continue;
    for (const std::string& value : outputs) {
      CO_TRY(co_await producer->send(partitions_.back().topic, record_of(value)));
    }
    client::GroupPlace place{.group = base::GroupId("job")};
    CO_TRY(co_await producer->send_offsets(std::move(place), std::move(offsets)));
    CO_TRY(co_await producer->commit());
    note(text);
  }
}

// --- Consumers

rt::Task<> FailoverClients::consume() {
  client::Cluster cluster(loop(), at_address("consumer"));
  Readers readers;
  for (const base::TopicPartition& id : partitions_) readers.emplace_back(cluster, id);
  for (;;) {
    for (ValidatingReader& reader : readers) {
      const base::TopicPartition& id = reader.partition();
      std::vector<Posting>& had = ledger_->consumed[id];
      const ValidatingReader::Polled polled = co_await reader.poll();
      had.insert(had.end(), polled.records.begin(), polled.records.end());
      if (!polled.reset.empty()) {
        note(ledger_->resets.emplace_back("a consumer of " + id.to_string() +
                                          " loses its position: " + polled.reset));
      }
      if (!polled.went_back) continue;
      loop().mark("failover: consumer went back");
      note(fmt::format("a consumer of {} goes back to {}", id.to_string(),
                       reader.position().value()));
      ledger_->went_back.emplace(id, reader.position());
      std::erase_if(had, [&](const Posting& one) { return one.offset >= reader.position(); });
    }
    co_await idle(600ms);
  }
}

rt::Task<> FailoverClients::consume_with_ours() {
  client::Cluster cluster(loop(), at_address("ours"));
  client::Consumer consumer(cluster,
                            {.out_of_range = client::OutOfRange::kLatest, .read_committed = true});
  for (const base::TopicPartition& id : partitions_) consumer.read_range(id, base::Offset(0), {});
  for (;;) {
    auto polled = co_await consumer.poll(loop().now());
    if (!polled) ledger_->resets.push_back("our own consumer fails: " + polled.error().message);
    std::optional<client::ConsumedBatch> batch = std::move(polled).value_or(std::nullopt);
    for (record::RecordView one; batch && batch->next(one).value_or(false);) {
      ledger_->consumed_by_ours.emplace(base::as_text(one.value.value_or(base::Bytes())));
    }
    if (!batch) co_await idle(400ms);
  }
}

rt::Task<> FailoverClients::watch(client::ClusterOptions mirror) {
  ++busy_;
  client::Cluster cluster(loop(), std::move(mirror));
  Readers readers;
  for (const base::TopicPartition& id : partitions_) readers.emplace_back(cluster, id);
  while (!resting_) {
    for (ValidatingReader& reader : readers) {
      const ValidatingReader::Polled polled = co_await reader.poll();
      std::vector<Posting>& seen = ledger_->seen_at_mirror[reader.partition()];
      seen.insert(seen.end(), polled.records.begin(), polled.records.end());
    }
    co_await idle(600ms);
  }
  co_await cluster.close();
  --busy_;
}

}  // namespace moldau::sim
