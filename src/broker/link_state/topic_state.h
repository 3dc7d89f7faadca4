// A linked topic's state, its transitions, and the codec between it and the settings moldau.link.*.
// What each partition stores is read on demand, by partition_state.h. Pure; any loop.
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
#include "link_state/lineage.h"
#include "link_state/offsets.h"
#include "link_state/tail.h"

namespace moldau::links {

// In the place of a link's name: a side topic copies from its own cluster.
inline constexpr std::string_view kOwnCluster = "(this cluster)";

// Who has fenced a topic: a mirror, in the step of its switchover.
struct Fence {
  std::string cluster_id;
  base::TopicId copy_id;
  std::int64_t attempt = 0;

  friend bool operator==(const Fence&, const Fence&) = default;
};

// --- The phases, in the order of config::LinkState, which says what each means.

struct Open {
  friend bool operator==(const Open&, const Open&) = default;
};

struct Mirror {
  Offsets from;  // where a side topic begins

  friend bool operator==(const Mirror&, const Mirror&) = default;
};

struct Draining {
  // The topics with one id go together. Release 0.3.0 drains without one.
  std::string switchover;
  Offsets quiet_ends;  // of a source that cannot be fenced

  friend bool operator==(const Draining&, const Draining&) = default;
};

struct Sealing {
  friend bool operator==(const Sealing&, const Sealing&) = default;
};

struct Closing {
  Offsets ends;  // of the mirror, before any marker; empty: unknown

  friend bool operator==(const Closing&, const Closing&) = default;
};

struct Fenced {
  Fence by;

  friend bool operator==(const Fenced&, const Fenced&) = default;
};

struct Saving {
  // What lies behind goes to a side topic. It must not be empty, and can_store() must hold.
  Offsets boundary;
  // Below these the source has shown the same log. A table saves all that lies behind them.
  Offsets shown;
  bool rejoins = false;  // it stays in its term, and so keeps HistoryState::ends

  friend bool operator==(const Saving&, const Saving&) = default;
};

struct Rewinding {
  Offsets boundary;  // what lies behind is saved
  Offsets cut;       // the boundary, or 0 where a table is copied afresh
  bool rejoins = false;

  // Where the partition is truncated; nothing when a list is missing.
  [[nodiscard]] std::optional<base::Offset> end_of(std::size_t partition) const;

  friend bool operator==(const Rewinding&, const Rewinding&) = default;
};

using Phase = std::variant<Open, Mirror, Draining, Sealing, Closing, Fenced, Saving, Rewinding>;

// Besides these, a new step may stay in its phase.
inline constexpr auto kTransitions = [] {
  using enum config::LinkState;
  return std::to_array<std::pair<config::LinkState, config::LinkState>>({
      {kMirror, kDraining},   // a switchover begins
      {kDraining, kMirror},   // it is cancelled
      {kDraining, kSealing},  // it has all records, or a failover ends it
      {kMirror, kSealing},    // a failover, or a side topic has its tail
      {kSealing, kClosing},   // the ends are noted
      {kClosing, kOpen},      // a term begins
      {kOpen, kFenced},       // a mirror takes over
      {kFenced, kOpen},       // it has given up, or is forgotten
      {kOpen, kSaving},       // a writer fails back
      {kFenced, kSaving},     // the same
      {kMirror, kSaving},     // a mirror has records that its source lacks
      {kDraining, kSaving},   // the same
      {kSaving, kRewinding},  // the tail is saved
      {kRewinding, kMirror},  // it is cut off
      {kRewinding, kSaving},  // the cut cannot be read, and is made anew
  });
}();

// --- What outlasts a phase.

// How far a merging link has read its peer's topic. Every record below is committed here, or has
// lost against one that is.
struct Peer {
  std::string link;
  std::string cluster_id;
  base::TopicId topic_id;
  Offsets checkpoint;

  friend bool operator==(const Peer&, const Peer&) = default;
};

// A link of another cluster that copies the topic.
struct Reader {
  bool merges = false;
  std::string link;
  std::string region;  // empty: unknown

  friend bool operator==(const Reader&, const Reader&) = default;
};

// Release 0.3.0 promotes without it, so it counts only while its term is the topic's parent.
struct Promotion {
  std::int8_t command = 0;       // a wire::LinkCommand
  std::string term;              // that it ends
  std::int32_t groups_left = 0;  // that kept their own offsets
  base::PartitionIndex damaged{-1};
  bool saw_all_groups = false;  // of every kind, that read the topic at the source
  // By this cluster's clock, if the new term's time had to follow a clock that is ahead.
  std::optional<base::Timestamp> own_time;

