// A placeholder stands in a log where damage took records out: a control batch of no producer that
// covers their offsets, so that readers go on behind them, and fills their bytes, so that whatever
// lies behind keeps its place in the file. Every client passes over control batches; Apache Kafka
// keeps them, until compaction takes them. Its one record is a commit marker with a long value,
// because some clients read records up to a batch's end whatever its count says. Where there is no
// room for it the batch is empty, and a read yields one with the record. When the end of a
// transaction was lost the placeholder ends it again: then it is that producer's, without its
// epoch, and the marker counts. Value types; any loop.
#pragma once

#include <cstddef>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/batch.h"

namespace moldau::record {

struct EndedTxn {
  base::ProducerId producer_id{-1};
  bool committed = false;
};

struct LostOffsets {
  base::Offset from{0};
  base::Offset upto{0};  // exclusive
  // Theirs: of a batch without one Apache Kafka makes no copy.
  base::LeaderEpoch leader_epoch{0};
  // The first one was its end.
  std::optional<EndedTxn> ended = std::nullopt;
};

// The smallest one that has its record.
inline constexpr std::size_t kPlaceholderBytes = kBatchHeaderBytes + 17;

// The whole batch, of exactly `size` bytes: kBatchHeaderBytes at least, kPlaceholderBytes when it
// ends a transaction. At least one offset is lost; of more than 2^31 the last ones are covered.
[[nodiscard]] base::SharedBytes placeholder_batch(const LostOffsets& lost, std::size_t size);

// Of a data partition's log: in that of the metadata such batches have another meaning.
[[nodiscard]] inline bool is_placeholder(const BatchHeader& header) {
  return header.magic == kMagic2 && header.attributes.control() &&
         header.producer_epoch == base::kNoProducerEpoch;
}

}  // namespace moldau::record
