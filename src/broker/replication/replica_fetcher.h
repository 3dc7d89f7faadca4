// ReplicaFetcher copies the partitions of one loop that one other broker leads, over one connection
// and one incremental fetch session. It asks for an offset only when everything below is durable
// here, because the leader counts a fetch as the acknowledgement. A partition that has to be
// loaded, truncated or tried again later leaves the session meanwhile, so it delays no other one.
// One loop. Behaviour: KIP-101, KIP-227, KIP-320, KIP-595 (truncation by the fetch response).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

#include "base/backoff.h"
#include "base/ids.h"
#include "base/reused_memory.h"
#include "peers/peer_channel.h"
#include "replication/partition.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "server/paced_log.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {

class ReplicaFetcher {
 public:
  ReplicaFetcher(ReplicaManager& replicas, base::BrokerId leader);

  // Makes the partition follow this leader in its current leader epoch, until remove().
  void add(Partition& partition);
  void remove(const base::TopicIdPartition& id);
  // Makes the next fetch name the partition, although its log end has not moved.
  void tell_leader(const base::TopicIdPartition& id);
  // Must be awaited after all partitions were removed.
  rt::Task<> stop();
  // Returns how often a partition was examined for a request or a response.
  [[nodiscard]] std::uint64_t looks() const { return looks_; }

 private:
  struct Followed {
    Partition* partition = nullptr;
    std::uint64_t serial = 0;  // Differs after each add() of the partition.
    bool ready = false;        // The partition may be fetched.
    bool in_session = false;
    bool moving_start = false;  // follow_log_start() is running.
    bool claims = false;        // Its fetches carry a summary of its log (replica/log_claim.h).
    // Its fetches say where its file ends (aligned_records.h).
    bool gets_large_batches = false;
    base::Offset leader_start{0};
    std::optional<base::Backoff> backoff;  // Is set from an error until the next success.
  };
  // Identifies a partition across a wait, during which it may be removed and added again.
  struct Ticket {
    base::TopicIdPartition id;
    std::uint64_t serial = 0;
  };
  using PartitionData = wire::FetchResponse::PartitionData;

  // replica_fetcher.cc: the connection and the session.
  rt::Task<> run();
  rt::Task<bool> connect();
  rt::Task<bool> fetch_once();
  rt::Task<> pause(base::Duration time);
  rt::Task<> end_long_poll();
  [[nodiscard]] wire::FetchRequest empty_request() const;
  [[nodiscard]] wire::FetchRequest next_request();
  void note_role(const wire::FetchResponse& response);
  void reset_session();
  void report_connection(std::string_view error);
  [[nodiscard]] Followed* find(const Ticket& ticket);
  [[nodiscard]] static Ticket ticket_of(const Followed& followed);
  void changed(const base::TopicIdPartition& id);
  void leave_session(Followed& followed);

  // replica_fetcher_partitions.cc: what a response means for a partition.
  rt::Task<> take_response(wire::FetchResponse response);
  // Returns true when records were appended.
  bool take_partition(Followed& followed, const PartitionData& data);
  bool append(Followed& followed, const base::ByteChain& records);
  void take_error(Followed& followed, wire::ErrorCode error);
  void retry_later(Followed& followed, std::string_view error);
  // Lets the partition join the session once its log is loaded and durable, not before `delay`.
  rt::Task<> make_ready(Ticket ticket, base::Duration delay);
  // Compares the log's last epoch with the leader (reused_epoch.h). Returns false when the
  // partition has left, or will come to make_ready() again.
  rt::Task<bool> rule_out_reused_epoch(Ticket ticket);
  rt::Task<> truncate(Ticket ticket, Truncation truncation,
                      base::ReusedVector<record::StoredBatch> then_append);
  rt::Task<> return_into_range(Ticket ticket);
  rt::Task<> begin_from_store(Ticket ticket);
  rt::Task<> check_last_epoch(Ticket ticket);
  rt::Task<std::optional<base::Offset>> ask_offset(Ticket ticket, base::Timestamp which);
  rt::Task<> follow_log_start(Ticket ticket);

  ReplicaManager* replicas_;
  base::BrokerId leader_;
  std::map<base::TopicIdPartition, Followed> followed_;
  std::uint64_t serial_ = 0;
  std::uint64_t looks_ = 0;
  // The partitions that the next request has to name.
  std::set<base::TopicIdPartition, std::less<>, base::ReusedAllocator<base::TopicIdPartition>>
      changed_;
  std::set<base::TopicIdPartition> forgotten_;
  // The partitions that lack disk space. The leader is informed when that ends.
  std::set<base::TopicIdPartition> without_space_;
  std::size_t in_session_ = 0;
  std::int32_t session_id_ = 0;
  std::int32_t session_epoch_ = 0;
  base::BrokerEpoch broker_epoch_{-1};
  std::unique_ptr<PeerChannel> peer_;
  std::shared_ptr<client::Channel> channel_;  // The connection of `peer_` that has the session.
  // The leader may be holding a fetch until records come, and nothing has asked it to respond.
  bool polling_ = false;
  rt::Signal paused_;
  rt::Semaphore comparing_;
  PacedLog connection_log_;
  PacedLog partition_log_;
  rt::Scope scope_;  // last: its frames use the members above
};

// The fetchers of one loop, one for each broker that has led a partition of it.
class ReplicaFetchers {
 public:
  explicit ReplicaFetchers(ReplicaManager& replicas) : replicas_(&replicas) {}

  [[nodiscard]] ReplicaFetcher& of_leader(base::BrokerId leader);
  rt::Task<> stop();

 private:
  ReplicaManager* replicas_;
  std::map<base::BrokerId, std::unique_ptr<ReplicaFetcher>> fetchers_;
};

}  // namespace moldau::broker
