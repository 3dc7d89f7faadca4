#include "controller/internal/view.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "config/table.h"
#include "controller/internal/stored_bytes.h"
#include "metadata/metadata_version.h"

namespace moldau::controller {

bool View::is_active(base::BrokerId broker) const {
  const auto* registration = image().broker(broker);
  return registration != nullptr && registration->active();
}

base::DirectoryId View::default_directory(base::BrokerId broker) const {
  const auto* registration = image().broker(broker);
  if (registration == nullptr) return base::kDirectoryUnassigned;
  const auto& dirs = registration->log_dirs;
  if (dirs.empty()) return base::kDirectoryMigrating;
  return dirs.size() == 1 ? dirs.front() : base::kDirectoryUnassigned;
}

config::Layers View::layers() const {
  config::Layers layers = settings.layers;
  layers.set_dynamic(
      image().configs(metadata::ResourceType::kBroker, std::to_string(settings.node_id.value())),
      image().configs(metadata::ResourceType::kBroker, ""));
  return layers;
}

config::Value View::topic_value(const metadata::Topic& topic, std::string_view key) const {
  const auto broker = [&](std::string_view name) -> const metadata::ConfigValues& {
    return image().configs(metadata::ResourceType::kBroker, name);
  };
  const config::Key* known = config::find_key(config::Scope::kTopic, key);
  ASSERT(known != nullptr);
  const metadata::ConfigValues* layers[] = {
      &image().configs(metadata::ResourceType::kTopic, topic.name.view()),
      &broker(std::to_string(settings.node_id.value())), &broker(""), &settings.layers.file};
  for (const metadata::ConfigValues* layer : layers) {
    const auto at = layer->find(key);
    if (at == layer->end()) continue;
    if (auto value = config::parse_value(*known, at->second)) return *value;
  }
  return {};
}

const View::LeaderRules& View::leader_rules(const metadata::Topic& topic) const {
  if (last_rules_.has_value() && last_rules_->topic == topic.id) return *last_rules_;
  const config::Value min_isr = topic_value(topic, "min.insync.replicas");
  const config::Value unclean = topic_value(topic, "unclean.leader.election.enable");
  const auto* number = std::get_if<std::int64_t>(&min_isr);
  const auto* flag = std::get_if<bool>(&unclean);
  const auto replicas =
      number == nullptr ? std::nullopt : std::optional(static_cast<std::int32_t>(*number));
  return last_rules_.emplace(
      LeaderRules{.topic = topic.id,
                  .minimum = metadata::minimum_of(image(), topic.name.view(), replicas),
                  .unclean_election = flag != nullptr && *flag});
}

ApiError View::check_broker_epoch(base::BrokerId broker, base::BrokerEpoch epoch) const {
  const auto* registration = image().broker(broker);
  if (registration == nullptr) {
    return {
        .code = wire::ErrorCode::kStaleBrokerEpoch,
        .message = "No broker registration found for broker id " + std::to_string(broker.value())};
  }
  if (registration->epoch != epoch) {
    return {.code = wire::ErrorCode::kStaleBrokerEpoch,
            .message = "Expected broker epoch " + std::to_string(registration->epoch.value()) +
                       ", but got broker epoch " + std::to_string(epoch.value())};
  }
  return {};
}

metadata::Record View::record(wire::MetadataRecord record) const {
  const std::int16_t version_of = metadata::record_version(record, version());
  return {.record = std::move(record), .version = version_of};
}

void View::add_link_notes(std::vector<metadata::Record>& records, std::size_t first) const {
  auto notes = settings.links->notes_for(image(), layers(), std::span(records).subspan(first));
  for (wire::ConfigRecord& note : notes) records.push_back(record(std::move(note)));
}

ApiError View::admit(std::vector<metadata::Record>& records, std::size_t first, Claim claim) const {
  std::int64_t growth = 0;
  for (const metadata::Record& record : std::span(records).subspan(first)) {
    const auto* setting = std::get_if<wire::ConfigRecord>(&record.record);
    if (setting == nullptr || !settings.links->must_fit(*setting)) {
      growth += growth_by(image(), record);
    }
    if (const auto* partition = std::get_if<wire::PartitionRecord>(&record.record)) {
      growth += replica_bytes(image(), std::ssize(partition->replicas));
    }
  }
  if (growth <= 0) return {};
  const std::int64_t max = settings.controller.metadata_bytes_max;
  std::int64_t limit = claim == Claim::kBulk ? bulk_bytes_of(max) : max;
  if (room_) {
    const std::size_t room = claim == Claim::kBulk ? std::min(room_->bulk, room_->any) : room_->any;
    limit = state.used_bytes() + static_cast<std::int64_t>(room);
  }
  const std::int64_t used = state.used_bytes() + admitted_bytes_;
  if (used + growth <= limit) {
    admitted_bytes_ += growth;
    return {};
  }
  records.resize(first);
  note_full(&FullLimits::bytes);
  return {.code = wire::ErrorCode::kPolicyViolation,
          .message = "This needs " + std::to_string(growth) + " bytes, and the cluster's " +
                     "metadata takes " + std::to_string(used) + " of the " + std::to_string(limit) +
                     " that are allowed for it. Delete topics, ACLs or settings, or raise "
                     "moldau.metadata.bytes on the controllers."};
}

}  // namespace moldau::controller
