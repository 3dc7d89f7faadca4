#include "sim/scenario/served_topic.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "base/result.h"
#include "client/admin.h"
#include "client/consumer.h"
#include "sim/scenario/patient_client.h"

namespace moldau::sim {
namespace {

ReplicaLog& log_in(ServedTopic& served, const base::TopicPartition& partition) {
  return served.at(static_cast<std::size_t>(partition.partition.value()));
}

client::ClientResult<void> add_served(client::ConsumedBatch& batch, ReplicaLog& log) {
  log.checksums[batch.header().base_offset] = batch.header().crc;
  for (record::RecordView one; TRY(batch.next(one));) {
    LoggedRecord& logged = log.records.emplace_back();
    logged.offset = one.offset;
    logged.key = base::as_text(one.key.value_or(base::Bytes()));
    if (one.value) logged.value = base::as_text(*one.value);
  }
  return {};
}

rt::Task<client::ClientResult<ServedTopic>> poll_served(rt::Loop* loop, client::Consumer* consumer,
                                                        base::TopicName topic) {
  CO_TRY(co_await consumer->assign(topic, {}, {}));
  ServedTopic served(consumer->assignment().size());
  const base::Instant end = loop->now() + kReadingLimit;
  while (!consumer->reached_ends()) {
    if (loop->now() >= end)
      co_return client::fail(client::ClientErrorKind::kTimeout, "it does not reach the end");
    auto batch = CO_TRY(co_await consumer->poll(loop->now() + std::chrono::milliseconds(200)));
    if (batch) CO_TRY(add_served(*batch, log_in(served, batch->partition())));
  }
  for (const base::TopicPartition& partition : consumer->assignment()) {
    log_in(served, partition).end = consumer->position(partition).value_or(base::Offset(0));
  }
  co_return served;
}

}  // namespace

rt::Task<client::ClientResult<ServedTopic>> read_served(client::Cluster* cluster, std::string topic,
                                                        bool read_committed) {
  const base::TopicName name(std::move(topic));
  client::Consumer consumer(*cluster, {.wait_max = std::chrono::milliseconds(100),
                                       .out_of_range = client::OutOfRange::kEarliest,
                                       .read_committed = read_committed});
  auto polled = co_await poll_served(&cluster->loop(), &consumer, name);
  co_await consumer.close();
  ServedTopic served = CO_TRY(std::move(polled));
  // Asked last, because retention may have overtaken the consumer.
  client::Admin admin(*cluster);
  auto ranges = co_await admin.offsets(CO_TRY(co_await cluster->topic(name)));
  for (std::size_t i = 0; i < std::min(served.size(), ranges.size()); ++i) {
    served[i].start = CO_TRY(std::move(ranges[i])).earliest;
  }
  co_return served;
}

}  // namespace moldau::sim
