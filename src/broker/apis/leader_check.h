// LeaderCheck proves, without a clock, that no clean election had given a partition to another
// broker when the check began. A read that must see every acknowledged write waits for it.
//
// Only a leader adds replicas to the ISR. So the first broker that leads after this one is in this
// leader's maximal ISR, or is an eligible replica, and it knows a later leader epoch. The check
// asks each of those followers. When one does not confirm in time, or eligible replicas may exist,
// the controller commits a record instead, and the metadata up to that record decides.
//
// Checks share requests: each witness has one round in flight and one that gathers. One loop.
#pragma once

#include <map>
#include <memory>

#include "base/ids.h"
#include "base/time.h"
#include "rt/task.h"

namespace moldau::broker {

class ApiContext;
class Partition;

class LeaderCheck {
 public:
  explicit LeaderCheck(ApiContext& shard) : shard_(&shard) {}

  // True only if the partition leads before and after the call, in one leader epoch. The caller
  // holds a Partition::Use.
  [[nodiscard]] rt::Task<bool> confirm(Partition* partition);

 private:
  struct Round;

  rt::Task<bool> followers_confirm(Partition* partition);
  rt::Task<bool> controller_confirms(base::TopicIdPartition id, base::LeaderEpoch epoch);
  // A round whose request has not left yet.
  [[nodiscard]] std::shared_ptr<Round> next_round(base::BrokerId witness, base::Duration timeout);
  rt::Task<> run_rounds(base::BrokerId witness);
  rt::Task<> ask_follower(base::BrokerId follower, Round* round);
  rt::Task<> ask_for_commit(Round* round);

  ApiContext* shard_;
  // A witness has an entry, which may be null, while run_rounds() runs for it.
  std::map<base::BrokerId, std::shared_ptr<Round>> gathering_;
};

}  // namespace moldau::broker
