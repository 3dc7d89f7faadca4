#include "coordinator/group_host.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "config/share_settings.h"
#include "coordinator/offsets_retention.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

base::Milliseconds32 short_of(base::Milliseconds64 time) {
  return base::Milliseconds32(static_cast<std::int32_t>(time.count()));
}

coord::BoundedTime bounded_time(base::Milliseconds64 value, base::Milliseconds64 min,
                                base::Milliseconds64 max) {
  return {.value = short_of(value), .min = short_of(min), .max = short_of(max)};
}

coord::ConsumerSettings consumer_settings_of(const config::BrokerConfig& config) {
  const config::ConsumerGroupSettings& groups = config.consumer_groups;
  return {
      .session_timeout = bounded_time(groups.session_timeout, groups.session_timeout_min,
                                      groups.session_timeout_max),
      .heartbeat_interval = bounded_time(groups.heartbeat_interval, groups.heartbeat_interval_min,
                                         groups.heartbeat_interval_max),
      .assignment_interval =
          bounded_time(groups.assignment_interval, groups.assignment_interval_min,
                       groups.assignment_interval_max),
      .regex_refresh = short_of(groups.regex_refresh),
      .size_max = groups.members_max,
      .assignors = groups.assignors,
      .upgrades = groups.upgrades,
      .downgrades = groups.downgrades,
      .broker = config.node_id};
}

coord::ShareSettings share_settings_of(const config::ShareMemberSettings& groups) {
  return {
      .session_timeout = bounded_time(groups.session_timeout, groups.session_timeout_min,
                                      groups.session_timeout_max),
      .heartbeat_interval = bounded_time(groups.heartbeat_interval, groups.heartbeat_interval_min,
                                         groups.heartbeat_interval_max),
      .assignment_interval =
          bounded_time(groups.assignment_interval, groups.assignment_interval_min,
                       groups.assignment_interval_max),
      .initialize_retry_interval = groups.initialize_retry_interval,
      .size_max = groups.members_max};
}

coord::StreamsSettings streams_settings_of(const config::StreamsGroupSettings& groups) {
  return {.session_timeout = short_of(groups.session_timeout),
          .session_timeout_min = short_of(groups.session_timeout_min),
          .session_timeout_max = short_of(groups.session_timeout_max),
          .heartbeat_interval = short_of(groups.heartbeat_interval),
          .heartbeat_interval_min = short_of(groups.heartbeat_interval_min),
          .heartbeat_interval_max = short_of(groups.heartbeat_interval_max),
          .assignment_interval = short_of(groups.assignment_interval),
          .assignment_interval_min = short_of(groups.assignment_interval_min),
          .assignment_interval_max = short_of(groups.assignment_interval_max),
          .task_offset_interval = short_of(groups.task_offset_interval),
          .task_offset_interval_min = short_of(groups.task_offset_interval_min),
          .initial_delay = short_of(groups.initial_delay),
          .size_max = groups.members_max,
          .standbys = groups.standbys,
          .standbys_max = groups.standbys_max,
          .acceptable_recovery_lag = groups.acceptable_recovery_lag,
          .rack_tags = groups.rack_tags};
}

coord::GroupSettings settings_of(const config::BrokerConfig& config) {
  const config::GroupSettings& groups = config.groups;
  const config::OffsetsSettings& offsets = config.offsets;
  return {.session_timeout_min = short_of(groups.session_timeout_min),
          .session_timeout_max = short_of(groups.session_timeout_max),
          .initial_rebalance_delay = short_of(groups.initial_rebalance_delay),
          .group_size_max = groups.members_max,
          .offset_metadata_max = offsets.metadata_bytes_max,
          .offsets_retention = offsets.retention,
          .retention_check_interval = offsets.retention_check_interval,
          .commit_timeout = short_of(offsets.commit_timeout),
          .consumers = consumer_settings_of(config),
          .shares = share_settings_of(config::resolve_share_members(config.layers)),
          .streams = streams_settings_of(config.streams_groups)};
}

rt::Task<> sweep_for_room(GroupHost* host, bool expires) {
  host->sweep(coord::Sweep::kFinishedGroups);
  if (expires) host->sweep(coord::Sweep::kExpired);
  co_return;
}

}  // namespace

