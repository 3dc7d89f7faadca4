// FeatureLevels tracks the finalized feature levels in the metadata records. A replica uses it to
// refuse, before it votes, a quorum whose levels it could not support as the leader. An instance is
// used on one loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "quorum/raft_listener.h"
#include "wire/api_versions_response.h"

namespace moldau::broker {

// Maps feature names to their finalized levels. Features at level 0 are left out.
using LevelsByFeature = std::map<std::string, std::int16_t, std::less<>>;

// Returns an error message that names every level which this release does not support, and the
// remedy. Returns nullopt if it supports all of them.
[[nodiscard]] std::optional<std::string> unserved_levels_problem(const LevelsByFeature& levels);

// Returns whether the node that sent this response runs a release that is too old for this one.
[[nodiscard]] bool is_of_old_release(const wire::ApiVersionsResponse& versions);

class FeatureLevels final : public RaftListener {
 public:
  // `end` is the offset behind these records in the log, and 0 for those of a snapshot.
  void replay(std::span<const base::SharedBytes> records, base::Offset end = base::Offset(0));
  [[nodiscard]] bool is_finalized(std::string_view feature) const {
    return levels_.contains(feature);
  }
  [[nodiscard]] std::optional<std::string> problem() const {
    return unserved_levels_problem(levels_);
  }
  // The offset behind the batch in which moldau.version last fell to 0, or 0 if it has not. Apache
  // Kafka's controller halts at any record of that feature, so it needs a snapshot from there on.
  [[nodiscard]] base::Offset open_to_kafka_from() const { return open_to_kafka_from_; }

  void handle_commit(const raft::CommittedBatch& batch) override {
    replay(batch.records, batch.last_offset + 1);
  }
  void begin_snapshot(raft::SnapshotId /*id*/, base::Timestamp /*last_time*/) override {
    levels_.clear();
  }
  void handle_snapshot_records(std::span<const base::SharedBytes> records) override {
    replay(records);
  }
  void end_snapshot() override {}
  void handle_leader_change(const raft::LeaderAndEpoch& /*leader*/) override {}

 private:
  LevelsByFeature levels_;
  base::Offset open_to_kafka_from_{0};
};

}  // namespace moldau::broker
