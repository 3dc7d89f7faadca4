// What is to be done next with a linked topic. Each function compares what is with what should be,
// and yields at most one change for each topic. So every step can be repeated after a crash, by any
// broker. docs/reference/links.md has the states. Pure; any loop.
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

// Clusters that may copy one topic.
inline constexpr std::size_t kReadersMax = 32;
// Below this a compacted mirror does not count as having missed tombstones.
inline constexpr base::Milliseconds64 kTombstoneWindowMin{10'000};

// A switchover's term is named by the step so far behind its attempt. No failover's term is.
inline constexpr std::int64_t kStepsOfSwitchover = 2;

// What a link has learned of one topic at its source.
struct SourceTopic {
  base::TopicName name;
  base::TopicId id;
  std::size_t partitions = 0;
  std::size_t replicas = 0;
  config::Values settings;  // that a mirror takes over
  // Only Moldau tells these: moldau.link.*, moldau.residency and moldau.fork.epoch.
  config::Values linked;
  TopicState state;  // read from `linked`
  bool is_moldau = false;
  // Ends that will not move, of a mirror's source; those of the report of a merge's peer. Else
  // empty.
  Offsets ends;
  // Of the first records that its retention.ms keeps. Known only where needs_starts() holds.
  Offsets starts;
  std::string cluster_id;
  std::vector<base::LeaderEpoch> leader_epochs;  // told since release 0.9.0

  [[nodiscard]] bool compacted() const;
};

// Links, each with a topic of its that its pattern does not match any more.
using LeftOut = std::set<std::pair<std::string, std::string>>;

struct Situation {
  const metadata::Image* image = nullptr;
  const Reports* reports = nullptr;
  base::Timestamp now{0};
  std::int16_t default_replicas = 1;
  std::string cluster_id;
  const LeftOut* left_out = nullptr;  // null: none
  config::Values defaults;  // that this cluster's brokers have for the settings that mirrors take
};

// Whether the link that the topic has its records from exists, and still wants the topic.
[[nodiscard]] bool copies(const Situation& situation, std::string_view link,
                          const LocalTopic& topic);

struct Plan {
  std::string_view state;  // a wire::link_word
  std::string problem;
  std::vector<Change> changes;
  // The mirror has all records. The change may be made once the groups' offsets are copied.
  bool drained = false;
};

// --- mirror_plan.cc

// What to tell the source of a topic that a link's pattern matches.
[[nodiscard]] wire::VisitSourceRequest::Topic visit_for(const metadata::Image& image,
                                                        const LinkSpec& link,
                                                        const SourceTopic& source);
void take_visit(SourceTopic& topic, wire::VisitSourceResponse::Topic& told,
                const wire::VisitSourceRequest::Topic& asked, const std::string& own_cluster_id,
                bool merges);
// Whether the topic drains, and may begin later than its source.
[[nodiscard]] bool needs_starts(const LocalTopic& topic, const Reports& reports);
[[nodiscard]] Plan plan_mirror(const Situation& situation, const LinkSpec& link,
                               const SourceTopic& source);

// For a topic of the link that its pattern does not match any more; nothing when the link would not
// copy it in any case.
[[nodiscard]] std::optional<Plan> plan_left_out(const LinkSpec& link, const LocalTopic& topic);

// --- promotion_plan.cc

// The steps that need no source: those of a promotion, and of failing back.
[[nodiscard]] bool is_in_transition(config::LinkState state);
[[nodiscard]] std::vector<Change> plan_transition(const Situation& situation,
                                                  const LocalTopic& topic, bool compacted);
// Where a topic that begins to fail back now puts its divergent tail.
[[nodiscard]] std::string side_topic_name(const LocalTopic& topic);
// What that side topic says of itself.
[[nodiscard]] TailOf tail_mark(const LocalTopic& topic);
// A mirror of the topic itself that begins at the boundary, or at the topic's tails: same bytes,
// same offsets, and exactly once whatever crashes.
[[nodiscard]] Change create_side_topic(const LocalTopic& topic, const Offsets& boundary);
// Creates a topic with as many partitions and replicas, and with the same residency rule.
[[nodiscard]] Change derived_topic(const LocalTopic& topic, std::string name);

// --- merge_plan.cc

// Which tombstones one peer and this cluster are done with. The peer reports how far it has read
// our log and where its own ends. Once we have read its log up to there, nothing older than those
// tombstones can come from it, and it has them.
class Settlement {
 public:
  void hear(const Offsets& has_read, const Offsets& ends);
  void have_read(const Offsets& checkpoint);
  [[nodiscard]] const Offsets& agreed() const { return agreed_; }
  // What was stored holds, unless the peer has gone back because this cluster has lost records.
  [[nodiscard]] base::Offset settled(std::size_t partition, base::Offset stored) const;

 private:
  struct Report {
    base::Offset has_read;
    base::Offset end;
  };

  std::vector<std::optional<Report>> pending_;
  Offsets agreed_;
  Offsets has_read_;  // as of the last report
};

// What the manager of the links remembers of a merged topic; it may forget it at any time.
struct MergeMemory {
  std::int64_t step = -1;
  std::map<std::string, Settlement, std::less<>> settlements;  // by link
  std::map<std::string, base::Timestamp, std::less<>> checkpointed;
};

[[nodiscard]] std::string conflict_topic_name(std::string_view topic);
// Why the two topics cannot be merged; empty when they can.
[[nodiscard]] std::string merge_refusal(const std::optional<LocalTopic>& local, bool compacted,
                                        const SourceTopic& source);
// Only for topics without such a refusal.
[[nodiscard]] Plan plan_merge(const Situation& situation, const LinkSpec& link,
                              const SourceTopic& source, MergeMemory& memory);

// --- visit_plan.cc

struct Visitor {
  config::LinkReader reader;
  bool may_alter = false;  // the settings of the topic
};

// What a source stores when a link visits one of its topics, or why it refuses.
[[nodiscard]] std::expected<std::optional<Change>, std::string> plan_visit(
    const LocalTopic& topic, bool compacted, const Visitor& visitor,
    const wire::VisitSourceRequest::Topic& asked);
// Why a source's topic in this state cannot be fenced for that copy; empty when it can.
[[nodiscard]] std::string fence_refusal(std::string_view name, const TopicState& state,
                                        const std::string& cluster_id, const base::TopicId& copy_id,
                                        bool may_alter);
// Whether the answer needs reports of the topic's leaders.
[[nodiscard]] bool tells_ends(const LocalTopic& topic, bool compacted, bool merges);
void answer_visit(const LocalTopic& topic, const Reports& reports,
                  wire::VisitSourceResponse::Topic& answer);
// Whether `link forget` at a source in this state has ended that attempt of a switchover.
[[nodiscard]] bool is_revoked(const TopicState& source, const Fence& attempt);
// The id of the term that the last such attempt would begin; empty if there is none.
[[nodiscard]] std::string revoked_term_of(const TopicState& source);
// Whether the lineage comes from such an attempt, which its mirror had sealed already.
[[nodiscard]] bool comes_from_revoked(const TopicState& source, const Lineage& lineage);
// Removes what the topic knows of that cluster; nothing when that is nothing.
[[nodiscard]] std::optional<Change> plan_forgetting(const LocalTopic& topic,
                                                    std::string_view cluster_id);

}  // namespace moldau::links
