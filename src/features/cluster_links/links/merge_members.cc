#include "links/merge_members.h"

#include <algorithm>
#include <utility>

#include "links/stops.h"

namespace moldau::links {
namespace {

void raise_to(Offsets& offsets, const Offsets& others) {
  if (offsets.size() < others.size()) offsets.resize(others.size(), base::Offset(0));
  for (std::size_t i = 0; i < others.size(); ++i) offsets[i] = std::max(offsets[i], others[i]);
}

bool merges_from(const TopicState& state, const base::TopicId& id) {
  return std::ranges::any_of(state.merge.peers,
                             [&](const auto& peer) { return peer.second.topic_id == id; });
}

// Says what kind of copy of another topic this one is, unless it is in a merge already. The visit
// of a link that is then refused may have marked a table as merged, so that mark is not enough.
std::string_view copy_kind_of(const TopicState& state, const config::Values& settings) {
  if (!state.merge.peers.empty() || state.merge.merged == Merged::kAsUnion) return {};
  if (state.history.restored || !state.history.restored_ids.empty()) return "A restored topic";
  if (!state.link.empty() || !state.history.parent.empty()) return "A promoted mirror";
  return settings.contains(kForkEpochKey) ? "A fork" : "";
}

std::string copy_refusal(std::string_view kind, std::string_view which) {
  return std::string(kind) + " cannot join a merge, since other regions may have its records " +
         "under another origin. " + std::string(which) +
         " is one. Replace it with an empty topic, which the other regions fill.";
}

base::TopicId founder_of(const TopicState& state, const base::TopicId& id, bool filled) {
  if (state.merge.merged != Merged::kNo) return state.merge.founder.value_or(base::TopicId());
  return filled ? id : base::TopicId();
}

// A member may not have heard of the founder yet, and release 0.21.0 stores none.
bool are_in_one_merge(const LocalTopic& local, const SourceTopic& source) {
  return merges_from(source.state, local.id()) ||
         std::ranges::any_of(local.stored().merge.peers, [&](const auto& peer) {
           return merges_from(source.state, peer.second.topic_id);
         });
}

}  // namespace

std::expected<base::TopicId, std::string> admit_source(const LocalTopic& local,
                                                       const SourceTopic& source, Filled filled) {
  // The source itself refuses the link then, and says why.
  if (!source.state.in<Open>()) return base::TopicId();
  if (const auto kind = copy_kind_of(local.stored(), local.settings()); !kind.empty()) {
    return std::unexpected(copy_refusal(kind, "This cluster's topic"));
  }
  if (const auto kind = copy_kind_of(source.state, source.linked); !kind.empty()) {
    return std::unexpected(copy_refusal(kind, "The source's topic"));
  }
  if (!source.compacted()) return base::TopicId();
  if (has_dropped_peer(local, source.id)) {
    return std::unexpected(
        "The topic has merged that source before, and has forgotten how far, so deleted keys could "
        "come back. Replace one of the two with an empty topic, which the other fills.");
  }
  const base::TopicId own = founder_of(local.stored(), local.id(), filled.here);
  const base::TopicId theirs = founder_of(source.state, source.id, filled.at_source);
  if (own == theirs) return own;
  if (own.is_zero() && (!filled.here || are_in_one_merge(local, source))) return theirs;
  if (theirs.is_zero() && (!filled.at_source || are_in_one_merge(local, source))) return own;
  return std::unexpected(
      "Both topics have records, or get them from other regions, and nothing tells which write of "
      "a key was the last. Replace one of the two with an empty topic, and let clients write it "
      "once it is merging.");
}

bool has_dropped_peer(const LocalTopic& table, const base::TopicId& id) {
  // plan_merge() refuses a topic that was merged without compaction.
  return table.stored().merge.merged != Merged::kAsUnion && !merges_from(table.stored(), id) &&
         !read_note(table.settings(), id, 0, true).text.empty();
}

std::string rejoin_refusal(const LocalTopic& table, std::string_view link,
                           base::Timestamp kept_since) {
  for (const StoredNote& stored : notes_of(table, link)) {
    const std::optional<Stop>& stop = stored.note.stop;
    if (!stop || !is_loss(stop->kind)) continue;
    // The tombstones that either side may lack are newer than the last batch that both have.
    base::Timestamp since = stop->time;
    for (const base::Timestamp time : {stop->from.time, stop->to.time}) {
      if (time > base::Timestamp(0)) since = std::min(since, time);
    }
    if (since >= kept_since) continue;
    return "The source's " + table.name() +
           " has gone back further than delete.retention.ms, so deleted keys could come back. "
           "Replace the topic there with an empty one, which this cluster fills, or accept that "
           "with --accept-loss. Nothing has changed.";
  }
  return {};
}

Offsets shared_ends_of(const TopicState& state) {
  Offsets ends = state.history.ends;
  if (state.history.lineage) raise_to(ends, state.history.lineage->last().starts);
  for (const auto* positions : {&state.merge.claimed, &state.merge.imported}) {
    for (const auto& [origin, offsets] : positions->value_or(Positions())) raise_to(ends, offsets);
  }
  return ends;
}

void take_shared_ends(TopicState& next, const SourceTopic& source) {
  const Offsets own = shared_ends_of(next);
  Offsets ends = own;
  raise_to(ends, shared_ends_of(source.state));
  if (ends == own) return;
  // They belong to no single origin.
  Positions claimed = next.merge.claimed.value_or(Positions());
  claimed[0] = std::move(ends);
  if (can_store(claimed)) next.merge.claimed = std::move(claimed);
}

}  // namespace moldau::links
