// The state of a topic that cluster links copy, its transitions, and the codec between the state
// and the topic settings moldau.link.*. The state of single partitions is read on demand, by
// partition_state.h. The code does no I/O and runs on any loop.
//
// A term is a period in which one cluster writes the topic. A side topic, TOPIC.diverged-N, keeps
// the records that a failover, a failback or a rejoin truncates, which are called the tail. A table
// is a compacted topic. A peer is a topic of another cluster whose records a link merges into this
// one.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "config/link_settings.h"
#include "config/residency.h"
#include "link_state/change.h"
#include "link_state/offsets.h"
#include "link_state/promotion_history.h"
#include "link_state/tail.h"

namespace moldau::links {

// The link name of a topic TOPIC.diverged-N, which keeps the records that are truncated from TOPIC.
// It copies them from its own cluster, and so has no real link.
inline constexpr std::string_view kOwnCluster = "(this cluster)";

// Identifies the mirror in another cluster that is taking over a topic's writes. The topic rejects
// writes because of it (the phase Fenced).
struct Fence {
  std::string cluster_id;
  // The mirror's topic id.
  base::TopicId copy_id;
  // The mirror's TopicState::step during its switchover. It is INT64_MAX for a fence that a link
  // has set after a failover, and 0 if the topic has fenced itself.
  std::int64_t attempt = 0;

  friend bool operator==(const Fence&, const Fence&) = default;
};

// --- The phases of a topic, in the order of config::LinkState.

// Clients write the topic.
struct Open {
  friend bool operator==(const Open&, const Open&) = default;
};

// A link writes the topic, and clients can only read it.
struct Mirror {
  // For a topic TOPIC.diverged-N, which keeps the records that are truncated from TOPIC, the offset
  // at which it starts to copy each partition. Otherwise it is empty.
  Offsets from;

  friend bool operator==(const Mirror&, const Mirror&) = default;
};

// A switchover has begun, and the mirror copies the source's last records.
struct Draining {
  // The id of the switchover. Topics with the same id are promoted together. It is empty if release
  // 0.3.0 began the switchover.
  std::string switchover;
  // If the source cannot be made to reject writes, as with Apache Kafka, these are its end offsets
  // at the start of the switchover. The switchover is cancelled if they change.
  Offsets quiet_ends;

  friend bool operator==(const Draining&, const Draining&) = default;
};

// The mirror is being promoted (made writable). The link has stopped copying, and the promotion
// waits until the replicas agree on the end offsets.
struct Sealing {
  friend bool operator==(const Sealing&, const Sealing&) = default;
};

// The last phase of making a mirror writable: the transactions that are open in it are aborted.
struct Closing {
  // The mirror's log end offsets before any abort marker was appended; empty if they are unknown.
  Offsets ends;

  friend bool operator==(const Closing&, const Closing&) = default;
};

// The topic rejects writes, because one of its mirrors is about to take over, or has done so.
struct Fenced {
  Fence by;

  friend bool operator==(const Fenced&, const Fenced&) = default;
};

// The topic has records that its source lacks, and TOPIC.diverged-N copies them before they are
// truncated. This is the first phase of a failback (the topic becomes a mirror of the one that took
// over its writes) or of a rejoin (see `rejoins`).
struct Saving {
  // The records from these offsets on go to TOPIC.diverged-N. The list must not be empty, and
  // can_store() must be true for it.
  Offsets boundary;
  // Below these offsets the source's log was found to equal the local one. A compacted topic saves
  // all records from these offsets on.
  Offsets shown;
  // True for a rejoin, in which a mirror follows a source that has lost records. The same cluster
  // still writes the topic, so no new Term begins, and HistoryState::ends is kept.
  bool rejoins = false;

  friend bool operator==(const Saving&, const Saving&) = default;
};

// The phase after Saving: the replicas truncate the records that TOPIC.diverged-N has copied.
struct Rewinding {
  // The topic TOPIC.diverged-N has a copy of the records from these offsets on.
  Offsets boundary;
  // The offset to which each partition is truncated. It is the boundary, or 0 for a compacted
  // partition that has to be copied again from the start.
  Offsets truncate_to;
  // True for a rejoin; see Saving::rejoins.
  bool rejoins = false;

