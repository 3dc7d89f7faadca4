// The half of LinkManager that asks the source: its topics, their settings, and their ends.
#include <algorithm>
#include <chrono>
#include <set>
#include <tuple>
#include <utility>

#include "base/number_text.h"
#include "config/protection.h"
#include "linker/complete_listing.h"
#include "linker/link_manager.h"
#include "linker/link_pattern.h"
#include "linker/merge_admission.h"
#include "links/settings_plan.h"
#include "links/source_release.h"
#include "wire/admin_tags.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

// DescribeConfigs takes about 1.5 KB a topic, which this age holds to 32 KB a second.
constexpr base::Duration kSettingsAgePerTopic = std::chrono::milliseconds(45);
constexpr base::Duration kSettingsAgeMin = std::chrono::seconds(3);
constexpr base::Duration kSettingsAgeMax = std::chrono::seconds(60);
constexpr std::size_t kTopicsInRequestMax = 500;
constexpr std::int8_t kDefaultConfigSource = 5;
constexpr const char* kMayNotDescribeConfigs =
    "The link's principal lacks DescribeConfigs on the topic at the source.";

links::Plan refused_plan(std::string problem) {
  return {.state = wire::link_word::kRefused, .problem = std::move(problem)};
}

// Only a visit finds a second writer.
links::Plan refused_visit(const std::optional<links::LocalTopic>& local, bool merges,
                          std::string why) {
  if (!merges && local && local->state() == config::LinkState::kOpen && !local->link().empty()) {
    why += " So the link cannot tell whether the source takes writes too.";
  }
  return refused_plan(std::move(why));
}

// The round says nothing about the topic; the next one will.
links::Plan postponed_plan(std::string problem) {
  return {.state = wire::link_word::kStarting, .problem = std::move(problem)};
}

config::Values mirrored_settings(const wire::DescribeConfigsResponse::DescribeConfigsResult& told) {
  config::Values values;
  for (const auto& entry : told.configs) {
    const bool is_default = entry.config_source == kDefaultConfigSource;
    if (entry.value && links::is_mirrored_setting(entry.name, *entry.value, is_default)) {
      values.emplace(entry.name, *entry.value);
    }
  }
  return values;
}

std::set<std::string, std::less<>> defaulted_keys(
    const wire::DescribeConfigsResponse::DescribeConfigsResult& told,
    const config::Values& values) {
  std::set<std::string, std::less<>> keys;
  for (const auto& entry : told.configs) {
    if (entry.config_source != std::to_underlying(config::Source::kTopic) &&
        values.contains(entry.name)) {
      keys.insert(entry.name);
    }
  }
  return keys;
}

void take_surveyed_settings(const links::Survey& survey, std::vector<links::SourceTopic>& topics,
                            std::map<base::TopicName, links::Plan>& plans) {
  for (links::SourceTopic& topic : topics) {
    const links::Surveyed& told = survey.topics().at(topic.name);
    if (told.may_describe_configs) {
      topic.settings = survey.settings_of(told);
      topic.defaulted = survey.defaulted_of(told);
    } else {
      plans[topic.name] = refused_plan(kMayNotDescribeConfigs);
    }
  }
}

// -1 if that setting deletes nothing.
std::int64_t retention_by(const links::SourceTopic& topic, std::string_view key) {
  if (!config::text_at(topic.settings, "cleanup.policy").contains("delete")) return -1;
  const std::int64_t limit = base::parse_integer(config::text_at(topic.settings, key)).value_or(-1);
  const config::Protection protection = config::protection_of(topic.settings);
  return key == "retention.bytes" ? protection.retention_bytes(limit)
                                  : protection.retention_ms(limit);
}

// What lies before a mirror that has the source's retention.bytes has expired at the source too.
rt::Task<> pass_expired_bytes(client::Cluster* own, links::LocalTopic mirror,
                              const links::Reports* reports, links::SourceTopic* source) {
  const std::int64_t kept = retention_by(*source, "retention.bytes");
  if (own == nullptr || kept < 0) co_return;
  bool knows_brokers = false;
  for (const auto& [index, partition] : mirror.topic().partitions) {
    const auto i = static_cast<std::size_t>(index.value());
    const links::PartitionReport* report = reports->of(mirror, i);
    if (report == nullptr || i >= source->starts.size() || report->log_start <= source->starts[i])
      continue;
    // A link that copies no groups has not made this client learn its brokers.
    if (!std::exchange(knows_brokers, true))
      std::ignore = co_await own->refresh({}, own->default_deadline());
    const std::int64_t size = co_await size_on_disk(own, partition.leader, {source->name, index});
    if (size < 0) co_return;
    if (size >= kept) source->starts[i] = report->log_start;
  }
}

