// Shard is what a broker has on one loop: its connections, the partitions that live there, fetch
// sessions, budgets and counters. Handlers get the shard of their connection; what belongs to
// another shard is asked with rt::call on its loop. Made by Broker, one for each loop.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "server/authorizer.h"
#include "coordinator/group_host.h"
#include "replication/fetch_session.h"
#include "server/admissions.h"
#include "server/answer_budget.h"
#include "server/frame_budget.h"
#include "server/paced_log.h"
#include "replication/partition_host.h"
#include "server/quotas.h"
#include "server/request_context.h"
#include "server/request_stats.h"
#include "server/slow_requests.h"
#include "config/topic_config.h"
#include "metadata/image.h"
#include "record/compression.h"
#include "replica/replica.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "storage/log_store.h"

namespace moldau::broker {

class Broker;

struct NetworkLimits {
  std::size_t request_bytes_max = 0;  // socket.request.max.bytes
  std::size_t frame_bytes_max = 0;    // all request frames of the loop
  std::size_t answer_bytes_max = 0;   // all answers of the loop that peers have not taken
  std::size_t parked_max = 0;         // requests of the loop that may wait for what others do
  base::Duration idle_max{0};         // connections.max.idle.ms; negative: never
};

class Shard {
 public:
  Shard(Broker& broker, rt::Loop& loop);

  [[nodiscard]] rt::Loop& loop() const { return *loop_; }
  [[nodiscard]] Broker& broker() const { return *broker_; }
  [[nodiscard]] base::BrokerId node_id() const;
  [[nodiscard]] const NetworkLimits& limits() const { return limits_; }
  [[nodiscard]] FrameBudget& frame_budget() { return frame_budget_; }
  [[nodiscard]] AnswerBudget& answer_budget() { return answer_budget_; }
  // Held while an answer is made that may be very large.
  [[nodiscard]] rt::Mutex& long_answers() { return long_answers_; }
  [[nodiscard]] PartitionHost& partitions() { return partitions_; }
  [[nodiscard]] GroupHost& groups() { return groups_; }
  [[nodiscard]] FetchSessionCache& fetch_sessions() { return fetch_sessions_; }
  [[nodiscard]] record::CodecContexts& codec_contexts() { return codec_contexts_; }
  // Codec memory for one job off the loop; it comes back with the job, and some of it is kept.
  [[nodiscard]] record::CodecContexts take_work_contexts();
  void give_back_work_contexts(record::CodecContexts contexts);
  [[nodiscard]] const Authorizer& authorizer() const;
  [[nodiscard]] Quotas& quotas() { return quotas_; }
  [[nodiscard]] const Quotas& quotas() const { return quotas_; }
  [[nodiscard]] std::shared_ptr<const metadata::Image> image() const;
  [[nodiscard]] base::Duration replica_lag_time_max() const;

  // The loop's logs. Valid once storage is open.
  [[nodiscard]] storage::LogStore& log_store() const;
  [[nodiscard]] storage::LogOptions log_options(const config::TopicConfig& config) const;
  // `is_new`: the replica came to this broker since its start.
  rt::Task<storage::Result<storage::Log*>> open_log(base::TopicName topic,
                                                    base::TopicIdPartition id, bool is_new,
                                                    const config::TopicConfig& config,
                                                    storage::LogListener& listener);

  // Removes the files that topics left whose deletion a crash has cut short, and sets those aside
  // of partitions that the image does not give to this broker. Before any log is opened, once, with
  // an image that is caught up.
  rt::Task<> clear_strays();

  // Sends the request to the controller and brings the answer to the partition.
  void alter_partition(const base::TopicIdPartition& id, const replica::AlterPartition& change);
  // The controller shall know that the replica lies there.
  void tell_directory(const base::TopicIdPartition& id, const base::DirectoryId& directory);

  // Waits until the node takes one more connection of a client, and counts it until leave().
  rt::Task<Admission> admit(Arrival arrival);
  rt::Task<> leave(Arrival arrival);
  // Open connections of this loop.
  [[nodiscard]] std::size_t connections() const { return connections_; }
  [[nodiscard]] std::uint64_t connections_accepted() const { return connections_accepted_; }

  // `parks`: it may wait for what others do.
  void request_began(bool parks) {
    ++requests_running_;
    requests_parked_ += parks ? 1 : 0;
  }
  void request_ended(bool parks) {
    --requests_running_;
    requests_parked_ -= parks ? 1 : 0;
  }
  [[nodiscard]] std::size_t requests_running() const { return requests_running_; }
  [[nodiscard]] std::size_t requests_parked() const { return requests_parked_; }
  // With the request that asks: it shall not wait if it can be answered without. Joins wait all the
  // same: a connection has one at most, and a group could not settle without its members.
  [[nodiscard]] bool parks_too_many() const { return requests_parked_ > limits_.parked_max; }
  // The log shall say that a request was answered for that reason.
  void tell_parks_too_many();
  // The answer has left, or nobody wants it any more.
  void count_request(const ServedRequest& request, const PhaseTimes& phases,
                     const rt::Endpoint& peer);
  [[nodiscard]] SlowRequests& slow_requests() { return slow_requests_; }
  // Of all partitions of the loop, also of those that are gone.
  [[nodiscard]] Traffic& traffic() { return stats_.traffic; }
  [[nodiscard]] RequestStats& stats() { return stats_; }
  [[nodiscard]] const RequestStats& stats() const { return stats_; }
  // For what peers do wrong.
  [[nodiscard]] PacedLog& peer_log() { return peer_log_; }
  // For what admin requests change.
  [[nodiscard]] PacedLog& admin_log() { return admin_log_; }
  // Streams delete records all the time, which must not hide other changes.
  [[nodiscard]] PacedLog& purge_log() { return purge_log_; }

  rt::Task<> stop();

 private:
  [[nodiscard]] bool is_outdated(const storage::DataDirectory& directory,
                                 const base::TopicPartition& name,
                                 const metadata::Topic& topic) const;
  rt::Task<> send_alter_partition(base::TopicIdPartition id, replica::AlterPartition change);

  Broker* broker_;
  rt::Loop* loop_;
  NetworkLimits limits_;
  FrameBudget frame_budget_;
  AnswerBudget answer_budget_;
  rt::Mutex long_answers_;
  FetchSessionCache fetch_sessions_;
  record::CodecContexts codec_contexts_;
  std::vector<record::CodecContexts> work_contexts_;  // of jobs that ended
  RequestStats stats_;
  PacedLog peer_log_;
  PacedLog admin_log_;
  PacedLog purge_log_;
  PacedLog parked_log_;
  SlowRequests slow_requests_;
  std::size_t requests_running_ = 0;
  std::size_t requests_parked_ = 0;  // of these
  std::size_t connections_ = 0;
  std::uint64_t connections_accepted_ = 0;
  Quotas quotas_;
  PartitionHost partitions_;
  GroupHost groups_;
  rt::Scope background_;  // last: its frames use the members above
};

}  // namespace moldau::broker
