// A producer may use the sequences of its inherited batches again: its client may have forgotten
// the topic when that got another id. Only the records tell that from a retry, whose timestamps and
// compression may differ. The log's loop.
#pragma once

#include <cstdint>
#include <optional>

#include "logstate/producer_state.h"
#include "logstate/verifications.h"
#include "record/batch.h"
#include "rt/loop.h"
#include "storage/log.h"

namespace moldau::broker {

// Values of ProduceTerms::guard, which a batch outside a transaction has no other use for.
// The batch has other records, and sequence 0.
inline constexpr std::uint64_t kBeginsAnewGuard = logstate::kUnverifiedGuard - 1;
// The batch may be neither appended nor acknowledged.
inline constexpr std::uint64_t kConflictGuard = logstate::kUnverifiedGuard - 2;
// The stored batch cannot be read now, so the producer has to ask again.
inline constexpr std::uint64_t kUnreadGuard = logstate::kUnverifiedGuard - 3;

// The batch that begins with the same sequence, if it may be from before a promotion or a restore.
[[nodiscard]] std::optional<logstate::BatchMetadata> inherited_namesake(
    const storage::Log& log, const record::BatchHeader& header);

// Reads the namesake, and yields the guard. With kNoGuard the producer state decides.
[[nodiscard]] rt::Task<std::uint64_t> judge_sequence(rt::Loop* loop, storage::Log* log,
                                                     record::StoredBatch batch);

}  // namespace moldau::broker
