// The registry of a Moldau cluster, called by ReadSchemas and ChangeSchemas as the cluster's user.
// The cluster outlives it, and its close() ends every call.
#pragma once

#include <optional>
#include <string>

#include "client/cluster.h"
#include "schema_client/registry.h"

namespace moldau::schema_client {

class ClusterRegistry final : public Registry {
 public:
  // Without a timeout, that of the cluster's calls.
  explicit ClusterRegistry(client::Cluster& cluster, std::optional<base::Duration> timeout = {})
      : Registry(cluster.loop(), timeout.value_or(cluster.options().call_timeout), cluster.token()),
        cluster_(&cluster) {}

  [[nodiscard]] std::string name() const override { return "the registry"; }
  rt::Task<Result<void>> check_ids_of(std::string topic) override;

 private:
  rt::Task<Result<Response>> call_once(const Call* call, base::Instant deadline) override;

  client::Cluster* cluster_;
};

}  // namespace moldau::schema_client
