// moldau link rehearse: gives tests forks of the mirrors. The mirrors themselves take no part, so
// they stay current, and a real failover needs to undo nothing.
#include <algorithm>
#include <iostream>
#include <map>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "client/admin.h"
#include "client/fork_ends.h"
#include "client/group_admin.h"
#include "client/link_admin.h"
#include "client/settings_admin.h"
#include "client/topic_fork.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/unseen.h"
#include "cmd/moldau/link/link.h"
#include "config/layers.h"
#include "metadata/derived_topic.h"
#include "wire/link_remarks.h"

namespace moldau::cmd {
namespace {

// No link copies a topic whose name begins with two underscores.
using metadata::kRehearsalPrefix;

template <class Name>
Name rehearsed(const Name& name) {
  return Name(std::string(kRehearsalPrefix) + name.value());
}

// What the command has created or deleted. One failure does not keep it from the rest.
struct RehearsalWork {
  boost::json::array topics;
  boost::json::array groups;
  bool complete = true;

  void note(boost::json::array& done, const std::string& name, const auto& result) {
    if (result) {
      done.emplace_back(name);
      return;
    }
    print_error(name + ": " + result.error().message);
    complete = false;
  }
  void require(const client::ClientResult<void>& check) {
    if (check) return;
    print_error(check.error().message);
    complete = false;
  }
};

rt::Task<client::ClientResult<std::vector<base::TopicName>>> mirrors_to_rehearse(
    client::Cluster* cluster, const LinkOptions* options) {
  const DescribedLink link = CO_TRY(co_await describe_one_link(cluster, options->name, false));
  std::vector<base::TopicName> mirrors;
  for (const auto& topic : link.topics) {
    if (!options->topics.empty() && std::ranges::count(options->topics, topic.name.value()) == 0)
      continue;
    if (std::ranges::count(topic.cut_doubts, wire::link_remark::kNoCutYet) > 0) {
      co_return client::fail(wire::ErrorCode::kInvalidRequest,
                             "topic " + topic.name.value() +
                                 " has no cut yet, so its fork could have a part of a transaction. "
                                 "Nothing was created. Try again when the link has caught up.");
    }
    if (topic.state == wire::link_word::kMirroring) {
      mirrors.push_back(topic.name);
    } else if (topic.state != wire::link_word::kMerging &&
               topic.state != wire::link_word::kPromoted &&
               topic.state != wire::link_word::kStandby) {
      // An application that finds only some of its topics proves nothing.
      co_return client::fail(wire::ErrorCode::kInvalidRequest,
                             "topic " + topic.name.value() + " is " + topic.state +
                                 ", so the rehearsal would lack it. Nothing was created. Wait "
                                 "until it is mirroring, or name the other topics with --topic. " +
                                 topic.problem);
    }
  }
  if (!mirrors.empty() && mirrors.size() >= options->topics.size()) co_return mirrors;
  co_return client::fail(
      client::ClientErrorKind::kUsage,
      "a rehearsal needs topics that are mirroring; see: moldau link describe " + options->name);
}

struct RehearsedGroup {
  client::OffsetKind kind = client::OffsetKind::kCommitted;
  std::vector<client::CommittedOffset> offsets;
};
using GroupOffsets = std::map<base::GroupId, RehearsedGroup>;

// Takes one cut for all forks, and gives the groups the offsets that transactions had committed
// there. The link may not have copied them yet, or even their group, and a job would write their
// output again.
rt::Task<client::ClientResult<std::optional<wire::Cut>>> cut_of_mirrors(
    client::Cluster* cluster, std::vector<base::TopicName> mirrors, GroupOffsets* committed) {
  std::map<base::TopicId, base::TopicName> names;
  std::vector<base::TopicId> ids;
  for (const base::TopicName& name : mirrors) {
    ids.push_back(CO_TRY(co_await cluster->topic(name)).id);
    names.emplace(ids.back(), name);
  }
  auto cut = CO_TRY(co_await client::take_cut(cluster, std::move(ids), ".*"));
  if (!cut) co_return std::nullopt;
  for (const wire::Cut::Group& group : cut->groups) {
    auto& offsets = (*committed)[group.group_id].offsets;
    for (const wire::Cut::Committed& one : group.offsets) {
      const auto name = names.find(one.topic_id);
      if (!one.transactional || name == names.end()) continue;
      const base::TopicPartition partition{name->second, one.partition_index};
      std::erase_if(offsets, [&](const auto& old) { return old.partition == partition; });
      offsets.push_back({.partition = partition, .offset = one.offset});
    }
  }
  co_return cut;
}

rt::Task<client::ClientResult<RehearsalWork>> begin_rehearsal(client::Cluster* cluster,
                                                              const LinkOptions* options) {
  const auto mirrors = CO_TRY(co_await mirrors_to_rehearse(cluster, options));
  // The offsets come first, so that no group is ahead of its output in the forks.
  client::GroupAdmin admin(*cluster);
  GroupOffsets committed;
  for (const client::ListedGroup& group : CO_TRY(co_await admin.list())) {
    const client::OffsetKind kind = client::offset_kind_of(group.type);
    auto offsets = co_await admin.committed(group.id, kind);
    // This user could not use the rehearsal's group either, since it has the same ACLs.
    if (!offsets && offsets.error().code == wire::ErrorCode::kGroupAuthorizationFailed) {
      print_error("warning: group " + group.id.value() +
                  " is left out, because ACLs do not let you describe it");
      continue;
    }
    committed[group.id] = {kind, CO_TRY(std::move(offsets))};
  }
  CO_TRY(co_await check_coordinators(cluster, Coordinated::kGroups));
  const auto cut = CO_TRY(co_await cut_of_mirrors(cluster, mirrors, &committed));
  RehearsalWork work;
  bool lacks_cut = false;
  std::map<base::TopicName, std::vector<client::ForkedPartition>> forks;
  for (const base::TopicName& name : mirrors) {
    client::ForkOptions wanted{
        .source = name, .name = rehearsed(name), .cut = cut ? &*cut : nullptr};
    auto fork = co_await client::fork_topic(cluster, std::move(wanted));
    work.note(work.topics, rehearsed(name).value(), fork);
    if (!fork) continue;
    lacks_cut = lacks_cut || fork->lacks_cut;
    forks[name] = std::move(fork->partitions);
  }
  if (lacks_cut) print_error(std::string(client::kForkLacksCut));
  for (const auto& [id, group] : committed) {
    std::vector<client::CommittedOffset> offsets;
    for (const client::CommittedOffset& one : group.offsets) {
      const auto& [topic, partition] = one.partition;
      const auto index = static_cast<std::size_t>(partition.value());
      if (index >= forks[topic].size()) continue;
      offsets.push_back({.partition = {.topic = rehearsed(topic), .partition = partition},
                         .offset = std::min(one.offset, forks[topic][index].end)});
    }
    if (offsets.empty()) continue;
    const auto given = co_await admin.commit(rehearsed(id), std::move(offsets), group.kind);
    work.note(work.groups, rehearsed(id).value(), given);
  }
  co_return work;
}

// A group's settings outlive the group, and would hold in the next rehearsal.
rt::Task<client::ClientResult<void>> unset_rehearsal_groups(client::Cluster* cluster) {
  constexpr auto kGroup = client::ConfigResource::kGroup;
  client::SettingsAdmin admin(*cluster);
  for (const std::string& name : CO_TRY(co_await admin.names(kGroup))) {
    if (!name.starts_with(kRehearsalPrefix)) continue;
    const auto settings = CO_TRY(co_await admin.describe_one(kGroup, name));
    std::vector<client::SettingChange> changes;
    for (const auto& one : settings.configs) {
      if (one.config_source == std::to_underlying(config::Source::kGroup))
        changes.push_back({.name = one.name, .value = std::nullopt});
    }
    CO_TRY(co_await admin.change(kGroup, name, std::move(changes)));
  }
  co_return {};
}

// Only a user who may describe the cluster learns of hidden topics, and gets all groups.
rt::Task<client::ClientResult<void>> check_all_forks_listed(client::Cluster* cluster) {
  if (auto links = co_await client::describe_links(cluster); !links) {
    links.error().message.insert(0, "this command may have left forks or groups that ACLs hide: ");
    co_return std::unexpected(links.error());
  }
  const HiddenWork forks{.is_needed = [](const auto&) { return true; },
                         .state = "that may belong to the rehearsal",
                         .in_internal_topics = false};
  co_return co_await check_hidden_work(cluster, forks);
}

// It goes by the names, and so also finds what the tests have created, as Kafka Streams does.
rt::Task<client::ClientResult<RehearsalWork>> end_rehearsal(client::Cluster* cluster) {
  RehearsalWork work;
  client::GroupAdmin groups(*cluster);
  for (const client::ListedGroup& group : CO_TRY(co_await groups.list())) {
    if (!group.id.view().starts_with(kRehearsalPrefix)) continue;
    const auto removed = co_await groups.remove(group.id);
    work.note(work.groups, group.id.value(), removed);
  }
  client::Admin admin(*cluster);
  std::vector<base::TopicName> names;
  for (const client::TopicInfo& topic : CO_TRY(co_await admin.list_topics())) {
    if (topic.name.view().starts_with(kRehearsalPrefix)) names.push_back(topic.name);
  }
  work.require(co_await check_coordinators(cluster, Coordinated::kGroups));
  // Members that still run would create their topics again.
  if (!work.complete) co_return work;
  work.require(co_await check_all_forks_listed(cluster));
  if (const auto unset = co_await unset_rehearsal_groups(cluster); !unset) {
    work.note(work.groups, "the settings of the rehearsal's groups", unset);
  }
  if (names.empty()) co_return work;
  for (const client::TopicOutcome& deleted : CO_TRY(co_await admin.delete_topics(names))) {
    work.note(work.topics, deleted.name.value(), deleted.result);
  }
  co_return work;
}

}  // namespace

rt::Task<int> rehearse(client::Cluster* cluster, const LinkOptions* options) {
  const bool ends = options->flag;
  const auto work = co_await (ends ? end_rehearsal(cluster) : begin_rehearsal(cluster, options));
  if (!work) co_return failed(work.error());
  if (options->client.json) {
    print_json(boost::json::object{
        {"link", options->name}, {"topics", work->topics}, {"groups", work->groups}});
  } else {
    std::cout << (ends ? "deleted " : "created ") << base::counted(work->topics.size(), "topic")
              << " and " << base::counted(work->groups.size(), "group")
              << " whose names begin with " << kRehearsalPrefix << "\n";
    if (!ends || !work->complete) {
      std::cout << "To end the rehearsal, stop its applications, and run: moldau link rehearse "
                << escaped(options->name) << " --end\n";
    }
  }
  co_return work->complete ? kExitDone : kExitFailed;
}

}  // namespace moldau::cmd
