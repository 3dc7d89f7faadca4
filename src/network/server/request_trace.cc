#include "server/request_trace.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "base/secret.h"
#include "config/link_settings.h"
#include "server/config_keys.h"
#include "wire/alter_configs_request.h"
#include "wire/change_links_request.h"
#include "wire/create_topics_request.h"
#include "wire/frame.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/manage_link_request.h"
#include "wire/manage_tier_request.h"
#include "wire/printer.h"
#include "wire/registry.h"
#include "wire/stage_fork_request.h"

namespace moldau::broker {
namespace {

constexpr auto kTracedLink = static_cast<ConfigType>(config::kLinkResourceType);

template <class Configs>
void hide_secrets(ConfigType type, Configs& configs) {
  for (auto& config : configs) {
    const bool has_value = std::optional<std::string>(config.value).has_value();
    if (has_value && may_be_secret(type, config.name)) config.value = std::string(base::kHidden);
  }
}
void hide_secrets(wire::ManageLinkRequest& request) { hide_secrets(kTracedLink, request.settings); }
void hide_secrets(wire::ChangeLinksRequest& request) {
  for (auto& change : request.changes) {
    const ConfigType type = change.of_link ? kTracedLink : ConfigType::kTopic;
    hide_secrets(type, change.expected);
    hide_secrets(type, change.settings);
  }
}
void hide_secrets(wire::StageForkRequest& request) { request.secret = {}; }
void hide_secrets(wire::ManageTierRequest& request) {
  request.job = {};
  if (request.fork) request.fork->secret = {};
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

struct HidingPrinter {
  wire::ApiKey key;
  bool (*print)(std::int16_t version, wire::Reader& in, wire::Printer& out);
};
template <class Request>
constexpr HidingPrinter kHiding{Request::kApiKey, &print_without_secrets<Request>};

// The requests that can have a secret in a text. No response has one.
constexpr HidingPrinter kHidingPrinters[] = {kHiding<wire::CreateTopicsRequest>,
                                             kHiding<wire::AlterConfigsRequest>,
                                             kHiding<wire::IncrementalAlterConfigsRequest>,
                                             kHiding<wire::ManageLinkRequest>,
                                             kHiding<wire::ChangeLinksRequest>,
                                             kHiding<wire::ManageTierRequest>,
                                             kHiding<wire::StageForkRequest>};

bool print_message(const wire::MessageInfo& info, std::int16_t version, wire::Reader& in,
                   wire::Printer& out) {
  const auto* hiding =
      std::ranges::find(kHidingPrinters, static_cast<wire::ApiKey>(info.key), &HidingPrinter::key);
  if (info.kind == wire::MessageKind::kRequest && hiding != std::end(kHidingPrinters)) {
    return hiding->print(version, in, out);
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
