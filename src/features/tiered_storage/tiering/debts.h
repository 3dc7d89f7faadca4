// Finds the records that are deleted from a topic but are still in the store, which is called a
// debt. Each debt follows from stored state: the manifest is compared with the log's start offset
// and compaction progress, and with the topic's "switches", a number in the metadata that rises
// each time tiered storage is turned off for it. So no restart, election or change of settings
// forgets a debt. One loop.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "storage/log.h"
#include "tiering/archive.h"

namespace moldau::tiering {

inline constexpr std::string_view kRemovedTierDebt =
    "its tier was turned off, and the store may still have the records from before";

// Returns the highest value of metadata::tier_switches() that the leaders who wrote the manifest
// have seen. That counter rises each time that tiered storage is turned off for the topic.
[[nodiscard]] std::int64_t switches_of(const tier::Manifest& manifest);
void raise_switches(tier::Manifest& manifest, std::int64_t switches);
// Returns true if tiered storage was turned off for the topic since the manifest was written,
// although it may be on again.
[[nodiscard]] bool is_of_removed_tier(const tier::Manifest& manifest, std::int64_t switches);

// Returns whether the whole log is on the local disk and is compacted further than the manifest,
// whatever its cleanup.policy is now.
[[nodiscard]] bool is_compacted_further(const storage::Log& log, const tier::Manifest& stored);
// Returns whether is_compacted_further() holds and the log has lost none of the stored records, so
// that it can replace the objects.
[[nodiscard]] bool is_cleaner_than(const storage::Log& log, const tier::Manifest& stored);
// Returns whether the log has lost records that the store has, but must not download them, because
// records that compaction has removed would come back for good. That is so if the log is compacted
// further than the store, and either it has purged a tombstone that the store never got, or it is
// not a compacted, fully local log any more, so that no cleaner would remove them again.
[[nodiscard]] bool cannot_repair_from(const storage::Log& log, const tier::Manifest& stored);

// Returns a clause that says which deleted records the store still has, or an empty string if it
// has none.
[[nodiscard]] std::string debt_of(const storage::Log& log, const tier::Manifest& stored,
                                  std::int64_t switches);

// Returns whether all objects under the prefix are manifests, which stay when their records are
// deleted.
[[nodiscard]] rt::Task<Result<bool>> has_only_manifests(objects::Store* store, std::string prefix,
                                                        objects::Limit limit);

// Returns whether this cluster has any record of the archive's partition in the store.
[[nodiscard]] rt::Task<Result<bool>> has_records(const Archive* archive, objects::Store* store,
                                                 objects::Limit limit);
// Returns the names of this cluster's rescue folder, and of those of the clusters whose topics have
// come to it by take-overs.
[[nodiscard]] rt::Task<Result<std::set<std::string>>> rescue_folders(objects::Store* store,
                                                                     std::string cluster_id,
                                                                     objects::Limit limit);

// Writes the object that asks any broker to delete the topic's objects. It stays in the store until
// all of them are deleted.
[[nodiscard]] rt::Task<Result<void>> note_deletion(objects::Store* store, std::string cluster_id,
                                                   base::TopicId topic, objects::Limit limit);

}  // namespace moldau::tiering
