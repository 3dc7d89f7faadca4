// What one broker does for the taker of a cut, on all its loops. Called on any loop.
#pragma once

#include <cstdint>

#include "apis/api_context.h"
#include "rt/task.h"
#include "wire/step_cut_request.h"
#include "wire/step_cut_response.h"

namespace moldau::cuts {

// The numbers are frozen.
enum class Step : std::int8_t {
  kLook = 0,     // the transaction coordinators and their stamp
  kPrepare = 1,  // fails where a hold would be in vain
  kHold = 2,     // as kLook, once the markers under way are written
  kRead = 3,     // the partitions' ends, and the groups
  kRelease = 4,  // the ties; fails unless the hold has lasted
};

// Two errors tell the taker what to do next.
inline constexpr wire::ErrorCode kMetOtherHold = wire::ErrorCode::kConcurrentTransactions;
inline constexpr wire::ErrorCode kHoldEnded = wire::ErrorCode::kRequestTimedOut;

rt::Task<wire::StepCutResponse> take_step(broker::ApiContext* shard, wire::StepCutRequest request);

}  // namespace moldau::cuts
