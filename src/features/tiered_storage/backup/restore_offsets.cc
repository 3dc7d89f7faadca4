// Gives groups their offsets in the restored topics, no higher than the restored ends, and names
// the groups that will skip records.
#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "backup/cut_plan.h"
#include "backup/reports.h"
#include "backup/restore.h"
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
// A longer list continues in another finding, since a finding's text is limited.
constexpr std::size_t kListedBytesMax = 1'200;

using GroupOffsets = std::map<base::GroupId, std::map<base::TopicPartition, base::Offset>>;

// A group, or a part of a large one.
struct Filling {
  wire::TierGroups::Group group;
  std::size_t bytes = 0;
  wire::ErrorCode error = wire::ErrorCode::kCoordinatorNotAvailable;
};

void add_offsets(const wire::TierGroups::Group& group, GroupOffsets& offsets) {
  for (const wire::TierGroups::Topic& topic : group.topics) {
    for (const wire::TierGroups::Partition& one : topic.partitions) {
      base::Offset& offset = offsets[group.group_id][{topic.name, one.partition_index}];
      offset = std::max(offset, one.offset);
    }
  }
}

GroupOffsets offsets_in(const std::vector<Filling>& fillings) {
  GroupOffsets offsets;
  for (const Filling& filling : fillings) add_offsets(filling.group, offsets);
  return offsets;
}

void add_to_lists(std::vector<std::string>& lists, const base::TopicPartition& id,
                  std::string_view text) {
  if (lists.empty() || lists.back().size() >= kListedBytesMax) lists.emplace_back();
  base::append_listed(lists.back(),
                      fmt::format("{}-{} {}", id.topic.view(), id.partition.value(), text));
}

using Starts = std::map<base::TopicPartition, base::Offset>;

// Only the partitions that start above 0.
Starts starts_of(const RestoredTopics& topics) {
  Starts starts;
  for (const auto& [old_id, topic] : topics) {
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      base::Offset start = topic.partitions[i].start_offset;
      const auto expired = topic.expired_before.find(i);
      if (expired != topic.expired_before.end()) start = std::max(start, expired->second);
      const base::PartitionIndex index(static_cast<std::int32_t>(i));
      if (start > base::Offset(0)) starts[{topic.name, index}] = start;
    }
  }
  return starts;
}

// Returns the group whose name is the longest one that begins the topic's, as Kafka Streams names
// its topics: `shop-stats` and not `shop`.
GroupOffsets::iterator application_of(GroupOffsets& groups, std::string_view topic) {
  for (std::size_t end = topic.rfind('-'); end != std::string_view::npos && end > 0;
       end = topic.rfind('-', end - 1)) {
    const auto group = groups.find(base::GroupId(std::string(topic.substr(0, end))));
    if (group != groups.end()) return group;
  }
  return groups.end();
}

// Kafka Streams reads its repartition topics from 0, and may have committed nothing there yet.
void add_unread_repartitions(Job& job, GroupOffsets& groups, const Starts& starts) {
  std::set<base::TopicName> unowned;
  for (const auto& [id, start] : starts) {
    if (!id.topic.view().ends_with("-repartition")) continue;
    const auto group = application_of(groups, id.topic.view());
    if (group != groups.end()) {
      group->second.try_emplace(id, 0);
    } else if (unowned.insert(id.topic).second) {
      job.remark(word::kNote, "topic " + id.topic.value(),
                 "records were purged from it, and its application has no offsets in the backup: "
                 "see `moldau help restore#a-group-skips-records`");
    }
  }
}

