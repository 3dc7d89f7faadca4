// TxnAdmin looks at transactions from outside, as coordinators and as partitions see them, and ends
// those that hold readers back. Works with any Kafka cluster. One loop. Holds nothing but the
// Cluster, which outlives it. Source: KIP-664.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/task.h"

namespace moldau::client {

// A transactional id, as its coordinator sees it.
struct TxnDescription {
  base::TransactionalId id;
  std::string state;
  base::BrokerId coordinator = base::kNoBroker;
  base::ProducerId producer_id = base::kNoProducerId;
  base::ProducerEpoch producer_epoch = base::kNoProducerEpoch;
  base::Milliseconds32 timeout{0};
  std::optional<base::Timestamp> open_since;
  std::vector<base::TopicPartition> partitions;  // that have no marker yet, in order
};

// A transaction without an end, as a partition sees it.
struct OpenTransaction {
  base::TopicPartition partition;
  base::BrokerId leader = base::kNoBroker;
  base::Offset first_offset;  // the lowest one of a partition is its last stable offset
  base::Offset high_watermark;
  base::ProducerId producer_id = base::kNoProducerId;
  base::ProducerEpoch producer_epoch = base::kNoProducerEpoch;
  std::int32_t coordinator_epoch = -1;
  // When the coordinator saw it begin; without an owner, the time of its last record.
  base::Timestamp since = base::kNoTimestamp;
  // None when it hangs: no coordinator is going to end it.
  std::optional<base::TransactionalId> owner;
  base::Milliseconds32 timeout{0};  // the owner's
};

struct OpenTransactions {
  std::vector<OpenTransaction> found;  // by partition and first offset
  std::vector<ClientError> not_seen;   // of partitions whose leaders did not tell
};

// An empty list lets all ids pass.
struct TxnFilter {
  std::vector<std::string> states{};
  std::vector<base::ProducerId> producers{};

  // A coordinator may have millions of finished ids, and reads them from its disk.
  [[nodiscard]] static TxnFilter open() {
    return {.states = {"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"}};
  }
};

class TxnAdmin {
 public:
  explicit TxnAdmin(Cluster& cluster) : cluster_(&cluster) {}

  // Of all coordinators, by id.
  rt::Task<ClientResult<std::vector<TxnDescription>>> list(TxnFilter filter);
  rt::Task<ClientResult<TxnDescription>> describe(base::TransactionalId id);
  // Leaves out those that end while it looks.
  rt::Task<ClientResult<OpenTransactions>> open_on(std::vector<TopicInfo> topics);
  // Writes an abort marker to this one partition. For a transaction that has an owner it would
  // drop a part of what may be committed: TransactionalProducer::init() aborts all of it.
  rt::Task<ClientResult<void>> abort_hanging(OpenTransaction txn);

 private:
  rt::Task<ClientResult<std::vector<TxnDescription>>> list_once(TxnFilter filter);

  Cluster* cluster_;
};

}  // namespace moldau::client
