// The Workload's reader at followers. It stays at the end of the log, where a follower has records
// that are not committed. The ledger objects when an offset that it saw gets another record.
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "record/batch.h"
#include "record/reader.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/workload.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"
#include "wire/special_values.h"

namespace moldau::sim {
namespace {

constexpr int kFetchesInOneRack = 30;
constexpr base::Duration kRackFetchPause = std::chrono::milliseconds(50);

// Yields the offset after the records.
base::Offset see_fetched(wire::FetchResponse::PartitionData data, base::Offset next,
                         PartitionLedger& log, Problems& problems) {
  if (!data.records) return next;
  record::CodecContexts codecs;
  record::BatchIterator batches(data.records->flatten());
  while (const auto batch = batches.next().value_or(std::nullopt)) {
    const std::string where = " at offset " + std::to_string(next.value());
    if (batch->header().base_offset > next) {
      problems.add(log.name() + ": a consumer in a rack meets a gap" + where);
    }
    auto reader = record::RecordReader::open(*batch, codecs);
    record::RecordView view;
    while (reader && reader->next(view).value_or(false)) {
      const auto name = name_of(base::as_text(view.key.value_or(base::Bytes())));
      if (!name) break;
      log.see(view.offset, *name);
      next = view.offset + 1;
    }
    if (next != batch->header().next_offset()) {
      problems.add(log.name() + ": a consumer in a rack cannot read the batch" + where);
    }
  }
  return next;
}

}  // namespace

rt::Task<> Workload::read_followers(base::Rng rng) {
  client::Cluster cluster(node_->loop(1), patient_client(*world_, "rack reader"));
  const WorkloadTopic& topic = options_.topics.front();
  while (producing_ > 0) {
    const base::PartitionIndex index(
        static_cast<std::int32_t>(rng.between(0, topic.partitions - 1)));
    std::string rack = rack_of_server(rng.below(servers_->brokers()));
    co_await read_in_rack(&cluster, {.topic = topic.name, .partition = index}, std::move(rack));
    co_await rt::sleep_for(cluster.loop(), kRackFetchPause);
  }
  co_await cluster.close();
  --running_;
}

// Ends at the first error: the next call asks the leader again.
rt::Task<> Workload::read_in_rack(client::Cluster* cluster, base::TopicPartition partition,
                                  std::string rack) {
  cluster->mark_stale(partition.topic);
  const auto info = co_await cluster->topic(partition.topic);
  if (!info) co_return;
  const base::BrokerId leader =
      info->partitions.at(static_cast<std::size_t>(partition.partition.value())).leader;
  PartitionLedger& log = ledger(partition.topic, partition.partition);
  base::BrokerId broker = leader;
  base::Offset next = log.acknowledged_end();
  for (int i = 0; i < kFetchesInOneRack && producing_ > 0 && broker != base::kNoBroker; ++i) {
    wire::FetchRequest request{
        .max_wait_ms = base::Milliseconds32(100), .min_bytes = 1, .rack_id = rack};
    request.topics.push_back({.topic = partition.topic});
    request.topics.front().partitions.push_back(
        {.partition = partition.partition, .fetch_offset = next, .partition_max_bytes = 100'000});
    auto response = co_await cluster->call_broker<wire::FetchResponse>(broker, std::move(request),
                                                                       wire::kFetchByNameVersion);
    if (!response || response->responses.empty()) co_return;
    auto& data = response->responses.front().partitions.at(0);
    if (data.error_code != wire::ErrorCode::kNone) co_return;
    if (data.preferred_read_replica != base::kNoBroker) {
      broker = data.preferred_read_replica;
      continue;
    }
    const base::Offset after = see_fetched(std::move(data), next, log, *problems_);
    if (after > next && broker != leader) cluster->loop().mark("read from a follower");
    next = after;
    co_await rt::sleep_for(cluster->loop(), kRackFetchPause);
  }
}

}  // namespace moldau::sim
