// Compares a merged topic with its peer's: makes them known to each other, notes how far the peer's
// log has been read, and which tombstones may go.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/text.h"
#include "config/lineage_settings.h"
#include "links/checkpoints.h"
#include "links/merge_members.h"
#include "links/plan.h"
#include "links/residency_plan.h"
#include "links/succession.h"
#include "links/unreadable.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

// Each checkpoint is a record in the metadata log.
constexpr std::int64_t kCheckpointPeriodMs = 5'000;
constexpr std::string_view kConflictSuffix = ".conflicts";
constexpr std::size_t kConflictStemMax = 249 - kConflictSuffix.size();

Plan merge_goes_on(Change change) {
  return {.state = wire::link_word::kMerging, .changes = {std::move(change)}};
}

Merged merge_kind_of(const SourceTopic& source) {
  return source.compacted() ? Merged::kAsTable : Merged::kAsUnion;
}

// What this topic has to know of the records that the source passes on.
void take_past(TopicState& next, const SourceTopic& source) {
  if (!next.merge.founder) next.merge.founder = source.state.merge.founder;
  if (!source.compacted()) take_shared_ends(next, source);
}

// A new step, so that no manager goes on with what it knew of the former peers.
Plan meet_peer(const Situation& situation, const LinkSpec& link, const LocalTopic& local,
               const SourceTopic& source) {
  TopicState next = local.next_step(Open{});
  Peer peer{.link = link.name, .cluster_id = source.cluster_id, .topic_id = source.id};
  const std::vector<Peer> peers = peers_of(local.settings());
  // The link had another name before. Read from the beginning, the peer's log would bring back
  // values whose tombstones are gone here.
  const auto former = std::ranges::find(peers, source.id, &Peer::topic_id);
  if (former != peers.end()) {
    peer.checkpoint = former->checkpoint;
    next.merge.peers.erase(former->link);
  }
  take_past(next, source);
  next.merge.merged = merge_kind_of(source);
  next.merge.peers[link.name] = peer;
  next.merge.settled.clear();
  Change change = local.change_to(next);
  // It stores the time, for an outage that begins before the first progress is noted.
  if (former == peers.end())
    static_cast<void>(advance_checkpoints(change, Reports(), local, peer, situation.now));
  return merge_goes_on(std::move(change));
}

// Without its peer the link pulls no more.
Plan leave_own_mirror(const LinkSpec& link, const LocalTopic& local, const SourceTopic& source) {
  Plan plan{.state = wire::link_word::kRefused,
            .problem =
                "The source has become a mirror of this topic, so a merge would bring its own "
                "records back. Leave the topic out of the link's pattern."};
  if (const std::optional<Peer> peer = local.peer(link.name); peer && peer->topic_id == source.id) {
    TopicState next = local.next_step(Open{});
    next.merge.peers.erase(link.name);
    plan.changes.push_back(local.change_to(next));
  }
  return plan;
}

// Nothing when the conflict topic is as it should be.
std::optional<Change> keep_conflict_topic(const metadata::Image& image, const LocalTopic& local) {
  const std::string name = conflict_topic_name(local.name());
  const std::optional<LocalTopic> conflicts = LocalTopic::find(image, name);
  if (!conflicts) {
    Change change = derived_topic(local, name);
    set(change, "cleanup.policy", "delete");
    // Whatever the topic has taken, with a few headers more.
    set(change, "max.message.bytes", "67108864");
    set(change, "message.timestamp.after.max.ms",
        std::to_string(std::numeric_limits<std::int64_t>::max()));
    write_first_state(change, {.conflicts_of = local.name()});
    return change;
  }
  if (conflicts->partitions() >= local.partitions()) return inherit_rule(*conflicts, local);
  Change change = conflicts->change();
  change.partitions = static_cast<std::int32_t>(local.partitions());
  return change;
}

