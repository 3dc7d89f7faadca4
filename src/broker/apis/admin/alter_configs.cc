// AlterConfigs and IncrementalAlterConfigs on a broker. What only this node can say is said here:
// whether it may have new settings of its own, and its log level, which nobody stores.
// The rest goes to the controller, and the answers come in the order of the request. Source:
// core/.../server/ConfigAdminManager.scala (4.4).
#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "apis/admin/admin_checks.h"
#include "apis/admin/config_resources.h"
#include "apis/admin/log_level.h"
#include "apis/append.h"
#include "apis/broker_services.h"
#include "apis/forward.h"
#include "apis/handlers.h"
#include "base/text.h"
#include "config/providers.h"
#include "config/stored_checks.h"
#include "config/table.h"
#include "config/unused_settings.h"
#include "controller_server/controller_answers.h"
#include "rt/call.h"
#include "server/logins.h"

namespace moldau::broker {
namespace {

using Legacy = wire::AlterConfigsRequest::AlterConfigsResource;
using Incremental = wire::IncrementalAlterConfigsRequest::AlterConfigsResource;

enum class AlterOperation : std::int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

// What this node has said to a resource: nothing when it is the controller's to answer.
struct Verdict {
  bool answered = false;
  std::optional<ConfigRefusal> refusal;
};

ConfigRefusal bad_change(std::string why) { return {.message = std::move(why)}; }

bool removes(const wire::AlterConfigsRequest::AlterableConfig&) { return false; }
bool removes(const wire::IncrementalAlterConfigsRequest::AlterableConfig& config) {
  return config.config_operation == static_cast<std::int8_t>(AlterOperation::kDelete);
}

template <class Resource>
std::optional<ConfigRefusal> check_names(const Resource& resource) {
  std::set<std::string_view> names;
  std::string without_value;
  for (const auto& config : resource.configs) {
    if (!names.insert(config.name).second) return bad_change("Error due to duplicate config keys");
    if (config.value || removes(config)) continue;
    base::append_listed(without_value, config.name);
  }
  if (without_value.empty()) return std::nullopt;
  return bad_change("Null value not supported for : " + without_value);
}

using AlteredValues = std::expected<config::Values, ConfigRefusal>;

// The older request says everything that a broker shall have.
AlteredValues altered_values(config::Values, const Legacy& resource) {
  config::Values values;
  for (const auto& config : resource.configs) values[config.name] = *config.value;
  return values;
}

AlteredValues altered_values(config::Values values, const Incremental& resource) {
  for (const auto& config : resource.configs) {
    const auto operation = static_cast<AlterOperation>(config.config_operation);
    if (operation == AlterOperation::kSet) {
      values[config.name] = *config.value;
      continue;
    }
    if (operation == AlterOperation::kDelete) {
      values.erase(config.name);
      continue;
    }
    const bool appends = operation == AlterOperation::kAppend;
    if (!appends && operation != AlterOperation::kSubtract) {
      return std::unexpected(
          bad_change("Unknown operations type " + std::to_string(config.config_operation)));
    }
    const config::Key* key = config::find_key(config::Scope::kBroker, config.name);
    if (key == nullptr || key->type != config::Type::kList) {
      const std::string why = key == nullptr ? "Unknown config name: "
                              : appends      ? "Config value append is not allowed for config key: "
                                        : "Config value subtract is not allowed for config key: ";
      return std::unexpected(
          ConfigRefusal{.code = wire::ErrorCode::kInvalidConfig, .message = why + config.name});
    }
    const auto now = values.find(config.name);
    values[config.name] = config::edit_list(
        now == values.end() ? key->default_text().value_or("") : std::string_view(now->second),
        *config.value, appends ? config::ListEdit::kAppend : config::ListEdit::kSubtract);
  }
  return values;
}

// No broker has to check this value against its directories, so any broker takes it for another.
// That lets a drain cordon a broker that is down.
bool only_cordons_all(const Legacy&) { return false; }
bool only_cordons_all(const Incremental& resource) {
  constexpr auto kSet = static_cast<std::int8_t>(AlterOperation::kSet);
  return resource.configs.size() == 1 && resource.configs.front().name == "cordoned.log.dirs" &&
         resource.configs.front().config_operation == kSet && resource.configs.front().value == "*";
}

template <class Resource>
std::optional<ConfigRefusal> check_broker_change(const ApiContext& shard,
                                                 const Resource& resource) {
  const std::string& name = resource.resource_name;
  if (!name.empty()) {
    const auto node = parse_node_name(name);
    if (!node) return bad_change("Node id must be an integer, but it is: " + name);
    if (*node != shard.node_id()) {
      if (only_cordons_all(resource)) return std::nullopt;
      return bad_change("Unexpected broker id, expected " +
                        std::to_string(shard.node_id().value()) + ", but received " + name);
    }
  }
  const config::Layers before = layers_of(shard, *shard.image());
  config::Layers layers = before;
  config::Values& stored = name.empty() ? layers.dynamic_default : layers.dynamic_broker;
  auto altered = altered_values(stored, resource);
  if (!altered) return altered.error();
  config::Values news;
  std::ranges::set_difference(*altered, stored, std::inserter(news, news.end()));
  // A release that did not know a key has stored any value, which must not block other changes.
  if (auto valid = config::check_dynamic_broker(news, name.empty()); !valid) {
    return bad_change(valid.error());
  }
  if (auto valid = config::check_stored_references(news); !valid) return bad_change(valid.error());
  stored = std::move(*altered);
  if (auto valid = config::check_running_node(layers, news); !valid) {
    return bad_change(valid.error());
  }
  if (auto valid = config::check_cleaners(before, layers); !valid) {
    return bad_change(valid.error());
  }
  if (auto valid = config::check_unused_settings(before, layers); !valid) {
    return bad_change(valid.error());
  }
  return std::nullopt;
}

// Logins and stores that this node cannot use are refused before the cluster keeps them.
template <class Resource>
rt::Task<std::optional<ConfigRefusal>> try_security(ApiContext* shard, const Resource* resource) {
  if (parse_node_name(resource->resource_name) != shard->node_id()) co_return std::nullopt;
  const config::Layers before = layers_of(*shard, *shard->image());
  config::Layers layers = before;
  auto altered = altered_values(layers.dynamic_broker, *resource);
  if (!altered) co_return altered.error();
  layers.dynamic_broker = std::move(*altered);
  if (auto usable = shard->logins().try_out(before, layers); !usable)
    co_return bad_change(usable.error());
  const auto is_tls = [](const auto& config) { return config.name.contains("ssl."); };
  if (std::ranges::none_of(resource->configs, is_tls)) co_return std::nullopt;
  BrokerServices* node = &shard->broker();
  const auto usable =
      co_await rt::call(shard->loop(), node->loop0(), node->try_tls(std::move(layers)));
  if (usable) co_return std::nullopt;
  co_return bad_change(usable.error());
}

// Kafka serves loggers only with the newer request.
rt::Task<Verdict> judge_logger(ApiContext&, RequestContext, Legacy resource, bool) {
  co_return Verdict{
      .answered = true,
      .refusal = bad_change("Unknown resource type " + std::to_string(resource.resource_type))};
}
rt::Task<Verdict> judge_logger(ApiContext& shard, RequestContext context, Incremental resource,
                               bool validate_only) {
  const bool of_controller = context.listener->kind == ListenerKind::kController;  // as Kafka
  const Operation needed = of_controller ? Operation::kClusterAction : Operation::kAlterConfigs;
  if (!shard.authorizer().authorize(context, needed, ResourceType::kCluster, kClusterResource)) {
    co_return Verdict{.answered = true,
                      .refusal = ConfigRefusal{.code = wire::ErrorCode::kClusterAuthorizationFailed,
                                               .message = std::nullopt}};
  }
  auto refusal = co_await alter_log_level(shard, resource, validate_only);
  if (!refusal && !validate_only && !resource.configs.empty()) {
    shard.audit().change(AuditKind::kChange, context,
                         "set the log level of node " + resource.resource_name + " to " +
                             resource.configs.front().value.value_or(""));
  }
  co_return Verdict{.answered = true, .refusal = std::move(refusal)};
}

// The right comes first: the other refusals tell of the node's settings and files.
template <class Resource>
rt::Task<std::optional<ConfigRefusal>> judge_broker(ApiContext* shard, wire::ErrorCode right,
                                                    const Resource* resource) {
  if (right == wire::ErrorCode::kClusterAuthorizationFailed) {
    co_return ConfigRefusal{.code = right, .message = "Cluster authorization failed."};
  }
  if (right != wire::ErrorCode::kNone)
    co_return ConfigRefusal{.code = right, .message = std::nullopt};
  if (auto refusal = check_broker_change(*shard, *resource)) co_return refusal;
  co_return co_await try_security(shard, resource);
}

bool may_alter_brokers(const ApiContext& shard, const RequestContext& context) {
  return shard.authorizer().allows(context, Operation::kAlterConfigs, ResourceType::kCluster,
                                   kClusterResource);
}

// A broker cuts a share group's values to its own bounds, which a controller's file may lack.
template <class Resource>
std::optional<ConfigRefusal> check_share_bounds(const ApiContext& shard,
                                                const RequestContext& context,
                                                const Resource& resource) {
  config::Values set;
  for (const auto& config : resource.configs) {
    if (config.name.starts_with("share.") && !removes(config)) set[config.name] = *config.value;
  }
  if (set.empty() || context.listener->kind == ListenerKind::kController ||
      !shard.authorizer().allows(context, Operation::kAlterConfigs, ResourceType::kGroup,
                                 resource.resource_name)) {
    return std::nullopt;
  }
  const auto valid = config::check_group_bounds(layers_of(shard, *shard.image()), set);
  if (valid) return std::nullopt;
  return ConfigRefusal{.code = wire::ErrorCode::kInvalidConfig, .message = valid.error()};
}

template <class Resource>
bool is_about_broker(const Resource& resource) {
  return static_cast<ConfigType>(resource.resource_type) == ConfigType::kBroker;
}

template <class Resource>
rt::Task<Verdict> judge_change(ApiContext& shard, RequestContext context, Resource resource,
                               bool validate_only, wire::ErrorCode right_on_brokers) {
  auto refusal = check_names(resource);
  const auto type = static_cast<ConfigType>(resource.resource_type);
  if (!refusal && type == ConfigType::kBrokerLogger) {
    co_return co_await judge_logger(shard, std::move(context), std::move(resource), validate_only);
  }
  if (!refusal && type == ConfigType::kBroker) {
    refusal = co_await judge_broker(&shard, right_on_brokers, &resource);
  }
  if (!refusal && type == ConfigType::kGroup)
    refusal = check_share_bounds(shard, context, resource);
  const bool known = type == ConfigType::kBroker || type == ConfigType::kTopic ||
                     type == ConfigType::kGroup || type == ConfigType::kClientMetrics;
  if (!refusal && !known) {
    refusal = bad_change("Unknown resource type " + std::to_string(resource.resource_type));
  }
  co_return Verdict{.answered = refusal.has_value(), .refusal = std::move(refusal)};
}

using ResourceName = std::pair<std::int8_t, std::string>;
template <class Resource>
ResourceName resource_of(const Resource& resource) {
  return {resource.resource_type, resource.resource_name};
}

template <class Request>
rt::Task<std::vector<Verdict>> judge_changes(ApiContext& shard, RequestContext context,
                                             const Request& request) {
  wire::ErrorCode right = wire::ErrorCode::kNone;
  if (std::ranges::any_of(request.resources,
                          [](const auto& one) { return is_about_broker(one); })) {
    right = co_await confirm_broker_settings(&shard, context);
  }
  std::map<ResourceName, int> count;
  for (const auto& resource : request.resources) ++count[resource_of(resource)];
  std::vector<Verdict> verdicts;
  for (const auto& resource : request.resources) {
    if (count[resource_of(resource)] > 1) {
      verdicts.push_back(
          {.answered = true, .refusal = bad_change("Each resource must appear at most once.")});
    } else {
      verdicts.push_back(
          co_await judge_change(shard, context, resource, request.validate_only, right));
    }
  }
  co_return verdicts;
}

// The request with only what the controller has to answer, under the header it came with. Not every
// request that we can read may be written again: a client's tagged fields may be out of order.
template <class AlterRequest>
std::expected<base::SharedBytes, wire::WireError> frame_of_rest(
    const Request& request, const AlterRequest& message, const std::vector<Verdict>& verdicts) {
  AlterRequest rest;
  rest.validate_only = message.validate_only;
  for (std::size_t i = 0; i < verdicts.size(); ++i) {
    if (!verdicts[i].answered) rest.resources.push_back(message.resources[i]);
  }
  if (rest.resources.size() == message.resources.size()) return request.frame;
  wire::Writer out(request.frame.size());
  out.raw(request.frame.span().first(request.body_from));
  encode(rest, request.context.api_version, out);
  return TRY(out.finish()).flatten();
}

Answer refuse_to_forward(ApiContext& shard, const RequestContext& context, wire::WireError error) {
  LOG_WARN(
      shard.loop().log(), "network",
      "closing the connection from {peer}: its request cannot be passed on to the controller, api "
      "key {api_key} version {api_version}: {error}",
      context.peer.to_string(), static_cast<std::int16_t>(context.api_key), context.api_version,
      to_string(error));
  return {.frame = std::nullopt, .close = true};
}

const ConfigRefusal kNoRefusal{.code = wire::ErrorCode::kNone, .message = std::nullopt};

template <class Response>
auto answer_for(ResourceName name, ConfigRefusal said) {
  typename Response::AlterConfigsResourceResponse answer;
  answer.error_code = said.code;
  answer.error_message = std::move(said.message);
  answer.resource_type = name.first;
  answer.resource_name = std::move(name.second);
  return answer;
}

template <class AlterRequest>
ResponseOf<AlterRequest> in_order(const AlterRequest& request, const std::vector<Verdict>& verdicts,
                                  const ResponseOf<AlterRequest>& controller) {
  std::map<ResourceName, ConfigRefusal> answers;
  for (const auto& answer : controller.responses) {
    answers[resource_of(answer)] = {.code = answer.error_code, .message = answer.error_message};
  }
  ResponseOf<AlterRequest> response;
  response.throttle_time_ms = controller.throttle_time_ms;
  for (std::size_t i = 0; i < verdicts.size(); ++i) {
    ResourceName name = resource_of(request.resources[i]);
    ConfigRefusal said = verdicts[i].refusal.value_or(kNoRefusal);
    if (!verdicts[i].answered) {
      const auto found = answers.find(name);
      if (found != answers.end()) {
        said = found->second;
      } else {
        said.code = wire::ErrorCode::kUnknownServerError;
      }
    }
    response.responses.push_back(
        answer_for<ResponseOf<AlterRequest>>(std::move(name), std::move(said)));
  }
  return response;
}

template <class AlterRequest>
rt::Task<Answer> serve_alteration(ApiContext& shard, Request request) {
  AlterRequest message;
  if (auto refused = read_body(shard, request, message)) co_return std::move(*refused);
  const auto verdicts = co_await judge_changes(shard, request.context, message);
  ResponseOf<AlterRequest> controller;
  if (!std::ranges::all_of(verdicts, &Verdict::answered)) {
    auto rest = frame_of_rest(request, message, verdicts);
    if (!rest) co_return refuse_to_forward(shard, request.context, rest.error());
    auto frame = co_await ask_controller(shard, request.context, std::move(*rest), base::kNever);
    if (!frame) co_return refuse_forwarded(shard, request.context, message, frame.error());
    wire::Reader in(*frame);
    if (!wire::decode_response_header(request.context.api_key, request.context.api_version, in) ||
        !decode(controller, request.context.api_version, in)) {
      co_return Answer{.frame = std::nullopt, .close = true};
    }
  }
  auto response = in_order(message, verdicts, controller);
  base::Milliseconds32 throttle(0);
  if (has_quotas(shard)) throttle = co_await pause_after_request(shard, request.context);
  co_return throttled_answer(shard, request.context, response, throttle);
}

}  // namespace

rt::Task<Answer> serve_alter_configs(ApiContext& shard, Request request) {
  co_return co_await serve_alteration<wire::AlterConfigsRequest>(shard, std::move(request));
}

rt::Task<Answer> serve_incremental_alter_configs(ApiContext& shard, Request request) {
  co_return co_await serve_alteration<wire::IncrementalAlterConfigsRequest>(shard,
                                                                            std::move(request));
}

rt::Task<wire::IncrementalAlterConfigsResponse> handle_controllers_alter_configs(
    ApiContext& shard, RequestContext context, wire::IncrementalAlterConfigsRequest request) {
  wire::IncrementalAlterConfigsResponse own;
  for (Incremental& resource : std::exchange(request.resources, {})) {
    std::optional<ConfigRefusal> said;
    if (static_cast<ConfigType>(resource.resource_type) == ConfigType::kBrokerLogger) {
      const Verdict verdict =
          co_await judge_logger(shard, context, resource, request.validate_only);
      said = verdict.refusal.value_or(kNoRefusal);
    } else if (is_about_broker(resource) && !context.forwarded && !check_names(resource) &&
               may_alter_brokers(shard, context) && altered_values({}, resource)) {
      said = co_await try_security(&shard, &resource);
    }
    if (said) {
      own.responses.push_back(answer_for<wire::IncrementalAlterConfigsResponse>(
          resource_of(resource), std::move(*said)));
    } else {
      request.resources.push_back(std::move(resource));
    }
  }
  auto response = co_await handle_admin(shard, std::move(context), std::move(request));
  append(response.responses, std::move(own.responses));
  co_return response;
}

}  // namespace moldau::broker
