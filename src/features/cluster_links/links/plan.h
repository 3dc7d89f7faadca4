// Plans the next change of a linked topic. Each function compares the actual state with the desired
// one, and returns at most one change for each topic. So any broker can repeat any step after a
// crash. src/features/cluster_links/RULES.md describes the states. The code does no I/O and runs on
// any loop.
//
// A visit is a VisitSource request, with which a link registers at a Moldau source, makes topics
// there reject writes (fences them), and reads their link state.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "config/residency.h"
#include "link_state/linked_topic.h"
#include "links/link_spec.h"
#include "wire/visit_source_request.h"
#include "wire/visit_source_response.h"

namespace moldau::links {

// The most clusters that may copy one topic.
inline constexpr std::size_t kReadersMax = 32;
// A compacted mirror that was behind for less than this never counts as having missed tombstones.
inline constexpr base::Milliseconds64 kTombstoneWindowMin{10'000};

// The number of times that TopicState::step grows from the start of a switchover (Fence::attempt)
// to the value that goes into the id of the new term, the period in which the promoted mirror is
// written. The id of a term that a failover begins never has that value.
inline constexpr std::int64_t kStepsOfSwitchover = 2;

// What a link has learned of one topic at its source.
struct SourceTopic {
  base::TopicName name;
  base::TopicId id;
  std::size_t partitions = 0;
  std::size_t replicas = 0;
  // The topic's configs that a mirror copies.
  config::Values settings;
  // The keys of `settings` whose values are defaults of the source's brokers.
  std::set<std::string, std::less<>> defaulted;
  // The settings moldau.link.*, moldau.residency and moldau.fork.epoch. Only a Moldau source sends
  // them.
  config::Values linked;
  // The source topic's link state, parsed from `linked`.
  TopicState state;
  bool is_moldau = false;
  // For a mirror's source, the final end offsets, once they cannot move any more. For a merge, the
  // end offsets that the source topic has reported. Otherwise it is empty.
  Offsets ends;
  // The offsets of the first records that are within the source's retention.ms. They are fetched
  // only if needs_starts() is true.
  Offsets starts;
  // The lowest offset of any group, or 0 without a group. They are fetched only if the mirror lacks
  // records from `starts` on.
  Offsets consumed;
  // The log start offsets, which are fetched once a switchover knows `ends`.
  Offsets log_starts;
  std::string cluster_id;
  // The leader epoch of each partition. Only a Moldau source sends them.
  std::vector<base::LeaderEpoch> leader_epochs;

  [[nodiscard]] bool compacted() const;
};

// Pairs of a link's name and the name of a topic that it has copied, but that its pattern does not
// match any more.
using LeftOut = std::set<std::pair<std::string, std::string>>;

// What every plan needs to know about the local cluster.
struct Situation {
  const metadata::Image* image = nullptr;
  const Reports* reports = nullptr;
  base::Timestamp now{0};
  std::int16_t default_replicas = 1;
  std::string cluster_id;
  // The topics that their links' patterns do not match any more. Null means that there are none.
  const LeftOut* left_out = nullptr;
  // This cluster's broker defaults for the topic configs that mirrors copy; empty if unknown.
  config::Values defaults;
};

// Reports whether `link`, from which the topic gets its records, still exists and still matches the
// topic.
[[nodiscard]] bool copies(const Situation& situation, std::string_view link,
                          const LocalTopic& topic);

struct Plan {
  // The topic's state as operators see it, which is one of wire::link_word.
  std::string_view state;
  std::string problem;
  std::vector<Change> changes;
  // True if a switchover's mirror has all records. The change may be applied once the groups'
  // offsets are copied.
  bool drained = false;
  // True if the source says that it has no topic of this name, and does not only hide one.
  bool source_deleted = false;
};

// --- mirror_plan.cc

// Returns the VisitSource request entry for a source topic that the link's pattern matches.
[[nodiscard]] wire::VisitSourceRequest::Topic visit_for(const metadata::Image& image,
                                                        const LinkSpec& link,
                                                        const SourceTopic& source);
// Fills in `topic` from the source's response `told` to the request entry `asked`.
void take_visit(SourceTopic& topic, wire::VisitSourceResponse::Topic& told,
                const wire::VisitSourceRequest::Topic& asked, const std::string& own_cluster_id,
                bool merges);
// Reports whether a switchover needs SourceTopic::starts. That is so if the log of the mirror
// `topic` may start at a later offset than its source's.
[[nodiscard]] bool needs_starts(const LocalTopic& topic, const Reports& reports);
// Names the first range that the source has below the mirror's first offset, and that not every
// group has passed. Empty if it has none.
[[nodiscard]] std::string lack_of_oldest(const LocalTopic& topic, const Reports& reports,
                                         const SourceTopic& source);
[[nodiscard]] Plan plan_mirror(const Situation& situation, const LinkSpec& link,
                               const SourceTopic& source);

// Returns the plan for a topic of the link that its pattern does not match any more. Returns
// std::nullopt if the link would not copy the topic anyway.
[[nodiscard]] std::optional<Plan> plan_left_out(const LinkSpec& link, const LocalTopic& topic);

// --- promotion_plan.cc

// Reports whether the state is a phase of a promotion or a failback that advances without the
// source. plan_transition() plans the steps of those phases.
[[nodiscard]] bool is_in_transition(config::LinkState state);
[[nodiscard]] std::vector<Change> plan_transition(const Situation& situation,
                                                  const LocalTopic& topic, bool compacted);
// Returns the name of the side topic, TOPIC.diverged-STEP, in which the records that `topic` is
// about to truncate are saved. STEP is the current value of the topic's TopicState::step.
[[nodiscard]] std::string side_topic_name(const LocalTopic& topic);
// Reports whether the name is that of a side topic which a link with this pattern does not copy.
// Its records have left their topic, so only a pattern that spells "diverged" asks for them.
[[nodiscard]] bool passes_side_topic(std::string_view pattern, std::string_view name);
// Returns the value of TopicState::tail_of by which a topic TOPIC.diverged-N says that it holds the
// truncated records of `topic`.
[[nodiscard]] TailOf tail_mark(const LocalTopic& topic);
// Returns the change that creates the topic side_topic_name(), which saves the records that `topic`
// is about to truncate. It is a local mirror of `topic` that starts at `boundary`, or where
// HistoryState::tails says. Being a mirror, it gets the same bytes at the same offsets, exactly
// once despite any crash.
[[nodiscard]] Change create_side_topic(const LocalTopic& topic, const Offsets& boundary);
// Returns a change that creates the topic `name` with the partition count, replication factor and
// residency rule of `topic`.
[[nodiscard]] Change derived_topic(const LocalTopic& topic, std::string name);

// --- merge_plan.cc

// Tracks which tombstones of a compacted merged topic are no longer needed for one peer, the topic
// in another cluster. The peer reports how far it has read the local log, and where its own log
// ends. Once this cluster has read the peer's log to that end, the tombstones that the peer had
// read can go: the peer has them, and can send no record that is older than they are.
class Settlement {
 public:
  // Takes the peer's report of how far it has read the local log, and of its own end offsets.
  void hear(const Offsets& has_read, const Offsets& ends);
  // Takes the offsets up to which this cluster has read the peer's log.
  void have_read(const Offsets& checkpoint);
  [[nodiscard]] const Offsets& agreed() const { return agreed_; }
  // Returns the offset below which this peer needs no tombstone of the partition. The result is at
  // least `stored`, unless the peer's position has gone back because this cluster lost records.
  [[nodiscard]] base::Offset settled(std::size_t partition, base::Offset stored) const;

 private:
  struct Report {
    base::Offset has_read;
    base::Offset end;
  };

  std::vector<std::optional<Report>> pending_;
  Offsets agreed_;
  // How far the peer had read the local log, as of its last report.
  Offsets has_read_;
};

// The link manager's in-memory state for a merged topic. It may be discarded at any time.
struct MergeMemory {
  std::int64_t step = -1;
  // The tombstone tracking for each peer, by the link's name.
  std::map<std::string, Settlement, std::less<>> settlements;
  std::map<std::string, base::Timestamp, std::less<>> checkpointed;
};

[[nodiscard]] std::string conflict_topic_name(std::string_view topic);
// Returns why the two topics cannot be merged, or an empty string if they can.
[[nodiscard]] std::string merge_refusal(const std::optional<LocalTopic>& local, bool compacted,
                                        const SourceTopic& source);
// Plans the next step of a merge. Call it only if merge_refusal() is empty.
[[nodiscard]] Plan plan_merge(const Situation& situation, const LinkSpec& link,
                              const SourceTopic& source, MergeMemory& memory);

// --- visit_plan.cc

// The link of another cluster that has sent a VisitSource request.
struct Visitor {
  config::LinkReader reader;
  // True if the link's principal has AlterConfigs on the topic.
  bool may_alter = false;
};

// Handles one topic of a VisitSource request at the source. Returns the change that the source has
// to store, std::nullopt if there is none, or an error message.
[[nodiscard]] std::expected<std::optional<Change>, std::string> plan_visit(
    const LocalTopic& topic, bool compacted, const Visitor& visitor,
    const wire::VisitSourceRequest::Topic& asked);
// Returns why a source topic in this state cannot be fenced for the mirror `copy_id` of the cluster
// `cluster_id`, or an empty string if it can.
[[nodiscard]] std::string fence_refusal(std::string_view name, const TopicState& state,
                                        const std::string& cluster_id, const base::TopicId& copy_id,
                                        bool may_alter);
// Reports whether the VisitSource response includes the topic's end offsets, and so needs reports
// from the partition leaders.
[[nodiscard]] bool response_needs_ends(const LocalTopic& topic, bool compacted, bool merges);
void fill_visit_response(const LocalTopic& topic, const Reports& reports,
                         wire::VisitSourceResponse::Topic& answer);
// Reports whether `moldau link forget`, run in the source cluster, has cancelled the switchover
// that `attempt` identifies. `source` is the state of the source topic.
[[nodiscard]] bool is_revoked(const TopicState& source, const Fence& attempt);
// For each switchover away from the topic `source` that `moldau link forget` has cancelled, returns
// the id that it would have given its term, the period in which the promoted mirror is written.
[[nodiscard]] std::vector<std::string> revoked_terms_of(const TopicState& source);
// Reports whether only one of two promotion histories contains one of revoked_terms_of(source). A
// cancelled switchover promotes its mirror if that had already stopped copying (the phase Sealing).
[[nodiscard]] bool differ_in_revoked(const TopicState& source, const PromotionHistory& one,
                                     const PromotionHistory& other);
// Returns the change for `moldau link forget`. It removes the cluster from those that copy the
// topic and from those that are merged into it. If the topic rejects writes in favour of that
// cluster's mirror, it becomes writable again. Returns std::nullopt if the topic's state does not
// mention the cluster.
[[nodiscard]] std::optional<Change> plan_forgetting(const LocalTopic& topic,
                                                    std::string_view cluster_id);

}  // namespace moldau::links