  friend bool operator==(const Promotion&, const Promotion&) = default;
};

// How far a failover at a cut has come while the topic is sealing, and afterwards what it has done.
struct Trim {
  // The numbers are stored (frozen).
  enum class Stage : std::uint8_t { kNone, kFinding, kSaving, kRewinding, kDone };

  Stage stage = Stage::kNone;
  bool whole = false;  // the topic has reached the cut, and no transaction is torn
  bool has_tail = false;

  friend bool operator==(const Trim&, const Trim&) = default;
};

// The topic whose divergent tail a side topic holds.
struct TailOf {
  std::string name;
  base::TopicId id;

  friend bool operator==(const TailOf&, const TailOf&) = default;
};

// How far a merged topic had the log of a former writer when it met that writer's successor.
struct Inherited {
  std::string term;
  Offsets held;

  friend bool operator==(const Inherited&, const Inherited&) = default;
};

// How far compaction may have reached before it was turned off.
struct Compacted {
  Offsets upto;  // empty: to the end

  friend bool operator==(const Compacted&, const Compacted&) = default;
};

// A time for which a cut has hidden records, and which retention does not count.
struct RetentionPause {
  base::Timestamp from{INT64_MAX};
  base::Timestamp until{INT64_MAX};
  base::Timestamp lapses{0};  // until then a later pause includes this one

  friend bool operator==(const RetentionPause&, const RetentionPause&) = default;
};

enum class Filling : std::uint8_t { kNo, kAwaitsWholeSource, kCopiesWholeSource };
// Release 0.3.0 does not note the kind.
enum class Merged : std::uint8_t { kNo, kAsEither, kAsTable, kAsUnion };

// How far a log has the records of each origin of a merge.
using Positions = std::map<std::int64_t, Offsets>;
[[nodiscard]] bool can_store(const Positions& positions);

// Each entry is a setting, whose key ends in the entry's name.
template <class Value>
using Named = std::map<std::string, Value, std::less<>>;

// What a mirror knows of its copy.
struct MirrorState {
  std::vector<base::TopicId> chain;       // from the source to the writer
  std::optional<base::Timestamp> synced;  // when it last had all that its writer had
  // When it became a mirror again. What its groups committed before belongs to an earlier term.
  std::optional<base::Timestamp> since;
  Filling filling = Filling::kNo;
  // The step in which it last began to fail back. Older notes are of a log that is gone.
  std::int64_t notes_from = 0;
  // Settings of this cluster, which do not travel back: "KEY", or "KEY=VALUE" of a broker's
  // default.
  std::vector<std::string> own_settings;
  std::vector<std::string> kept_settings;  // that it has not taken from its new source
  // A compacted source's delete.retention.ms, while the topic's own settings may not tell it.
  std::optional<std::int64_t> tombstones_ms;
  // The cluster for which its source, or that one's source, is fenced. No new record comes here.
  std::string moved_to;

  friend bool operator==(const MirrorState&, const MirrorState&) = default;
};

// Who has written the topic, which Lineage::of() puts together, and how each writer took over.
struct HistoryState {
  std::string term;  // empty: the first
  std::string parent;
  Offsets ends;  // of the parent; empty: unknown
  std::optional<Lineage> lineage;
  std::vector<std::string> spared;            // the ids of the terms with Term::spared
  std::optional<Fence> lifted;                // of the last switchover that `link forget` has ended
  std::string forgotten;                      // the cluster of the last mirror that was forgotten
  std::string rewound;                        // the term for which it last gave up a tail
  std::optional<std::int64_t> rewound_epoch;  // its highest leader epoch then
  // The controller stores it together with the epochs: see epoch_plan.h.
  std::string term_epochs;
  std::optional<Promotion> promotion;
  std::optional<std::int64_t> aborted;  // transactions, by that promotion
  Trim trim;                            // of that promotion
  std::string committers;               // at its cut: see wire/committers.h
  // By partition: what a side topic is to take. After a promotion, the transactions that it has
  // aborted, so that the former writer can save them whole.
  Named<Tail> tails;
  std::vector<base::TopicId> restored_ids;
  std::vector<base::TopicId> restored_peers;
  std::optional<Lineage> restored;          // with which it came out of the store
  std::vector<base::TopicId> forked_ids;    // whose log a fork, or its mirror, begins with
  std::vector<base::TopicId> forked_peers;  // that were merged into those
  Offsets forked_at;  // of a fork's copy: the batches below were written to the fork's source
  std::optional<Compacted> compacted;
  // Between these a writer has lost records, so an offset does not tell one record (disputes.h).
  Offsets disputed_from;
  Offsets disputed_upto;
  RetentionPause pause;

