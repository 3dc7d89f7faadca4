// Activity is what a broker tells the web console of any node beyond Kafka's protocol: its load in
// the last hour, the rates of topics, what the tier's store has of them, the age of its backup, and
// how far its groups are behind. A request with the tagged field gets it in the same field of the
// response: ListGroups the lags, DescribeLogDirs the rest. Kafka ignores the field. Plain values;
// any loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "rt/task.h"
#include "wire/unknown_tag.h"

namespace moldau::broker {

inline constexpr std::chrono::seconds kActivityPeriod{10};
inline constexpr std::size_t kActivitySamplesMax = 360;

struct ActivityWish {
  bool load = false;
  bool topics = false;
  std::optional<base::GroupId> group;  // only its lag, and with its history

  [[nodiscard]] wire::UnknownTag to_tag() const;
  [[nodiscard]] static std::optional<ActivityWish> in(const wire::UnknownTags& tags);
  friend bool operator==(const ActivityWish&, const ActivityWish&) = default;
};

// What clients wrote and read within `millis`.
struct Flow {
  std::int64_t millis = 0;
  std::int64_t bytes_in = 0;
  std::int64_t bytes_out = 0;
  std::int64_t records_in = 0;
  friend bool operator==(const Flow&, const Flow&) = default;
};

struct LoadSample {
  base::Timestamp at;  // the end of its period
  Flow flow;
  std::int64_t produce_p50_us = -1;  // -1: there was no such request
  std::int64_t produce_p99_us = -1;
  friend bool operator==(const LoadSample&, const LoadSample&) = default;
};

struct TopicFlow {
  base::TopicName topic;
  Flow flow;
  friend bool operator==(const TopicFlow&, const TopicFlow&) = default;
};

// Of a replica of a tiered topic. Both sizes are -1 unless it leads and has read its manifest.
struct TieredSize {
  base::TopicName topic;
  std::int64_t partition = 0;
  std::int64_t stored_bytes = -1;
  std::int64_t uncopied_bytes = -1;
  friend bool operator==(const TieredSize&, const TieredSize&) = default;
};

// Of one partition when the wish names the group, else the sum over a topic.
struct ActivityLag {
  base::GroupId group;
  base::TopicName topic;
  std::int64_t records = 0;
  std::int64_t age_ms = 0;  // of the oldest unread record; -1 when that is not known
  std::int64_t lost = 0;    // deleted before the group read them
  base::PartitionIndex partition{-1};
  base::Offset committed{-1};
  base::Offset end{-1};

  // Takes the sums, and the greater age.
  void add(const ActivityLag& other);
  friend bool operator==(const ActivityLag&, const ActivityLag&) = default;
};

struct LagSample {
  base::Timestamp at;
  std::int64_t records = 0;
  std::int64_t age_ms = 0;
  friend bool operator==(const LagSample&, const LagSample&) = default;
};

struct Activity {
  std::vector<LoadSample> load;
  // Comes with the load. It is the age of the last backup that this broker has completed or found
  // current, or -1 if the broker has only tried. A broker that never had to write one has nothing.
  std::optional<std::int64_t> backup_age_ms;
  // Rates need two looks. With them, a topic that is not listed had no traffic.
  bool has_flows = false;
  std::vector<TopicFlow> flows;
  std::vector<TieredSize> tiered;
  std::vector<base::TopicName> unstable;  // topics with an open transaction
  std::vector<ActivityLag> lags;          // by group and topic
  std::vector<LagSample> lag_history;

  [[nodiscard]] wire::UnknownTag to_tag() const;
  // Empty when the field is not there.
  [[nodiscard]] static Activity in(const wire::UnknownTags& tags);
  friend bool operator==(const Activity&, const Activity&) = default;
};

struct LagReading {
  std::shared_ptr<const std::vector<ActivityLag>> lags;  // of all partitions; never null
  std::vector<LagSample> history;                        // of the one that was named
};

// Loop 0.
class ActivitySource {
 public:
  [[nodiscard]] virtual rt::Task<Activity> load(ActivityWish wish) = 0;
  [[nodiscard]] virtual rt::Task<LagReading> lags(std::optional<base::GroupId> group) = 0;
  // The store has a complete backup as of `time`. Zero: this broker begins to write backups.
  virtual void record_backup(base::Timestamp time) = 0;

 protected:
  ~ActivitySource() = default;
};

}  // namespace moldau::broker
