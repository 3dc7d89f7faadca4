// Compares the topics of a link with their source, one partition after the other. One loop.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "link_verify/comparison.h"

namespace moldau::link_verify {

struct TopicVerdict {
  enum class Kind : std::uint8_t {
    kEqual,  // in all that `outcome.compared` counts
    kDifferent,
    kFailed,   // it should be compared, and could not be
    kLeftOut,  // the link does not copy it now, or merges it without compaction
  };

  base::TopicName name;
  Kind kind = Kind::kEqual;
  std::string why;        // it has failed, is left out, or lacks skipped records
  bool is_table = false;  // the outcome counts keys
  Outcome outcome;        // of all partitions up to the first difference
  // Of the difference; the key only in a table, and if its record could be read again.
  base::PartitionIndex partition{-1};
  std::optional<std::string> key;
};

struct Progress {
  base::TopicName topic;
  std::size_t partitions_done = 0;
  std::size_t partitions = 0;  // of all topics
  std::uint64_t records = 0;   // read from both sides
  std::uint64_t bytes = 0;
};

// Of all the link's topics when none is named. `on_progress` is called after each fetch.
rt::Task<client::ClientResult<std::vector<TopicVerdict>>> verify_link(
    client::Cluster* cluster, std::string link, std::vector<base::TopicName> topics,
    std::function<void(const Progress&)> on_progress = {});

}  // namespace moldau::link_verify
