// QuorumCheck asks the other controllers for their cluster id and voters: once before the node
// writes anything, and again whenever the node has no leader. It applies the rules of
// quorum_rules.h to the responses, and logs which nodes this node waits for. It sends
// DescribeCluster and DescribeConfigs, which Kafka's controllers serve too. It lives on the
// RaftDriver's loop.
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
  // `config` and `raft` must outlive this object.
  QuorumCheck(rt::Loop& loop, const config::BrokerConfig& config, const RaftDriver& raft,
              std::string cluster_id, base::DirectoryId directory,
              client::ChannelSecurity security);

  // Runs the first check, and returns why the node must not start. Call it before
  // RaftDriver::start(), and before the controller listeners serve requests.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> before_start(rt::StopToken token);
  // Repeats the check whenever the node has no leader, until `token` is stopped. Call it after
  // before_start().
  [[nodiscard]] rt::Task<> watch(rt::StopToken token);

  // Returns why the node must stop, or nullopt. It is set only before the node first meets a
  // leader: a node that has been part of its cluster waits for that cluster, whatever else responds
  // at those addresses.
  [[nodiscard]] const std::optional<std::string>& failed() const { return failed_; }
  // Returns true if before_start() found the fault in this node itself. A fault that other nodes
  // report may be temporary, as with a stale host name.
  [[nodiscard]] bool failed_permanently() const { return failed_permanently_; }
  // Returns a text that names the nodes which this node waits for. It is empty while the node has a
  // leader.
  [[nodiscard]] const std::string& waiting() const { return waiting_; }

 private:
  [[nodiscard]] LocalQuorumState standing() const;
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
