// Erases keys from a compacted topic: finds their values, writes tombstones, and has every broker
// compact until erasure::Verdict says that nothing remains. It stores nothing, so a run may end at
// any moment and be repeated. One loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "erasure/verdict.h"

namespace moldau::eraser {

inline constexpr std::chrono::seconds kDefaultWait = std::chrono::minutes(10);
inline constexpr std::chrono::seconds kWaitMax = std::chrono::days(30);

struct Key {
  std::string bytes;
  std::string label;  // for messages
  // A clause, if the key was given with a character that may be no part of it. Such a key must
  // exist.
  std::string oddity = {};
  // What the first read has found. A key is known by a value or by a tombstone.
  bool known = false;
  std::int64_t values = 0;
  std::set<base::PartitionIndex> partitions = {};  // those with values
  std::string schema_header = {};  // by which its last record with one names the key's schema
};

struct Order {
  base::TopicName topic;
  std::vector<Key> keys;  // no two are equal
  bool if_exists = false;
  bool execute = false;
  base::Duration wait = kDefaultWait;  // from the tombstones on
  std::function<void(const std::vector<erasure::Remaining>&)> progress = nullptr;
};

struct Receipt {
  std::string cluster_id;
  base::TopicId topic_id;
  base::Timestamp time{0};
  bool read_only = false;  // a link writes the topic, so the tombstones are its source's
  bool fenced = false;     // read-only, and no link writes it: another cluster has taken over
  std::vector<Key> keys;
  bool erased = false;
  std::vector<erasure::Remaining> remaining;
  std::vector<wire::CompactLogsResponse::Copy> copies;
  // The topics among `copies` that were read, and have no value of the keys.
  std::set<std::string> clean_copies;
};

// Without Order::execute the receipt is the plan, whose `remaining` has the copies with values.
// An error means that nothing was written.
[[nodiscard]] rt::Task<client::ClientResult<Receipt>> erase(client::Cluster* cluster, Order order);

}  // namespace moldau::eraser
