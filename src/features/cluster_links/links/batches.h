// The batches that a link has fetched: checked, compared with those of a mirror, or made fit for a
// merged topic. Pure; any loop.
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

// Apache Kafka may end with a part of a batch, which is left out. The error is a sentence.
[[nodiscard]] std::expected<Batches, std::string> whole_batches(const base::ByteChain& records);

// Whether compaction has removed a record from offset `from` up to the end of the batches.
[[nodiscard]] bool has_holes(const Batches& batches, base::Offset from);

// It ends what the log knows of producers, and takes one offset.
[[nodiscard]] record::StoredBatch reset_batch(base::Offset offset, base::Timestamp now);

struct AbortedFrom {
  base::ProducerId producer_id;
  base::Offset first_offset;
};

// From the list of a response, or of a log.
[[nodiscard]] std::vector<AbortedFrom> aborted_from(const auto& transactions) {
  std::vector<AbortedFrom> aborted;
  for (const auto& one : transactions) aborted.push_back({one.producer_id, one.first_offset});
  return aborted;
}

// Removes markers, empty batches and those of aborted transactions.
void keep_committed(Batches& batches, std::vector<AbortedFrom> aborted);

// A topic that is created again is another origin, since its offsets begin anew.
[[nodiscard]] base::ProducerId origin_id(std::string_view cluster_id, const base::TopicId& topic);

// For a batch in the log of `holder`.
[[nodiscard]] record::Origin origin_of(const record::BatchHeader& header, base::ProducerId holder);

// The batch as it is appended to a merged topic at `offset`. Its records are not touched.
[[nodiscard]] record::StoredBatch as_import(record::StoredBatch batch, const record::Origin& origin,
                                            base::Offset offset);

}  // namespace moldau::links
