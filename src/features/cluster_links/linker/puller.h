// Puller is a cluster link's counterpart of Kafka's replica fetcher. It copies, from the source
// cluster of one link, the partitions that this broker leads on one event loop. It keeps one fetch
// in flight to each source leader, and appends batches without decompressing them. A mirror resumes
// at its log end offset and a merged topic at its stored checkpoint, so a new leader needs no state
// from the old one. On every resume, the source must prove that it still has the last copied batch
// (links/continuity.h). Await stop() before destroying the object.
#pragma once

#include <set>

#include "linker/pull.h"
#include "links/pull_session.h"
#include "replication/throttle.h"
#include "wire/fetch_request.h"

namespace moldau::linker {

class LocalCluster;

class Puller {
 public:
  // If `link` has no settings, the puller copies from this cluster itself: it saves records that
  // are about to be truncated in a topic TOPIC.diverged-N.
  Puller(broker::ReplicaManager& replicas, LocalCluster& local_cluster, LocalClient& own,
         links::LinkSpec link, PullKind kind, std::string region);

  // Replaces the link's settings and the set of partitions to copy. `link` must have the same
  // connection() as before.
  void follow(links::LinkSpec link, std::vector<PullTarget> targets);
  // Limits each fetch to `bytes`, for brokers with too little memory for the usual size. The source
  // always returns at least one batch, so a response may exceed the limit. Reading such a response
  // takes a permit from `turns`.
  void limit_fetches(std::int64_t bytes, rt::Semaphore& turns) {
    fetch_bytes_max_ = bytes;
    large_turns_ = &turns;
  }
  // Sets the throttle for fetched bytes. Null means no limit.
  void limit_rate(std::shared_ptr<broker::ReplicationThrottle> rate) { rate_ = std::move(rate); }
  // Returns the copy status of `partition`, or nullopt if this puller does not copy it.
  [[nodiscard]] std::optional<links::PullReport> report(const broker::Partition& partition);
  rt::Task<> stop();

 private:
  // The incremental fetch session with one source leader. It outlives the task that fetches from
  // that leader, so a partition that keeps retrying leaves no abandoned sessions at the source.
  struct Session {
    links::PullSession state;
    std::weak_ptr<client::Channel> channel;
    // When to next process the partitions that incremental responses omit as unchanged.
    base::Instant next_look;
    // When to ask again for the residency rules of the partitions that have got records.
    base::Instant next_rule_look;
    // When the first NOT_LEADER_OR_FOLLOWER error arrived on `channel`; kNever if none has.
    base::Instant disowned_since = base::kNever;
  };

  // puller.cc
  rt::Task<> run();
  rt::Task<> connect();
  rt::Task<Pulled<>> prepare(PullRef pull);
  rt::Task<> find_leaders();
  void join_lane(Pull& pull, base::BrokerId leader);
  rt::Task<> take(PullRef pull, FetchedData data);
  void take_error(Pull& pull, wire::ErrorCode error);
  // Waits until more may be appended. Returns false if the partition's followers stay too far
  // behind, or if the partition is not writable.
  rt::Task<bool> wait_for_room(PullRef pull);
  rt::Task<> store_notes();
  // Returns true if `outcome` is a success. Otherwise it handles the error, removes the partition
  // from the fetches, and returns false.
  bool goes_on(Pull& pull, Pulled<> outcome);
  void retry(Pull& pull, std::string problem = {});
  void halt(Pull& pull, std::string problem);
  void stop_at(Pull& pull, const links::Stop& stop);

  // puller_proof.cc
  // Runs before each fetch, and asks the source whether its metadata was rolled back. It sends
  // nothing while all partitions have a current RollbackCheck. Returns an error message or an empty
  // string.
  rt::Task<std::string> check_rollbacks(client::Channel* channel, Session* session,
                                        const std::vector<PullRef>* pulls);
  // Checks that `batches` begins with the last copied batch. On success it returns true and leaves
  // only new batches in `batches`. Returns false if the partition must not continue yet.
  [[nodiscard]] bool take_proof(Pull& pull, links::Batches& batches);
  void begin_check(Pull& pull, std::optional<record::BatchHeader> batch);
  rt::Task<> examine();
  rt::Task<bool> settle(PullRef pull);

  // puller_fetch.cc
  // Fetches from the source broker `leader` for as long as that broker leads any partition of this
  // puller. Such a task is called a lane.
  rt::Task<> run_lane(base::BrokerId leader);
  [[nodiscard]] wire::FetchRequest request_for(const std::vector<PullRef>& pulls,
                                               const client::Channel& channel,
                                               std::int16_t version) const;
  rt::Task<> fetch(base::BrokerId leader, std::vector<PullRef> pulls);
  rt::Task<> take_all(Session* session, std::vector<PullRef> pulls, wire::FetchResponse response);

  PullContext context_;
  rt::Loop* loop_;
  // The object that this points to belongs to event loop 0, which need not be the puller's loop.
  LocalCluster* local_cluster_;
  std::int64_t fetch_bytes_max_ = INT64_MAX;
  rt::Semaphore* large_turns_ = nullptr;
  std::string region_;
  Pulls pulls_;
  // The source leaders for which run_lane() is running.
  std::set<base::BrokerId> lanes_;
  std::map<base::BrokerId, Session> sessions_;
  std::shared_ptr<broker::ReplicationThrottle> rate_;
  bool changed_ = false;
  bool examining_ = false;
  bool storing_ = false;
  rt::Signal pause_{*loop_};
  std::unique_ptr<client::Cluster> source_;
  // A second client for the source, for requests that must not queue behind a fetch.
  std::unique_ptr<client::Cluster> examiner_;
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

}  // namespace moldau::linker
