#include "linker/group_settings_copier.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "client/settings_admin.h"
#include "config/letter_keys.h"
#include "linker/link_pattern.h"
#include "links/group_settings_plan.h"
#include "metadata/letter_authors.h"
#include "wire/link_commands.h"
#include "wire/link_remarks.h"

namespace moldau::linker {
namespace {

struct ConfiguredGroup {
  void remark(const std::string& text, const base::TopicName& unless = {}) const {
    for (Carried* topic : topics) topic->remark("The group " + id.value() + " " + text, unless);
  }

  base::GroupId id;
  std::vector<Carried*> topics;  // the mirrors that it reads; all, unless it has begun
  bool has_begun = false;
  bool returns = false;           // this cluster has written one of those topics before the source
  config::Values letter_authors;  // at the source
};

std::string difference_text(const links::GroupSetting& setting) {
  return "has " + setting.key + (setting.here ? "=" + *setting.here : " unset") + " here, and " +
         setting.there.value_or("unset") + " at the source.";
}

// Yields why this cluster refuses them; empty when it has stored them.
rt::Task<client::ClientResult<std::string>> store_group_settings(
    client::Cluster* own, const ConfiguredGroup* group, std::vector<links::GroupSetting> settings,
    links::GroupLedger* ledger) {
  std::vector<client::SettingChange> changes;
  for (const links::GroupSetting& setting : settings) {
    // Otherwise an order of dead letters would count as this broker's, which may read everything.
    const std::string_view author = config::text_at(group->letter_authors, setting.key);
    changes.push_back({setting.key, setting.there, metadata::letter_author_tags(author)});
  }
  const auto stored = co_await client::SettingsAdmin(*own).change(
      client::ConfigResource::kGroup, group->id.value(), std::move(changes));
  if (!stored) {
    const client::ClientError& error = stored.error();
    if (error.kind == client::ClientErrorKind::kBroker && !wire::is_retriable(error.code))
      co_return error.message;
    co_return std::unexpected(error);
  }
  for (const links::GroupSetting& setting : settings) ledger->agree(group->id, setting);
  co_return "";
}

rt::Task<client::ClientResult<void>> follow_group_settings(
    client::Cluster* own, const ConfiguredGroup* group, std::vector<links::GroupSetting> different,
    links::GroupLedger* ledger) {
  std::erase_if(different, [&](const links::GroupSetting& setting) {
    // The way back has no ledger yet, and the values here are from before the source took over.
    const bool stays =
        setting.changed_here && !(group->returns && !setting.ever_agreed && setting.there);
    if (stays && (group->has_begun || setting.there)) group->remark(difference_text(setting));
    return stays;
  });
  // Some are valid only together, such as a session and its heartbeat.
  if (different.size() > 1) {
    const std::string refusal =
        CO_TRY(co_await store_group_settings(own, group, different, ledger));
    if (refusal.empty()) co_return {};
  }
  for (const links::GroupSetting& setting : different) {
    const std::string refusal =
        CO_TRY(co_await store_group_settings(own, group, std::vector{setting}, ledger));
    if (refusal.empty()) continue;
    const std::string text =
        difference_text(setting) + " This cluster refuses that (" + refusal + ").";
    group->remark(text);
    if (!group->has_begun || setting.changed_here) continue;
    for (Carried* topic : group->topics) {
      topic->hold("The group " + group->id.value() + " " + text +
                      " Change it at the source, or set another value here.",
                  true);
    }
  }
  co_return {};
}

// The ledger has the authors of a group's settings under this prefix (frozen).
constexpr std::string_view kAuthorPrefix = "author.";

config::Values authors_in_ledger(const config::Values& authors) {
  config::Values entries;
  for (const auto& [key, author] : authors) entries[std::string(kAuthorPrefix) + key] = author;
  return entries;
}

// A setting that has only got another author at the source is stored again.
void add_reordered(const base::GroupId& group, const std::vector<links::GroupSetting>& authors,
                   const config::Values& there, std::vector<links::GroupSetting>& different,
                   links::GroupLedger& ledger) {
  for (const links::GroupSetting& author : authors) {
    if (author.changed_here) continue;
    ledger.agree(group, author);
    const auto value = there.find(author.key.substr(kAuthorPrefix.size()));
    if (value == there.end() ||
        std::ranges::count(different, value->first, &links::GroupSetting::key) > 0)
      continue;
    different.push_back({.key = value->first, .there = value->second, .here = value->second});
  }
}

void check_dead_letter_topic(const metadata::Image& image, const ConfiguredGroup& group,
                             const config::Values& settings) {
  const std::string name(config::text_at(settings, config::kDeadLetterTopicKey));
  if (name.empty() || !group.has_begun) return;
  const auto topic = links::LocalTopic::find(image, name);
  if (topic && topic->state() == config::LinkState::kOpen) return;
  group.remark("has the dead-letter topic " + name + ", which " +
                   (topic ? "takes no writes here" : "this cluster lacks") +
                   ". Its letters wait until that topic is promoted or created.",
               base::TopicName(name));
}

// Of the groups that match, those topics in which each has offsets in this cluster.
rt::Task<client::ClientResult<GroupTopics>> chosen_groups_here(client::Cluster* own,
                                                               std::string pattern,
                                                               std::set<base::GroupId> groups) {
  GroupTopics chosen;
  if (groups.empty()) co_return chosen;
  for (const base::GroupId& group : groups) chosen.try_emplace(group);
  co_await keep_chosen(&own->loop(), std::move(pattern), &chosen);
  std::vector<client::ListedGroup> listed = CO_TRY(co_await client::GroupAdmin(*own).list());
  std::erase_if(listed, [&](const auto& group) { return !chosen.contains(group.id); });
  GroupTopics read = CO_TRY(co_await topics_read_by(own, std::move(listed)));
  read.merge(chosen);
  co_return read;
}

}  // namespace

rt::Task<client::ClientResult<CarriedTopics>> copy_group_settings(LocalCluster* local_cluster,
                                                                  client::Cluster* own,
                                                                  const links::LinkSpec* link,
                                                                  const MirroredTopics* topics,
                                                                  GroupCensus census) {
  const broker::ImagePtr image = local_cluster->broker().image();
  std::map<base::GroupId, config::Values> here = group_settings_in(*image);
  std::set<base::GroupId> ids = census.denied;
  std::size_t count = 0;
  for (const auto& [id, settings] : here) ids.insert(id);
  for (const auto& [id, settings] : census.settings) {
    ids.insert(id);
    count += settings.size() + census.letter_authors[id].size();
  }
  CarriedTopics carried;
  for (const auto& [name, topic] : *topics) {
    if (count > links::kGroupSettingsMax) {
      carried[name].remark("The source's groups have more than " +
                           std::to_string(links::kGroupSettingsMax) +
                           " settings, so the link copies none.");
    } else if (!census.lists_settings) {
      carried[name].remark(std::string(wire::link_remark::kSettingsUnlisted) +
                           " To list the others it needs "
                           "DescribeConfigs on the source's cluster, and Kafka 4.1.");
    }
  }
  if (count > links::kGroupSettingsMax) co_return carried;
  const GroupTopics groups = CO_TRY(co_await chosen_groups_here(
      own, std::string(link->get(wire::link_setting::kGroups)), std::move(ids)));
  links::GroupLedger ledger(*image, link->name);
  for (const auto& [id, read] : groups) {
    ConfiguredGroup group{.id = id, .has_begun = !read.empty()};
    for (const auto& [name, topic] : *topics) {
      if (!group.has_begun || read.contains(name)) group.topics.push_back(&carried[name]);
      group.returns = group.returns || (read.contains(name) && topic.since > base::Timestamp(0));
    }
    const bool is_told = census.lists_settings || census.settings.contains(id);
    // Also for a group that is left alone, so that the ledger keeps its notes.
    std::vector<links::GroupSetting> different = ledger.compare(id, census.settings[id], here[id]);
    group.letter_authors = census.letter_authors[id];
    const auto authors =
        ledger.compare(id, authors_in_ledger(group.letter_authors),
                       authors_in_ledger(metadata::letter_authors(*image, id.view())));
    if (census.denied.contains(id)) {
      group.remark(
          "does not get its settings: the link's principal lacks DescribeConfigs on it at the "
          "source.");
    } else if (is_told && !group.topics.empty()) {
      add_reordered(id, authors, census.settings[id], different, ledger);
      CO_TRY(co_await follow_group_settings(own, &group, std::move(different), &ledger));
      check_dead_letter_topic(*image, group, census.settings[id]);
    }
  }
  if (std::optional<links::Change> change = ledger.change(*link)) {
    // The next copy notes again what is equal.
    static_cast<void>(co_await local_cluster->store(std::vector{std::move(*change)}));
  }
  co_return carried;
}

}  // namespace moldau::linker
