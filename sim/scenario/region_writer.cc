#include "sim/scenario/region_writer.h"

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "client/producer.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {

rt::Task<> write_records(rt::Loop* loop, client::ClusterOptions options, RegionWriter* writer,
                         std::size_t number, base::Rng rng) {
  client::Cluster own(*loop, std::move(options));
  std::vector<std::string> values;
  client::Producer producer(
      own,
      {.compression = {.codec = one_of(rng, {record::Codec::kNone, record::Codec::kLz4})},
       .delivery_timeout = writer->may_meet_fence ? std::chrono::seconds(10) : kPatience,
       .request_timeout = std::chrono::seconds(1)},
      [&](const client::Delivery& delivery) {
        if (!delivery.base_offset) return;
        for (const client::DeliveryTag tag : delivery.tags)
          writer->acknowledged.insert(values[tag]);
      });
  const base::TopicName topic(writer->topic);
  while (!writer->stopping) {
    for (std::uint64_t left = 1 + rng.below(4); left > 0; --left) {
      values.push_back(fmt::format("{}:{}:{}", writer->topic, number, writer->sent));
      const std::string value = values.back();
      const std::string key = "key" + std::to_string(rng.below(writer->keys + 1));
      record::NewRecord one{.timestamp = loop->wall_now(), .value = base::as_bytes(value)};
      if (writer->keys > 0) one.key = base::as_bytes(key);
      if (writer->keys > 0 && rng.chance(1, 3)) one.value.reset();
      std::optional<base::PartitionIndex> partition;
      if (writer->partitions > 0)
        partition.emplace(static_cast<std::int32_t>(rng.below(writer->partitions)));
      static_cast<void>(co_await producer.send(topic, one, partition, writer->sent++));
    }
    static_cast<void>(co_await producer.flush());
    co_await rt::sleep_for(*loop, up_to(rng, std::chrono::milliseconds(300)));
  }
  co_await producer.close();
  co_await own.close();
  writer->running = false;
}

}  // namespace moldau::sim
