// One fetch from one partition, as the leader has sent it: for whoever compares logs and so needs
// the markers and the offsets that a Consumer hides. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "client/cluster.h"
#include "wire/fetch_response.h"

namespace moldau::client {

struct PieceWanted {
  base::TopicPartition partition;
  base::TopicId topic_id;  // another topic of that name is an error
  base::Offset from{0};    // or the partition's start, if that is later
  bool committed = false;
  std::int32_t bytes_max = 4 << 20;
};

// A partition that the topic does not have is empty, and ends at 0.
struct LogPiece {
  std::size_t partitions = 0;  // of the topic
  base::Offset start{0};
  base::Offset end{0};  // with `committed` the last stable offset
  base::ByteChain records;
  std::vector<wire::FetchResponse::AbortedTransaction> aborted;
};

rt::Task<ClientResult<LogPiece>> fetch_piece(Cluster* cluster, PieceWanted wanted);

}  // namespace moldau::client
