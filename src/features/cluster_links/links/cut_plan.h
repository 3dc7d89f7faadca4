// A cut is a set of end offsets that splits no transaction. A link gets cuts from its source, and
// stores the newest one that its mirrors have reached, for use in a failover. This file chooses
// that cut and describes it. The code does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "links/plan.h"
#include "links/stored_cut.h"
#include "wire/cut.h"
#include "wire/describe_links_response.h"

namespace moldau::links {

inline constexpr std::size_t kPendingCutsMax = 16;

// A cut, a set of end offsets that splits no transaction, that the link has received from its
// source.
struct SourceCut {
  // The time of the cut, by this cluster's clock.
  base::Timestamp time;
  // When the link sent the request for the cut, and when the response came.
  base::Instant asked;
  base::Instant came;
  // Each topic's part of the cut, by the source's topic id. An entry without partitions means that
  // the source has no cut of that topic.
  std::map<base::TopicId, TopicCut> topics;
  // The topics for which the source gives no end offsets for now, so that they stay at an older
  // cut.
  std::set<base::TopicId> staying;
  // The end offsets of the topics that are in `staying` because a partition has no leader. Such a
  // partition has -1.
  std::map<base::TopicId, Offsets> leaderless;

  [[nodiscard]] static SourceCut of(const wire::Cut& told, base::Timestamp time);
};

// Appends `cut` to the cuts that the mirrors have yet to reach, which are sorted oldest first. A
// mirror that always lags reaches only old cuts, so a full list drops an entry from its middle.
void add_pending(std::vector<SourceCut>& pending, SourceCut cut);

// The source topics that one planning round of the link has found, and what the link does with
// each.
struct CutScope {
  // The names of the topics that are mirrored or are about to be, by the source's topic id.
  std::map<base::TopicId, std::string> wanted;
  // The source's ids of the topics that match the link's pattern but are not in `wanted`.
  std::vector<base::TopicId> skipped;
  // The initial cuts of the topics that become mirrors in this round: an empty one for a new topic,
  // and the offsets Saving::boundary for an existing topic that fails back.
  TopicCuts beginning;
  // The topics in `wanted` whose state is stopped or refused.
  std::set<base::TopicId> halted;
  // The stopped mirrors that are not in `wanted`, although the source may have a topic of their
  // name: it hides the topic from the link, or has created it again.
  std::set<std::string> cut_off;
  // The start of the round in which the source's topics were listed.
  base::Instant listed;

  [[nodiscard]] static CutScope of(const metadata::Image& image, const LinkSpec& link,
                                   const std::vector<SourceTopic>& topics,
                                   const std::map<base::TopicName, Plan>& plans);
};

// Removes from `cuts`, the link's stored end offsets for a failover, the entries that do not apply
// to a mirror of the link, and never will again.
void sweep_cuts(TopicCuts& cuts, const metadata::Image& image, const LinkSpec& link,
                const CutScope& scope);

struct CutProgress {
  // The number of pending cuts, counted from the oldest, that the mirrors have reached or passed.
  std::size_t reached = 0;
  // True if a new mirror has yet to reach the newest of the cuts that `reached` counts. That cut
  // must therefore stay pending.
  bool keeps_last = false;
  // Says why the mirrors have not reached the next pending cut; empty if there is none.
  std::string obstacle;
};

// Advances `cuts`, the end offsets that a failover would use, to the newest cut in `pending` that
// the mirrors have reached.
[[nodiscard]] CutProgress advance_cuts(TopicCuts& cuts, const Situation& situation,
                                       const LinkSpec& link, const CutScope& scope,
                                       const std::vector<SourceCut>& pending);

// The end offsets that the mirrors must reach before the link copies group offsets that were
// committed outside of transactions. Such a group may have written its output to any topic, so all
// mirrors must reach the end offsets of a SourceCut that was taken after the commit, also those
// that have stopped. That is stricter than the condition for storing that cut, which needs only the
// records that transactions depend on.
struct AwaitedEnds {
  // End offsets by the source's topic id.
  using Ends = std::map<base::TopicId, Offsets>;

  base::Instant asked;
  base::Instant came;
  Ends ends;

  [[nodiscard]] static AwaitedEnds of(const SourceCut& cut);
  // Lowers each end offset to the one in `later`, because a source that has lost records may never
  // reach the old ends again.
  void lower_to(const AwaitedEnds& later);
  // Moves each topic whose end offsets its mirror has reached from `ends` into `reached`. For a
  // partition without a local leader, the offset already in `reached` stands in for the high
  // watermark. Returns what the link still waits for, or an empty string if `ends` is now empty.
  [[nodiscard]] std::string advance(const Situation& situation, const LinkSpec& link,
                                    const CutScope& scope, Ends& reached);
};

// Returns the end offsets that links have stored for a failover of those `topics` that are mirrors,
// and leaves the other topics out. The result is for a further link, or a backup, that copies these
// mirrors.
[[nodiscard]] wire::Cut cut_of_mirrors(const Situation& situation,
                                       const std::vector<base::TopicId>& topics);
// Adds the state of the link's stored cut (the end offsets for a failover) to its entry in a
// DescribeLinks response: the cut's age, any problem, and which topics are at or beyond it.
void describe_cut(wire::DescribeLinksResponse::Link& told, const Situation& situation);

}  // namespace moldau::links
