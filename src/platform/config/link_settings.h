// What links between clusters keep about a topic. It is stored as topic settings under the prefix
// moldau.link., so that it comes and goes with the topic; only brokers change them. Values; any
// loop.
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

// The resource type of the ConfigRecords that hold the links themselves. Kafka has no such type and
// passes over them, and no request of its protocol reaches them (frozen).
inline constexpr std::int8_t kLinkResourceType = 109;

// The names are frozen. Offsets are lists with one number for each partition.
inline constexpr std::string_view kLinkKeyPrefix = "moldau.link.";
inline constexpr std::string_view kLinkStateKey = "moldau.link.state";
inline constexpr std::string_view kLinkNameKey = "moldau.link.name";
// Counts the changes of the state.
inline constexpr std::string_view kLinkStepKey = "moldau.link.step";
// The id of the topic that a mirror copies.
inline constexpr std::string_view kLinkSourceKey = "moldau.link.source";
// A term is the time in which one cluster writes the topic. The first term's id is the topic's.
inline constexpr std::string_view kLinkTermKey = "moldau.link.term";
inline constexpr std::string_view kLinkParentKey = "moldau.link.parent";
// The offsets at which the parent term ended.
inline constexpr std::string_view kLinkEndsKey = "moldau.link.ends";
inline constexpr std::string_view kLinkAbortedKey = "moldau.link.aborted";
// The offsets to which a topic is truncated, or from which a side topic copies.
inline constexpr std::string_view kLinkCutKey = "moldau.link.cut";
inline constexpr std::string_view kLinkFenceKey = "moldau.link.fence";
// When a former writer became a mirror again.
inline constexpr std::string_view kLinkSinceKey = "moldau.link.since";
// When a compacted mirror last had all of its source.
inline constexpr std::string_view kLinkSyncedKey = "moldau.link.synced";
// The topic whose divergent tail, or whose losing writes, this one holds.
inline constexpr std::string_view kLinkTailOfKey = "moldau.link.tail.of";
inline constexpr std::string_view kLinkConflictsOfKey = "moldau.link.conflicts.of";
inline constexpr std::string_view kLinkMergedKey = "moldau.link.merged";
// The offsets below which no region needs a tombstone any more.
inline constexpr std::string_view kLinkSettledKey = "moldau.link.settled";
// Followed by the id of a cluster that copies the topic.
inline constexpr std::string_view kLinkReaderPrefix = "moldau.link.reader.";
// Followed by the name of a link that merges into the topic.
inline constexpr std::string_view kLinkPeerPrefix = "moldau.link.peer.";

// The numbers are sent between brokers (frozen).
enum class LinkState : std::int8_t {
  kOpen = 0,       // clients write it
  kMirror = 1,     // a link writes it
  kDraining = 2,   // the same, during a switchover
  kSealing = 3,    // the link has let go, and the replicas agree on the ends
  kClosing = 4,    // open transactions are aborted
  kFenced = 5,     // a mirror of it is about to take over, or has
  kSaving = 6,     // what the new writer lacks goes to a side topic
  kRewinding = 7,  // and is cut off
};

[[nodiscard]] std::string_view to_string(LinkState state);
[[nodiscard]] inline bool is_copying(LinkState state) {
  return state == LinkState::kMirror || state == LinkState::kDraining;
}

// The part that a partition acts on.
struct TopicLink {
  LinkState state = LinkState::kOpen;
  std::int64_t step = 0;
  bool merged = false;
  bool has_peers = false;  // some other region merges with it
  std::vector<base::Offset> settled;

  // Compaction keeps the tombstones from this offset on.
  [[nodiscard]] base::Offset tombstones_kept_from(base::PartitionIndex partition) const;

  friend bool operator==(const TopicLink&, const TopicLink&) = default;
};

// A state that this version does not know counts as kFenced.
[[nodiscard]] TopicLink topic_link_of(const Values& topic);

// A link of another cluster that copies the topic.
struct LinkReader {
  std::string cluster_id;
  bool merges = false;
  std::string link;
  std::string region;  // empty: unknown

  [[nodiscard]] std::string key() const { return std::string(kLinkReaderPrefix) + cluster_id; }
  [[nodiscard]] std::string value() const;
};

[[nodiscard]] std::vector<LinkReader> link_readers_of(const Values& topic);

[[nodiscard]] inline bool is_link_key(std::string_view key) {
  return key.starts_with(kLinkKeyPrefix);
}
// Empty when it is not set.
[[nodiscard]] std::string_view text_at(const Values& values [[clang::lifetimebound]],
                                       std::string_view key);
[[nodiscard]] std::vector<std::string_view> fields_of(std::string_view text, char separator);
// Empty for a text that is not such a list.
[[nodiscard]] std::vector<base::Offset> offsets_of(std::string_view text);
// Nothing when it is too long to be stored.
[[nodiscard]] std::optional<std::string> offsets_text(const std::vector<base::Offset>& offsets);

}  // namespace moldau::config
