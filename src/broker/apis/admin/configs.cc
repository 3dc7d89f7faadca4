// DescribeConfigs: the config table's answer for each resource, in the form of the wire, and
// ListConfigResources: what there is to describe. Source: core/.../server/ConfigHelper.scala (4.4).
#include <algorithm>
#include <set>
#include <utility>

#include "apis/admin/config_resources.h"
#include "apis/admin/described_configs.h"
#include "apis/admin/log_level.h"
#include "apis/api_context.h"
#include "apis/ask_partitions.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/response_sizes.h"
#include "base/number_text.h"
#include "config/describe.h"
#include "config/protection.h"
#include "config/rack_settings.h"
#include "config/replication_floor.h"
#include "controller/topic_name.h"
#include "metadata/default_copies.h"
#include "metadata/rack_rules.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

using Result = DescribedConfigs::Result;
using Resource = wire::DescribeConfigsRequest::DescribeConfigsResource;
using FoundConfigs = std::expected<std::vector<config::Entry>, ConfigRefusal>;

constexpr std::int16_t kDocumentationVersion = 3;
// More than these would hold the loop up.
constexpr std::size_t kDescribedHereMax = 100;
// A cluster has so many topics, and each is described once. All else can be named without end, and
// who asks for one config costs as much as who asks for all: so many are looked at for a request.
constexpr std::size_t kOtherConfigsMax = 1'000'000;

// What the resource's type asks of the principal, and how a refusal is told.
struct Guard {
  ResourceType type = ResourceType::kCluster;
  wire::ErrorCode error = wire::ErrorCode::kClusterAuthorizationFailed;
  std::string_view message = "Cluster authorization failed.";
};

std::optional<Guard> guard_of(std::int8_t resource_type) {
  switch (static_cast<ConfigType>(resource_type)) {
    case ConfigType::kTopic:
      return Guard{.type = ResourceType::kTopic,
                   .error = wire::ErrorCode::kTopicAuthorizationFailed,
                   .message = "Topic authorization failed."};
    case ConfigType::kGroup:
      return Guard{.type = ResourceType::kGroup,
                   .error = wire::ErrorCode::kGroupAuthorizationFailed,
                   .message = "Group authorization failed."};
    case ConfigType::kBroker:
    case ConfigType::kBrokerLogger:
    case ConfigType::kClientMetrics:
      return Guard{};
    case ConfigType::kUnknown:
      break;
  }
  return std::nullopt;
}

std::unexpected<ConfigRefusal> not_described(
    std::string why, wire::ErrorCode code = wire::ErrorCode::kInvalidRequest) {
  return std::unexpected(ConfigRefusal{.code = code, .message = std::move(why)});
}

// What one request sees: one image, and this node's settings under it. Any thread.
class Describer {
 public:
  explicit Describer(const ApiContext& shard)
      : node_id_(shard.node_id()),
        log_level_(log_level_name(shard)),
        image_(shard.image()),
        layers_(layers_of(shard, *image_)) {}

  [[nodiscard]] bool has_topic(const Resource& resource) const {
    return static_cast<ConfigType>(resource.resource_type) == ConfigType::kTopic &&
           image_->topic(resource.resource_name) != nullptr;
  }
  [[nodiscard]] FoundConfigs describe(std::int8_t type, const std::string& name) const {
    switch (static_cast<ConfigType>(type)) {
      case ConfigType::kTopic:
        return topic(name);
      case ConfigType::kBroker:
        if (name.empty()) return with_level_noted(config::describe_broker_defaults(layers_));
        if (auto why = not_this_node(name, " or empty string,")) return not_described(*why);
        return with_level_noted(with_default_copies(config::describe_broker(layers_)));
      case ConfigType::kBrokerLogger:
        if (name.empty()) return not_described("Broker id must not be empty");
        if (auto why = not_this_node(name, "")) return not_described(*why);
        return std::vector{root_logger()};
      case ConfigType::kGroup:
        if (name.empty()) return not_described("Group name must not be empty");
        return config::describe_group(layers_, image_->configs(ConfigType::kGroup, name));
      case ConfigType::kClientMetrics:
        if (name.empty()) {
          return not_described("Client metrics subscription name must not be empty");
        }
        return config::describe_client_metrics(layers_,
                                               image_->configs(ConfigType::kClientMetrics, name));
      case ConfigType::kUnknown:
        break;
    }
    return not_described("Unsupported resource type: " + std::to_string(type));
  }

