// Resolves the host names of the other nodes before they are needed. Followers do not talk to each
// other, so they would first look up each other's addresses in an election, when the name server
// may be down and the last known addresses wrong. One loop.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "rt/loop.h"
#include "rt/name_cache.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

struct PeerHosts {
  std::set<std::string> voters;
  std::set<std::string> brokers;
  bool of_controller = false;
};

// Runs until the token stops. Each second it resolves the name of one voter (three on a controller)
// and of one other broker. The names take turns, so a node's lookups do not grow with the cluster.
[[nodiscard]] rt::Task<> keep_names_fresh(rt::Loop* loop, rt::NameCache* names,
                                          std::function<PeerHosts()> hosts, rt::StopToken token);

}  // namespace moldau::broker
