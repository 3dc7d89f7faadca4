#include "tiering/same_batches.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/result.h"
#include "record/compare.h"
#include "record/placeholder.h"
#include "rt/work.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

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
};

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

// Of two batches that overlap. With kUnknown they are no witness.
record::Match match_of(const record::BatchView& local, const record::BatchView& stored,
                       const ComparisonRules& rules) {
  const record::BatchHeader& our = local.header();
  const record::BatchHeader& their = stored.header();
  if (our.partition_leader_epoch < rules.fork_epoch) return record::Match::kSame;
  if (our.base_offset == their.base_offset && our.crc == their.crc) return record::Match::kSame;
  if (rules.log_has_loss && record::is_placeholder(our)) return record::Match::kUnknown;
  if (our.base_offset >= rules.compacted_upto) return record::Match::kDifferent;
  return record::compare(local, stored);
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
      const record::Match match = match_of(ours.back(), theirs.back(), rules);
      if (match != record::Match::kUnknown) return Witness{both, match != record::Match::kSame};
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
      .batches = batches.value_or(base::SharedBytes())};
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
  const bool hidden = proven < std::min(upto, copies.log->compaction_marks().compacted_upto);
  co_return agreement.parts || (gone_back && hidden) ? proven : upto;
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
