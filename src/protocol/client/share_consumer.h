// ShareConsumer is a member of a share group: it acquires records, which are locked for it, and
// acknowledges each one. It keeps a share session with each leader, and has one request under way
// in each. It acquires nothing unasked, since a record that is acquired and not used comes nearer
// to its delivery limit:
//
//   co_await consumer.fetch(until);
//   while (CO_TRY(consumer.next(one))) consumer.acknowledge(one.lock, Verdict::kAccept);
//   co_await consumer.commit();  // or the next fetch() takes the acknowledgements along
//   consumer.take_outcomes();
//
// Offsets that were acquired and hold no record are acknowledged as gaps. An acknowledgement is
// sent once: when its session is lost, so is the lock, and the record is delivered again. One loop.
// It has connections of its own, because a session ends with its connection. close() is awaited
// before destruction. Source: KIP-932, KIP-1206, KIP-1222.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/acquired_records.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/scope.h"
#include "rt/sync.h"

namespace moldau::wire {
struct ShareFetchRequest;
struct ShareFetchResponse;
struct ShareGroupHeartbeatResponse;
}  // namespace moldau::wire

namespace moldau::client {

namespace internal {
class CoordinatorLink;
}

// Numbers are the protocol's.
enum class Verdict : std::int8_t { kGap = 0, kAccept = 1, kRelease = 2, kReject = 3, kRenew = 4 };

struct ShareConsumerOptions {
  base::GroupId group;
  std::vector<base::TopicName> topics;
  base::Duration wait_max = std::chrono::milliseconds(500);  // of one fetch
  std::int32_t bytes_max = 50 << 20;                         // of one response
  std::int32_t records_max = 500;  // of one response; it may go on to the end of a batch
};

struct Acknowledgement {
  RecordLock lock;
  Verdict verdict = Verdict::kAccept;
};

// Of the acknowledgements that one request had for one partition.
struct AcknowledgeOutcome {
  std::vector<Acknowledgement> acknowledgements;
  base::Instant sent;
  base::Instant ended;
  ClientResult<void> result;  // after a failure they may have counted, or not
};

class ShareConsumer {
 public:
  ShareConsumer(rt::Loop& loop, ClusterOptions cluster, ShareConsumerOptions options);
  ShareConsumer(const ShareConsumer&) = delete;
  ShareConsumer& operator=(const ShareConsumer&) = delete;
  ~ShareConsumer();

  // Joins at the first call. Asks for records until next() has some, or until the instant; requests
  // that are under way then may still bring some. With `exactly_max` no more are acquired than
  // that, so the leaders are asked in turn. Fails only when asking again cannot help.
  rt::Task<ClientResult<void>> fetch(base::Instant until,
                                     std::optional<std::int32_t> exactly_max = std::nullopt);
  // False when no more have arrived. The record's views are valid until the next call.
  [[nodiscard]] ClientResult<bool> next(AcquiredRecord& record);
  void acknowledge(const RecordLock& lock, Verdict verdict);
  // Sends the acknowledgements, and waits until no request is under way.
  rt::Task<> commit();
  [[nodiscard]] std::vector<AcknowledgeOutcome> take_outcomes() {
    return std::exchange(outcomes_, {});
  }

  // Commits, gives back what is still locked, and leaves the group. One attempt.
  rt::Task<> leave();
  rt::Task<> close();

  [[nodiscard]] const std::string& member_id() const { return member_id_; }
  // Fetches that have brought no record and no error, since the last that brought one.
  [[nodiscard]] std::uint64_t empty_fetches() const { return empty_fetches_; }
  // Fetches that may have acquired records which never arrived.
  [[nodiscard]] std::uint64_t failed_fetches() const { return failed_fetches_; }

 private:
  using Partitions = std::set<base::TopicIdPartition>;
  using Pending = std::map<base::TopicIdPartition, std::map<base::Offset, Acknowledgement>>;
  struct Session {
    base::BrokerId leader;
    std::shared_ptr<Channel> channel;  // null: no session is open
    std::uint64_t number = 0;          // changes when a session is lost
    std::int32_t epoch = 0;            // of the next request
    Partitions partitions;             // that the leader has in it
    Pending pending;
    std::optional<Backoff> backoff;
    base::Instant not_before;
    bool busy = false;
  };

  // The member.
  rt::Task<> keep_membership();
  rt::Task<ClientResult<base::Duration>> heartbeat(bool with_topics);
  void take_assignment(const wire::ShareGroupHeartbeatResponse& response);
  [[nodiscard]] const TopicInfo* topic_of(base::TopicId id) const;
  [[nodiscard]] std::map<base::BrokerId, Partitions> assignment_by_leader();
  void doubt_metadata();
  rt::Task<> refresh_metadata();

  // Its sessions.
  // Yields when it is worth to call it again.
  base::Instant start_fetches(std::optional<std::int32_t> exactly_max);
  [[nodiscard]] bool any_busy() const;
  rt::Task<> fetch_from(Session* session, Partitions wanted,
                        std::optional<std::int32_t> exactly_max);
  rt::Task<ClientResult<void>> exchange_fetch(Session* session, Partitions wanted,
                                              std::optional<std::int32_t> exactly_max);
  [[nodiscard]] wire::ShareFetchRequest fetch_request(const Session& session,
                                                      const Partitions& wanted) const;
  ClientResult<void> take_records(const Session& session, const wire::ShareFetchResponse& response,
                                  base::Instant asked);
  rt::Task<> commit_to(Session* session, bool last);
  rt::Task<> exchange_acknowledge(Session* session, bool last);
  void report(const std::map<base::Offset, Acknowledgement>& sent, base::Instant at,
              const ClientResult<void>& result);
  template <class Response, class Code>
  void report_all(const Pending& sent, base::Instant at, const ClientResult<Response>& response,
                  Code code);
  void lose(Session& session, const ClientError& why);

  rt::Loop* loop_;
  Cluster cluster_;
  ShareConsumerOptions options_;
  std::unique_ptr<internal::CoordinatorLink> coordinator_;
  std::string member_id_;
  std::int32_t member_epoch_ = 0;
  Partitions assigned_;
  std::map<base::BrokerId, Session> sessions_;
  base::BrokerId asked_last_ = base::kNoBroker;
  record::CodecContexts contexts_;
  std::deque<AcquiredRecords> arrived_;
  std::vector<AcknowledgeOutcome> outcomes_;
  std::optional<ClientError> failure_;
  std::uint64_t empty_fetches_ = 0;
  std::uint64_t failed_fetches_ = 0;
  bool started_ = false;
  bool refreshing_ = false;
  rt::Signal changed_;
  // Last: their frames use the members above.
  rt::Scope beating_;
  rt::Scope scope_;
};

}  // namespace moldau::client
