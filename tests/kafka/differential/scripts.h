// The scripts of a world: each draws its steps from a seed, over a small model of what it made. One
// loop.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "base/time.h"
#include "rt/task.h"
#include "tests/kafka/differential/both.h"

namespace moldau::differential {

struct Topic {
  base::TopicName name;
  base::TopicId id;  // an alias
};

// Of a topic that is not there.
inline constexpr base::Uuid kUnknownId{.msb = 0x1234567890ABCDEF, .lsb = 7};

// How long a broker may take for a change.
inline constexpr auto kPatience = base::Milliseconds32(10'000);

struct World {
  World(Both& brokers, std::uint64_t seed)
      : both(brokers), rng(seed), prefix("w" + std::to_string(seed) + "-") {}

  Both& both;
  base::Rng rng;
  std::string prefix;  // of the names of all that is made here
  std::vector<Topic> topics;
  int made = 0;
  base::Milliseconds32 patience = kPatience;  // for changes of topics and leaders

  template <class T>
  T pick(std::initializer_list<T> choices) {
    return *(choices.begin() + rng.below(choices.size()));
  }
  // Up to `count` topics, each once, and now and then one that is not there.
  std::vector<Topic> some_topics(std::size_t count);
  [[nodiscard]] std::string new_name(std::string_view what) {
    return prefix + std::string(what) + std::to_string(made++);
  }
};

rt::Task<> ask_metadata(World& world);
rt::Task<> fetch_records(World& world);
rt::Task<> run_frames(World& world);
rt::Task<> run_admin(World& world);
// What shows the whole of a broker, before there is anything that one of them may keep otherwise.
rt::Task<> run_fresh(World& world);
rt::Task<> run_cluster(World& world);
rt::Task<> run_topics(World& world);
// Changes for which the broker gets no time: nothing comes of them. A millisecond or two would be a
// race inside Apache Kafka.
rt::Task<> run_hasty(World& world);
rt::Task<> elect_leaders(World& world);
rt::Task<> run_configs(World& world);
rt::Task<> run_records(World& world);
rt::Task<> run_groups(World& world);
rt::Task<> run_consumer_groups(World& world);
rt::Task<> run_streams_groups(World& world);
rt::Task<> run_staged_offsets(World& world);
// Valid settings of brokers, groups and client metrics, taken back at once.
rt::Task<> run_settings(World& world);
// Quotas of pairs and defaults, taken back at once.
rt::Task<> run_quotas(World& world);
// Static members that come back without a member id.
rt::Task<> run_static_members(World& world);
// A producer in each version of the protocol.
rt::Task<> run_transactions(World& world);
// It makes __share_group_state, whose size differs: so it comes after all worlds.
rt::Task<> run_share_groups(World* world);
// After run_share_groups(), which waits for the coordinators.
rt::Task<> run_share_fetches(World* world);
// One valid request for each version that nobody has been asked for.
rt::Task<> ask_unasked(World& world);

}  // namespace moldau::differential
