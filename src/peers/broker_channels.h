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

#include "base/ids.h"
#include "client/channel.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

// From one loop to one broker; further calls wait for their turn.
inline constexpr std::size_t kChannelsToBrokerMax = 8;

// Where a broker's inter-broker listener is; nothing while the broker is unknown or fenced.
using BrokerLocator = std::function<std::optional<rt::Endpoint>(base::BrokerId)>;
// Asked for each new connection, because credentials can change while the node runs.
using ChannelOptionsSource = std::function<client::ChannelOptions()>;

class BrokerChannels {
 public:
  BrokerChannels(rt::Loop& loop, BrokerLocator locate, ChannelOptionsSource options);

  // One attempt. It ends early when the broker is fenced, because such a broker may hang.
  template <class Response, class Request>
  rt::Task<client::ClientResult<Response>> call(
      base::BrokerId to, Request request, std::int16_t version_max = Request::kStableVersion) {
    Link* link = CO_TRY(co_await take(to));
    auto response = co_await link->channel->call<Response>(std::move(request), version_max);
    give_back(*link);
    co_return response;
  }

  // For others who dial the same brokers.
  [[nodiscard]] const BrokerLocator& locator() const { return locate_; }
  [[nodiscard]] const ChannelOptionsSource& options() const { return options_; }

  // Fails the calls in flight and all later ones.
  void shut();
  rt::Task<> stop();

 private:
  struct Link {
    std::unique_ptr<client::Channel> channel;
    rt::Endpoint endpoint;
    rt::StopSource* connecting = nullptr;
    bool taken = false;

    void abandon() const;
  };

  // A link with an open channel.
  rt::Task<client::ClientResult<Link*>> take(base::BrokerId to);
  [[nodiscard]] Link* free_link(base::BrokerId to);
  rt::Task<client::ClientResult<void>> connect(Link* link, rt::Endpoint endpoint);
  void give_back(Link& link);
  rt::Task<> watch_brokers();

  rt::Loop* loop_;
  BrokerLocator locate_;
  ChannelOptionsSource options_;
  std::map<base::BrokerId, std::list<Link>> links_;
  std::size_t taken_ = 0;
  bool watching_ = false;
  rt::Signal freed_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
