// KeyIndex answers: it walks a key's entries from the newest on, until the log confirms one.
#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/planted.h"
#include "base/result.h"
#include "lookup/internal/key_run.h"
#include "lookup/internal/key_scan.h"
#include "lookup/key_index.h"
#include "rt/sleep.h"
#include "rt/work.h"

namespace moldau::lookup {
namespace {

// The first read of a record whose size is not known.
constexpr std::size_t kRecordGuessBytes = 1024;
// Larger batches are searched off the loop.
constexpr std::size_t kSearchedOnLoopBytes = std::size_t{64} << 10;
constexpr std::size_t kUnpackedOnLoopBytes = std::size_t{256} << 10;
// Cached reads do not leave the loop, so after so many others get a turn.
constexpr std::size_t kReadsATurn = 64;

std::unexpected<Failure> not_yet(std::string why) {
  return std::unexpected(Failure{.passes = true, .message = std::move(why)});
}

std::unexpected<Failure> failure_of(storage::Error error) {
  return std::unexpected(Failure{.passes = false, .message = std::move(error.message)});
}

std::size_t bytes_of(const Version& version) {
  std::size_t bytes = sizeof version + (version.value ? version.value->size() : 0);
  for (const Version::Header& header : version.headers) {
    bytes += sizeof header + header.key.size() + (header.value ? header.value->size() : 0);
  }
  return bytes;
}

}  // namespace

// One attempt at a question.
struct KeyIndex::Search {
  Question question;
  base::Instant transactions_deadline;
  base::Offset below{0};
  std::size_t reads = 0;
  bool missed = false;  // an entry's record was gone
  bool past_removed = false;
};

rt::Task<bool> KeyIndex::changes_before(base::Instant deadline) {
  if (stopped() || share_->loop->now() >= deadline) co_return false;
  co_await changed_.wait(deadline);
  co_return !stopped();
}

rt::Task<KeyIndex::Outcome<void>> KeyIndex::catch_up(base::Instant deadline) {
  const base::Offset wanted = log_->end_offset();
  for (bool in_time = true;;) {
    align();
    if (stopped()) co_return not_yet("the key index is being closed");
    if (loaded_ && indexed_ >= std::min(wanted, log_->end_offset())) co_return Outcome<void>();
    if (!in_time) {
      const base::Offset start = log_->log_start_offset();
      const std::int64_t done = std::max<std::int64_t>(indexed_ - start, 0);
      co_return not_yet(fmt::format("the key index is being built, {} % are done{}{}",
                                    done * 100 / std::max<std::int64_t>(wanted - start, 1),
                                    last_failure_.empty() ? "" : "; ", last_failure_));
    }
    if (sealed_.size() >= kSealedTablesMax || needs_store()) {
      co_await changes_before(deadline);
    } else if (auto advanced = co_await advance(wanted); !advanced) {
      co_return failure_of(std::move(advanced).error());
    }
    in_time = share_->loop->now() < deadline;
  }
}

rt::Task<std::expected<Found, Failure>> KeyIndex::find(Question question) {
  struct Finding {
    explicit Finding(KeyIndex* of) : index(of) { ++index->finders_; }
    Finding(const Finding&) = delete;
    Finding& operator=(const Finding&) = delete;
    ~Finding() {
      if (--index->finders_ == 0 && index->stopped()) index->changed_.notify_all();
    }
    KeyIndex* index;
  } const finding(this);
  const base::Instant patience =
      std::min(question.deadline, share_->loop->now() + kOpenTransactionWait);
  for (;;) {
    CO_TRY(co_await catch_up(question.deadline));
    const std::uint64_t generation = generation_;
    Search search{.question = question,
                  .transactions_deadline = patience,
                  .below = std::min(indexed_, question.below.value_or(indexed_))};
    auto found = co_await find_all(&search);
    // A record may have gone in favour of one that came after the search began.
    const bool overtaken =
        search.missed && !question.below && log_->compacted_upto() > search.below;
    if (!is_outdated(generation) && !overtaken) co_return found;
    if (share_->loop->now() >= question.deadline) co_return not_yet("the key index is changing");
  }
}

rt::Task<KeyIndex::Outcome<Found>> KeyIndex::find_all(Search* search) {
  const Question& question = search->question;
  Found found;
  for (const base::SharedBytes& key : question.keys) {
    internal::Probe probe{.hash = internal::key_hash(seed_, key.span()), .below = search->below};
    if (question.at) probe.time_max = internal::KeyEntry::stored_time(*question.at);
    base::Offset newest = base::kNoOffset;
    if (newest_run_for(probe) != nullptr || newest_in_tables(probe)) {
      if (found.bytes >= question.bytes_max) break;
      auto version =
          co_await (question.at ? find_in_past(search, key, probe) : find_one(search, key, probe));
      // A question for many keys gets on although it never has the time for all of them.
      if (!version && version.error().passes && found.keys_done > 0) break;
      if (std::optional<Version> one = CO_TRY(std::move(version))) {
        newest = one->offset;
        found.bytes += bytes_of(*one);
        found.versions.emplace_back(found.keys_done, std::move(*one));
      }
    }
    if (has_loss() && newest < lost_.upto) {
      co_return failure_of({.message = fmt::format(
                                "the key's newest record may be among the offsets {} to {}, which "
                                "tiered storage has lost; `moldau tier check` names the remedy",
                                lost_.from.value(), lost_.upto.value() - 1)});
    }
    ++found.keys_done;
  }
  found.past_removed = search->past_removed;
  co_return found;
}

// A replica that has caught up from a compacted leader has its own old versions of a key, then a
// gap, then the version that replaced those in the gap. So among the offsets that compaction has
// seen, only a key's last version tells what came after it.
rt::Task<KeyIndex::Outcome<std::optional<Version>>> KeyIndex::find_in_past(Search* search,
                                                                           base::SharedBytes key,
                                                                           internal::Probe probe) {
  std::optional<Version> version = CO_TRY(co_await find_one(search, key, probe));
  const base::Offset compacted = std::min(log_->compaction_marks().compacted_upto, indexed_);
  if (!version || version->offset >= compacted) co_return version;
  const base::Offset offset = version->offset;
  const internal::Probe any_time{.hash = probe.hash, .below = compacted};
  const std::optional<internal::KeyEntry> entry = CO_TRY(co_await newest_entry(any_time));
  if (entry && entry->offset() == offset) co_return version;
  const std::optional<Version> last = CO_TRY(co_await find_one(search, key, any_time));
  if (last && last->offset == offset) co_return version;
  search->past_removed = true;
  co_return std::nullopt;
}

rt::Task<KeyIndex::Outcome<std::optional<Version>>> KeyIndex::find_one(Search* search,
                                                                       base::SharedBytes key,
                                                                       internal::Probe probe) {
  for (;;) {
    if (++search->reads % kReadsATurn == 0) {
      co_await rt::sleep_for(*share_->loop, base::Duration(0));
      if (stopped() || share_->loop->now() >= search->question.deadline) {
        co_return not_yet("the lookup takes longer than its timeout");
      }
    }
    const std::optional<internal::KeyEntry> entry = CO_TRY(co_await newest_entry(probe));
    if (!entry || entry->offset() < log_->log_start_offset()) co_return std::nullopt;
    const base::Offset offset = entry->offset();
    probe.below = offset;
    std::optional<internal::KeyedRecord> record;
    if (entry->place()) record = co_await read_placed(*entry);
    if (!record) {
      auto read = co_await read_in_batch(offset);
      if (!read) co_return failure_of(std::move(read).error());
      record = std::move(*read);
    }
    search->missed = search->missed || !record;
    if (!record || record->key != key) continue;
    Version version = std::move(record->version);
    const std::optional<base::ProducerId> producer = record->in_transaction_of;
    if (CO_TRY(co_await counts(search, offset, producer))) co_return version;
  }
}

std::optional<internal::KeyEntry> KeyIndex::newest_in_tables(const internal::Probe& probe) {
  std::optional<internal::KeyEntry> entry = table_->newest(probe);
  for (auto at = sealed_.rbegin(); !entry && at != sealed_.rend(); ++at) {
    entry = (*at)->newest(probe);
  }
  return entry;
}

KeyIndex::RunRef KeyIndex::newest_run_for(const internal::Probe& probe) const {
  for (auto at = runs_.rbegin(); at != runs_.rend(); ++at) {
    if ((*at)->coverage().from < probe.below && (*at)->summary().may_have(probe.hash)) return *at;
  }
  return nullptr;
}

// It goes by offsets and not by places in the lists, which change while it reads.
rt::Task<KeyIndex::Outcome<std::optional<internal::KeyEntry>>> KeyIndex::newest_entry(
    internal::Probe probe) {
  if (auto entry = newest_in_tables(probe)) co_return entry;
  while (const RunRef run = newest_run_for(probe)) {
    auto entry = co_await run->newest(probe);
    if (entry && entry->has_value()) co_return *entry;
    if (entry) {
      probe.below = run->coverage().from;
    } else if (std::ranges::count(runs_, run) > 0) {  // Else a merge has removed its file.
      co_await drop_damaged(std::vector(1, run));
      co_return failure_of(std::move(entry).error());
    }
  }
  co_return std::nullopt;
}

rt::Task<std::optional<internal::KeyedRecord>> KeyIndex::read_placed(internal::KeyEntry entry) {
  const std::size_t position = entry.place().value_or(internal::RecordPlace()).position;
  auto part = co_await log_->read_part(entry.offset(), position, kRecordGuessBytes);
  if (!part || part->header.base_offset > entry.offset()) co_return std::nullopt;
  const std::size_t size = internal::claimed_record_size(part->bytes.span()).value_or(0);
  if (size > part->bytes.size()) part = co_await log_->read_part(entry.offset(), position, size);
  if (!part || size == 0 || size > part->bytes.size()) co_return std::nullopt;
  co_return internal::record_of_entry(entry, part->header, part->bytes.slice(0, size),
                                      share_->contexts);
}

rt::Task<KeyIndex::Result<std::optional<internal::KeyedRecord>>> KeyIndex::read_in_batch(
    base::Offset offset) {
  const auto read = co_await log_->read({.from = offset, .upto = log_->end_offset()});
  if (!read && read.error().code == storage::ErrorCode::kOffsetOutOfRange) co_return std::nullopt;
  if (!read) co_return std::unexpected(read.error());
  if (read->batches.empty()) co_return std::nullopt;
  const auto batch = record::BatchView::parse(read->batches.flatten());
  if (!batch) co_return storage::error(batch.error());
  if (batch->size() <= kSearchedOnLoopBytes) {
    auto record = internal::record_in_batch(*batch, offset, share_->contexts, kUnpackedOnLoopBytes);
    if (record) co_return std::move(*record);
  }
  auto record = co_await rt::run_work(*share_->loop, [view = *batch, offset] {
    record::CodecContexts contexts;
    return internal::record_in_batch(view, offset, contexts, record::kDecompressedBytesMax);
  });
  if (!record) co_return storage::error(record.error());
  co_return std::move(*record);
}

rt::Task<KeyIndex::Outcome<bool>> KeyIndex::counts(Search* search, base::Offset offset,
                                                   std::optional<base::ProducerId> producer) {
  // Its producer may have been acknowledged: with acks=1, or by the leader before this one.
  while (log_->high_watermark() <= offset && offset < log_->end_offset()) {
    if (co_await changes_before(search->question.deadline)) continue;
    co_return not_yet("the newest record of the key is not on all in-sync replicas yet");
  }
  if (!producer) co_return true;
  const base::ProducerId id = *producer;
  for (;;) {
    const logstate::ProducerEntry* known = log_->producers().find(id);
    if (known == nullptr || known->current_txn_first_offset.value_or(offset + 1) > offset) break;
    if (!co_await changes_before(search->transactions_deadline)) co_return false;
  }
  // The next leader, or a fork, would have that transaction open still, and give an older value.
  while (log_->producers().has_unreplicated_marker_for(offset)) {
    if (co_await changes_before(search->question.deadline)) continue;
    co_return not_yet("the end of the key's newest transaction is not on all in-sync replicas yet");
  }
  if (log_->held_for_cut().value_or(offset + 1) <= offset) co_return false;
  if (base::planted(base::PlantedBug::kLookupSeesAborted)) co_return true;
  CO_TRY(co_await catch_up(search->question.deadline));  // With its marker.
  co_return co_await is_committed(offset, id);
}

rt::Task<KeyIndex::Outcome<bool>> KeyIndex::is_committed(base::Offset offset,
                                                         base::ProducerId producer) {
  if (offset >= aborts_from_) {
    const auto next = aborts_.lower_bound({producer, offset});
    co_return next == aborts_.end() || next->first.first != producer || next->second > offset;
  }
  auto aborted = co_await log_->aborted_between(offset, offset + 1);
  // The log tells nothing of what was deleted meanwhile.
  if (offset < log_->log_start_offset()) co_return false;
  if (!aborted) co_return failure_of(std::move(aborted).error());
  co_return std::ranges::count(*aborted, producer, &logstate::AbortedTxn::producer_id) == 0;
}

}  // namespace moldau::lookup
