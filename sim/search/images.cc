#include "sim/search/images.h"

#include <tuple>
#include <utility>

#include "base/assert.h"
#include "controller/bootstrap.h"
#include "controller/controller.h"
#include "links/controller_policy.h"
#include "metadata/delta.h"
#include "metadata/moldau_version.h"

namespace moldau::sim::search {
namespace {

metadata::Image image_after(const metadata::Image& image,
                            const std::vector<metadata::Record>& records) {
  metadata::Delta delta(image);
  for (const metadata::Record& record : records) {
    const auto applied = delta.apply(record);
    ASSERT(applied.has_value());
  }
  return delta.take_image();
}

// The text has all in which two images of a search can differ for a plan.
std::string text_of(const Images::Entry& entry) {
  std::string text = name_of(entry.cluster) + std::to_string(entry.deletions) + "\n";
  for (const auto& [id, topic] : entry.image.topics()) {
    text += id.to_string();
    text += std::to_string((*topic->partitions.begin()).value.leader_epoch.value()) + "\n";
  }
  for (const auto& [resource, values] : entry.image.configs()) {
    text.append(resource.name).append("\n");
    for (const auto& [key, value] : *values) text.append(key).append("=").append(value) += '\n';
  }
  return text;
}

}  // namespace

std::string name_of(Cluster cluster) { return std::array{"eu", "us", "asia"}.at(cluster); }

Images::Images()
    : controller_(std::make_unique<controller::Controller>(
          controller::Settings{.links = &links::controller_policy()})) {}
Images::~Images() = default;

ImageId Images::first(Cluster cluster) {
  std::vector<metadata::Record> records = controller::bootstrap_records(
      {.features = {{std::string(metadata::kMoldauVersionFeature), metadata::kMoldauLevel}}});
  wire::RegisterBrokerRecord broker;
  broker.broker_id = base::BrokerId(1);
  broker.fenced = false;
  for (const auto& [name, range] : metadata::supported_features()) {
    broker.features.push_back({.name = std::string(name),
                               .min_supported_version = range.min,
                               .max_supported_version = range.max});
  }
  broker.log_dirs = {base::DirectoryId(base::Uuid{.msb = 1, .lsb = 1})};
  records.push_back({.record = std::move(broker)});
  return add({.image = image_after({}, records), .cluster = cluster});
}

ImageId Images::add(Entry entry) {
  const auto [at, is_new] = ids_.emplace(text_of(entry), static_cast<ImageId>(entries_.size()));
  if (is_new) {
    Entry& added = entries_.emplace_back(std::move(entry));
    added.topic = links::LocalTopic::find(added.image, kTopic);
  }
  return at->second;
}

template <class Request>
ImageId Images::decide(ImageId id, const Request& request) {
  const Entry& before = entries_[id];
  // No topic id comes twice, and none depends on the order of the moves that have led here.
  base::Rng chance(before.cluster + (before.deletions << 8) + (before.image.topics().size() << 16));
  const controller::Context context{.next_offset = base::Offset(1), .chance = chance};
  controller_->deactivate();
  const auto loaded = controller_->load(before.image, base::Offset(0));
  ASSERT(loaded.has_value());
  std::ignore = controller_->activate(context, {});
  Entry after{.image = image_after(before.image, controller_->decide(context, request).records),
              .cluster = before.cluster,
              .deletions = before.deletions};
  if (after.image.topics().size() < before.image.topics().size()) ++after.deletions;
  return add(std::move(after));
}

ChangesId Images::number(ImageId planned_on, std::vector<links::Change> changes) {
  if (changes.empty()) return kNoChanges;
  std::vector<ChangesId>& planned = entries_[planned_on].planned;
  for (const ChangesId known : planned) {
    if (changes_[known].changes == changes) return known;
  }
  changes_.push_back({.changes = std::move(changes)});
  return planned.emplace_back(static_cast<ChangesId>(changes_.size() - 1));
}

ImageId Images::store(ImageId id, ChangesId changes) {
  if (changes == kNoChanges) return id;
  return stored_.get({id, changes}, [&] { return decide(id, changes_[changes]); });
}

ImageId Images::store(ImageId id, std::vector<links::Change> changes) {
  return store(id, number(id, std::move(changes)));
}

ImageId Images::create_topic(ImageId id) {
  wire::CreateTopicsRequest request;
  request.topics.push_back(
      {.name = base::TopicName(std::string(kTopic)), .num_partitions = 1, .replication_factor = 1});
  return decide(id, request);
}

ImageId Images::delete_topic(ImageId id) {
  wire::DeleteTopicsRequest request;
  request.topics.emplace_back().name = base::TopicName(std::string(kTopic));
  return decide(id, request);
}

}  // namespace moldau::sim::search
