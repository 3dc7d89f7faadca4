#include "linker/surveyor.h"

#include <algorithm>
#include <string>
#include <utility>

#include "apis/admin/config_resources.h"
#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/may.h"
#include "apis/security/residency_gate.h"
#include "config/describe.h"
#include "links/plan.h"
#include "links/settings_plan.h"
#include "links/survey.h"

namespace moldau::broker {
namespace {

class Surveyor {
 public:
  Surveyor(const ApiContext& shard, const RequestContext& context)
      : shard_(&shard), context_(&context), image_(shard.image()), gate_(shard, context, *image_) {}

  [[nodiscard]] std::int64_t stamp(links::VisitResponse answer) const {
    const std::string terms =
        std::string(allows(Operation::kAlterConfigs, answer.name) ? "alters " : "reads ") +
        gate_.client_region().value_or("");
    return links::stamp_of(std::move(answer), terms);
  }

  [[nodiscard]] std::vector<links::Surveyed> topics() const {
    std::vector<links::Surveyed> all;
    for (const auto& [id, topic] : image_->topics()) {
      if (may_see(*shard_, *context_, topic->name)) all.push_back(survey({*image_, *topic}));
    }
    return all;
  }

  [[nodiscard]] std::vector<wire::VisitSourceResponse::Setting> defaults() const {
    std::vector<wire::VisitSourceResponse::Setting> settings;
    for (const auto& [name, value] : mirrored_defaults(*shard_, *image_)) {
      settings.push_back({.name = name, .value = value});
    }
    return settings;
  }

 private:
  [[nodiscard]] bool allows(Operation operation, const base::TopicName& topic) const {
    return shard_->authorizer().allows(*context_, operation, ResourceType::kTopic, topic.view());
  }

  [[nodiscard]] links::Surveyed survey(const links::LocalTopic& topic) const {
    links::Surveyed told;
    told.name = topic.topic().name;
    told.topic_id = topic.id();
    told.partitions = static_cast<std::int32_t>(topic.partitions());
    if (const auto* first = topic.topic().partitions.find(base::PartitionIndex(0))) {
      told.replicas =
          static_cast<std::int32_t>(first->replicas.size() - first->removing_replicas.size());
    }
    told.may_describe_configs = allows(Operation::kDescribeConfigs, told.name);
    for (const auto& [key, value] : topic.settings()) {
      if (told.may_describe_configs && links::is_mirrored_setting(key, value, false)) {
        told.settings.push_back({.name = key, .value = value});
      }
    }
    links::VisitResponse answer;
    answer.name = told.name;
    answer.error_message =
        allows(Operation::kRead, told.name) ? gate_.refusal(topic.name()) : "no Read";
    if (answer.error_message.empty()) links::fill_visit_response(topic, {}, answer);
    told.stamp = stamp(std::move(answer));
    return told;
  }

  const ApiContext* shard_;
  const RequestContext* context_;
  ImagePtr image_;
  ResidencyGate gate_;
};

}  // namespace

config::Values mirrored_defaults(const ApiContext& shard, const metadata::Image& image) {
  config::Values defaults;
  for (const config::Entry& entry : config::describe_topic(layers_of(shard, image), {})) {
    const bool is_default = entry.source == config::Source::kDefault;
    if (entry.value && links::is_mirrored_setting(entry.name, *entry.value, is_default)) {
      defaults[entry.name] = *entry.value;
    }
  }
  return defaults;
}

void add_survey(const ApiContext& shard, const RequestContext& context,
                const std::vector<std::int64_t>& digests, wire::VisitSourceResponse& response) {
  const Surveyor surveyor(shard, context);
  for (links::VisitResponse& answer : response.topics) {
    if (answer.error_code == wire::ErrorCode::kNone) answer.stamp = surveyor.stamp(answer);
  }
  if (digests.empty() || digests.size() > links::kSurveyPartsMax) return;
  std::vector<links::Surveyed> topics = surveyor.topics();
  if (std::ranges::any_of(topics, &links::Surveyed::may_describe_configs)) {
    response.defaults = surveyor.defaults();
  }
  response.surveyed_cluster_id = shard.broker().cluster_id();
  response.parts = links::changed_parts(std::move(topics), digests);
}

}  // namespace moldau::broker
