#include "tiering/same_batches.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/result.h"
#include "record/outline_reader.h"
#include "record/placeholder.h"
#include "record/reader.h"
#include "rt/work.h"
#include "tiering/lost_objects.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

// A compacted batch that unpacks to more is no witness.
constexpr std::size_t kComparedBytesMax = std::size_t{8} << 20;
// More keys than these are not looked up, and count as another history's.
constexpr std::size_t kDoubtedKeysMax = 200'000;

struct Witness {
  storage::OffsetRange offsets;
  bool differs = false;
};
using WitnessFound = std::optional<Witness>;

struct ComparisonRules {
  storage::OffsetRange range;
  base::LeaderEpoch fork_epoch{0};
  base::Offset compacted_upto{0};  // in either copy
  bool log_has_loss = false;
};

struct StoredChunk {
  base::Offset from{0};
  base::SharedBytes batches;
  tier::Segment segment;
};

// The offset of a key's last record, by the key's hash.
using KeyOffsets = std::map<std::size_t, base::Offset>;

// Those with records.
std::vector<record::BatchView> batches_within(const base::SharedBytes& bytes,
                                              storage::OffsetRange range) {
  std::vector<record::BatchView> batches;
  record::BatchIterator iterator(bytes);
  while (const std::optional<record::BatchView> batch = iterator.next().value_or(std::nullopt)) {
    const record::BatchHeader& header = batch->header();
    if (header.base_offset >= range.upto) break;
    if (header.next_offset() > range.from && header.record_count > 0) batches.push_back(*batch);
  }
  return batches;
}

// Compaction changes a batch only to take records out of it, or to give it a horizon.
bool is_as_written(const record::BatchHeader& header) {
  return header.magic == record::kMagic2 && !header.attributes.delete_horizon() &&
         header.record_count == header.next_offset() - header.base_offset;
}

// Nothing unless they have records at one offset.
std::optional<bool> records_differ(const record::BatchView& local,
                                   const record::BatchView& stored) {
  record::CodecContexts contexts;
  auto ours = record::RecordReader::open(local, contexts, kComparedBytesMax);
  auto theirs = record::RecordReader::open(stored, contexts, kComparedBytesMax);
  if (!ours || !theirs) return std::nullopt;
  const auto equal = [](std::optional<base::Bytes> a, std::optional<base::Bytes> b) {
    return a && b ? std::ranges::equal(*a, *b) : a.has_value() == b.has_value();
  };
  std::optional<bool> differs;
  record::RecordView our;
  record::RecordView their;
  while ((our.offset < their.offset ? ours->next(our) : theirs->next(their)).value_or(false)) {
    if (our.offset != their.offset) continue;
    if (our.timestamp != their.timestamp || !equal(our.key, their.key) ||
        !equal(our.value, their.value)) {
      return true;
    }
    differs = false;
  }
  return differs;
}

// Of two batches that overlap. Nothing when they are no witness.
std::optional<bool> batches_differ(const record::BatchView& local, const record::BatchView& stored,
                                   const ComparisonRules& rules) {
  const record::BatchHeader& our = local.header();
  const record::BatchHeader& their = stored.header();
  if (our.partition_leader_epoch < rules.fork_epoch) return false;
  if (our.base_offset == their.base_offset && our.crc == their.crc) return false;
  if (rules.log_has_loss && record::is_placeholder(our)) return std::nullopt;
  if (our.base_offset >= rules.compacted_upto) return true;
  if (is_as_written(our) && is_as_written(their)) return true;
  if (record::is_placeholder(our) || record::is_placeholder(their)) return std::nullopt;
  return records_differ(local, stored);
}

