// A World with a second data directory. Only *_test.cc files include this.
#pragma once

#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage::testing {

inline constexpr std::string_view kSecondPath = "/more";

// Of a topic's id, by which the journal tells its logs from others.
inline std::uint64_t number_of(std::string_view topic) {
  return 100 + static_cast<std::uint64_t>(topic.front());
}

// A node with the metadata log in /data, and four logs that take turns: a and c in /data, b and d
// in /more; d is on the other loop.
struct TwoDirectories {
  explicit TwoDirectories(std::uint64_t seed, bool may_defer = false) : world(seed) {
    if (may_defer) defer_by_seed(world, seed);
    world
        .run(0, format_directory(world.node->disk(), {.path = std::string(kSecondPath),
                                                      .cluster_id = std::string(kClusterId),
                                                      .node_id = base::BrokerId(1),
                                                      .directory_id = base::DirectoryId(uuid(8))}))
        .value();
    world.options().log_dirs.emplace_back(kSecondPath);
    world.options().store.tail_cache_bytes_max = 0;
    world.names_directories = true;
    start();
    for (Log* log : {a, b, c}) fill(world, *log, 5);
    append(*d, 1, 5);
  }

  void start() {
    world.start();
    a = open("a");
    b = open("b");
    c = open("c");
    d = open("d", 1);
    world.simulation.run_for(2s);  // The journals get ready.
  }
  Log* open(const std::string& topic, int partition = 0) {
    return world.open(topic, partition, {}, number_of(topic));
  }
  void append(Log& log, int partition, int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(world.append(log, {.text = "d"}).has_value());
      ASSERT_TRUE(world.durable(log, partition).has_value());
    }
  }
  Result<ReadResult> read(Log& log, int partition = 0) {
    return world.run(world.loop_of(partition),
                     log.read({.from = Offset(0), .upto = log.end_offset(), .bytes_max = 1'000}));
  }
  // The disk is well again, and the process another one.
  void restart(sim::CrashKind kind) {
    world.node->disk_faults() = {};
    world.crash(kind);
    start();
  }

  World world;
  Log* a = nullptr;
  Log* b = nullptr;
  Log* c = nullptr;
  Log* d = nullptr;
};

}  // namespace moldau::storage::testing
