// The keys of a cluster's objects. Prefixes end with '/'. Pure; any loop.
//
//   CLUSTER/marker
//   CLUSTER/deleted/TOPIC-ID
//   CLUSTER/forks/TOPIC-ID
//   CLUSTER/inherited/TOPIC-ID/PARTITION
//   CLUSTER/TOPIC-ID/PARTITION/manifest
//   CLUSTER/TOPIC-ID/PARTITION/BASE-WRITER-NONCE.{log,idx,page}
//   CLUSTER.rescued/TOPIC-ID/0/...
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "tier/manifest.h"

namespace moldau::tier {

inline constexpr std::string_view kBatchesSuffix = ".log";
inline constexpr std::string_view kIndexSuffix = ".idx";
inline constexpr std::string_view kPageSuffix = ".page";

// Returns the prefix of all of a cluster's keys. A cluster id with characters that no key may have
// is written in hexadecimal.
[[nodiscard]] std::string cluster_prefix(std::string_view cluster_id);
// Returns "CLUSTER.rescued", the folder to which this cluster's leaders copy stored records before
// a manifest drops them. A restore accepts this name in place of a cluster id.
[[nodiscard]] std::string rescue_folder(std::string_view cluster_id);
[[nodiscard]] bool is_rescue_folder(std::string_view name);
[[nodiscard]] std::string marker_key(std::string_view cluster_id);
[[nodiscard]] std::string deletions_prefix(std::string_view cluster_id);
[[nodiscard]] std::string forks_prefix(std::string_view cluster_id);
[[nodiscard]] std::string topic_prefix(std::string_view cluster_id, const base::TopicId& topic);
[[nodiscard]] std::string partition_prefix(std::string_view cluster_id,
                                           const base::TopicIdPartition& partition);
[[nodiscard]] std::string manifest_key(std::string_view prefix);
// Returns the key of the object that records where the objects of the restored partition at
// `prefix` lie: the prefix of the old partition whose objects it has taken over.
[[nodiscard]] std::string inheritance_key(std::string_view prefix);
// Returns the key of a segment's object or of a page. `prefix` is used only if id.home is empty.
[[nodiscard]] std::string object_key(std::string_view prefix, const ObjectId& id,
                                     std::string_view suffix);
// Returns the id in a key, with an empty `home`, or nullopt if object_key() cannot have made the
// key.
[[nodiscard]] std::optional<ObjectId> parse_object_key(std::string_view key);
[[nodiscard]] bool is_partition_prefix(std::string_view text);

}  // namespace moldau::tier
