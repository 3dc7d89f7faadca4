// EraLedger knows each record of a world whose storage goes back: which must be somewhere, and
// which must not be served. It knows nothing of manifests or eras. Values; outside the seam.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace moldau::sim {

// Each record has a number, and a tag with it, by which it is found in any file or object.
using RecordSet = std::set<std::size_t>;
[[nodiscard]] std::string record_tag(std::size_t number);
[[nodiscard]] RecordSet records_in(std::string_view bytes);

RecordSet& operator+=(RecordSet& set, const RecordSet& more);
[[nodiscard]] RecordSet operator+(RecordSet set, const RecordSet& more);
[[nodiscard]] RecordSet operator-(RecordSet set, const RecordSet& less);
[[nodiscard]] RecordSet operator&(RecordSet set, const RecordSet& other);

struct EraRecord {
  enum class Fate : std::uint8_t { kUnknown, kAcknowledged, kAborted };

  std::string topic;
  base::PartitionIndex partition{0};
  std::string key;
  bool tombstone = false;
  std::optional<std::size_t> transaction;  // the number of its first record
  bool compactable = false;  // it was in its topic while an operator had that compacted
  base::Offset offset = base::kNoOffset;
  Fate fate = Fate::kUnknown;
};

// What the disks of one cluster have witnessed. It is copied with them, and goes back with them.
struct History {
  bool owns_store = false;
  RecordSet held;
  RecordSet undecided;  // of transactions that were open when the disks were copied
  RecordSet given_up;   // by its operator's commands and settings
  RecordSet deleted;
  RecordSet replaced;  // of those given up: by a later record of their key
  RecordSet brought;   // their bytes were on the disks that it began with
  RecordSet in_gaps;   // that `tier give-up` has named, and that only a cache may still serve
  std::set<std::string> emptied;         // topics whose objects go when it takes over
  std::set<std::string> deleted_topics;  // likewise, at each take-over
};

// What a consumer of committed records gets.
struct Served {
  std::multimap<std::size_t, base::Offset> offsets;  // by record
  std::string obstacle;                              // why it could not read all

  [[nodiscard]] RecordSet records() const;
};

class EraLedger {
 public:
  [[nodiscard]] std::size_t add(EraRecord record);
  [[nodiscard]] EraRecord& at(std::size_t number) { return records_.at(number); }
  [[nodiscard]] std::size_t size() const { return records_.size(); }
  [[nodiscard]] RecordSet of_topic(std::string_view topic) const;
  // All that a command about the topic concerns.
  [[nodiscard]] RecordSet in_log(const History& history, std::string_view topic) const {
    return (history.held + history.undecided) & of_topic(topic);
  }
  [[nodiscard]] std::size_t acknowledged() const { return acknowledged_.size(); }
  // Each must be served, or be restored by a command.
  [[nodiscard]] RecordSet owed() const { return acknowledged_ - released_; }
  [[nodiscard]] std::string text_of(const RecordSet& records) const;

  // A later record of its key.
  [[nodiscard]] bool has_successor(std::size_t number, const RecordSet& among) const;

  void acknowledge(History& history, std::size_t number);
  // What a copy gives up stays owed until it takes over.
  void give_up(History& history, const RecordSet& records);
  void erase(History& history, const RecordSet& records);
  // Gives up what compaction may take.
  void compact(History& history, std::string_view topic);
  // Gives up all that the store has ever had of the topic.
  void empty_store(History& history, const std::string& topic);
  void take_over(History& history);
  void release(const RecordSet& records) { released_ += records; }

  // These three yield the broken rule, or nothing. `kept`: some disk or object has them.
  [[nodiscard]] std::string observe(History& history, const Served& served, const RecordSet& kept);
  [[nodiscard]] std::string wrongly_served(const Served& served, const RecordSet& deleted,
                                           const RecordSet& replaced) const;
  // No transaction has one record served, and lacks another of `expected` that nobody has given up.
  [[nodiscard]] std::string torn(const RecordSet& served, const RecordSet& expected) const;

  RecordSet ever_stored;
  // That `tier give-up` has named. Every copy reads the owner's manifests, also on older disks.
  RecordSet accepted_gaps;
  std::set<std::string> ever_untiered;  // topics
  // As of the last `moldau tier sync`. It goes back with the store.
  History synced;
  RecordSet ever_synced;

 private:
  std::vector<EraRecord> records_;
  RecordSet acknowledged_;
  RecordSet released_;
  RecordSet ever_given_up_;
};

}  // namespace moldau::sim
