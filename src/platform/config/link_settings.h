// The state that a link, which mirrors or merges topics between clusters, keeps about a topic. It
// is stored as topic settings under the prefix moldau.link., so that it is created and deleted with
// the topic. Only brokers change these settings. Values; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "config/value.h"

namespace moldau::config {

// The resource type of the ConfigRecords that hold the links themselves. Apache Kafka has no such
// type and ignores these records, and no request of its protocol reaches them. The number is
// frozen.
inline constexpr std::int8_t kLinkResourceType = 109;

// The names of the keys are frozen. A key that holds offsets has a list with one number for each
// partition.
inline constexpr std::string_view kLinkKeyPrefix = "moldau.link.";
inline constexpr std::string_view kLinkStateKey = "moldau.link.state";
inline constexpr std::string_view kLinkNameKey = "moldau.link.name";
// Holds a counter that rises with each change of the LinkState.
inline constexpr std::string_view kLinkStepKey = "moldau.link.step";
// Holds the id of the source topic that a mirror topic copies.
inline constexpr std::string_view kLinkSourceKey = "moldau.link.source";
// These hold the ids of the current term and of its parent, the term before it. A term is the time
// in which one cluster accepts writes for the topic. The first term has the topic's id.
inline constexpr std::string_view kLinkTermKey = "moldau.link.term";
inline constexpr std::string_view kLinkParentKey = "moldau.link.parent";
// Holds the offsets at which the parent term ended.
inline constexpr std::string_view kLinkEndsKey = "moldau.link.ends";
// Holds the number of transactions that the last promotion aborted.
inline constexpr std::string_view kLinkAbortedKey = "moldau.link.aborted";
// Holds the offsets to which a topic is truncated. On a side topic, which saves the truncated
// records, it holds the offsets from which that topic copies.
inline constexpr std::string_view kLinkCutKey = "moldau.link.cut";
// Says, in the state kFenced, which mirror topic, in which cluster, takes over.
inline constexpr std::string_view kLinkFenceKey = "moldau.link.fence";
// Holds the time at which a topic that producers wrote became a mirror topic again.
inline constexpr std::string_view kLinkSinceKey = "moldau.link.since";
// Holds the time at which a compacted mirror topic last had all records of its source.
inline constexpr std::string_view kLinkSyncedKey = "moldau.link.synced";
// On a side topic, these name the topic whose divergent records it holds, or whose writes that lost
// a merge conflict.
inline constexpr std::string_view kLinkTailOfKey = "moldau.link.tail.of";
inline constexpr std::string_view kLinkConflictsOfKey = "moldau.link.conflicts.of";
inline constexpr std::string_view kLinkMergedKey = "moldau.link.merged";
// Holds the offsets below which no region needs a tombstone any more.
inline constexpr std::string_view kLinkSettledKey = "moldau.link.settled";
// The prefix of the key of a LinkReader. The id of the cluster that copies the topic follows.
inline constexpr std::string_view kLinkReaderPrefix = "moldau.link.reader.";
// The prefix of a key for each link that merges into the topic. The link's name follows.
inline constexpr std::string_view kLinkPeerPrefix = "moldau.link.peer.";

// Who may write a linked topic, and which step of a promotion or failback it is in. The numbers are
// sent between brokers, and are frozen.
enum class LinkState : std::int8_t {
  kOpen = 0,       // clients write the topic
  kMirror = 1,     // a link writes the topic
  kDraining = 2,   // a link writes the topic, during a switchover
  kSealing = 3,    // the link has stopped writing, and the replicas agree on the end offsets
  kClosing = 4,    // open transactions are aborted
  kFenced = 5,     // a mirror of the topic is about to take over, or has done so
  kSaving = 6,     // records that the new writer lacks are copied to a side topic
  kRewinding = 7,  // the records that kSaving has copied are truncated
};

[[nodiscard]] std::string_view to_string(LinkState state);
[[nodiscard]] inline bool is_copying(LinkState state) {
  return state == LinkState::kMirror || state == LinkState::kDraining;
}

// The part of a topic's link settings that a partition acts on.
struct TopicLink {
  LinkState state = LinkState::kOpen;
  std::int64_t step = 0;
  bool merged = false;
  bool has_peers = false;  // some other region merges with the topic
  std::vector<base::Offset> settled;

  // Returns the offset from which compaction must keep the partition's tombstones.
  [[nodiscard]] base::Offset tombstones_kept_from(base::PartitionIndex partition) const;

  friend bool operator==(const TopicLink&, const TopicLink&) = default;
};

// Reads the TopicLink from a topic's settings. A state that this release does not know counts as
// kFenced.
[[nodiscard]] TopicLink topic_link_of(const Values& topic);

// A link of another cluster that copies the topic.
struct LinkReader {
  std::string cluster_id;
  bool merges = false;
  std::string link;
  std::string region;  // the other cluster's region; empty if unknown

  [[nodiscard]] std::string key() const { return std::string(kLinkReaderPrefix) + cluster_id; }
  [[nodiscard]] std::string value() const;
};

[[nodiscard]] std::vector<LinkReader> link_readers_of(const Values& topic);

[[nodiscard]] inline bool is_link_key(std::string_view key) {
  return key.starts_with(kLinkKeyPrefix);
}
// Returns the value of `key`; empty if it is not set.
[[nodiscard]] std::string_view text_at(const Values& values [[clang::lifetimebound]],
                                       std::string_view key);
[[nodiscard]] std::vector<std::string_view> fields_of(std::string_view text, char separator);
// Parses a list of offsets. Returns an empty vector if the text is not such a list.
[[nodiscard]] std::vector<base::Offset> offsets_of(std::string_view text);
// Returns the list as text, or nothing if that is too long to be stored.
[[nodiscard]] std::optional<std::string> offsets_text(const std::vector<base::Offset>& offsets);

}  // namespace moldau::config
