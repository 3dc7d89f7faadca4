// LeaderConnection is a follower's connection to one leader, with its incremental fetch session. It
// fetches for the ReplicaFetchers of several loops, or of its own loop alone
// (replica/fetch_sharing.h), and touches no partition. Between two fetches it visits the loops that
// the response has something for, and those that have changes. One loop. Behaviour: KIP-227.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/reused_memory.h"
#include "peers/peer_channel.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "server/paced_log.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"
#include "wire/list_offsets_request.h"
#include "wire/list_offsets_response.h"

namespace moldau::broker {

class ReplicaFetcher;
class ReplicaManager;

enum class Sharing : std::uint8_t { kShared, kOwn };

// One loop's part of a response, and what the loop needs to know for the next request.
struct ResponsePart {
  struct Item {
    base::TopicId topic_id;
    wire::FetchResponse::PartitionData data;
  };
  base::ReusedVector<Item> items;
  std::size_t bytes = 0;           // of the items' records
  std::size_t response_bytes = 0;  // see replica::FetchLoad
  Sharing connection = Sharing::kOwn;
  std::uint64_t session = 0;  // Differs for each session of the connection, and is never 0.
  std::int32_t partition_bytes_max = 0;
};

// One loop's part of a request.
struct RequestPart {
  std::vector<wire::FetchRequest::FetchTopic> topics;
  std::vector<base::TopicIdPartition> forgotten;
  std::size_t in_session = 0;  // The loop's partitions in the session after this request.
  bool gets_large_batches = false;
  bool is_syncing = false;  // A partition has left the session until its sync ends.
  bool is_leaving = false;  // The loop waits for the response, to take a connection of its own.
};

class LeaderConnection {
 public:
  LeaderConnection(ReplicaManager& replicas, base::BrokerId leader, Sharing sharing);

  // Makes the connection visit the fetcher of that loop soon, and before each new session.
  void wake_for(std::size_t loop, ReplicaFetcher& fetcher);
  // The loop has no partition to fetch here. Without any loop the connection closes.
  void release(std::size_t loop);
  // Returns nothing while there is no connection.
  rt::Task<std::optional<wire::ListOffsetsResponse>> list_offsets(wire::ListOffsetsRequest request);
  // Fails the calls in flight and all later ones.
  void shut();
  rt::Task<> stop();

 private:
  struct Member {
    ReplicaFetcher* fetcher = nullptr;  // It lives on another loop.
    bool present = false;               // between wake_for() and release()
    bool due = false;                   // It must be visited without a long poll before.
    std::size_t in_session = 0;
    ResponsePart part;
  };

  rt::Task<> run();
  rt::Task<bool> connect();
  rt::Task<bool> fetch_once();
  rt::Task<> follow_broker_epoch();
  rt::Task<> pause(base::Duration time);
  rt::Task<> end_long_poll();
  void split(wire::FetchResponse response);
  // Gives the loops their parts of the last response, and makes next_ of what they return.
  rt::Task<> visit_loops();
  void add_to_next(std::size_t loop, RequestPart part);
  [[nodiscard]] wire::FetchRequest empty_request() const;
  [[nodiscard]] bool any(bool Member::* flag) const;
  void note_role(const wire::FetchResponse& response);
  void reset_session();
  void report_connection(std::string_view error);

  ReplicaManager* replicas_;
  base::BrokerId leader_;
  Sharing sharing_;
  std::vector<Member> members_;  // by loop
  std::optional<wire::FetchRequest> next_;
  std::size_t in_session_ = 0;
  std::uint64_t session_ = 1;
  std::int32_t session_id_ = 0;
  std::int32_t session_epoch_ = 0;
  base::BrokerEpoch broker_epoch_{-1};
  std::unique_ptr<PeerChannel> peer_;
  std::shared_ptr<client::Channel> channel_;  // The connection of `peer_` that has the session.
  // The leader may be holding a fetch until records come, and nothing has asked it to respond.
  bool polling_ = false;
  rt::Signal paused_;
  PacedLog log_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
