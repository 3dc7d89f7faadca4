// The uniform and the range assignor.
#include "coord/internal/assignors.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <queue>
#include <set>
#include <utility>

namespace moldau::coord {
namespace {

constexpr std::size_t kNobody = std::numeric_limits<std::size_t>::max();
// A move can make room for one that was not possible earlier in the pass. Members that subscribe
// alike are even after the first.
constexpr int kBalancePassesMax = 32;

base::TopicIdPartition place_at(const AssignorInput::Topic& topic, std::size_t partition) {
  return {.topic_id = topic.id,
          .partition = base::PartitionIndex(static_cast<std::int32_t>(partition))};
}

// Who subscribes to what.
class Interests {
 public:
  explicit Interests(const AssignorInput& input) : input_(&input) {
    for (const auto& topics : input.interests) {
      auto& row = wants_.emplace_back(input.topics.size(), false);
      for (const std::size_t topic : topics) row[topic] = true;
    }
  }

  [[nodiscard]] bool wants(std::size_t member, std::size_t topic) const {
    return wants_[input_->members[member].interest][topic];
  }
  [[nodiscard]] std::vector<std::size_t> subscribers(std::size_t topic) const {
    std::vector<std::size_t> found;
    for (std::size_t member = 0; member < input_->members.size(); ++member) {
      if (wants(member, topic)) found.push_back(member);
    }
    return found;
  }

 private:
  const AssignorInput* input_;
  std::vector<std::vector<bool>> wants_;
};

class UniformAssignment {
 public:
  explicit UniformAssignment(const AssignorInput& input)
      : input_(&input),
        interests_(input),
        slots_(input.members.size()),
        tried_(input.interests.size(), 0) {
    for (const auto& topic : input.topics) owners_.emplace_back(topic.partitions, kNobody);
  }

  std::vector<Places> build() {
    for (std::size_t member = 0; member < slots_.size(); ++member) keep_previous(member);
    hand_out_free();
    for (std::size_t member = 0; member < slots_.size(); ++member) loads_.insert(load_of(member));
    int passes = 0;
    while (passes < kBalancePassesMax && balance()) ++passes;
    std::vector<Places> result(slots_.size());
    for (std::size_t member = 0; member < slots_.size(); ++member) {
      result[member].reserve(slots_[member].size());
    }
    for (std::size_t topic = 0; topic < owners_.size(); ++topic) {
      for (std::size_t partition = 0; partition < owners_[topic].size(); ++partition) {
        const std::size_t owner = owners_[topic][partition];
        if (owner != kNobody) result[owner].push_back(place_at(input_->topics[topic], partition));
      }
    }
    return result;
  }

 private:
  struct Slot {
    std::size_t topic = 0;
    std::size_t partition = 0;
  };
  using Load = std::pair<std::size_t, std::size_t>;  // partitions, member

  [[nodiscard]] Load load_of(std::size_t member) const { return {slots_[member].size(), member}; }

  void give(std::size_t member, Slot slot) {
    owners_[slot.topic][slot.partition] = member;
    slots_[member].push_back(slot);
  }

  void keep_previous(std::size_t member) {
    const auto& topics = input_->topics;
    for (const base::TopicIdPartition& place : *input_->members[member].previous) {
      const auto at =
          std::ranges::lower_bound(topics, place.topic_id, {}, &AssignorInput::Topic::id);
      if (at == topics.end() || at->id != place.topic_id) continue;
      const Slot slot{.topic = static_cast<std::size_t>(at - topics.begin()),
                      .partition = static_cast<std::size_t>(place.partition.value())};
      if (slot.partition < at->partitions && interests_.wants(member, slot.topic) &&
          owners_[slot.topic][slot.partition] == kNobody) {
        give(member, slot);
      }
    }
    // The last go first when the member has too many: so it gives up some of each topic.
    std::ranges::sort(slots_[member], {},
                      [](const Slot& slot) { return std::pair(slot.partition, slot.topic); });
  }