  // Returns the offset to which the partition is truncated, or std::nullopt if `boundary` or
  // `truncate_to` is empty.
  [[nodiscard]] std::optional<base::Offset> end_of(std::size_t partition) const;

  friend bool operator==(const Rewinding&, const Rewinding&) = default;
};

using Phase = std::variant<Open, Mirror, Draining, Sealing, Closing, Fenced, Saving, Rewinding>;

// The allowed changes of phase, as pairs of the old and the new one. TopicState::step may also grow
// without a change of phase.
inline constexpr auto kTransitions = [] {
  using enum config::LinkState;
  return std::to_array<std::pair<config::LinkState, config::LinkState>>({
      // A switchover begins.
      {kMirror, kDraining},
      // The switchover is cancelled.
      {kDraining, kMirror},
      // The mirror has all records, or a failover ends the switchover.
      {kDraining, kSealing},
      // A failover begins, or a topic TOPIC.diverged-N has copied all records that it is to keep.
      {kMirror, kSealing},
      // The end offsets are stored.
      {kSealing, kClosing},
      // The mirror becomes writable, and a new Term (promotion_history.h) begins.
      {kClosing, kOpen},
      // A mirror of the topic takes over.
      {kOpen, kFenced},
      // That mirror has cancelled its switchover, or `moldau link forget` has lifted the fence.
      {kFenced, kOpen},
      // The topic was written here until a failover, and begins to become a mirror of its
      // successor.
      {kOpen, kSaving},
      // Likewise, for a topic that already rejects writes.
      {kFenced, kSaving},
      // A mirror has records that its source lacks.
      {kMirror, kSaving},
      // A draining mirror has records that its source lacks.
      {kDraining, kSaving},
      // TOPIC.diverged-N has copied the records that the source lacks.
      {kSaving, kRewinding},
      // The records that the source lacks are truncated.
      {kRewinding, kMirror},
      // The stored truncation offsets are unreadable, and are computed again.
      {kRewinding, kSaving},
  });
}();

// --- The state that is kept across phases.

// The topic of another cluster that a link merges into this topic, and the link's progress in it.
struct Peer {
  std::string link;
  std::string cluster_id;
  base::TopicId topic_id;
  // How far the link has read each partition of the other cluster's topic. Every record below is
  // committed in the local topic, or has lost a conflict against a record that is.
  Offsets checkpoint;

  friend bool operator==(const Peer&, const Peer&) = default;
};

// A link of another cluster that copies the topic.
struct Reader {
  bool merges = false;
  std::string link;
  // The region of the link's cluster; empty if it is unknown.
  std::string region;

  friend bool operator==(const Reader&, const Reader&) = default;
};

// Describes how the topic was last promoted, from a mirror to a writable topic. Release 0.3.0
// promoted without storing this, so it is valid only while `term` equals HistoryState::parent.
struct Promotion {
  // The wire::LinkCommand that promoted the topic.
  std::int8_t command = 0;
  // The id of the Term (promotion_history.h) that the promotion ended.
  std::string term;
  // The number of groups that kept their local offsets instead of getting the source's.
  std::int32_t groups_left = 0;
  // The first partition whose leader lacked records because of disk damage, or -1 if none did.
  base::PartitionIndex damaged{-1};
  // True if the link saw all groups, of every type, that read the topic at the source.
  bool saw_all_groups = false;
  // The time of the promotion by this cluster's clock. It is set only if Term::began had to be
  // later than that, because the previous term's time came from a clock that is ahead.
  std::optional<base::Timestamp> own_time;

  friend bool operator==(const Promotion&, const Promotion&) = default;
};

// The progress of a failover that truncates the topic to a cut, a set of end offsets that splits no
// transaction. After the phase Sealing, it records the result.
struct Trim {
  // The stages in order: the leaders find the records to remove (Tail, in tail.h), the topic
  // TOPIC.diverged-N copies them, and the replicas truncate them. kNone means that no cut is used.
  // The numbers are stored, and must not change.
  enum class Stage : std::uint8_t { kNone, kFinding, kSaving, kRewinding, kDone };

