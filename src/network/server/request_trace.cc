#include "server/request_trace.h"

#include <string>
#include <string_view>

#include "server/config_keys.h"
#include "wire/alter_configs_request.h"
#include "wire/create_topics_request.h"
#include "wire/frame.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/printer.h"
#include "wire/registry.h"

namespace moldau::broker {
namespace {

template <class Configs>
void hide_secrets(ConfigType type, Configs& configs) {
  for (auto& config : configs) {
    const config::Key* key = find_config_key(type, config.name);
    const bool may_be_secret = key == nullptr || key->sensitive();
    if (config.value && may_be_secret && type != ConfigType::kBrokerLogger) {
      config.value = "[hidden]";
    }
  }
}
void hide_secrets(wire::CreateTopicsRequest& request) {
  for (auto& topic : request.topics) hide_secrets(ConfigType::kTopic, topic.configs);
}
// AlterConfigs and IncrementalAlterConfigs.
template <class Request>
void hide_secrets(Request& request) {
  for (auto& resource : request.resources) {
    hide_secrets(static_cast<ConfigType>(resource.resource_type), resource.configs);
  }
}

template <class Request>
bool print_without_secrets(std::int16_t version, wire::Reader& in, wire::Printer& out) {
  Request request;
  if (!decode(request, version, in)) return false;
  hide_secrets(request);
  print(request, version, out);
  return true;
}

bool print_message(const wire::MessageInfo& info, std::int16_t version, wire::Reader& in,
                   wire::Printer& out) {
  if (info.kind == wire::MessageKind::kRequest) {
    switch (static_cast<wire::ApiKey>(info.key)) {
      case wire::ApiKey::kCreateTopics:
        return print_without_secrets<wire::CreateTopicsRequest>(version, in, out);
      case wire::ApiKey::kAlterConfigs:
        return print_without_secrets<wire::AlterConfigsRequest>(version, in, out);
      case wire::ApiKey::kIncrementalAlterConfigs:
        return print_without_secrets<wire::IncrementalAlterConfigsRequest>(version, in, out);
      default:
        break;
    }
  }
  return info.print(in, version, out).has_value();
}

std::string printed(wire::MessageKind kind, wire::ApiKey key, std::int16_t version,
                    wire::Reader& in) {
  const wire::MessageInfo* info = wire::find_message(kind, static_cast<std::int16_t>(key));
  const bool known = version >= info->min_version && version <= info->max_version;
  std::string text;
  wire::Printer out(text, wire::PrintStyle::kText, kTracedMessageBytesMax);
  return known && print_message(*info, version, in, out) ? text : "(unreadable)";
}

void write(base::Logger& log, std::string_view what, const TracedRequest& traced,
           std::string_view message) {
  const ServedRequest& request = traced.request;
  LOG_TRACE(log, "request",
            "{} {api} (version {version}) of client \"{client}\" at {peer} on listener "
            "{listener}, correlation id {correlation_id}: {message}",
            what, name(request.api_key), request.api_version, request.client_id,
            traced.peer.to_string(), traced.listener.name, request.correlation_id, message);
}

}  // namespace

void trace_request(base::Logger& log, const TracedRequest& traced, const base::SharedBytes& body) {
  const ServedRequest& request = traced.request;
  wire::Reader in(body);
  write(log, "request", traced,
        printed(wire::MessageKind::kRequest, request.api_key, request.api_version, in));
}

void trace_answer(base::Logger& log, const TracedRequest& traced, const base::ByteChain& frame) {
  const wire::ApiKey key = traced.request.api_key;
  const wire::ApiInfo* api = wire::find_api(key);
  std::int16_t version = traced.request.api_version;
  // ApiVersions of a version that is not known is answered in the first one.
  if (version < api->min_version || version > api->max_version) version = api->min_version;
  wire::Reader in(frame.flatten());
  const bool has_header = wire::decode_response_header(key, version, in).has_value();
  write(log, "answer to", traced,
        has_header ? printed(wire::MessageKind::kResponse, key, version, in) : "(unreadable)");
}

}  // namespace moldau::broker
