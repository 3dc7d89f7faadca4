// A producer may use the sequences of its inherited batches again: its client may have forgotten
// the topic when that got another id. Only the records tell that from a retry, whose timestamps and
// compression may differ. The log's loop.
#pragma once

#include <cstdint>
#include <optional>

#include "logstate/producer_state.h"
#include "record/batch.h"
#include "rt/loop.h"
#include "storage/log.h"

namespace moldau::broker {

enum class SequenceVerdict : std::uint8_t {
  kNone,        // the producer state decides
  kBeginsAnew,  // the batch has other records, and sequence 0
  kConflict,    // the batch may be neither appended nor acknowledged
  kUnread,      // the stored batch cannot be read now, so the producer has to ask again
};

// The batch that begins with the same sequence, if it may be from before a promotion or a restore.
[[nodiscard]] std::optional<logstate::BatchMetadata> inherited_namesake(
    const storage::Log& log, const record::BatchHeader& header);

// Reads the namesake, and compares its records with those of the batch.
[[nodiscard]] rt::Task<SequenceVerdict> judge_sequence(rt::Loop* loop, storage::Log* log,
                                                       record::StoredBatch batch);

}  // namespace moldau::broker
