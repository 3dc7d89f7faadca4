#include "coord/internal/share_state_rules.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"
#include "coord/share_coordinator.h"

namespace moldau::coord {
namespace {

using ShareCallKind = ShareStateCall::Kind;

ShareStateResult share_error(wire::ErrorCode error, std::string message) {
  return {.error = error, .message = std::move(message), .state = {}};
}

// Empty when it is well-formed.
std::string_view malformed_share_call(const ShareStateCall& call, bool has_state) {
  const bool writes = call.kind == ShareCallKind::kWrite;
  const bool by_leader = writes || call.kind == ShareCallKind::kRead;
  if (call.key.partition.value() < 0) return "The partition id cannot be a negative number.";
  if (by_leader && call.state.leader_epoch.value() < 0) {
    return "The leader epoch cannot be a negative number.";
  }
  if ((writes || call.kind == ShareCallKind::kInitialize) && call.state.state_epoch < 0) {
    return "The state epoch cannot be a negative number.";
  }
  if (by_leader && !has_state) {
    return writes ? "Write operation on uninitialized share partition not allowed."
                  : "Read operation on uninitialized share partition not allowed.";
  }
  if (call.state.batches.size() > kStateBatchesMax) return "The write has too many state batches.";
  if (!std::ranges::all_of(call.state.batches, &StateBatch::is_range)) {
    return "A state batch ends before it begins, or has a negative offset.";
  }
  return {};
}

ShareStateResult check_share_call(const ShareStateCall& call, const StoredShareState* stored,
                                  const metadata::Image& image) {
  if (const std::string_view why = malformed_share_call(call, stored != nullptr); !why.empty()) {
    return share_error(wire::ErrorCode::kInvalidRequest, std::string(why));
  }
  const bool writes = call.kind == ShareCallKind::kWrite;
  if (stored != nullptr) {
    if ((writes || call.kind == ShareCallKind::kRead) &&
        call.state.leader_epoch < stored->leader_fence) {
      return share_error(wire::ErrorCode::kFencedLeaderEpoch,
                         "The leader epoch in the request is older than the epoch on the broker.");
    }
    // A leader has its epoch from a read. A higher one is of a deleted group of the same name.
    const std::int32_t epoch = stored->state.state_epoch;
    if ((writes && call.state.state_epoch != epoch) ||
        (call.kind == ShareCallKind::kInitialize && call.state.state_epoch < epoch)) {
      return share_error(
          wire::ErrorCode::kFencedStateEpoch,
          "The coordinator rejected the request because the state epoch did not match.");
    }
  }
  if (image.partition(call.key.place()) != nullptr) return {};
  return share_error(wire::ErrorCode::kUnknownTopicOrPartition,
                     "This server does not host this topic-partition.");
}

ShareStateRecord next_snapshot(const SharePartitionKey& key, const StoredShareState* stored,
                               ShareState state, base::Timestamp now) {
  const bool first = stored == nullptr || stored->snapshot_epoch == INT32_MAX;
  return {.kind = ShareStateRecord::Kind::kSnapshot,
          .key = key,
          .state = std::move(state),
          .snapshot_epoch = first ? 0 : stored->snapshot_epoch + 1,
          .created = now,
          .written = now};
}

std::optional<ShareStateRecord> initial_record(const ShareStateCall& call,
                                               const StoredShareState* stored,
                                               base::Timestamp now) {
  const bool chosen = call.state.start_offset != base::kNoOffset;
  // A repeat that comes late must not make consumers begin anew, perhaps at the log's end.
  if (stored != nullptr && !chosen && stored->state.state_epoch == call.state.state_epoch) {
    return std::nullopt;
  }
  return next_snapshot(call.key, stored,
                       {.state_epoch = call.state.state_epoch,
                        .leader_epoch = base::LeaderEpoch(0),
                        .start_offset = call.state.start_offset,
                        .delivery_complete_count = chosen ? 0 : -1,  // with -1 there is no lag
                        .batches = {}},
                       now);
}

// Of a read or a write.
ShareStateRecord leaders_record(const ShareStateCall& call, const StoredShareState& stored,
                                bool as_snapshot, base::Timestamp now) {
  const ShareState& before = stored.state;
  const bool reads = call.kind == ShareCallKind::kRead;
  const ShareState& told = reads ? before : call.state;
  ShareState next{.state_epoch = before.state_epoch,
                  .leader_epoch = reads ? call.state.leader_epoch : before.leader_epoch,
                  .start_offset = std::max(told.start_offset, before.start_offset),
                  .delivery_complete_count = before.delivery_complete_count,
                  .batches = call.state.batches};
  // The count is of the offsets above the start that came with it.
  if (told.start_offset > before.start_offset ||
      (told.start_offset == before.start_offset &&
       told.delivery_complete_count > before.delivery_complete_count)) {
    next.delivery_complete_count = told.delivery_complete_count;
  }
  if (as_snapshot) {
    next.batches.insert(next.batches.end(), before.batches.begin(), before.batches.end());
  }
  next.batches = combine_batches(next.batches, next.start_offset);
  if (as_snapshot) return next_snapshot(call.key, &stored, std::move(next), now);
  return {.kind = ShareStateRecord::Kind::kUpdate,
          .key = call.key,
          .state = std::move(next),
          .snapshot_epoch = stored.snapshot_epoch};
}

}  // namespace

ShareDecision decide_share_call(const ShareStateCall& call, const StoredShareState* stored,
                                const metadata::Image& image, std::int32_t updates_per_snapshot,
                                base::Timestamp now) {
  ShareDecision decision{.result = check_share_call(call, stored, image), .record = {}};
  if (decision.result.error != wire::ErrorCode::kNone) return decision;
  ShareState& told = decision.result.state;
  switch (call.kind) {
    case ShareCallKind::kInitialize:
      decision.record = initial_record(call, stored, now);
      break;
    // A read writes also in a known leader epoch: its commit shows that no other coordinator has
    // taken newer acknowledgements.
    case ShareCallKind::kRead:
    case ShareCallKind::kWrite:
      ASSERT(stored != nullptr);
      if (call.kind == ShareCallKind::kRead) told = stored->state;
      decision.record = leaders_record(call, *stored, stored->updates >= updates_per_snapshot, now);
      break;
    case ShareCallKind::kDelete:
      if (stored == nullptr) break;
      decision.record = {.kind = ShareStateRecord::Kind::kTombstone, .key = call.key, .state = {}};
      break;
    case ShareCallKind::kSummarize:
      told.leader_epoch = base::LeaderEpoch(0);
      if (stored != nullptr) told = stored->state;
      told.batches.clear();
      break;
  }
  return decision;
}

ShareStateRecord repeated_snapshot(const SharePartitionKey& key, const StoredShareState& stored,
                                   base::Timestamp now) {
  ShareStateRecord record = next_snapshot(key, &stored, stored.state, now);
  record.created = stored.created;
  return record;
}

}  // namespace moldau::coord
