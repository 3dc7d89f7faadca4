// A member's next step towards its target. It first gives up what it must, and gets a copy only
// when that is safe: an active copy when no other member has it, and any copy when no other member
// of its process has one of that task, because they share the state's directory. A copy that only
// changes its role on one member is not closed in between. Pure; any loop. Source: KIP-1071.
#pragma once

#include "coord/internal/streams_group.h"

namespace moldau::coord {

// `owned`: what the member says that it has; null when it does not say.
[[nodiscard]] HeldTasks next_tasks(const StreamsGroup& group, const StreamsMember& member,
                                   const TaskCopies* owned);

}  // namespace moldau::coord
