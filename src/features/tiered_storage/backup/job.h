// Job is one run of a `moldau tier` command on this broker. It holds the caller, the request, the
// progress and the findings. Loop 0.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "apis/broker_services.h"
#include "backup/backup_folder.h"
#include "backup/backup_writer.h"
#include "rt/scope.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "server/request_context.h"
#include "tiering/archive.h"
#include "wire/manage_tier_request.h"
#include "wire/manage_tier_response.h"
#include "wire/tier_commands.h"

namespace moldau::backup {

namespace word = wire::tier_word;

// The most findings of each kind that a job lists. One further finding counts the rest.
inline constexpr std::size_t kFindingsMax = 1'000;
// The most calls that one job has in flight to the store.
inline constexpr std::size_t kStoreCallsAtOnce = 16;

class Job {
 public:
  Job(broker::BrokerServices& node, broker::RequestContext caller, wire::ManageTierRequest request);

  [[nodiscard]] broker::BrokerServices* node() const { return node_; }
  [[nodiscard]] rt::Loop& loop() const { return node_->loop0(); }
  [[nodiscard]] objects::Store* store() const;
  [[nodiscard]] const broker::RequestContext& caller() const { return caller_; }
  [[nodiscard]] const wire::ManageTierRequest& request() const { return request_; }
  [[nodiscard]] wire::ManageTierResponse& result() { return result_; }
  // Returns whether the job covers the topic. A request that names no topic covers all.
  [[nodiscard]] bool is_about(const base::TopicName& topic) const;

  // Returns how long the job waits without any progress.
  [[nodiscard]] base::Duration patience() const;
  [[nodiscard]] objects::Limit limit();
  [[nodiscard]] BackupFolder backup_folder(std::string_view cluster_id);
  [[nodiscard]] tiering::Archive archive(std::string prefix);
  // Fails unless this cluster owns its store, and may delete records there. A cluster suspends its
  // deletions if it may run on copies of another cluster's disks.
  rt::Task<Outcome<void>> check_may_delete();
  rt::Task<objects::Result<tiering::Stored>> load(std::string cluster_id,
                                                  base::TopicIdPartition id);
  // Lists the objects and folders that lie directly in this folder.
  rt::Task<Outcome<objects::Page>> list(std::string folder);
  // Returns the cluster's topics whose deletion is recorded in the store, by an object
  // CLUSTER/deleted/TOPIC-ID.
  rt::Task<Outcome<std::set<base::TopicId>>> deleted_topics(std::string cluster_id);
  // Returns the semaphore of which each object being copied or read takes one unit.
  [[nodiscard]] rt::Semaphore& transfers() { return transfers_; }
  void stop() { stop_.request_stop(); }
  [[nodiscard]] bool stopped() const { return stop_.stop_requested(); }
  // Sleeps between two polls. Returns false if the job is stopped or the deadline has passed.
  rt::Task<bool> pause(base::Instant deadline,
                       base::Duration time = std::chrono::milliseconds(100));

  void begin_phase(std::string name, std::size_t steps = 0);
  void step(std::size_t count = 1) { result_.steps_done += static_cast<std::int64_t>(count); }
  void count(std::string_view name, std::size_t more = 1);
  // remark() and alarm() add a finding. Only alarm() makes the command fail.
  void remark(std::string_view kind, std::string subject, std::string text);
  void alarm(std::string_view kind, std::string subject, std::string text);
  void add(wire::ManageTierResponse::Finding finding);
  void audit(std::string change);
  void finish(Outcome<void> outcome);

 private:
  struct Tally {
    std::size_t count = 0;
    bool unsafe_left_out = false;
  };

  broker::BrokerServices* node_;
  // A copy of the caller's listener, since the job outlives the request.
  broker::ListenerInfo listener_;
  broker::RequestContext caller_;
  wire::ManageTierRequest request_;
  wire::ManageTierResponse result_;
  // The number of findings of each kind.
  std::map<std::string, Tally> tallies_;
  rt::Semaphore transfers_;
  rt::StopSource stop_;
};

// Returns a partition's name, such as "orders-3".
[[nodiscard]] std::string partition_text(const base::TopicName& topic, std::size_t index);
[[nodiscard]] wire::ManageTierResponse::Backup summary_of(const wire::TierBackup& backup,
                                                          std::int32_t life, base::Timestamp now);

template <class Owner>
using IndexedWork = rt::Task<> (Owner::*)(std::size_t);

template <class Owner>
rt::Task<> work_on_next(Job* job, std::size_t* next, std::size_t count, Owner* owner,
                        IndexedWork<Owner> work) {
  while (*next < count && !job->stopped()) co_await (owner->*work)((*next)++);
}

// Runs work(0) to work(count - 1), `at_once` of them at a time, until the job is stopped.
template <class Owner>
rt::Task<> for_each_index(Job* job, std::size_t count, std::size_t at_once, Owner* owner,
                          IndexedWork<Owner> work) {
  std::size_t next = 0;
  rt::Scope workers(job->loop());
  for (std::size_t i = 0; i < std::min(count, at_once); ++i) {
    workers.spawn(work_on_next(job, &next, count, owner, work));
  }
  co_await workers.join();
}

// These functions run the commands. An error ends a command without a result.
rt::Task<Outcome<void>> report_status(Job* job);
rt::Task<Outcome<void>> list_clusters(Job* job);
rt::Task<Outcome<void>> check_objects(Job* job);
rt::Task<Outcome<void>> sync_cluster(Job* job, BackupWriter* writer);
rt::Task<Outcome<void>> restore_cluster(Job* job, BackupWriter* writer);
rt::Task<Outcome<void>> prepare_fork(Job* job);
rt::Task<Outcome<void>> remove_objects(Job* job);
rt::Task<Outcome<void>> give_up_range(Job* job);

}  // namespace moldau::backup
