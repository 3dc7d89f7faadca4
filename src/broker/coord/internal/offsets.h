// OffsetCommit, TxnOffsetCommit, OffsetFetch and OffsetDelete. Pure; one loop. Source:
// OffsetMetadataManager.java, ClassicGroup.java, validateOffsetCommit() (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coord/internal/durable_state.h"
#include "coord/internal/step.h"

namespace moldau::coord {

struct Shard;

void commit_offsets(Shard& shard, Step& step, const Caller& caller,
                    const wire::OffsetCommitRequest& request);
void commit_in_transaction(Shard& shard, Step& step, const Caller& caller,
                           const wire::TxnOffsetCommitRequest& request);
void delete_offsets(Shard& shard, Step& step, const Caller& caller,
                    const wire::OffsetDeleteRequest& request);

// A member of a consumer group that names itself must be one, and know its epoch.
[[nodiscard]] wire::ErrorCode check_fetching_member(const Shard& shard,
                                                    const OffsetFetchRequestGroup& request);

// kLatest also tells offsets that an open transaction may change (kUnstableOffsetCommit).
enum class View : std::uint8_t { kCommitted, kLatest };
[[nodiscard]] OffsetFetchResponseGroup fetch_offsets(const Shard& shard,
                                                     const OffsetFetchRequestGroup& request,
                                                     View view);

[[nodiscard]] std::vector<ListedOffset> list_offsets(const Shard& shard, std::size_t count_max);

[[nodiscard]] OffsetRecord offset_tombstone(const base::GroupId& group,
                                            const base::TopicName& topic,
                                            base::PartitionIndex partition);

}  // namespace moldau::coord
