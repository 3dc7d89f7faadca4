// ShareStateClient takes requests 83 to 87 to the share coordinator of their key, on this node or
// on another, ours or Kafka's. It creates __share_group_state when that is missing, puts the calls
// that wait for one coordinator into one request for each group, and tries again while the
// coordinator is away. One for each loop: ApiContext::share_states(). Source:
// PersisterStateManager.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/ids.h"
#include "base/time.h"
#include "coord/share_state.h"
#include "rt/task.h"

namespace moldau::broker {

class ApiContext;

// A call that has no result after this ends with the last error that it met.
inline constexpr base::Duration kShareStatePatience = std::chrono::seconds(20);
// Calls of one loop that have not ended. One more gets COORDINATOR_NOT_AVAILABLE at once.
inline constexpr std::size_t kShareStateCallsMax = 100'000;

using coord::SharePartitionKey;
using coord::ShareState;
using coord::ShareStateResult;
using coord::StateBatch;

// The errors are the coordinator's: FENCED_STATE_EPOCH, FENCED_LEADER_EPOCH, INVALID_REQUEST (also
// for a partition that its group has not initialized), UNKNOWN_TOPIC_OR_PARTITION. After
// kShareStatePatience, and when the node stops, they are COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
// or COORDINATOR_LOAD_IN_PROGRESS: a write may then be stored or not.
//
// Two calls for one key that overlap in time may be applied in either order: keep one under way for
// each key, and merge what comes meanwhile into the next. A call counts for the owner of its task's
// bill.
class ShareStateClient {
 public:
  explicit ShareStateClient(ApiContext& shard);
  ~ShareStateClient();

  // Stores the leader epoch, which fences earlier leaders. Gives the state epoch, the start offset
  // and the batches. There may be gaps between them.
  rt::Task<ShareStateResult> read(SharePartitionKey key, base::LeaderEpoch leader_epoch);
  // Ends when the state is committed. A start offset of -1 leaves the stored one. Where a batch
  // overlaps a stored one, the higher delivery count wins, and then the higher state.
  rt::Task<ShareStateResult> write(SharePartitionKey key, ShareState state);
  // Forgets all batches. In the stored state epoch, a start offset of -1 changes nothing. It is not
  // repeated when no response comes.
  rt::Task<ShareStateResult> initialize(SharePartitionKey key, std::int32_t state_epoch,
                                        base::Offset start_offset);
  rt::Task<ShareStateResult> remove(SharePartitionKey key);
  // Gives all but the batches, and fences nobody.
  rt::Task<ShareStateResult> summarize(SharePartitionKey key,
                                       base::Duration patience = kShareStatePatience);

  // For a task that makes such calls and that no request waits for. After stop() it does not run.
  void spawn(rt::Task<> task);
  // Ends all calls, and those that come later at once.
  void stop();
  rt::Task<> join();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace moldau::broker
