// ReplicaFetcher copies the partitions of one loop that one other broker leads. A LeaderConnection
// fetches for it: the one that all loops share, or one of its own (replica/fetch_sharing.h). It
// asks for an offset only when everything below is durable here, because the leader counts a fetch
// as the acknowledgement. A partition that has to be loaded, truncated or tried again later leaves
// the session meanwhile, so it delays no other one. One loop. Behaviour: KIP-101, KIP-320, KIP-595
// (truncation by the fetch response).
#pragma once

#include <atomic>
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
#include "replica/fetch_sharing.h"
#include "replication/leader_connection.h"
#include "replication/partition.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "server/paced_log.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {

class ReplicaFetchers;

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

  // For a LeaderConnection. exchange() takes the loop's part of a response, and returns its part of
  // the next request.
  rt::Task<RequestPart> exchange(ResponsePart part);
  // These two may be called on any loop.
  [[nodiscard]] bool has_shared_changes() const { return shared_changes_; }
  [[nodiscard]] std::size_t size() const { return size_.load(std::memory_order_relaxed); }

 private:
  struct Followed {
    Partition* partition = nullptr;
    std::uint64_t serial = 0;  // Differs after each add() of the partition.
    bool ready = false;        // The partition may be fetched.
    bool in_session = false;
    bool syncing = false;       // acknowledge() is running.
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

  // replica_fetcher.cc: the way to the connection, and the session.
  void tell_connection();
  rt::Task<> send_state();
  rt::Task<std::optional<wire::ListOffsetsResponse>> list_offsets(wire::ListOffsetsRequest request);
  [[nodiscard]] RequestPart next_request(std::int32_t partition_bytes_max);
  void describe(const Followed& followed, std::int32_t bytes_max,
                wire::FetchRequest::FetchPartition& asked);
  void begin_session(std::uint64_t session);
  [[nodiscard]] Followed* find(const Ticket& ticket);
  [[nodiscard]] static Ticket ticket_of(const Followed& followed);
  void changed(const base::TopicIdPartition& id);
  // The partition returns through make_ready().
  void leave_session(Followed& followed);
  // The partition returns with its next change.
  void forget(Followed& followed);

  // replica_fetcher_partitions.cc: what a response means for a partition.
  rt::Task<> take_response(base::ReusedVector<ResponsePart::Item> items, replica::FetchLoad* load);
  // Lets the next request name the partition, once its log is durable.
  rt::Task<> acknowledge(Ticket ticket);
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
  ReplicaFetchers* home_;  // of the shared connection, on another loop
  replica::FetchSharing sharing_;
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
  std::uint64_t session_ = 0;  // ResponsePart::session, or 0 after a change of the connection
  std::size_t syncing_ = 0;    // running calls of acknowledge()
  bool exchanging_ = false;
  bool will_tell_ = false;  // send_state() is about to run.
  bool known_to_shared_ = false;
  // The shared connection must not send a request without a call of exchange(). A message would not
  // do: the next response could overtake it.
  std::atomic<bool> shared_changes_ = false;
  std::atomic<std::size_t> size_ = 0;  // of followed_
  rt::Signal synced_;
  rt::Semaphore comparing_;
  PacedLog partition_log_;
  std::unique_ptr<LeaderConnection> own_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
