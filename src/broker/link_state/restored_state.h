// The link state of a topic that is restored from tiered storage. The topic gets a new id, keeps
// its promotion history, and begins a new term (writer period) at its restored end offsets. The
// code does no I/O and runs on any loop.
#pragma once

#include <string>

#include "link_state/topic_state.h"

namespace moldau::links {

struct Restore {
  base::TopicId old_id;
  std::string old_cluster_id;
  base::TopicId id;
  // The log end offset of each restored partition.
  Offsets ends;
  // True if the restored cluster replaces the original one, and is not a copy beside it.
  bool takes_over = false;
  // The producers whose transactions had committed group offsets as of the offsets at which the
  // backup ends (its cut, see cuts/cuts.h), in the format of wire/committers.h.
  std::string committers{};
  // For a fork (a topic that was created with another topic's records), the offsets at which its
  // own records begin, as the manifests in tiered storage record them.
  Offsets forked_at{};
};

// Adds the topic's promotion history to `settings`. `old` has the settings from the backup, and
// `settings` has those of them that the restored topic keeps.
void note_restore(config::Values& settings, const config::Values& old, const Restore& restore);

}  // namespace moldau::links
