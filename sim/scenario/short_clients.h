// Clients that come, do one thing and go. Each retries what may pass, and yields any other error.
// One loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"
#include "client/cluster.h"
#include "rt/task.h"

namespace moldau::sim {

using ShortClient = rt::Task<client::ClientResult<void>>;

struct ShortLoad {
  struct Record {
    std::string key;
    std::optional<std::string> value;
    std::int32_t partition = 0;
  };

  std::string topic;
  std::vector<Record> records;
  base::Milliseconds64 age{0};  // of their timestamps
};

enum class Ending : std::uint8_t { kCommit, kAbort, kLeaveOpen };

// A response may be lost, so these two take a topic that is already there, or gone, for success.
ShortClient ensure_topic(client::Cluster* cluster, client::NewTopic topic);
ShortClient drop_topic(client::Cluster* cluster, std::string topic);

// Each under a new producer id.
ShortClient produce_once(client::Cluster* cluster, ShortLoad load);
ShortClient transact_once(client::Cluster* cluster, std::string id, ShortLoad load, Ending ending);

// The rest concern the topic's first partition. This group has no members.
ShortClient commit_once(client::Cluster* cluster, std::string group, std::string topic,
                        base::Offset offset);
// These vanish without leaving their group or closing their session.
ShortClient join_classic_once(client::Cluster* cluster, std::string group, std::string topic);
ShortClient join_consumer_once(client::Cluster* cluster, std::string group, std::string topic);
ShortClient open_session_once(client::Cluster* cluster, std::string topic);

}  // namespace moldau::sim
