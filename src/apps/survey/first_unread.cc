// Finds first unread records by fetching them.
#include "survey/first_unread.h"

#include <algorithm>

#include "client/consumer.h"

namespace moldau::survey {
namespace {

// For each of the two looks; what has not come by then is left out.
constexpr auto kUnreadLookTime = std::chrono::seconds(3);
// Markers end a look without a batch, so nothing else would end the wait.
constexpr auto kUnreadPollTime = std::chrono::milliseconds(10);
// One batch is enough, unless it is a marker or aborted.
constexpr std::int32_t kUnreadFetchBytes = 16 << 10;

rt::Task<client::ClientResult<void>> read_first_unread(rt::Loop* loop, client::Consumer* consumer,
                                                       UnreadByPartition* unread) {
  for (const auto& [id, first] : *unread) {
    if (first.time) continue;
    CO_TRY(co_await consumer->assign(
        id.topic, {id.partition},
        {.kind = client::StartAt::Kind::kOffset, .value = first.offset.value()}));
    if (consumer->reached_end(id)) consumer->read_no_further(id);
  }
  const base::Instant deadline = loop->now() + kUnreadLookTime;
  while (!consumer->reached_ends() && loop->now() < deadline) {
    auto batch = CO_TRY(co_await consumer->poll(loop->now() + kUnreadPollTime));
    record::RecordView record;
    if (!batch || !CO_TRY(batch->next(record))) continue;
    unread->at(batch->partition()) = {.offset = record.offset, .time = record.timestamp};
    consumer->read_no_further(batch->partition());
  }
  for (auto& [id, first] : *unread) {
    if (!first.time) first.offset = consumer->position(id).value_or(first.offset);
  }
  co_return {};
}

rt::Task<client::ClientResult<void>> look_for_unread(client::Cluster* cluster, bool read_committed,
                                                     UnreadByPartition* unread) {
  client::Consumer consumer(*cluster, {.wait_max = kUnreadPollTime,
                                       .partition_bytes_max = kUnreadFetchBytes,
                                       .out_of_range = client::OutOfRange::kEarliest,
                                       .read_committed = read_committed});
  auto read = co_await read_first_unread(&cluster->loop(), &consumer, unread);
  co_await consumer.close();
  co_return read;
}

}  // namespace

rt::Task<client::ClientResult<void>> find_first_unread(client::Cluster* cluster,
                                                       UnreadByPartition* unread) {
  CO_TRY(co_await look_for_unread(cluster, true, unread));
  // Records from the last stable offset on are still to be read.
  co_return co_await look_for_unread(cluster, false, unread);
}

}  // namespace moldau::survey
