// Reads a topic's moldau.link.* settings, and makes changes of them.
#include "links/linked_topic.h"

#include <algorithm>
#include <utility>

#include "config/residency.h"
#include "links/stops.h"

namespace moldau::links {

std::string Peer::value() const {
  return cluster_id + ";" + topic_id.to_string() + ";" +
         config::offsets_text(checkpoint).value_or("");
}

std::vector<Peer> peers_of(const config::Values& settings) {
  std::vector<Peer> peers;
  for (auto at = settings.lower_bound(config::kLinkPeerPrefix);
       at != settings.end() && at->first.starts_with(config::kLinkPeerPrefix); ++at) {
    std::vector<std::string_view> fields = config::fields_of(at->second, ';');
    fields.resize(3);
    peers.push_back({.link = at->first.substr(config::kLinkPeerPrefix.size()),
                     .cluster_id = std::string(fields[0]),
                     .topic_id = topic_id_of(fields[1]),
                     .checkpoint = config::offsets_of(fields[2])});
  }
  return peers;
}

std::string Fence::value() const {
  return cluster_id + ";" + copy_id.to_string() + ";" + std::to_string(attempt);
}

Fence Fence::of(const config::Values& settings) {
  std::vector<std::string_view> fields =
      config::fields_of(config::text_at(settings, config::kLinkFenceKey), ';');
  fields.resize(3);
  return {.cluster_id = std::string(fields[0]),
          .copy_id = topic_id_of(fields[1]),
          .attempt = config::whole_number_of(fields[2]).value_or(0)};
}

base::Offset offset_at(const Offsets& offsets, std::size_t partition) {
  return partition < offsets.size() ? offsets[partition] : base::Offset(0);
}

base::TopicId topic_id_of(std::string_view text) {
  return base::TopicId(base::Uuid::parse(text).value_or(base::kZeroUuid));
}

LocalTopic::LocalTopic(const metadata::Image& image, const metadata::Topic& topic)
    : topic_(&topic),
      settings_(&image.configs(metadata::ResourceType::kTopic, topic.name.view())),
      link_(config::topic_link_of(*settings_)) {}

std::optional<LocalTopic> LocalTopic::find(const metadata::Image& image, std::string_view name) {
  const metadata::Topic* topic = image.topic(name);
  if (topic == nullptr) return std::nullopt;
  return LocalTopic(image, *topic);
}

std::string_view LocalTopic::get(std::string_view key) const {
  return config::text_at(*settings_, key);
}

std::string LocalTopic::term() const {
  const std::string_view stored = get(config::kLinkTermKey);
  return stored.empty() ? id().to_string() : std::string(stored);
}

std::optional<Peer> LocalTopic::peer(std::string_view link) const {
  for (Peer& one : peers_of(*settings_)) {
    if (one.link == link) return std::move(one);
  }
  return std::nullopt;
}

Change LocalTopic::change() const {
  Change change;
  change.name = name();
  change.topic_id = id();
  auto& expected = change.expected.emplace_back();
  expected.name = config::kLinkStepKey;
  expected.value = std::string(get(config::kLinkStepKey));
  return change;
}

Change LocalTopic::step_to(config::LinkState state) const {
  Change next = change();
  set(next, config::kLinkStepKey, std::to_string(step() + 1));
  set(next, config::kLinkStateKey,
      state == config::LinkState::kOpen ? std::nullopt : std::optional(to_string(state)));
  carry_notes(next, *this, state);
  return next;
}

std::vector<LocalTopic> linked_topics(const metadata::Image& image) {
  std::vector<LocalTopic> topics;
  for (const auto& [resource, values] : image.configs()) {
    if (resource.type != metadata::ResourceType::kTopic) continue;
    const auto first = values->lower_bound(config::kLinkKeyPrefix);
    if (first == values->end() || !config::is_link_key(first->first)) continue;
    if (const metadata::Topic* topic = image.topic(resource.name))
      topics.emplace_back(image, *topic);
  }
  return topics;
}

std::string replica_abroad(const metadata::Image& image, const LocalTopic& topic) {
  const config::Residency rule = config::Residency::of_topic(topic.settings());
  if (!rule.restricts()) return {};
  for (const auto& [index, partition] : topic.topic().partitions) {
    for (const base::BrokerId id : partition.replicas) {
      const metadata::BrokerRegistration* broker = image.broker(id);
      // One that is unregistered gets no records.
      if (broker == nullptr || rule.allows(config::region_of_rack(broker->rack))) continue;
      return "Partition " + std::to_string(index.value()) + " has a replica on broker " +
             std::to_string(id.value()) + ", against the rule " + rule.rule_of(topic.name()) +
             ". Move it.";
    }
  }
  return {};
}

void set(Change& change, std::string_view key, std::optional<std::string_view> value) {
  std::erase_if(change.settings, [&](const auto& earlier) { return earlier.name == key; });
  auto& setting = change.settings.emplace_back();
  setting.name = key;
  setting.value = value ? std::optional(std::string(*value)) : std::nullopt;
}

void update(Change& change, const config::Values& settings, std::string_view key,
            std::string_view value) {
  if (config::text_at(settings, key) == value) return;
  set(change, key, value.empty() ? std::nullopt : std::optional(value));
}

void Reports::add(wire::ReportLinksResponse response) {
  for (PartitionReport& report : response.partitions) {
    const base::TopicIdPartition id{.topic_id = report.topic_id, .partition = report.partition};
    const auto known = partitions_.find(id);
    if (known == partitions_.end() || known->second.leader_epoch < report.leader_epoch) {
      partitions_.insert_or_assign(id, std::move(report));
    }
  }
  for (LinkNote& note : response.notes) notes_.push_back(std::move(note));
}

const PartitionReport* Reports::of(const LocalTopic& topic, std::size_t partition) const {
  const base::PartitionIndex index(static_cast<std::int32_t>(partition));
  const auto found = partitions_.find({.topic_id = topic.id(), .partition = index});
  const metadata::Partition* registration = topic.topic().partitions.find(index);
  if (found == partitions_.end() || registration == nullptr) return nullptr;
  const PartitionReport& report = found->second;
  const bool current =
      report.leader_epoch >= registration->leader_epoch && report.step == topic.step();
  return current ? &report : nullptr;
}

std::vector<const PartitionReport*> Reports::all_of(const LocalTopic& topic) const {
  std::vector<const PartitionReport*> all;
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    all.push_back(of(topic, i));
    if (all.back() == nullptr) return {};
  }
  return all;
}

bool Reports::lag_behind(const LocalTopic& topic) const {
  for (auto at = partitions_.lower_bound({.topic_id = topic.id(), .partition = {}});
       at != partitions_.end() && at->first.topic_id == topic.id(); ++at) {
    if (at->second.step < topic.step()) return true;
  }
  return false;
}

const LinkNote* Reports::note_of(std::string_view link, std::string_view id) const {
  const auto found = std::ranges::find_if(
      notes_, [&](const LinkNote& note) { return note.link == link && note.link_id == id; });
  return found == notes_.end() ? nullptr : &*found;
}

const PullReport* pull_of(const PartitionReport* report, std::string_view link) {
  if (report == nullptr) return nullptr;
  const auto found = std::ranges::find(report->pulls, link, &PullReport::link);
  return found == report->pulls.end() ? nullptr : &*found;
}

}  // namespace moldau::links
