// Compaction decides which records of a log stay: of each key the newest one, as far as the offset
// map reaches. Two passes over the same batches: add_keys() from the first offset that was never
// cleaned on, until the map is full; then clean() from the beginning of the log, which gives the
// batches as they are to be written. Kept besides, as Kafka keeps them: what lies behind the map;
// tombstones until their horizon; the headers of each producer's last five batches, by which one
// that is sent again is recognised after a crash (Kafka keeps the last one, and may then store the
// others twice, an old value behind a newer one), and of the batch that ends at the high watermark;
// markers of transactions whose data is still there, and those until their horizon. Records of
// aborted transactions go. A record without a key stays, unlike in Kafka: nothing can replace it.
// Checksums are checked: damage is not sealed anew, and a batch that cannot be read ends the run.
// Runs on rt::Work, one call at a time. Source: storage/.../log/Cleaner.java, KIP-534.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/batch.h"
#include "record/compression.h"
#include "record/reader.h"
#include "storage/error.h"
#include "storage/internal/cleaner/cleaned_txns.h"
#include "storage/internal/cleaner/offset_map.h"
#include "storage/internal/cleaner/tombstones.h"

namespace moldau::storage::internal {

[[nodiscard]] inline bool is_tombstone(const record::RecordView& record) {
  return record.key.has_value() && !record.value.has_value();
}

// What a producer wrote last, if it is still known: nothing when that was a marker.
struct LastOfProducer {
  base::ProducerId producer_id{-1};
  std::optional<base::Offset> data_offset;
  // It may send the batches from the one on that ends here again.
  base::Offset from{0};
  base::ProducerEpoch epoch{-1};
};

struct CompactionRules {
  base::Offset first_dirty{0};
  base::Offset untouched_from{INT64_MAX};  // see DirtyRange
  std::size_t keys_max = 1;                // of the map
  base::SipKey secret;
  base::Timestamp now{0};
  base::Timestamp delete_horizon{0};  // of tombstones that are seen for the first time
  base::Offset tombstones_kept_from{INT64_MAX};
  base::Offset high_watermark{0};
  base::Offset emptied_below{0};          // no record below it stays; at most the log start
  std::vector<LastOfProducer> producers;  // in order of their ids
};

struct CleanedBatches {
  base::SharedBytes bytes;  // the batches, one after the other
  std::vector<record::BatchHeader> headers;
  std::uint64_t records_read = 0;
  std::uint64_t records_kept = 0;
};

struct ExpiredTombstones {
  std::vector<base::Offset> offsets;  // ascending
  std::vector<base::SharedBytes> keys;
};

class Compaction {
 public:
  explicit Compaction(CompactionRules rules) : rules_(std::move(rules)) {}

  // Whole batches, in order. False when the map is full and no transaction of which it has keys is
  // open: the first pass ends here.
  [[nodiscard]] Result<bool> add_keys(const base::SharedBytes& batches);
  // Nothing is missing below: compaction had left gaps.
  void reach(base::Offset offset) {
    if (!full_) end_ = std::max(end_, std::min(offset, rules_.untouched_from));
  }
  // What the map takes from its first use on.
  [[nodiscard]] std::size_t map_bytes() const { return OffsetMap::bytes_for(rules_.keys_max); }
  // Where the keys that the map has end: what is below is clean after the second pass.
  [[nodiscard]] base::Offset end() const { return end_; }

  [[nodiscard]] base::Offset emptied_below() const { return rules_.emptied_below; }

  // Why add_keys() failed, if that was it: the marker of an aborted transaction that add_aborted()
  // did not tell of.
  [[nodiscard]] std::optional<base::Offset> unlisted_abort() const { return unlisted_abort_; }

  // For each pass: the aborted transactions of the segments it is about to walk.
  void add_aborted(const std::vector<logstate::AbortedTxn>& txns) { txns_.add_aborted(txns); }
  void begin_second_pass() { txns_ = CleanedTxns(); }
  [[nodiscard]] Result<CleanedBatches> clean(const base::SharedBytes& batches);
  [[nodiscard]] std::vector<logstate::AbortedTxn> take_txn_index() { return txns_.take_index(); }

  // From now on tombstones and markers at or above `limit` stay, whatever their horizon.
  void purge_below(base::Offset limit) { purge_limit_ = limit; }
  // The offset behind the last tombstone or marker that was purged since the call before.
  [[nodiscard]] std::optional<base::Offset> take_purged() { return std::exchange(purged_, {}); }
  // The tombstones that the second pass has kept since the call before.
  [[nodiscard]] std::optional<Tombstones> take_kept() { return std::exchange(kept_, {}); }

  // Returns the tombstones that clean() may purge from these batches.
  [[nodiscard]] Result<ExpiredTombstones> expired_in(const base::SharedBytes& batches);
  // The next clean() purges no tombstone at these offsets, which ascend. take_kept() reports
  // `until` as their horizon.
  void spare(std::vector<base::Offset> offsets, base::Timestamp until) {
    spared_ = std::move(offsets);
    spared_until_ = until;
  }

 private:
  friend class CompactedRecords;
  void make_map();
  [[nodiscard]] bool has_expired(const record::BatchHeader& header, base::Offset offset) const;
  [[nodiscard]] bool keeps_tombstone(const record::BatchHeader& header, base::Offset offset);
  // Whether the tombstone or marker at this offset goes, which is then counted as purged.
  [[nodiscard]] bool purges(const record::BatchHeader& header, base::Offset offset);
  [[nodiscard]] Result<bool> add_batch(const record::BatchView& batch);
  [[nodiscard]] bool may_come_again(const record::BatchHeader& header) const;
  [[nodiscard]] Result<void> clean_batch(const record::BatchView& batch, CleanedBatches& cleaned,
                                         base::ByteBuffer& out);

  CompactionRules rules_;
  std::unique_ptr<OffsetMap> keys_;  // made by the first use: not on a loop
  base::Offset end_{0};
  bool full_ = false;  // the map
  base::Offset purge_limit_{INT64_MAX};
  std::optional<base::Offset> purged_;
  std::optional<Tombstones> kept_;
  std::vector<base::Offset> spared_;
  base::Timestamp spared_until_{0};
  CleanedTxns txns_;
  std::optional<base::Offset> unlisted_abort_;
  record::CodecContexts contexts_;
};

}  // namespace moldau::storage::internal