 private:
  [[nodiscard]] FoundConfigs topic(const std::string& name) const {
    if (auto problem = controller::topic_name_problem(name)) {
      return not_described(std::move(*problem), wire::ErrorCode::kInvalidTopicException);
    }
    const metadata::Topic* found = image_->topic(name);
    if (found == nullptr) return not_described("", wire::ErrorCode::kUnknownTopicOrPartition);
    auto entries = config::describe_topic(layers_, image_->configs(ConfigType::kTopic, name));
    std::erase_if(entries, [this](const config::Entry& entry) { return awaits_level(entry); });
    config::show_default(entries, config::kMinIsrKey,
                         metadata::shown_min_isr(unset_minimum(), *found));
    return entries;
  }

  [[nodiscard]] metadata::Minimum unset_minimum() const {
    return metadata::minimum_with(*image_, {}, std::nullopt);
  }

  // Unset keys show what a new topic would get.
  [[nodiscard]] std::vector<config::Entry> with_default_copies(
      std::vector<config::Entry> entries) const {
    const auto number = [&entries](std::string_view key) {
      const auto entry = std::ranges::find(entries, key, &config::Entry::name);
      return static_cast<std::int32_t>(base::parse_integer(entry->value.value_or("")).value_or(1));
    };
    if (!metadata::has_kafka_node(*image_)) {
      const std::int32_t replicas = metadata::replicas_as_far_as_brokers(*image_);
      config::show_default(entries, config::kDefaultReplicasKey, replicas);
      config::show_default(entries, config::kOffsetsReplicasKey, replicas);
      for (const std::string topic : {"transaction.state.log", "share.coordinator.state.topic"}) {
        const std::string factor = topic + ".replication.factor";
        config::show_default(entries, factor, number(config::kOffsetsReplicasKey));
        const auto copies = static_cast<std::size_t>(number(factor));
        if (!metadata::has_min_isr_by_replicas(*image_)) continue;
        config::show_default(entries, topic + ".min.isr",
                             unset_minimum().capped_at(copies).replicas);
      }
    }
    const auto replicas = static_cast<std::size_t>(number(config::kDefaultReplicasKey));
    config::show_default(entries, config::kMinIsrKey, unset_minimum().capped_at(replicas).replicas);
    return entries;
  }

  // Apache Kafka's controller stores a minimum of racks for all brokers, and raises no level.
  [[nodiscard]] bool awaits_level(const config::Entry& entry) const {
    return entry.source == config::Source::kDynamicDefaultBroker && entry.value &&
           metadata::is_rack_rule(entry.name, *entry.value) && !metadata::rack_rules_count(*image_);
  }
  [[nodiscard]] FoundConfigs with_level_noted(std::vector<config::Entry> entries) const {
    for (config::Entry& entry : entries) {
      if (awaits_level(entry))
        config::add_reason_without_effect(entry, config::kNeedsRackRulesLevel);
    }
    return entries;
  }

  [[nodiscard]] std::optional<std::string> not_this_node(const std::string& name,
                                                         const std::string& or_what) const {
    const auto node = parse_node_name(name);
    if (!node) return "Broker id must be an integer, but it is: " + name;
    if (*node == node_id_) return std::nullopt;
    return "Unexpected broker id, expected " + std::to_string(node_id_.value()) + or_what +
           " but received " + name;
  }

  [[nodiscard]] config::Entry root_logger() const {
    config::Entry entry;
    entry.name = kRootLogger;
    entry.value = log_level_;
    entry.source = config::Source::kDynamicBrokerLogger;
    return entry;
  }

  base::BrokerId node_id_;
  std::string log_level_;
  ImagePtr image_;
  config::Layers layers_;
};

void fill(Result& result, const std::vector<config::Entry>& entries,
          const wire::DescribeConfigsRequest& request,
          const std::optional<std::vector<std::string>>& keys, std::int16_t version) {
  for (const config::Entry& entry : entries) {
    // An empty list means all, as in Kafka.
    const bool asked =
        !keys || keys->empty() || std::ranges::find(*keys, entry.name) != keys->end();
    if (!asked) continue;
    auto& row = result.configs.emplace_back();
    row.name = entry.name;
    row.value = entry.value;
    row.read_only = entry.read_only;
    row.config_source = static_cast<std::int8_t>(entry.source);
    row.is_sensitive = entry.sensitive;
    row.documentation = std::nullopt;
    if (version >= kDocumentationVersion) row.config_type = static_cast<std::int8_t>(entry.type);
    if (version >= kDocumentationVersion && request.include_documentation &&
        !entry.documentation.empty()) {
      row.documentation = entry.documentation;
    }
    if (!request.include_synonyms) continue;
    for (const config::Synonym& synonym : entry.synonyms) {
      auto& listed = row.synonyms.emplace_back();
      listed.name = synonym.name;
      listed.value = synonym.value;
      listed.source = static_cast<std::int8_t>(synonym.source);
    }
  }
}

