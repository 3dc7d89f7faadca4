#include "sim/scenario/operator_links.h"

#include <algorithm>

#include "link_verify/verify.h"

namespace moldau::sim {

SeenLink seen_link(const wire::DescribeLinksResponse::Link& link) {
  SeenLink seen{.merges = link.mode == "merge",
                .paused = link.state == wire::link_word::kPaused,
                .state = link.state,
                .problem = link.problem};
  for (std::size_t at = 0; at < link.pattern.size();) {
    const std::size_t bar = std::min(link.pattern.find('|', at), link.pattern.size());
    seen.pattern.insert(link.pattern.substr(at, bar - at));
    at = bar + 1;
  }
  for (const auto& topic : link.topics) {
    SeenCopy& copy = seen.topics[topic.name.value()];
    copy = {.state = topic.state, .problem = topic.problem, .lag = topic.lag_records};
    for (const auto& skip : topic.skipped) {
      copy.skipped.push_back({.partition = static_cast<std::size_t>(skip.partition.value()),
                              .from = skip.from_offset.value(),
                              .upto = skip.end_offset.value()});
    }
  }
  return seen;
}

std::optional<Remedy> remedy_in(const std::string& problem) {
  if (problem.contains("link rejoin")) return Remedy::kRejoin;
  if (problem.contains("--skip-gap")) return Remedy::kSkipGap;
  if (problem.contains("--skip-lost")) return Remedy::kSkipLost;
  return std::nullopt;
}

wire::ManageLinkRequest remedy_request(Remedy remedy, LinkRoute route, const std::string& topic) {
  if (remedy == Remedy::kSkipLost) {
    auto request = client::link_request(wire::LinkCommand::kResume, route.name());
    request.settings.push_back(
        {.name = std::string(wire::link_setting::kSkipLost), .value = "true"});
    return request;
  }
  return client::link_request(
      remedy == Remedy::kRejoin ? wire::LinkCommand::kRejoin : wire::LinkCommand::kSkipGap,
      route.name(), {base::TopicName(topic)});
}

std::string pattern_of(const TopicSet& topics) {
  std::string pattern;
  for (const std::string& name : topics) pattern += (pattern.empty() ? "" : "|") + name;
  return pattern;
}

rt::Task<std::map<std::string, bool>> verdicts_of(client::Cluster* cluster, LinkRoute route) {
  using Kind = link_verify::TopicVerdict::Kind;
  std::map<std::string, bool> equal;
  const auto verdicts = co_await link_verify::verify_link(cluster, route.name(), {});
  if (!verdicts) co_return equal;
  for (const link_verify::TopicVerdict& one : *verdicts) {
    if (one.kind != Kind::kEqual && one.kind != Kind::kDifferent) continue;
    equal[one.name.value()] = one.kind == Kind::kEqual;
  }
  co_return equal;
}

}  // namespace moldau::sim
