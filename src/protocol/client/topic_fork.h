// Makes a topic that has another one's committed records up to a time, at the same offsets, and
// of each transaction all or nothing. The source's replicas stage the files, or its store copies
// the objects; one CreateTopics request then makes the fork, so whoever crashes, it is whole or
// absent. One loop.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "wire/cut.h"

namespace moldau::client {

// Of all replicas together.
struct ForkBytes {
  std::uint64_t total = 0;  // an estimate until the end
  std::uint64_t shared = 0;
  std::uint64_t copied = 0;
};

struct ForkOptions {
  base::TopicName source;
  base::TopicName name;
  std::optional<base::Timestamp> at = std::nullopt;  // nothing: all that is committed now
  bool force = false;                                // although compaction has passed that time
  bool groups = false;  // groups with offsets in the source get them in the fork
  bool dry_run = false;
  // In place of the source's.
  std::vector<std::pair<std::string, std::string>> configs = {};
  std::function<void(const ForkBytes&)> progress = nullptr;
  // For several forks that end at one cut. It has the source, and outlives the call.
  const wire::Cut* cut = nullptr;
  rt::StopToken token = {};  // gives it up, unless the topic is being created already
};

struct ForkedPartition {
  base::Offset start;
  base::Offset end;          // the source's records from here on are left out
  std::int32_t aborted = 0;  // transactions that were open then; each marker takes an offset
  bool compacted = false;    // only when forced: values of that time may be missing
  // They could not stage it, and copy it from the leader.
  std::vector<base::BrokerId> lacking;
};

struct ForkedGroup {
  base::GroupId id;
  ClientResult<void> result;
};

inline constexpr std::string_view kForkLacksCut =
    "warning: a transaction that was just ending may be committed in only some partitions, because "
    "there is no cut: the topic's source or a broker here is Apache Kafka, or the mirror is new";

struct ForkResult {
  std::vector<ForkedPartition> partitions;  // by index
  ForkBytes bytes;
  bool lacks_cut = false;  // see kForkLacksCut
  ClientResult<std::vector<ForkedGroup>> groups;
};

// Returns when the fork serves. An error's message says whether the topic may exist. A time that
// compaction has passed is kBroker with kOffsetOutOfRange.
[[nodiscard]] rt::Task<ClientResult<ForkResult>> fork_topic(Cluster* cluster, ForkOptions options);

}  // namespace moldau::client
