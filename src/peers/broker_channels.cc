#include "peers/broker_channels.h"

#include <string>
#include <utility>

#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// While calls are in flight, the pool looks this often whether their brokers are fenced.
constexpr base::Duration kFencingLookInterval = std::chrono::milliseconds(250);

}  // namespace

BrokerChannels::BrokerChannels(rt::Loop& loop, BrokerLocator locate, ChannelOptionsSource options)
    : loop_(&loop),
      locate_(std::move(locate)),
      options_(std::move(options)),
      freed_(loop),
      scope_(loop) {}

void BrokerChannels::Link::abandon() const {
  if (connecting != nullptr) connecting->request_stop();
  if (channel != nullptr) channel->close();
}

BrokerChannels::Link* BrokerChannels::free_link(base::BrokerId to) {
  std::list<Link>& links = links_[to];
  for (Link& link : links) {
    if (!link.taken) return &link;
  }
  return links.size() < kChannelsToBrokerMax ? &links.emplace_back() : nullptr;
}

rt::Task<client::ClientResult<BrokerChannels::Link*>> BrokerChannels::take(base::BrokerId to) {
  Link* link = free_link(to);
  while (link == nullptr && !scope_.stop_requested()) {
    co_await freed_.wait(scope_.token());
    link = free_link(to);
  }
  if (scope_.stop_requested()) {
    co_return client::fail(client::ClientErrorKind::kStopped, "the node stops");
  }
  const std::optional<rt::Endpoint> endpoint = locate_(to);
  if (!endpoint) {
    co_return client::fail(client::ClientErrorKind::kConnection,
                           "broker " + std::to_string(to.value()) +
                               " is fenced, or lacks the listener of inter.broker.listener.name");
  }
  link->taken = true;
  ++taken_;
  if (!std::exchange(watching_, true)) scope_.spawn(watch_brokers());
  if (link->channel == nullptr || link->channel->closed() || link->endpoint != *endpoint) {
    if (auto connected = co_await connect(link, *endpoint); !connected) {
      give_back(*link);
      co_return std::unexpected(std::move(connected).error());
    }
  }
  co_return link;
}

rt::Task<client::ClientResult<void>> BrokerChannels::connect(Link* link, rt::Endpoint endpoint) {
  rt::StopSource connecting;
  link->connecting = &connecting;
  link->endpoint = endpoint;
  if (link->channel != nullptr) co_await link->channel->close_and_join();
  link->channel.reset();
  auto opened = co_await client::Channel::connect(*loop_, std::move(endpoint), options_(),
                                                  rt::StopToken(connecting));
  link->connecting = nullptr;
  link->channel = CO_TRY(std::move(opened));
  if (connecting.stop_requested()) link->channel->close();
  co_return {};
}

void BrokerChannels::give_back(Link& link) {
  link.taken = false;
  --taken_;
  freed_.notify_all();
}

rt::Task<> BrokerChannels::watch_brokers() {
  while (taken_ > 0 && !scope_.stop_requested()) {
    co_await rt::sleep_for(*loop_, kFencingLookInterval, scope_.token());
    for (const auto& [broker, links] : links_) {
      const std::optional<rt::Endpoint> endpoint = locate_(broker);
      for (const Link& link : links) {
        if (endpoint != link.endpoint) link.abandon();
      }
    }
  }
  watching_ = false;
}

void BrokerChannels::shut() {
  scope_.stop();
  for (const auto& [broker, links] : links_) {
    for (const Link& link : links) link.abandon();
  }
}

rt::Task<> BrokerChannels::stop() {
  shut();
  while (taken_ > 0) co_await freed_.wait();
  for (auto& [broker, links] : links_) {
    for (Link& link : links) {
      if (link.channel != nullptr) co_await link.channel->close_and_join();
    }
  }
  co_await scope_.join();
}

}  // namespace moldau::broker
