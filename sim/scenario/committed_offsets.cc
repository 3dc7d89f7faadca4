#include "sim/scenario/committed_offsets.h"

#include <string>

#include "client/group_admin.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {
namespace {

constexpr std::int64_t kStep = 3;

base::GroupId group_of(std::size_t index) {
  return base::GroupId("commits" + std::to_string(index));
}

}  // namespace

void CommittedOffsets::commit_all() {
  run_task(node_->simulation(), node_->loop(0), commit(), kPatience);
}

void CommittedOffsets::check_all() {
  run_task(node_->simulation(), node_->loop(0), check(), kPatience);
}

rt::Task<> CommittedOffsets::commit() {
  client::Cluster cluster(node_->loop(0), patient_client(node_->simulation(), "committer"));
  client::GroupAdmin admin(cluster);
  const base::TopicPartition partition{base::TopicName("kept"), base::PartitionIndex(0)};
  for (std::size_t i = 0; i < kGroups; ++i) {
    const base::Offset next = last_[i] + kStep;
    const auto done =
        co_await admin.commit(group_of(i), {{.partition = partition, .offset = next}});
    if (done) {
      last_[i] = next;
    } else {
      problems_->add(group_of(i).value() + " cannot commit: " + done.error().message);
    }
  }
  co_await cluster.close();
}

rt::Task<> CommittedOffsets::check() {
  client::Cluster cluster(node_->loop(0), patient_client(node_->simulation(), "committer"));
  client::GroupAdmin admin(cluster);
  for (std::size_t i = 0; i < kGroups; ++i) {
    const auto told = co_await admin.committed(group_of(i));
    if (!told) {
      problems_->add(group_of(i).value() + " learns no offsets: " + told.error().message);
      continue;
    }
    const base::Offset offset = told->empty() ? base::kNoOffset : told->front().offset;
    if (lost_ ? offset > last_[i] : offset != last_[i]) {
      problems_->add(group_of(i).value() + " committed offset " + std::to_string(last_[i].value()) +
                     ", and the node says " + std::to_string(offset.value()));
    }
    last_[i] = offset;
  }
  lost_ = false;
  co_await cluster.close();
}

}  // namespace moldau::sim