WitnessFound last_witness_of(const base::SharedBytes& local, const base::SharedBytes& stored,
                             const ComparisonRules& rules) {
  std::vector<record::BatchView> ours = batches_within(local, rules.range);
  std::vector<record::BatchView> theirs = batches_within(stored, rules.range);
  while (!ours.empty() && !theirs.empty()) {
    const record::BatchHeader our = ours.back().header();
    const record::BatchHeader their = theirs.back().header();
    const storage::OffsetRange both{std::max(our.base_offset, their.base_offset),
                                    std::min(our.next_offset(), their.next_offset())};
    if (both.from < both.upto) {
      if (const auto differs = batches_differ(ours.back(), theirs.back(), rules)) {
        return Witness{.offsets = both, .differs = *differs};
      }
    }
    (our.base_offset > their.base_offset ? ours : theirs).pop_back();
  }
  return std::nullopt;
}

// The last one with offsets of the range. It has no batches if it is lost, or if there is none.
rt::Task<Result<StoredChunk>> last_chunk_within(Copies copies, storage::OffsetRange range) {
  const tier::Manifest& stored = *copies.manifest;
  const auto last_of = [range](const auto& all) {
    const auto above = std::ranges::partition_point(
        all, [range](const auto& one) { return one.id.base < range.upto; });
    return above == all.begin() ? nullptr : &*(above - 1);
  };
  tier::Page page;
  const tier::Segment* segment = last_of(stored.segments);
  if (const tier::PageRef* ref = last_of(stored.pages); segment == nullptr && ref != nullptr) {
    auto read = co_await copies.archive->read_page(*ref);
    if (!read && is_loss(read.error())) co_return StoredChunk{.from = ref->id.base};
    page = CO_TRY(std::move(read));
    segment = last_of(page.segments);
  }
  if (segment == nullptr || segment->end() <= range.from) co_return StoredChunk{.from = range.from};
  const std::vector<tier::Chunk>& chunks = segment->chunks;
  const auto index =
      static_cast<std::size_t>(std::ranges::lower_bound(chunks.begin(), chunks.end() - 1,
                                                        range.upto, {}, &tier::Chunk::end) -
                               chunks.begin());
  auto batches = co_await copies.archive->read_chunk(*segment, index);
  // The first download may be what is damaged.
  if (!batches && batches.error().is_damage) {
    batches = co_await copies.archive->read_chunk(*segment, index);
  }
  if (!batches && !is_loss(batches.error())) co_return std::unexpected(batches.error());
  co_return StoredChunk{
      .from = std::max(range.from, index == 0 ? segment->id.base : chunks[index - 1].end),
      .batches = batches.value_or(base::SharedBytes()),
      .segment = *segment};
}

// The next local batches, behind which it moves rest->from.
rt::Task<Result<base::SharedBytes>> take_local(storage::Log* log, storage::OffsetRange* rest) {
  const base::Offset from =
      std::max(std::exchange(rest->from, rest->upto), log->local_log_start_offset());
  if (from >= std::min(rest->upto, log->end_offset())) co_return base::SharedBytes();
  const storage::TierAccess access(*log);
  const std::size_t bytes_max = from + 1 == rest->upto ? 1 : tier::kChunkBytes;
  const storage::ReadResult part = CO_TRY(of_log(
      co_await access.read({.from = from, .upto = log->end_offset(), .bytes_max = bytes_max})));
  if (part.next_offset > from) rest->from = part.next_offset;
  co_return part.batches.flatten();
}

rt::Task<Result<WitnessFound>> last_witness_in(Copies copies, base::SharedBytes stored,
                                               storage::OffsetRange range) {
  const storage::Log& log = *copies.log;
  WitnessFound last;
  for (storage::OffsetRange rest = range; rest.from < rest.upto && !stored.empty();) {
    const base::SharedBytes local = CO_TRY(co_await take_local(copies.log, &rest));
    const ComparisonRules rules{
        .range = range,
        .fork_epoch = log.options().fork.first_own,
        .compacted_upto =
            log.options().cleanup_compact
                ? log.end_offset()
                : std::max(log.compaction_marks().compacted_upto, copies.manifest->compacted_upto),
        .log_has_loss = log.lost_from().has_value()};
    const WitnessFound found = co_await rt::run_work(
        *copies.loop, [local, stored, rules] { return last_witness_of(local, stored, rules); });
    if (found) last = found;
  }
  co_return last;
}

