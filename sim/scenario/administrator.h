// Administrator changes topics of a few names of its own in storms: it creates those that are not
// there, several at once, and deletes, enlarges, sets or fills those that are. After each change it
// asks the cluster, and the ledger judges the answer. Coroutines of one loop of a machine that
// never crashes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "client/cluster.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/servers.h"
#include "sim/scenario/topic_ledger.h"

namespace moldau::sim {

struct AdministratorOptions {
  const Servers* servers = nullptr;
  std::string name;
  std::uint64_t topics = 4;    // names
  std::uint64_t changes = 60;  // after which it is done
};

class Administrator {
 public:
  Administrator(rt::Loop& loop, AdministratorOptions options, base::Rng rng, Problems& problems);

  // Changes topics until it has done enough.
  rt::Task<> work();
  [[nodiscard]] bool done() const { return done_; }
  // Acknowledged ones.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  // Asks for all there is to know of its topics.
  rt::Task<> verify();
  [[nodiscard]] std::vector<base::TopicName> topics();

 private:
  using Names = std::vector<base::TopicName>;

  rt::Task<> create(client::Cluster& cluster, Names names);
  rt::Task<> remove(client::Cluster& cluster, Names names);
  rt::Task<> enlarge(client::Cluster& cluster, base::TopicName name);
  rt::Task<> set(client::Cluster& cluster, base::TopicName name);
  rt::Task<> fill(client::Cluster& cluster, base::TopicName name);

  rt::Task<> look(client::Cluster& cluster, base::TopicName name);
  rt::Task<> look_at_setting(client::Cluster& cluster, base::TopicName name);
  rt::Task<> read(client::Cluster& cluster, base::TopicName name);

  [[nodiscard]] client::ClusterOptions client_options() const;
  // Whether to ask again; else the error is a problem.
  [[nodiscard]] bool goes_on(const std::string& what, const client::ClientError& error);
  [[nodiscard]] std::string next_setting();

  rt::Loop* loop_;
  AdministratorOptions options_;
  base::Rng rng_;
  Problems* problems_;
  TopicLedger ledger_;
  Names names_;
  std::uint64_t settings_ = 0;
  std::uint64_t records_ = 0;
  std::uint64_t changes_ = 0;
  bool done_ = false;
};

}  // namespace moldau::sim
