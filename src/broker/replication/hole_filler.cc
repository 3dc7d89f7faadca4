#include "replication/hole_filler.h"

#include <algorithm>
#include <utility>

#include "replication/partition.h"
#include "replication/replica_manager.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kHoleReadBytes = std::size_t{1} << 20;

wire::LogEnd end_of_records(const storage::Log& log) {
  if (log.end_offset() == log.log_start_offset()) return {.offset = log.end_offset()};
  return {.last_epoch = log.epoch_for_offset(log.end_offset() - 1).value_or(base::kNoLeaderEpoch),
          .offset = log.end_offset()};
}

bool has_records(const std::vector<storage::Patch>& patches) {
  return std::ranges::any_of(patches, [](const auto& patch) { return !patch.batches.empty(); });
}

}  // namespace

HoleFiller::HoleFiller(ReplicaManager& replicas, Partition& partition, base::BrokerId other,
                       Mode mode)
    : replicas_(&replicas),
      partition_(&partition),
      log_(partition.log()),
      other_(other),
      mode_(mode) {}

rt::Task<FillOutcome> HoleFiller::run(std::vector<storage::Hole> holes) {
  // The response still tells where the other log ends.
  if (holes.empty()) static_cast<void>(co_await ask(log_->end_offset(), log_->end_offset()));
  for (const storage::Hole& hole : holes) {
    if (!co_await ask_for(hole)) break;
  }
  static_cast<void>(co_await write_patches());
  if (std::exchange(has_turn_, false)) replicas_->filling_turn().release(1);
  co_return outcome_;
}

rt::Task<std::optional<HoleResponse>> HoleFiller::ask(base::Offset from, base::Offset upto) {
  // The batch behind a hole tells its history best: a placeholder has only the first of its epochs.
  const auto epoch = log_->epoch_for_offset(std::min(upto, log_->end_offset() - 1));
  auto response = co_await ask_replica(
      replicas_, other_,
      {.partition = partition_->id(), .from = from, .epoch = epoch.value_or(base::kNoLeaderEpoch)});
  if (!response || !partition_->live()) {
    outcome_.kind = response ? FillOutcome::Kind::kNoResponse : response.error();
    co_return std::nullopt;
  }
  outcome_.log_start = response->log_start;
  outcome_.leads = outcome_.leads && response->leads;
  outcome_.has_more = outcome_.has_more || response->end > end_of_records(*log_);
  compacted_upto_ = std::max(compacted_upto_, response->compacted_upto);
  co_return std::move(*response);
}

// Two logs that have an epoch in common agree up to where the first of them leaves it.
base::Offset HoleFiller::agreed_upto(const HoleResponse& response) const {
  const logstate::EpochEndOffset own = log_->end_offset_for_epoch(response.epoch_end.epoch);
  if (own.epoch != response.epoch_end.epoch) return base::Offset(0);
  return std::min(own.end_offset, response.epoch_end.end_offset);
}

void HoleFiller::cut_at(base::Offset offset) {
  outcome_.copy_from = std::min(outcome_.copy_from.value_or(offset), offset);
}

rt::Task<bool> HoleFiller::ask_for(storage::Hole hole) {
  for (base::Offset from = hole.from;;) {
    const std::optional<HoleResponse> response = co_await ask(from, hole.upto);
    if (!response) co_return false;
    HolePlan plan = plan_hole({.hole = hole,
                               .from = from,
                               .agreed_upto = agreed_upto(*response),
                               .purged_upto = log_->compaction_marks().purged_upto},
                              *response);
    const bool found = has_records(plan.patches);
    outcome_.found = outcome_.found || found;
    if (mode_ == Mode::kLook && found) co_return false;
    // Nothing intact lies behind the hole, and fetching is faster than filling.
    if (mode_ == Mode::kFromLeader && found && hole.upto == log_->end_offset()) {
      cut_at(hole.from);
      co_return false;
    }
    if (mode_ != Mode::kLook && !plan.patches.empty()) {
      patch_bytes_ += response->batches.size();
      std::ranges::move(plan.patches, std::back_inserter(patches_));
    }
    if (patch_bytes_ > 2 * kHoleReadBytes && !has_turn_) {
      has_turn_ = co_await replicas_->filling_turn().acquire(1);
    }
    if (patch_bytes_ >= kPatchBytesMax && !co_await write_patches()) co_return false;
    from = plan.next;
    if (plan.verdict == HoleVerdict::kAskOn) continue;
    if (plan.verdict == HoleVerdict::kDone) co_return true;
    // This log has committed records that the leader lacks, so it has a claim to make first.
    const base::Offset shared_upto = response->epoch_end.end_offset;
    if (mode_ == Mode::kFromLeader && plan.verdict == HoleVerdict::kUncovered &&
        shared_upto != base::kNoOffset &&
        shared_upto < std::min(hole.upto, log_->high_watermark())) {
      co_return false;
    }
    // After a purge the leader's log can only be copied as a whole.
    const bool purged = plan.verdict == HoleVerdict::kPurged;
    outcome_.has_more = outcome_.has_more || purged;
    cut_at(purged ? log_->local_log_start_offset() : hole.from);
    co_return mode_ != Mode::kFromLeader;
  }
}

