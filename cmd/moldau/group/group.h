// What the subcommands of `moldau group` share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/group_admin.h"
#include "cmd/moldau/common/client_options.h"

namespace moldau::cmd {

struct GroupOptions {
  ClientOptions client;
  std::vector<std::string> names;
  std::string state;                // list
  std::vector<std::string> topics;  // reset, delete: TOPIC or TOPIC:0,2
  std::string to;
  std::optional<std::int64_t> shift;
  std::optional<std::int64_t> ago_seconds;
  std::string file;
  bool execute = false;
  bool share = false;             // reset
  double interval_seconds = 0.5;  // watch
};

// TOPIC or TOPIC:0,2, as --topic takes it; without partitions nothing, which stands for all.
[[nodiscard]] client::ClientResult<std::vector<base::TopicPartition>> parse_partitions(
    const std::string& text);

// Of a table's column.
[[nodiscard]] inline std::string offset_head(client::OffsetKind kind) {
  return kind == client::OffsetKind::kShareStart ? ">START" : ">COMMITTED";
}

rt::Task<int> reset_group(client::Cluster& cluster, const GroupOptions& options);
rt::Task<int> watch_group(client::Cluster& cluster, const GroupOptions& options,
                          rt::StopToken interrupted);
rt::Task<int> export_group(client::Cluster& cluster, const GroupOptions& options);
rt::Task<int> delete_groups(client::Cluster& cluster, const GroupOptions& options);

}  // namespace moldau::cmd
