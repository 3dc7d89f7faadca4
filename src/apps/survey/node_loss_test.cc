#include "survey/node_loss.h"

#include <gtest/gtest.h>

namespace moldau::survey {
namespace {

std::vector<base::BrokerId> first_ids(int count) {
  std::vector<base::BrokerId> ids;
  for (int id = 1; id <= count; ++id) ids.emplace_back(id);
  return ids;
}

struct LossCase {
  int replicas = 3;
  int in_sync = 3;
  std::size_t min_isr = 2;  // 0: not known
  int voters = 3;
  int late_voters = 0;
  std::string risks;
};

TEST(NodeLoss, NamesWhatOneMoreFailureWouldStop) {
  const LossCase cases[] = {
      {},
      {.min_isr = 0, .voters = 0},
      {.replicas = 4, .voters = 5, .late_voters = 1},
      {.replicas = 1, .in_sync = 1, .risks = "1 topic with one replica: t"},
      {.replicas = 2,
       .in_sync = 2,
       .risks = "1 topic with two replicas, and acks=all needs both: t"},
      {.min_isr = 3, .risks = "1 topic where acks=all needs every replica: t"},
      {.in_sync = 2, .risks = "1 topic with no in-sync replica to spare: t"},
      {.in_sync = 1, .min_isr = 0, .risks = "1 topic with no in-sync replica to spare: t"},
      {.min_isr = 1,
       .risks = "1 topic with min.insync.replicas=1, where acks=all may mean one copy: t"},
      {.voters = 1, .risks = "the quorum has only 1 voter"},
      {.voters = 2, .risks = "the quorum has only 2 voters"},
      {.voters = 4, .late_voters = 1, .risks = "3 of 4 voters keep up, and the quorum needs 3"},
  };
  for (const LossCase& one : cases) {
    ClusterFacts cluster;
    for (const base::BrokerId id : first_ids(4)) cluster.brokers.push_back({.id = id});
    client::TopicInfo& topic = cluster.topics.emplace_back();
    topic.name = base::TopicName("t");
    topic.partitions.push_back({.replicas = first_ids(4), .isr = first_ids(4)});
    topic.partitions.push_back(
        {.replicas = first_ids(one.replicas), .isr = first_ids(one.in_sync)});
    MinIsrs min_isrs;
    if (one.min_isr > 0) min_isrs[topic.name].value = one.min_isr;
    std::vector<VoterFacts> voters;
    for (const base::BrokerId id : first_ids(one.voters)) {
      voters.push_back(
          {.id = id, .behind = std::chrono::minutes(id.value() <= one.late_voters ? 1 : 0)});
    }
    std::string risks;
    for (const NodeLossRisk& risk : judge_node_loss(cluster, min_isrs, voters).risks)
      risks += risk.what;
    EXPECT_EQ(risks, one.risks);
  }
}

}  // namespace
}  // namespace moldau::survey
