// Reads all partitions of a topic for some keys, aborted and open transactions included. One loop.
#pragma once

#include <functional>
#include <vector>

#include "client/admin.h"
#include "client/cluster.h"
#include "client/consumer.h"
#include "eraser/eraser.h"

namespace moldau::eraser {

// `key` is the one of the searched keys that the record has, or null.
using RecordVisitor = std::function<void(const client::ConsumedBatch& batch,
                                         const record::RecordView& record, Key* key)>;

// Visits each record. It begins at `from`, or at the start of a partition that `from` lacks, and
// yields the offsets at which it has ended. It fails when it has got no further for the cluster's
// `call_timeout`.
[[nodiscard]] rt::Task<client::ClientResult<erasure::Offsets>> search_keys(client::Cluster* cluster,
                                                                           base::TopicName topic,
                                                                           erasure::Offsets from,
                                                                           std::vector<Key>* keys,
                                                                           RecordVisitor visit);

// The visitor that adds to each key what the records have of it.
void note_key(const client::ConsumedBatch& batch, const record::RecordView& record, Key* key);

// The offsets at which the topic's partitions begin and end now, by partition.
[[nodiscard]] rt::Task<client::ClientResult<std::vector<client::OffsetRange>>> ranges_of(
    client::Cluster* cluster, base::TopicName topic);

}  // namespace moldau::eraser
