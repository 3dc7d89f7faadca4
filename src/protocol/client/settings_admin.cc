#include "client/settings_admin.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

#include "client/internal/refusal.h"
#include "client/protection_admin.h"
#include "config/protection.h"
#include "rt/call_all.h"
#include "wire/alter_client_quotas_response.h"
#include "wire/describe_client_quotas_request.h"
#include "wire/describe_configs_request.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"
#include "wire/list_config_resources_request.h"
#include "wire/list_config_resources_response.h"

namespace moldau::client {
namespace {

constexpr std::int8_t kDeleteOperation = 1;
// A broker describes so many configs a request that more topics at a time could be refused.
constexpr std::size_t kResourcesAtATime = 1000;

bool belongs_to_broker(ConfigResource kind, const std::string& name) {
  const bool of_broker = kind == ConfigResource::kBroker || kind == ConfigResource::kBrokerLogger;
  return of_broker && !name.empty();
}

}  // namespace

std::string resource_text(ConfigResource kind, const std::string& name) {
  switch (kind) {
    case ConfigResource::kTopic:
      return "topic " + name;
    case ConfigResource::kBroker:
      return name.empty() ? "all brokers" : "broker " + name;
    case ConfigResource::kBrokerLogger:
      return "the log of broker " + name;
    case ConfigResource::kClientMetrics:
      return "client metrics " + name;
    case ConfigResource::kGroup:
      return "group " + name;
  }
  return name;
}

std::string failures_text(const std::vector<SettingsDescription>& all) {
  const auto failed = [](const SettingsDescription& one) { return !one.settings; };
  const auto first = std::ranges::find_if(all, failed);
  if (first == all.end()) return "";
  const auto others = std::ranges::count_if(all, failed) - 1;
  return first->settings.error().message +
         (others == 0 ? "" : ", and " + std::to_string(others) + " more");
}

template <class Response, class Request>
rt::Task<ClientResult<Response>> SettingsAdmin::ask(ConfigResource kind, std::string name,
                                                    Request request) {
  if (!belongs_to_broker(kind, name)) {
    co_return co_await cluster_->call_any<Response>(std::move(request),
                                                    cluster_->default_deadline());
  }
  std::int32_t id = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), id);
  if (error != std::errc() || end != name.data() + name.size()) {
    co_return fail(ClientErrorKind::kUsage, "broker " + name + ": a broker's name is its number");
  }
  CO_TRY(co_await cluster_->refresh(std::nullopt, cluster_->default_deadline()));
  co_return co_await cluster_->call_broker<Response>(base::BrokerId(id), std::move(request));
}

rt::Task<std::vector<SettingsDescription>> SettingsAdmin::describe(ConfigResource kind,
                                                                   std::vector<std::string> names) {
  rt::CallAll<std::vector<SettingsDescription>> calls(cluster_->loop());
  while (!names.empty()) {
    std::vector<std::string> together;
    const bool alone = belongs_to_broker(kind, names.back());
    do {
      together.push_back(std::move(names.back()));
      names.pop_back();
    } while (!alone && !names.empty() && !belongs_to_broker(kind, names.back()) &&
             together.size() < kResourcesAtATime);
    calls.add(cluster_->loop(), describe_together(kind, std::move(together)));
  }
  std::vector<SettingsDescription> all;
  for (auto& some : co_await calls) std::ranges::move(some, std::back_inserter(all));
  co_return all;
}

rt::Task<std::vector<SettingsDescription>> SettingsAdmin::describe_together(
    ConfigResource kind, std::vector<std::string> names) {
  wire::DescribeConfigsRequest request{.include_synonyms = true, .include_documentation = true};
  for (const std::string& name : names) {
    request.resources.push_back({.resource_type = static_cast<std::int8_t>(kind),
                                 .resource_name = name,
                                 .configuration_keys = std::nullopt});
  }
  auto answer =
      co_await ask<wire::DescribeConfigsResponse>(kind, names.front(), std::move(request));
  std::vector<SettingsDescription> all;
  if (!answer) {
    for (std::string& name : names) {
      all.push_back({.name = std::move(name), .settings = std::unexpected(answer.error())});
    }
    co_return all;
  }
  for (Settings& said : answer->results) {
    std::string name = said.resource_name;
    if (said.error_code == wire::ErrorCode::kNone) {
      all.push_back({.name = std::move(name), .settings = std::move(said)});
      continue;
    }
    const std::string what = resource_text(kind, name);
    all.push_back({.name = std::move(name),
                   .settings = std::unexpected(
                       internal::refusal(what, said.error_code, said.error_message))});
  }
  co_return all;
}

