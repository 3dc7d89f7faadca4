#include "storage/internal/log/tier_state.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/result.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/tier_basis.h"
#include "storage/internal/store_state.h"
#include "storage/internal/text.h"

namespace moldau::storage::internal {
namespace {

constexpr std::string_view kTierNoteVersion = "1";

// The directory must be durably the topic's before it has a note.
rt::Task<Result<void>> make_room_for_note(LogState* log) {
  if (log->directory_exists) co_return Result<void>();
  co_await log->gate.close();
  Result<void> made;
  if (!log->directory_exists && !log->left()) made = co_await make_directory_anew(log);
  log->gate.reopen();
  // An append that came meanwhile has found the gate closed.
  if (!log->left()) log->committer->resume(*log);
  co_return made;
}

rt::Task<Result<void>> write_tier_file(LogState* log, std::string name, std::string text) {
  const std::string path = log->path + "/" + name;
  const auto written =
      co_await rt::replace_file(disk_of(*log), path, base::SharedBytes::copy_of(text));
  if (!written) co_return io_error("write", path, written.error());
  co_return Result<void>();
}

rt::Task<Result<TierBasis>> read_tier_basis(LogState* log) {
  const std::string path = log->path + "/" + std::string(kTierBasisName);
  const auto content = co_await rt::read_file(disk_of(*log), path);
  if (content) co_return parse_tier_basis(content->text()).value_or(TierBasis());
  if (content.error().code == rt::IoErrorCode::kNotFound) co_return TierBasis();
  co_return io_error("read", path, content.error());
}

rt::Task<Result<void>> write_tier_note(LogState* log, TierNote note, TierBasis basis) {
  CO_TRY(co_await make_room_for_note(log));
  co_await log->gate.enter();
  const Gate::Pass pass(log->gate);
  if (log->closing()) {
    co_return error(ErrorCode::kKafkaStorageError, log->path + " is being closed or moved");
  }
  if (basis != log->tier->basis) {
    CO_TRY(co_await write_tier_file(log, std::string(kTierBasisName), tier_basis_text(basis)));
  }
  CO_TRY(co_await write_tier_file(log, std::string(kTierNoteName), tier_note_text(note)));
  CO_TRY(co_await sync_directory_of(*log));
  // Inside the gate, since a move takes the note from memory.
  if (log->options->tiered) log->tier->note = note;
  log->tier->basis = basis;
  log->tier->saved = log->options->tiered;
  co_return Result<void>();
}

}  // namespace

std::string tier_note_text(const TierNote& note) {
  const std::string text = std::string(kTierNoteVersion) + "\n" +
                           std::to_string(note.start.value()) + "\n" +
                           std::to_string(std::to_underlying(note.standing)) + "\n" +
                           (note.relies_on_store ? "1\n" : "0\n");
  return text + std::to_string(base::crc32c(base::as_bytes(text))) + "\n";
}

std::optional<TierNote> parse_tier_note(std::string_view text) {
  std::string_view rest = text;
  if (take_line(rest) != kTierNoteVersion) return std::nullopt;
  const auto start = parse_number<std::int64_t>(take_line(rest));
  const auto standing = parse_number<std::int64_t>(take_line(rest));
  if (!start || *start < 0 || !standing || *standing < 0 ||
      *standing > std::to_underlying(Standing::kKnown)) {
    return std::nullopt;
  }
  const TierNote note{.start = base::Offset(*start),
                      .standing = static_cast<Standing>(*standing),
                      .relies_on_store = take_line(rest) == "1"};
  if (tier_note_text(note) != text) return std::nullopt;
  return note;
}

TierState& tier_of(LogState& log) {
  if (log.tier == nullptr) log.tier = std::make_shared<TierState>(*log.store->loop);
  return *log.tier;
}

rt::Task<Result<void>> read_tier_note(LogState* log) {
  const std::string path = log->path + "/" + std::string(kTierNoteName);
  const auto content = co_await rt::read_file(disk_of(*log), path);
  if (!content && content.error().code != rt::IoErrorCode::kNotFound) {
    co_return io_error("read", path, content.error());
  }
  const std::optional<TierNote> note = content ? parse_tier_note(content->text()) : std::nullopt;
  if (content && !note) {
    LOG_WARN(log->store->loop->log(), "storage",
             "{path} is damaged: the log start is taken from the leader or from the store", path);
  }
  const LogOptions& options = *log->options;
  const bool stays_local = options.cleanup_compact && !options.compaction_suspended;
  TierState& tier = tier_of(*log);
  tier.note = note.value_or(TierNote{.start = stays_local ? kNoRemoteStart : base::Offset(0),
                                     .standing = Standing::kUnknown});
  tier.saved = note.has_value();
  if (tier.note.relies_on_store) tier.basis = CO_TRY(co_await read_tier_basis(log));
  co_return Result<void>();
}

rt::Task<Result<void>> change_tier_note(LogState* log, NoteChange change) {
  const UseOfLog use(*log);
  const auto guard = co_await log->tier->note_mutex.lock();
  const TierState& tier = *log->tier;
  TierNote note = tier.note;
  note.standing = change.standing.value_or(note.standing);
  note.relies_on_store = note.relies_on_store || change.relies_on_store;
  // A start that follows the local one needs no new note with each DeleteRecords or retention.
  const bool offloads = change.relies_on_store || (note.relies_on_store && log->moving_start > 0);
  const bool follows = !is_offloaded(*log) && !offloads;
  if (change.start) {
    note.start = *change.start;
  } else if (follows) {
    note.start = kNoRemoteStart;
  } else {
    note.start = note.start == kNoRemoteStart ? log->log_start : note.start;
    note.start = std::max(note.start, change.start_at_least.value_or(note.start));
  }
  const TierBasis basis = change.basis.value_or(tier.basis);
  if (tier.saved && note == tier.note && basis == tier.basis) co_return Result<void>();
  co_return log->outage().checked(co_await write_tier_note(log, note, basis));
}

}  // namespace moldau::storage::internal
