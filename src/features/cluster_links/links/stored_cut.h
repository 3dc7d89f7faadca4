// The newest cut of its source that a link's mirrors have reached (docs/internals/cuts.md). It lies
// in the link's ledger, so it changes in one step, and every replica has it. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "link_state/linked_topic.h"
#include "links/group_plan.h"
#include "links/link_spec.h"

namespace moldau::links {

// Of one link's stored cut. A link with more has none.
inline constexpr std::size_t kStoredCutBytesMax = 2 << 20;

// The numbers are stored (frozen).
enum class CutKind : std::uint8_t {
  kEmpty = 0,     // the topic is a new mirror, and no cut has had it yet
  kBoundary = 1,  // the same after failing back: the ends are where its source took over
  // Readers may have seen more before they were held here, so a failover does not go back to it.
  kProvisional = 2,
  kComplete = 3,
};

struct PartitionCut {
  base::Offset end{0};
  base::Offset stable{0};  // no transaction that ends later has begun below it

  friend bool operator==(const PartitionCut&, const PartitionCut&) = default;
};

using CutOffsets = std::map<std::pair<base::GroupId, base::PartitionIndex>, GroupOffset>;

struct TopicCut {
  CutKind kind = CutKind::kEmpty;
  base::TopicId id;          // the mirror's; before the first cut, its source's
  base::Timestamp since{0};  // when a former writer became this mirror
  bool has_commits = false;  // only then do its ends follow the source's
  std::string tie;           // equal for the topics that transactions have used together
  bool is_input = false;     // transactions commit offsets of it, if only since this cut
  // The time of this complete cut, if the topic stays at it while the link's cut goes on.
  std::optional<base::Timestamp> stays_at;
  std::vector<PartitionCut> partitions;
  CutOffsets offsets;      // of transactions; releases before 0.14.0 stored others too
  std::string committers;  // of those: see wire/committers.h

  [[nodiscard]] bool is_before_first() const { return kind < CutKind::kProvisional; }
  // Whether it has each transaction with its offsets, or not at all.
  [[nodiscard]] bool is_whole() const {
    return kind == CutKind::kEmpty || (kind == CutKind::kComplete && !stays_at);
  }
  [[nodiscard]] PartitionCut at(std::size_t partition) const {
    return partition < partitions.size() ? partitions[partition] : PartitionCut();
  }

  friend bool operator==(const TopicCut&, const TopicCut&) = default;
};

using TopicCuts = std::map<std::string, TopicCut, std::less<>>;  // by name

[[nodiscard]] base::Timestamp mirror_since(const LocalTopic& topic);
// False for the cut of a deleted namesake, and for one of an earlier time as a mirror.
[[nodiscard]] bool is_cut_of(const TopicCut& cut, const LocalTopic& topic);

// All that the link has stored, also of topics for which it counts no more.
[[nodiscard]] TopicCuts cuts_in_ledger(const metadata::Image& image, std::string_view link);
// Both yield nothing unless a cut counts for the topic.
[[nodiscard]] std::optional<TopicCut> cut_of(const metadata::Image& image, const LocalTopic& topic);
[[nodiscard]] std::optional<PartitionCut> cut_of(const metadata::Image& image,
                                                 const LocalTopic& topic, std::size_t partition);
// The topic's cut has all that was committed before this, by this cluster's clock.
[[nodiscard]] std::optional<base::Timestamp> cut_time_of(const metadata::Image& image,
                                                         const LocalTopic& topic);
// Whether the topic's cut has the same transactions as those of its link's other mirrors.
[[nodiscard]] bool fits_other_mirrors(const metadata::Image& image, const LocalTopic& topic,
                                      const TopicCut& cut);

// From when and until when the input of jobs does not age: from its cut to its failover. The jobs
// then have as much time to read it as they had at the cut. INT64_MAX stands for never.
[[nodiscard]] std::pair<base::Timestamp, base::Timestamp> retention_pause_of(
    const metadata::Image& image, const LocalTopic& topic);
// `change` ends the topic's cut, after which jobs go back to it or readers see what it has hidden.
void end_retention_pause(Change& change, const metadata::Image& image, const LocalTopic& topic,
                         base::Timestamp now);
// Gives readers the `retention` for what a cut has hidden `since` then. Store it before the cut
// moves. Nothing when they lose little without it.
[[nodiscard]] std::optional<Change> make_up_for_hold(const LocalTopic& topic,
                                                     base::Milliseconds64 retention,
                                                     base::Timestamp since, base::Timestamp now);

// Changes no cut, and makes each change of one fail that was planned on this image or before.
[[nodiscard]] Change pin_cut(const metadata::Image& image, const LinkSpec& link);
// Nothing when the cuts are too large. Without a time the stored one stays.
[[nodiscard]] std::optional<Change> store_cuts(const metadata::Image& image, const LinkSpec& link,
                                               const TopicCuts& cuts,
                                               std::optional<base::Timestamp> time);
// The ledger goes with its link, so these changes leave each mirror its ends as settings.
[[nodiscard]] std::vector<Change> bequeath_cuts(const metadata::Image& image, const LinkSpec& link,
                                                Change& deletion);
void drop_bequeathed_cut(Change& change, const LocalTopic& topic);

}  // namespace moldau::links
