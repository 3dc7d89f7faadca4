// Moves of logs to other data directories. The Log stays the same object for its users; the
// LogState behind it is exchanged for that of the copy.
#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>

#include "base/backoff.h"
#include "base/result.h"
#include "rt/sleep.h"
#include "storage/internal/dirs/log_move.h"
#include "storage/internal/log/log_change.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/store_state.h"
#include "storage/log_store.h"

namespace moldau::storage {

namespace {

using internal::LogMove;
using internal::LogState;

// A move that found no space waits so long before it tries again, and twice as long each time.
constexpr base::Duration kMovePauseMin = std::chrono::seconds(1);
constexpr base::Duration kMovePauseMax = std::chrono::seconds(60);

std::unexpected<Error> was_ended() {
  return error(ErrorCode::kUnknownServerError, "the move was ended");
}

}  // namespace

void LogStore::move(Log& log, DataDirectory& to) {
  LogState& state = *log.state_;
  state.wanted_in = &to;
  if (state.move != nullptr) {
    if (&state.move->target() != &to) state.move->end(false);
  } else if (&state.committer->directory() != &to) {
    state.move = std::make_shared<LogMove>(state, state_->committer_for(to));
    state_->scope.spawn(run_moves(log));
  }
}

// Until the log lies where it is wanted, or that cannot be.
rt::Task<> LogStore::run_moves(Log& log) {
  for (;;) {
    const std::shared_ptr<LogMove> move = log.state_->move;
    const auto moved = co_await run_move(log, *move);
    LogState& state = *log.state_;
    if (!moved && !move->ended()) {
      state.wanted_in = nullptr;
      if (!moved.error().offline) {
        LOG_ERROR(state_->loop->log(), "storage", "{path} is not moved to {directory}: {error}",
                  state.path, move->target().path(), moved.error().message);
      }
    }
    if (state.wanted_in == nullptr || state.wanted_in == &state.committer->directory()) break;
    state.move = std::make_shared<LogMove>(state, state_->committer_for(*state.wanted_in));
  }
  log.state_->wanted_in = nullptr;
  log.state_->move.reset();
  log.state_->wake();
}

// Where there is no space it waits for some.
rt::Task<Result<void>> LogStore::run_move(Log& log, LogMove& move) {
  for (base::Backoff backoff(kMovePauseMin, kMovePauseMax);;) {
    const base::Duration pause = backoff.next();
    auto moved = co_await try_move(log, move);
    if (moved) co_return moved;
    const LogState& state = *log.state_;
    const bool waits = !move.ended() && (passes(moved.error()) || state.failure_passes);
    if (waits && pause == kMovePauseMin) {
      LOG_WARN(state_->loop->log(), "storage",
               "{path}, which has {bytes} bytes, is not moved to {directory} yet: {error}; that is "
               "tried again until there is space",
               state.path, state.size_bytes(), move.target().path(), moved.error().message);
      state_->loop->mark("move waits for space");
    }
    // Others may have the space of the copy. Its empty directory, if there can be one, tells the
    // next start.
    if (waits) std::ignore = co_await move.begin();
    if (!waits || !co_await rt::sleep_for(*state_->loop, pause, move.token())) {
      co_await move.remove_files();
      co_return moved;
    }
  }
}

rt::Task<Result<void>> LogStore::try_move(Log& log, LogMove& move) {
  LogState& state = *log.state_;
  CO_TRY(co_await log.prepare());
  // Files of former times would be in the way of the copy's name.
  if (co_await disk_of(state).info(move.target().partition_path(state.partition))) {
    CO_TRY(co_await set_aside(move.target(), state.partition));
  }
  // At once, so that the next start knows of it.
  CO_TRY(co_await move.begin());
  if (!co_await state_->moves.acquire(1, move.token())) co_return was_ended();
  while (state.cleaning) co_await state.changed.wait();  // Compaction is about to give up.
  state.cleaning = true;
  ++state_->move_rate->copying;
  auto outcome = co_await copy_log(log, move);
  --state_->move_rate->copying;
  state_->moves.release(1);
  if (!outcome) state.cleaning = false;
  co_return outcome;
}

rt::Task<Result<void>> LogStore::copy_log(Log& log, LogMove& move) {
  LogState& state = *log.state_;
  CO_TRY(move.check_space());
  while (!move.ended()) {
    const auto caught_up = state.outage().checked(co_await move.catch_up());
    if (!caught_up && co_await move.goes_on_after(caught_up.error())) continue;
    CO_TRY(caught_up);
    if (move.ended()) break;
    auto copy = state.outage().checked(co_await move.finish());
    if (copy && *copy != nullptr) co_return co_await take_place(log, move, std::move(*copy));
    move.let_go();
    if (!copy && !co_await move.goes_on_after(copy.error())) {
      co_return std::unexpected(copy.error());
    }
  }
  co_return was_ended();
}

// Both stand still. From when the copy has its name until the old files are gone a crash leaves
// two, with the same in them: nothing may be acknowledged meanwhile.
rt::Task<Result<void>> LogStore::take_place(Log& log, LogMove& move,
                                            std::unique_ptr<LogState> copy) {
  LogState& old = *log.state_;
  const DataDirectory& from = old.committer->directory();
  copy->step(internal::LogEvent::kLoadedAsCopy);
  const auto key = state_->key_of(move.target(), old.partition);
  ASSERT(!state_->logs.contains(key));
  Log& other =
      *state_->logs.emplace(key, std::unique_ptr<Log>(new Log(std::move(copy)))).first->second;
  LogState& fresh = *other.state_;
  // The journal's notes of the old files are about to count no more.
  Result<void> ready = co_await state_->write_checkpoints(from);
  if (ready) ready = co_await state_->write_checkpoints(move.target());
  if (ready) ready = co_await move.take_name(fresh);
  if (ready && old.failed()) ready = std::unexpected(*old.failure);
  if (ready && fresh.failed()) ready = std::unexpected(*fresh.failure);
  if (ready) ready = internal::hand_over_unwritten(old, fresh);
  if (!ready) {
    internal::drop_unwritten(fresh);
    drop(other, true);
    move.let_go();
    co_return ready;
  }
  exchange(log, other);
  ++move.target().log_count();
  move.let_go();
  if (!co_await fresh.unshared.save()) fresh.compaction.save_before_next_write();
  const auto settled = co_await give_up_old(other, fresh);
  fresh.gate.reopen();
  if (settled) {
    LOG_INFO(state_->loop->log(), "storage", "{path} was moved here from {directory}", fresh.path,
             from.path());
    state_->loop->mark("log moved");
    fresh.committer->resume(fresh);
  } else {
    fresh.fail(settled.error());
  }
  fresh.wake();
  if (fresh.listener != nullptr) fresh.listener->directory_changed(log);
  co_return Result<void>();  // There is no way back.
}

// The next start must not take the old files for the log. When they cannot be removed, since their
// disk has failed, the new ones say so.
rt::Task<Result<void>> LogStore::give_up_old(Log& old, LogState& fresh) {
  const std::string path = old.path();
  const auto removed = co_await remove(old);
  if (removed) co_return removed;
  CO_TRY(co_await internal::raise_generation(fresh));
  LOG_WARN(state_->loop->log(), "storage",
           "{path} is left over, since the log lies in {new_path} now: {error}", path, fresh.path,
           removed.error().message);
  state_->loop->mark("files left where a log was");
  co_return Result<void>();
}

// What users know of the log stays: offsets, epochs, producers, and what is on its way to the disk.
void LogStore::exchange(Log& log, Log& other) {
  LogState& old = *log.state_;
  LogState& fresh = *other.state_;
  internal::drop_unwritten(old);
  old.committer->forget(old, true);
  old.phase = internal::CommitPhase::kIdle;
  fresh.listener = std::exchange(old.listener, nullptr);
  fresh.options = old.options;
  fresh.wanted = true;
  fresh.tier = old.tier;
  fresh.past_changes = old.past_changes + 1;
  fresh.compaction.inherit(old.compaction);
  fresh.holes.inherit(old.holes);
  fresh.unshared.inherit(old.unshared);
  fresh.high_watermark = old.high_watermark;
  fresh.epochs = old.epochs;
  ++fresh.epochs_version;
  std::swap(fresh.producers, old.producers);
  fresh.move = std::exchange(old.move, nullptr);
  fresh.wanted_in = old.wanted_in;
  fresh.step(internal::LogEvent::kExchanged);
  old.step(internal::LogEvent::kExchanged);

  auto& logs = state_->logs;
  const auto old_key = state_->key_of(old.committer->directory(), old.partition);
  const auto fresh_key = state_->key_of(fresh.committer->directory(), fresh.partition);
  std::swap(log.state_, other.state_);
  log.state_->log = &log;
  other.state_->log = &other;
  std::swap(logs.at(old_key), logs.at(fresh_key));
}

// `goes_on_later`: with the next start.
rt::Task<> LogStore::end_move(Log& log, bool goes_on_later) {
  while (log.state_->move != nullptr) {
    LogState& state = *log.state_;
    const internal::UseOfLog use(state);
    state.wanted_in = nullptr;
    state.move->end(goes_on_later);
    co_await state.changed.wait();
  }
}

// Null when there is none.
Log* LogStore::find_moving() const {
  const auto at = std::ranges::find_if(
      state_->logs, [](const auto& entry) { return entry.second->state_->move != nullptr; });
  return at == state_->logs.end() ? nullptr : at->second.get();
}

// What the last process was about to move begins anew.
rt::Task<> LogStore::continue_move(Log& log) {
  const base::TopicPartition& partition = log.partition();
  for (const auto& committer : state_->committers) {
    DataDirectory& directory = committer->directory();
    const auto [from, upto] = directory.futures().equal_range(partition);
    for (auto at = from; at != upto && directory.outage().cause() == nullptr; ++at) {
      const auto id = co_await internal::read_topic_id(state_->loop->disk(), at->second);
      // A start that could not promote it leaves it to the next one, or to the operator.
      if (id == log.topic_id() && !log.state_->directory_exists &&
          (co_await internal::has_segments(&state_->loop->disk(), at->second)).value_or(true)) {
        LOG_ERROR(state_->loop->log(), "storage",
                  "{path} has records of {partition}, which is served without them; to have them "
                  "back, stop the node and rename it to {partition_name}",
                  at->second, partition.to_string(), partition.to_string());
        continue;
      }
      internal::delete_directory_later(*state_, at->second);
      if (id == log.topic_id()) move(log, directory);
    }
  }
}

}  // namespace moldau::storage
