// What happened to a consumer group between two looks at it: its state, members that came and went,
// partitions that changed hands.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace moldau::cmd {

struct GroupSnapshot {
  std::string state;                           // empty: there is no such group
  std::map<std::string, std::string> members;  // by id: where from
  std::map<base::TopicPartition, std::string> owners;
};

struct GroupChange {
  enum class Kind : std::uint8_t { kState, kJoined, kLeft, kMoved };
  Kind kind;
  std::string before;  // the state, or whose the partitions were; empty: nobody's
  std::string now;     // the state, the member, or whose they are; empty: nobody's
  std::vector<base::TopicPartition> partitions;  // kMoved
};

// In the order in which one would tell them. Partitions that went the same way are one change.
[[nodiscard]] std::vector<GroupChange> changes_between(const GroupSnapshot& before,
                                                       const GroupSnapshot& now);

// A member's id with the beginning of its UUID, which tells members apart as well as the whole.
[[nodiscard]] std::string short_member(std::string_view id);

// "orders 0-2,5, payments 0"; the partitions are in order.
[[nodiscard]] std::string short_list(const std::vector<base::TopicPartition>& partitions);

}  // namespace moldau::cmd
