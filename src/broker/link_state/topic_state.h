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

// A side topic has this in place of a link's name, because it copies from its own cluster.
inline constexpr std::string_view kOwnCluster = "(this cluster)";

// Identifies the mirror that is taking a topic over, and for which the topic rejects writes.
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
  // For a side topic, the offset at which it starts to copy each partition. Otherwise it is empty.
  Offsets from;

  friend bool operator==(const Mirror&, const Mirror&) = default;
};

// A switchover has begun, and the mirror copies the source's last records.
struct Draining {
  // The id of the switchover. Topics with the same id are promoted together. It is empty if release
  // 0.3.0 began the switchover.
  std::string switchover;
  // If the source cannot be fenced, as with Apache Kafka, these are its end offsets at the start of
  // the switchover. The switchover is cancelled if they change.
  Offsets quiet_ends;

  friend bool operator==(const Draining&, const Draining&) = default;
};

// The link has stopped copying, and the promotion waits until the replicas agree on the end
// offsets.
struct Sealing {
  friend bool operator==(const Sealing&, const Sealing&) = default;
};

// The promotion aborts the transactions that are open in the mirror.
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

// The first phase of a failback or a rejoin: a side topic copies the records that the source lacks.
struct Saving {
  // The records from these offsets on go to the side topic. The list must not be empty, and
  // can_store() must be true for it.
  Offsets boundary;
  // Below these offsets the source's log was found to equal the local one. A compacted topic saves
  // all records from these offsets on.
  Offsets shown;
  // True for a rejoin, in which a mirror follows a source that has lost records. The topic then
  // stays in its term, and so keeps HistoryState::ends.
  bool rejoins = false;

  friend bool operator==(const Saving&, const Saving&) = default;
};

