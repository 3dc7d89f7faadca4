// QuorumCheck asks the other controllers who they are: once before the node writes anything, and
// again whenever the node is without a leader. It applies the rules of quorum_rules.h to what they
// say, and logs whom the node waits for. It asks by DescribeCluster and DescribeConfigs, which
// Kafka's controllers serve too. Lives on the driver's loop.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "client/channel.h"
#include "config/broker_config.h"
#include "quorum/quorum_rules.h"
#include "quorum/raft_driver.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

class QuorumCheck {
 public:
  // Settings and driver outlive it.
  QuorumCheck(rt::Loop& loop, const config::BrokerConfig& config, const RaftDriver& raft,
              std::string cluster_id, base::DirectoryId directory,
              client::ChannelSecurity security);

  // Before RaftDriver::start(), and before the controller listeners serve.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> before_start(rt::StopToken token);
  // After it, until the token stops.
  [[nodiscard]] rt::Task<> watch(rt::StopToken token);

  // Why the node must stop. Only before it first met a leader: a node that has been part of its
  // cluster waits for it, whatever else turns up at those addresses.
  [[nodiscard]] const std::optional<std::string>& failed() const { return failed_; }
  // before_start() found the fault in this node. What other nodes report may pass, as a stale name
  // does.
  [[nodiscard]] bool failed_permanently() const { return failed_permanently_; }
  // Whom the node waits for; empty while it has a leader.
  [[nodiscard]] const std::string& waiting() const { return waiting_; }

 private:
  [[nodiscard]] QuorumStanding standing() const;
  [[nodiscard]] std::vector<PeerReport> whom_to_ask() const;
  rt::Task<std::vector<PeerReport>> ask_all(rt::StopToken token);
  rt::Task<> ask(PeerReport* report, rt::StopToken token);
  rt::Task<std::optional<std::string>> duplicate_id(std::vector<PeerReport> peers,
                                                    rt::StopToken token);

  rt::Loop* loop_;
  const config::BrokerConfig* config_;
  const RaftDriver* raft_;
  std::string cluster_id_;
  base::DirectoryId directory_;
  client::ChannelSecurity security_;
  std::vector<NamedNode> named_;
  std::optional<std::string> failed_;
  bool failed_permanently_ = false;
  std::string waiting_;
};

}  // namespace moldau::broker
