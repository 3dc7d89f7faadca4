// Which of its source's cuts a link stores, and what it tells of the stored one. Pure; any loop.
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

struct SourceCut {
  base::Timestamp time;  // by this cluster's clock
  base::Instant asked;
  base::Instant came;
  // By the source's ids. Of a topic without partitions the source has no cut.
  std::map<base::TopicId, TopicCut> topics;
  std::set<base::TopicId> staying;  // the source gives them no ends for a while
  // Of those that stay because a partition has no leader: their ends, and -1 for such a partition.
  std::map<base::TopicId, Offsets> leaderless;

  [[nodiscard]] static SourceCut of(const wire::Cut& told, base::Timestamp time);
};

// The oldest first. A mirror that always lags reaches only old ones, so the list is thinned out in
// its middle.
void add_pending(std::vector<SourceCut>& pending, SourceCut cut);

// What a round of the link has found at the source.
struct CutScope {
  // By the source's ids: the topics that are mirrored, or are about to be.
  std::map<base::TopicId, std::string> wanted;
  std::vector<base::TopicId> skipped;  // the others that the pattern matches
  TopicCuts beginning;                 // of those that this round makes mirrors
  std::set<base::TopicId> halted;      // those of `wanted` that are stopped or refused
  base::Instant listed;

  [[nodiscard]] static CutScope of(const metadata::Image& image, const LinkSpec& link,
                                   const std::vector<SourceTopic>& topics,
                                   const std::map<base::TopicName, Plan>& plans);
};

// Drops the cuts that count no more, and will not again.
void sweep_cuts(TopicCuts& cuts, const metadata::Image& image, const LinkSpec& link,
                const CutScope& scope);

struct CutProgress {
  std::size_t reached = 0;  // so many of the pending cuts are done with
  bool keeps_last = false;  // but a new mirror has yet to reach the last of those
  std::string obstacle;     // of the next one
};

// Moves `cuts` to the newest pending cut that the mirrors have reached.
[[nodiscard]] CutProgress advance_cuts(TopicCuts& cuts, const Situation& situation,
                                       const LinkSpec& link, const CutScope& scope,
                                       const std::vector<SourceCut>& pending);

// Any topic may have the output of a group that commits outside of transactions. So its offsets
// wait until all mirrors have the ends of a later cut, which is more than storing that cut takes.
struct AwaitedEnds {
  using Ends = std::map<base::TopicId, Offsets>;  // by the source's ids

  base::Instant asked;
  base::Instant came;
  Ends ends;

  [[nodiscard]] static AwaitedEnds of(const SourceCut& cut);
  // A source that has lost records may never have these ends again.
  void lower_to(const AwaitedEnds& later);
  // Moves the ends that the mirrors have into `reached`, which speaks for the partitions that have
  // no leader here. Yields why others remain; empty when none does.
  [[nodiscard]] std::string advance(const Situation& situation, const LinkSpec& link,
                                    const CutScope& scope, Ends& reached);
};

// Of exactly those of the topics that are mirrors, for whoever copies them in turn.
[[nodiscard]] wire::Cut cut_of_mirrors(const Situation& situation,
                                       const std::vector<base::TopicId>& topics);
// Completes the description of a link.
void tell_cut(wire::DescribeLinksResponse::Link& told, const Situation& situation);

}  // namespace moldau::links
