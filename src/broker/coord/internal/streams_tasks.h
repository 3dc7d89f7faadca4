// The tasks of a streams group, and sets of their copies. A task is one partition of a subtopology.
// One member runs its active copy; others may keep its state as a standby. Plain values; any loop.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"

namespace moldau::coord {

// Shared by the tasks of a subtopology, because a client chooses its length.
using SubtopologyId = std::shared_ptr<const std::string>;

struct TaskId {
  SubtopologyId subtopology;  // not null
  base::PartitionIndex partition;

  friend std::strong_ordering operator<=>(const TaskId& a, const TaskId& b) {
    if (a.subtopology != b.subtopology) {
      if (const auto order = *a.subtopology <=> *b.subtopology; order != 0) return order;
    }
    return a.partition.value() <=> b.partition.value();
  }
  friend bool operator==(const TaskId& a, const TaskId& b) { return (a <=> b) == 0; }
};

// Nobody assigns warm-up copies yet, Kafka 4.4 neither, but records and requests have room for
// them.
enum class TaskRole : std::uint8_t { kActive, kStandby, kWarmup };

struct TaskCopy {
  TaskRole role = TaskRole::kActive;
  TaskId task;
  // Of an active copy that a member holds: the member's epoch when it got it. It does not count in
  // comparisons.
  std::int32_t since_epoch = 0;

  friend std::strong_ordering operator<=>(const TaskCopy& a, const TaskCopy& b) {
    return a.role != b.role ? a.role <=> b.role : a.task <=> b.task;
  }
  friend bool operator==(const TaskCopy& a, const TaskCopy& b) { return (a <=> b) == 0; }
};
using TaskCopies = std::vector<TaskCopy>;  // ascending

// Sorts, and removes repeats.
inline void normalize(TaskCopies& copies) {
  std::ranges::sort(copies);
  const auto repeats = std::ranges::unique(copies);
  copies.erase(repeats.begin(), repeats.end());
}

// Null when it is not among them.
[[nodiscard]] inline const TaskCopy* find_copy(const TaskCopies& copies, TaskRole role,
                                               const TaskId& task) {
  const TaskCopy wanted{.role = role, .task = task};
  const auto found = std::ranges::lower_bound(copies, wanted);
  return found != copies.end() && *found == wanted ? &*found : nullptr;
}
[[nodiscard]] inline bool has_copy(const TaskCopies& copies, const TaskCopy& copy) {
  return std::ranges::binary_search(copies, copy);
}

// From and to the wire's lists of subtopology and partitions. `copies` are to be normalized.
// `epoch` counts where a list has no epochs of its own.
template <class Listed>
void add_copies(TaskCopies& copies, TaskRole role, const std::vector<Listed>& lists,
                std::int32_t epoch = 0) {
  for (const Listed& list : lists) {
    const auto id = std::make_shared<const std::string>(list.subtopology_id);
    for (std::size_t i = 0; i < list.partitions.size(); ++i) {
      TaskCopy copy{.role = role, .task = {id, list.partitions[i]}, .since_epoch = epoch};
      if constexpr (requires { list.assignment_epochs; }) {
        const auto& epochs = list.assignment_epochs;
        if (epochs && epochs->size() == list.partitions.size()) copy.since_epoch = (*epochs)[i];
      }
      copies.push_back(std::move(copy));
    }
  }
}
template <class Listed>
void list_copies(const TaskCopies& copies, TaskRole role, std::vector<Listed>& lists) {
  for (const TaskCopy& copy : copies) {
    if (copy.role != role) continue;
    if (lists.empty() || lists.back().subtopology_id != *copy.task.subtopology) {
      lists.emplace_back().subtopology_id = *copy.task.subtopology;
    }
    Listed& list = lists.back();
    list.partitions.push_back(copy.task.partition);
    if constexpr (requires { list.assignment_epochs; }) {
      auto& epochs = list.assignment_epochs;
      if (role == TaskRole::kActive && epochs) epochs->push_back(copy.since_epoch);
    }
  }
}
// Of a message with a list for each role.
template <class Message>
void list_all_copies(const TaskCopies& copies, Message& message) {
  list_copies(copies, TaskRole::kActive, message.active_tasks);
  list_copies(copies, TaskRole::kStandby, message.standby_tasks);
  list_copies(copies, TaskRole::kWarmup, message.warmup_tasks);
}

}  // namespace moldau::coord
