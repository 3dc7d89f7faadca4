#include "sim/scenario/operator_desk.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "client/group_admin.h"
#include "config/link_settings.h"
#include "config/protection.h"
#include "config/residency.h"
#include "link_state/state_texts.h"
#include "rt/sleep.h"
#include "sim/scenario/operator_links.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

constexpr std::uint64_t kKeysOfPartition = 3;
client::ProducerOptions desk_producer() {
  return {.delivery_timeout = std::chrono::seconds(5), .request_timeout = std::chrono::seconds(4)};
}

client::ClusterOptions brief_options(const Regions& world, std::size_t region) {
  client::ClusterOptions options = world.client_options(region);
  options.channel.request_timeout = std::chrono::seconds(30);
  options.call_timeout = std::chrono::seconds(30);
  options.patience = std::chrono::seconds(5);
  options.backoff_min = std::chrono::milliseconds(50);
  options.backoff_max = std::chrono::milliseconds(500);
  return options;
}

base::PartitionIndex partition_of(const SeenRecord& one) {
  return base::PartitionIndex(static_cast<std::int32_t>(one.partition));
}

record::NewRecord to_send(const SeenRecord& one, base::Timestamp now) {
  return {.timestamp = now, .key = base::as_bytes(one.key), .value = base::as_bytes(one.value)};
}

void take_log(SeenTopic& topic, std::size_t partition, const ReplicaLog& log) {
  topic.logs[partition] = {log.start.value(), log.stable.value(), log.end.value()};
  for (const LoggedRecord& one : log.records) {
    // A batch may reach below the log's start.
    if (one.offset < log.start) continue;
    topic.records.push_back({.partition = partition,
                             .offset = one.offset.value(),
                             .key = one.key,
                             .value = one.value.value_or(""),
                             .committed = !log.uncommitted.contains(one.offset),
                             .imported = log.imported.contains(one.offset)});
  }
}

}  // namespace

BriefClient::BriefClient(Regions& world, std::size_t region)
    : world_(&world), cluster_(world.loop(), brief_options(world, region)) {}

OperatorDesk::~OperatorDesk() {
  for (const auto& open : transactions_) {
    if (open != nullptr) world_->run(open->role.close());
  }
  for (const auto& member : members_) {
    if (member != nullptr) world_->run(member->role.close());
  }
}

// --- Looks

RegionsView OperatorDesk::glance() const {
  RegionsView view;
  for (std::size_t region = 0; region < kRegions; ++region) {
    const broker::ImagePtr image = world_->image(region);
    if (image == nullptr) continue;
    for (const auto& [id, topic] : image->topics()) {
      if (topic->name.view().starts_with("__")) continue;
      const config::Values& settings =
          image->configs(metadata::ResourceType::kTopic, topic->name.view());
      const config::TopicLink link = config::topic_link_of(settings);
      view.topics[{region, topic->name.value()}] = {
          .id = topic->id.to_string(),
          .writable = link.state == config::LinkState::kOpen,
          .draining = link.state == config::LinkState::kDraining,
          .compacted = config::text_at(settings, "cleanup.policy").contains("compact"),
          .merged = link.merged,
          .link = std::string(config::text_at(settings, config::kLinkNameKey)),
          .residency = std::string(config::text_at(settings, config::kResidencyKey)),
          .fence = std::string(config::text_at(settings, config::kLinkFenceKey)),
          .step = link.step,
          .lifted = std::string(config::text_at(settings, links::texts::kLiftedKey)),
          .holds = std::string(config::text_at(settings, config::kHoldsKey)),
          .minimum = std::string(config::text_at(settings, config::kMinRetentionKey)),
          .locked = settings.contains(config::kRetentionLockKey),
          .logs = std::vector<SeenLog>(topic->partitions.size())};
    }
  }
  return view;
}

void OperatorDesk::add_logs(RegionsView& view) {
  for (auto& [place, seen] : view.topics) {
    for (std::size_t i = 0; i < seen.logs.size(); ++i) {
      const auto index = static_cast<std::int32_t>(i);
      std::vector<ReplicaLog> logs = world_->logs(place.region, place.topic, index);
      if (logs.empty()) {
        // It rests, or is just being opened. A request wakes it, unless it is empty.
        BriefClient client(*world_, place.region);
        const auto info = world_->run(client.get()->topic(base::TopicName(place.topic)));
        if (info && i < info->partitions.size()) {
          client::Admin admin(*client.get());
          const auto range = world_->run(admin.offsets(*info)).at(i);
          if (range && range->latest == base::Offset(0)) continue;
        }
        logs = world_->logs(place.region, place.topic, index);
      }
      if (logs.empty()) seen.led = false;
      if (!logs.empty()) take_log(seen, i, logs.front());
    }
  }
}

