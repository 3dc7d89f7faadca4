#include "peers/broker_channels.h"

#include <utility>

namespace moldau::broker {

BrokerChannels::BrokerChannels(rt::Loop& loop, BrokerLocator locate, PeerSettingsSource settings)
    : loop_(&loop),
      locate_(std::move(locate)),
      settings_(std::move(settings)),
      marker_fence_(loop.rng().next()),
      freed_(loop) {}

std::unique_ptr<PeerChannel> BrokerChannels::make_channel(base::BrokerId to,
                                                          PeerPurpose purpose) const {
  return std::make_unique<PeerChannel>(
      *loop_, [this, to] { return locate_(to); },
      PeerOptions{.purpose = purpose, .settings = settings_()});
}

BrokerChannels::Link* BrokerChannels::free_link(base::BrokerId to) {
  std::list<Link>& links = links_[to];
  for (Link& link : links) {
    if (!link.taken) return &link;
  }
  if (links.size() == kChannelsToBrokerMax) return nullptr;
  return &links.emplace_back(make_channel(to, PeerPurpose::kTransaction));
}

rt::Task<client::ClientResult<BrokerChannels::Link*>> BrokerChannels::take(base::BrokerId to) {
  while (!stopped_) {
    if (Link* link = free_link(to)) {
      link->taken = true;
      ++taken_;
      co_return link;
    }
    co_await freed_.wait();
  }
  co_return client::fail(client::ClientErrorKind::kStopped, "the node stops");
}

void BrokerChannels::give_back(base::BrokerId to, Link& link, bool timed_out) {
  link.taken = false;
  --taken_;
  freed_.notify_all();
  if (!timed_out) return;
  // A firewall that forgot one connection has likely forgotten the idle ones too.
  for (const Link& other : links_[to]) {
    if (!other.taken) other.channel->abandon("another connection to the broker went silent");
  }
}

void BrokerChannels::brokers_changed() {
  for (const auto& [broker, links] : links_) {
    for (const Link& link : links) link.channel->follow_peer();
  }
  for (const auto& listener : listeners_) listener();
}

void BrokerChannels::abandon(base::BrokerId broker, std::string_view why) {
  for (const Link& link : links_[broker]) link.channel->abandon(why);
}

rt::Task<> BrokerChannels::stop() {
  stopped_ = true;
  for (const auto& [broker, links] : links_) {
    for (const Link& link : links) link.channel->shut();
  }
  while (taken_ > 0) co_await freed_.wait();
  for (const auto& [broker, links] : links_) {
    for (const Link& link : links) co_await link.channel->close();
  }
}

}  // namespace moldau::broker
