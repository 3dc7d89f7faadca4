// Chooses where the partitions of a fork end, so that each transaction has all its commit markers
// below the ends or none. For the present a cut says that (docs/internals/cuts.md). For an earlier
// time the markers do: those of one transaction have one timestamp. One loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "wire/cut.h"

namespace moldau::client {

// End offsets, by partition.
using ForkEnds = std::vector<base::Offset>;

struct CommitMarker {
  std::size_t partition = 0;
  base::Offset offset{0};
  base::ProducerId producer_id{0};
  base::ProducerEpoch producer_epoch{0};
  base::Timestamp time{0};
  // The marker has raised the epoch, as in the newer protocol, so the epoch names its transaction.
  bool raises_epoch = false;
};

// Lowers `ends` as little as it can, until no transaction has markers on both sides. Pure.
[[nodiscard]] ForkEnds lowered_to_whole_transactions(ForkEnds ends,
                                                     std::vector<CommitMarker> markers);

// Returns a cut of `topics`, with the offsets of the groups that match the pattern `groups`.
// Returns nothing if the cluster takes no cuts, because it has brokers of Apache Kafka.
[[nodiscard]] rt::Task<ClientResult<std::optional<wire::Cut>>> take_cut(
    Cluster* cluster, std::vector<base::TopicId> topics, std::string groups);

struct ForkSource {
  base::TopicName name;
  base::TopicId id;
  rt::StopToken token;
};

// Returns the offset of the partition's first commit marker in [from, upto), or else `upto`.
[[nodiscard]] rt::Task<ClientResult<base::Offset>> first_commit(Cluster* cluster, ForkSource source,
                                                                std::size_t partition,
                                                                base::Offset from,
                                                                base::Offset upto);

// `ends` are where the partitions stood at `time`. Reads the markers around them, and lowers them.
[[nodiscard]] rt::Task<ClientResult<ForkEnds>> whole_ends_at(Cluster* cluster, ForkSource source,
                                                             ForkEnds ends, base::Timestamp time);

}  // namespace moldau::client