void OperatorDesk::add_links(RegionsView& view, bool ask_sources) {
  for (std::size_t region = 0; region < kRegions; ++region) {
    BriefClient client(*world_, region);
    const auto told = world_->run(client::describe_links(client.get(), "", ask_sources));
    if (!told) {
      world_->fail("links cannot be described: " + told.error().message);
      continue;
    }
    for (const auto& link : told->links) {
      if (link.state == wire::link_word::kDeleted) continue;
      const auto from = std::ranges::find(kRegionNames, link.name) - kRegionNames.begin();
      view.links[{region, static_cast<std::size_t>(from)}] = seen_link(link);
    }
  }
}

void OperatorDesk::add_offsets(RegionsView& view) {
  for (std::size_t region = 0; region < kRegions; ++region) {
    BriefClient client(*world_, region);
    client::GroupAdmin admin(*client.get());
    const auto told = world_->run(admin.committed(base::GroupId(std::string(kOperatorsGroup))));
    for (const auto& one : told.value_or(std::vector<client::CommittedOffset>())) {
      const auto partition = static_cast<std::size_t>(one.partition.partition.value());
      view.offsets[{{region, one.partition.topic.value()}, partition}] = one.offset.value();
    }
  }
}

// --- Clients

std::vector<SentRecord> OperatorDesk::new_records(const SeenTopic& topic, std::size_t count) {
  std::vector<SentRecord> records(count);
  for (SentRecord& one : records) {
    one.record.partition = world_->rng().below(topic.logs.size());
    one.record.key =
        fmt::format("k{}.{}", one.record.partition, world_->rng().below(kKeysOfPartition));
    one.record.value = fmt::format("v{}", ++values_);
  }
  return records;
}

rt::Task<> OperatorDesk::write(client::Cluster* cluster, std::string topic,
                               std::vector<SentRecord>* records, base::Duration gap,
                               const bool* stop) {
  rt::Loop& loop = cluster->loop();
  client::Producer producer(*cluster, desk_producer(), [&](const client::Delivery& delivery) {
    for (std::size_t i = 0; i < delivery.tags.size(); ++i) {
      SentRecord& one = (*records)[delivery.tags[i]];
      if (delivery.base_offset) {
        one.acknowledged = world_->world().now();
        one.record.offset = delivery.base_offset->value() + static_cast<std::int64_t>(i);
      }
    }
  });
  for (std::size_t i = 0; i < records->size() && !*stop; ++i) {
    const SeenRecord& one = (*records)[i].record;
    const auto accepted = co_await producer.send(
        base::TopicName(topic), to_send(one, loop.wall_now()), partition_of(one), i);
    if (!accepted) break;
    if (loop.rng().chance(1, 2)) continue;
    if (!co_await producer.flush()) break;
    co_await rt::sleep_for(loop, up_to(loop.rng(), gap));
  }
  static_cast<void>(co_await producer.flush());
  co_await producer.close();
}

bool OperatorDesk::has_transaction(std::size_t region) const {
  return transactions_.at(region) != nullptr;
}

void OperatorDesk::begin_transaction(const TopicAt& place, const std::vector<SentRecord>& records,
                                     std::vector<client::GroupOffset> offsets) {
  auto& open = transactions_.at(place.region);
  open = std::make_unique<Connected<client::TransactionalProducer>>(
      *world_, place.region,
      client::TransactionOptions{.id = base::TransactionalId("teller"),
                                 .timeout = std::chrono::minutes(10)},
      desk_producer());
  bool usable = world_->run(open->role.init()).has_value();
  for (const SentRecord& one : records) {
    usable = usable && world_->run(open->role.send(base::TopicName(place.topic),
                                                   to_send(one.record, world_->loop().wall_now()),
                                                   partition_of(one.record)));
  }
  usable = usable && world_->run(open->role.flush());
  if (usable && !offsets.empty()) {
    const client::GroupPlace group{.group = base::GroupId(std::string(kOperatorsGroup))};
    usable = world_->run(open->role.send_offsets(group, std::move(offsets))).has_value();
  }
  if (!usable) end_transaction(place.region, false);
}

void OperatorDesk::end_transaction(std::size_t region, bool commit) {
  const auto open = std::move(transactions_.at(region));
  if (open == nullptr) return;
  std::ignore = world_->run(commit ? open->role.commit() : open->role.abort());
  world_->run(open->role.close());
}

void OperatorDesk::abort_any_transaction(std::size_t region) {
  end_transaction(region, false);
  begin_transaction({.region = region}, {}, {});
  end_transaction(region, false);
}

void OperatorDesk::join(const TopicAt& place) {
  leave(place.region);
  auto& member = members_.at(place.region);
  member = std::make_unique<Connected<client::GroupMember>>(
      *world_, place.region,
      client::GroupMemberOptions{.group = base::GroupId(std::string(kOperatorsGroup)),
                                 .topics = {base::TopicName(place.topic)},
                                 .session_timeout = std::chrono::seconds(10)});
  std::ignore = world_->run(member->role.join());
}

void OperatorDesk::leave(std::size_t region) {
  const auto member = std::move(members_.at(region));
  if (member == nullptr) return;
  std::ignore = world_->run(member->role.leave());
  world_->run(member->role.close());
}

}  // namespace moldau::sim
