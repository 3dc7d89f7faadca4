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

// A cut that the link has received from its source.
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
  // The initial cuts of the topics that become mirrors in this round.
  TopicCuts beginning;
  // The topics in `wanted` whose state is stopped or refused.
  std::set<base::TopicId> halted;
  // The start of the round in which the source's topics were listed.
  base::Instant listed;

  [[nodiscard]] static CutScope of(const metadata::Image& image, const LinkSpec& link,
                                   const std::vector<SourceTopic>& topics,
                                   const std::map<base::TopicName, Plan>& plans);
};

// Removes from `cuts` the entries that do not apply to a mirror of the link, and never will again.
void sweep_cuts(TopicCuts& cuts, const metadata::Image& image, const LinkSpec& link,
                const CutScope& scope);

struct CutProgress {
  // The number of pending cuts, counted from the oldest, that the mirrors have reached or passed.
  std::size_t reached = 0;
  // True if a new mirror has yet to reach the last of those cuts, which must therefore stay
  // pending.
  bool keeps_last = false;
  // Says why the mirrors have not reached the next pending cut; empty if there is none.
  std::string obstacle;
};

// Advances `cuts` to the newest pending cut that the mirrors have reached.
[[nodiscard]] CutProgress advance_cuts(TopicCuts& cuts, const Situation& situation,
                                       const LinkSpec& link, const CutScope& scope,
                                       const std::vector<SourceCut>& pending);

// The end offsets that the mirrors must reach before the link copies group offsets that were
// committed outside of transactions. Such a group's output may be in any topic, so all mirrors must
// reach the ends of a later cut. That is a stricter condition than the one for storing that cut.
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
  // Moves the end offsets that the mirrors have reached into `reached`. For a partition without a
  // local leader, `reached` stands in for the high watermark. Returns why other ends are still
  // awaited, or an empty string if none is.
  [[nodiscard]] std::string advance(const Situation& situation, const LinkSpec& link,
                                    const CutScope& scope, Ends& reached);
};

// Returns the stored cut of exactly those `topics` that are mirrors, for a link or a backup that
// copies them in turn.
[[nodiscard]] wire::Cut cut_of_mirrors(const Situation& situation,
                                       const std::vector<base::TopicId>& topics);
// Adds the state of the stored cut to a link's entry in a DescribeLinks response.
void describe_cut(wire::DescribeLinksResponse::Link& told, const Situation& situation);

}  // namespace moldau::links
