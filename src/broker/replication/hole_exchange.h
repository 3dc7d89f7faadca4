// The request by which a replica asks another one, leader or follower, for the records of a hole: a
// range of offsets that its log has lost through damage (storage/holes.h). This header also has the
// response, and the rules for which of its batches may be used. Both messages travel in a tagged
// field of a Fetch without partitions, which Kafka ignores. Pure; any loop.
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
  // The leader epoch that the requester's log has at the end of the hole.
  base::LeaderEpoch epoch{-1};
};

struct HoleResponse {
  // False if the replica cannot read its log now. The other fields are then meaningless.
  bool ready = false;
  // True if the responder's log knows of no lost record.
  bool whole = false;
  // True if the responder is the leader, and has not lost records since its election.
  bool leads = false;
  logstate::EpochEndOffset epoch_end;  // for the request's epoch
  wire::LogEnd end;
  base::Offset log_start{0};
  base::Offset compacted_upto{0};
  base::Offset purged_upto{0};
  // The batches from the requested offset on. Empty if the log has no more.
  base::SharedBytes batches;
};

[[nodiscard]] wire::UnknownTag hole_tag(const HoleRequest& request);
[[nodiscard]] wire::UnknownTag hole_tag(const HoleResponse& response);
[[nodiscard]] std::optional<HoleRequest> hole_request_in(const wire::UnknownTags& tags);
[[nodiscard]] std::optional<HoleResponse> hole_response_in(const wire::UnknownTags& tags);

// What plan_hole() needs to know about the log of the replica that has sent the request.
struct HoleFacts {
  storage::Hole hole;
  // The offset from which records were requested.
  base::Offset from{0};
  // Below this offset, the leader epochs show that both logs have the same history.
  base::Offset agreed_upto{0};
  base::Offset purged_upto{0};
};

enum class HoleVerdict : std::uint8_t {
  kAskOn,
  kDone,  // the other log has nothing more for this hole
  // The other log ends before the hole does, or has diverged from this one there.
  kUncovered,
  // Compaction has removed old tombstones or transaction markers from one of the logs, so mixing
  // the two could bring back a deleted key, or reopen a transaction.
  kPurged,
};

struct HolePlan {
  HoleVerdict verdict = HoleVerdict::kAskOn;
  base::Offset next{0};
  std::vector<storage::Patch> patches;
};

[[nodiscard]] HolePlan plan_hole(const HoleFacts& facts, const HoleResponse& response);

// Shortens `first`, the first fetched batch, to begin at `log_end` if it is a placeholder that
// begins below that offset and ends above it. A placeholder is a control batch that stands for
// records that the leader has lost. The follower thus keeps the records that it has in that range.
void clip_placeholder(record::StoredBatch& first, base::Offset log_end);

}  // namespace moldau::broker