links::Offsets consumed_of(const links::SourceTopic& topic, const links::LowestOffsets& lowest) {
  links::Offsets consumed(topic.partitions, base::Offset(0));
  for (std::size_t i = 0; i < consumed.size(); ++i) {
    const auto group =
        lowest.find({topic.name, base::PartitionIndex(static_cast<std::int32_t>(i))});
    if (group != lowest.end()) consumed[i] = group->second.first;
  }
  return consumed;
}

}  // namespace

rt::Task<std::string> LinkManager::find_topics(Round* round) {
  std::set<base::TopicName> missing;
  for (const links::LocalTopic& topic : links::topics_of_link(*round->image, link_.name)) {
    round->draining = round->draining || topic.state() == config::LinkState::kDraining;
    if (config::is_copying(topic.state()) || topic.merged()) missing.insert(topic.topic().name);
  }
  const auto told = co_await list_topics(round);
  if (!told) co_return "The source does not respond: " + told.error().message;
  const auto channel = co_await source_->any_channel();
  if (!channel) co_return "The source does not respond: " + channel.error().message;
  if (auto why = links::old_source_refusal((*channel)->api_versions()); !why.empty()) co_return why;
  std::vector<std::string_view> names;
  names.reserve(listed_.size());
  for (const ListedTopic& listed : listed_) names.push_back(listed.topic.name.view());
  const std::vector<bool> chosen = co_await chosen_by(
      loop_, std::string(link_.get(wire::link_setting::kTopics)), std::move(names));
  for (std::size_t i = 0; i < chosen.size(); ++i) {
    const auto& [topic, internal, error] = listed_[i];
    round->source_partitions += topic.partitions;
    const bool is_ours = missing.erase(topic.name) > 0;
    if (!is_ours && (internal || topic.name.view().starts_with("__") || !chosen[i])) continue;
    if (error != wire::ErrorCode::kNone || topic.partitions == 0) {
      round->plans[topic.name] =
          postponed_plan("The source responds with " + wire::to_string(error) + ".");
      continue;
    }
    round->topics.push_back(topic);
  }
  if (missing.empty()) co_return "";
  // A list of all topics also lacks those that the link may not see.
  const auto named = co_await source_->refresh(std::vector(missing.begin(), missing.end()),
                                               source_->default_deadline());
  if (!named) co_return "The source does not respond: " + named.error().message;
  for (const base::TopicName& name : missing) {
    round->plans[name] = {.state = wire::link_word::kStopped,
                          .problem =
                              "The source has no topic of that name any more, or the link's "
                              "principal may not see it. The copy here stays until you delete it."};
  }
  for (const auto& topic : named->topics) {
    if (topic.name && missing.contains(*topic.name) &&
        topic.error_code == wire::ErrorCode::kUnknownTopicOrPartition) {
      round->plans[*topic.name].source_deleted = true;
    }
  }
  co_return "";
}

