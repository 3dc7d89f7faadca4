// The store's part in the fork of a tiered topic. The client creates the topic afterwards.

#include "backup/adopt.h"
#include "backup/copies.h"
#include "backup/job.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "security/fork_ticket.h"
#include "tier/names.h"

namespace moldau::backup {
namespace {

struct ForkCopy {
  rt::Task<> copy_nth(std::size_t index);

  Job* job = nullptr;
  const wire::ManageTierRequest::Fork* fork = nullptr;
  Outcome<void> outcome;
};

rt::Task<> ForkCopy::copy_nth(std::size_t index) {
  if (!outcome) co_return;
  const std::string& cluster = job->node()->cluster_id();
  const base::PartitionIndex partition(static_cast<std::int32_t>(index));
  const base::TopicId id = security::fork_topic_id(fork->secret, fork->name);
  const auto manifest =
      co_await adopt(job, {.from = tier::partition_prefix(cluster, {fork->source_id, partition}),
                           .to = tier::partition_prefix(cluster, {id, partition}),
                           .topic = fork->name,
                           .partitions = static_cast<std::int32_t>(fork->ends.size()),
                           .start = fork->starts[index],
                           .end = fork->ends[index]});
  if (!manifest) {
    outcome = std::unexpected("partition " + std::to_string(index) + ": " + manifest.error());
    co_return;
  }
  job->result().partitions.push_back({.topic = fork->name,
                                      .partition_index = partition,
                                      .start_offset = manifest->start,
                                      .end_offset = manifest->end,
                                      .stored_bytes = static_cast<std::int64_t>(manifest->bytes()),
                                      .aborted = static_cast<std::int32_t>(manifest->open.size())});
}

}  // namespace

rt::Task<Outcome<void>> prepare_fork(Job* job) {
  const auto& asked = job->request().fork;
  if (!asked) co_return std::unexpected("the request names no fork");
  const wire::ManageTierRequest::Fork& fork = *asked;
  Goals goals;
  for (std::size_t i = 0; i < fork.ends.size(); ++i) {
    goals[{fork.source_id, base::PartitionIndex(static_cast<std::int32_t>(i))}] = {
        .name = "partition " + std::to_string(i), .offset = fork.ends[i]};
  }
  const broker::ImagePtr image = job->node()->image();
  if (const metadata::Topic* source = image->topic(fork.source_id)) {
    job->audit("began to fork topic " + source->name.value() + " as " + fork.name.value());
  }
  CO_TRY(co_await check_store(job->node(), job->limit()));
  job->begin_phase("copying the source's newest records");
  for (const base::TopicIdPartition& id : co_await await_goals(job, &goals, Reach::kCopied)) {
    co_return std::unexpected("a tiered topic is forked inside the store, but " +
                              goals.at(id).name + " is not there yet: " + why_behind(goals.at(id)));
  }
  if (goals.size() != fork.ends.size()) co_return std::unexpected("the source was deleted");
  std::size_t bytes = 0;
  for (const auto& [id, goal] : goals) bytes += static_cast<std::size_t>(goal.last.stored_bytes);
  job->begin_phase("copying bytes", bytes);
  // By this note the brokers delete the copies if no topic comes of them.
  const std::string note = tier::forks_prefix(job->node()->cluster_id()) +
                           security::fork_topic_id(fork.secret, fork.name).to_string();
  CO_TRY(outcome_of(co_await objects::put_bytes(
      job->store(), note, base::SharedBytes::copy_of("fork\n"), job->limit())));
  ForkCopy copy{.job = job, .fork = &fork};
  co_await for_each_index(job, fork.ends.size(), kStoreCallsAtOnce, &copy, &ForkCopy::copy_nth);
  co_return copy.outcome;
}

}  // namespace moldau::backup
