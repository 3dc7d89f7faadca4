#include "backup/cut_tail.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "backup/restore_losses.h"
#include "base/number_text.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "link_state/linked_topic.h"
#include "record/control.h"
#include "tier/names.h"
#include "tiering/lost_objects.h"
#include "tiering/rescue.h"

namespace moldau::backup {
namespace {

// Leaves room for the suffix in a topic's name.
constexpr std::size_t kTailsStemMax = 200;
// Setting a tail aside holds a segment twice.
constexpr std::size_t kTransfersForTail = kStoreCallsAtOnce / 4;

tiering::Archive tail_archive(Job& job, const TailTerms& terms) {
  base::Uuid id = terms.topic->topic.id.value();
  id.lsb ^= static_cast<std::uint64_t>(terms.old->cut_time().value());
  return job.archive(tier::partition_prefix(
      tier::rescue_folder(job.node()->cluster_id()),
      {base::TopicId(id), base::PartitionIndex(static_cast<std::int32_t>(terms.partition))}));
}

tier::Manifest empty_tail(Job& job, const TailTerms& terms) {
  const OldTopic& topic = terms.topic->topic;
  tier::Manifest manifest{.leader_epoch = base::LeaderEpoch(0),
                          .synced = job.loop().wall_now(),
                          .topic = base::TopicName(tails_name(topic, terms.old->cut_time())),
                          .partitions = topic.partitions,
                          .settings = {topic.settings.begin(), topic.settings.end()}};
  tiering::use_rescue_settings(manifest);
  return manifest;
}

// Reads a manifest's batches from an offset on, a chunk at a time.
class StoredBatches {
 public:
  StoredBatches(const tiering::Archive* archive, const tier::Manifest* manifest, base::Offset from)
      : archive_(archive), manifest_(manifest), next_(std::max(from, manifest->start)) {}

  // Empty at the end.
  rt::Task<objects::Result<std::vector<record::BatchView>>> next();
  // Of a batch that the last call has given.
  [[nodiscard]] bool is_aborted(const record::BatchHeader& batch) const {
    return batch.attributes.transactional() && std::ranges::any_of(aborted_, [&](const auto& txn) {
             return txn.producer_id == batch.producer_id && txn.first_offset <= batch.base_offset &&
                    batch.base_offset <= txn.last_offset;
           });
  }

 private:
  const tiering::Archive* archive_;
  const tier::Manifest* manifest_;
  base::Offset next_;
  tier::Segment segment_;
  std::vector<logstate::AbortedTxn> aborted_;
};

rt::Task<objects::Result<std::vector<record::BatchView>>> StoredBatches::next() {
  std::vector<record::BatchView> batches;
  while (batches.empty() && next_ < manifest_->end) {
    if (segment_.chunks.empty() || segment_.end() <= next_) {
      segment_ = CO_TRY(co_await archive_->segment_at(manifest_, next_)).value_or(tier::Segment());
      if (segment_.chunks.empty()) break;
      aborted_.clear();
      if (segment_.has_aborted) aborted_ = CO_TRY(co_await archive_->read_index(segment_)).aborted;
      aborted_.insert(aborted_.end(), manifest_->late_aborts.begin(), manifest_->late_aborts.end());
    }
    const std::size_t place = segment_.chunk_at(next_);
    const base::SharedBytes bytes = CO_TRY(co_await archive_->read_chunk(segment_, place));
    for (record::BatchIterator iterator(bytes); iterator.remaining() > 0;) {
      const std::optional<record::BatchView> batch = iterator.next().value_or(std::nullopt);
      if (!batch) co_return tiering::refusal("a batch behind the cut cannot be read");
      if (batch->header().next_offset() > next_) batches.push_back(*batch);
    }
    next_ = segment_.chunks[place].end;
  }
  co_return batches;
}

base::SharedBytes as_plain_batch(const record::BatchView& view, base::Offset at) {
  record::StoredBatch batch = view.stored();
  record::BatchHeader& header = batch.header;
  header.attributes.bits &= static_cast<std::uint16_t>(~record::BatchAttributes::kTransactionalBit);
  header.producer_id = base::kNoProducerId;
  header.producer_epoch = base::kNoProducerEpoch;
  header.base_sequence = base::kNoSequence;
  header.crc = record::checksum(header, batch.body.span());
  batch.assign(at, base::LeaderEpoch(0));
  return batch.flatten();
}

// The leader of the restored partition aborts what is open at its end.
bool is_lost_to(const tier::Manifest& kept, const record::BatchHeader& batch) {
  if (batch.attributes.control()) return false;
  return batch.base_offset >= kept.end ||
         (batch.attributes.transactional() && std::ranges::any_of(kept.open, [&](const auto& txn) {
            return txn.producer_id == batch.producer_id && txn.first_offset <= batch.base_offset;
          }));
}

base::Offset first_lost(const tier::Manifest& kept) {
  base::Offset first = kept.end;
  for (const tier::OpenTxn& txn : kept.open) first = std::min(first, txn.first_offset);
  return first;
}

class TailCutter {
 public:
  TailCutter(Job* job, TailTerms terms, tier::Manifest whole)
      : job_(job),
        terms_(std::move(terms)),
        archive_(job->archive(terms_.prefix)),
        tail_(tail_archive(*job, terms_)),
        whole_(std::move(whole)) {}