rt::Task<ClientResult<SettingsAdmin::Settings>> SettingsAdmin::describe_one(ConfigResource kind,
                                                                            std::string name) {
  std::vector<std::string> names{std::move(name)};
  auto said = co_await describe_together(kind, std::move(names));
  if (said.size() == 1) co_return std::move(said[0].settings);
  co_return fail(ClientErrorKind::kMalformed, "DescribeConfigs: not one result in the answer");
}

rt::Task<ClientResult<void>> SettingsAdmin::change(ConfigResource kind, std::string name,
                                                   std::vector<SettingChange> changes,
                                                   bool validate_only) {
  wire::IncrementalAlterConfigsRequest request{.validate_only = validate_only};
  request.resources.push_back(
      {.resource_type = static_cast<std::int8_t>(kind), .resource_name = name});
  config::Values protects;
  for (SettingChange& change : changes) {
    if (kind == ConfigResource::kTopic && config::is_protection_key(change.name) && change.value &&
        change.edit != SettingChange::Edit::kSubtract) {
      protects[change.name] = *change.value;
    }
    const std::int8_t operation = change.value ? std::to_underlying(change.edit) : kDeleteOperation;
    request.resources[0].configs.push_back({.name = std::move(change.name),
                                            .config_operation = operation,
                                            .value = std::move(change.value),
                                            .unknown_tags = std::move(change.tags)});
  }
  const auto answer =
      CO_TRY(co_await ask<wire::IncrementalAlterConfigsResponse>(kind, name, std::move(request)));
  for (const auto& said : answer.responses) {
    if (said.error_code == wire::ErrorCode::kNone) continue;
    co_return std::unexpected(
        internal::refusal(resource_text(kind, name), said.error_code, said.error_message));
  }
  if (validate_only || protects.empty()) co_return {};
  const auto has_all = [wanted = config::protection_of(protects)](const config::Protection& told) {
    const auto has = [&](const auto& hold) { return std::ranges::count(told.holds, hold) > 0; };
    return told.minimum >= wanted.minimum && std::ranges::all_of(wanted.holds, has);
  };
  CO_TRY(co_await await_protection(cluster_, std::move(name), has_all));
  co_return {};
}

rt::Task<ClientResult<std::vector<std::string>>> SettingsAdmin::names(ConfigResource kind) {
  // Without a list of kinds: the first version of the request has none.
  const auto answer = co_await cluster_->call_any<wire::ListConfigResourcesResponse>(
      wire::ListConfigResourcesRequest(), cluster_->default_deadline());
  std::vector<std::string> names;
  if (!answer && answer.error().kind == ClientErrorKind::kUnsupported) co_return names;
  if (!answer) co_return std::unexpected(answer.error());
  if (answer->error_code != wire::ErrorCode::kNone) {
    co_return std::unexpected(internal::refusal("the list of settings", answer->error_code));
  }
  for (const auto& said : answer->config_resources) {
    if (said.resource_type == static_cast<std::int8_t>(kind)) names.push_back(said.resource_name);
  }
  co_return names;
}

rt::Task<ClientResult<std::vector<SettingsAdmin::Quota>>> SettingsAdmin::quotas() {
  auto answer = CO_TRY(co_await cluster_->call_any<wire::DescribeClientQuotasResponse>(
      wire::DescribeClientQuotasRequest(), cluster_->default_deadline()));
  if (answer.error_code != wire::ErrorCode::kNone) {
    co_return std::unexpected(
        internal::refusal("the quotas", answer.error_code, answer.error_message));
  }
  co_return std::move(answer.entries).value_or(std::vector<Quota>());
}

rt::Task<ClientResult<void>> SettingsAdmin::change_quota(QuotaChange change, bool validate_only) {
  wire::AlterClientQuotasRequest request{.validate_only = validate_only};
  request.entries.push_back(std::move(change));
  const auto answer = CO_TRY(co_await cluster_->call_any<wire::AlterClientQuotasResponse>(
      std::move(request), cluster_->default_deadline()));
  for (const auto& said : answer.entries) {
    if (said.error_code == wire::ErrorCode::kNone) continue;
    co_return std::unexpected(internal::refusal("the quota", said.error_code, said.error_message));
  }
  co_return {};
}

}  // namespace moldau::client
