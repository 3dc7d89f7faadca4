// Builds the key-value table that a read_committed consumer would make of a compacted log. Only
// *_test.cc files include this.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/control.h"
#include "record/reader.h"

namespace moldau::storage::testing {

using KeyTable = std::map<std::string, std::string>;

// Returns a batch of one record. Without a value the record is a tombstone. With a producer it
// belongs to a transaction.
inline record::StoredBatch table_write(const std::string& key,
                                       const std::optional<std::string>& value,
                                       base::Timestamp time, std::int64_t producer = -1) {
  record::BuilderOptions options;
  if (producer >= 0) {
    options.producer_id = base::ProducerId(producer);
    options.producer_epoch = base::ProducerEpoch(0);
    options.base_sequence = base::Sequence(0);
    options.transactional = true;
  }
  record::BatchBuilder builder(options);
  record::NewRecord added{.timestamp = time, .key = base::as_bytes(key)};
  if (value) added.value = base::as_bytes(*value);
  EXPECT_TRUE(builder.add(added));
  record::CodecContexts contexts;
  return builder.finish(contexts).value();
}

inline record::StoredBatch table_marker(std::int64_t producer, bool committed,
                                        base::Timestamp time) {
  return record::end_txn_batch({.committed = committed,
                                .producer_id = base::ProducerId(producer),
                                .producer_epoch = base::ProducerEpoch(0),
                                .timestamp = time});
}

struct TableContent {
  KeyTable values;
  std::size_t tombstones = 0;
  std::size_t markers = 0;
};

// Returns the table that the batches in `bytes` yield. A transaction's records count from its
// commit marker on.
inline TableContent table_in(const base::SharedBytes& bytes) {
  using Writes = std::vector<std::pair<std::string, std::optional<std::string>>>;
  TableContent table;
  std::map<base::ProducerId, Writes> open;
  const auto end = [&](base::ProducerId producer, bool committed) {
    for (const auto& write : committed ? open[producer] : Writes()) {
      table.values[write.first] = write.second.value_or("");
      if (!write.second) table.values.erase(write.first);
    }
    open.erase(producer);
  };
  record::CodecContexts contexts;
  record::BatchIterator batches(bytes);
  while (const std::optional<record::BatchView> batch = batches.next().value()) {
    const record::BatchHeader& header = batch->header();
    if (header.attributes.control()) {
      if (const auto marker = record::read_end_txn(header, batch->body()).value_or(std::nullopt)) {
        ++table.markers;
        end(header.producer_id, marker->committed);
      }
      continue;
    }
    Writes& writes = open[header.producer_id];
    auto reader = record::RecordReader::open(*batch, contexts);
    for (record::RecordView one; reader->next(one).value();) {
      writes.emplace_back(base::as_text(one.key.value_or(base::Bytes())), std::nullopt);
      if (one.value) writes.back().second = base::as_text(*one.value);
      table.tombstones += one.value ? 0 : 1;
    }
    if (!header.attributes.transactional()) end(header.producer_id, true);
  }
  return table;
}

}  // namespace moldau::storage::testing
