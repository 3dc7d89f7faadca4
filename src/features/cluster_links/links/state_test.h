// Helpers for tests that put a topic into a link state without the steps that lead there.
#pragma once

#include <string>

#include "link_state/linked_topic.h"
#include "link_state/state_texts.h"

namespace moldau::links {

// Returns a change that stores `state` as the topic's link state, and raises the topic's step
// number by one. It sets none of the state's other fields.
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
