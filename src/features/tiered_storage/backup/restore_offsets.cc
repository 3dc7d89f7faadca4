// Gives groups their offsets in the restored topics, between the restored starts and ends.
#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "backup/reports.h"
#include "backup/restore.h"
#include "backup/restore_losses.h"
#include "base/text.h"
#include "coord/group_partition.h"
#include "replication/topic_lookup.h"
#include "wire/tier_groups.h"

namespace moldau::backup {
namespace {

// Of one request, which has to fit whatever the groups have committed. The bytes are those that it
// takes when it is decoded, and are passed by no more than a filling.
constexpr std::size_t kGroupsFilledAtOnce = 200;
constexpr std::size_t kBytesFilledAtOnce = std::size_t{1} << 20;

// A group, or a part of a large one.
struct Filling {
  wire::TierGroups::Group group;
  std::size_t bytes = 0;
  wire::ErrorCode error = wire::ErrorCode::kCoordinatorNotAvailable;
};

// False when nothing is left of the group.
bool fit_to_topics(Job& job, wire::TierGroups::Group& group, const RestoredTopics& topics) {
  std::size_t lowered = 0;
  std::size_t unread = 0;
  std::erase_if(group.topics, [&](wire::TierGroups::Topic& topic) {
    const auto restored = topics.find(topic.topic_id);
    if (restored == topics.end()) return true;
    const auto& ends = restored->second.partitions;
    topic.topic_id = restored->second.id;
    topic.name = restored->second.name;
    std::erase_if(topic.partitions, [&](wire::TierGroups::Partition& partition) {
      const auto index = static_cast<std::size_t>(partition.partition_index.value());
      if (std::cmp_greater_equal(index, restored->second.partition_count)) return true;
      // A topic that was not tiered is empty. A group without an offset in it might begin at the
      // end that it finds later, and skip records.
      const base::Offset end = index < ends.size() ? ends[index].end_offset : base::Offset(0);
      if (partition.offset > end) ++lowered;
      if (partition.offset == base::kNoOffset && index < ends.size()) ++unread;
      // Below the start, auto.offset.reset might skip all that is left.
      partition.offset =
          std::min(std::max(partition.offset, start_of(restored->second, index)), end);
      return false;
    });
    return topic.partitions.empty();
  });
  if (lowered > 0) {
    job.remark(word::kChanged, "group " + group.group_id.value(),
               "it had read beyond the restored end of " + base::counted(lowered, "partition") +
                   ", and goes on at that end");
  }
  if (unread > 0) {
    job.remark(word::kChanged, "group " + group.group_id.value(),
               "all its offsets in " + base::counted(unread, "partition") +
                   " are newer than the restored records, so it begins at the start there");
  }
  return !group.topics.empty();
}

// All parts but the last are full, so no two of them come into one request.
void add_fillings(wire::TierGroups::Group group, std::vector<Filling>& fillings) {
  const Filling empty{.group = {.group_id = group.group_id, .shares = group.shares},
                      .bytes = group.group_id.view().size()};
  fillings.push_back(empty);
  for (wire::TierGroups::Topic& topic : group.topics) {
    for (wire::TierGroups::Partition& partition : topic.partitions) {
      if (fillings.back().bytes >= kBytesFilledAtOnce) fillings.push_back(empty);
      Filling& filling = fillings.back();
      auto& topics = filling.group.topics;
      if (topics.empty() || topics.back().topic_id != topic.topic_id) {
        topics.push_back({.name = topic.name, .topic_id = topic.topic_id});
        filling.bytes += sizeof(topic) + topic.name.view().size();
      }
      filling.bytes += sizeof(partition) + partition.metadata.size();
      topics.back().partitions.push_back(std::move(partition));
    }
  }
}

std::vector<Filling> fillings_of(Job& job, const OldCluster& old, const RestoredTopics& topics) {
  const wire::TierBackup& backup = old.backup;
  for (std::size_t i = 0; i < backup.coordinators.size(); ++i) {
    if (!message_in<wire::TierGroups>(backup.coordinators[i].groups)) {
      job.alarm(word::kNotRestored, "the groups of __consumer_offsets-" + std::to_string(i),
                "their coordinator had not responded to any backup");
      continue;
    }
    if (const base::Timestamp time = backup.coordinators[i].time; time < backup.time) {
      const std::int64_t older = backup.time.value() - std::max<std::int64_t>(time.value(), 0);
      job.remark(word::kNote, "the groups of __consumer_offsets-" + std::to_string(i),
                 fmt::format("their offsets are {} s older than the backup, because their "
                             "coordinator did not respond",
                             older / 1000));
    }
  }
  std::vector<Filling> fillings;
  for (wire::TierGroups::Group group : old.groups) {
    if (fit_to_topics(job, group, topics)) add_fillings(std::move(group), fillings);
  }
  return fillings;
}

bool may_be_filled_later(wire::ErrorCode error) {
  using enum wire::ErrorCode;
  return error == kCoordinatorNotAvailable || error == kCoordinatorLoadInProgress ||
         error == kNotCoordinator || error == kBrokerNotAvailable || error == kUnknownTopicId;
}

void tell_own_offsets(Job& job, base::SharedBytes bytes) {
  const auto own = message_in<wire::TierGroups>(std::move(bytes));
  if (!own) return;
  for (const wire::TierGroups::Group& group : own->groups) {
    if (group.topics.empty() || group.topics.front().partitions.empty()) continue;
    const wire::TierGroups::Partition& first = group.topics.front().partitions.front();
    job.remark(word::kNotRestored, "group " + group.group_id.value(),
               fmt::format("it keeps the offsets that it already has in this cluster, such as {} "
                           "in {}-{}, and they differ from the backup's",
                           first.offset.value(), group.topics.front().name.view(),
                           first.partition_index.value()));
  }
}

std::span<Filling* const> first_request_of(std::span<Filling* const> fillings) {
  std::size_t count = 0;
  std::size_t bytes = 0;
  while (count < std::min(fillings.size(), kGroupsFilledAtOnce) && bytes < kBytesFilledAtOnce) {
    bytes += fillings[count++]->bytes;
  }
  return fillings.first(count);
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
  tell_own_offsets(*job, std::move(response.groups));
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
      const auto some = first_request_of(rest);
      co_await fill_at(job, coordinator, some);
      rest = rest.subspan(some.size());
    }
    for (const Filling* filling : waiting) settled += may_be_filled_later(filling->error) ? 0 : 1;
  }
  co_return settled;
}

