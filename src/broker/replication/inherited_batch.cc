#include "replication/inherited_batch.h"

#include <algorithm>
#include <utility>

#include "record/reader.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

// Of each of the two batches, unpacked.
constexpr std::size_t kComparedBytesMax = std::size_t{32} << 20;

enum class Likeness : std::uint8_t { kUnknown, kSame, kOtherHeaders, kOther };

std::optional<logstate::BatchMetadata> namesake_in(const logstate::ProducerEntry* entry,
                                                   const record::BatchHeader& header) {
  if (entry == nullptr || entry->epoch != header.producer_epoch) return std::nullopt;
  for (std::size_t i = 0; i < entry->batch_count(); ++i) {
    if (entry->batch(i).first_sequence() == header.base_sequence) return entry->batch(i);
  }
  return std::nullopt;
}

bool is_same_field(std::optional<base::Bytes> one, std::optional<base::Bytes> other) {
  return one && other ? std::ranges::equal(*one, *other) : one.has_value() == other.has_value();
}

// By the sequences that both have: compaction removes records, and a client may batch them anew.
Likeness likeness_of(const base::SharedBytes& read, const record::StoredBatch& sent) {
  const auto stored = record::BatchView::parse(read);
  if (!stored || !stored->check_crc() || stored->header().producer_id != sent.header.producer_id ||
      stored->header().base_sequence != sent.header.base_sequence) {
    return Likeness::kUnknown;
  }
  record::CodecContexts contexts;
  auto earlier = record::RecordReader::open(*stored, contexts, kComparedBytesMax);
  auto later = record::RecordReader::open(sent, contexts, kComparedBytesMax);
  Likeness found = Likeness::kUnknown;
  record::RecordView kept;
  record::RecordView offered;
  while (earlier && later && earlier->next(kept).value_or(false)) {
    while (offered.sequence != kept.sequence) {
      if (!later->next(offered).value_or(false)) return found;
    }
    if (!is_same_field(kept.key, offered.key) || !is_same_field(kept.value, offered.value)) {
      return Likeness::kOther;
    }
    const bool same = std::ranges::equal(kept.header_bytes, offered.header_bytes);
    found = std::max(found, same ? Likeness::kSame : Likeness::kOtherHeaders);
  }
  return found;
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
  if (log.epoch_for_offset(end - 1).value_or(fork.first_own) >= fork.first_own) {
    return entry->inherited() ? namesake : std::nullopt;
  }
  // A restored log inherits its producers only with its first own batch.
  logstate::ProducerState next;
  next.load({*entry}, end);
  next.begin_fork(fork, log.epochs().entries(), end);
  return namesake_in(next.find_binding(header.producer_id), header);
}

rt::Task<std::uint64_t> judge_sequence(rt::Loop* loop, storage::Log* log,
                                       record::StoredBatch batch) {
  const record::BatchHeader header = batch.header;
  const auto namesake = inherited_namesake(*log, header);
  if (!namesake) co_return logstate::kNoGuard;
  const auto read = co_await log->read(
      {.from = namesake->last_offset, .upto = namesake->last_offset + 1, .bytes_max = 1});
  Likeness likeness = Likeness::kUnknown;
  if (read) {
    likeness =
        co_await rt::run_work(*loop, [stored = read->batches.flatten(), sent = std::move(batch)] {
          return likeness_of(stored, sent);
        });
  }
  // Another leader may have taken the batch meanwhile.
  if (inherited_namesake(*log, header) != namesake) co_return logstate::kNoGuard;
  const bool is_first = header.base_sequence == base::Sequence(0);
  // A later batch must not overtake the first. An interceptor may add headers to a retry.
  if (likeness == Likeness::kOther && is_first) co_return kBeginsAnewGuard;
  if (likeness > Likeness::kSame) co_return kConflictGuard;
  const bool may_be_new =
      likeness == Likeness::kUnknown && is_first &&
      header.attributes.timestamp_type() == record::TimestampType::kCreateTime &&
      header.max_timestamp > namesake->timestamp;
  co_return may_be_new ? kConflictGuard : logstate::kNoGuard;
}

}  // namespace moldau::broker
