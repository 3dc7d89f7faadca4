// AlterReplicaLogDirs: moves replicas of this node to other data directories, each on its own loop.
// The answer says that a move has begun; DescribeLogDirs shows how far it is. Order of checks as in
// ReplicaManager.scala (4.4).
#include <algorithm>
#include <map>
#include <string>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "controller_server/admin_changes.h"
#include "replication/route.h"
#include "rt/call_all.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

using wire::ErrorCode;
using WantedPaths = std::map<base::TopicPartition, std::string>;  // the path that was named last

struct BegunMove {
  ErrorCode error = ErrorCode::kNone;
  bool moves = false;  // it does not lie there yet
};

WantedPaths wanted_paths_of(const wire::AlterReplicaLogDirsRequest& request) {
  WantedPaths wanted;
  for (const auto& directory : request.dirs) {
    for (const auto& topic : directory.topics) {
      for (const auto index : topic.partitions) wanted[{topic.name, index}] = directory.path;
    }
  }
  return wanted;
}

bool fits_a_directory_name(const base::TopicPartition& partition) {
  const base::Uuid unique;
  return storage::parse_directory_name(
             storage::suffixed_directory_name(partition, unique, "-future"))
             ->partition == partition;
}

bool all_work(const BrokerServices& broker) {
  return std::ranges::all_of(broker.config().log.dirs, [&](const std::string& path) {
    return broker.storage().working_directory(path) != nullptr;
  });
}

using DirectoryWishes = std::map<base::TopicPartition, const storage::DataDirectory*>;

rt::Task<bool> wish_here(ApiContext* shard, DirectoryWishes wishes) {
  for (const auto& [name, to] : wishes) shard->replicas().wish_directory(name, *to);
  co_return true;
}

// The loop of a partition follows from its topic's id, which is not drawn yet.
rt::Task<> wish_everywhere(ApiContext* shard, DirectoryWishes wishes) {
  rt::CallAll<bool> calls(shard->loop());
  for (std::size_t i = 0; i < shard->broker().shard_count(); ++i) {
    ApiContext& other = shard->broker().shard(i);
    calls.add(other.loop(), wish_here(&other, wishes));
  }
  static_cast<void>(co_await calls);
}

rt::Task<BegunMove> move_here(ApiContext& shard, base::TopicIdPartition id, base::TopicName topic,
                              storage::DataDirectory& to) {
  Partition* partition = shard.partitions().find(id);
  if (partition == nullptr) {
    shard.replicas().wish_directory({std::move(topic), id.partition}, to);
    co_return BegunMove{.error = ErrorCode::kReplicaNotAvailable};
  }
  const Partition::Use use(*partition);
  co_await partition->wait_open();
  storage::Log* log = partition->log();
  const bool offline = log == nullptr || (log->failure() != nullptr && log->failure()->offline);
  if (offline) co_return BegunMove{.error = ErrorCode::kKafkaStorageError};
  const bool moves = log->directory_id() != to.id();
  // Where the log lies if not in one that works, nobody could tell after a restart.
  if (moves && !all_work(shard.broker()))
    co_return BegunMove{.error = ErrorCode::kKafkaStorageError};
  shard.log_store().move(*log, to);
  co_return BegunMove{.moves = moves};
}

}  // namespace

rt::Task<wire::AlterReplicaLogDirsResponse> handle_alter_replica_log_dirs(
    ApiContext& shard, RequestContext context, wire::AlterReplicaLogDirsRequest request) {
  const bool allowed = shard.authorizer().authorize(context, Operation::kAlter,
                                                    ResourceType::kCluster, kClusterResource);
  const BrokerServices& broker = shard.broker();
  const auto& paths = broker.config().log.dirs;
  const ImagePtr image = shard.image();
  const WantedPaths wanted = wanted_paths_of(request);
  rt::CallAll<BegunMove> calls(shard.loop());
  std::map<base::TopicPartition, ErrorCode> refused;
  DirectoryWishes wishes;
  for (const auto& [name, path] : wanted) {
    const metadata::Topic* topic = image->topic(name.topic.view());
    // Clients know a directory by its absolute path; the setting's own text names it too.
    const auto entry = std::ranges::find_if(paths, [&](const std::string& dir) {
      return dir == path || broker.config().log.absolute_path(dir) == path;
    });
    storage::DataDirectory* to =
        entry == paths.end() ? nullptr : broker.storage().working_directory(*entry);
    if (!allowed) {
      refused[name] = ErrorCode::kClusterAuthorizationFailed;
    } else if (!fits_a_directory_name(name)) {
      refused[name] = ErrorCode::kInvalidTopicException;
    } else if (entry == paths.end()) {
      refused[name] = ErrorCode::kLogDirNotFound;
    } else if (to == nullptr) {
      refused[name] = ErrorCode::kKafkaStorageError;
    } else if (to->cordoned()) {
      refused[name] = ErrorCode::kInvalidReplicaAssignment;
    } else if (topic == nullptr) {
      refused[name] = ErrorCode::kUnknownTopicOrPartition;
      wishes[name] = to;
    } else {
      const base::TopicIdPartition id{.topic_id = topic->id, .partition = name.partition};
      ApiContext& holder = broker.shard(loop_of(id, broker.shard_count()));
      calls.add(holder.loop(), move_here(holder, id, name.topic, *to));
    }
  }
  const auto begun = co_await calls;
  if (!wishes.empty()) co_await wish_everywhere(&shard, std::move(wishes));
  auto next = begun.begin();
  AdminChanges changes;
  wire::AlterReplicaLogDirsResponse response;
  for (const auto& [name, path] : wanted) {
    auto& answer = wire::entry_of_topic(response.results, name.topic).partitions.emplace_back();
    answer.partition_index = name.partition;
    if (const auto at = refused.find(name); at != refused.end()) {
      answer.error_code = at->second;
      continue;
    }
    answer.error_code = next->error;
    if (next->moves) changes.add("began to move " + name.to_string() + " to " + path);
    ++next;
  }
  tell(shard.admin_log(), context, changes);
  co_return response;
}

}  // namespace moldau::broker