  Stage stage = Stage::kNone;
  // True if the mirror had copied everything up to the cut's end offsets, and no transaction is
  // committed in only some partitions.
  bool whole = false;
  // True if some partition had records to truncate.
  bool has_tail = false;

  friend bool operator==(const Trim&, const Trim&) = default;
};

// In the state of a topic TOPIC.diverged-N, identifies TOPIC, whose truncated records it holds.
struct TailOf {
  std::string name;
  base::TopicId id;

  friend bool operator==(const TailOf&, const TailOf&) = default;
};

// How far compaction may have reached before it was turned off.
struct Compacted {
  // Compaction may have reached these offsets. An empty list stands for the whole log.
  Offsets upto;

  friend bool operator==(const Compacted&, const Compacted&) = default;
};

// A period that does not count towards the records' age for retention.ms. During it, consumers of
// the mirror could not read the records beyond its cut (cuts/cuts.h), the end offsets that split no
// transaction. The default value means no pause.
struct RetentionPause {
  base::Timestamp from{INT64_MAX};
  base::Timestamp until{INT64_MAX};
  // A new pause that begins before this time is extended by the length of this one.
  base::Timestamp lapses{0};

  friend bool operator==(const RetentionPause&, const RetentionPause&) = default;
};

// Whether a mirror is still making its initial copy, and so may lack keys. With kAwaitsWholeSource
// the source is not known to have all keys itself; with kCopiesWholeSource it is.
enum class Filling : std::uint8_t { kNo, kAwaitsWholeSource, kCopiesWholeSource };
// Whether links merge other clusters' records into the topic, and how: with compaction (kAsTable)
// or without (kAsUnion). kAsEither comes from release 0.3.0, which did not store the kind.
enum class Merged : std::uint8_t { kNo, kAsEither, kAsTable, kAsUnion };

// How much a merged topic has of each origin, the cluster and topic in which records were first
// written. The key is origin_id() (links/batches.h), and the value is the origin's offsets up to
// which the local topic has its records.
using Positions = std::map<std::int64_t, Offsets>;
// Reports whether the positions fit into a topic setting.
[[nodiscard]] bool can_store(const Positions& positions);

// A map that is stored as one setting for each entry. The setting's key ends in the entry's name.
template <class Value>
using Named = std::map<std::string, Value, std::less<>>;

// The part of a topic's state that describes it as a mirror.
struct MirrorState {
  // If the source is a mirror too, the ids of the topics from the source back to the one that
  // clients write.
  std::vector<base::TopicId> chain;
  // The last time at which the mirror was known to have all records of the topic that clients
  // write.
  std::optional<base::Timestamp> synced;
  // The time at which the topic became a mirror again, in a failback or a rejoin (see Saving).
  // Group offsets that were committed before then belong to an earlier Term (promotion_history.h).
  std::optional<base::Timestamp> since;
  Filling filling = Filling::kNo;
  // The TopicState::step at which the topic last began to fail back (see Saving). A CopyNote
  // (links/partition_state.h) from an earlier step describes a log that has since been replaced.
  std::int64_t notes_from = 0;
  // The topic settings that belong to this cluster. The cluster that wrote the topic before a
  // promotion must not adopt them when its topic becomes a mirror of this one. An entry is "KEY",
  // or "KEY=VALUE" for a value that is a broker default.
  std::vector<std::string> own_settings;
  // The keys of the settings that the topic kept when it got a new source; see keep_settings() in
  // links/settings_plan.h.
  std::vector<std::string> kept_settings;
  // The settings that a link has stored only because they were defaults of another cluster. An
  // entry is "KEY=VALUE@CLUSTER-ID", with '+' for each comma of the value. It counts only while the
  // topic has that value. After a leading '-', the topic has it by this cluster's equal default.
  std::vector<std::string> defaults;
  // The delete.retention.ms of a compacted source. It is set only while the mirror's own setting
  // may differ from it.
  std::optional<std::int64_t> tombstones_ms;
  // If the source, or a topic upstream of it, rejects writes because another cluster takes them
  // over (Fenced), the id of that cluster. While it is not empty, the mirror gets no new records.
  std::string moved_to;

