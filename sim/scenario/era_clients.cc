#include "sim/scenario/era_clients.h"

#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "client/admin.h"
#include "client/consumer.h"
#include "client/transactional_producer.h"
#include "rt/sleep.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;
using EraDone = client::ClientResult<void>;

constexpr std::size_t kEraValueBytes = 100;
constexpr base::Timestamp kEarliestOnDisk(-4);
constexpr base::Milliseconds32 kEraTransactionTimeout = 4s;
// It outlasts a transaction that its producer has left open.
constexpr base::Duration kEraStallMax = 10s;

template <class Producer>
rt::Task<EraDone> send_each(rt::Loop* loop, Producer* producer, EraLedger* ledger,
                            RecordSet numbers) {
  const std::string value(kEraValueBytes, 'v');
  for (const std::size_t number : numbers) {
    const EraRecord one = ledger->at(number);
    const std::string tag = record_tag(number);
    const record::NewHeader header{.key = "tag", .value = base::as_bytes(tag)};
    record::NewRecord made{
        .timestamp = loop->wall_now(), .key = base::as_bytes(one.key), .headers = {&header, 1}};
    if (!one.tombstone) made.value = base::as_bytes(value);
    CO_TRY(co_await producer->send(base::TopicName(one.topic), made, one.partition, number));
    CO_TRY(co_await producer->flush());
  }
  co_return EraDone();
}

rt::Task<EraDone> send_transaction(rt::Loop* loop, client::TransactionalProducer* producer,
                                   EraLedger* ledger, EraWrite write) {
  CO_TRY(co_await producer->init());
  CO_TRY(co_await send_each(loop, producer, ledger, write.records));
  if (write.before_end) write.before_end();
  co_await rt::sleep_for(*loop, 1ms);
  if (write.end == EraWrite::End::kAbandon) co_return EraDone();
  co_return co_await (write.end == EraWrite::End::kCommit ? producer->commit() : producer->abort());
}

rt::Task<EraDone> poll_to_end(rt::Loop* loop, client::Consumer* consumer, Served* into) {
  base::Instant deadline = loop->now() + kEraStallMax;
  while (!consumer->reached_ends()) {
    if (loop->now() >= deadline) co_return client::fail(client::ClientErrorKind::kTimeout, "stuck");
    auto batch = CO_TRY(co_await consumer->poll(loop->now() + 50ms));
    if (!batch) continue;
    deadline = loop->now() + kEraStallMax;
    for (record::RecordView one; CO_TRY(batch->next(one));) {
      for (const std::size_t number : records_in(base::as_text(one.header_bytes))) {
        into->offsets.emplace(number, one.offset);
      }
    }
  }
  co_return EraDone();
}

// Yields how far it has got.
rt::Task<base::Offset> read_era_range(client::Cluster* cluster, base::TopicPartition partition,
                                      client::OffsetRange range, bool read_committed,
                                      Served* into) {
  client::Consumer consumer(*cluster, {.wait_max = 100ms,
                                       .out_of_range = client::OutOfRange::kEarliest,
                                       .read_committed = read_committed});
  consumer.read_range(partition, range.earliest, range.latest);
  const EraDone done = co_await poll_to_end(&cluster->loop(), &consumer, into);
  const base::Offset reached = consumer.position(partition).value_or(range.earliest);
  co_await consumer.close();
  if (done) co_return range.latest;
  into->obstacle = fmt::format("{}-{} at offset {} of {} to {}: {}", partition.topic.view(),
                               partition.partition.value(), reached.value(), range.earliest.value(),
                               range.latest.value(), done.error().message);
  co_return reached;
}

}  // namespace

rt::Task<EraDone> write_era_records(client::Cluster* cluster, EraLedger* ledger, EraWrite write) {
  const client::ProducerOptions options{.delivery_timeout = kEraStallMax, .request_timeout = 2s};
  const auto delivered = [ledger](const client::Delivery& delivery) {
    ledger->at(delivery.tags.front()).offset = delivery.base_offset.value_or(base::kNoOffset);
  };
  if (write.transactional_id.empty()) {
    client::Producer producer(*cluster, options, delivered);
    const EraDone done = co_await send_each(&cluster->loop(), &producer, ledger, write.records);
    co_await producer.close();
    co_return done;
  }
  client::TransactionalProducer producer(*cluster,
                                         {.id = base::TransactionalId(write.transactional_id),
                                          .timeout = kEraTransactionTimeout,
                                          .version_max = write.version},
                                         options, delivered);
  const EraDone done = co_await send_transaction(&cluster->loop(), &producer, ledger, write);
  co_await producer.close();
  co_return done;
}

rt::Task<EraDone> read_era_records(client::Cluster* cluster, std::string topic, bool read_committed,
                                   Served* into) {
  client::Admin admin(*cluster);
  const client::TopicInfo info = CO_TRY(co_await cluster->topic(base::TopicName(topic)));
  const auto ranges = co_await admin.offsets(info);
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    if (!ranges[i]) {
      into->obstacle = ranges[i].error().message;
      continue;
    }
    const base::TopicPartition id{info.name, base::PartitionIndex(static_cast<std::int32_t>(i))};
    client::OffsetRange range = *ranges[i];
    const base::Offset reached = co_await read_era_range(cluster, id, range, read_committed, into);
    if (reached >= range.latest) continue;
    const auto local = co_await admin.offsets_at(info, kEarliestOnDisk);
    range.earliest = local.at(i).value_or(std::nullopt).value_or(reached);
    if (range.earliest > reached) co_await read_era_range(cluster, id, range, read_committed, into);
  }
  co_return EraDone();
}

}  // namespace moldau::sim