  rt::Task<objects::Result<CutPartition>> run();
  // The offset from which commits are cut off. Nothing when the cut takes nothing from the
  // partition.
  rt::Task<objects::Result<std::optional<base::Offset>>> find_start();

 private:
  // Nothing when the cut does not speak of the partition.
  [[nodiscard]] std::optional<base::Offset> end_in_cut() const;
  rt::Task<objects::Result<bool>> may_have_commits();
  // The manifest's end when there is none.
  rt::Task<objects::Result<base::Offset>> first_commit_from(base::Offset from);
  // Yields the number of records.
  rt::Task<objects::Result<std::int64_t>> set_aside(const tier::Manifest* kept);
  rt::Task<objects::Result<void>> append_segment(std::vector<record::BatchView> batches,
                                                 tier::Manifest* tail);

  Job* job_;
  TailTerms terms_;
  tiering::Archive archive_;
  tiering::Archive tail_;
  tier::Manifest whole_;
};

std::optional<base::Offset> TailCutter::end_in_cut() const {
  if (const auto& listed = terms_.topic->in_cut) {
    if (listed->ends.empty()) return std::nullopt;
    return terms_.partition < listed->ends.size() ? listed->ends[terms_.partition]
                                                  : base::Offset(0);
  }
  const OldTopic& topic = terms_.topic->topic;
  const bool deleted_before = !topic.in_force && terms_.topic->written < terms_.old->cut_time();
  if (deleted_before || config::is_copying(config::topic_link_of(topic.settings).state))
    return std::nullopt;
  // It is newer than the cut, but for the records that it has from a fork or a restore.
  const std::int64_t own =
      base::parse_integer(config::text_at(topic.settings, links::kForkEpochKey)).value_or(0);
  for (const logstate::EpochEntry& entry : whole_.epochs) {
    if (entry.epoch.value() >= own) return entry.start_offset;
  }
  return whole_.end;
}

// Saves reading the tail of a partition that has no transactions.
rt::Task<objects::Result<bool>> TailCutter::may_have_commits() {
  if (whole_.highest_producer_id == base::kNoProducerId) co_return false;
  if (const auto& listed = terms_.topic->in_cut; listed && listed->has_commits) co_return true;
  const logstate::ProducerState producers =
      CO_TRY(co_await tiering::producers_at_end(&archive_, &whole_, {}));
  co_return producers.commits_end() > base::Offset(0) || producers.has_open_transactions();
}

rt::Task<objects::Result<base::Offset>> TailCutter::first_commit_from(base::Offset from) {
  for (StoredBatches stored(&archive_, &whole_, from);;) {
    const std::vector<record::BatchView> batches = CO_TRY(co_await stored.next());
    if (batches.empty()) co_return whole_.end;
    for (const record::BatchView& batch : batches) {
      if (batch.magic() != record::kMagic2 || !batch.header().attributes.control()) continue;
      const auto marker = record::read_end_txn(batch.header(), batch.body()).value_or(std::nullopt);
      if (marker && marker->committed) co_return batch.header().base_offset;
    }
  }
}

rt::Task<objects::Result<void>> TailCutter::append_segment(std::vector<record::BatchView> batches,
                                                           tier::Manifest* tail) {
  if (batches.empty()) co_return objects::Result<void>();
  const base::LeaderEpoch epoch(0);
  logstate::ProducerState none;
  tier::SegmentBuilder builder(*tail, none, {}, tier::kChunkBytes);
  for (const record::BatchView& batch : std::exchange(batches, {})) {
    if (batch.magic() != record::kMagic2 || !builder.add(as_plain_batch(batch, builder.end()))) {
      co_return tiering::refusal("a batch behind the cut cannot be set aside; use --latest");
    }
  }
  CO_TRY(co_await tail_.write_segment(
      builder.finish(tail_.new_id(tail->end, epoch), {}, job_->loop().wall_now())));
  co_return co_await tail_.seal_pages(tail, epoch);
}

rt::Task<objects::Result<std::int64_t>> TailCutter::set_aside(const tier::Manifest* kept) {
  tiering::Stored tail = CO_TRY(co_await tail_.load());
  tail.manifest = empty_tail(*job_, terms_);
  StoredBatches stored(&archive_, &whole_, first_lost(*kept));
  std::vector<record::BatchView> gathered;
  std::size_t bytes = 0;  // of the chunks that `gathered` keeps in memory
  std::int64_t records = 0;
  for (bool more = true; more;) {
    const std::vector<record::BatchView> batches = CO_TRY(co_await stored.next());
    more = !batches.empty();
    for (const record::BatchView& batch : batches) {
      bytes += batch.size();
      if (!is_lost_to(*kept, batch.header()) || stored.is_aborted(batch.header())) continue;
      records += batch.header().record_count;
      gathered.push_back(batch);
    }
    if (more && bytes < tier::kSegmentBytes) continue;
    CO_TRY(co_await append_segment(std::exchange(gathered, {}), &tail.manifest));
    bytes = 0;
  }
  if (records > 0) CO_TRY(co_await tail_.commit(std::move(tail)));
  co_return records;
}

rt::Task<objects::Result<std::optional<base::Offset>>> TailCutter::find_start() {
  const std::optional<base::Offset> listed = end_in_cut();
  const base::Offset from = std::max(listed.value_or(base::Offset(0)), base::Offset(0));
  if (from >= whole_.end && whole_.open.empty()) co_return std::nullopt;
  if (!CO_TRY(co_await may_have_commits())) co_return std::nullopt;
  if (!listed) {
    name_loss(*job_, word::kTransaction, partition_text(terms_.topic->topic.name, terms_.partition),
              "the cut does not cover it, so its last transactions can be torn");
    co_return std::nullopt;
  }
  co_return from;
}

rt::Task<objects::Result<CutPartition>> TailCutter::run() {
  CutPartition uncut{.manifest = whole_};
  const std::optional<base::Offset> found = CO_TRY(co_await find_start());
  if (!found) co_return uncut;
  const base::Offset end = CO_TRY(co_await first_commit_from(*found));
  // Leaders copy only decided transactions, but nothing says how those at a fork's end have ended.
  if (end == whole_.end && (whole_.open.empty() || whole_.was_cut)) co_return uncut;
  tiering::Stored stored = CO_TRY(co_await archive_.load());
  if (stored.manifest != whole_ || whole_.leader_epoch != base::kNoLeaderEpoch) {
    co_return tiering::refusal("another restore of it is running; run this one again afterwards");
  }
  const base::LeaderEpoch writer = std::max(whole_.highest_epoch(), base::LeaderEpoch(0));
  stored.manifest = CO_TRY(co_await archive_.cut(
      whole_, {.end = end, .writer = writer, .garbage_due = job_->loop().wall_now()}));
  if (end < whole_.end && whole_.compacted_upto > first_lost(stored.manifest)) {
    uncut.obstacle = "compaction may have removed values that its keys had at the cut";
    co_return uncut;
  }
  if (!co_await job_->transfers().acquire(kTransfersForTail, job_->limit().token)) {
    co_return tiering::refusal("the job was stopped");
  }
  auto aside = co_await set_aside(&stored.manifest);
  job_->transfers().release(kTransfersForTail);
  const std::int64_t records = CO_TRY(std::move(aside));
  stored = CO_TRY(co_await archive_.commit(std::move(stored)));
  co_return CutPartition{.manifest = std::move(stored.manifest), .records_aside = records};
}

}  // namespace

std::string tails_name(const OldTopic& topic, base::Timestamp cut_time) {
  return topic.name.value().substr(0, kTailsStemMax) + ".behind-cut-" +
         std::to_string(cut_time.value());
}

rt::Task<Outcome<CutPartition>> end_at_cut(Job* job, TailTerms terms, tier::Manifest adopted) {
  TailCutter cutter(job, std::move(terms), adopted);
  auto done = co_await cutter.run();
  if (done || !tiering::is_loss(done.error())) co_return outcome_of(std::move(done));
  co_return CutPartition{.manifest = std::move(adopted), .obstacle = done.error().message};
}

rt::Task<> check_cut_covers(Job* job, TailTerms terms, tier::Manifest manifest) {
  TailCutter cutter(job, std::move(terms), std::move(manifest));
  // end_at_cut() reports an error of the store.
  std::ignore = co_await cutter.find_start();
}

rt::Task<Outcome<void>> complete_tails(Job* job, TailTerms terms) {
  for (; std::cmp_less(terms.partition, terms.topic->topic.partitions); ++terms.partition) {
    const tiering::Archive archive = tail_archive(*job, terms);
    if (CO_TRY(outcome_of(co_await archive.load())).version) continue;
    CO_TRY(outcome_of(co_await archive.commit({.manifest = empty_tail(*job, terms)})));
  }
  co_return Outcome<void>();
}

}  // namespace moldau::backup
