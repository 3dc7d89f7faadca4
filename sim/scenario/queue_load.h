// QueueLoad is the clients of a queue: writers with and without transactions, and share groups
// whose members stall, stand still, leave and die. Each group has a QueueLedger. Called from
// outside the loops.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/scenario/cluster_world.h"
#include "sim/scenario/queue_worker.h"

namespace moldau::sim {

// What the servers need for a QueueLoad.
void add_queue_settings(ClusterShape& shape, base::Rng& rng);

struct QueueLoadOptions {
  // A topic that another workload has created and writes. One group reads it.
  std::optional<base::TopicName> others_topic = std::nullopt;
  bool tiered = false;  // then it is not compacted, which would keep all records on the disks
  TopicConfigs configs = {};
  bool waits = false;  // the second group has an order, a back-off, and perhaps a delay
};

class QueueLoad {
 public:
  QueueLoad(ClusterWorld& world, QueueLoadOptions options, base::Rng rng);
  QueueLoad(const QueueLoad&) = delete;
  QueueLoad& operator=(const QueueLoad&) = delete;
  ~QueueLoad();

  [[nodiscard]] const base::TopicName& topic() const { return desk_.topic(); }

  // The topics and the groups' settings; then the members begin.
  [[nodiscard]] bool create();
  // Members stall and die from now on, too.
  void start_writers(bool with_transactions = true);
  // Stops the writers, and waits until each group has finished all records.
  [[nodiscard]] bool finish_and_judge();
  // After finish_and_judge(): the log loses the records from this offset on.
  void truncated(JobPlace from);

  // Faults of a whole cluster, while the writers run. They run afterwards, too.
  // A follower leaves a partition and comes back. The leader stays, and so must its locks.
  [[nodiscard]] bool move_a_follower(ClusterWorld& world);
  // The share state takes no writes for minutes, while members fetch. Only with three brokers,
  // where each of them has all of that state.
  [[nodiscard]] bool stop_state_writes(ClusterWorld& world);
  // All nodes lose power just when a key of the ordered group has gone to another member.
  [[nodiscard]] bool lose_power_at_a_hand_over(ClusterWorld& world);
  // Stops a leader in order, while members hold records for most of their locks.
  [[nodiscard]] bool stop_a_leader_under_slow_work(ClusterWorld& world);

 private:
  using Result = client::ClientResult<void>;
  using Letters = std::map<JobPlace, int>;
  enum class Cleanup : std::uint8_t { kNone, kCompacted, kTrimmed };
  struct Group {
    Group(const std::string& name, QueueRules rules, Problems& problems)
        : id(name), ledger(name, rules, problems) {}

    base::GroupId id;
    QueueLedger ledger;
    std::vector<std::unique_ptr<QueueWorker>> workers;
    base::Instant begins;  // a late group meets compacted and deleted records
    // By their own places: the records that the dead letters name, as last read.
    std::map<JobPlace, JobPlace> letters;
    std::set<JobPlace> outdated_letters;  // of records that a truncation has taken
  };

  [[nodiscard]] Cleanup draw_cleanup();
  [[nodiscard]] base::TopicName topic_name() const;
  [[nodiscard]] base::TopicName letters_topic() const {
    return base::TopicName("dlq." + topic().value());
  }
  [[nodiscard]] rt::Loop& loop() const { return node_->loop(0); }
  [[nodiscard]] client::ClusterOptions options(std::string name) const;
  void add_group(const std::string& name, QueueRules rules, base::Duration delay);
  rt::Task<Result> create_all(client::Cluster* cluster);
  void tick();
  void trouble_worker(QueueWorker& worker);

  // Yields whether all were accepted.
  template <class Producer>
  rt::Task<bool> write_some(Producer* producer, std::vector<std::string>* of_transaction);
  rt::Task<> write_plain();
  rt::Task<> write_in_transactions();
  rt::Task<> trim();

  template <class Take>
  rt::Task<Result> read_all(client::Cluster* cluster, base::TopicName topic, bool read_committed,
                            JobLog* spans, Take take);
  rt::Task<Result> drain(client::Cluster* cluster, base::GroupId group, std::size_t partitions);
  rt::Task<Result> judge(client::Cluster* cluster, Group* group);
  rt::Task<Result> judge_all(client::Cluster* cluster);
  // With a client of its own; false when the world has a problem.
  [[nodiscard]] bool run_step(rt::Task<Result> (QueueLoad::*step)(client::Cluster*));
  rt::Task<> step_with_client(rt::Task<Result> (QueueLoad::*step)(client::Cluster*));

  Trial* trial_;
  Node* node_;
  base::Rng rng_;
  QueueLoadOptions options_;
  Cleanup cleanup_;
  QueueDesk desk_;
  std::vector<std::unique_ptr<Group>> groups_;
  std::optional<EventQueue::Ticket> next_tick_;
  std::uint64_t written_ = 0;
  bool closing_ = false;
  std::unique_ptr<rt::Scope> scope_;
};

}  // namespace moldau::sim
