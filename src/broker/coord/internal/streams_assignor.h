// The sticky assignor of streams groups. Each task gets one active copy, and the members' numbers
// of these differ by at most one. Within that, a task stays where it runs, or else goes where its
// state is. A task with state also gets standby copies, each in a process that has no other copy.
// Given its own result, it returns that. Pure; any loop. Source: KIP-1071.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "coord/internal/streams_record.h"

namespace moldau::coord {

// How far a member's local state of each task has come.
using TaskOffsets = std::map<TaskId, base::Offset>;

struct StickyInput {
  struct Subtopology {
    SubtopologyId id;
    std::int32_t tasks = 0;
    bool stateful = false;
  };
  struct Member {
    std::string_view process;
    const HeldTasks* held = nullptr;
    const TaskCopies* target = nullptr;    // the one before
    const TaskOffsets* offsets = nullptr;  // null when it has told none
  };

  std::vector<Subtopology> subtopologies;  // ascending by id
  std::vector<Member> members;
  std::size_t standbys = 0;  // of each task with state, as far as there are processes
};

// A target for each member, in their order.
[[nodiscard]] std::vector<TaskCopies> assign_sticky(const StickyInput& input);

}  // namespace moldau::coord