// Offsets go back to a backup or a cut, and the start of a partition does not.
void tell_skipped(Job& job, GroupOffsets groups, const RestoredTopics& topics) {
  const Starts starts = starts_of(topics);
  add_unread_repartitions(job, groups, starts);
  for (const auto& [group, offsets] : groups) {
    std::vector<std::string> lists;
    bool only_single_offsets = true;
    for (const auto& [id, offset] : offsets) {
      const auto start = starts.find(id);
      if (start == starts.end() || offset >= start->second) continue;
      only_single_offsets = only_single_offsets && start->second - offset == 1;
      add_to_lists(lists, id,
                   fmt::format("offsets {} to {}", offset.value(), start->second.value() - 1));
    }
    for (const std::string& list : lists) {
      job.remark(
          word::kMissing, "group " + group.value(),
          "it will skip records that were trimmed, purged or expired: " + list + ". " +
              (only_single_offsets ? "In a topic with transactions, a single offset may be a "
                                     "marker and no record. Otherwise its"
                                   : "Its") +
              " output and state may lack them, so reset the application and let it "
              "process its input again: see `moldau help restore#a-group-skips-records`");
    }
  }
}

// False when nothing is left of the group.
bool fit_to_topics(Job& job, wire::TierGroups::Group& group, const RestoredTopics& topics) {
  std::size_t lowered = 0;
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
      partition.offset = std::min(partition.offset, end);
      return false;
    });
    return topic.partitions.empty();
  });
  if (lowered > 0) {
    job.remark(word::kChanged, "group " + group.group_id.value(),
               "it had read beyond the restored end of " + base::counted(lowered, "partition") +
                   ", and goes on at that end");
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

// Any group may have written the records that are set aside, so offsets go back to the cut.
void lower_offsets_to_cut(Job& job, std::vector<wire::TierGroups::Group>& groups,
                          const wire::Cut& cut) {
  std::map<base::GroupId, std::map<base::TopicIdPartition, const wire::Cut::Committed*>> then;
  std::set<base::TopicId> covered;
  for (const wire::Cut::Topic& topic : cut.topics) covered.insert(topic.topic_id);
  for (const wire::Cut::Group& group : cut.groups) {
    for (const wire::Cut::Committed& one : group.offsets) {
      if (one.offset >= base::Offset(0))
        then[group.group_id][{one.topic_id, one.partition_index}] = &one;
    }
  }
  for (wire::TierGroups::Group& group : groups) {
    bool stays = false;
    const auto& offsets = then[group.group_id];
    for (wire::TierGroups::Topic& topic : group.topics) {
      for (wire::TierGroups::Partition& one : topic.partitions) {
        const auto found = offsets.find({topic.topic_id, one.partition_index});
        if (group.shares || found == offsets.end()) {
          stays = stays || (covered.contains(topic.topic_id) && one.offset > base::Offset(0));
        } else if (one.offset > found->second->offset) {
          one.offset = found->second->offset;
          one.metadata = found->second->metadata;
        }
      }
    }
    if (!stays) continue;
    job.remark(word::kTransaction, "group " + group.group_id.value(),
               "the cut lacks offsets of it, so those do not go back; reset it if its output was "
               "set aside");
  }
}

bool has_records_aside(const RestoredTopics& topics) {
  return std::ranges::any_of(topics, [](const auto& topic) {
    return std::ranges::any_of(topic.second.partitions,
                               [](const auto& one) { return one.uncut_end != base::kNoOffset; });
  });
}

std::vector<Filling> fillings_of(Job& job, const OldCluster& old, const RestoredTopics& topics) {
  const wire::TierBackup& backup = old.backup;
  std::vector<wire::TierGroups::Group> all;
  for (std::size_t i = 0; i < backup.coordinators.size(); ++i) {
    auto groups = message_in<wire::TierGroups>(backup.coordinators[i].groups);
    if (!groups) {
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
    std::ranges::move(groups->groups, std::back_inserter(all));
  }
  if (old.cut) set_offsets_to_cut(all, *old.cut);
  if (old.cut && has_records_aside(topics)) lower_offsets_to_cut(job, all, *old.cut);
  std::vector<Filling> fillings;
  for (wire::TierGroups::Group& group : all) {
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
  tell_skipped(*job, offsets_in(fillings), *topics);
  const auto failed = co_await fill_all(job, std::move(fillings));
  for (const auto& [group, error] : failed) {
    job->alarm(word::kNotRestored, "group " + group.value(), filling_problem(error));
  }
}

}  // namespace moldau::backup
