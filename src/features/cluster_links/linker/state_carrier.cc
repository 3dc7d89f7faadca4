#include "linker/state_carrier.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "linker/group_settings_copier.h"
#include "linker/link_pattern.h"
#include "metadata/schemas_topic.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kCarryPauseMin = std::chrono::milliseconds(500);
constexpr base::Duration kCarryPauseMax = std::chrono::seconds(60);
// About 2 KB/s for the settings, and 20 KB/s for the start offsets.
constexpr base::Duration kPausePerCensusByte = std::chrono::microseconds(500);
constexpr base::Duration kPausePerShareStart = std::chrono::microseconds(1'500);
constexpr base::Duration kComparisonPause = std::chrono::seconds(10);
constexpr std::size_t kSchemaTopicsAtOnceMax = 500;

// A promoted topic keeps its findings, which the command reads afterwards.
void replace_findings(CarriedTopics& all, const MirroredTopics& topics, CarriedTopics found) {
  for (const auto& [name, topic] : topics) all[name] = std::move(found[name]);
}

CarriedTopics hidden_groups(const GroupCensus& census, const MirroredTopics& topics) {
  CarriedTopics found;
  for (const auto& [name, topic] : topics) {
    if (!census.hidden_problem.empty()) {
      found[name].groups_left[base::GroupId()] =
          "The link cannot tell whether it knows all groups that read it: " +
          census.hidden_problem + ".";
    } else if (census.hidden_readers.contains(name)) {
      found[name].groups_left[base::GroupId()] =
          "Groups that the link may not see read it at the source, and their offsets are not "
          "copied. Give the link's principal Describe on them.";
    }
  }
  return found;
}

rt::Task<client::ClientResult<void>> name_unchosen_groups(client::Cluster* source,
                                                          std::string pattern,
                                                          CarriedTopics* found) {
  std::vector<client::ListedGroup> others = CO_TRY(co_await client::GroupAdmin(*source).list());
  Coordinators copied;
  for (const client::ListedGroup& group : others) {
    const std::string& kind = group.protocol_type;
    const bool is_copied =
        kind.empty() || kind == "consumer" || kind == "streams" || kind == "share";
    if (is_copied) copied[group.id] = group.coordinator;
  }
  co_await keep_chosen(&source->loop(), std::move(pattern), &copied);
  std::erase_if(others, [&](const auto& group) { return copied.contains(group.id); });
  const GroupTopics read = CO_TRY(co_await topics_read_by(source, std::move(others)));
  for (const auto& [group, topics] : read) {
    for (const base::TopicName& topic : topics) {
      (*found)[topic].remark("The group " + group.value() +
                             " reads it at the source, and the link does not copy that group. "
                             "Change --groups with moldau link alter.");
    }
  }
  co_return {};
}

void compare_schema_checks(const metadata::Image& image,
                           const wire::DescribeConfigsResponse::DescribeConfigsResult& told,
                           Carried& found) {
  const config::Values& here = image.configs(metadata::ResourceType::kTopic, told.resource_name);
  bool demands = false;
  std::string missing;
  for (const auto& entry : told.configs) {
    if (!entry.value || entry.config_source != std::to_underlying(config::Source::kTopic)) continue;
    demands = demands || *entry.value == "id" || *entry.value == "full";
    if (config::text_at(here, entry.name) != *entry.value)
      missing += " " + entry.name + "=" + *entry.value;
  }
  if (!demands) return;
  if (!missing.empty()) {
    found.remark(
        "The source checks its records against schemas. For the same checks here, run: moldau "
        "config set topic " +
        told.resource_name + missing);
  }
  const auto schemas = links::LocalTopic::find(image, metadata::kSchemasTopic);
  // A writer that other clusters copy has the ids that their records name.
  if (schemas &&
      (!schemas->link().empty() || !config::link_readers_of(schemas->settings()).empty()))
    return;
  found.remark(
      "Its records name schemas of the source's registry, and no link has copied _schemas.");
}

rt::Task<client::ClientResult<void>> name_schema_checks(client::Cluster* source,
                                                        broker::ImagePtr image,
                                                        const MirroredTopics* topics,
                                                        CarriedTopics* found) {
  const std::vector<std::string> keys = {"moldau.schema.value", "moldau.schema.key",
                                         "moldau.schema.subject"};
  for (auto at = topics->begin(); at != topics->end();) {
    wire::DescribeConfigsRequest request;
    for (; at != topics->end() && request.resources.size() < kSchemaTopicsAtOnceMax; ++at) {
      request.resources.push_back(
          {.resource_type = std::to_underlying(metadata::ResourceType::kTopic),
           .resource_name = at->first.value(),
           .configuration_keys = keys});
    }
    const auto told = CO_TRY(co_await source->call_any<wire::DescribeConfigsResponse>(
        std::move(request), source->default_deadline()));
    for (const auto& result : told.results) {
      compare_schema_checks(*image, result, (*found)[base::TopicName(result.resource_name)]);
    }
  }
  co_return {};
}

rt::Task<CarriedTopics> find_uncopied(client::Cluster* source, broker::ImagePtr image,
                                      std::string groups, const MirroredTopics* topics) {
  CarriedTopics found;
  auto named = co_await name_schema_checks(source, std::move(image), topics, &found);
  if (named) named = co_await name_unchosen_groups(source, std::move(groups), &found);
  if (named) co_return found;
  for (const auto& [name, topic] : *topics) {
    found[name].remark("The source has not told what else belongs to it: " + named.error().message);
  }
  co_return found;
}

}  // namespace

