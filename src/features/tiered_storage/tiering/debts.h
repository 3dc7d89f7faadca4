// Which deleted records the store still has. Each debt follows from what is stored: the topic's
// switches in the metadata, and the log's start and marks of compaction, held against those of the
// manifest. So no restart, election or change of settings forgets one. One loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/log.h"
#include "tiering/archive.h"

namespace moldau::tiering {

inline constexpr std::string_view kRemovedTierDebt =
    "its tier was turned off, and the store may still have the records from before";

// The metadata::tier_switches() that the manifest's leaders have seen.
[[nodiscard]] std::int64_t switches_of(const tier::Manifest& manifest);
void raise_switches(tier::Manifest& manifest, std::int64_t switches);
// The tier was turned off since the manifest was written, although it may be on again.
[[nodiscard]] bool is_of_removed_tier(const tier::Manifest& manifest, std::int64_t switches);

// Whether the whole log is on the disk, and compacted further than the manifest, whatever its
// policy is now.
[[nodiscard]] bool is_compacted_further(const storage::Log& log, const tier::Manifest& stored);
// Whether it also has all that is needed to replace the objects.
[[nodiscard]] bool is_cleaner_than(const storage::Log& log, const tier::Manifest& stored);
// Whether the log has lost stored records, and reading them back would revive deleted ones for
// good: the store lacks a tombstone that is purged, or no cleaner would remove them again.
[[nodiscard]] bool cannot_mend_from(const storage::Log& log, const tier::Manifest& stored);

// As a clause; empty when nothing is owed.
[[nodiscard]] std::string debt_of(const storage::Log& log, const tier::Manifest& stored,
                                  std::int64_t switches);

// Manifests stay when their records are deleted.
[[nodiscard]] rt::Task<Result<bool>> has_only_manifests(objects::Store* store, std::string prefix,
                                                        objects::Limit limit);

// The note stays in the store until all objects of the topic are erased.
[[nodiscard]] rt::Task<Result<void>> note_deletion(objects::Store* store, std::string cluster_id,
                                                   base::TopicId topic, objects::Limit limit);

}  // namespace moldau::tiering