Result result_for(const Resource& resource, wire::ErrorCode code = wire::ErrorCode::kNone,
                  std::optional<std::string> message = "") {
  Result result;
  result.error_code = code;
  result.error_message = std::move(message);
  result.resource_type = resource.resource_type;
  result.resource_name = resource.resource_name;
  return result;
}

// A question as it is answered, with what may not be seen taken out of it. Any thread.
struct Question {
  Describer describer;
  wire::DescribeConfigsRequest request;
  std::vector<Result> refused;
  std::int16_t version = 0;
  std::size_t bytes_max = 0;
};

Result too_much(const Resource& resource, const std::string& what) {
  return result_for(resource, wire::ErrorCode::kInvalidRequest,
                    "The resources of the request have more than " + what +
                        ": ask for fewer resources at a time.");
}

DescribedConfigs answer_to(Question question) {
  DescribedConfigs answer(question.version);
  std::size_t others = 0;  // configs of what is not a topic that is named for the first time
  std::set<std::pair<std::int8_t, std::string_view>> told;
  for (const Resource& resource : question.request.resources) {
    const bool again = !told.emplace(resource.resource_type, resource.resource_name).second;
    if (others > kOtherConfigsMax || answer.bytes() > question.bytes_max) {
      question.refused.push_back(
          others > kOtherConfigsMax
              ? too_much(resource, std::to_string(kOtherConfigsMax) + " configs")
              : too_much(resource, std::to_string(question.bytes_max) + " bytes of configs"));
      continue;
    }
    const FoundConfigs found =
        question.describer.describe(resource.resource_type, resource.resource_name);
    if (!found) {
      answer.add(result_for(resource, found.error().code, found.error().message));
      continue;
    }
    Result result = result_for(resource);
    fill(result, *found, question.request, resource.configuration_keys, question.version);
    answer.add(std::move(result));
    if (again || !question.describer.has_topic(resource)) others += found->size();
  }
  for (Result& result : question.refused) answer.add(std::move(result));
  return answer;
}

// Takes what the principal may not see out of the request, and yields the answers for it.
std::vector<Result> take_refused(const ApiContext& shard, const RequestContext& context,
                                 wire::DescribeConfigsRequest& request) {
  std::vector<Result> refused;
  std::erase_if(request.resources, [&](const Resource& resource) {
    const Guard guard = *guard_of(resource.resource_type);
    const std::string_view name =
        guard.type == ResourceType::kCluster ? kClusterResource : resource.resource_name;
    const bool allowed =
        shard.authorizer().authorize(context, Operation::kDescribeConfigs, guard.type, name);
    if (!allowed) refused.push_back(result_for(resource, guard.error, std::string(guard.message)));
    return !allowed;
  });
  return refused;
}

// On the partition's loop, which may get the settings after the loop that asks.
rt::Task<bool> may_remove_protected(ApiContext* shard, base::TopicIdPartition id,
                                    const config::Protection* protection) {
  Partition* partition = shard->partitions().find_awake(id);
  if (partition == nullptr || partition->log() == nullptr || !partition->is_leader()) {
    co_return false;
  }
  co_return partition->config().protection != *protection || partition->log()->removes_protected();
}

// Answers for the topic instead of the settings, if it is asked with kProtectionInForceKey and that
// is not so. Only the request's first topic counts, which bounds the work.
rt::Task<> hold_back_protection(ApiContext* shard, ImagePtr image, Question* question) {
  std::vector<Resource>& resources = question->request.resources;
  if (resources.empty() || !question->describer.has_topic(resources.front())) co_return;
  const auto& keys = resources.front().configuration_keys;
  if (!keys || std::ranges::count(*keys, config::kProtectionInForceKey) == 0) co_return;
  const metadata::Topic* topic = image->topic(resources.front().resource_name);
  const config::Protection protection =
      config::protection_of(image->configs(ConfigType::kTopic, topic->name.view()));
  std::vector<PartitionQuestion<bool, const config::Protection*>> replicas;
  for (const auto& [index, partition] : topic->partitions) {
    const auto located = locate(*shard, topic, wire::ErrorCode::kNone, index);
    if (located) replicas.push_back({.at = *located, .terms = &protection, .answer = false});
  }
  replicas = co_await ask_partitions(*shard, std::move(replicas), &may_remove_protected);
  const auto busy = std::ranges::find_if(replicas, [](const auto& one) { return one.answer; });
  if (busy == replicas.end()) co_return;
  question->refused.push_back(
      result_for(resources.front(), wire::ErrorCode::kRequestTimedOut,
                 "a removal of records from " +
                     base::TopicPartition{topic->name, busy->at.id.partition}.to_string() +
                     " had begun before, and has not ended"));
  resources.erase(resources.begin());
}

