// What every coordinator's pure core shares with the runtime that drives it
// (coordinator/coordinator_runtime.h): time, records, and appends. Plain values; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"

namespace moldau::coord {

struct Moment {
  base::Instant now;
  base::Timestamp wall;           // for records
  base::Milliseconds64 doubt{0};  // how far `wall` may be ahead
  bool confirmed = true;          // by most nodes; otherwise `wall` may be far behind

  // See rt::TimeBounds. What is old by this time expires.
  [[nodiscard]] base::Timestamp earliest() const { return wall - doubt.count(); }
};

// The driver's name for a request that waits.
using Token = std::uint64_t;

// A record as it is in a batch. No value: a tombstone.
struct RecordBytes {
  base::SharedBytes key;
  std::optional<base::SharedBytes> value;
};

// The producer whose transaction an append belongs to.
struct TxnProducer {
  base::ProducerId id = base::kNoProducerId;
  base::ProducerEpoch epoch = base::kNoProducerEpoch;
  std::uint64_t guard = 0;  // of the partition's verification; the core only passes it on
};

// The end of a producer's transaction.
struct TxnMarker {
  base::ProducerId producer_id = base::kNoProducerId;
  base::ProducerEpoch producer_epoch = base::kNoProducerEpoch;
  std::int32_t coordinator_epoch = 0;
  bool commit = false;
  std::int8_t transaction_version = 0;
};

struct Append {
  std::uint64_t batch = 0;  // ascends
  std::vector<RecordBytes> records;
  std::optional<TxnProducer> producer;  // the records are a transactional batch of their own
  std::optional<TxnMarker> marker;      // a control batch, without `records`
};

struct LoadedRecord {
  RecordBytes record;
  base::ProducerId producer_id = base::kNoProducerId;  // of its batch
  base::ProducerEpoch producer_epoch = base::kNoProducerEpoch;
  base::Offset offset{0};
};
// The number of what was loaded; appends follow it.
inline constexpr std::uint64_t kLoadedBatch = 0;

struct Tick {};

}  // namespace moldau::coord
