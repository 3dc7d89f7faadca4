#include "sim/scenario/region_setup.h"

#include <fmt/core.h>

#include "sim/scenario/plan.h"
#include "sim/scenario/region_names.h"
#include "sim/scenario/scenario.h"

namespace moldau::sim {
namespace {

std::size_t voters_among(std::size_t nodes) { return nodes == 2 ? 1 : nodes; }

}  // namespace

std::string region_host(std::size_t region, std::size_t node) {
  return fmt::format("{}{}", kRegionNames.at(region), node + 1);
}

config::Properties region_properties(std::size_t region, std::size_t nodes, base::Rng& rng) {
  config::Properties properties = config::default_properties(std::string(kDataDirectory));
  std::string voters;
  for (std::size_t i = 0; i < voters_among(nodes); ++i) {
    voters += fmt::format("{}{}@{}:9093", i == 0 ? "" : ",", i + 1, region_host(region, i));
  }
  const RegionSettings settings{
      {"controller.quorum.bootstrap.servers", ""},
      {"controller.quorum.voters", voters},
      {"listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"},
      {"moldau.http.listener", ""},
      {"moldau.journal.bytes", "1048576"},
      {"moldau.disk.reserve.bytes", "1048576"},
      {"moldau.tail.cache.bytes", one_of(rng, {"0", "10000000"})},
      {"default.replication.factor", "1"},
      {"min.insync.replicas", nodes > 2 ? "2" : "1"},
      {"offsets.topic.replication.factor", std::to_string(nodes)},
      {"offsets.topic.num.partitions", "1"},
      {"transaction.state.log.replication.factor", std::to_string(nodes)},
      {"transaction.state.log.min.isr", "1"},
      {"transaction.state.log.num.partitions", "1"},
      {"auto.create.topics.enable", "false"},
      {"replica.lag.time.max.ms", "2000"},
      {"broker.session.timeout.ms", "1500"},
      {"broker.heartbeat.interval.ms", "300"},
      {"leader.imbalance.check.interval.seconds", one_of(rng, {"3", "300"})},
      {"metadata.log.max.record.bytes.between.snapshots", "5000"},
      {"log.cleaner.backoff.ms", "200"},
      {"log.flush.offset.checkpoint.interval.ms", "500"}};
  for (const auto& [key, value] : settings) properties.set(key, value);
  return properties;
}

void set_region_node(config::Properties& properties, std::size_t region, std::size_t node,
                     std::size_t nodes) {
  const std::string host = region_host(region, node);
  properties.set("node.id", std::to_string(node + 1));
  properties.set("advertised.listeners",
                 fmt::format("PLAINTEXT://{0}:9092,CONTROLLER://{0}:9093", host));
  if (node >= voters_among(nodes)) {
    properties.set("process.roles", "broker");
    properties.set("listeners", "PLAINTEXT://:9092");
    properties.set("advertised.listeners", fmt::format("PLAINTEXT://{}:9092", host));
  }
}

wire::ManageLinkRequest new_link(std::string name, const std::vector<Node*>& source,
                                 const RegionSettings& settings) {
  auto request = client::link_request(wire::LinkCommand::kCreate, std::move(name));
  std::string brokers;
  for (const Node* machine : source) {
    brokers += (brokers.empty() ? "" : ",") + machine->name() + ":9092";
  }
  request.settings.push_back({.name = "source", .value = brokers});
  for (const auto& [key, value] : settings)
    request.settings.push_back({.name = key, .value = value});
  return request;
}

rt::Task<wire::DescribeLinksResponse::Topic> linked_topic(client::Cluster* cluster,
                                                          std::string link, std::string topic,
                                                          bool ask_source) {
  auto told = co_await client::describe_links(cluster, std::move(link), ask_source);
  wire::DescribeLinksResponse::Topic found;
  if (!told) co_return found;
  found.problem = told->links.front().problem;
  for (auto& one : told->links.front().topics) {
    if (one.name.value() == topic) found = std::move(one);
  }
  co_return found;
}

}  // namespace moldau::sim
