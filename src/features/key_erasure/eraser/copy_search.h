// Reads the topics that the cluster has made of an erased one for its keys, and changes none of
// them. One loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "client/consumer.h"
#include "eraser/eraser.h"

namespace moldau::eraser {

// The oldest records of the erased topic. A fork of it has the same ones at their offsets, or none.
class RecordSample {
 public:
  explicit RecordSample(std::size_t partitions = 0);

  void add(base::PartitionIndex partition, const record::RecordView& record);
  // Nothing if the sample has no record at that offset.
  [[nodiscard]] std::optional<bool> agrees(base::PartitionIndex partition,
                                           const record::RecordView& record) const;

 private:
  std::size_t each_max_;
  std::map<base::PartitionIndex, std::map<base::Offset, std::size_t>> hashes_;
};

struct CopySearch {
  const Order* order = nullptr;
  std::vector<wire::CompactLogsResponse::Suspect> suspects;
  const RecordSample* sample = nullptr;
};

// Adds to the receipt's `remaining` each topic among its `copies` and the suspects that has a value
// of the keys, or cannot be read. A suspect with a value becomes a copy.
[[nodiscard]] rt::Task<> search_copies(client::Cluster* cluster, CopySearch search,
                                       Receipt* receipt);

}  // namespace moldau::eraser
