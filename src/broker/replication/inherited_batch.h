// Decides whether a produced batch is a retry of an inherited batch: one that the log got before a
// mirror topic was made writable (promoted), or before a restore. The producer may use the same
// sequence numbers again for new records, because its client may have dropped its state for the
// topic when the topic id changed. Only the records distinguish such a new batch from a retry,
// since a retry's timestamps and compression may differ too. Used on the log's loop.
#pragma once

#include <cstdint>
#include <optional>

#include "logstate/producer_state.h"
#include "record/batch.h"
#include "rt/loop.h"
#include "storage/log.h"

namespace moldau::broker {

enum class SequenceVerdict : std::uint8_t {
  // The ordinary sequence check against the log's producer state decides.
  kNone,
  // The batch has sequence 0 and other records than the stored one, so the producer has started its
  // sequence again. The batch is appended without the sequence check.
  kBeginsAnew,
  kConflict,  // the batch may be neither appended nor acknowledged
  kUnread,    // the stored batch cannot be read now, so the producer has to ask again
};

// Returns the producer's stored batch that begins with the same sequence number as `header`, if
// that batch may be inherited.
[[nodiscard]] std::optional<logstate::BatchMetadata> inherited_namesake(
    const storage::Log& log, const record::BatchHeader& header);

// Reads the batch that inherited_namesake() finds, and compares its records with those of `batch`.
[[nodiscard]] rt::Task<SequenceVerdict> judge_sequence(rt::Loop* loop, storage::Log* log,
                                                       record::StoredBatch batch);

}  // namespace moldau::broker
