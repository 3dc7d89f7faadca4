#include "links/resuming.h"

namespace moldau::links {
namespace {

bool loss_stands(const Stop& stop, const BatchFingerprint& last, const SourcePartitionInfo& shown) {
  // After a second restore a rejoin at the stored offset would pass over new records.
  const bool lost_more = shown.end < stop.from.end ||
                         (shown.epoch_end >= base::Offset(0) && shown.epoch_end < stop.from.end);
  // What a leader of an older epoch has shown is searched again at a newer one.
  return !lost_more && (stop.kind == StopKind::kLost || shown.leader_epoch < last.epoch);
}

}  // namespace

ResumeStep next_step(const ResumeFacts& facts) {
  using enum ResumeStep;
  const SourcePartitionInfo& shown = facts.shown;
  if (facts.owed_from > facts.last.end) return kBeginAgain;
  if (shown.start < base::Offset(0) || shown.end < base::Offset(0)) return kWait;
  const Continuity found = judge_continuity(facts.last, shown);
  const Stop* loss = facts.stop && is_loss(facts.stop->kind) ? &*facts.stop : nullptr;
  if (found == Continuity::kUnknown) return kWait;
  if (found == Continuity::kSameBatch) return kFetch;
  if (found == Continuity::kGap) return loss == nullptr ? kJudgeGap : kStayStopped;
  if (found == Continuity::kLost) {
    return loss != nullptr && loss_stands(*loss, facts.last, shown) ? kStayStopped : kFindLoss;
  }
  // A restore can repeat a leader epoch, so the epoch decides only when no batch speaks against it.
  const bool has_remains = shown.batch && shown.start < facts.last.end;
  return facts.uncompared && has_remains && !facts.stop ? kCompareRemains : kFetch;
}

}  // namespace moldau::links
