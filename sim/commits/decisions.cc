#include "sim/commits/decisions.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/assert.h"
#include "config/rack_settings.h"
#include "controller/bootstrap.h"
#include "controller/controller.h"
#include "metadata/delta.h"

namespace moldau::sim::commits {
namespace {

using base::BrokerId;
using metadata::Image;

void append(Image& image, const std::vector<metadata::Record>& records) {
  metadata::Delta delta(image);
  for (const metadata::Record& record : records) {
    const auto applied = delta.apply(record);
    ASSERT(applied.has_value());
  }
  image = delta.take_image();
}

// A new controller takes each decision, so none can depend on anything but the metadata.
template <class Call>
auto serve(Image& image, const Call& request, std::int64_t next_offset = 1) {
  controller::Settings settings;
  settings.node_id = BrokerId(100);
  controller::Controller core(std::move(settings));
  const auto loaded = core.load(image, base::Offset(0));
  ASSERT(loaded.has_value());
  base::Rng chance(1);
  const controller::Context context{
      .now = {}, .next_offset = base::Offset(next_offset), .chance = chance};
  const controller::Upkeep upkeep = core.activate(context, {});
  ASSERT(upkeep.records.empty());
  auto decision = core.decide(context, request);
  append(image, decision.records);
  return decision.response;
}

std::vector<BrokerId> brokers_of(std::string_view digits) {
  std::vector<BrokerId> ids;
  for (const char digit : digits) ids.emplace_back(digit - '0');
  return ids;
}

std::string digits_of(const metadata::Replicas& ids) {
  std::string digits;
  for (const BrokerId id : ids) digits += std::to_string(id.value());
  return digits;
}

void beat(Image& image, BrokerId id, bool want_fence) {
  serve(image, wire::BrokerHeartbeatRequest{.broker_id = id,
                                            .broker_epoch = image.broker(id)->epoch,
                                            .current_metadata_offset = base::Offset(100),
                                            .want_fence = want_fence});
}

void start(Image& image, BrokerId id) {
  const auto number = static_cast<std::size_t>(id.value());
  const base::BrokerEpoch last =
      image.broker(id) == nullptr ? base::BrokerEpoch(0) : image.broker(id)->epoch;
  wire::BrokerRegistrationRequest request;
  request.broker_id = id;
  request.incarnation_id = {.msb = 1, .lsb = static_cast<std::uint64_t>(last.value())};
  request.previous_broker_epoch = last;
  request.rack = kRacks.at(number);
  request.log_dirs = {base::DirectoryId(base::Uuid{.msb = 1, .lsb = number})};
  for (const auto& [name, range] : metadata::supported_features()) {
    request.features.push_back({.name = std::string(name),
                                .min_supported_version = range.min,
                                .max_supported_version = range.max});
  }
  const auto response = serve(image, request, last.value() + 1);
  ASSERT(response.error_code == wire::ErrorCode::kNone);
  beat(image, id, false);
}

bool set_minimum(Image& image, const metadata::Minimum& minimum) {
  wire::IncrementalAlterConfigsRequest request;
  auto& topic = request.resources.emplace_back();
  topic.resource_type = std::to_underlying(metadata::ResourceType::kTopic);
  topic.resource_name = "t";
  topic.configs = {
      {.name = "min.insync.replicas", .value = std::to_string(minimum.replicas)},
      {.name = std::string(config::kMinRacksKey), .value = std::to_string(minimum.racks)},
      {.name = std::string(config::kMinRegionsKey), .value = std::to_string(minimum.regions)}};
  return serve(image, request).responses.at(0).error_code == wire::ErrorCode::kNone;
}

void move_to(Image& image, std::optional<std::vector<BrokerId>> target) {
  wire::AlterPartitionReassignmentsRequest request;
  request.topics.emplace_back().name = base::TopicName("t");
  request.topics[0].partitions.emplace_back().replicas = std::move(target);
  serve(image, request);
}

}  // namespace

const Metadata* Decisions::first() {
  Image image;
  append(image,
         controller::bootstrap_records({.features = {{std::string(metadata::kElrFeature), 1}}}));
  for (int id = 0; id < std::ssize(kRacks); ++id) start(image, BrokerId(id));
  wire::CreateTopicsRequest request;
  request.topics.push_back(
      {.name = base::TopicName("t"), .num_partitions = -1, .replication_factor = -1});
  request.topics[0].assignments.emplace_back().broker_ids = brokers_of(bounds_.replicas);
  const base::TopicId topic = serve(image, request).topics.at(0).topic_id;
  const bool accepted = set_minimum(image, bounds_.minimums.front());
  ASSERT(accepted);
  return shared(Metadata{
      .image = image, .id = {topic, base::PartitionIndex(0)}, .minimum = bounds_.minimums.front()});
}

const Metadata* Decisions::after(const Metadata* from, Event event, int argument) {
  const Metadata*& known = events_[{from, {event, argument}}];
  if (known != nullptr) return known;
  Metadata next = *from;
  const auto index = static_cast<std::size_t>(argument);
  switch (event) {
    case Event::kFence:
    case Event::kUnfence:
      beat(next.image, BrokerId(argument), event == Event::kFence);
      break;
    case Event::kRestart:
      start(next.image, BrokerId(argument));
      break;
    case Event::kPrefer:
      serve(next.image, wire::ElectLeadersRequest{.topic_partitions = std::nullopt});
      break;
    case Event::kMove:
      move_to(next.image, brokers_of(bounds_.targets.at(index)));
      break;
    case Event::kCancel:
      move_to(next.image, std::nullopt);
      break;
    case Event::kSet:
      if (next.minimum == bounds_.minimums.at(index) ||
          !set_minimum(next.image, bounds_.minimums[index]))
        break;
      next.minimum = bounds_.minimums[index];
      ++next.changes;
      break;
  }
  return known = shared(std::move(next));
}

const Decided* Decisions::after(const Metadata* from, const Request* request) {
  Decided& known = decided_[{from, request}];
  if (known.next != nullptr) return &known;
  wire::AlterPartitionRequest call;
  call.broker_id = request->sender;
  call.topics.emplace_back().topic_id = from->id.topic_id;
  auto& data = call.topics[0].partitions.emplace_back();
  data.leader_epoch = request->change.leader_epoch;
  data.partition_epoch = request->change.partition_epoch;
  for (const replica::IsrMember& member : request->change.new_isr) {
    if (member.id == request->sender) call.broker_epoch = member.epoch;
    data.new_isr_with_epochs.push_back({.broker_id = member.id, .broker_epoch = member.epoch});
  }
  Metadata next = *from;
  const auto response = serve(next.image, call);
  known = {.next = shared(std::move(next)), .response = {.error = response.error_code}};
  if (response.topics.empty()) return &known;
  const auto& result = response.topics[0].partitions.at(0);
  known.response = {.error = result.error_code,
                    .leader_epoch = result.leader_epoch,
                    .partition_epoch = result.partition_epoch,
                    .isr = result.isr};
  return &known;
}

const Request* Decisions::shared(Request request) {
  // No rule depends on the order of an ISR.
  std::ranges::sort(request.change.new_isr, {}, &replica::IsrMember::id);
  std::string key{static_cast<char>(request.sender.value()),
                  static_cast<char>(request.change.leader_epoch.value()),
                  static_cast<char>(request.change.partition_epoch.value())};
  for (const auto& [id, epoch] : request.change.new_isr) {
    key += std::string{static_cast<char>(id.value()), static_cast<char>(epoch.value())};
  }
  return &requests_.try_emplace(key, std::move(request)).first->second;
}

const Metadata* Decisions::shared(Metadata next) {
  using std::to_string;
  const metadata::Partition& now = next.partition();
  next.text = "leader " + to_string(now.leader.value()) + " isr " + digits_of(now.isr) + " elr " +
              digits_of(now.eligible_leader_replicas) + " last " + digits_of(now.last_known_elr) +
              " replicas " + digits_of(now.replicas) + "+" + digits_of(now.adding_replicas) + "-" +
              digits_of(now.removing_replicas) + " epochs " + to_string(now.leader_epoch.value()) +
              "/" + to_string(now.partition_epoch.value()) + " minimum " +
              to_string(next.minimum.replicas) + to_string(next.minimum.racks) +
              to_string(next.minimum.regions) + "#" + to_string(next.changes) + " brokers ";
  for (const auto& [id, broker] : next.image.brokers()) {
    next.text += to_string(broker.epoch.value()) + (broker.fenced ? "f" : "");
  }
  return &images_.try_emplace(next.text, next).first->second;
}

}  // namespace moldau::sim::commits
