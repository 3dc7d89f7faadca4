// The settings that decide whether a listener serves only the partitions that its node leads, or is
// routed: it then serves every request. Values; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace moldau::config {

// How the cluster appears to the clients of a routed listener.
enum class RoutingView : std::uint8_t {
  kAuto,    // chosen by the client's software
  kReal,    // true node ids, all at one address
  kSingle,  // one node that leads and coordinates everything
};

struct RoutingSettings {
  bool routed = false;  // moldau.routing=any
  RoutingView view = RoutingView::kAuto;
  std::vector<std::string> hides_topic_ids_from{};  // names of client software

  friend bool operator==(const RoutingSettings&, const RoutingSettings&) = default;
};

}  // namespace moldau::config
