// Puller copies the partitions that one loop leads from the source of one link: one fetch at a time
// from each of the source's leaders, appended here without being unpacked. A mirror goes on at the
// end of its log, and a merged topic at its checkpoint, so a new leader needs nothing of the old
// one. Whenever it resumes, the source has to show what was last copied (links/continuity.h). One
// loop; stop() is awaited before its end.
#pragma once

#include <set>

#include "linker/pull.h"
#include "links/pull_session.h"
#include "replication/throttle.h"
#include "wire/fetch_request.h"

namespace moldau::linker {

class Home;

class Puller {
 public:
  // A link without settings is the own cluster.
  Puller(broker::ReplicaManager& replicas, Home& home, OwnCluster& own, links::LinkSpec link,
         PullKind kind, std::string region);

  // The link has the same connection() as before.
  void follow(links::LinkSpec link, std::vector<PullTarget> targets);
  // Of each fetch, where the memory is short of the usual size. A first batch comes in any case,
  // so a response that is larger all the same needs one of `turns`.
  void limit_fetches(std::int64_t bytes, rt::Semaphore& turns) {
    fetch_bytes_max_ = bytes;
    large_turns_ = &turns;
  }
  // Null: no limit.
  void limit_rate(std::shared_ptr<broker::ReplicationThrottle> rate) { rate_ = std::move(rate); }
  // Nothing when it does not pull that partition.
  [[nodiscard]] std::optional<links::PullReport> report(const broker::Partition& partition);
  rt::Task<> stop();

 private:
  // It outlives its lane, so that a partition that keeps trying leaves no sessions behind.
  struct Session {
    links::PullSession state;
    std::weak_ptr<client::Channel> channel;
    base::Instant next_look;                      // at the partitions without news
    base::Instant disowned_since = base::kNever;  // the first NOT_LEADER_OR_FOLLOWER on the channel
  };

  // puller.cc
  rt::Task<> run();
  rt::Task<> connect();
  rt::Task<Pulled<>> prepare(PullRef pull);
  rt::Task<> find_leaders();
  void join_lane(Pull& pull, base::BrokerId leader);
  rt::Task<> take(PullRef pull, FetchedData data);
  void take_error(Pull& pull, wire::ErrorCode error);
  // False when the partition's replicas are too far behind.
  rt::Task<bool> wait_for_room(PullRef pull);
  rt::Task<> store_notes();
  // False after a setback, for which it has taken the partition out of its lane.
  bool goes_on(Pull& pull, Pulled<> outcome);
  void retry(Pull& pull, std::string problem = {});
  void halt(Pull& pull, std::string problem);
  void stop_at(Pull& pull, const links::Stop& stop);

  // puller_proof.cc
  // Before each fetch. It sends nothing once the partitions are proved. Yields the problem, if any.
  rt::Task<std::string> ask_pasts(client::Channel* channel, const std::vector<PullRef>* pulls);
  // False when it must not go on yet. Else only new batches are left.
  [[nodiscard]] bool take_proof(Pull& pull, links::Batches& batches);
  void doubt(Pull& pull, std::optional<record::BatchHeader> batch);
  rt::Task<> examine();
  rt::Task<bool> settle(PullRef pull);

  // puller_fetch.cc
  rt::Task<> run_lane(base::BrokerId leader);
  [[nodiscard]] wire::FetchRequest request_for(const std::vector<PullRef>& pulls,
                                               const client::Channel& channel,
                                               std::int16_t version) const;
  rt::Task<> fetch(base::BrokerId leader, std::vector<PullRef> pulls);
  rt::Task<> take_all(Session* session, std::vector<PullRef> pulls, wire::FetchResponse response);

  PullContext context_;
  rt::Loop* loop_;
  Home* home_;  // of loop 0
  std::int64_t fetch_bytes_max_ = INT64_MAX;
  rt::Semaphore* large_turns_ = nullptr;
  std::string region_;
  Pulls pulls_;
  std::set<base::BrokerId> lanes_;  // the source's leaders that have a task
  std::map<base::BrokerId, Session> sessions_;
  std::shared_ptr<broker::ReplicationThrottle> rate_;
  bool changed_ = false;
  bool examining_ = false;
  bool storing_ = false;
  rt::Signal pause_{*loop_};
  std::unique_ptr<client::Cluster> source_;
  // The source again, for requests that shall not wait behind a fetch.
  std::unique_ptr<client::Cluster> examiner_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::linker