  // Topics with few subscribers first: the others can still even out what these cannot.
  void hand_out_free() {
    std::vector<std::pair<std::size_t, std::size_t>> open;  // subscribers, topic
    for (std::size_t topic = 0; topic < owners_.size(); ++topic) {
      if (std::ranges::find(owners_[topic], kNobody) == owners_[topic].end()) continue;
      const std::size_t subscribers = interests_.subscribers(topic).size();
      if (subscribers > 0) open.emplace_back(subscribers, topic);
    }
    std::ranges::sort(open);
    for (const auto& [subscribers, topic] : open) {
      std::vector<Load> loads;
      loads.reserve(subscribers);
      for (const std::size_t member : interests_.subscribers(topic)) {
        loads.push_back(load_of(member));
      }
      std::priority_queue<Load, std::vector<Load>, std::greater<>> lightest({}, std::move(loads));
      for (std::size_t partition = 0; partition < owners_[topic].size(); ++partition) {
        if (owners_[topic][partition] != kNobody) continue;
        const std::size_t member = lightest.top().second;
        lightest.pop();
        give(member, {.topic = topic, .partition = partition});
        lightest.push(load_of(member));
      }
    }
  }

  // One pass, always from the member that has most. Whether anything has moved.
  bool balance() {
    std::set<Load> givers = loads_;
    bool moved = false;
    while (!givers.empty()) {
      const auto [load, giver] = *givers.rbegin();
      if (load <= loads_.begin()->first + 1) break;
      givers.erase(load_of(giver));
      const std::size_t taker = move_one_from(giver);
      if (taker == kNobody) continue;
      moved = true;
      givers.erase({slots_[taker].size() - 1, taker});
      givers.insert({load_of(giver), load_of(taker)});
    }
    return moved;
  }

  // To the lightest member that can take one, which is returned.
  std::size_t move_one_from(std::size_t giver) {
    std::vector<Slot>& own = slots_[giver];
    ++attempt_;
    for (const Load& candidate : loads_) {
      if (candidate.first + 1 >= own.size()) break;
      const std::size_t taker = candidate.second;
      if (std::exchange(tried_[input_->members[taker].interest], attempt_) == attempt_) continue;
      const auto found = std::find_if(own.rbegin(), own.rend(), [&](const Slot& slot) {
        return interests_.wants(taker, slot.topic);
      });
      if (found == own.rend()) continue;
      loads_.erase(load_of(giver));
      loads_.erase(load_of(taker));
      give(taker, *found);
      own.erase(std::next(found).base());
      loads_.insert({load_of(giver), load_of(taker)});
      return taker;
    }
    return kNobody;
  }

  const AssignorInput* input_;
  Interests interests_;
  std::vector<std::vector<std::size_t>> owners_;  // by topic and partition
  std::vector<std::vector<Slot>> slots_;          // by member
  std::set<Load> loads_;
  std::vector<std::size_t> tried_;  // by interest: the last attempt that looked at it
  std::size_t attempt_ = 0;
};

}  // namespace

std::vector<Places> assign_uniformly(const AssignorInput& input) {
  return UniformAssignment(input).build();
}

std::vector<Places> assign_ranges(const AssignorInput& input) {
  const Interests interests(input);
  std::vector<Places> result(input.members.size());
  for (std::size_t topic = 0; topic < input.topics.size(); ++topic) {
    const std::vector<std::size_t> members = interests.subscribers(topic);
    const std::size_t partitions = input.topics[topic].partitions;
    std::size_t next = 0;
    for (std::size_t i = 0; i < members.size(); ++i) {
      const std::size_t extra = i < partitions % members.size() ? 1 : 0;
      const std::size_t end = next + partitions / members.size() + extra;
      for (; next < end; ++next) result[members[i]].push_back(place_at(input.topics[topic], next));
    }
  }
  return result;
}

}  // namespace moldau::coord
