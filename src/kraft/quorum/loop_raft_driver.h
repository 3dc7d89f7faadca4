// The RaftDriver of a node: one core, its disk, and the tasks between them. step() gives the core
// an input and queues what it orders; one task carries the orders out, first to last, so that
// nothing is sent or answered before what it rests on is written. The log's own sync runs beside it
// and comes back as an input; so do answers that read the disk, that a slow reader delays no
// commit.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "quorum/commit_feed.h"
#include "quorum/metadata_log.h"
#include "quorum/quorum_meter.h"
#include "quorum/raft_driver.h"
#include "quorum/snapshot_job.h"
#include "raft/raft.h"
#include "raft/wire_messages.h"
#include "rt/loop.h"
#include "rt/scope.h"
#include "rt/sync.h"

namespace moldau::broker {

class LoopRaftDriver final : public RaftDriver {
 public:
  LoopRaftDriver(rt::Loop& loop, RaftDriverOptions options, std::unique_ptr<MetadataLog> log);
  ~LoopRaftDriver() override;

  // The epoch at the start, if Apache Kafka may have raised it but cannot have opened a partition.
  [[nodiscard]] std::optional<base::LeaderEpoch> excused_epoch() const;

  rt::Task<std::expected<storage::JournalEvidence, std::string>> journal_evidence(
      base::BrokerId node) override;
  StoredUsers take_stored_users() override { return std::move(recovered_.users); }
  void add_listener(RaftListener& listener) override { feed_.add_listener(listener); }
  void set_snapshot_source(SnapshotSource& source) override { snapshots_.set_source(source); }
  void set_channel(QuorumChannel& channel) override { channel_ = &channel; }
  void start() override;
  rt::Task<> leave_open_to_kafka() override;
  rt::Task<> shut_down(base::Duration patience) override;

  std::expected<AppendedBatch, wire::ErrorCode> append(
      base::LeaderEpoch epoch, std::span<const base::SharedBytes> records) override;
  base::Offset next_offset() const override { return core_.log().end_offset(); }
  rt::Task<std::expected<void, wire::ErrorCode>> wait_committed(base::LeaderEpoch epoch,
                                                                base::Offset last,
                                                                base::Instant deadline) override;
  void resign(base::LeaderEpoch epoch) override { step(raft::input::Resign{epoch}); }
  rt::Task<raft::VoterChangeResponse> change_voters(raft::VoterChangeRequest request) override;

  raft::LeaderAndEpoch leader_and_epoch() const override { return core_.leader_and_epoch(); }
  QuorumStats stats() const override;
  bool in_touch() const override { return core_.in_touch(loop_->now()); }
  base::Duration quorum_silence() const override { return core_.quorum_silence(loop_->now()); }
  std::optional<raft::HostPort> leader_address(std::string_view listener) const override;
  std::optional<base::Offset> high_watermark() const override { return core_.high_watermark(); }
  std::optional<base::Offset> quorum_end() const override { return core_.quorum_end(loop_->now()); }
  base::Offset told_offset() const override { return feed_.next_offset(); }
  base::Offset durably_committed_end() const override {
    return core_.durably_committed().end.offset;
  }
  const raft::LogSummary& log_summary() const override { return core_.log(); }
  const raft::VoterSet& voters() const override { return core_.voters(); }
  std::vector<base::BrokerId> earlier_voters() const override { return earlier_voters_; }
  raft::KRaftVersion kraft_version() const override { return core_.log().kraft_version(); }
  const std::optional<std::string>& failed() const override { return failed_; }
  bool failed_permanently() const override { return failed_permanently_; }

  rt::Task<wire::VoteResponse> vote(wire::VoteRequest request, RaftRequestInfo info) override;
  rt::Task<wire::BeginQuorumEpochResponse> begin_quorum_epoch(wire::BeginQuorumEpochRequest request,
                                                              RaftRequestInfo info) override;
  rt::Task<wire::EndQuorumEpochResponse> end_quorum_epoch(wire::EndQuorumEpochRequest request,
                                                          RaftRequestInfo info) override;
  rt::Task<wire::FetchResponse> fetch(wire::FetchRequest request, RaftRequestInfo info) override;
  rt::Task<wire::FetchSnapshotResponse> fetch_snapshot(wire::FetchSnapshotRequest request,
                                                       RaftRequestInfo info) override;
  rt::Task<wire::DescribeQuorumResponse> describe_quorum(wire::DescribeQuorumRequest request,
                                                         RaftRequestInfo info) override;

