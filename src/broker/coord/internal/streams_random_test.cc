// Members come, die and lose responses, appends fail and the coordinator moves, by a seed.
#include <algorithm>
#include <set>

#include "coord/internal/streams_assignor.h"
#include "coord/internal/streams_fixture.h"

namespace moldau::coord {
namespace {

class StreamsByChance : public StreamsTest, public testing::WithParamInterface<std::uint64_t> {
 protected:
  // What the members that the group knows believe that they have.
  void check_owners() {
    std::set<TaskId> running;
    std::set<std::pair<char, TaskId>> in_process;
    for (const auto& member : application().members) {
      const auto thread = threads_.find(member.member_id);
      if (thread == threads_.end()) continue;
      for (const TaskCopy& copy : thread->second.owned) {
        ASSERT_TRUE(in_process.emplace(member.member_id[0], copy.task).second)
            << "a process has " << shown({copy}) << " twice";
        if (copy.role != TaskRole::kActive) continue;
        ASSERT_TRUE(running.insert(copy.task).second) << shown({copy}) << " has two owners";
      }
    }
  }
  void beat_by_chance(const std::string& id) {
    const std::uint64_t fate = chance_.below(10);
    commits_ = fate != 0;
    const Token token = send_asking(asking(id));
    if (!waiting_.empty()) refuse(ErrorCode::kNotEnoughReplicas);
    commits_ = true;
    const TasksHeard& response = answer<TasksHeard>(token);
    const ErrorCode error = response.error_code;
    if (error == ErrorCode::kUnknownMemberId || error == ErrorCode::kFencedMemberEpoch ||
        error == ErrorCode::kGroupIdNotFound) {
      threads_[id] = {};
    } else {
      ASSERT_TRUE(error == ErrorCode::kNone || fate == 0) << response.error_message.value_or("");
      if (fate > 2) obey(id, response);
    }
  }

