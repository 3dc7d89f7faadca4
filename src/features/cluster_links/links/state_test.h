// Helpers for tests that put a topic into a link state without the steps that lead there.
#pragma once

#include <string>

#include "link_state/linked_topic.h"
#include "link_state/state_texts.h"

namespace moldau::links {

// Returns a change that sets the next step number and the state's name, and nothing else.
inline Change forced_step(const LocalTopic& topic, config::LinkState state) {
  Change change = topic.change();
  set(change, config::kLinkStepKey, std::to_string(topic.step() + 1));
  set(change, config::kLinkStateKey,
      state == config::LinkState::kOpen ? std::nullopt : std::optional(to_string(state)));
  return change;
}

inline std::string key_of_peer(const Peer& peer) {
  return std::string(config::kLinkPeerPrefix) + peer.link;
}

}  // namespace moldau::links
