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

// State that follows a partition, such as a coordinator or an index. It is called in the middle of
// the partition's step, so it only takes note.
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

  // When false, a produce awaits prepare() once, in its turn, before admit().
  [[nodiscard]] virtual bool prepared() const { return true; }
  virtual rt::Task<> prepare() { co_return; }
  // Just before a client's batch is appended. It may change the batch's header.
  [[nodiscard]] virtual std::expected<void, Rejection> admit(const Partition& /*partition*/,
                                                             record::Validated& /*validated*/,
                                                             base::Timestamp /*arrived*/) {
    return {};
  }
  // When false, a transaction's marker is acknowledged and not written.
  [[nodiscard]] virtual bool takes_markers(const Partition& /*partition*/) const { return true; }
  // Partition::Copies has appended batches with timestamps up to this one.
  virtual void copied(base::Timestamp /*latest*/) {}
};

class PartitionFeature {
 public:
  virtual ~PartitionFeature() = default;

  // When the partition is made, and after each change of its settings.
  virtual void configure(Partition& /*partition*/) {}
  virtual void adjust_log_options(const Partition& /*partition*/,
                                  storage::LogOptions& /*options*/) const {}

  // Whether a new partition of such a topic may begin with records. It is then opened at once.
  [[nodiscard]] virtual bool may_stage_logs(const config::TopicConfig& /*config*/) const {
    return false;
  }
  // Before each log is opened: the data directory in which staged files wait for it, or null.
  virtual rt::Task<storage::Result<storage::DataDirectory*>> find_staged_log(
      storage::LogSpec /*spec*/) {
    co_return nullptr;
  }
};

}  // namespace moldau::broker