  friend bool operator==(const MirrorState&, const MirrorState&) = default;
};

// The part of a topic's state that says which clusters have written it, and how each took over.
// PromotionHistory::of() builds the history from these fields.
struct HistoryState {
  // The id of the current Term (promotion_history.h), the period in which one cluster writes the
  // topic. It is empty in the topic's first term.
  std::string term;
  // The id of the Term before the current one; empty if there is none.
  std::string parent;
  // The offsets at which the Term `parent` ended; empty if they are unknown.
  Offsets ends;
  // The full promotion history. PromotionHistory::of() makes up for one that is missing or stale.
  std::optional<PromotionHistory> lineage;
  // The ids of the terms for which Term::spared is true.
  std::vector<std::string> spared;
  // The fence of the last switchover that `moldau link forget` has ended.
  std::optional<Fence> lifted;
  // Those of earlier such switchovers, by the id of the mirror, which may take writes since.
  Named<Fence> lifted_earlier;
  // The cluster id of the last mirror that `moldau link forget` has removed from
  // TopicState::readers.
  std::string forgotten;
  // The id of the Term in which a failover, a failback or a rejoin last truncated the topic.
  std::string rewound;
  // The topic's highest leader epoch when a failover, a failback or a rejoin last truncated it.
  std::optional<std::int64_t> rewound_epoch;
  // The first leader epoch and offsets of each term. The controller stores this text together with
  // the new leader epochs: see epoch_plan.h.
  std::string term_epochs;
  std::optional<Promotion> promotion;
  // The number of open transactions that the last promotion aborted.
  std::optional<std::int64_t> aborted;
  // The progress or result of the last promotion's truncation to a cut.
  Trim trim;
  // The producers whose transactions had committed group offsets as of the last promotion's cut
  // (cuts/cuts.h), in the format of wire/committers.h.
  std::string committers;
  // The records that TOPIC.diverged-N has to copy before they are truncated, by partition number.
  // After a promotion, the entries name the transactions that it aborted, so that the cluster that
  // wrote the topic before can save all their records.
  Named<Tail> tails;
  // For a restored topic, the ids that it had before, newest first.
  std::vector<base::TopicId> restored_ids;
  // For a restored topic, the ids of the topics that had been merged into it, newest first.
  std::vector<base::TopicId> restored_peers;
  // The promotion history that the topic had when it was restored from tiered storage.
  std::optional<PromotionHistory> restored;
  // For a fork (a topic that was created with another topic's records) or its mirror, the ids of
  // the topics whose records the fork started with.
  std::vector<base::TopicId> forked_ids;
  // The ids of the topics that had been merged into those in `forked_ids`.
  std::vector<base::TopicId> forked_peers;
  // For a copy of a fork (see `forked_ids`), the offsets below which the batches were written to
  // the topic that was forked.
  Offsets forked_at;
  std::optional<Compacted> compacted;
  // In each partition, the cluster that wrote the topic has lost records between `disputed_from`
  // and `disputed_upto`, so copies of the topic may have different records at one offset
  // (disputes.h).
  Offsets disputed_from;
  Offsets disputed_upto;
  RetentionPause pause;

  friend bool operator==(const HistoryState&, const HistoryState&) = default;
};

// The part of a topic's state that describes its peers: the topics of other clusters whose records
// links merge into it.
struct MergeState {
  Merged merged = Merged::kNo;
  // For a table, the one member that had records before it was merged (links/merge_members.h).
  std::optional<base::TopicId> founder;
  // The first leader epoch of a Peer's own writes, by the peer's topic id. There is an entry only
  // if both the peer and this topic are forks (topics created with another topic's records), and
  // the peer does not record which topic it was forked from.
  Named<std::int64_t> fork_epochs;
  // The peer of each merging link, by the link's name.
  Named<Peer> peers;
  // Below these offsets no region still needs a tombstone, so compaction may remove them.
  Offsets settled;

  // Releases up to 0.21.0 let promoted mirrors and forks join a merge, and stored the following
  // fields and `fork_epochs`. Such merges continue.
  //
  // How far a promoted mirror had the records of other regions at its promotion.
  std::optional<Positions> imported;
  // The offsets up to which a promoted Peer has the records of former writers as its own.
  std::optional<Positions> claimed;
  // For each Peer, by its topic id, the other origins (see Positions) whose batches in this topic
  // have the same offsets in the peer's log. That is so for the clusters that wrote the peer's
  // records while it was a mirror.
  Named<std::vector<std::string>> shared_origins;

