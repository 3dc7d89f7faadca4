// Gives groups their offsets in the restored topics, no higher than the restored ends.
#include <algorithm>
#include <span>
#include <utility>

#include "backup/backup_file.h"
#include "backup/reports.h"
#include "backup/restore.h"
#include "coord/group_partition.h"
#include "replication/topic_lookup.h"
#include "wire/tier_groups.h"

namespace moldau::backup {
namespace {

constexpr std::size_t kGroupsFilledAtOnce = 200;

struct Filling {
  wire::TierGroups::Group group;
  wire::ErrorCode error = wire::ErrorCode::kCoordinatorNotAvailable;
};

// False when nothing is left of the group.
bool fit_to_topics(Job& job, wire::TierGroups::Group& group, const RestoredTopics& topics) {
  std::size_t lowered = 0;
  std::erase_if(group.topics, [&](wire::TierGroups::Topic& topic) {
    const auto restored = topics.find(topic.topic_id);
    if (restored == topics.end()) return true;
    const auto& ends = restored->second.partitions;
    topic.topic_id = restored->second.id;
    std::erase_if(topic.partitions, [&](wire::TierGroups::Partition& partition) {
      const auto index = static_cast<std::size_t>(partition.partition_index.value());
      if (index >= ends.size()) return true;
      if (partition.offset > ends[index].end_offset) ++lowered;
      partition.offset = std::min(partition.offset, ends[index].end_offset);
      return false;
    });
    return topic.partitions.empty();
  });
  if (lowered > 0) {
    job.remark(word::kChanged, "group " + group.group_id.value(),
               "it had read beyond the restored end of " + std::to_string(lowered) +
                   " partition(s), and goes on at that end");
  }
  return !group.topics.empty();
}

std::vector<Filling> fillings_of(Job& job, const wire::TierBackup& backup,
                                 const RestoredTopics& topics) {
  std::vector<Filling> fillings;
  for (std::size_t i = 0; i < backup.coordinators.size(); ++i) {
    auto groups = message_in<wire::TierGroups>(backup.coordinators[i].groups);
    if (!groups) {
      job.alarm(word::kNotRestored, "the groups of __consumer_offsets-" + std::to_string(i),
                "their coordinator had not responded to any backup");
      continue;
    }
    for (wire::TierGroups::Group& group : groups->groups) {
      if (fit_to_topics(job, group, topics)) fillings.push_back({.group = std::move(group)});
    }
  }
  return fillings;
}

bool may_be_filled_later(wire::ErrorCode error) {
  using enum wire::ErrorCode;
  return error == kCoordinatorNotAvailable || error == kCoordinatorLoadInProgress ||
         error == kNotCoordinator || error == kBrokerNotAvailable || error == kUnknownTopicId;
}

rt::Task<> fill_at(Job* job, base::BrokerId coordinator, std::span<Filling* const> fillings) {
  wire::TierGroups groups;
  for (const Filling* filling : fillings) groups.groups.push_back(filling->group);
  const auto bytes = wire::encoded(groups, 0);
  wire::ReportTierResponse response{.error_code = wire::ErrorCode::kInvalidRequest};
  if (bytes) response = co_await ask_broker(job->node(), coordinator, {.groups = bytes->flatten()});
  response.group_errors.resize(fillings.size(), response.error_code == wire::ErrorCode::kNone
                                                    ? wire::ErrorCode::kUnknownServerError
                                                    : response.error_code);
  for (std::size_t i = 0; i < fillings.size(); ++i) fillings[i]->error = response.group_errors[i];
}

// Yields how many are settled now.
rt::Task<std::size_t> fill_once(Job* job, std::vector<Filling>* fillings) {
  if (job->node()->image()->topic(broker::kOffsetsTopic) == nullptr) {
    co_await job->node()->offsets_topic().create();
  }
  const broker::ImagePtr image = job->node()->image();
  const metadata::Topic* topic = image->topic(broker::kOffsetsTopic);
  if (topic == nullptr) co_return 0;
  std::map<base::BrokerId, std::vector<Filling*>> by_coordinator;
  for (Filling& filling : *fillings) {
    if (!may_be_filled_later(filling.error)) continue;
    const metadata::Partition* partition = topic->partitions.find(coord::partition_of_group(
        filling.group.group_id, static_cast<std::int32_t>(topic->partitions.size())));
    if (partition != nullptr) by_coordinator[partition->leader].push_back(&filling);
  }
  std::size_t settled = 0;
  for (const auto& [coordinator, waiting] : by_coordinator) {
    for (std::span<Filling* const> rest = waiting; !rest.empty() && !job->stopped();) {
      const auto some = rest.first(std::min(rest.size(), kGroupsFilledAtOnce));
      co_await fill_at(job, coordinator, some);
      rest = rest.subspan(some.size());
    }
    for (const Filling* filling : waiting) settled += may_be_filled_later(filling->error) ? 0 : 1;
  }
  co_return settled;
}

std::string filling_problem(wire::ErrorCode error) {
  if (error == wire::ErrorCode::kUnknownMemberId || error == wire::ErrorCode::kNonEmptyGroup) {
    return "it has members in this cluster; stop them, and run the restore again";
  }
  if (error == wire::ErrorCode::kCoordinatorNotAvailable) {
    return "it has no coordinator; offsets.topic.replication.factor may ask for more brokers than "
           "there are";
  }
  return "its coordinator has responded with " + wire::to_string(error);
}

}  // namespace

rt::Task<> restore_offsets(Job* job, const wire::TierBackup* backup, const RestoredTopics* topics) {
  std::vector<Filling> fillings = fillings_of(*job, *backup, *topics);
  job->begin_phase("restoring the offsets of groups", fillings.size());
  base::Instant deadline = job->loop().now() + job->patience();
  for (std::size_t left = fillings.size(); left > 0;) {
    const std::size_t settled = co_await fill_once(job, &fillings);
    job->step(settled);
    left -= settled;
    if (settled > 0) deadline = job->loop().now() + job->patience();
    if (left > 0 && !co_await job->pause(deadline)) break;
  }
  job->count("groups", 0);
  for (const Filling& filling : fillings) {
    if (filling.error == wire::ErrorCode::kNone) {
      job->count("groups");
    } else {
      job->alarm(word::kNotRestored, "group " + filling.group.group_id.value(),
                 filling_problem(filling.error));
    }
  }
}

}  // namespace moldau::backup
