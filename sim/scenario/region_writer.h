// The producer of the worlds with links. The value of each record names its writer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "base/rng.h"
#include "client/cluster.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::sim {

// Writes records with values of their own to one region, one after the other.
struct RegionWriter {
  std::string topic;
  std::size_t keys = 0;          // 0: records have none; else some records are tombstones
  std::uint64_t partitions = 0;  // drawn for each record; 0: the producer chooses
  bool may_meet_fence = false;   // nobody turns its address, so it gives up soon
  std::set<std::string> acknowledged;
  std::uint64_t sent = 0;
  bool stopping = false;
  bool running = true;
};

// Until the writer is `stopping`. Its values are "TOPIC:NUMBER:COUNT".
rt::Task<> write_records(rt::Loop* loop, client::ClusterOptions options, RegionWriter* writer,
                         std::size_t number, base::Rng rng);

}  // namespace moldau::sim
