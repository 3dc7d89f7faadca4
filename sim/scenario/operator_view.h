// What can be seen of three linked regions at one moment: their logs, their groups' offsets, and
// what their links say of themselves. Values; outside the seam.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/scenario/region_names.h"

namespace moldau::sim {

using TopicSet = std::set<std::string>;

// No two writes have the same value, and a key belongs to one partition.
struct SeenRecord {
  std::size_t partition = 0;
  std::int64_t offset = 0;
  std::string key;
  std::string value;
  bool committed = true;
  bool imported = false;  // by a merge
};

struct SeenLog {
  std::int64_t start = 0;
  std::int64_t stable = 0;
  std::int64_t end = 0;
};

struct SeenTopic {
  std::string id;
  bool writable = true;
  bool draining = false;
  bool compacted = false;
  bool merged = false;
  bool led = true;   // else some logs are missing here
  std::string link;  // that mirrors it, or has done so last
  std::string residency;
  std::string fence;      // as it is stored, with the id of the mirror that has set it
  std::int64_t step = 0;  // a fence raises it, and so does its end
  std::string lifted;     // the last fence that `link forget` has lifted
  std::string holds;
  std::string minimum;
  bool locked = false;
  std::vector<SeenLog> logs;
  std::vector<SeenRecord> records;  // by partition and offset

  [[nodiscard]] bool has(const std::string& value) const;
  [[nodiscard]] bool is_fenced_for(const SeenTopic& mirror) const {
    return fence.contains(mirror.id);
  }
  [[nodiscard]] bool has_open_transaction() const;
  // Whether the record lies behind an open transaction, where no merge reads it yet.
  [[nodiscard]] bool awaits_transaction(const std::string& value) const;
  // Nobody in these worlds releases a hold, or changes a minimum after locking it.
  [[nodiscard]] bool keeps_protection_of(const SeenTopic& earlier) const;
  [[nodiscard]] bool begins_behind(const SeenTopic& other) const;
  // The last committed value of each key.
  [[nodiscard]] std::map<std::string, std::string> table() const;
};

// Offsets of the source, without `upto`.
struct SeenSkip {
  std::size_t partition = 0;
  std::int64_t from = 0;
  std::int64_t upto = 0;
};

// What a link says of one topic.
struct SeenCopy {
  std::string state;
  std::string problem;
  std::int64_t lag = 0;
  std::vector<SeenSkip> skipped;

  // It says that it has all.
  [[nodiscard]] bool is_current() const;
  [[nodiscard]] bool is_halted() const;
  [[nodiscard]] bool has_skipped(const SeenRecord& one) const;
};

// A link is named after its source.
struct LinkRoute {
  std::size_t into = 0;
  std::size_t from = 0;

  [[nodiscard]] std::string name() const { return std::string(kRegionNames.at(from)); }
  [[nodiscard]] std::string text() const;
  friend auto operator<=>(const LinkRoute&, const LinkRoute&) = default;
};

struct SeenLink {
  bool merges = false;
  bool paused = false;
  TopicSet pattern;
  std::string state;
  std::string problem;
  std::map<std::string, SeenCopy> topics;
};

struct TopicAt {
  std::size_t region = 0;
  std::string topic;

  [[nodiscard]] std::string text() const;
  friend auto operator<=>(const TopicAt&, const TopicAt&) = default;
};

// Where the one group of these worlds has an offset.
struct GroupSpot {
  TopicAt place;
  std::size_t partition = 0;

  friend auto operator<=>(const GroupSpot&, const GroupSpot&) = default;
};

struct RegionsView {
  std::map<TopicAt, SeenTopic> topics;
  std::map<LinkRoute, SeenLink> links;
  std::map<GroupSpot, std::int64_t> offsets;

  // Null for what is not there.
  [[nodiscard]] const SeenTopic* topic(std::size_t region, const std::string& name) const;
  [[nodiscard]] const SeenCopy* copy(LinkRoute route, const std::string& name) const;
  // Why a link has not come to rest; empty when all have.
  [[nodiscard]] std::string unrest() const;
  // For the world's log.
  [[nodiscard]] std::vector<std::string> lines() const;
};

}  // namespace moldau::sim