rt::Task<Result<WitnessFound>> last_witness(Copies copies, storage::OffsetRange range) {
  while (range.from < range.upto) {
    const StoredChunk chunk = CO_TRY(co_await last_chunk_within(copies, range));
    // Mostly the last batch is enough.
    for (const base::Offset from : {range.upto - 1, chunk.from}) {
      const WitnessFound found =
          CO_TRY(co_await last_witness_in(copies, chunk.batches, {from, range.upto}));
      if (found) co_return found;
    }
    range.upto = chunk.from;
  }
  co_return WitnessFound();
}

storage::OffsetRange comparable_below(const Copies& copies, base::Offset upto) {
  return {std::max(copies.log->local_log_start_offset(), copies.manifest->start),
          std::min({upto, copies.log->end_offset(), copies.manifest->end})};
}

struct Agreement {
  base::Offset proven_upto{0};
  bool parts = false;  // a later witness differs
};

// Two histories do not meet again, so a bisection finds where they part.
rt::Task<Result<Agreement>> agreement_below(Copies copies, base::Offset upto) {
  storage::OffsetRange open = comparable_below(copies, upto);
  Agreement agreement{.proven_upto = open.from};
  for (base::Offset at = open.upto; open.from < open.upto;
       at = open.upto - (open.upto - open.from) / 2) {
    const WitnessFound last = CO_TRY(co_await last_witness(copies, {open.from, at}));
    if (last && last->differs) {
      agreement.parts = true;
      open.upto = last->offsets.from;
    } else {
      if (last) agreement.proven_upto = std::min(last->offsets.upto, at);
      open.from = at;
    }
  }
  co_return agreement;
}

// `take` gets the hash of each key, and its offset.
template <class Take>
void for_each_key(const record::BatchView& batch, record::CodecContexts& contexts,
                  const Take& take) {
  if (batch.header().attributes.control()) return;
  auto reader = record::OutlineReader::open(batch, contexts, record::OutlineReader::Keys::kWanted);
  for (record::RecordView one; reader && reader->next(one).value_or(false);) {
    if (one.key) take(std::hash<std::string_view>()(base::as_text(*one.key)), one.offset);
  }
}

// The first offset of each transaction, by its producer and its last offset.
using TxnStarts = std::map<std::pair<base::ProducerId, base::Offset>, base::Offset>;

// Those that are aborted or open. A lost index explains no record.
rt::Task<Result<TxnStarts>> uncommitted_in(Copies copies, tier::Segment segment) {
  TxnStarts starts;
  const auto add = [&starts](const std::vector<logstate::AbortedTxn>& aborted) {
    for (const auto& txn : aborted) starts[{txn.producer_id, txn.last_offset}] = txn.first_offset;
  };
  if (segment.has_aborted) {
    auto index = co_await copies.archive->read_index(segment);
    // The first download may be what is damaged.
    if (!index && is_loss(index.error())) index = co_await copies.archive->read_index(segment);
    if (!index && !is_loss(index.error())) co_return std::unexpected(index.error());
    if (index) add(index->aborted);
  }
  add(copies.manifest->late_aborts);
  for (const tier::OpenTxn& txn : copies.manifest->open) {
    starts[{txn.producer_id, copies.manifest->end}] = txn.first_offset;
  }
  co_return starts;
}

bool is_part_of(const record::BatchHeader& batch, const TxnStarts& txns) {
  const auto txn = txns.lower_bound({batch.producer_id, batch.base_offset});
  return batch.attributes.transactional() && txn != txns.end() &&
         txn->first.first == batch.producer_id && txn->second <= batch.last_offset();
}

KeyOffsets with_keys_of(KeyOffsets keys, const StoredChunk& chunk, base::Offset upto,
                        const TxnStarts& uncommitted) {
  record::CodecContexts contexts;
  for (const record::BatchView& batch : batches_within(chunk.batches, {chunk.from, upto})) {
    // Compaction removes an aborted record without a successor.
    if (is_part_of(batch.header(), uncommitted)) continue;
    for_each_key(batch, contexts, [&](std::size_t key, base::Offset offset) {
      if (keys.size() < kDoubtedKeysMax) keys[key] = std::max(keys[key], offset);
    });
  }
  return keys;
}

