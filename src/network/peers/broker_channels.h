// BrokerChannels is a loop's way to other brokers, for requests that are not fetches: transaction
// markers and verifications. A connection serves one request at a time, so each call gets a
// connection of its own, from a small pool for each broker. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "client/channel.h"
#include "peers/marker_fence.h"
#include "peers/peer_channel.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

// From one loop to one broker; further calls wait for their turn.
inline constexpr std::size_t kChannelsToBrokerMax = 8;

// Where a broker's inter-broker listener is; nothing while the broker is unknown or fenced.
using BrokerLocator = std::function<std::optional<Peer>(base::BrokerId)>;

class BrokerChannels {
 public:
  BrokerChannels(rt::Loop& loop, BrokerLocator locate, PeerSettingsSource settings);

  // One attempt. It ends early when the broker is fenced, because such a broker may hang.
  template <class Response, class Request>
  rt::Task<client::ClientResult<Response>> call(
      base::BrokerId to, Request request, std::int16_t version_max = Request::kStableVersion) {
    Link* link = CO_TRY(co_await take(to));
    auto response = co_await link->channel->call<Response>(std::move(request), {}, version_max);
    give_back(to, *link, !response && response.error().kind == client::ClientErrorKind::kTimeout);
    co_return response;
  }

  // Ends the connections, idle ones too, to brokers that were fenced or have registered anew.
  void brokers_changed();
  // Ends the connections to one broker. Calls in flight fail with this reason.
  void abandon(base::BrokerId broker, std::string_view why);

  // For others who dial the same brokers. They live as long as the pool.
  [[nodiscard]] std::optional<Peer> locate(base::BrokerId broker) const { return locate_(broker); }
  [[nodiscard]] PeerSettings settings() const { return settings_(); }
  [[nodiscard]] std::unique_ptr<PeerChannel> make_channel(base::BrokerId to,
                                                          PeerPurpose purpose) const;
  void on_brokers_changed(std::function<void()> listener) {
    listeners_.push_back(std::move(listener));
  }

  [[nodiscard]] MarkerFence& marker_fence() { return marker_fence_; }

  // Fails the calls in flight and all later ones.
  rt::Task<> stop();

 private:
  struct Link {
    std::unique_ptr<PeerChannel> channel;
    bool taken = false;
  };

  rt::Task<client::ClientResult<Link*>> take(base::BrokerId to);
  [[nodiscard]] Link* free_link(base::BrokerId to);
  void give_back(base::BrokerId to, Link& link, bool timed_out);

  rt::Loop* loop_;
  BrokerLocator locate_;
  PeerSettingsSource settings_;
  std::map<base::BrokerId, std::list<Link>> links_;
  std::vector<std::function<void()>> listeners_;
  MarkerFence marker_fence_;
  std::size_t taken_ = 0;
  bool stopped_ = false;
  rt::Signal freed_;
};

}  // namespace moldau::broker