rt::Task<std::string> LinkManager::learn_settings(Round* round) {
  std::map<base::TopicName, KnownSettings> before = std::exchange(settings_, {});
  if (round->surveyed) {
    take_surveyed_settings(survey_, round->topics, round->plans);
    co_return "";
  }
  const base::Duration age_max = std::clamp(kSettingsAgePerTopic * std::ssize(round->topics),
                                            kSettingsAgeMin, kSettingsAgeMax);
  std::vector<wire::DescribeConfigsRequest> requests;
  std::map<std::string, base::TopicId> ids;
  for (const links::SourceTopic& topic : round->topics) {
    const auto known = before.find(topic.name);
    if (known != before.end() && known->second.id == topic.id && !round->draining && !checking_ &&
        loop_->now() - known->second.learned < age_max) {
      settings_.insert(before.extract(known));
      continue;
    }
    if (ids.size() % kTopicsInRequestMax == 0) requests.emplace_back();
    ids[topic.name.value()] = topic.id;
    auto& resource = requests.back().resources.emplace_back();
    resource.resource_type = std::to_underlying(metadata::ResourceType::kTopic);
    resource.resource_name = topic.name.value();
    resource.configuration_keys.reset();
  }
  for (wire::DescribeConfigsRequest& request : requests) {
    const auto told = co_await source_->call_any<wire::DescribeConfigsResponse>(
        std::move(request), source_->default_deadline());
    if (!told) co_return "The source does not respond: " + told.error().message;
    for (const auto& result : told->results) {
      const base::TopicName name(result.resource_name);
      if (!ids.contains(result.resource_name)) continue;
      if (result.error_code == wire::ErrorCode::kNone) {
        const config::Values values = mirrored_settings(result);
        settings_[name] = {ids[result.resource_name], loop_->now(), values,
                           defaulted_keys(result, values)};
      } else if (result.error_code == wire::ErrorCode::kTopicAuthorizationFailed) {
        round->plans[name] = refused_plan(kMayNotDescribeConfigs);
      }
    }
  }
  for (links::SourceTopic& topic : round->topics) {
    const auto known = settings_.find(topic.name);
    if (known == settings_.end()) {
      round->plans.try_emplace(topic.name, postponed_plan(""));
      continue;
    }
    topic.settings = known->second.values;
    topic.defaulted = known->second.defaulted;
  }
  co_return "";
}

void LinkManager::refuse_unfit_merges(Round& round) const {
  for (const links::SourceTopic& topic : round.topics) {
    const auto local = links::LocalTopic::find(*round.image, topic.name.view());
    std::string why =
        links::merge_refusal(local, local && local_cluster_->is_compacted(*local), topic);
    if (why.empty() && source_->cluster_id() == local_cluster_->broker().cluster_id()) {
      why = "The source has the id of this cluster. Regions need ids of their own to be merged.";
    }
    std::vector<links::Peer> others;
    if (local && !local->peer(link_.name)) others = links::peers_of(local->settings());
    for (const links::Peer& peer : others) {
      if (peer.topic_id == topic.id && links::find_link(*round.image, peer.link) &&
          !left_out_.get().contains({peer.link, topic.name.value()})) {
        why = "The link " + peer.link + " merges it with that source already.";
      }
    }
    if (!why.empty()) round.plans.try_emplace(topic.name, refused_plan(std::move(why)));
  }
}

rt::Task<std::string> LinkManager::visit(Round* round) {
  wire::VisitSourceRequest request;
  request.cluster_id = local_cluster_->broker().cluster_id();
  request.merges = link_.merges();
  Founders founders;
  if (link_.merges()) {
    founders = co_await admit_sources(local_cluster_, source_.get(), round->image.get(),
                                      &round->topics, &round->plans);
  }
  std::map<base::TopicName, std::size_t> places;
  for (const links::SourceTopic& topic : round->topics) {
    places[topic.name] = request.topics.size();
    auto& asked = request.topics.emplace_back(links::visit_for(*round->image, link_, topic));
    asked.copies = (asked.copies || link_.merges()) && !round->plans.contains(topic.name);
    asked.founder = founders[topic.name];
    if (asked.copies && !announced_.contains(topic.id)) {
      asked.unknown_tags.push_back({.tag = wire::kCopyingBeginsTag, .bytes = {}});
    }
  }
  auto told = co_await visit_changed(round, request);
  if (!told && told.error().kind == client::ClientErrorKind::kUnsupported) {
    co_return link_.merges() ? "The source is not Moldau, and only Moldau can be merged with. "
                               "Delete the link, and create one with --mode mirror."
                             : "";
  }
  if (!told) co_return "The source does not respond: " + told.error().message;
  announced_.clear();
  for (wire::VisitSourceResponse::Topic& answer : told->topics) {
    const auto place = places.extract(answer.name);
    if (place.empty()) continue;
    links::SourceTopic& topic = round->topics[place.mapped()];
    topic.is_moldau = true;
    if (answer.error_code == wire::ErrorCode::kNone) {
      if (request.topics[place.mapped()].copies) announced_.insert(topic.id);
      links::take_visit(topic, answer, request.topics[place.mapped()], request.cluster_id,
                        request.merges);
    } else if (wire::is_retriable(answer.error_code)) {
      round->plans.try_emplace(topic.name, postponed_plan(std::move(answer.error_message)));
    } else {
      round->plans[topic.name] =
          refused_visit(links::LocalTopic::find(*round->image, topic.name.view()), link_.merges(),
                        std::move(answer.error_message));
    }
  }
  for (const auto& [name, place] : places) round->plans.try_emplace(name, postponed_plan(""));
  if (link_.merges())
    co_await postpone_filled_tables(local_cluster_, round->image.get(), &founders, &round->plans);
  co_return "";
}

