// A leader whose log is a copy of another log: it appends batches at their own offsets, and
// truncates what the other log does not have.
#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

rt::Task<> Partition::wait_for_turn(std::uint64_t ticket) {
  while (serving_ticket_ != ticket) co_await turn_.wait();
}

ProduceOutcome Partition::append_copied(std::vector<record::StoredBatch> batches) {
  ProduceOutcome outcome;
  if (!may_append({}, outcome)) return outcome;
  base::Timestamp latest(-1);
  for (record::StoredBatch& batch : batches) {
    batch.header.partition_leader_epoch = core().leader_epoch();
    latest = std::max(latest, batch.header.max_timestamp);
  }
  const auto info = log_->append_as_follower(std::move(batches));
  if (!info) {
    outcome.error = static_cast<wire::ErrorCode>(info.error().code);
    outcome.message = info.error().message;
    append_failed(info.error());
    return outcome;
  }
  policy_->copied(latest);
  apply(core().step(replica::Appended{log_->end_offset()}, now()));
  notify_followers(true);
  return outcome;
}

// It leads again in the same epoch. Its followers find that their logs are longer, and follow.
rt::Task<> Partition::rewind(base::Offset end) {
  const Use use(*this);
  apply(core().stop(wire::ErrorCode::kNotLeaderOrFollower));
  state_.step(Event::kTruncate);
  // After a failure the log is as long as before, and the caller tries again.
  if (co_await cut_tier(end)) static_cast<void>(co_await truncate_log({.end = end}));
  resume_after_change();
}

void Partition::resume_after_change() {
  state_.step(Event::kTruncated);
  deferred_.reset();
  apply(core().step(replica::LogChanged{log_offsets()}, now()));
  const ImagePtr image = replicas_->image();
  if (const metadata::Partition* registration = image->partition(id_)) {
    set_registration(*registration);
  }
}

}  // namespace moldau::broker
