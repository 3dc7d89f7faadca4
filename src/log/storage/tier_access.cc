#include "storage/tier_access.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "logstate/producer_snapshot.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/log_reader.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"

namespace moldau::storage {
namespace {

rt::Task<Result<void>> plant_seed(internal::LogState* log, Seed seed) {
  const auto entries = logstate::decode_producer_snapshot(seed.producers.span());
  if (!entries) co_return error(ErrorCode::kCorruptMessage, entries.error());
  co_await log->gate.enter();
  const internal::Gate::Pass pass(log->gate);
  if (log->closing() || log->end != seed.offset) {
    co_return error(ErrorCode::kKafkaStorageError, log->path + " is being changed or closed");
  }
  log->producer_state().load(*entries, seed.offset);
  for (const logstate::EpochEntry& entry : seed.epochs) {
    if (entry.start_offset < seed.offset) log->epochs.assign(entry.epoch, entry.start_offset);
  }
  ++log->epochs_version;
  std::vector<rt::FileRef> to_sync;
  CO_TRY(co_await internal::write_producer_snapshot(*log, seed.offset, seed.producers, to_sync));
  co_return co_await internal::sync_log(*log, std::move(to_sync));
}

}  // namespace

void TierAccess::attach(std::shared_ptr<RemotePart> remote) const {
  internal::tier_of(*log_->state_).remote = std::move(remote);
}

std::shared_ptr<RemotePart> TierAccess::remote() const {
  return log_->state_->tier == nullptr ? nullptr : log_->state_->tier->remote;
}

Standing TierAccess::standing() const { return log_->state_->tier->note.standing; }
bool TierAccess::relies_on_store() const { return log_->state_->tier->note.relies_on_store; }
TierBasis TierAccess::basis(const Log& log) { return log.state_->tier->basis; }
bool TierAccess::is_saved() const { return log_->state_->tier->saved; }
bool TierAccess::is_loaded() const { return log_->state_->prepared; }

rt::Task<Result<void>> TierAccess::save(Standing standing) const {
  co_return co_await internal::change_tier_note(log_->state_.get(), {.standing = standing});
}

rt::Task<Result<void>> TierAccess::load() const {
  internal::LogState& log = *log_->state_;
  if (const Error* offline = log.outage().cause()) co_return std::unexpected(*offline);
  if (!log.prepared) log.tier->lent = true;
  co_return co_await log_->load_unless_prepared();
}

void TierAccess::release() const {
  internal::LogState& log = *log_->state_;
  if (!log.tier->lent) return;
  const internal::UseOfLog use(log);
  log_->let_go();
  if (!log.prepared || log.wanted) log.tier->lent = false;
}

rt::Task<Result<ReadResult>> TierAccess::read(ReadRequest request) const {
  CO_TRY(co_await load());
  internal::LogState& log = *log_->state_;
  const internal::UseOfLog use(log);
  co_return log.outage().checked(co_await internal::read_from_disk(log, request));
}

rt::Task<Result<std::vector<logstate::AbortedTxn>>> TierAccess::aborted(OffsetRange range) const {
  CO_TRY(co_await load());
  internal::LogState& log = *log_->state_;
  const internal::UseOfLog use(log);
  internal::Mending mending(log);
  for (;;) {
    auto found = log.outage().checked(co_await internal::aborted_txns(log, range.from, range.upto));
    if (found || !co_await mending.helps(found.error().code)) co_return found;
  }
}

std::vector<base::Offset> TierAccess::segment_bases() const {
  std::vector<base::Offset> bases;
  for (const auto& segment : log_->state_->segments) bases.push_back(segment->base_offset);
  return bases;
}

TierAccess::Size TierAccess::size_from(base::Offset offset) const {
  const internal::LogState& log = *log_->state_;
  Size size;
  base::Offset end = log.end;
  for (auto at = log.segments.rbegin(); at != log.segments.rend() && end > offset; ++at) {
    const internal::Segment& segment = **at;
    if (segment.base_offset >= offset) {
      size.at_least += segment.size;
      size.about += segment.size;
    } else {
      const auto part =
          static_cast<double>(end - offset) / static_cast<double>(end - segment.base_offset);
      size.about += static_cast<std::uint64_t>(part * static_cast<double>(segment.size));
    }
    end = segment.base_offset;
  }
  return size;
}

rt::Task<Result<base::Offset>> TierAccess::locally_expired() const {
  const internal::LogState* before = log_->state_.get();
  const bool applies = internal::is_offloaded(*before) && !before->options->cleanup_compact &&
                       !before->options->tier_copy_disabled && !before->failed();
  if (!applies || (!before->prepared && !log_->may_have_expired())) co_return before->log_start;
  CO_TRY(co_await load());
  internal::LogState& log = *log_->state_;
  const internal::UseOfLog use(log);
  if (log.segments.empty()) co_return log.log_start;
  internal::Mending mending(log);
  for (;;) {
    auto expired = log.outage().checked(co_await log_->find_expired());
    if (expired || !co_await mending.helps(expired.error().code)) co_return expired;
  }
}

rt::Task<Result<void>> TierAccess::offload(base::Offset offset, TierBasis basis) const {
  const std::uint64_t past = log_->past_changes();
  CO_TRY(co_await load());
  internal::LogState& log = *log_->state_;
  const internal::UseOfLog use(log);
  log.wanted = true;
  CO_TRY(co_await internal::change_tier_note(&log, {.relies_on_store = true, .basis = basis}));
  // Its caller has judged a log that is another one now.
  if (past != log.past_changes || log.changing_past() || log.closing() || !log.options->tiered) {
    co_return Result<void>();
  }
  CO_TRY(co_await internal::move_log_start(log, offset, {.who = Remover::kOffload}));
  co_return Result<void>();
}

rt::Task<Result<void>> TierAccess::raise_start(base::Offset offset) const {
  if (offset > log_->local_log_start_offset()) {
    CO_TRY(co_await log_->delete_records_to(offset, Remover::kFollower));
    co_return Result<void>();
  }
  co_return co_await internal::raise_remote_start(log_->state_.get(), offset);
}

rt::Task<Result<void>> TierAccess::begin_at(Seed seed) const {
  CO_TRY(co_await log_->prepare());
  internal::LogState& log = *log_->state_;
  const internal::UseOfLog use(log);
  const base::Offset start = std::min(seed.log_start, seed.offset);
  const bool passes_over = start < seed.offset;
  CO_TRY(co_await internal::change_tier_note(&log, {.start = start,
                                                    .standing = Standing::kPartial,
                                                    .relies_on_store = passes_over,
                                                    .basis = seed.basis}));
  CO_TRY(co_await internal::restart_at(log, seed.offset));
  if (passes_over) CO_TRY(log.outage().checked(co_await plant_seed(&log, std::move(seed))));
  co_return co_await internal::change_tier_note(&log, {.standing = Standing::kBehind});
}

rt::Task<> TierAccess::hold_compaction(rt::StopToken token) const {
  internal::LogState& log = *log_->state_;
  const internal::UseOfLog use(log);
  log.tier->holds_compaction = true;
  // A move sets `cleaning` too, when compaction has given up.
  const auto moves = [&] { return log.move != nullptr && !log.replacing; };
  while (log.cleaning && !moves() && co_await log.changed.wait(token)) {
  }
}

void TierAccess::let_compact() const { log_->state_->tier->holds_compaction = false; }

}  // namespace moldau::storage
