// ValidatingReader reads the committed records of a partition as the Java consumer does:
// it asks each new leader where the epoch of its last batch has ended (KIP-320). One loop.
#pragma once

#include <expected>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "sim/scenario/bank_line.h"

namespace moldau::sim {

class ValidatingReader {
 public:
  struct Polled {
    std::vector<Posting> records;
    bool at_end = false;  // at the high watermark
    bool went_back = false;
    std::string reset;  // why a consumer would fail, or fall back on auto.offset.reset
  };

  ValidatingReader(client::Cluster& cluster, base::TopicPartition partition,
                   base::Offset from = base::Offset(0))
      : cluster_(&cluster), partition_(std::move(partition)), position_(from) {}

  // One attempt. It waits for no records.
  rt::Task<Polled> poll();
  [[nodiscard]] const base::TopicPartition& partition() const { return partition_; }
  [[nodiscard]] base::Offset position() const { return position_; }

 private:
  using Leader = std::pair<base::BrokerId, base::LeaderEpoch>;

  rt::Task<Polled> validate(Leader leader);
  rt::Task<Polled> fetch(base::TopicId topic);
  Polled failed(wire::ErrorCode error);

  client::Cluster* cluster_;
  base::TopicPartition partition_;
  base::Offset position_;
  base::LeaderEpoch last_epoch_ = base::kNoLeaderEpoch;
  Leader leader_;  // at which the position is valid
  record::CodecContexts codecs_;
};

// All records up to the high watermark, or why they cannot be read now.
rt::Task<std::expected<std::vector<Posting>, std::string>> read_to_end(
    client::Cluster* cluster, base::TopicPartition partition, base::Offset from);

}  // namespace moldau::sim