  friend bool operator==(const MergeState&, const MergeState&) = default;
};

// All link state of one topic. A field that has its default value is not stored.
struct TopicState {
  Phase phase;
  // A counter that grows with every change of phase, and with some other changes. The controller
  // applies a Change only if this counter still has the value for which the Change was planned.
  std::int64_t step = 0;
  // The name of the link that mirrors the topic. It stays set after a promotion.
  std::string link;
  std::optional<base::TopicId> source;
  // The offsets at which the mirror began to copy. They are sent to other clusters, and never
  // stored.
  Offsets began;
  MirrorState mirror;
  HistoryState history;
  MergeState merge;
  // The links of other clusters that copy this topic, by cluster id.
  Named<Reader> readers;
  // The residency rule of each link's source topic, by the link's name.
  Named<config::Residency> source_rules;
  std::optional<TailOf> tail_of;
  // For a topic that keeps the writes which lost a conflict in a merged, compacted topic, the name
  // of that merged topic.
  std::string conflicts_of;

  // The keys of the settings that are damaged, or that this phase needs and are missing. Links do
  // not advance the topic's state unless the list is empty.
  std::vector<std::string> unreadable;

  [[nodiscard]] config::LinkState kind() const {
    return static_cast<config::LinkState>(phase.index());
  }
  // Reports whether the setting that holds `step` is unreadable.
  [[nodiscard]] bool has_lost_step() const;
  // Returns the phase's data if the topic is in the phase `One`, and otherwise null.
  template <class One>
  [[nodiscard]] const One* in() const [[clang::lifetimebound]] {
    return std::get_if<One>(&phase);
  }

  friend bool operator==(const TopicState&, const TopicState&) = default;
};

// Parses a topic's settings. It accepts any text, since another cluster may have sent it, and lists
// the damaged settings in TopicState::unreadable.
[[nodiscard]] TopicState read_state(const config::Values& settings);
[[nodiscard]] config::Values settings_of(const TopicState& state);
// Adds to `change` only the settings in which `to` differs from `from`, so unknown keys and the
// texts of unchanged values stay as they are. `from` must have been read from `settings`. A change
// of phase needs a higher step, and must be listed in kTransitions.
void write_state(Change& change, const config::Values& settings, const TopicState& from,
                 const TopicState& to);
// Adds all of `state` to a change that creates the topic.
void write_first_state(Change& change, const TopicState& state);
// Makes the controller apply the change only if TopicState::step still has its value in `settings`.
void expect_step(Change& change, const config::Values& settings);
// These two return the settings, and the state, that the topic will have once `change` is stored.
[[nodiscard]] config::Values settings_after(config::Values settings, const Change& change);
[[nodiscard]] TopicState state_after(config::Values settings, const Change& change);
// Returns the link settings that a source sends to other clusters' links, with `began` added. The
// settings that only this cluster's own copying needs are left out.
[[nodiscard]] config::Values state_to_send(const config::Values& settings, const Offsets& began);

// The functions below read single fields without parsing the whole state, for callers that look at
// every topic or every batch. has_state() reports whether any moldau.link.* setting exists.
[[nodiscard]] bool has_state(const config::Values& settings);
[[nodiscard]] std::int64_t step_of(const config::Values& settings);
[[nodiscard]] std::string_view link_of(const config::Values& settings [[clang::lifetimebound]]);
[[nodiscard]] std::optional<base::TopicId> source_of(const config::Values& settings);
[[nodiscard]] std::optional<TailOf> tail_of(const config::Values& settings);
[[nodiscard]] std::vector<Peer> peers_of(const config::Values& settings);
// Returns the topic's retention pause, or std::nullopt if the setting is damaged.
[[nodiscard]] std::optional<RetentionPause> pause_of(const config::Values& settings);
// Reports whether the link has a Peer, a topic that it merges into this one, even if the Peer's
// setting is damaged.
[[nodiscard]] bool has_peer(const config::Values& settings, std::string_view link);

}  // namespace moldau::links