rt::Task<> LinkManager::learn_starts(Round* round) {
  // Two clusters delete expired records at different moments, so those are not missing here.
  std::map<base::TopicName, base::Timestamp> kept_from;
  std::vector<base::TopicName> names;
  std::vector<base::TopicName> late;
  if (checking_) lacks_oldest_.clear();
  for (const links::SourceTopic& topic : round->topics) {
    const auto local = links::LocalTopic::find(*round->image, topic.name.view());
    if (!local || !config::is_copying(local->state()) || !local->has_source(topic.id)) continue;
    const bool ends = !topic.ends.empty() && local->state() == config::LinkState::kDraining;
    const bool is_late = (ends || checking_) && links::needs_starts(*local, round->reports);
    if (ends || is_late) names.push_back(topic.name);
    if (!is_late) continue;
    const std::int64_t retention = retention_by(topic, "retention.ms");
    kept_from[topic.name] = base::Timestamp(
        retention >= 0 ? std::max<std::int64_t>(loop_->wall_now().value() - retention, 0) : 0);
    late.push_back(topic.name);
  }
  if (names.empty()) co_return;
  std::ignore = co_await source_->refresh(names, source_->default_deadline());
  links::EndsByTopic starts = co_await offsets_at(source_.get(), std::move(names), Edge::kStart);
  links::EndsByTopic kept =
      co_await offsets_at(source_.get(), std::move(late), Edge::kStart, std::move(kept_from));
  std::optional<links::LowestOffsets> lowest;
  for (links::SourceTopic& topic : round->topics) {
    topic.log_starts = std::move(starts[topic.name]);
    const auto local = links::LocalTopic::find(*round->image, topic.name.view());
    if (!local || !kept.contains(topic.name)) continue;
    topic.starts = std::move(kept[topic.name]);
    // A search by time may need the source's object store, for which no switchover waits.
    if (std::ranges::count(topic.starts, base::kNoOffset) > 0) topic.starts = topic.log_starts;
    co_await pass_expired_bytes(local_cluster_->client().get(), *local, &round->reports, &topic);
    if (links::lack_of_oldest(*local, round->reports, topic).empty()) continue;
    if (!lowest) lowest = (co_await lowest_offsets(source_.get())).value_or(links::LowestOffsets());
    topic.consumed = consumed_of(topic, *lowest);
    if (checking_) lacks_oldest_[topic.name] = links::lack_of_oldest(*local, round->reports, topic);
  }
}

// For the lag of partitions that do not fetch, and for the switchover from Apache Kafka.
rt::Task<> LinkManager::learn_ends(Round* round) {
  std::vector<base::TopicName> names;
  for (const links::LocalTopic& topic : links::topics_of_link(*round->image, link_.name)) {
    if (config::is_copying(topic.state()) || topic.merged()) names.push_back(topic.topic().name);
  }
  names = co_await choose_for_ends(round, std::move(names));
  links::EndsByTopic ends = co_await offsets_at(source_.get(), std::move(names),
                                                link_.merges() ? Edge::kStableEnd : Edge::kEnd);
  std::erase_if(ends, [](const auto& topic) {
    return std::ranges::count(topic.second, base::kNoOffset) > 0;
  });
  for (links::SourceTopic& topic : round->topics) {
    const auto heard = ends.find(topic.name);
    if (heard == ends.end()) continue;
    ends_[topic.name] = {.ends = heard->second, .at = loop_->now()};
    if (!topic.is_moldau) topic.ends = heard->second;
  }
}

}  // namespace moldau::linker
