// Many members and a log with troubles, under a seed. Whatever happens: each request is answered
// once, generations do not fall while a group is led, a partition has one owner in a generation,
// and who replays the log knows what the coordinator knows.

#include <algorithm>
#include <array>

#include "base/rng.h"
#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

constexpr int kConsumers = 9;
constexpr int kPartitions = 12;
constexpr int kSteps = 4'000;
const std::array<std::string, 2> kGroups = {"g", "h"};

// A classic consumer as its client library behaves.
struct Consumer {
  enum class Phase : std::uint8_t { kOut, kJoining, kJoined, kSyncing, kStable };

  std::string group;
  std::optional<std::string> instance_id;
  std::string id;
  int generation = -1;
  std::vector<std::string> to_assign;  // members, while it leads
  Phase phase = Phase::kOut;
  Token waits = 0;

  // Its process dies and comes back.
  void restart() {
    id.clear();
    phase = Phase::kOut;
  }
};

class Random : public CoordinatorTest, public testing::WithParamInterface<std::uint64_t> {
 protected:
  Random() {
    commits_ = false;
    settings_.retention_check_interval = std::chrono::hours(1'000);  // no group goes by itself
    start();
    for (int i = 0; i < kConsumers; ++i) {
      Consumer& consumer = consumers_.emplace_back();
      consumer.group = kGroups[i % 3 == 0 ? 1 : 0];
      if (i % 4 == 0) consumer.instance_id = "i" + std::to_string(i);
    }
  }

  void begin_join(Consumer& consumer) {
    consumer.waits = join({.group = consumer.group,
                           .member_id = consumer.id,
                           .instance_id = consumer.instance_id,
                           .protocols = {{"range", rng_.chance(1, 10) ? "new" : "meta"}},
                           .session_ms = 6'000,
                           .rebalance_ms = 9'000});
    joins_[consumer.waits] = consumer.group;
    consumer.phase = Consumer::Phase::kJoining;
  }

  void hear_join(Consumer& consumer) {
    const wire::JoinGroupResponse response = joined(consumer.waits);
    consumer.phase = Consumer::Phase::kOut;
    if (response.error_code == ErrorCode::kMemberIdRequired) {
      consumer.id = response.member_id;
    } else if (response.error_code == ErrorCode::kNone) {
      consumer.id = response.member_id;
      consumer.generation = response.generation_id;
      consumer.phase = Consumer::Phase::kJoined;
      consumer.to_assign.clear();
      for (const auto& member : response.members) {
        if (!response.skip_assignment) consumer.to_assign.push_back(member.member_id);
      }
    } else if (response.error_code != ErrorCode::kRebalanceInProgress) {
      consumer.restart();
    }
  }

  // The leader shares the partitions out; the others ask for theirs.
  void begin_sync(Consumer& consumer) {
    std::map<std::string, std::string> assignments;
    for (int partition = 0; partition < kPartitions && !consumer.to_assign.empty(); ++partition) {
      const std::size_t owner = rng_.below(consumer.to_assign.size());
      assignments[consumer.to_assign[owner]] += static_cast<char>('a' + partition);
    }
    consumer.waits = sync(consumer.id, consumer.generation, assignments, consumer.group);
    consumer.phase = Consumer::Phase::kSyncing;
  }

  void hear_sync(Consumer& consumer) {
    const wire::SyncGroupResponse response = synced(consumer.waits);
    consumer.phase = Consumer::Phase::kOut;
    if (response.error_code == ErrorCode::kNone) {
      consumer.phase = Consumer::Phase::kStable;
      ++assigned_;
      // A static member that comes back under a new id keeps what is its own.
      const std::string& owner = consumer.instance_id ? *consumer.instance_id : consumer.id;
      for (const char partition : response.assignment.text()) {
        const auto known =
            owners_.try_emplace({consumer.group, reign_, consumer.generation, partition}, owner);
        EXPECT_EQ(known.first->second, owner) << "two owners of " << partition;
      }
    } else if (response.error_code != ErrorCode::kRebalanceInProgress) {
      consumer.restart();
    }
  }

  void act(Consumer& consumer) {
    const bool heard = answered(consumer.waits);
    switch (consumer.phase) {
      case Consumer::Phase::kOut:
        return begin_join(consumer);
      case Consumer::Phase::kJoining:
        if (heard) return hear_join(consumer);
        break;
      case Consumer::Phase::kJoined:
        return begin_sync(consumer);
      case Consumer::Phase::kSyncing:
        if (heard) return hear_sync(consumer);
        break;
      case Consumer::Phase::kStable:
        return live(consumer);
    }
    if (rng_.chance(1, 50)) consumer.restart();
  }

  void live(Consumer& consumer) {
    const std::uint64_t choice = rng_.below(100);
    if (choice < 60) {
      const ErrorCode error =
          beat(consumer.id, consumer.generation, consumer.group, consumer.instance_id);
      if (error == ErrorCode::kRebalanceInProgress) {
        consumer.phase = Consumer::Phase::kOut;
      } else if (error != ErrorCode::kNone) {
        consumer.restart();
      }
    } else if (choice < 96) {
      commit_offset(consumer.id, consumer.generation, static_cast<std::int64_t>(rng_.below(1'000)),
                    "t" + std::to_string(rng_.below(3)), consumer.group);
    } else if (choice < 98) {
      wire::LeaveGroupRequest request;
      request.group_id = GroupId(consumer.group);
      request.members.emplace_back().member_id = consumer.id;
      send(request);
      consumer.restart();
    } else {
      consumer.restart();
    }
  }

  void happen() {
    const std::uint64_t choice = rng_.below(1'000);
    if (choice < 600) {
      commit(rng_.below(4));
    } else if (choice < 970) {
      advance(milliseconds(rng_.below(500)));
    } else if (choice < 980) {
      advance(seconds(rng_.below(12)));
    } else if (choice < 990 && !waiting_.empty()) {
      refuse(ErrorCode::kNotEnoughReplicas);
      // A group whose first record was refused begins again.
      for (const std::string& group : kGroups) {
        if (state(group) == "Dead") forget_generations();
      }
    } else if (choice < 994) {
      fail_over();
      forget_generations();
    }
  }
  void forget_generations() {
    generations_.clear();
    ++reign_;
  }

  void check_generations() {
    for (; checked_ < heard_.size(); ++checked_) {
      const auto group = joins_.find(heard_[checked_]);
      if (group == joins_.end()) continue;
      const auto& response = joined(group->first);
      if (response.error_code != ErrorCode::kNone) continue;
      int& highest = generations_[group->second];
      EXPECT_GE(response.generation_id, highest);
      highest = response.generation_id;
    }
  }

  // Feeds a second coordinator with what is new in the log.
  void compare_with_the_log() {
    for (; mirrored_ < log_.size(); ++mirrored_) {
      ASSERT_TRUE(mirror_.replay(log_[mirrored_]).has_value());
    }
    if (waiting_.empty()) {
      ASSERT_EQ(coordinator_->digest(), mirror_.digest());
      ++compared_;
    }
  }

  base::Rng rng_{GetParam()};
  std::vector<Consumer> consumers_;
  std::map<Token, std::string> joins_;      // to their groups
  std::size_t checked_ = 0;                 // answers
  std::map<std::string, int> generations_;  // the highest so far
  // By group, reign, generation and partition.
  std::map<std::tuple<std::string, int, int, char>, std::string> owners_;
  int reign_ = 0;  // counts what makes generations begin again
  GroupCoordinator mirror_{{}, base::Rng(1)};
  std::size_t mirrored_ = 0;
  int compared_ = 0;
  int assigned_ = 0;
};

TEST_P(Random, KeepsItsPromises) {
  for (int i = 0; i < kSteps && !HasFailure(); ++i) {
    act(consumers_[rng_.below(consumers_.size())]);
    check_generations();
    if (rng_.chance(1, 3)) happen();
    check_generations();
    compare_with_the_log();
  }
  // Whatever still waits comes to its end when the members stay away.
  commits_ = true;
  commit();
  advance(std::chrono::minutes(10));
  EXPECT_EQ(open_.size(), 0u);
  for (const std::string& group : kGroups) EXPECT_EQ(state(group), "Empty");
  compare_with_the_log();
  EXPECT_GT(compared_, 100);
  EXPECT_GT(assigned_, 50);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Random, testing::Range<std::uint64_t>(1, 21));

}  // namespace
}  // namespace moldau::coord
