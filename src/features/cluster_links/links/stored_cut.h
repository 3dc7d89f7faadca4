// A cut is a set of end offsets that splits no transaction (docs/internals/cuts.md). A link stores
// the newest cut of its source that its mirrors have reached. The cut is part of the link's
// ledger.* settings, so it changes atomically and every replica has it. The code does no I/O and
// runs on any loop.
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

// The size limit of one link's stored cut (end offsets that split no transaction). A link whose cut
// would be larger stores none.
inline constexpr std::size_t kStoredCutBytesMax = 2 << 20;

// What a topic's stored cut stands for. The numbers are stored, and must not change.
enum class CutKind : std::uint8_t {
  // The topic is a new mirror that no cut of the source has included yet.
  kEmpty = 0,
  // The topic has failed back (it was writable, and is now a mirror), and no cut of the source has
  // included it yet. The end offsets are those at which the source took over the writing.
  kBoundary = 1,
  // This is the first cut of an existing mirror. Consumers may have read beyond it before it was
  // stored, so a failover does not truncate to it.
  kProvisional = 2,
  // This is a cut of the source, to which a failover truncates.
  kComplete = 3,
};

struct PartitionCut {
  base::Offset end{0};
  // The last stable offset at the cut: no transaction that ends after the cut has records below it.
  base::Offset stable{0};

  friend bool operator==(const PartitionCut&, const PartitionCut&) = default;
};

using CutOffsets = std::map<std::pair<base::GroupId, base::PartitionIndex>, GroupOffset>;

struct TopicCut {
  CutKind kind = CutKind::kEmpty;
  // The mirror's topic id or, if is_before_first(), the id of its source topic.
  base::TopicId id;
  // When the topic last became a mirror again (mirror_since()), as of the time the cut was stored.
  base::Timestamp since{0};
  // True if the topic has committed transactions. Only then do the end offsets advance with the
  // source's cuts.
  bool has_commits = false;
  // A label that is equal for the topics that transactions have used together; empty if no such use
  // is known.
  std::string tie;
  // True if transactions commit consumer offsets of this topic, even if they began to do so after
  // this cut.
  bool is_input = false;
  // The time of this cut, if it is kComplete and the topic stays at it while the link's other
  // topics advance to newer cuts. Otherwise it is std::nullopt.
  std::optional<base::Timestamp> stays_at;
  std::vector<PartitionCut> partitions;
  // The group offsets that transactions had committed at the cut. Releases before 0.14.0 stored
  // other group offsets too.
  CutOffsets offsets;
  // The producers that committed `offsets`, in the format of wire/committers.h.
  std::string committers;

  [[nodiscard]] bool is_before_first() const { return kind < CutKind::kProvisional; }
  // Reports whether the cut has each transaction either completely, with its group offsets, or not
  // at all.
  [[nodiscard]] bool is_whole() const {
    return kind == CutKind::kEmpty || (kind == CutKind::kComplete && !stays_at);
  }
  [[nodiscard]] PartitionCut at(std::size_t partition) const {
    return partition < partitions.size() ? partitions[partition] : PartitionCut();
  }

  friend bool operator==(const TopicCut&, const TopicCut&) = default;
};

// The cut of each topic, by the topic's name.
using TopicCuts = std::map<std::string, TopicCut, std::less<>>;

// Returns when the topic last became a mirror again, in a failback or a rejoin, or 0 if it never
// has.
[[nodiscard]] base::Timestamp mirror_since(const LocalTopic& topic);
// Reports whether the stored cut applies to the topic. It does not if it belongs to a deleted topic
// of the same name or to an earlier period as a mirror, or if the topic was promoted.
[[nodiscard]] bool is_cut_of(const TopicCut& cut, const LocalTopic& topic);

// Returns all topic cuts that the link has stored, including those for which is_cut_of() is false.
[[nodiscard]] TopicCuts cuts_in_ledger(const metadata::Image& image, std::string_view link);
// These two return the stored cut of the topic, or of one partition. They return std::nullopt if no
// stored cut applies to the topic.
[[nodiscard]] std::optional<TopicCut> cut_of(const metadata::Image& image, const LocalTopic& topic);
[[nodiscard]] std::optional<PartitionCut> cut_of(const metadata::Image& image,
                                                 const LocalTopic& topic, std::size_t partition);
// Returns the time of the topic's cut by this cluster's clock, if one is stored. The cut includes
// every transaction that committed before that time.
[[nodiscard]] std::optional<base::Timestamp> cut_time_of(const metadata::Image& image,
                                                         const LocalTopic& topic);
// Reports whether the topic's cut includes the same transactions as the cuts of the link's other
// mirrors.
[[nodiscard]] bool fits_other_mirrors(const metadata::Image& image, const LocalTopic& topic,
                                      const TopicCut& cut);

// Returns the start and end of the topic's retention pause, a period that does not count towards
// retention.ms. For a topic that transactional applications consume, it lasts from the time of the
// topic's stored cut to its failover. The applications resume at the cut's offsets, and so have as
// much time left to read as they had then. INT64_MAX stands for never.
[[nodiscard]] std::pair<base::Timestamp, base::Timestamp> retention_pause_of(
    const metadata::Image& image, const LocalTopic& topic);
// Makes `change` store a retention pause (see retention_pause_of()) from the time of the topic's
// cut until `now`. Call it for the change after which the cut no longer applies to the topic.
// Transactional applications then resume at the cut's offsets, or consumers get to see the records
// beyond the cut.
void end_retention_pause(Change& change, const metadata::Image& image, const LocalTopic& topic,
                         base::Timestamp now);
// Stops the topic's retention.ms for an hour from `now`, or for one retention if that is shorter. A
// group that begins at the log start offset would otherwise be out of range at the next expiry.
void pause_for_restart(TopicState& next, const LocalTopic& topic, base::Timestamp now);
// Returns a change that keeps the time from `since` to `now` from counting towards retention.ms. In
// that time consumers could not read the mirror's records beyond its stored cut, and they are to
// get the full `retention` time for them. Store the change before a newer cut replaces the stored
// one. Returns std::nullopt if retention is unlimited, or if the time to make up for is at most a
// tenth of `retention` or at most two seconds.
[[nodiscard]] std::optional<Change> make_up_for_hold(const LocalTopic& topic,
                                                     base::Milliseconds64 retention,
                                                     base::Timestamp since, base::Timestamp now);

// Returns a change that leaves the stored cut as it is, but raises its serial number. Every update
// of the cut that was planned on this metadata image or an earlier one then fails.
[[nodiscard]] Change pin_cut(const metadata::Image& image, const LinkSpec& link);
// Returns the change that stores `cuts`, or std::nullopt if they exceed kStoredCutBytesMax. If
// `time` is std::nullopt, the stored time is kept.
[[nodiscard]] std::optional<Change> store_cuts(const metadata::Image& image, const LinkSpec& link,
                                               const TopicCuts& cuts,
                                               std::optional<base::Timestamp> time);
// Returns the changes that copy each mirror's cut into the mirror's own settings, because deleting
// a link deletes its stored cut. It also makes `deletion` fail if the cut changes in the meantime.
[[nodiscard]] std::vector<Change> copy_cuts_to_topics(const metadata::Image& image,
                                                      const LinkSpec& link, Change& deletion);
// Makes `change` remove the cut that was copied into the topic's settings when its link was
// deleted.
void drop_copied_cut(Change& change, const LocalTopic& topic);

}  // namespace moldau::links
