// Implements `moldau link verify`, which compares the topics of a link with their source topics,
// one partition at a time. It runs on one loop.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "link_verify/comparison.h"

namespace moldau::link_verify {

// Records that one side of a merged topic without compaction lacks, and no link is bringing.
struct Missing {
  base::PartitionIndex partition;
  Lack lack;
  // The cluster in which they were written; empty if this cluster does not know it any more.
  std::string cluster_id;
  // All that in sentences.
  std::string what;
};

struct TopicVerdict {
  enum class Kind : std::uint8_t {
    // The two sides agree in everything that `outcome.compared` counts.
    kEqual,
    kDifferent,
    // An error or the topic's state prevented the comparison, or no difference was found but the
    // link has stopped copying the topic.
    kFailed,
    // The topic was skipped, because the link does not copy it at present, or because it is a
    // merged topic (one that clients write in several regions) whose origins cannot be told apart.
    kLeftOut,
  };

  base::TopicName name;
  Kind kind = Kind::kEqual;
  // Says why the comparison failed, why the topic was skipped, or what limits an equal result,
  // such as records that the link has skipped.
  std::string why;
  // True if the topic is compacted. `outcome` then counts keys instead of records.
  bool is_table = false;
  // The totals of all partitions, up to the first difference.
  Outcome outcome;
  // The partition that has the difference, or -1 if there is no difference.
  base::PartitionIndex partition{-1};
  // The key that differs. It is set only for a compacted topic, and only if its record could be
  // read again.
  std::optional<std::string> key;
  // Of all partitions. The first is also `outcome.difference`.
  std::vector<Missing> missing;
};

struct Progress {
  base::TopicName topic;
  std::size_t partitions_done = 0;
  // The number of partitions in all topics that are compared.
  std::size_t partitions = 0;
  // The number of records that were read from both sides together.
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
};

// Compares the link's `topics` with their source topics, or all its topics if the list is empty.
// `on_progress` is called after each fetch.
rt::Task<client::ClientResult<std::vector<TopicVerdict>>> verify_link(
    client::Cluster* cluster, std::string link, std::vector<base::TopicName> topics,
    std::function<void(const Progress&)> on_progress = {});

}  // namespace moldau::link_verify