KeyOffsets without_keys_of(KeyOffsets keys, const base::SharedBytes& local) {
  record::CodecContexts contexts;
  record::BatchIterator iterator(local);
  while (const std::optional<record::BatchView> batch = iterator.next().value_or(std::nullopt)) {
    for_each_key(*batch, contexts, [&](std::size_t key, base::Offset) { keys.erase(key); });
  }
  return keys;
}

// Compaction removes a record only for a later one with its key, which stays unless it is purged.
rt::Task<Result<bool>> has_foreign_key(Copies copies, storage::OffsetRange range) {
  storage::Log* log = copies.log;
  range.from = std::max(range.from, log->compaction_marks().purged_upto);
  KeyOffsets keys;
  while (range.from < range.upto && keys.size() < kDoubtedKeysMax) {
    const StoredChunk chunk = CO_TRY(co_await last_chunk_within(copies, range));
    const TxnStarts uncommitted = CO_TRY(co_await uncommitted_in(copies, chunk.segment));
    auto add = [keys = std::move(keys), chunk, range, uncommitted]() mutable {
      return with_keys_of(std::move(keys), chunk, range.upto, uncommitted);
    };
    keys = co_await rt::run_work(*copies.loop, std::move(add));
    range.upto = chunk.from;
  }
  if (keys.size() == kDoubtedKeysMax) co_return !log->lost_from();
  // The cleaner goes on meanwhile, so a successor may lie behind the present end.
  storage::OffsetRange rest{range.from, base::Offset(INT64_MAX)};
  while (!keys.empty() && rest.from < rest.upto) {
    const base::SharedBytes local = CO_TRY(co_await take_local(log, &rest));
    auto remove = [keys = std::move(keys), local]() mutable {
      return without_keys_of(std::move(keys), local);
    };
    keys = co_await rt::run_work(*copies.loop, std::move(remove));
  }
  const base::Offset kept_from =
      std::max(log->local_log_start_offset(), log->compaction_marks().purged_upto);
  co_return !log->lost_from() &&
      std::ranges::any_of(keys, [kept_from](const auto& key) { return key.second >= kept_from; });
}

}  // namespace

rt::Task<Result<bool>> differs_below(Copies copies, base::Offset upto) {
  const WitnessFound last = CO_TRY(co_await last_witness(copies, comparable_below(copies, upto)));
  co_return last.value_or(Witness()).differs;
}

rt::Task<Result<base::Offset>> same_upto(Copies copies, base::Offset upto) {
  const Agreement agreement = CO_TRY(co_await agreement_below(copies, upto));
  co_return agreement.parts ? agreement.proven_upto : upto;
}

rt::Task<Result<base::Offset>> replaceable_upto(Copies copies, base::Offset upto, bool gone_back) {
  const Agreement agreement = CO_TRY(co_await agreement_below(copies, upto));
  const base::Offset proven = agreement.proven_upto;
  if (agreement.parts) co_return proven;
  if (proven >= std::min(upto, copies.log->compaction_marks().compacted_upto)) co_return upto;
  if (gone_back) co_return proven;
  const bool foreign = CO_TRY(co_await has_foreign_key(copies, {proven, upto}));
  co_return foreign ? proven : upto;
}

bool may_be_compacted_beyond(const storage::Log& log, const tier::Manifest& stored,
                             base::Offset offset) {
  const base::Offset known = std::max(log.compaction_marks().compacted_upto,
                                      storage::TierAccess::basis(log).marks.compacted_upto);
  if (known > base::Offset(0)) return known > offset;
  if (offset >= log.local_log_start_offset()) return false;
  return stored.compacted_upto > stored.start ||
         std::ranges::any_of(stored.settings, [](const auto& setting) {
           return setting.first == "cleanup.policy" && setting.second.contains("compact");
         });
}

}  // namespace moldau::tiering
