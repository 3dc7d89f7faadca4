// The place of a topic that is restored from the store. It has a new id, keeps its lineage, and
// begins a term at its restored ends. Pure; any loop.
#pragma once

#include <string>

#include "link_state/topic_state.h"

namespace moldau::links {

struct Restore {
  base::TopicId old_id;
  std::string old_cluster_id;
  base::TopicId id;
  Offsets ends;
  bool takes_over = false;
  std::string committers{};  // at the cut: see wire/committers.h
  Offsets forked_at{};       // by the manifests
};

// Adds the topic's history to `settings`, which have what is left of the state in `old`.
void note_restore(config::Values& settings, const config::Values& old, const Restore& restore);

}  // namespace moldau::links
