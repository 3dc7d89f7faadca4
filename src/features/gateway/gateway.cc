// The sessions of a loop, and when they are handed back.
#include "gateway/gateway.h"

#include <optional>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "gateway/internal/router.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "server/client_connection.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kGuestsLook = std::chrono::milliseconds(250);

bool is_fenced(const metadata::Image& image, base::BrokerId id) {
  const metadata::BrokerRegistration* broker = image.broker(id);
  return broker == nullptr || broker->fenced;
}

rt::Task<bool> ask_cut_off(const BrokerServices* broker) { co_return broker->cut_off(); }

}  // namespace

std::string_view unfit_as_entry(const BrokerServices& broker) {
  if (is_fenced(*broker.image(), broker.node_id())) return "fenced";
  return broker.cut_off() ? "cut off from the metadata quorum" : "";
}

class Gateway::Guest final : public Session {
 public:
  Guest(Gateway& gateway, ClientConnection& connection)
      : gateway_(&gateway),
        connection_(&connection),
        place_(gateway.guests_.insert(gateway.guests_.end(), this)),
        came_(gateway.shard_->loop().now()),
        router_(*gateway.shard_, gateway.tunnels_, gateway.newest_, connection) {}
  Guest(const Guest&) = delete;
  Guest& operator=(const Guest&) = delete;
  ~Guest() override {
    gateway_->guests_.erase(place_);
    if (gateway_->guests_.empty()) gateway_->left_.notify_all();
  }

  [[clang::coro_wrapper]] rt::Task<Answer> serve(Request request) override {
    return router_.serve(std::move(request));
  }

  [[nodiscard]] base::Instant came() const { return came_; }
  [[nodiscard]] bool is_handed_back() const { return handed_back_.has_value(); }
  void hand_back(base::Instant now) {
    if (!handed_back_) {
      handed_back_ = now;
      gateway_->shard_->loop().mark("connection handed back");
    }
    connection_->hand_back();
  }
  // Closes a connection that was handed back long ago. False while it is open.
  bool close_if_late(base::Instant now) {
    if (!handed_back_ || now - *handed_back_ < kHandBackTimeMax) return false;
    connection_->close();
    return true;
  }

 private:
  Gateway* gateway_;
  ClientConnection* connection_;
  std::list<Guest*>::iterator place_;
  base::Instant came_;
  std::optional<base::Instant> handed_back_;
  gateway::Router router_;
};

Gateway::Gateway(ApiContext& shard, BrokerChannels& brokers)
    : shard_(&shard),
      tunnels_(shard.loop(), brokers),
      newest_(shard),
      local_clients_(shard, tunnels_, brokers),
      left_(shard.loop()),
      scope_(shard.loop()) {
  if (!shard.limits().in_container) return;
  tunnels_.on_new_tunnel([&shard](tunnel::Tunnel& tunnel) {
    tunnel.share_unread_limit(shard.unread_in_tunnels(), shard.limits().tunnel_bytes_max);
    // It only lets the streams read. Two nodes that waited here could wait for each other.
    tunnel.set_brake([] { return false; });
  });
}

bool Gateway::refuses_all() const {
  return leaving_ || is_fenced(*shard_->image(), shard_->node_id());
}

std::unique_ptr<Session> Gateway::open_session(ClientConnection& connection) {
  auto guest = std::make_unique<Guest>(*this, connection);
  if (refuses_all()) {
    guest->hand_back(shard_->loop().now());
  } else if (!std::exchange(watching_, true)) {
    scope_.spawn(watch());
  }
  return guest;
}

void Gateway::warm() {
  const ImagePtr image = shard_->image();
  for (const auto& [id, broker] : image->brokers()) {
    if (id != shard_->node_id() && !broker.fenced) tunnels_.warm(id);
  }
}

rt::Task<> Gateway::watch() {
  rt::Loop& loop = shard_->loop();
  BrokerServices& broker = shard_->broker();
  while (!guests_.empty() && co_await rt::sleep_for(loop, kGuestsLook, scope_.token())) {
    const bool cut_off = co_await rt::call(loop, broker.loop0(), ask_cut_off(&broker));
    const bool all = refuses_all();
    if (!all) warm();
    if (!all && !cut_off && !handed_any_) continue;
    const base::Instant now = loop.now();
    bool all_closed = true;
    handed_any_ = false;
    for (Guest* guest : guests_) {
      if (all || (cut_off && now - guest->came() >= kCutOffStay)) guest->hand_back(now);
      all_closed = guest->close_if_late(now) && all_closed;
      handed_any_ = handed_any_ || guest->is_handed_back();
    }
    // What runs for a closed connection ends with the partitions and coordinators.
    if (leaving_ && all_closed) break;
  }
  watching_ = false;
  left_.notify_all();
}

void Gateway::begin_leaving() {
  leaving_ = true;
  for (Guest* guest : guests_) guest->hand_back(shard_->loop().now());
}

rt::Task<> Gateway::stop() {
  begin_leaving();
  while (watching_ && !guests_.empty()) co_await left_.wait();
  co_await scope_.stop_and_join();
  co_await tunnels_.stop();
}

}  // namespace moldau::broker
