// One broker's part in taking a cut, a set of end offsets that splits no transaction. The broker
// that coordinates the cut (the taker) requests each step. take_step() may be called on any loop,
// and visits all loops.
#pragma once

#include <cstdint>

#include "apis/api_context.h"
#include "rt/task.h"
#include "wire/step_cut_request.h"
#include "wire/step_cut_response.h"

namespace moldau::cuts {

// The steps of taking a cut, a set of end offsets that splits no transaction, in order. The numbers
// are sent in StepCut requests, and must not change.
enum class Step : std::int8_t {
  // Lists the broker's transaction coordinators, with a stamp that changes when a transaction
  // commits in the cut's topics, or a coordinator moves.
  kLook = 0,
  // Fails if the cut cannot succeed, so that no commit is held back in vain.
  kPrepare = 1,
  // Holds back new commit markers. Responds like kLook, once the markers in flight are written.
  kHold = 2,
  // Returns the partitions' end offsets and the groups' committed offsets.
  kRead = 3,
  // Lets the commit markers that kHold held back be written, and returns which topics transactions
  // have used together. Fails if that hold had already ended.
  kRelease = 4,
};

// The broker that takes a cut (taker.h) retries after these two errors. kMetOtherHold means that a
// commit which this cut waits for is being held back for another cut. kHoldEnded means that
// Step::kHold stopped holding back commits before Step::kRelease, because the cut took too long or
// a transaction coordinator moved.
inline constexpr wire::ErrorCode kMetOtherHold = wire::ErrorCode::kConcurrentTransactions;
inline constexpr wire::ErrorCode kHoldEnded = wire::ErrorCode::kRequestTimedOut;

rt::Task<wire::StepCutResponse> take_step(broker::ApiContext* shard, wire::StepCutRequest request);

}  // namespace moldau::cuts
