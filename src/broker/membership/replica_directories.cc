#include "membership/replica_directories.h"

#include <algorithm>

#include "base/backoff.h"
#include "rt/sleep.h"
#include "wire/assign_replicas_to_dirs_request.h"
#include "wire/assign_replicas_to_dirs_response.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

// Kafka's limit.
constexpr std::size_t kReplicasInRequestMax = 2'250;
constexpr base::Duration kTellingPauseMin = 100ms;
constexpr base::Duration kTellingPauseMax = 1s;

}  // namespace

void ReplicaDirectories::tell(const base::TopicIdPartition& replica,
                              const base::DirectoryId& directory) {
  untold_.insert_or_assign(replica, directory);
  if (running_) return;
  running_ = true;
  scope_.spawn(run());
}

rt::Task<> ReplicaDirectories::run() {
  base::Backoff backoff(kTellingPauseMin, kTellingPauseMax);
  while (!untold_.empty() && !scope_.stop_requested()) {
    Directories sent;
    for (const auto& replica : untold_) {
      if (sent.size() == kReplicasInRequestMax) break;
      sent.insert(sent.end(), replica);
    }
    if (!co_await send(sent)) {
      co_await rt::sleep_for(*loop_, backoff.next(), scope_.token());
      continue;
    }
    backoff.reset();
    for (const auto& [replica, directory] : sent) {
      const auto found = untold_.find(replica);
      if (found != untold_.end() && found->second == directory) untold_.erase(found);
    }
  }
  running_ = false;
}

// Errors of single replicas say that the controller has taken them from this broker: nothing is
// left to tell.
rt::Task<bool> ReplicaDirectories::send(const Directories& replicas) {
  std::map<base::DirectoryId, std::map<base::TopicId, std::vector<base::PartitionIndex>>> sorted;
  for (const auto& [replica, directory] : replicas) {
    sorted[directory][replica.topic_id].push_back(replica.partition);
  }
  wire::AssignReplicasToDirsRequest request;
  request.broker_id = node_id_;
  request.broker_epoch = broker_epoch_();
  for (const auto& [id, topics] : sorted) {
    auto& directory = request.directories.emplace_back();
    directory.id = id;
    for (const auto& [topic_id, partitions] : topics) {
      auto& topic = directory.topics.emplace_back();
      topic.topic_id = topic_id;
      for (const auto index : partitions) topic.partitions.emplace_back().partition_index = index;
    }
  }
  const auto answer =
      co_await controller_->call<wire::AssignReplicasToDirsResponse>(std::move(request));
  co_return answer && answer->error_code == wire::ErrorCode::kNone;
}

}  // namespace moldau::broker
