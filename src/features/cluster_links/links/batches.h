// Validates and filters the record batches that a link has fetched, and rewrites them for a merged
// topic. The code does no I/O and runs on any loop.
#pragma once

#include <expected>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/batch.h"
#include "record/linked.h"

namespace moldau::links {

using Batches = std::vector<record::BatchView>;

// Splits fetched records into batches, and checks their format, order and checksums. A partial
// batch at the end, which Apache Kafka may send, is dropped. The error is a sentence for the
// operator.
[[nodiscard]] std::expected<Batches, std::string> whole_batches(const base::ByteChain& records);

// Returns the error for a batch whose records cannot be read, as a sentence for the operator.
[[nodiscard]] std::unexpected<std::string> unreadable_batch(const record::BatchView& batch);

// Reports whether compaction has removed a record between offset `from` and the end of the batches.
[[nodiscard]] bool has_holes(const Batches& batches, base::Offset from);

// Returns a control batch that makes the log discard all its producer state. It takes one offset.
[[nodiscard]] record::StoredBatch reset_batch(base::Offset offset, base::Timestamp now);

struct AbortedFrom {
  base::ProducerId producer_id;
  base::Offset first_offset;
};

// Converts the list of aborted transactions of a Fetch response or of a local log.
[[nodiscard]] std::vector<AbortedFrom> aborted_from(const auto& transactions) {
  std::vector<AbortedFrom> aborted;
  for (const auto& one : transactions) aborted.push_back({one.producer_id, one.first_offset});
  return aborted;
}

// Removes control batches, empty batches, and the batches of aborted transactions.
void keep_committed(Batches& batches, std::vector<AbortedFrom> aborted);

// Returns the reserved producer id that identifies, in a merged topic, the cluster and topic in
// which a batch was first written. A topic that is created again gets another id, since its offsets
// start over.
[[nodiscard]] base::ProducerId origin_id(std::string_view cluster_id, const base::TopicId& topic);

// Returns the topic and offsets at which the batch was first written. `holder` is the origin_id()
// of the topic that contains the batch. It is the result's id unless a link has merged the batch
// into that topic from another cluster.
[[nodiscard]] record::Origin origin_of(const record::BatchHeader& header, base::ProducerId holder);

// Returns the batch as a merged topic stores it at `offset`, with `origin` in its header. Its
// records are not changed.
[[nodiscard]] record::StoredBatch as_import(record::StoredBatch batch, const record::Origin& origin,
                                            base::Offset offset);

}  // namespace moldau::links
