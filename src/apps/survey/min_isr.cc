#include "survey/min_isr.h"

#include <cstdlib>
#include <utility>

#include "base/result.h"
#include "client/admin.h"
#include "config/layers.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"

namespace moldau::survey {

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
           .configuration_keys = std::vector<std::string>{kMinIsrKey}});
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
        if (entry.name != kMinIsrKey) continue;
        found[base::TopicName(topic.resource_name)] = {
            .value = std::strtoul(entry.value.value_or("1").c_str(), nullptr, 10),
            .own = entry.config_source == std::to_underlying(config::Source::kTopic)};
      }
    }
  }
  co_return found;
}

}  // namespace moldau::survey
