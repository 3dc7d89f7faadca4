// QueueWorker is a member of a share group on a machine of its own. It accepts most records,
// releases, rejects and forgets some, renews its locks, and stalls for longer than they last. Some
// processes are slow, and often use most of a lock. All that it sees goes to the group's ledger.
// Called from outside the loops.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "client/share_consumer.h"
#include "rt/scope.h"
#include "sim/scenario/queue_ledger.h"
#include "sim/scenario/trial.h"

namespace moldau::sim {

inline constexpr std::chrono::milliseconds kJobLockTime{1'000};

// What the clients of a world know together.
class QueueDesk {
 public:
  QueueDesk(Trial& trial, base::TopicName topic, bool tiered)
      : trial_(&trial), topic_(std::move(topic)), tiered_(tiered) {}

  [[nodiscard]] Trial& trial() const { return *trial_; }
  [[nodiscard]] const base::TopicName& topic() const { return topic_; }
  [[nodiscard]] bool tiered() const { return tiered_; }

  // Into the metadata of all brokers; often.
  void look_at_leaders();
  [[nodiscard]] QueueLedger::SteadyEpoch epoch_since(base::PartitionIndex partition,
                                                     base::Instant since);

  // No server's wall clock has shown more, as far as look_at_leaders() has seen.
  base::Timestamp latest_time{0};
  // Values of transactions whose commit nobody has asked for.
  std::set<std::string> uncommitted;
  bool calm = false;  // workers neither stall nor forget
  // While no node fails, a new epoch of the same leader counts as the epoch before it.
  bool leaders_stay = false;
  // Since then the network has cut no connection, and all workers are slow.
  base::Instant connections_last_since = base::kNever;

 private:
  struct Agreement {
    QueueLedger::SteadyEpoch epoch;
    base::Instant since;
    base::BrokerId leader = base::kNoBroker;
  };

  Trial* trial_;
  base::TopicName topic_;
  bool tiered_;
  std::vector<Agreement> agreed_;  // by partition
  std::uint64_t time_skips_ = 0;
};

class QueueWorker {
 public:
  QueueWorker(QueueDesk& desk, QueueLedger& ledger, base::GroupId group, const std::string& machine,
              base::Rng rng);
  QueueWorker(const QueueWorker&) = delete;
  QueueWorker& operator=(const QueueWorker&) = delete;
  ~QueueWorker();

  // A new process, unless one runs.
  void start();
  void crash();
  void pause(base::Duration duration) { node_->pause(duration); }
  void leave() { leaving_ = true; }
  [[nodiscard]] bool running() const { return consumer_ != nullptr && !ended_; }

 private:
  rt::Task<> live();
  rt::Task<> work();
  rt::Task<> work_slowly();
  // What has arrived is held from now on, and responses are told to the ledger.
  void collect();
  void take(const client::AcknowledgeOutcome& outcome);
  [[nodiscard]] base::Instant of_world(base::Instant own) const {
    return own - node_->clock_offset();
  }
  [[nodiscard]] rt::Loop& loop() const { return node_->loop(0); }

  QueueDesk* desk_;
  QueueLedger* ledger_;
  base::GroupId group_;
  Node* node_;
  base::Rng rng_;
  std::unique_ptr<client::ShareConsumer> consumer_;
  std::unique_ptr<rt::Scope> scope_;
  std::string name_;  // of the process
  std::vector<client::RecordLock> held_;
  ReplicaWatch::LocalStarts local_starts_;  // of a tiered topic
  base::Instant local_starts_at_;
  std::uint64_t failed_fetches_ = 0;
  base::Instant session_lost_at_;  // or before
  bool slow_ = false;
  bool leaving_ = false;
  bool ended_ = false;
};

}  // namespace moldau::sim
