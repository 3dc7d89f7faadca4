// Truncates a partition's log, and keeps the replica from taking a role meanwhile.
#include <utility>

#include "base/result.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

rt::Task<storage::Result<void>> Partition::truncate_log(Truncation truncation) {
  const base::Offset end = log_->end_offset();
  replicas_->loop().mark("follower truncated");
  if (truncation.everything) {
    LOG_INFO(replicas_->loop().log(), "replication",
             "{topic}-{partition} ends at offset {end} and starts anew at {offset}", topic_,
             id_.partition, end, truncation.end);
    CO_TRY(co_await log_->set_aside(recovery_.keeper.keep_for(truncation)));
    if (truncation.seed != nullptr) co_return co_await remote_->begin_at(truncation.seed.get());
    co_return co_await log_->truncate_fully_and_start_at(truncation.end);
  }
  LOG_INFO(replicas_->loop().log(), "replication",
           "truncating {topic}-{partition} from offset {end} to {offset} to match its leader",
           topic_, id_.partition, end, truncation.end);
  CO_TRY(co_await log_->truncate_to(truncation.end, recovery_.keeper.keep_for(truncation)));
  co_return {};
}

// The replica must not begin to lead in the middle of this, so a registration waits for its end.
rt::Task<storage::Result<void>> Partition::truncate(Truncation truncation) {
  // A leader's responses start truncations, and must not reach an assertion.
  if (state_.truncating()) {
    co_return storage::error(storage::ErrorCode::kKafkaStorageError,
                             "the log is being truncated already");
  }
  const Use use(*this);
  if (!truncation.everything && truncation.end < core().high_watermark() &&
      core().log_start() < core().high_watermark()) {
    LOG_WARN(replicas_->loop().log(), "replication",
             "the leader of {topic}-{partition} lacks the committed offsets from {offset} to "
             "{high_watermark}, as after an unclean election; this replica drops them too",
             topic_, id_.partition, truncation.end, core().high_watermark());
  }
  state_.step(Event::kTruncate);
  if (remote_ != nullptr) remote_->role_changed();  // It has to catch up again.
  const storage::Result<void> truncated = co_await truncate_log(truncation);
  state_.step(Event::kTruncated);
  apply(core().step(replica::LogChanged{log_offsets()}, now()));
  if (const auto registration = std::exchange(deferred_, nullptr)) set_registration(*registration);
  co_return truncated;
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
