// LoopLinks is what links do with the partitions that one loop leads: it keeps their pullers, does
// a leader's part of a promotion and of failing back, and reports how they stand. One loop.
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

// Versions that the windows of a loop's merged tables hold together, unless memory is short.
inline constexpr std::size_t kWindowKeysMax = 4'000'000;
inline constexpr std::size_t kWindowKeyBytes = 60;

class LoopLinks {
 public:
  // `fetch_bytes_max` is for one fetch of each puller together.
  LoopLinks(broker::ReplicaManager& replicas, Home& home, std::string cluster_id,
            std::int64_t fetch_bytes_max, std::size_t window_keys_max);

  [[nodiscard]] rt::Loop& loop() const { return replicas_->loop(); }

  rt::Task<> follow(broker::ImagePtr image, LinkRates rates);
  // Of all linked topics when none is named.
  rt::Task<std::vector<links::PartitionReport>> report(std::vector<base::TopicId> topics,
                                                       base::ProducerId producer,
                                                       bool with_written);
  // Adds what a read of these mirrors has found, which has begun at most `age` ago.
  rt::Task<std::vector<links::PartitionReport>> read_back(
      std::vector<links::PartitionReport> reports, std::set<base::TopicId> topics,
      base::Duration age);
  rt::Task<> stop();

 private:
  // The link's name, its connection(), the region that it declares, and the kind.
  using PullerKey = std::tuple<std::string, std::string, std::string, PullKind>;
  using Tables = std::map<base::TopicIdPartition, std::shared_ptr<Table>>;
  struct Wanted;
  // A search for a tail holds as long as these do.
  struct TailTerms {
    base::LeaderEpoch epoch;
    std::int64_t step = 0;
    base::Offset cut_end;
    base::Offset log_end;

    friend auto operator<=>(const TailTerms&, const TailTerms&) = default;
  };

  // The partitions of the topic that this loop leads, with their leader epochs.
  [[nodiscard]] std::vector<PullTarget> led_of(const links::LocalTopic& topic) const;
  void want_mirror(Wanted& wanted, const links::LocalTopic& topic) const;
  void want_merges(Wanted& wanted, const links::LocalTopic& topic);
  [[nodiscard]] std::shared_ptr<Table> table_for(const PullTarget& target);
  void keep_pullers(Wanted& wanted);
  rt::Task<> retire(Puller* puller);
  // Null until it leads with its log loaded, which this begins.
  [[nodiscard]] broker::Partition* ready(const base::TopicIdPartition& id);
  rt::Task<> load(base::TopicIdPartition id);
  void take_step(const links::LocalTopic& topic);
  void end_transactions(broker::Partition& partition, base::Offset forked_at);
  rt::Task<> rewind(base::TopicIdPartition id, std::int64_t step, base::Offset end);

  // loop_links_cut.cc
  void move_cuts(const metadata::Image& image, const links::LocalTopic& topic);
  void tell_tail(const links::LocalTopic& topic, const broker::Partition& partition,
                 links::PartitionReport& told);
  rt::Task<> find_tail(base::TopicIdPartition id, TailTerms terms);

  broker::ReplicaManager* replicas_;
  Home* home_;  // of loop 0
  std::string cluster_id_;
  std::int64_t fetch_bytes_max_;
  // Enough that a few slow sources do not hold up the others.
  static constexpr std::size_t kLargeResponsesMax = 8;
  rt::Semaphore large_turns_{replicas_->loop(), kLargeResponsesMax};
  std::size_t window_keys_max_;
  OwnCluster own_;
  LeftOutTopics left_out_;
  Tables tables_;
  ReadBack read_back_{*replicas_};
  std::map<PullerKey, std::unique_ptr<Puller>> pullers_;
  std::vector<std::unique_ptr<Puller>> retiring_;
  std::set<base::TopicIdPartition> loading_;
  std::set<base::TopicId> unreadable_;  // the log has told of them
  broker::PacedLog log_;
  // Nothing while the search is under way; empty when there is no tail.
  std::map<std::pair<base::TopicIdPartition, TailTerms>, std::optional<std::string>> tails_;
  rt::Mutex finding_{replicas_->loop()};
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::linker
