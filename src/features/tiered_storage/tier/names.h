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

// A cluster id with characters that no key may have is written in hexadecimal.
[[nodiscard]] std::string cluster_prefix(std::string_view cluster_id);
// The name under which a restore finds the records that this cluster's leaders have set aside.
[[nodiscard]] std::string rescue_folder(std::string_view cluster_id);
[[nodiscard]] bool is_rescue_folder(std::string_view name);
[[nodiscard]] std::string marker_key(std::string_view cluster_id);
[[nodiscard]] std::string deletions_prefix(std::string_view cluster_id);
[[nodiscard]] std::string forks_prefix(std::string_view cluster_id);
[[nodiscard]] std::string topic_prefix(std::string_view cluster_id, const base::TopicId& topic);
[[nodiscard]] std::string partition_prefix(std::string_view cluster_id,
                                           const base::TopicIdPartition& partition);
[[nodiscard]] std::string manifest_key(std::string_view prefix);
// That object holds the prefix whose objects the partition has taken over.
[[nodiscard]] std::string inheritance_key(std::string_view prefix);
// `prefix` counts when the id has no home.
[[nodiscard]] std::string object_key(std::string_view prefix, const ObjectId& id,
                                     std::string_view suffix);
// The id, without a home, in a key that object_key() can have made.
[[nodiscard]] std::optional<ObjectId> parse_object_key(std::string_view key);
[[nodiscard]] bool is_partition_prefix(std::string_view text);

}  // namespace moldau::tier