std::string filling_problem(wire::ErrorCode error) {
  if (error == wire::ErrorCode::kUnknownMemberId || error == wire::ErrorCode::kNonEmptyGroup) {
    return "it has members in this cluster; stop them, wait until their sessions have ended, and "
           "run the command again";
  }
  if (error == wire::ErrorCode::kCoordinatorNotAvailable) {
    return "it has no coordinator; offsets.topic.replication.factor may ask for more brokers than "
           "there are";
  }
  return "its coordinator has responded with " + wire::to_string(error);
}

// Yields the groups that have failed.
rt::Task<std::map<base::GroupId, wire::ErrorCode>> fill_all(Job* job,
                                                            std::vector<Filling> fillings) {
  job->begin_phase("restoring the offsets of groups", fillings.size());
  base::Instant deadline = job->loop().now() + job->patience();
  for (std::size_t left = fillings.size(); left > 0;) {
    const std::size_t settled = co_await fill_once(job, &fillings);
    job->step(settled);
    left -= settled;
    if (settled > 0) deadline = job->loop().now() + job->patience();
    if (left > 0 && !co_await job->pause(deadline)) break;
  }
  std::map<base::GroupId, wire::ErrorCode> errors;
  for (const Filling& filling : fillings) {
    wire::ErrorCode& error = errors.emplace(filling.group.group_id, filling.error).first->second;
    if (error == wire::ErrorCode::kNone) error = filling.error;
  }
  job->count("groups", std::erase_if(errors, [](const auto& one) {
               return one.second == wire::ErrorCode::kNone;
             }));
  co_return errors;
}

}  // namespace

rt::Task<> restore_offsets(Job* job, const OldCluster* old, const RestoredTopics* topics) {
  std::vector<Filling> fillings = fillings_of(*job, *old, *topics);
  name_skipped_records(*job, *old, *topics);
  const std::set<base::GroupId> stateless = name_lost_state(*job, *old, *topics);
  std::erase_if(fillings, [&](const Filling& one) {
    return !job->request().accept_loss && stateless.contains(one.group.group_id);
  });
  const auto failed = co_await fill_all(job, std::move(fillings));
  for (const auto& [group, error] : failed) {
    job->alarm(word::kNotRestored, "group " + group.value(), filling_problem(error));
  }
}

}  // namespace moldau::backup
