// An operator creates these empty files beside the metadata log to give a voter facts that it
// cannot learn from the other replicas. The names are frozen; see docs/operating/recovery.md.
#pragma once

#include <string_view>

namespace moldau::broker {

// This file says that the voter's disk was restored or emptied, and has less metadata than it once
// had. The voter reads it at startup, and the file stays until the voter has caught up.
inline constexpr std::string_view kRestoredVoterFile = "moldau.restored";
// This file allows an election that may lose metadata. A voter that waits for an election consumes
// it, and the votes of restored voters then count until there is a leader.
inline constexpr std::string_view kAcceptLossFile = "moldau.accept-loss";

}  // namespace moldau::broker