// The second phase of a failback or a rejoin: the replicas truncate the records that were saved.
struct Rewinding {
  // The side topic has the records from these offsets on.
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

// The allowed changes of phase, as pairs of the old and the new one. A new step may also keep the
// phase.
inline constexpr auto kTransitions = [] {
  using enum config::LinkState;
  return std::to_array<std::pair<config::LinkState, config::LinkState>>({
      // A switchover begins.
      {kMirror, kDraining},
      // The switchover is cancelled.
      {kDraining, kMirror},
      // The mirror has all records, or a failover ends the switchover.
      {kDraining, kSealing},
      // A failover begins, or a side topic has copied the whole tail.
      {kMirror, kSealing},
      // The end offsets are stored.
      {kSealing, kClosing},
      // The promotion is complete, and a new term begins.
      {kClosing, kOpen},
      // A mirror of the topic takes over.
      {kOpen, kFenced},
      // That mirror has cancelled its switchover, or `moldau link forget` has lifted the fence.
      {kFenced, kOpen},
      // A former writer fails back.
      {kOpen, kSaving},
      // A fenced former writer fails back.
      {kFenced, kSaving},
      // A mirror has records that its source lacks.
      {kMirror, kSaving},
      // A draining mirror has records that its source lacks.
      {kDraining, kSaving},
      // The side topic has the tail.
      {kSaving, kRewinding},
      // The tail is truncated.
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
  // How far the link has read each of the peer's partitions. Every record below is committed in the
  // local topic, or has lost a conflict against a record that is.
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

// Describes how the topic was last promoted. Release 0.3.0 promotes without storing this, so it is
// valid only while `term` equals HistoryState::parent.
struct Promotion {
  // The wire::LinkCommand that promoted the topic.
  std::int8_t command = 0;
  // The id of the term that the promotion ended.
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
  // In turn, the leaders find their tails, a side topic saves them, and the replicas truncate them.
  // kNone means that no cut is used. The numbers are stored, and must not change.
  enum class Stage : std::uint8_t { kNone, kFinding, kSaving, kRewinding, kDone };

  Stage stage = Stage::kNone;
  // True if the topic had reached the cut, and no transaction is committed in only some partitions.
  bool whole = false;
  // True if some partition had records to truncate.
  bool has_tail = false;

  friend bool operator==(const Trim&, const Trim&) = default;
};

// Identifies the topic whose truncated records a side topic holds.
struct TailOf {
  std::string name;
  base::TopicId id;

  friend bool operator==(const TailOf&, const TailOf&) = default;
};

// When a merge first reads a promoted mirror, the merged topic may already have records from that
// mirror's former writer. `held` says up to which offsets, and `term` is the former writer's term.
struct Inherited {
  std::string term;
  Offsets held;

  friend bool operator==(const Inherited&, const Inherited&) = default;
};

// How far compaction may have reached before it was turned off.
struct Compacted {
  // Compaction may have reached these offsets. An empty list stands for the whole log.
  Offsets upto;

  friend bool operator==(const Compacted&, const Compacted&) = default;
};

// A period that does not count towards the records' age for retention.ms, because the mirror's cut
// hid records from consumers during it. The default value means no pause.
struct RetentionPause {
  base::Timestamp from{INT64_MAX};
  base::Timestamp until{INT64_MAX};
  // A new pause that begins before this time is extended by the length of this one.
  base::Timestamp lapses{0};

  friend bool operator==(const RetentionPause&, const RetentionPause&) = default;
};

// Whether a mirror is still making its initial copy, and so may lack keys. With kAwaitsWholeSource
// the source is not known to be complete itself; with kCopiesWholeSource it is.
enum class Filling : std::uint8_t { kNo, kAwaitsWholeSource, kCopiesWholeSource };
// Whether a topic is merged, and how: as a table with compaction, or as a union without it.
// kAsEither comes from release 0.3.0, which does not store the kind.
enum class Merged : std::uint8_t { kNo, kAsEither, kAsTable, kAsUnion };

// For each origin of merged records (see origin_id()), the origin's offsets up to which the local
// topic has those records.
using Positions = std::map<std::int64_t, Offsets>;
// Reports whether the positions fit into a topic setting.
[[nodiscard]] bool can_store(const Positions& positions);

// A map that is stored as one setting for each entry. The setting's key ends in the entry's name.
template <class Value>
using Named = std::map<std::string, Value, std::less<>>;

// The part of a topic's state that describes it as a mirror.
struct MirrorState {
  // If the source is a mirror too, the ids of the topics from the source back to the writer.
  std::vector<base::TopicId> chain;
  // The last time at which the mirror was known to have all records of the writer.
  std::optional<base::Timestamp> synced;
  // The time at which the topic became a mirror again, in a failback or a rejoin. Group offsets
  // that were committed before then belong to an earlier term.
  std::optional<base::Timestamp> since;
  Filling filling = Filling::kNo;
  // The step in which the topic last began to fail back. A CopyNote from an earlier step describes
  // a log that has since been replaced.
  std::int64_t notes_from = 0;
  // The topic settings that belong to this cluster, and which a former writer must not adopt when
  // it fails back. An entry is "KEY", or "KEY=VALUE" for a value that is a broker default.
  std::vector<std::string> own_settings;
  // The keys of the settings that the topic kept when it got a new source; see keep_settings().
  std::vector<std::string> kept_settings;
  // The delete.retention.ms of a compacted source. It is set only while the mirror's own setting
  // may differ from it.
  std::optional<std::int64_t> tombstones_ms;
  // The id of the cluster for which the source, or a topic upstream of it, is fenced. While it is
  // not empty, the mirror gets no new records.
  std::string moved_to;

  friend bool operator==(const MirrorState&, const MirrorState&) = default;
};

// The part of a topic's state that says which clusters have written it, and how each took over.
// PromotionHistory::of() builds the history from these fields.
struct HistoryState {
  // The id of the current term; empty in the topic's first term.
  std::string term;
  // The id of the previous term; empty if there is none.
  std::string parent;
  // The offsets at which the previous term ended; empty if they are unknown.
  Offsets ends;
  // The full promotion history, which is stored from moldau.version 3 on.
  std::optional<PromotionHistory> lineage;
  // The ids of the terms for which Term::spared is true.
  std::vector<std::string> spared;
  // The fence of the last switchover that `moldau link forget` has ended.
  std::optional<Fence> lifted;
  // The cluster id of the last mirror that `moldau link forget` has removed from the readers.
  std::string forgotten;
  // The id of the term in which the topic last truncated a tail.
  std::string rewound;
  // The topic's highest leader epoch when it last truncated a tail.
  std::optional<std::int64_t> rewound_epoch;
  // The first leader epoch and offsets of each term. The controller stores this text together with
  // the new leader epochs: see epoch_plan.h.
  std::string term_epochs;
  std::optional<Promotion> promotion;
  // The number of open transactions that the last promotion aborted.
  std::optional<std::int64_t> aborted;
  // The progress or result of the last promotion's truncation to a cut.
  Trim trim;
  // The producers whose transactions had committed group offsets at the last promotion's cut, in
  // the format of wire/committers.h.
  std::string committers;
  // The records that a side topic has to copy, by partition number. After a promotion, the entries
  // name the transactions that it aborted, so that the former writer can save all their records.
  Named<Tail> tails;
  // For a restored topic, the ids that it had before, newest first.
  std::vector<base::TopicId> restored_ids;
  // For a restored topic, the ids of the topics that had been merged into it, newest first.
  std::vector<base::TopicId> restored_peers;
  // The promotion history that the topic had when it was restored from tiered storage.
  std::optional<PromotionHistory> restored;
  // For a fork or its mirror, the ids of the topics whose records the fork started with.
  std::vector<base::TopicId> forked_ids;
  // The ids of the topics that had been merged into those in `forked_ids`.
  std::vector<base::TopicId> forked_peers;
  // For a copy of a fork, the offsets below which the batches were written to the topic that was
  // forked.
  Offsets forked_at;
  std::optional<Compacted> compacted;
  // Between `disputed_from` and `disputed_upto` a writer has lost records, so copies of the topic
  // may have different records at one offset (disputes.h).
  Offsets disputed_from;
  Offsets disputed_upto;
  RetentionPause pause;

  friend bool operator==(const HistoryState&, const HistoryState&) = default;
};

// The part of a topic's state that describes the peers that are merged into it.
struct MergeState {
  Merged merged = Merged::kNo;
  // The ids of the peers that are forks, and of the topics whose records those forks started with.
  std::vector<base::TopicId> merged_forks;
  // A peer's first own leader epoch, by the peer's topic id. There is an entry only if both the
  // peer and this topic are forks, and the peer does not record which topic it was forked from.
  Named<std::int64_t> fork_epochs;
  // The peer of each merging link, by the link's name.
  Named<Peer> peers;
  // Below these offsets no region still needs a tombstone, so compaction may remove them.
  Offsets settled;
  // The records of other regions that the topic had when its current term began.
  std::optional<Positions> imported;
  // The ranges of former writers' logs that the merge reads from their promoted successors, and so
  // must not import from the former writers.
  std::optional<Positions> claimed;
  // What the topic already had from each peer's former writers, by the peer's topic id.
  Named<Inherited> inherited;
  // For a peer that has lost records, the offsets up to which it still has the `inherited` records.
  // A rejoin does not go back below them. The key is the peer's topic id.
  Named<Offsets> rejoin_floors;
  // For each peer, by its topic id, the other origins whose batches in this topic have the same
  // offsets in the peer's log, as the batches of the peer's former writers do.
  Named<std::vector<std::string>> shared_origins;

  friend bool operator==(const MergeState&, const MergeState&) = default;
};

// All link state of one topic. A field that has its default value is not stored.
struct TopicState {
  Phase phase;
  // A counter that grows with every change of phase, and with some other changes. A Change applies
  // only in the step for which it was planned.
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
  // For a conflict topic, the name of the merged table whose losing writes it holds.
  std::string conflicts_of;

  // The keys of the settings that are damaged, or that this phase needs and are missing. Links take
  // no step for the topic unless the list is empty.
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
// Makes the controller apply the change only if the topic is still in the step that `settings` has.
void expect_step(Change& change, const config::Values& settings);
// These two return the settings, and the state, that the topic will have once `change` is stored.
[[nodiscard]] config::Values settings_after(config::Values settings, const Change& change);
[[nodiscard]] TopicState state_after(config::Values settings, const Change& change);
// Returns the link settings that a source sends to other clusters' links, with `began` added. The
// notes that only the local copying needs are left out.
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
// Reports whether the topic has a peer for that link, even if the peer's setting is damaged.
[[nodiscard]] bool has_peer(const config::Values& settings, std::string_view link);

}  // namespace moldau::links
