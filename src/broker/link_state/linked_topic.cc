// Finds linked topics in the metadata, and their leaders' reports.
#include "link_state/linked_topic.h"

#include <algorithm>
#include <utility>

#include "config/residency.h"
#include "link_state/state_texts.h"

namespace moldau::links {
namespace {

// Side topics and terms are named by steps, and no name may come twice.
std::int64_t last_step_named(const metadata::Image& image, const LocalTopic& topic) {
  std::int64_t last = topic.stored().mirror.notes_from;
  const auto see = [&](std::string_view name, char before_step) {
    std::int64_t step = 0;
    if (texts::parse(name.substr(name.rfind(before_step) + 1), step)) last = std::max(last, step);
  };
  const PromotionHistory lineage = PromotionHistory::of(topic.id(), topic.stored(), "");
  for (const Term& term : lineage.terms()) see(term.id, '/');
  for (const LocalTopic& side : linked_topics(image)) {
    if (tail_of(side.settings()) == TailOf{topic.name(), topic.id()}) see(side.name(), '-');
  }
  return last;
}

}  // namespace

LocalTopic::LocalTopic(const metadata::Image& image, const metadata::Topic& topic)
    : image_(&image),
      topic_(&topic),
      settings_(&image.configs(metadata::ResourceType::kTopic, topic.name.view())),
      link_(config::topic_link_of(*settings_)) {
  // Unlike the partitions, plans count on from it, so it has to be in range.
  if (link_.step != 0) link_.step = step_of(*settings_);
}

std::optional<LocalTopic> LocalTopic::find(const metadata::Image& image, std::string_view name) {
  const metadata::Topic* topic = image.topic(name);
  if (topic == nullptr) return std::nullopt;
  return LocalTopic(image, *topic);
}

std::string_view LocalTopic::get(std::string_view key) const {
  return config::text_at(*settings_, key);
}

const TopicState& LocalTopic::stored() const {
  if (stored_ == nullptr) stored_ = std::make_shared<const TopicState>(read_state(*settings_));
  return *stored_;
}

std::string LocalTopic::term() const {
  return stored().history.term.empty() ? id().to_string() : stored().history.term;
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
  expect_step(change, *settings_);
  return change;
}

TopicState LocalTopic::next_step(Phase phase) const {
  TopicState next = stored();
  next.phase = std::move(phase);
  if (next.has_lost_step()) next.step = last_step_named(*image_, *this);
  ++next.step;
  return next;
}

void LocalTopic::write(Change& change, const TopicState& next) const {
  write_state(change, *settings_, stored(), next);
}

Change LocalTopic::change_to(const TopicState& next) const {
  Change made = change();
  write(made, next);
  return made;
}

Change LocalTopic::step_to(Phase phase) const { return change_to(next_step(std::move(phase))); }

std::vector<LocalTopic> linked_topics(const metadata::Image& image) {
  std::vector<LocalTopic> topics;
  for (const auto& [resource, values] : image.configs()) {
    if (resource.type != metadata::ResourceType::kTopic || !has_state(*values)) continue;
    if (const metadata::Topic* topic = image.topic(resource.name))
      topics.emplace_back(image, *topic);
  }
  return topics;
}

std::string residency_violation(const metadata::Image& image, const LocalTopic& topic) {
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