// A type that nobody knows spoils the whole request, as in Kafka.
std::optional<DescribedConfigs> refuse_strangers(const wire::DescribeConfigsRequest& request,
                                                 std::int16_t version) {
  const auto stranger = std::ranges::find_if(request.resources, [](const Resource& resource) {
    return !guard_of(resource.resource_type);
  });
  if (stranger == request.resources.end()) return std::nullopt;
  DescribedConfigs answer(version);
  for (const Resource& resource : request.resources) {
    answer.add(result_for(resource, wire::ErrorCode::kInvalidRequest,
                          "Unsupported resource type: " + std::to_string(stranger->resource_type)));
  }
  return answer;
}

}  // namespace

rt::Task<Answer> serve_describe_configs(ApiContext& shard, Request request) {
  const RequestContext& context = request.context;
  wire::DescribeConfigsRequest message;
  if (auto refused = read_body(shard, request, message)) co_return std::move(*refused);
  std::optional<DescribedConfigs> described = refuse_strangers(message, context.api_version);
  if (!described) {
    const bool here = message.resources.size() <= kDescribedHereMax;
    auto refused = take_refused(shard, context, message);
    Question question{.describer = Describer(shard),
                      .request = std::move(message),
                      .refused = std::move(refused),
                      .version = context.api_version,
                      .bytes_max = described_bytes_max(shard)};
    co_await hold_back_protection(&shard, shard.image(), &question);
    if (here) {
      described = answer_to(std::move(question));
    } else {
      described = co_await rt::run_work(shard.loop(), [question = std::move(question)]() mutable {
        return answer_to(std::move(question));
      });
    }
  }
  base::Milliseconds32 throttle(0);
  if (has_quotas(shard)) throttle = co_await pause_after_request(shard, context);
  co_return described->answer(shard, context, throttle);
}

rt::Task<wire::ListConfigResourcesResponse> handle_list_config_resources(
    ApiContext& shard, RequestContext context, wire::ListConfigResourcesRequest request) {
  wire::ListConfigResourcesResponse response;
  if (!shard.authorizer().authorize(context, Operation::kDescribeConfigs, ResourceType::kCluster,
                                    kClusterResource)) {
    response.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
    co_return response;
  }
  std::set<ConfigType> served{ConfigType::kClientMetrics};
  if (context.api_version > 0) {
    served.insert(
        {ConfigType::kTopic, ConfigType::kBroker, ConfigType::kBrokerLogger, ConfigType::kGroup});
  }
  std::set<ConfigType> asked;
  for (const std::int8_t type : request.resource_types) asked.insert(ConfigType{type});
  if (asked.empty()) asked = served;
  if (!std::ranges::includes(served, asked)) {
    response.error_code = wire::ErrorCode::kUnsupportedVersion;
    co_return response;
  }
  const auto add = [&](ConfigType type, std::string name) {
    auto& listed = response.config_resources.emplace_back();
    listed.resource_type = static_cast<std::int8_t>(type);
    listed.resource_name = std::move(name);
  };
  const ImagePtr image = shard.image();
  for (const ConfigType type : {ConfigType::kGroup, ConfigType::kClientMetrics}) {
    if (!asked.contains(type)) continue;
    for (const auto& [resource, values] : image->configs()) {
      if (resource.type == type) add(type, resource.name);
    }
  }
  for (const ConfigType type : {ConfigType::kBrokerLogger, ConfigType::kBroker}) {
    if (!asked.contains(type)) continue;
    for (const auto& [id, broker] : image->brokers()) {
      const bool reachable = !broker.fenced && broker.endpoint(context.listener->name) != nullptr;
      if (reachable) add(type, std::to_string(id.value()));
    }
  }
  if (asked.contains(ConfigType::kTopic)) {
    for (const auto& [name, id] : image->topic_names()) add(ConfigType::kTopic, name);
  }
  co_return response;
}

}  // namespace moldau::broker
