// A fork is a new topic that begins with the records of an existing one, its source. Each log of a
// fork begins as a staged directory beside the source's log. It has hard links to the source's
// closed segments, a copy of what cannot be shared, and markers that abort the transactions that
// were open at the fork's end offset. A staged directory is complete and durable, and has a name
// that neither Moldau nor Apache Kafka opens or deletes at a start. LogStore::open() gives it the
// partition's name once the topic exists.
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

// Describes the new topic, and the offsets [start, end) that it takes from the source.
struct ForkSpec {
  base::TopicName name;
  base::TopicId id;
  base::Offset start{0};
  base::Offset end{0};               // a committed offset; it may lie inside a batch
  base::LeaderEpoch last_epoch{-1};  // the leader epoch of the offset before `end`
  // The timestamp of the abort markers, so that all replicas write the same bytes.
  base::Timestamp abort_time{0};
  bool forced = false;  // fork even if compaction has passed `end`
};

struct ForkProgress {
  std::uint64_t total_bytes = 0;  // an upper bound, which is exact once staging has ended
  std::uint64_t shared_bytes = 0;
  std::uint64_t copied_bytes = 0;
};

struct StagedFork {
  std::string path;
  std::int32_t aborted = 0;          // the number of abort markers after ForkSpec::end
  std::uint32_t aborted_digest = 0;  // a checksum; equal on replicas with equal markers
};

// Builds the staged directory. Call it on the source's loop. Until it returns, the source keeps its
// segments as they are: compaction, retention and DeleteRecords wait. An error leaves no files
// behind.
[[nodiscard]] rt::Task<Result<StagedFork>> stage_fork(Log* source, ForkSpec terms,
                                                      ForkProgress* progress, rt::StopToken token);

// Removes a staged directory durably. A crash never leaves a part of it under that name. Returns
// false if there is no such directory. Any loop.
[[nodiscard]] rt::Task<Result<bool>> remove_staged_fork(rt::Loop* loop, std::string path);

// Reports whether the directory at `path` is a log of the topic `id`. Any loop.
[[nodiscard]] rt::Task<Result<bool>> is_log_of(rt::Loop* loop, std::string path, base::TopicId id);

[[nodiscard]] std::string staged_fork_name(const base::TopicPartition& partition,
                                           const base::TopicId& id);
// Returns nothing if the name is not that of a staged directory.
[[nodiscard]] std::optional<base::TopicIdPartition> parse_staged_fork_name(std::string_view name);

}  // namespace moldau::storage
