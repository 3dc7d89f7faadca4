// How a feature takes part in the partitions of a loop, so that replication need not know it. The
// node adds one PartitionFeature for each feature and loop. That gives observers and an append
// policy to the partitions whose settings ask for them. All calls come on the partition's loop.
#pragma once

#include <expected>
#include <string>

#include "base/time.h"
#include "config/topic_config.h"
#include "record/validate.h"
#include "rt/task.h"
#include "storage/log_store.h"
#include "wire/error_code.h"

namespace moldau::broker {

class Partition;

// State that follows a partition, such as a coordinator or an index. Its methods are called in the
// middle of the partition's step, so they may only note the event.
class PartitionObserver {
 public:
  virtual ~PartitionObserver() = default;

  // The log was opened, the settings have changed, or the partition has stopped.
  virtual void setup_changed() {}
  // Role or leader epoch have changed.
  virtual void role_changed() {}
  // Role, leader epoch or high watermark have changed.
  virtual void partition_changed() {}
  // The log's offsets, segments or directory may have changed.
  virtual void log_changed() {}
  // The log has lost records that were not committed.
  virtual void records_lost() {}
};

// Rules for a leader's appends, beyond Kafka's. This base class has none.
class AppendPolicy {
 public:
  struct Rejection {
    wire::ErrorCode error = wire::ErrorCode::kNone;
    std::string message;
  };

  virtual ~AppendPolicy() = default;

  // If this returns false, a produce awaits prepare() once, in the order of appends, before
  // admit().
  [[nodiscard]] virtual bool prepared() const { return true; }
  virtual rt::Task<> prepare() { co_return; }
  // Accepts or rejects a client's batch just before it is appended. It may change the batch's
  // header.
  [[nodiscard]] virtual std::expected<void, Rejection> admit(const Partition& /*partition*/,
                                                             record::Validated& /*validated*/,
                                                             base::Timestamp /*arrived*/) {
    return {};
  }
  // Returns why clients may not write the partition, or an empty string if they may.
  [[nodiscard]] virtual std::string why_closed(const Partition& /*partition*/) const { return {}; }
  // Reports whether a producer may come with a transaction that it has begun in another cluster.
  [[nodiscard]] virtual bool may_get_foreign_transactions(const Partition& /*partition*/) const {
    return false;
  }
  // If this returns false, a transaction's marker is acknowledged and not written.
  [[nodiscard]] virtual bool takes_markers(const Partition& /*partition*/) const { return true; }
  // Partition::Copies has appended batches with timestamps up to this one.
  virtual void copied(base::Timestamp /*latest*/) {}
};

// What a feature that copies a log from another cluster knows of the log's truncations.
struct CopyFacts {
  bool is_copy = false;         // The source log has the records that a truncation removes.
  base::Offset copied_from{0};  // The source log may lack the records below this offset.
  // The leader is truncating committed records on purpose, to match the source.
  bool rewinding = false;
  bool may_have_rewound = false;  // The leader may have made such a truncation earlier.
};

class PartitionFeature {
 public:
  virtual ~PartitionFeature() = default;

  // Is called when the partition is made, and after each change of its settings.
  virtual void configure(Partition& /*partition*/) {}
  virtual void adjust_log_options(const Partition& /*partition*/,
                                  storage::LogOptions& /*options*/) const {}
  virtual void add_copy_facts(const Partition& /*partition*/, CopyFacts& /*facts*/) const {}
  // Reports whether records of a topic with these settings may have come from another cluster.
  [[nodiscard]] virtual bool has_copied(const config::Values& /*topic*/) const { return false; }

  // Reports whether a new partition of such a topic may begin with records, from files that were
  // staged for it. Its log is then opened at once, and not at the first request.
  [[nodiscard]] virtual bool may_stage_logs(const config::TopicConfig& /*config*/) const {
    return false;
  }
  // Is called before each log is opened. Returns the data directory in which staged files wait for
  // the log, or null.
  virtual rt::Task<storage::Result<storage::DataDirectory*>> find_staged_log(
      storage::LogSpec /*spec*/) {
    co_return nullptr;
  }
};

}  // namespace moldau::broker