void hear_peer(Settlement& settlement, const LocalTopic& local, const SourceTopic& source) {
  if (source.ends.size() != local.partitions()) return;
  for (const auto& [link, theirs] : source.state.merge.peers) {
    if (theirs.topic_id == local.id()) settlement.hear(theirs.checkpoint, source.ends);
  }
}

// Empty while some region has not said anything.
Offsets settled_with_all(const LocalTopic& local, const MergeMemory& memory) {
  const std::vector<Peer> peers = peers_of(local.settings());
  for (const auto& [cluster_id, reader] : local.stored().readers) {
    if (reader.merges && std::ranges::count(peers, cluster_id, &Peer::cluster_id) == 0) {
      return {};
    }
  }
  Offsets settled(local.partitions(), base::Offset(std::numeric_limits<std::int64_t>::max()));
  const Offsets& stored = local.stored().merge.settled;
  for (const Peer& peer : peers) {
    const auto heard = memory.settlements.find(peer.link);
    if (heard == memory.settlements.end()) return {};
    for (std::size_t i = 0; i < settled.size(); ++i) {
      settled[i] = std::min(settled[i], heard->second.settled(i, offset_at(stored, i)));
    }
  }
  return settled;
}

Plan note_progress(const Situation& situation, const LocalTopic& local, const SourceTopic& source,
                   Peer peer, MergeMemory& memory) {
  if (memory.step != local.step()) memory = {.step = local.step()};
  if (source.compacted()) {
    Settlement& settlement = memory.settlements[peer.link];
    settlement.have_read(peer.checkpoint);
    hear_peer(settlement, local, source);
    settlement.have_read(peer.checkpoint);
  }
  TopicState next = local.stored();
  take_past(next, source);
  Change change = local.change_to(next);
  if (!change.settings.empty()) return merge_goes_on(std::move(change));
  base::Timestamp& last = memory.checkpointed[peer.link];
  if (situation.now >= last && situation.now - last < kCheckpointPeriodMs) {
    return {.state = wire::link_word::kMerging};
  }
  peer.checkpoint = advance_checkpoints(change, *situation.reports, local, peer, situation.now);
  // Release 0.3.0 has not noted it.
  next.merge.merged = merge_kind_of(source);
  next.merge.peers[peer.link] = peer;
  const Offsets settled = settled_with_all(local, memory);
  if (!settled.empty() && can_store(settled)) next.merge.settled = settled;
  local.write(change, next);
  if (change.settings.empty()) return {.state = wire::link_word::kMerging};
  last = situation.now;
  return merge_goes_on(std::move(change));
}

}  // namespace

void Settlement::hear(const Offsets& has_read, const Offsets& ends) {
  pending_.resize(ends.size());
  agreed_.resize(ends.size());
  has_read_ = has_read;
  has_read_.resize(ends.size());
  for (std::size_t i = 0; i < ends.size(); ++i) {
    agreed_[i] = std::min(agreed_[i], has_read_[i]);
    // The oldest report stays, or a busy peer's end would never be reached. An end that has come
    // down was of records that were never committed.
    std::optional<Report>& pending = pending_[i];
    if (pending && pending->end <= ends[i] && pending->has_read <= has_read_[i]) continue;
    pending = Report{.has_read = has_read_[i], .end = ends[i]};
  }
}

void Settlement::have_read(const Offsets& checkpoint) {
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    std::optional<Report>& pending = pending_[i];
    if (!pending || offset_at(checkpoint, i) < pending->end) continue;
    agreed_[i] = std::max(agreed_[i], pending->has_read);
    pending.reset();
  }
}

base::Offset Settlement::settled(std::size_t partition, base::Offset stored) const {
  if (partition >= has_read_.size()) return stored;
  return std::max(agreed_[partition], std::min(stored, has_read_[partition]));
}

std::string conflict_topic_name(std::string_view topic) {
  return std::string(topic.substr(0, kConflictStemMax)) + std::string(kConflictSuffix);
}

