// A fork's log begins as a staged directory beside its source: the source's closed segments by hard
// link, a copy of what cannot be shared, and markers that abort the transactions that were open at
// the end. A staged directory is whole and durable, and has a name that no start opens or deletes,
// ours or Apache Kafka's. LogStore::open() gives it the partition's name once the topic exists.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "storage/error.h"

namespace moldau::storage {

class Log;

struct ForkTerms {
  base::TopicName name;
  base::TopicId id;
  base::Offset start{0};
  base::Offset end{0};               // committed; it may lie inside a batch
  base::LeaderEpoch last_epoch{-1};  // of the offset before it
  base::Timestamp abort_time{0};     // for the markers: all replicas write the same bytes
  bool forced = false;               // although compaction has passed `end`
};

struct ForkProgress {
  std::uint64_t total_bytes = 0;  // at most; exact at the end
  std::uint64_t shared_bytes = 0;
  std::uint64_t copied_bytes = 0;
};

struct StagedFork {
  std::string path;
  std::int32_t aborted = 0;          // markers behind the terms' end
  std::uint32_t aborted_digest = 0;  // equal on replicas with equal markers
};

// On the source's loop. Until it returns, the source keeps its segments as they are: compaction,
// retention and DeleteRecords wait. An error leaves nothing behind.
[[nodiscard]] rt::Task<Result<StagedFork>> stage_fork(Log* source, ForkTerms terms,
                                                      ForkProgress* progress, rt::StopToken token);

// Durably, and never a part of it. False when there is no such directory. Any loop.
[[nodiscard]] rt::Task<Result<bool>> remove_staged_fork(rt::Loop* loop, std::string path);

// Whether that directory is a log of the topic. Any loop.
[[nodiscard]] rt::Task<Result<bool>> is_log_of(rt::Loop* loop, std::string path, base::TopicId id);

[[nodiscard]] std::string staged_fork_name(const base::TopicPartition& partition,
                                           const base::TopicId& id);
// Nothing when the name is not that of a staged directory.
[[nodiscard]] std::optional<base::TopicIdPartition> parse_staged_fork_name(std::string_view name);

}  // namespace moldau::storage
