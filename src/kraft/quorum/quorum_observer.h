// QuorumObserver is a RaftListener for code that needs to know of changes to the quorum, and
// ignores the metadata records. It is called on the RaftDriver's loop.
#pragma once

#include <functional>
#include <utility>

#include "quorum/raft_listener.h"

namespace moldau::broker {

class QuorumObserver final : public RaftListener {
 public:
  // `changed` is called when the leader, the voters or kraft.version may have changed.
  explicit QuorumObserver(std::function<void()> changed) : changed_(std::move(changed)) {}

  void handle_commit(const raft::CommittedBatch& batch) override {
    if (batch.records.empty()) changed_();  // a control batch
  }
  void begin_snapshot(raft::SnapshotId /*id*/, base::Timestamp /*last_time*/) override {}
  void handle_snapshot_records(std::span<const base::SharedBytes> /*records*/) override {}
  void end_snapshot() override { changed_(); }
  void handle_leader_change(const raft::LeaderAndEpoch& /*leader*/) override { changed_(); }

 private:
  std::function<void()> changed_;
};

}  // namespace moldau::broker
