// LoopLinks does the work of cluster links for the partitions that this broker leads on one event
// loop. It runs the pullers that fetch them from their source clusters, performs the leader's steps
// in a promotion or a failback, and reports each partition's status. It is used only on its own
// loop.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "linker/left_out.h"
#include "linker/link_rates.h"
#include "linker/puller.h"
#include "linker/read_back.h"
#include "server/paced_log.h"

namespace moldau::linker {

// The most keys that the version windows of one loop hold together; the limit is lower if memory is
// short. A version window (links/versions.h) caches the newest version of recently written keys in
// a compacted merged topic.
inline constexpr std::size_t kWindowKeysMax = 4'000'000;
// The estimated memory for one key in a version window.
inline constexpr std::size_t kWindowKeyBytes = 60;

class LoopLinks {
 public:
  // `fetch_bytes_max` is divided among the loop's Puller objects, and limits the size of their
  // fetches from source clusters. `window_keys_max` is divided among the loop's version windows
  // (see kWindowKeysMax).
  LoopLinks(broker::ReplicaManager& replicas, LocalCluster& local_cluster, std::string cluster_id,
            std::int64_t fetch_bytes_max, std::size_t window_keys_max);

  [[nodiscard]] rt::Loop& loop() const { return replicas_->loop(); }

  // Applies a metadata image. It starts, updates and stops the pullers that fetch from source
  // clusters. It also does what a topic's link state requires of a partition leader, such as
  // aborting open transactions for a promotion, or truncating the log.
  rt::Task<> follow(broker::ImagePtr image, LinkRates rates);
  // Returns the status of this loop's leader partitions in `topics`, or in all linked topics if
  // `topics` is empty. Unless `producer` is kNoProducerId, each report includes that producer's
  // state. `with_written` also includes topics that clients write in this cluster, and that are not
  // merged with other regions' topics.
  rt::Task<std::vector<links::PartitionReport>> report(std::vector<base::TopicId> topics,
                                                       base::ProducerId producer,
                                                       bool with_written);
  // Adds to the `reports` of `topics` the result of reading their logs from disk (read_back.h).
  // Only a read that began at most `age` ago counts; otherwise a new read is started.
  rt::Task<std::vector<links::PartitionReport>> read_back(
      std::vector<links::PartitionReport> reports, std::set<base::TopicId> topics,
      base::Duration age);
  rt::Task<> stop();

 private:
  // Identifies a puller by the link's name, its connection settings, the region that it declares to
  // the source, and the kind of copy.
  using PullerKey = std::tuple<std::string, std::string, std::string, PullKind>;
  using Tables = std::map<base::TopicIdPartition, std::shared_ptr<Table>>;
  struct Wanted;
  // The inputs of a search for a partition's tail, the records that a failover truncates. The
  // result of the search is valid as long as these values stay the same.
  struct TailSearchKey {
    base::LeaderEpoch epoch;
    std::int64_t step = 0;
    base::Offset cut_end;
    base::Offset log_end;

    friend auto operator<=>(const TailSearchKey&, const TailSearchKey&) = default;
  };

  // Returns the partitions of `topic` that this broker leads on this loop, with their leader
  // epochs.
  [[nodiscard]] std::vector<PullTarget> led_of(const links::LocalTopic& topic) const;
  void want_mirror(Wanted& wanted, const links::LocalTopic& topic) const;
  void want_merges(Wanted& wanted, const links::LocalTopic& topic);
  [[nodiscard]] std::shared_ptr<Table> table_for(const PullTarget& target);
  void keep_pullers(Wanted& wanted);
  rt::Task<> retire(Puller* puller);
  // Returns the partition if this broker leads it and its log is loaded. Otherwise it returns null,
  // and starts loading the log of a leader.
  [[nodiscard]] broker::Partition* ready(const base::TopicIdPartition& id);
  rt::Task<> load(base::TopicIdPartition id);
  void take_step(const links::LocalTopic& topic);
  void end_transactions(broker::Partition& partition, base::Offset forked_at);
  rt::Task<> rewind(base::TopicIdPartition id, std::int64_t step, base::Offset end);

  // loop_links_cut.cc
  void move_cuts(const metadata::Image& image, const links::LocalTopic& topic);
  void tell_tail(const links::LocalTopic& topic, const broker::Partition& partition,
                 links::PartitionReport& told);
  rt::Task<> find_tail(base::TopicIdPartition id, TailSearchKey terms);

  broker::ReplicaManager* replicas_;
  // The LocalCluster belongs to event loop 0, which need not be this object's loop.
  LocalCluster* local_cluster_;
  std::string cluster_id_;
  std::int64_t fetch_bytes_max_;
  // The most oversized fetch responses that this loop reads at once. It is large enough that a few
  // slow sources do not block the others.
  static constexpr std::size_t kLargeResponsesMax = 8;
  rt::Semaphore large_turns_{replicas_->loop(), kLargeResponsesMax};
  std::size_t window_keys_max_;
  LocalClient own_;
  LeftOutTopics left_out_;
  Tables tables_;
  ReadBack read_back_{*replicas_};
  std::map<PullerKey, std::unique_ptr<Puller>> pullers_;
  std::vector<std::unique_ptr<Puller>> retiring_;
  std::set<base::TopicIdPartition> loading_;
  // The topics whose stored link state cannot be parsed. Their error has already been logged.
  std::set<base::TopicId> unreadable_;
  broker::PacedLog log_;
  // The result of each search for a partition's tail (the records that a failover truncates), as
  // links::Tail::text(). It is nullopt while the search is running, and an empty string if the
  // partition has no tail.
  std::map<std::pair<base::TopicIdPartition, TailSearchKey>, std::optional<std::string>> tails_;
  rt::Mutex finding_{replicas_->loop()};
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

}  // namespace moldau::linker
