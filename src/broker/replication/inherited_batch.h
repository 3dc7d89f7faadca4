// An inherited batch is one that the log got before a mirror's promotion or a restore. Its producer
// may use the same sequence numbers again, because its client may have forgotten the topic when
// that got another id. Only the records distinguish such a batch from a retry, whose timestamps and
// compression may differ. Used on the log's loop.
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

// Returns the producer's stored batch that begins with the same sequence number as `header`, if
// that batch may be inherited.
[[nodiscard]] std::optional<logstate::BatchMetadata> inherited_namesake(
    const storage::Log& log, const record::BatchHeader& header);

// Reads the batch that inherited_namesake() finds, and compares its records with those of `batch`.
[[nodiscard]] rt::Task<SequenceVerdict> judge_sequence(rt::Loop* loop, storage::Log* log,
                                                       record::StoredBatch batch);

}  // namespace moldau::broker
