#include <algorithm>

#include "controller/internal/decisions.h"
#include "metadata/replica_status.h"

namespace moldau::controller {
namespace {

using base::BrokerId;
using wire::ErrorCode;

// A replica that turns up in another directory after its own is gone has begun anew, on a replaced
// disk for instance. It has the records again once a leader has taken it into the ISR.
bool begins_empty(const View& view, const metadata::Partition& partition, BrokerId broker,
                  const base::DirectoryId& directory) {
  const base::DirectoryId recorded = partition.directory_of(broker);
  if (metadata::lies_in(recorded, directory)) return false;
  // Without ELR the last member of an ISR stays in it, even with a new disk.
  const bool isr_is_current =
      partition.has_leader() || (view.image().elr_enabled() && !partition.last_known_elr.empty());
  return metadata::is_offline(*view.image().broker(broker), partition) &&
         !(isr_is_current && partition.isr.contains(broker));
}

void assign(const View& view, BrokerId broker, const base::DirectoryId& directory,
            const metadata::Topic& topic, base::PartitionIndex index,
            const metadata::Partition& partition, std::vector<metadata::Record>& records) {
  PartitionChange change = change_of(view, topic, index, partition);
  const bool online =
      metadata::place_of(*view.image().broker(broker), directory) == metadata::Place::kOnline;
  bool withheld = false;
  if (begins_empty(view, partition, broker, directory)) {
    change.unclean_shutdown({broker});
    // With its old directory on record only an operator elects it. The broker tells again when
    // the partition changes. A withdrawal would hide the loss, for a replica may return from one.
    const bool hides_loss = !partition.has_leader() && directory != base::kDirectoryLost;
    withheld = partition.replicas.size() > 1 && (online || hides_loss);
  }
  if (!withheld) change.directory(broker, directory);
  if (view.unclean_election(topic)) change.election(Election::kUnclean);
  if (!online) {
    std::vector<BrokerId> isr;
    for (const BrokerId member : partition.isr) {
      if (member != broker) isr.push_back(member);
    }
    change.isr(std::move(isr));
  }
  if (auto record = change.build()) records.push_back(view.record(std::move(*record)));
}

ErrorCode assign_one(const View& view, BrokerId broker, const base::DirectoryId& directory,
                     const metadata::Topic* topic, base::PartitionIndex index,
                     std::vector<metadata::Record>& records) {
  if (topic == nullptr) return ErrorCode::kUnknownTopicId;
  const metadata::Partition* partition = topic->partitions.find(index);
  if (partition == nullptr) return ErrorCode::kUnknownTopicOrPartition;
  if (!partition->replicas.contains(broker)) return ErrorCode::kNotLeaderOrFollower;
  assign(view, broker, directory, *topic, index, *partition, records);
  return ErrorCode::kNone;
}

}  // namespace

Decision<wire::AssignReplicasToDirsResponse> assign_replicas_to_dirs(
    const View& view, const wire::AssignReplicasToDirsRequest& request) {
  Decision<wire::AssignReplicasToDirsResponse> decision;
  if (!view.version().directory_assignment()) {
    decision.response.error_code = ErrorCode::kUnsupportedVersion;
    return decision;
  }
  decision.response.error_code =
      view.check_broker_epoch(request.broker_id, request.broker_epoch).code;
  if (decision.response.error_code != ErrorCode::kNone) return decision;
  for (const auto& of_directory : request.directories) {
    auto& directory = decision.response.directories.emplace_back();
    directory.id = of_directory.id;
    for (const auto& of_topic : of_directory.topics) {
      auto& topic = directory.topics.emplace_back();
      topic.topic_id = of_topic.topic_id;
      const metadata::Topic* known = view.image().topic(of_topic.topic_id);
      for (const auto& wanted : of_topic.partitions) {
        auto& partition = topic.partitions.emplace_back();
        partition.partition_index = wanted.partition_index;
        partition.error_code = assign_one(view, request.broker_id, of_directory.id, known,
                                          wanted.partition_index, decision.records);
      }
    }
  }
  return decision;
}

}  // namespace moldau::controller
