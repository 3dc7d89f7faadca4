#include "link_state/restored_state.h"

#include <utility>

#include "link_state/disputed_range.h"

namespace moldau::links {

void note_restore(config::Values& settings, const config::Values& old, const Restore& restore) {
  const TopicState before = read_state(old);
  const TopicState kept = read_state(settings);
  TopicState next = kept;
  PromotionHistory lineage = PromotionHistory::of(restore.old_id, before, restore.old_cluster_id);
  if (!config::is_copying(kept.kind())) {
    // Who takes a mirror over has not replaced its writer.
    const bool wrote =
        before.kind() == config::LinkState::kOpen || before.kind() == config::LinkState::kFenced;
    lineage = lineage.restored_as({.id = restore.id.to_string(), .starts = restore.ends},
                                  wrote && restore.takes_over);
    next.history.term.clear();
    next.history.parent.clear();
    next.history.ends.clear();
    next.history.lineage.reset();
    next.history.forked_ids = before.history.forked_ids;
    next.history.forked_peers = before.history.forked_peers;
    next.history.forked_at = before.history.forked_at;
    if (next.history.forked_at.empty() && can_store(restore.forked_at))
      next.history.forked_at = restore.forked_at;
    next.history.compacted = before.history.compacted;
    next.history.committers = restore.committers;
    next.conflicts_of = before.conflicts_of;
    take_disputes(next, before);
  }
  next.history.spared = before.history.spared;
  next.history.lifted = before.history.lifted;
  next.history.lifted_earlier = before.history.lifted_earlier;
  next.history.forgotten = before.history.forgotten;
  next.history.restored = std::move(lineage);
  Change change;
  write_state(change, settings, kept, next);
  settings = settings_after(std::move(settings), change);
}

}  // namespace moldau::links
