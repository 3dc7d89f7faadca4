// Empty files beside the metadata log by which an operator tells a voter what no witness can. The
// names are frozen; see docs/operating/recovery.md.
#pragma once

#include <string_view>

namespace moldau::broker {

// Read at the start: this disk has less than it once had. It stays until the voter has caught up.
inline constexpr std::string_view kRestoredVoterFile = "moldau.restored";
// Taken by a voter that waits for an election: restored voters count until there is a leader.
inline constexpr std::string_view kAcceptLossFile = "moldau.accept-loss";

}  // namespace moldau::broker
