#include "sim/scenario/site_watch.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/number_text.h"
#include "config/link_settings.h"

namespace moldau::sim {
namespace {

constexpr base::Duration kSitesLookEvery = std::chrono::milliseconds(20);
// A broker reads a setting before its partitions follow it.
constexpr base::Duration kRuleFollowedAfter = std::chrono::milliseconds(200);

}  // namespace

std::size_t sites_among(const metadata::Image& image, std::span<const base::BrokerId> brokers) {
  std::set<std::string> sites;
  for (const base::BrokerId id : brokers) {
    const std::string rack = image.broker(id)->rack.value_or("");
    sites.insert(rack.substr(0, rack.find('/')));
  }
  return sites.size();
}

SiteWatch::SiteWatch(Trial& trial, base::TopicName topic, std::string key)
    : trial_(&trial), topic_(std::move(topic)), key_(std::move(key)) {
  look();
}

SiteWatch::~SiteWatch() { trial_->world().cancel(next_look_); }

void SiteWatch::await_new_commits() {
  agreed_since_ = trial_->world().now();
  for (auto& [index, reached] : reached_) reached.rule_from.reset();
}

bool SiteWatch::has_promised() const {
  return minimums_.sites > 1 &&
         std::ranges::all_of(reached_, [](const auto& one) { return one.second.has_promised(); });
}

SiteWatch::Minimums SiteWatch::minimums_in(const metadata::Image& image) const {
  const auto value_of = [&](std::string_view key) {
    using enum metadata::ResourceType;
    std::string_view text = config::text_at(image.configs(kTopic, topic_.view()), key);
    if (text.empty()) text = config::text_at(image.configs(kBroker, ""), key);
    return static_cast<std::size_t>(base::parse_integer(text).value_or(1));
  };
  return {.replicas = value_of("min.insync.replicas"), .sites = value_of(key_)};
}

void SiteWatch::follow_metadata() {
  const Servers& servers = trial_->servers();
  for (std::size_t i = 0; i < servers.size(); ++i) {
    if (!servers.process(i).serving()) continue;
    const broker::Broker& broker = servers.process(i).broker();
    const Minimums known = minimums_in(*broker.image());
    if (known != minimums_) await_new_commits();
    if (broker.image_offset() <= image_offset_) continue;
    image_ = broker.image();
    image_offset_ = broker.image_offset();
    minimums_ = known;
  }
}

void SiteWatch::look() {
  next_look_ = trial_->world().after(kSitesLookEvery, [this] { look(); });
  follow_metadata();
  const bool is_followed = trial_->world().now() >= agreed_since_ + kRuleFollowedAfter;
  for (const auto& [id, copies] : trial_->watch().all_copies()) {
    if (copies.begin()->second->topic() != topic_) continue;
    Reached& reached = reached_[id.partition];
    for (const auto& [server, copy] : copies) {
      const replica::Replica& core = *copy->replica();
      reached.epoch = std::max(reached.epoch, core.partition_epoch());
      reached.committed = std::max(reached.committed, core.high_watermark());
      reached.end = std::max(reached.end, core.log_end());
    }
    if (is_followed && !reached.rule_from) reached.rule_from = reached.end;
    check(id, copies);
  }
}

void SiteWatch::check(const base::TopicIdPartition& id, const ReplicaWatch::Copies& copies) {
  const Reached& reached = reached_.at(id.partition);
  const metadata::Partition& partition = *image_->partition(id);
  // A leader learns its new ISR from the controller's response, before any metadata has it.
  if (partition.partition_epoch < reached.epoch) return;
  const auto problem = [&](const std::string& text) {
    trial_->problems().add(fmt::format("{}-{} with min.insync.replicas={} and {}={}: {}",
                                       topic_.view(), id.partition.value(), minimums_.replicas,
                                       key_, minimums_.sites, text));
  };
  std::vector<base::BrokerId> members = partition.isr.to_vector();
  for (const base::BrokerId member : partition.eligible_leader_replicas) members.push_back(member);
  for (const base::BrokerId member : members) {
    const auto copy = copies.find(server_of(member));
    if (copy == copies.end()) continue;
    const base::Offset end = copy->second->log()->durable_end();
    if (end >= reached.committed) continue;
    problem(fmt::format("broker {} may lead, and lacks the committed offsets {} to {}",
                        member.value(), end.value(), reached.committed.value() - 1));
  }
  const std::size_t sites = sites_among(*image_, members);
  if (reached.has_promised() && sites < minimums_.sites) {
    problem(fmt::format("the ISR and the ELR span too few sites: {}", sites));
  }
}

}  // namespace moldau::sim
