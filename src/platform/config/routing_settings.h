// Whether a listener serves only what its node leads, or every request. Values; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace moldau::config {

// What clients of a routed listener are told about the cluster.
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
