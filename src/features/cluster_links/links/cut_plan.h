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
  base::Instant came;
  // By the source's ids. Of a topic without partitions the source has no cut.
  std::map<base::TopicId, TopicCut> topics;
  std::set<base::TopicId> staying;  // mirrors there, which a stop keeps at an older cut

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

// Of exactly those of the topics that are mirrors, for whoever copies them in turn.
[[nodiscard]] wire::Cut cut_of_mirrors(const Situation& situation,
                                       const std::vector<base::TopicId>& topics);
// Completes the description of a link.
void tell_cut(wire::DescribeLinksResponse::Link& told, const Situation& situation);

}  // namespace moldau::links
