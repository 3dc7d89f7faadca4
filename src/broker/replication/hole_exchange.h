// How a replica asks another one for the records of a hole (storage/holes.h), whatever their roles,
// and what it may take of the response. Both travel in a tagged field of a Fetch without
// partitions, which Kafka and older releases pass over. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"
#include "storage/holes.h"
#include "wire/log_end.h"
#include "wire/unknown_tag.h"

namespace moldau::broker {

struct HoleRequest {
  base::TopicIdPartition partition;
  base::Offset from{0};
  base::LeaderEpoch epoch{-1};  // of the asking log at the hole's end
};

struct HoleResponse {
  bool ready = false;  // otherwise the rest says nothing
  bool whole = false;  // the log knows of no lost record; older releases never say so
  bool leads = false;  // and has not lost records since its election
  logstate::EpochEndOffset epoch_end;  // for the request's epoch
  wire::LogEnd end;
  base::Offset log_start{0};
  base::Offset compacted_upto{0};
  base::Offset purged_upto{0};
  base::SharedBytes batches;  // from the request's offset on; none: the log has no more
};

[[nodiscard]] wire::UnknownTag hole_tag(const HoleRequest& request);
[[nodiscard]] wire::UnknownTag hole_tag(const HoleResponse& response);
[[nodiscard]] std::optional<HoleRequest> hole_request_in(const wire::UnknownTags& tags);
[[nodiscard]] std::optional<HoleResponse> hole_response_in(const wire::UnknownTags& tags);

// The asking log.
struct HoleFacts {
  storage::Hole hole;
  base::Offset from{0};         // of the request
  base::Offset agreed_upto{0};  // both logs have the same history below
  base::Offset purged_upto{0};
};

enum class HoleVerdict : std::uint8_t {
  kAskOn,
  kDone,       // the other log has nothing more for this hole
  kUncovered,  // it ends before the hole does, or has another history there
  kPurged,     // a mix of the two logs could bring back a deleted key, or reopen a transaction
};

struct HolePlan {
  HoleVerdict verdict = HoleVerdict::kAskOn;
  base::Offset next{0};
  std::vector<storage::Patch> patches;
};

[[nodiscard]] HolePlan plan_hole(const HoleFacts& facts, const HoleResponse& response);

// A leader's placeholder may begin below the follower's end. The follower keeps the records that it
// has there, and takes the placeholder only for the rest.
void clip_placeholder(record::StoredBatch& first, base::Offset log_end);

}  // namespace moldau::broker