rt::Task<bool> HoleFiller::write_patches() {
  if (patches_.empty()) co_return true;
  const base::Offset from = patches_.front().from;
  const base::Offset last = patches_.back().upto - 1;
  patch_bytes_ = 0;
  const auto filled = co_await log_->fill(std::exchange(patches_, {}), compacted_upto_);
  if (filled) {
    LOG_INFO(replicas_->loop().log(), "replication",
             "{topic}-{partition} has got lost records between the offsets {first_offset} and "
             "{last_offset} back from broker {broker}",
             partition_->topic(), partition_->id().partition, from, last, other_);
    co_return true;
  }
  LOG_WARN(replicas_->loop().log(), "replication",
           "{topic}-{partition} cannot take its lost records from broker {broker}: {error}",
           partition_->topic(), partition_->id().partition, other_, filled.error().message);
  outcome_.has_more = true;
  if (filled.error().code == storage::ErrorCode::kRecordListTooLarge) {
    cut_at(from);
  } else {
    outcome_.kind = FillOutcome::Kind::kFailed;
  }
  co_return false;
}

rt::Task<std::expected<HoleResponse, FillOutcome::Kind>> ask_replica(ReplicaManager* replicas,
                                                                     base::BrokerId other,
                                                                     HoleRequest asked) {
  wire::FetchRequest request;
  request.replica_state.replica_id = replicas->node_id();
  request.unknown_tags.push_back(hole_tag(asked));
  const auto fetched =
      co_await replicas->brokers().call<wire::FetchResponse>(other, std::move(request));
  if (!fetched) co_return std::unexpected(FillOutcome::Kind::kNoResponse);
  std::optional<HoleResponse> response = hole_response_in(fetched->unknown_tags);
  if (!response) co_return std::unexpected(FillOutcome::Kind::kUnsupported);
  if (!response->ready) co_return std::unexpected(FillOutcome::Kind::kNoResponse);
  co_return std::move(*response);
}

rt::Task<HoleResponse> read_for_hole(ReplicaManager* replicas, HoleRequest request) {
  Partition* partition = replicas->partitions().find_awake(request.partition);
  if (partition == nullptr || partition->opening() || !partition->live()) co_return HoleResponse();
  const Partition::Use use(*partition);
  storage::Log& log = *partition->log();
  if (!co_await log.prepare()) co_return HoleResponse();
  // A removed file that is still open can be read, and is no copy to rely on.
  co_await log.notice_removed_segments();
  const std::uint64_t past = log.past_changes();
  HoleResponse response{.ready = true,
                        .epoch_end = log.end_offset_for_epoch(request.epoch),
                        .end = end_of_records(log),
                        .log_start = log.log_start_offset()};
  const base::Offset from = std::max(request.from, response.log_start);
  if (from < response.end.offset) {
    const auto read =
        co_await log.read({.from = from, .upto = response.end.offset, .bytes_max = kHoleReadBytes});
    if (!read || past != log.past_changes()) co_return HoleResponse();
    response.batches = read->batches.flatten();
  }
  // The read may have found damage, and compaction may have gone on.
  response.whole = !log.is_damaged() && partition->recovery().keeper.missing_start().empty();
  response.leads = partition->is_leader() && !log.lost_from();
  response.compacted_upto = log.compaction_marks().compacted_upto;
  response.purged_upto = log.compaction_marks().purged_upto;
  co_return response;
}

}  // namespace moldau::broker
