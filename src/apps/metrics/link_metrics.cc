// The metrics of the relay between nodes and edges, and of links between clusters.
#include <cstddef>
#include <string_view>
#include <vector>

#include "metrics/metrics_parts.h"

namespace moldau::console {
namespace {

using RelayStats = decltype(broker::ShardSnapshot::dialled_links);

template <class Number>
void add_relay_family(MetricsText& text, const broker::NodeSnapshot& node, std::string_view name,
                      std::string_view help, Number RelayStats::* field) {
  Number dialled = 0;
  Number served = 0;
  for (const broker::ShardSnapshot& shard : node.shards) {
    dialled += shard.dialled_links.*field;
    served += shard.served_links.*field;
  }
  text.describe(name, name.ends_with("_total") ? "counter" : "gauge", help);
  text.value(name, {{"side", "dialled"}}, static_cast<double>(dialled));
  text.value(name, {{"side", "served"}}, static_cast<double>(served));
}

}  // namespace

void add_relay_metrics(MetricsText& text, const broker::NodeSnapshot& node) {
  add_relay_family(text, node, "moldau_relay_links", "Open links to and from brokers and edges.",
                   &RelayStats::tunnels);
  add_relay_family(text, node, "moldau_relay_streams", "Connections of clients on these links.",
                   &RelayStats::streams);
  add_relay_family(text, node, "moldau_relay_sent_bytes_total", "Bytes sent on these links.",
                   &RelayStats::sent_bytes);
  add_relay_family(text, node, "moldau_relay_received_bytes_total",
                   "Bytes received on these links.", &RelayStats::received_bytes);
}

void add_link_metrics(MetricsText& text, const std::vector<broker::LinkSnapshot>& links) {
  if (links.empty()) return;
  const auto add = [&](std::string_view name, std::string_view help, auto of) {
    text.describe(name, "gauge", help);
    for (const broker::LinkSnapshot& link : links) {
      text.value(name, {{"link", link.name}}, static_cast<double>(of(link)));
    }
  };
  add("moldau_link_lag_records", "Records that the source has told of and that are not here.",
      [](const broker::LinkSnapshot& link) { return link.lag_records; });
  add("moldau_link_lag_seconds", "Time since the link last had everything.",
      [](const broker::LinkSnapshot& link) { return seconds(link.lag); });
  add("moldau_link_topics_halted", "Topics that the link's manager has refused or stopped.",
      [](const broker::LinkSnapshot& link) { return link.topics_halted; });
  constexpr std::string_view kPartitions = "moldau_link_partitions";
  text.describe(kPartitions, "gauge", "Partitions of the link that this node leads.");
  for (const broker::LinkSnapshot& link : links) {
    const auto tell = [&](std::string_view state, std::size_t count) {
      text.value(kPartitions, {{"link", link.name}, {"state", state}}, static_cast<double>(count));
    };
    tell("copying", link.partitions_copying);
    tell("retrying", link.partitions_retrying);
    tell("stopped", link.partitions_stopped);
  }
}

}  // namespace moldau::console