  base::Rng chance_{GetParam()};
};

TEST_P(StreamsByChance, NoTaskHasTwoOwnersAndAllFindOneInTheEnd) {
  add_internal_topics();
  const std::vector<std::string> ids{"a1", "a2", "a3", "b1", "b2", "c1"};
  for (int round = 0; round < 400 && !HasFailure(); ++round) {
    const std::string& id = ids[chance_.below(ids.size())];
    const std::uint64_t event = chance_.below(100);
    if (event < 3) {
      static_cast<void>(stop(id));
    } else if (event < 5) {
      threads_.erase(id);  // It starts again, and knows nothing.
    } else if (event < 7) {
      expect_same_after_load();
    } else if (event < 10) {
      set_for_group("streams.num.standby.replicas", std::to_string(chance_.below(3)));
    } else if (event < 18) {
      advance(seconds(chance_.below(12)));
    } else {
      beat_by_chance(id);
    }
    check_owners();
  }
  set_for_group("streams.num.standby.replicas", "2");
  for (int round = 0; round < 2; ++round) {
    for (const std::string& id : ids) {
      if (ask(id).error_code != ErrorCode::kNone) threads_[id] = {};
    }
  }
  converge(ids);
  check_owners();
  EXPECT_EQ(application().group_state, "Stable");
  std::size_t copies = 0;
  for (const std::string& id : ids) {
    const TaskCopies& owned = threads_[id].owned;
    copies += owned.size();
    EXPECT_EQ(std::ranges::count(owned, TaskRole::kActive, &TaskCopy::role), 2) << id;
  }
  EXPECT_EQ(copies, 12u + 2 * 6);
}

INSTANTIATE_TEST_SUITE_P(Seeds, StreamsByChance, testing::Range<std::uint64_t>(1, 41));

TasksAsked::Topology topology_by_chance(base::Rng& chance) {
  const auto name = [&] { return TopicName(std::string(1, "trcux"[chance.below(5)])); };
  const auto index = [&] { return static_cast<std::int16_t>(chance.below(10) / 8); };
  TasksAsked::Topology topology;
  for (std::uint64_t id = chance.below(4); id > 0; --id) {
    auto& part = topology.subtopologies.emplace_back();
    part.subtopology_id = std::to_string(id);
    for (std::uint64_t i = chance.below(3); i > 0; --i) part.source_topics.push_back(name());
    if (chance.chance(1, 2)) part.repartition_sink_topics.push_back(name());
    if (chance.chance(1, 2)) part.state_changelog_topics.push_back({.name = name()});
    if (chance.chance(1, 2)) {
      const auto partitions = static_cast<std::int32_t>(3 * chance.below(3));
      part.repartition_source_topics.push_back({.name = name(), .partitions = partitions});
    }
    if (chance.chance(1, 4)) {
      part.copartition_groups.push_back(
          {.source_topics = {index()}, .repartition_source_topics = {index()}});
    }
  }
  return topology;
}

using AnyTopology = StreamsTest;

TEST_F(AnyTopology, IsRefusedOrHasAStatusOrRuns) {
  add_internal_topics();
  add_topic("u", 4, 3);
  base::Rng chance(1);
  std::map<std::string, int> outcomes;
  for (int round = 0; round < 2'000; ++round) {
    topology_ = topology_by_chance(chance);
    TasksAsked request = asking("a");
    request.user_endpoint.emplace();
    const TasksHeard response = tell(request);
    if (response.error_code != ErrorCode::kNone) {
      ASSERT_EQ(response.error_code, ErrorCode::kStreamsInvalidTopology);
      ++outcomes["refused"];
      continue;
    }
    for (const auto& topic : missing_) ASSERT_GT(topic.num_partitions, 0);
    const bool runs = statuses(response).empty();
    ASSERT_EQ(application().group_state, runs ? "Stable" : "NotReady");
    ASSERT_EQ(tasks("a").empty(), !runs || topology_.subtopologies.empty());
    ++outcomes[statuses(response).substr(0, 1)];
    static_cast<void>(stop("a"));
    wire::DeleteGroupsRequest remove;
    remove.groups_names = {GroupId("g")};
    static_cast<void>(send(remove));
    ASSERT_EQ(coordinator_->memory_bytes(), 0u);
  }
  EXPECT_EQ(outcomes.size(), 5u) << "it runs, is refused, or has each of three statuses";
}

struct AssignedThread {
  std::string process;
  HeldTasks held;
};

std::vector<TaskCopies> assign_to(StickyInput input, const std::vector<AssignedThread>& threads) {
  for (const AssignedThread& thread : threads) {
    input.members.push_back(
        {.process = thread.process, .held = &thread.held, .target = &thread.held.assigned});
  }
  return assign_sticky(input);
}

TEST(StickyAssignor, BalancesAndMovesNoMoreThanItMustAndKeepsItsOwnResult) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    base::Rng chance(seed);
    StickyInput input;
    input.standbys = chance.below(3);
    std::size_t tasks = 0;
    for (const char* id : {"0", "1", "2"}) {
      const auto count = static_cast<std::int32_t>(1 + chance.below(9));
      input.subtopologies.push_back({std::make_shared<std::string>(id), count, id[0] != '1'});
      tasks += static_cast<std::size_t>(count);
    }
    std::vector<AssignedThread> threads;
    for (int joined = 0; joined < 8; ++joined) {
      threads.push_back({.process = std::to_string(chance.below(4))});
      const std::vector<TaskCopies> targets = assign_to(input, threads);
      std::size_t moved = 0;
      for (std::size_t i = 0; i < threads.size(); ++i) {
        std::size_t active = 0;
        for (const TaskCopy& copy : targets[i]) {
          if (copy.role != TaskRole::kActive) continue;
          ++active;
          if (!has_copy(threads[i].held.assigned, copy)) ++moved;
        }
        ASSERT_GE(active, tasks / threads.size());
        ASSERT_LE(active, tasks / threads.size() + 1);
        threads[i].held.assigned = targets[i];
      }
      ASSERT_EQ(moved, tasks / threads.size());
      ASSERT_TRUE(assign_to(input, threads) == targets);
    }
  }
}

TEST(StickyAssignor, PrefersTheMemberWhoseStateHasComeFurthest) {
  const auto id = std::make_shared<const std::string>("0");
  const TaskId task{.subtopology = id, .partition = PartitionIndex(0)};
  const HeldTasks nothing;
  const TaskOffsets behind{{task, Offset(5)}};
  const TaskOffsets ahead{{task, Offset(9)}};
  const auto targets = assign_sticky({.subtopologies = {{id, 1, true}},
                                      .members = {{"a", &nothing, &nothing.assigned, nullptr},
                                                  {"b", &nothing, &nothing.assigned, &behind},
                                                  {"c", &nothing, &nothing.assigned, &ahead}},
                                      .standbys = 1});
  EXPECT_EQ(shown(targets[0]) + "," + shown(targets[1]) + "," + shown(targets[2]), ",s0_0,0_0");
}

}  // namespace
}  // namespace moldau::coord
