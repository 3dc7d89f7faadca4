// Dials and keeps the links of one loop.
#include "relay/links.h"

#include <utility>

#include "base/trace.h"
#include "relay/dial.h"

namespace moldau::relay {
namespace {

constexpr std::string_view kNodeStops = "this node stops";

}  // namespace

Links::Links(rt::Loop& loop, Options options)
    : loop_(&loop), options_(std::move(options)), scope_(loop) {}

Link& Links::link_to(base::BrokerId broker) {
  Peer& peer = peers_[broker];
  if (peer.link != nullptr && (!peer.link->ended() || loop_->now() < peer.dialled + kRedialPause)) {
    return *peer.link;
  }
  peer.dialled = loop_->now();
  Hello hello{.role = Role::kNode, .cluster_id = options_.cluster_id(), .node = broker};
  peer.link = std::make_shared<Link>(*loop_, hello, stats_);
  peer.versions.reset();
  if (scope_.stop_requested()) {
    peer.link->end(kNodeStops);
  } else {
    scope_.spawn(keep(peer.link, std::move(hello)));
  }
  return *peer.link;
}

StreamPtr Links::open(base::BrokerId to, const Opening& opening) {
  Opening own = opening;
  own.entry = options_.self;
  return link_to(to).open(own);
}

void Links::warm(base::BrokerId to) { link_to(to); }

const wire::ApiVersionsResponse* Links::versions_of(base::BrokerId broker) const {
  const auto found = peers_.find(broker);
  if (found == peers_.end() || found->second.link->ended()) return nullptr;
  const std::optional<wire::ApiVersionsResponse>& versions = found->second.versions;
  return versions ? &*versions : nullptr;
}

rt::Task<> Links::keep(std::shared_ptr<Link> link, Hello hello) {
  const base::BrokerId broker = hello.node;
  Peer& peer = peers_[broker];
  const std::optional<rt::Endpoint> endpoint = options_.locate(broker);
  if (!endpoint) {
    link->end("the broker is fenced, or lacks the listener of inter.broker.listener.name");
    co_return;
  }
  auto dialled =
      co_await dial(loop_, *endpoint, options_.channel(), std::move(hello), scope_.token());
  if (dialled) {
    peer.versions = std::move(dialled->versions);
    peer.told.clear();
    co_await link->run(dialled->connection.get());
  } else {
    link->end(dialled.error());
  }
  if (scope_.stop_requested() || peer.told == link->failure()) co_return;
  peer.told = link->failure();
  LOG_WARN(loop_->log(), "relay", "no link to broker {broker}: {why}", broker.value(), peer.told);
}

rt::Task<> Links::stop() {
  scope_.stop();
  for (const auto& [broker, peer] : peers_) peer.link->end(kNodeStops);
  co_await scope_.join();
}

}  // namespace moldau::relay