rt::Task<> StateCarrier::carry(client::Cluster* source, links::LinkSpec link,
                               const MirroredTopics* topics, bool checks, bool busy) {
  if (topics->empty()) co_return;
  const std::string groups(link.get(wire::link_setting::kGroups));
  bool afresh = checks;
  for (const auto& [name, topic] : *topics) {
    afresh = afresh || topic.last;
    // Another manager has looked, or none.
    checks = checks || (topic.last && !uncopied_.contains(name));
  }
  if (checks)
    replace_findings(
        uncopied_, *topics,
        co_await find_uncopied(source, local_cluster_->broker().image(), groups, topics));
  if (groups.empty()) {
    for (CarriedTopics* part : {&shares_, &settings_, &hidden_})
      replace_findings(*part, *topics, {});
    co_return;
  }
  client::Cluster* own = local_cluster_->client().get();
  if (own == nullptr) {
    for (const auto& [name, topic] : *topics) shares_[name].hold("This broker is fenced.", false);
    co_return;
  }
  // A switchover that waits for long must not keep the other topics' groups from being copied.
  const base::Instant now =
      local_cluster_->loop().now() - (busy ? 4 * kCarryPauseMin : base::Duration(0));
  if (afresh || now >= shares_due_) co_await carry_shares(source, own, &link, topics);
  if (afresh || now >= census_due_) co_await carry_settings(source, own, &link, topics, afresh);
}

rt::Task<> StateCarrier::carry_shares(client::Cluster* source, client::Cluster* own,
                                      const links::LinkSpec* link, const MirroredTopics* topics) {
  const base::Instant began = local_cluster_->loop().now();
  replace_findings(shares_, *topics,
                   co_await share_copier_.copy(local_cluster_, source, own, link, topics));
  std::int64_t starts = 0;
  for (const auto& [group, positions] : share_copier_.groups()) {
    for (const auto& [topic, partitions] : positions.topics) starts += std::ssize(partitions);
  }
  // A share coordinator that is away makes a copy slow, and the link has other work.
  const base::Instant now = local_cluster_->loop().now();
  const auto pause = std::max<base::Duration>(kPausePerShareStart * starts, now - began);
  shares_due_ = now + std::clamp(pause, kCarryPauseMin, kCarryPauseMax);
}

rt::Task<> StateCarrier::carry_settings(client::Cluster* source, client::Cluster* own,
                                        const links::LinkSpec* link, const MirroredTopics* topics,
                                        bool afresh) {
  const auto hold_all = [&](const client::ClientError& error) {
    comparison_due_ = {};
    for (const auto& [name, topic] : *topics)
      settings_[name].hold("The settings of groups cannot be copied: " + error.message, false);
  };
  auto census = co_await take_census(source, &share_copier_.groups(), afresh);
  if (!census) co_return hold_all(census.error());
  const base::Instant now = local_cluster_->loop().now();
  census_due_ = now + std::clamp<base::Duration>(
                          kPausePerCensusByte * static_cast<std::int64_t>(census->bytes),
                          kCarryPauseMin, kCarryPauseMax);
  if (afresh) replace_findings(hidden_, *topics, hidden_groups(*census, *topics));
  if (!afresh && now < comparison_due_ && census->settings == compared_) co_return;
  compared_ = census->settings;
  comparison_due_ = now + kComparisonPause;
  auto found = co_await copy_group_settings(local_cluster_, own, link, topics, std::move(*census));
  if (!found) co_return hold_all(found.error());
  replace_findings(settings_, *topics, std::move(*found));
}

void StateCarrier::note_retention(const base::TopicName& topic, std::vector<std::string> remarks) {
  retention_.erase(topic);
  for (std::string& remark : remarks) retention_[topic].remark(std::move(remark));
}

Carried StateCarrier::of(const base::TopicName& topic) const {
  Carried all;
  for (const CarriedTopics* part : {&shares_, &settings_, &hidden_, &uncopied_, &retention_}) {
    const auto found = part->find(topic);
    if (found == part->end()) continue;
    Carried one = found->second;
    if (!one.problem.empty()) all.hold(one.problem, one.lasting);
    all.groups_left.merge(one.groups_left);
    all.remarks.merge(one.remarks);
  }
  return all;
}

void StateCarrier::add_to_note(links::TopicNote& note) const {
  const Carried carried = of(note.name);
  if (carried.lasting && note.groups_problem.empty()) note.groups_problem = carried.problem;
  note.groups_left_count += static_cast<std::int32_t>(carried.groups_left.size());
  for (std::size_t named = 0; const auto& [group, reason] : carried.groups_left) {
    if (named++ < kRemarksMax) note.groups_left.push_back({.group = group, .reason = reason});
  }
  for (std::size_t named = 0; const auto& [group, positions] : share_copier_.groups()) {
    if (positions.topics.contains(note.name) && named++ < kRemarksMax)
      note.groups_outside_cut.push_back(group);
  }
  for (const auto& [reason, unless] : carried.remarks) {
    note.state_left.push_back({.reason = reason, .unless_topic = unless});
  }
}

}  // namespace moldau::linker
