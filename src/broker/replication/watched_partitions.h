// WatchedPartitions is what the loop of a consumer's connection knows of the partitions that the
// consumer has read to their end. Their loops watch them (quiet_partitions.h), and ring the bell at
// any change. Until then a fetch from the same position needs no visit to that loop. It belongs to
// a fetch session, or to a connection that has none, and serves one fetch at a time. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>

#include <boost/container_hash/hash.hpp>

#include "base/ids.h"
#include "rt/bell.h"

namespace moldau::broker {

// A partition as its session knows it.
struct SessionPlace {
  base::TopicName topic;  // empty when the session uses ids
  base::TopicId topic_id;
  base::PartitionIndex partition;
  friend auto operator<=>(const SessionPlace&, const SessionPlace&) = default;
};

// Brings the partitions that have changed. Each watch rings once.
using PartitionBell = rt::Bell<base::TopicIdPartition>;

// What decides the outcome of a consumer's read, beside its position.
struct ConsumerKind {
  bool committed = false;
  // The consumer may be sent to, and read from, a follower in its rack.
  bool from_followers = false;
  std::string rack;        // only a consumer that may be sent elsewhere has one
  bool debugging = false;  // it has chosen this replica
  bool for_link = false;
  friend bool operator==(const ConsumerKind&, const ConsumerKind&) = default;
};

struct ConsumerPosition {
  base::LeaderEpoch current_leader_epoch{-1};
  base::Offset fetch_offset;
  base::LeaderEpoch last_fetched_epoch{-1};
  friend bool operator==(const ConsumerPosition&, const ConsumerPosition&) = default;
};

class WatchedPartitions {
 public:
  // An estimate of the memory for one partition, here and on the loop that watches it.
  static constexpr std::size_t kPartitionBytes = 320;

  struct Entry {
    // True from the return of the visit that left a watch, until its ring is taken. Meanwhile a
    // read at `end` would yield no records, and the next three offsets.
    bool quiet = false;
    ConsumerPosition end;
    base::Offset high_watermark;
    base::Offset last_stable_offset;
    base::Offset log_start_offset;
    std::uint64_t fetch = 0;   // the last one that had the partition among its own
    std::size_t position = 0;  // in that fetch
    SessionPlace place;        // once its session has let it rest

    [[nodiscard]] bool is_quiet_at(const ConsumerPosition& at) const { return quiet && end == at; }
  };

  // Returns the number of the fetch. For another kind of consumer all partitions have changed.
  [[nodiscard]] std::uint64_t begin_fetch(const ConsumerKind& kind) {
    if (kind != kind_) {
      kind_ = kind;
      for (const auto& [id, entry] : entries_) bell_->ring(id);
    }
    return ++fetches_;
  }
  // Entries keep their addresses, and none is removed.
  [[nodiscard]] Entry& entry_of(const base::TopicIdPartition& id) { return entries_[id]; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  // Most of it is of partitions that a consumer of so many has left. Its owner then begins anew.
  [[nodiscard]] bool is_outgrown_by(std::size_t partitions) const {
    constexpr std::size_t kSpare = 64;
    return entries_.size() > 2 * partitions + kSpare;
  }
  // The watches end with the bell.
  [[nodiscard]] const std::shared_ptr<PartitionBell>& bell() const { return bell_; }

 private:
  std::unordered_map<base::TopicIdPartition, Entry, boost::hash<base::TopicIdPartition>> entries_;
  std::shared_ptr<PartitionBell> bell_ = std::make_shared<PartitionBell>();
  ConsumerKind kind_;
  std::uint64_t fetches_ = 0;
};

}  // namespace moldau::broker