  friend bool operator==(const HistoryState&, const HistoryState&) = default;
};

// What a merged topic knows of its peers.
struct MergeState {
  Merged merged = Merged::kNo;
  std::vector<base::TopicId> merged_forks;  // the forks among its peers, and their forked_ids
  // By the id of a peer's topic, if both are forks of unknown topics: its first own leader epoch.
  Named<std::int64_t> fork_epochs;
  Named<Peer> peers;                  // by link
  Offsets settled;                    // below them no region needs a tombstone
  std::optional<Positions> imported;  // when its last term began
  std::optional<Positions> claimed;   // of former writers, from their successors
  Named<Inherited> inherited;         // by the id of the peer's topic
  Named<Offsets> rejoin_floors;       // the same; how much of that the peer still has after a loss
  // The same; the origins whose batches here have that peer's offsets, as its former writers' do.
  Named<std::vector<std::string>> kin;

  friend bool operator==(const MergeState&, const MergeState&) = default;
};

// A field with its default value is not stored.
struct TopicState {
  Phase phase;
  std::int64_t step = 0;
  std::string link;  // stays after a promotion
  std::optional<base::TopicId> source;
  Offsets began;  // where it began to copy; told to other clusters, and never stored
  MirrorState mirror;
  HistoryState history;
  MergeState merge;
  Named<Reader> readers;                  // by cluster id
  Named<config::Residency> source_rules;  // by link
  std::optional<TailOf> tail_of;
  std::string conflicts_of;  // the table whose losing writes it holds

  // The keys whose values are damaged, or missing in this phase. Any of them stops the topic.
  std::vector<std::string> unreadable;

  [[nodiscard]] config::LinkState kind() const {
    return static_cast<config::LinkState>(phase.index());
  }
  [[nodiscard]] bool has_lost_step() const;
  // Null in another phase.
  template <class One>
  [[nodiscard]] const One* in() const [[clang::lifetimebound]] {
    return std::get_if<One>(&phase);
  }

  friend bool operator==(const TopicState&, const TopicState&) = default;
};

// Takes any text, since another cluster may have sent it.
[[nodiscard]] TopicState read_state(const config::Values& settings);
[[nodiscard]] config::Values settings_of(const TopicState& state);
// Adds what differs to a change, so unknown keys and the texts of equal values stay. `from` was
// read from `settings`. Another phase needs a later step, and a row of kTransitions.
void write_state(Change& change, const config::Values& settings, const TopicState& from,
                 const TopicState& to);
// For the change that creates a topic.
void write_first_state(Change& change, const TopicState& state);
// The change then holds only while the topic is in the step that these settings tell.
void expect_step(Change& change, const config::Values& settings);
// The topic's settings, and its state, once the change is stored.
[[nodiscard]] config::Values settings_after(config::Values settings, const Change& change);
[[nodiscard]] TopicState state_after(config::Values settings, const Change& change);
// The part of a topic's state that other clusters are told.
[[nodiscard]] config::Values state_to_tell(const config::Values& settings, const Offsets& began);

// Single fields, for those who look at every topic or at every batch.
[[nodiscard]] bool has_state(const config::Values& settings);
[[nodiscard]] std::int64_t step_of(const config::Values& settings);
[[nodiscard]] std::string_view link_of(const config::Values& settings [[clang::lifetimebound]]);
[[nodiscard]] std::optional<base::TopicId> source_of(const config::Values& settings);
[[nodiscard]] std::optional<TailOf> tail_of(const config::Values& settings);
[[nodiscard]] std::vector<Peer> peers_of(const config::Values& settings);
// Nothing when it cannot be read.
[[nodiscard]] std::optional<RetentionPause> pause_of(const config::Values& settings);
// Also one that cannot be read.
[[nodiscard]] bool has_peer(const config::Values& settings, std::string_view link);

}  // namespace moldau::links
