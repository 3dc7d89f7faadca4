// ShareCoordinator keeps the keys of one partition of __share_group_state: for each partition of a
// share group its start offset, and what became of the offsets above it. The state changes only
// when a record is replayed. It owns no clock, log, socket or thread. One owner: the loop of the
// partition. Its driver's part is that of a GroupCoordinator. Source: ShareCoordinatorShard.java,
// ShareCoordinatorService.java, ShareCoordinatorOffsetsManager.java (4.4).
//
// Invariants: each call gets exactly one answer, and only when all records so far are committed. A
// start offset falls only by kInitialize. The log from ShareOutput::prune_to on has the last
// committed snapshot of each key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coord/coordinator_core.h"
#include "coord/share_state.h"

namespace moldau::metadata {
class Image;
}  // namespace moldau::metadata

namespace moldau::coord {

// Calls that wait for a commit. More get kCoordinatorNotAvailable.
inline constexpr std::size_t kShareCallsWaitingMax = 10'000;
// Of one key, whose snapshot must fit into a batch of the log. Kafka allows 10,000 locks.
inline constexpr std::size_t kStateBatchesMax = 40'000;
// A key may have so many when the memory is used up: consumers must be able to go on.
inline constexpr std::size_t kStateBatchesAlways = 16;

// share.coordinator.*
struct ShareCoordinatorSettings {
  std::int32_t updates_per_snapshot = 500;
  base::Milliseconds64 write_timeout{5'000};
  base::Milliseconds64 prune_interval{300'000};
  base::Milliseconds64 cold_snapshot_interval{300'000};
};

// The world at the time of a step.
struct ShareMoment {
  Moment time;
  base::Offset committed_end;  // the high watermark: no later append lands below it
  // Of the node's memory for groups: for new keys, and beyond that for those that exist.
  std::size_t bytes_left = SIZE_MAX / 2;
  std::size_t reserve_bytes = 0;
};

struct ShareAnswer {
  Token token = 0;
  ShareStateResult result;
};

struct FreedShareBytes {
  base::PoolOwner owner{};
  std::size_t bytes = 0;
};

struct ShareOutput {
  std::vector<ShareAnswer> answers;
  std::optional<Append> append;
  std::optional<base::Offset> prune_to;  // the records below may be deleted
  std::vector<FreedShareBytes> freed;    // what memory_bytes() has fallen by
  bool lacked_memory = false;
};

class ShareCoordinator {
 public:
  explicit ShareCoordinator(const ShareCoordinatorSettings& settings);
  ShareCoordinator(const ShareCoordinator&) = delete;
  ShareCoordinator& operator=(const ShareCoordinator&) = delete;
  ~ShareCoordinator();

  // Only before activate(). The error names the record.
  [[nodiscard]] std::expected<void, std::string> replay(const LoadedRecord& loaded);
  void activate(const Moment& moment);
  // After activate(). No older than the election: the keys of topics that it lacks are deleted.
  void set_image(std::shared_ptr<const metadata::Image> image, const Moment& moment);
  // Answers everything that waits with kNotCoordinator. All committed state counts as freed.
  [[nodiscard]] ShareOutput resign();

  [[nodiscard]] ShareOutput step(Token token, const ShareStateCall& call,
                                 const ShareMoment& moment);
  // The batch and all before it.
  [[nodiscard]] ShareOutput committed(std::uint64_t batch);
  // The batch was not written, nor will those after it be; `error` is the log's.
  [[nodiscard]] ShareOutput append_refused(std::uint64_t batch, wire::ErrorCode error);
  [[nodiscard]] ShareOutput step(Tick tick, const ShareMoment& moment);
  [[nodiscard]] base::Instant wake_at() const;

  [[nodiscard]] std::size_t key_count() const;
  // Estimated, with the states that are kept to undo appends.
  [[nodiscard]] std::size_t memory_bytes() const;

 private:
  class Keys;
  std::unique_ptr<Keys> keys_;
};

}  // namespace moldau::coord
