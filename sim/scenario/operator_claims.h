// Whether what a link command has claimed is true. Each function yields the first claim that is
// not, or nothing. Outside the seam: no clock, no chance.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/link_promotion.h"
#include "sim/scenario/operator_model.h"

namespace moldau::sim {

// What the operator has done with the group's offsets.
struct GroupMemory {
  std::map<GroupSpot, base::Instant> committed_at;
  std::map<TopicAt, base::Instant> carried_at;  // by the topic's last promotion there
  std::set<GroupSpot> committed_in_mirror;      // since the topic was last promoted there
  std::set<TopicAt> in_transaction;             // at some time
  std::set<std::size_t> members;                // the regions in which it has one
};

// The circumstances of one command.
struct CommandScene {
  const OperatorModel* model = nullptr;  // as before the command
  const GroupMemory* group = nullptr;
  LinkRoute route;
  TopicSet topics;  // empty: the whole link
  RegionsView before;
  RegionsView at_end;  // without logs, and without the regions that were down
  RegionsView after;   // when all nodes were back
  std::string raced;   // the topic to which a producer wrote at the source meanwhile
  std::vector<SentRecord> racing;
  base::Instant began;
  bool settled = false;    // no earlier command was still at work
  bool cut_off = false;    // some regions, at some time during the command
  bool impatient = false;  // the command waits for nothing, as after Ctrl-C
  bool crashed = false;    // some node
  bool accepts_loss = false;
};

// Of any command: it deletes no record, takes no protection, and moves no other topic's writer.
[[nodiscard]] std::string judge_kept(const CommandScene& scene);
// Of a command that was refused, or that only looks.
[[nodiscard]] std::string judge_no_change(const CommandScene& scene);
[[nodiscard]] std::string judge_switchover(
    const CommandScene& scene, const client::ClientResult<client::SwitchoverClaims>& claims);
[[nodiscard]] std::string judge_look(const CommandScene& scene, const client::SwitchoverLook& look);
[[nodiscard]] std::string judge_cancel(const CommandScene& scene,
                                       const client::CancelClaims& claims);
[[nodiscard]] std::string judge_failover(const CommandScene& scene,
                                         const client::FailoverClaims& claims);
// Of regions at rest.
[[nodiscard]] std::string judge_verdict(const CommandScene& scene, const std::string& topic,
                                        bool equal);

[[nodiscard]] bool is_refusal(const client::ClientError& error);

}  // namespace moldau::sim
