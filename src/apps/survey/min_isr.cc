#include "survey/min_isr.h"

#include <algorithm>
#include <cstdlib>
#include <tuple>
#include <utility>

#include "base/result.h"
#include "client/admin.h"
#include "config/layers.h"
#include "config/rack_settings.h"
#include "config/residency.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"

namespace moldau::survey {

std::vector<std::string> MinIsr::keys() {
  return {kMinIsrKey, std::string(config::kMinRacksKey), std::string(config::kMinRegionsKey),
          std::string(config::kResidencyKey)};
}

void MinIsr::take(std::string_view key, const std::string& text, bool is_own) {
  const std::pair read(std::max(1, static_cast<int>(std::strtol(text.c_str(), nullptr, 10))),
                       is_own);
  if (key == kMinIsrKey) std::tie(value, own) = read;
  if (key == config::kMinRacksKey) std::tie(racks, own_racks) = read;
  if (key == config::kMinRegionsKey) std::tie(regions, own_regions) = read;
  if (key == config::kResidencyKey) residency = text;
}

rt::Task<client::ClientResult<MinIsrs>> read_min_isrs(client::Cluster* cluster,
                                                      std::set<base::TopicName> topics) {
  constexpr std::size_t kTopicsInRequestMax = 1000;
  MinIsrs found;
  for (auto next = topics.begin(); next != topics.end();) {
    wire::DescribeConfigsRequest request;
    for (; next != topics.end() && request.resources.size() < kTopicsInRequestMax; ++next) {
      request.resources.push_back(
          {.resource_type = std::to_underlying(client::ConfigResource::kTopic),
           .resource_name = next->value(),
           .configuration_keys = MinIsr::keys()});
    }
    const auto response = CO_TRY(co_await cluster->call_any<wire::DescribeConfigsResponse>(
        std::move(request), cluster->default_deadline()));
    for (const auto& topic : response.results) {
      if (topic.error_code == wire::ErrorCode::kUnknownTopicOrPartition) continue;
      if (topic.error_code != wire::ErrorCode::kNone) {
        co_return client::fail(topic.error_code, "cannot read min.insync.replicas of topic " +
                                                     topic.resource_name + ": " +
                                                     wire::to_string(topic.error_code));
      }
      for (const auto& entry : topic.configs) {
        found[base::TopicName(topic.resource_name)].take(
            entry.name, entry.value.value_or(""),
            entry.config_source == std::to_underlying(config::Source::kTopic));
      }
    }
  }
  co_return found;
}

}  // namespace moldau::survey
