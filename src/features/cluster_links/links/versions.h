// Last writer wins, for one partition of a merged table. An import is appended only if its version
// is above that of its key in the log, and a local write gets a time above all that the log has. So
// for each key the order of the log is that of the versions, and compaction and consumers come to
// the same table in every region.
//
// An import of time T can lose only against records of time T or later. VersionWindow therefore
// needs no index of the whole table: it holds the keys of the log from the first such record on,
// which are those written while the import was on its way. Pure; one owner at a time.
#pragma once

#include <compare>
#include <cstddef>
#include <expected>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/sip_hash.h"
#include "base/time.h"
#include "links/batches.h"
#include "record/compression.h"

namespace moldau::links {

struct Version {
  base::Timestamp time{-1};
  base::ProducerId origin{-1};
  base::Offset end{-1};  // of its batch at the origin

  friend auto operator<=>(const Version&, const Version&) = default;
};

// What was written before its topic was merged has the producers' times, which follow no order. It
// has the time 0.
[[nodiscard]] Version version_of(const record::BatchHeader& header, base::ProducerId holder);

struct ImportTerms {
  base::ProducerId peer_origin;
  base::Offset from{0};    // in the peer's log; the first batch may begin before it
  base::Offset offset{0};  // where the first import will be appended
  base::Timestamp delete_horizon{0};
  bool keeps_losers = false;
  std::string peer_cluster_id;
};

struct Judged {
  std::vector<record::StoredBatch> winners;
  // The peer's own writes that have lost against another region's, as batches to produce.
  std::vector<record::StoredBatch> losers;
};

// Of a topic without compaction: the peer's own batches that end behind `imported`.
[[nodiscard]] std::expected<Judged, std::string> take_all(const Batches& batches,
                                                          const ImportTerms& terms,
                                                          base::Offset imported,
                                                          record::CodecContexts& contexts);

class VersionWindow {
 public:
  explicit VersionWindow(base::SipKey secret) : secret_(secret) {}

  // Whether it knows all records of that time and later, up to scanned_to().
  [[nodiscard]] bool reaches_back_to(base::Timestamp time) const { return valid_ && from_ <= time; }
  [[nodiscard]] base::Offset scanned_to() const { return scanned_to_; }
  [[nodiscard]] std::size_t size() const { return versions_.size(); }

  // `first`: no record before it has that time or a later one.
  void begin(base::Timestamp time, base::Offset first);
  void forget();
  // From now on it takes only the keys of these batches, so it is good for judging them alone.
  // That bounds its memory when very many keys were written meanwhile.
  [[nodiscard]] std::expected<void, std::string> narrow_to(const Batches& imports);
  [[nodiscard]] bool narrowed() const { return narrowed_; }

  // The committed batches of the log from scanned_to() up to `upto`.
  [[nodiscard]] std::expected<void, std::string> scan(const Batches& batches, base::Offset upto,
                                                      base::ProducerId own_origin);
  // Only when it has scanned to the log's end. It counts the winners as appended; if they are not,
  // forget() has to follow.
  [[nodiscard]] std::expected<Judged, std::string> judge(const Batches& imports,
                                                         const ImportTerms& terms);

 private:
  class Choice;
  struct LowBits {
    std::size_t operator()(const base::Hash128& hash) const { return hash.low; }
  };

  template <class Visit>
  [[nodiscard]] std::expected<void, std::string> for_each_key(const record::BatchView& batch,
                                                              Visit visit);

  base::SipKey secret_;
  bool valid_ = false;
  bool narrowed_ = false;
  base::Timestamp from_{0};
  base::Offset scanned_to_{0};
  boost::unordered_flat_map<base::Hash128, Version, LowBits> versions_;
  record::CodecContexts contexts_;
};

}  // namespace moldau::links
