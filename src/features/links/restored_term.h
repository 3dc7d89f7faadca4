// The place of a topic that is restored from the store. It has a new id, keeps its lineage, and
// begins a term at its restored ends. Pure; any loop.
#pragma once

#include <string>

#include "links/plan.h"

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

// Whether the cluster has a topic out of a store, and so may have its users and ACLs from there.
[[nodiscard]] bool has_restored_topics(const metadata::Image& image);
// Whether it has inherited the producers of the topic that it was restored from.
[[nodiscard]] bool has_restored_producers(const LocalTopic& topic);

// For a mirror that has records beyond the `boundary` at which its source was restored. It is the
// better copy, so it stops as after any loss, and waits for a rejoin or a failover.
[[nodiscard]] Plan stop_beyond_restore(const Situation& situation, const LinkSpec& link,
                                       const LocalTopic& mirror, const Offsets& boundary);

}  // namespace moldau::links
