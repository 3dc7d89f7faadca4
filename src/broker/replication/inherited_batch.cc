#include "replication/inherited_batch.h"

#include <utility>

#include "record/compare.h"
#include "record/linked.h"
#include "rt/sleep.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

// The partition's other producers wait meanwhile. The download goes on for the next attempt.
constexpr base::Duration kNamesakePatience = std::chrono::seconds(2);
constexpr base::Duration kNamesakePause = std::chrono::milliseconds(10);

enum class Likeness : std::uint8_t { kUnknown, kSame, kOtherHeaders, kOther };

std::optional<logstate::BatchMetadata> namesake_in(const logstate::ProducerEntry* entry,
                                                   const record::BatchHeader& header) {
  if (entry == nullptr || entry->epoch != header.producer_epoch) return std::nullopt;
  for (std::size_t i = 0; i < entry->batch_count(); ++i) {
    if (entry->batch(i).first_sequence() == header.base_sequence) return entry->batch(i);
  }
  return std::nullopt;
}

// By the sequences that both have: compaction removes records, and a client may batch them anew.
Likeness likeness_of(const base::SharedBytes& read, record::StoredBatch sent) {
  const auto stored = record::BatchView::parse(read);
  if (!stored || !stored->check_crc() || stored->header().producer_id != sent.header.producer_id ||
      stored->header().base_sequence != sent.header.base_sequence) {
    return Likeness::kUnknown;
  }
  sent.header.base_offset = stored->header().base_offset;
  const auto offered = record::BatchView::parse(sent.flatten());
  if (!offered) return Likeness::kUnknown;
  using enum record::Match;
  const record::Match whole = record::compare_records(*stored, *offered, {.timestamps = false});
  if (whole != kDifferent) return whole == kSame ? Likeness::kSame : Likeness::kUnknown;
  const auto bare =
      record::compare_records(*stored, *offered, {.timestamps = false, .headers = false});
  return bare == kSame ? Likeness::kOtherHeaders : Likeness::kOther;
}

// A restored log inherits its producers only with its first own batch.
bool has_own_batches(const storage::Log& log) {
  const base::LeaderEpoch first_own = log.options().fork.first_own;
  return log.epoch_for_offset(log.end_offset() - 1).value_or(first_own) >= first_own;
}

rt::Task<storage::Result<storage::ReadResult>> read_namesake(rt::Loop* loop, storage::Log* log,
                                                             base::Offset offset) {
  const base::Instant deadline = loop->now() + kNamesakePatience;
  for (;;) {
    auto read = co_await log->read(
        {.from = offset, .upto = offset + 1, .bytes_max = 1, .waits_for_tier = false});
    if (!read || !read->awaits_tier || loop->now() >= deadline) co_return read;
    if (!co_await rt::sleep_for(*loop, kNamesakePause, rt::StopToken())) co_return read;
  }
}

}  // namespace

std::optional<logstate::BatchMetadata> inherited_namesake(const storage::Log& log,
                                                          const record::BatchHeader& header) {
  if (!header.has_producer_id() || header.attributes.transactional() || !log.prepared()) return {};
  const logstate::ProducerEntry* entry = log.producers().find_binding(header.producer_id);
  const auto namesake = namesake_in(entry, header);
  if (!namesake) return std::nullopt;
  const logstate::ForkEpochs& fork = log.options().fork;
  const base::Offset end = log.end_offset();
  if (has_own_batches(log)) {
    // A counted id may be another producer's, and the producer state decides about that.
    if (entry->inherited_at(log.promoted_at())) {
      return record::is_counted(entry->producer_id) ? std::nullopt : namesake;
    }
    // A later batch that happened to follow the inherited ones may have overtaken this one. Then
    // only the leader epochs hint at the promotion.
    const bool may_be_overtaken = header.max_timestamp != namesake->timestamp &&
                                  log.epoch_for_offset(namesake->last_offset) !=
                                      log.epoch_for_offset(entry->last_batch()->last_offset);
    return may_be_overtaken ? namesake : std::nullopt;
  }
  logstate::ProducerState next;
  next.load({*entry}, end);
  next.begin_fork(fork, log.epochs().entries(), end);
  return namesake_in(next.find_binding(header.producer_id), header);
}

rt::Task<SequenceVerdict> judge_sequence(rt::Loop* loop, storage::Log* log,
                                         record::StoredBatch batch) {
  using enum SequenceVerdict;
  const record::BatchHeader header = batch.header;
  const auto namesake = inherited_namesake(*log, header);
  if (!namesake) co_return kNone;
  const auto read = co_await read_namesake(loop, log, namesake->last_offset);
  Likeness likeness = Likeness::kUnknown;
  if (read) {
    likeness =
        co_await rt::run_work(*loop, [stored = read->batches.flatten(), sent = std::move(batch)] {
          return likeness_of(stored, sent);
        });
  }
  // Another leader may have taken the batch meanwhile.
  if (inherited_namesake(*log, header) != namesake) co_return kNone;
  const bool unread =
      read ? read->awaits_tier : read.error().code != storage::ErrorCode::kOffsetOutOfRange;
  if (unread && header.max_timestamp != namesake->timestamp) co_return kUnread;
  if (has_own_batches(*log) &&
      !log->producers().find(header.producer_id)->inherited_at(log->promoted_at())) {
    co_return likeness == Likeness::kOther ? kConflict : kNone;
  }
  const bool is_first = header.base_sequence == base::Sequence(0);
  // A later batch must not overtake the first. An interceptor may add headers to a retry.
  if (likeness == Likeness::kOther && is_first) co_return kBeginsAnew;
  if (likeness > Likeness::kSame) co_return kConflict;
  const bool may_be_new =
      likeness == Likeness::kUnknown &&
      header.attributes.timestamp_type() == record::TimestampType::kCreateTime &&
      header.max_timestamp > namesake->timestamp;
  co_return may_be_new ? kConflict : kNone;
}

}  // namespace moldau::broker
