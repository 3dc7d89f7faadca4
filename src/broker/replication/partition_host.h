// PartitionHost holds the partitions of one loop. The publisher tells it what the metadata says; it
// opens and removes logs in the background, each partition serving as soon as its own log is open.
// Changes of one partition are applied in the order of the images. One loop.
//
// A partition that was never written to has no files, and while nobody asks for it no object
// either: it rests, and is opened for the first request
// (docs/internals/decisions/0018-partitions-that-rest.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/ids.h"
#include "metadata/image.h"
#include "replication/partition.h"
#include "rt/scope.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "storage/error.h"

namespace moldau::broker {

// Of the partitions that the node had before its start, how many it has opened again, or tried to.
struct Recovery {
  std::size_t done = 0;
  std::size_t total = 0;

  Recovery& operator+=(const Recovery& other) {
    done += other.done;
    total += other.total;
    return *this;
  }
};

// Keeps a coordinator for each partition of an internal topic that the loop holds.
class CoordinatorHost {
 public:
  // The partition has come to this loop; release() comes before its end.
  virtual void hold(Partition& partition) = 0;
  virtual rt::Task<> release(Partition& partition) = 0;
  // Topics, settings, brokers or features have changed.
  virtual void image_published() = 0;

 protected:
  ~CoordinatorHost() = default;
};

class PartitionHost {
 public:
  explicit PartitionHost(ReplicaManager& replicas);
  ~PartitionHost();

  // Before the first partition comes.
  void set_coordinators(std::string_view topic, CoordinatorHost& host) {
    coordinators_.emplace(topic, &host);
  }

  void image_published() {
    for (const auto& [topic, host] : coordinators_) host->image_published();
  }

  // Null when this loop does not hold it. One that rests is woken: its log is being opened.
  [[nodiscard]] Partition* find(const base::TopicIdPartition& id);
  // For whoever only looks: null also while it rests.
  [[nodiscard]] Partition* find_awake(const base::TopicIdPartition& id) const;
  [[nodiscard]] bool holds(const base::TopicIdPartition& id) const {
    return partitions_.contains(id);
  }
  [[nodiscard]] std::size_t size() const { return partitions_.size(); }
  // In no order, which takes the least time; with those that rest.
  [[nodiscard]] std::vector<base::TopicIdPartition> ids() const;
  // Of a topic with partitions that rest; else null.
  [[nodiscard]] const config::TopicConfig* config_at_rest(const base::TopicId& topic) const;

  // A partition that this broker shall hold, new or changed. `at_start`: it may have held it
  // before its start.
  void update(const metadata::Topic& topic, base::PartitionIndex partition,
              std::shared_ptr<const config::ProtectedConfig> config, bool at_start);
  // A partition that this broker shall hold no more: its log is deleted.
  void remove(const base::TopicIdPartition& id);
  // Returns when the logs of all partitions that were removed until now have left their
  // directories.
  rt::Task<> removed();
  // Brokers have registered, or were fenced or unfenced.
  void brokers_changed();
  // True while a partition of this loop is handed over.
  [[nodiscard]] bool apply_reachability(const replica::ReachabilityVerdict& verdict);
  // Gives the partition its role, and tells the controller where its log lies.
  void follow(Partition& partition, const metadata::Partition& registration);
  // By topic; the others keep what they have.
  using Configs = std::map<base::TopicId, std::shared_ptr<const config::ProtectedConfig>>;
  void set_configs(const Configs& configs);

  // Partitions whose log is being opened or removed.
  [[nodiscard]] std::size_t opening() const { return changing_.size(); }
  // Of these: they are not served until there is space, or the process may open more files.
  [[nodiscard]] std::size_t waiting() const { return waiting_.size(); }
  [[nodiscard]] const Recovery& recovery() const { return recovery_; }
  // Answers everything that waits; the logs stay for Storage to close.
  rt::Task<> stop();

 private:
  using Map = boost::unordered_flat_map<base::TopicIdPartition, std::unique_ptr<Partition>>;
  struct RestingTopic {
    std::shared_ptr<const config::ProtectedConfig> config;
    std::size_t partitions = 0;
  };

  // Those that are awake, in order of topic id and partition.
  void for_each(const std::function<void(Partition&)>& visit) const;
  [[nodiscard]] bool may_rest(const metadata::Topic& topic, base::PartitionIndex index,
                              const metadata::Partition& registration) const;
  void wake(const base::TopicIdPartition& id, std::unique_ptr<Partition>& slot);
  void rests_no_more(const base::TopicId& topic);
  void begin(std::unique_ptr<Partition>& slot, const metadata::Topic& topic,
             base::PartitionIndex index, std::shared_ptr<const config::ProtectedConfig> config,
             bool is_new);
  // `removals`: how many had begun when the partition came.
  rt::Task<> open(Partition* partition, bool is_new, std::uint64_t removals);
  rt::Task<> load_if_replicated(Partition* partition);
  rt::Task<storage::Result<storage::Log*>> open_log(Partition& partition, bool is_new);
  rt::Task<storage::Result<storage::Log*>> open_later(Partition& partition, bool is_new,
                                                      storage::Error cause);
  void tell_offline(const Partition& partition, const storage::Error& cause);
  rt::Task<> close_and_delete(std::uint64_t removal, Partition* partition, bool only_copy);

  ReplicaManager* replicas_;
  std::map<std::string_view, CoordinatorHost*> coordinators_;  // by topic
  Map partitions_;                                             // null: it rests
  boost::unordered_flat_map<base::TopicId, RestingTopic> resting_;
  // Removed, but their tasks are not done; by number of the removal. They are not in a task's
  // frame: a node that is dropped as it stands destroys its tasks in any order, and another one may
  // still use the partition.
  std::map<std::uint64_t, std::unique_ptr<Partition>> leaving_;
  std::uint64_t removals_ = 0;
  std::map<const Partition*, rt::StopSource> waiting_;  // stopped when it is about to go
  Recovery recovery_;
  rt::Signal removed_;
  rt::Semaphore loads_;
  rt::Scope changing_;
};

}  // namespace moldau::broker