std::string merge_refusal(const std::optional<LocalTopic>& local, bool compacted,
                          const SourceTopic& source) {
  const std::string count = std::to_string(source.partitions);
  if (!local) {
    return "This cluster has no topic of that name. Create it: moldau topic create " +
           source.name.value() + " --partitions " + count +
           (source.compacted() ? " --config cleanup.policy=compact" : "");
  }
  if (local->id() == source.id) return "The link's source is this very cluster.";
  if (local->state() != config::LinkState::kOpen) {
    return "The topic is a mirror here, or fenced, and cannot be merged into.";
  }
  if (local->partitions() != source.partitions) {
    return "The topic has " + base::counted(local->partitions(), "partition") + " here and " +
           count + " at the source. Give both the same number with moldau topic alter.";
  }
  if (compacted != source.compacted()) {
    return std::string("The topic is compacted ") + (compacted ? "here" : "at the source") +
           " only. Give both the same cleanup.policy.";
  }
  return {};
}

Plan plan_merge(const Situation& situation, const LinkSpec& link, const SourceTopic& source,
                MergeMemory& memory) {
  const LocalTopic local(*situation.image, *situation.image->topic(source.name.view()));
  if (auto stopped = stop_if_unreadable(&local, source)) return *stopped;
  if (leads_to(source, local.id().to_string())) return leave_own_mirror(link, local, source);
  // The controller refuses such a change, but not that of a broker's default, or while no region
  // merges the topic.
  if (config::has_left_merge_kind(local.settings(), source.compacted()) ||
      config::has_left_merge_kind(source.linked, source.compacted())) {
    return {.state = wire::link_word::kRefused,
            .problem =
                "The topic was merged under another cleanup.policy, here or at the source, "
                "so the regions would not agree. Merge a new topic in its place."};
  }
  const config::Residency own = config::Residency::of_topic(local.settings());
  const config::Residency theirs = config::Residency::of_topic(source.linked);
  if (!own.within(theirs)) {
    return {.state = wire::link_word::kRefused,
            .problem = "The source's rule " + theirs.rule_of(local.name()) +
                       " and this cluster's, " + own.list() + ", have no region in common."};
  }
  // The rule travels with the records: they are about to lie here, and to be passed on from here.
  Change ruled = local.change();
  TopicState next = local.stored();
  take_rule(ruled, next, link, source, local.settings());
  local.write(ruled, next);
  if (!ruled.settings.empty()) {
    return {.state = wire::link_word::kStarting, .changes = {std::move(ruled)}};
  }
  if (std::string abroad = residency_violation(*situation.image, local); !abroad.empty()) {
    return {.state = wire::link_word::kRefused, .problem = std::move(abroad)};
  }
  if (link.is_on(wire::link_setting::kConflicts) && source.compacted()) {
    // Its readers may have no right to the table, and its settings are not the link's to change.
    const auto taken = LocalTopic::find(*situation.image, conflict_topic_name(local.name()));
    if (taken && taken->stored().conflicts_of != local.name()) {
      return {.state = wire::link_word::kRefused,
              .problem = "The topic " + taken->name() +
                         " exists and is not this table's conflict topic. Delete it, or create "
                         "the link without --conflicts."};
    }
    if (std::optional<Change> change = keep_conflict_topic(*situation.image, local)) {
      return {.state = wire::link_word::kStarting, .changes = {std::move(*change)}};
    }
  }
  std::optional<Peer> peer = local.peer(link.name);
  if (peer && peer->topic_id == source.id) {
    return note_progress(situation, local, source, std::move(*peer), memory);
  }
  const std::optional<base::TopicId>& founder = local.stored().merge.founder;
  const std::optional<base::TopicId>& other = source.state.merge.founder;
  // Another link has come first since admit_source(), which refuses this one in the next round.
  if (founder && other && *founder != *other) return {.state = wire::link_word::kStarting};
  return meet_peer(situation, link, local, source);
}

}  // namespace moldau::links