GroupHost::GroupHost(ReplicaManager& replicas, const config::BrokerConfig& config,
                     GroupCount& count)
    : replicas_(&replicas),
      count_(&count),
      settings_(settings_of(config)),
      kind_(replicas.loop(), "groups",
            {.codec = static_cast<record::Codec>(config.offsets.topic_codec), .level = {}},
            static_cast<std::size_t>(config.offsets.load_bytes)),
      full_log_(replicas.loop(), "groups", 1),
      scope_(replicas.loop()) {
  count.add_host(*this);
  replicas.partitions().set_coordinators(kOffsetsTopic, *this);
  if (config.layers.is_set("offsets.retention.minutes")) return;
  settings_.longer_retention = [this](const metadata::Image& image, std::string_view topic) {
    return longer_retention(image, topic);
  };
}

base::Milliseconds64 GroupHost::longer_retention(const metadata::Image& image,
                                                 std::string_view topic) const {
  using metadata::ResourceType;
  config::Layers layers = replicas_->node().config().layers;
  layers.set_dynamic(
      image.configs(ResourceType::kBroker, std::to_string(replicas_->node_id().value())),
      image.configs(ResourceType::kBroker, ""));
  const config::TopicConfig resolved =
      config::resolve_topic(layers, image.configs(ResourceType::kTopic, topic));
  return std::min(retention_of_records(resolved),
                  affordable_retention(settings_.offsets_retention, count().fill()));
}

void GroupHost::make_way() {
  needs_way_ = true;
  if (!scope_.stop_requested() && !std::exchange(sweeping_, true)) scope_.spawn(sweep_all_loops());
}

rt::Task<> GroupHost::sweep_all_loops() {
  // A sweep looks at every group, and may find none. The pause keeps it at about 1 % of a core.
  constexpr base::Duration kPauseOfGroup = std::chrono::microseconds(10);
  constexpr base::Duration kPauseMin = std::chrono::milliseconds(100);
  // The search for old offsets looks at every offset too.
  constexpr std::int64_t kSweepsForOneExpiry = 20;
  rt::Loop& loop = replicas_->loop();
  while (std::exchange(needs_way_, false) && !scope_.stop_requested()) {
    const auto groups = static_cast<std::int64_t>(count().count());
    const base::Duration pause = std::max(kPauseMin, kPauseOfGroup * groups);
    const bool expires = settings_.longer_retention && loop.now() >= next_expiry_;
    if (expires) next_expiry_ = loop.now() + pause * kSweepsForOneExpiry;
    for (GroupHost* host : count().hosts()) {
      co_await rt::call(loop, host->replicas_->loop(), sweep_for_room(host, expires));
    }
    co_await rt::sleep_for(loop, pause, scope_.token());
  }
  sweeping_ = false;
}

void GroupHost::tell_full() {
  make_way();
  count().note_refusal(replicas_->loop().now());
  if (!count().full()) {
    return full_log_.write(base::LogLevel::kWarn,
                           "a member, an assignment or an offset is refused: the groups of this "
                           "node take {} bytes, and "
                           "moldau.groups.bytes is {}, of which new ones may fill seven eighths; "
                           "delete groups that nobody needs, or raise it and "
                           "restart the node",
                           {count().bytes(), count().bytes_max()});
  }
  full_log_.write(base::LogLevel::kWarn,
                  "a new consumer group is refused: this node has {}, and moldau.groups.max is {}; "
                  "delete groups that nobody needs, or raise it and restart the node",
                  {count().count(), count().count_max()});
}

void GroupHost::hold(Partition& partition) {
  drivers_.push_back(std::make_unique<GroupDriver>(*this, *replicas_, partition));
}

rt::Task<> GroupHost::release(Partition& partition) {
  auto* driver = partition.attached<GroupDriver>();
  if (driver == nullptr) co_return;
  co_await driver->stop();
  std::erase_if(drivers_, [&](const auto& each) { return each.get() == driver; });
}

void GroupHost::image_published() {
  const ImagePtr image = replicas_->image();
  for (const auto& driver : drivers_) driver->image_published(image);
}

GroupDriver* GroupHost::find(const base::TopicIdPartition& id) const {
  const Partition* partition = replicas_->partitions().find(id);
  return partition == nullptr ? nullptr : partition->attached<GroupDriver>();
}

void GroupHost::for_each(const std::function<void(GroupDriver&)>& visit) const {
  for (const auto& driver : drivers_) visit(*driver);
}

void GroupHost::sweep(coord::Sweep what) {
  for (const auto& driver : drivers_) driver->sweep(what);
}

rt::Task<> GroupHost::stop() {
  co_await scope_.stop_and_join();
  for (const auto& driver : drivers_) co_await driver->stop();
}

}  // namespace moldau::broker