 private:
  // A peer's request that waits for its answer; lives in the frame of its task.
  struct Waiting {
    explicit Waiting(rt::Loop& loop) : answered(loop) {}
    rt::Event answered;
    std::optional<raft::Response> response;
  };
  struct Wake : rt::Timer {
    explicit Wake(LoopRaftDriver& driver) : Timer(&Wake::fire), owner(&driver) {}
    static void fire(rt::Job& job) { static_cast<Wake&>(job).owner->step(raft::input::Tick{}); }
    LoopRaftDriver* owner;
  };

  [[nodiscard]] raft::Now now() const;
  void step(raft::Input input);
  void take(raft::Output out);
  rt::Task<> run();
  rt::Task<LogResult<void>> carry_out(raft::Output out);
  rt::Task<> complete(raft::Answer answer);
  rt::Task<> attach(raft::Answer& answer);
  rt::Task<> send(raft::Send request);
  rt::Task<> clean_regularly(rt::StopToken token);
  rt::Task<std::optional<raft::Response>> ask(raft::Request request);
  template <class Own, class WireResponse, class WireRequest>
  rt::Task<WireResponse> serve(WireRequest request, RaftRequestInfo info);
  void note_leadership();
  void note_committed();
  void fail(std::string why);
  void fail_permanently(std::string why);
  void log_role();
  // loop_raft_voters.cc
  rt::Task<raft::VoterChangeResponse> ask_change(raft::VoterChangeRequest request);
  rt::Task<> keep_own_entry(rt::StopToken token);
  void log_voters();
  // loop_raft_restores.cc
  void note_restores();
  rt::Task<> mind_own_restore(rt::StopToken token);
  rt::Task<> await_operator(rt::StopToken token);
  // loop_raft_levels.cc
  void start_level_checks();
  void check_levels();
  [[nodiscard]] bool joins_unchecked() const;
  rt::Task<> watch_levels(rt::StopToken token);
  rt::Task<> fail_without_leader(std::string problem, rt::StopToken token);
  rt::Task<> check_levels_before_joining();
  [[nodiscard]] bool steer_past_own_level(raft::FetchRequest& request) const;

  rt::Loop* loop_;
  RaftDriverOptions options_;
  std::unique_ptr<MetadataLog> log_;
  RecoveredLog recovered_;  // its log and election are the core's
  base::LeaderEpoch recovered_epoch_;
  std::vector<base::BrokerId> earlier_voters_;
  QuorumMeter meter_;
  raft::Raft core_;
  FeatureLevels levels_;  // as committed
  bool levels_served_ = false;
  CommitFeed feed_;
  SnapshotJob snapshots_;
  QuorumChannel* channel_ = nullptr;

  bool started_ = false;
  std::deque<raft::Output> orders_;
  rt::Signal ordered_;
  Wake wake_;
  std::map<raft::RequestId, Waiting*> waiting_;
  rt::Semaphore reading_;  // answers that wait for the disk at one time
  raft::RequestId next_request_{1};
  // While leading: commits of this epoch can be waited for.
  std::optional<base::LeaderEpoch> leading_epoch_;
  // Of the leadership that ended last: what was committed by then still counts.
  struct LastLead {
    base::LeaderEpoch epoch{-1};
    base::Offset committed{0};
  };
  LastLead last_lead_;
  base::Offset committed_{0};
  raft::Role role_ = raft::Role::kUnattached;  // last logged, with its epoch
  base::LeaderEpoch role_epoch_{-1};
  std::optional<base::Offset> voters_logged_;
  bool minds_own_restore_ = false;
  bool awaits_operator_ = false;
  std::string last_fault_;
  std::optional<std::string> failed_;
  bool failed_permanently_ = false;
  rt::Signal drained_{*loop_};  // of shut_down()
  rt::Scope scope_;
};

}  // namespace moldau::broker
