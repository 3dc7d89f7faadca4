// Implements last-writer-wins for one partition of a compacted topic that is merged (written in
// several regions). An import, which is a record from another region, is appended only if its
// version is higher than that of its key in the log. A local write gets a timestamp above all
// timestamps in the log. So each key's records are in the order of their versions, and compaction
// and consumers arrive at the same values in every region.
//
// An import with timestamp T can lose only against records with timestamp T or later. VersionWindow
// therefore needs no index of the whole topic. It holds the keys from the first such record on,
// which are those written while the import was on its way. The code does no I/O, and each object
// has one owner at a time.
//
// An import that loses is a conflict only if a later write was made without knowing of it. It is
// none if the log has had it before, by way of a third region or before a restart.
#pragma once

#include <compare>
#include <cstddef>
#include <expected>
#include <map>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/sip_hash.h"
#include "base/time.h"
#include "links/batches.h"
#include "record/compression.h"
#include "record/reader.h"

namespace moldau::links {

// Orders the writes of one key: by timestamp, then by origin (the origin_id() of the cluster and
// topic in which the record was first written), then by offset.
struct Version {
  base::Timestamp time{-1};
  base::ProducerId origin{-1};
  // The end offset of the record's batch in the log to which it was first written.
  base::Offset end{-1};

  friend auto operator<=>(const Version&, const Version&) = default;
};

// Returns the version of the batch's records. `holder` is the origin id of the log that contains
// the batch. A batch from before the topic was merged has producer timestamps, which follow no
// order, so its version has the time 0.
[[nodiscard]] Version version_of(const record::BatchHeader& header, base::ProducerId holder);

struct ImportParameters {
  base::ProducerId peer_origin;
  // The first offset to import from the peer's log. The first batch may begin before it.
  base::Offset from{0};
  // The local offset at which the first imported batch will be appended.
  base::Offset offset{0};
  base::Timestamp delete_horizon{0};
  // Whether to fill Judged::losers with the imported writes that lose, so that the conflict topic
  // can keep them.
  bool keeps_losers = false;
  std::string peer_cluster_id;
};

// What compaction may have removed of the evidence that a losing write was known.
struct CompactedPast {
  // A write up to this time may have been overwritten in another region, and never have come here.
  // Only the region whose own write has beaten it can call it a conflict.
  base::Timestamp until{-1};
  // The compacted part of the log had the peer's batch that ends at `peer_end` there, at the local
  // offset `imported_at`. So later local writes knew of the peer's writes up to that batch.
  base::Offset peer_end{-1};
  base::Offset imported_at{-1};
};

struct Judged {
  // The batches to append to the local log.
  std::vector<record::StoredBatch> winners;
  // The peer's own writes that have lost against another region's, as batches to produce to the
  // conflict topic.
  std::vector<record::StoredBatch> losers;
};

// Returns the batches as a merged topic without compaction appends them. `reached` has for each of
// their origins the highest end offset that the log has had. A batch that ends no higher is late.
// It gets an empty batch with that offset on either side, so that the log and its producer state
// keep that offset, wherever the log is truncated or trimmed.
[[nodiscard]] std::expected<Judged, std::string> take_all(
    const Batches& batches, const ImportParameters& terms,
    std::map<base::ProducerId, base::Offset> reached, record::CodecContexts& contexts);

class VersionWindow {
 public:
  explicit VersionWindow(base::SipKey secret) : secret_(secret) {}

  // Reports whether the window covers all records with this timestamp or a later one, up to
  // scanned_to().
  [[nodiscard]] bool reaches_back_to(base::Timestamp time) const { return valid_ && from_ <= time; }
  [[nodiscard]] base::Offset scanned_to() const { return scanned_to_; }
  [[nodiscard]] std::size_t size() const { return versions_.size(); }

  // Starts an empty window for the records with timestamp `time` or later. The scan starts at
  // offset `first`, and no record before it may have such a timestamp.
  void begin(base::Timestamp time, base::Offset first);
  void forget();
  // From now on the window also holds the versions that were overwritten, which
  // ImportParameters::keeps_losers needs. They count in size(). The first call forgets the window.
  void keep_history();
  // Restricts the window to the keys in `imports`, after which it can judge only those batches.
  // That bounds its memory when very many keys were written in the meantime.
  [[nodiscard]] std::expected<void, std::string> narrow_to(const Batches& imports,
                                                           base::ProducerId peer_origin);
  [[nodiscard]] bool narrowed() const { return narrowed_; }

  // Adds the keys of `batches`, which are the local log's committed batches from scanned_to() up to
  // `upto`.
  [[nodiscard]] std::expected<void, std::string> scan(const Batches& batches, base::Offset upto,
                                                      base::ProducerId own_origin);
  // Decides which records of `imports` win. The window must have scanned to the log end offset. It
  // assumes that the winners are then appended; if they are not, the caller must call forget().
  [[nodiscard]] std::expected<Judged, std::string> judge(const Batches& imports,
                                                         const ImportParameters& terms,
                                                         const CompactedPast& past = {});

 private:
  class Choice;
  struct LowBits {
    std::size_t operator()(const base::Hash128& hash) const { return hash.low; }
  };

  template <class Visit>
  [[nodiscard]] std::expected<void, std::string> for_each_key(const record::BatchView& batch,
                                                              const Version& version, Visit visit);
  // The records of a batch that have no key share one of their own, so that they arrive once.
  [[nodiscard]] base::Hash128 key_of(const record::RecordView& record,
                                     const Version& version) const;
  [[nodiscard]] Version find(const base::Hash128& key) const;
  // Where `versions_` has a key's overwritten version. All local writes of a key share one place.
  [[nodiscard]] base::Hash128 place_of(const base::Hash128& key, const Version& version) const;
  void overwrite(const base::Hash128& key, const Version& version);
  [[nodiscard]] bool is_conflict(const base::Hash128& key, const Version& loser,
                                 const CompactedPast& past) const;

  base::SipKey secret_;
  bool valid_ = false;
  bool narrowed_ = false;
  bool keeps_history_ = false;
  base::ProducerId own_origin_{-1};
  base::Timestamp from_{0};
  base::Offset scanned_to_{0};
  boost::unordered_flat_map<base::Hash128, Version, LowBits> versions_;
  record::CodecContexts contexts_;
};

}  // namespace moldau::links
