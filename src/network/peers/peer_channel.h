// PeerChannel keeps one connection to another node. It connects when first needed, and again after
// the connection broke, went silent, or led to a node without the expected role, and after the peer
// changed. It repeats no request. One loop. Destroy it only after close().
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "client/channel.h"
#include "peers/peer_dialer.h"
#include "peers/role_denial.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

// Whom a channel shall reach at present; nothing while there is nobody.
using PeerLocator = std::function<std::optional<Peer>()>;

class PeerChannel {
 public:
  using ChannelPtr = std::shared_ptr<client::Channel>;

  // `nobody` is a constant: the error of calls while `locate` finds no peer.
  PeerChannel(rt::Loop& loop, PeerLocator locate, PeerOptions options,
              std::string_view nobody = kBrokerNotLocated);

  // One attempt. Errors inside the response are the caller's to read. A token that stops ends all
  // calls on the channel.
  template <class Response, class Request>
  rt::Task<client::ClientResult<Response>> call(
      Request request, rt::StopToken token = {},
      std::int16_t version_max = Request::kStableVersion) {
    const ChannelPtr channel = CO_TRY(co_await open(token));
    const rt::CloseOnStop guard(*channel, token);
    auto response = co_await call_on<Response>(channel, std::move(request), version_max);
    if (response) note_role(*channel, denies_role(*response));
    co_return response;
  }

  // The steps of call(), for a caller that keeps state with a connection.
  rt::Task<client::ClientResult<ChannelPtr>> open(rt::StopToken token = {});
  template <class Response, class Request>
  rt::Task<client::ClientResult<Response>> call_on(
      ChannelPtr channel, Request request, std::int16_t version_max = Request::kStableVersion) {
    base::Bytes enveloped;
    if constexpr (Request::kApiKey == wire::ApiKey::kEnvelope) {
      enveloped = request.request_data.span();
    }
    channel->allow_silence(silence_timeout(enveloped));
    const base::Instant began = loop_->now();
    auto response = co_await channel->call<Response>(std::move(request), version_max);
    note_end(began, response ? nullptr : &response.error());
    co_return response;
  }
  void note_role(client::Channel& channel, bool denied);

  // Calls abandon() when the locator no longer names the peer of the connection.
  void follow_peer(std::string_view why = kBrokerChanged);
  // Ends the connection, or the attempt to open one. Calls in flight fail with this reason.
  void abandon(std::string_view why);
  // Fails the calls in flight and all later ones.
  void shut();
  // Ends the connection and waits for its calls. A later call connects anew.
  rt::Task<> close();

  // The timeout of heartbeats is a part of it.
  void set_session_timeout(base::Duration timeout) { dialer_.set_session_timeout(timeout); }

 protected:
  [[nodiscard]] rt::Loop& loop() const { return *loop_; }
  [[nodiscard]] bool has_peer() const { return locate_().has_value(); }

 private:
  [[nodiscard]] base::Duration silence_timeout(base::Bytes enveloped) const;
  void note_end(base::Instant began, const client::ClientError* error);

  rt::Loop* loop_;
  PeerLocator locate_;
  std::string_view nobody_;
  PeerDialer dialer_;
  rt::Mutex opening_;
  ChannelPtr channel_;
  Peer peer_;  // of the channel, or of the one that is being opened
  rt::StopSource* connecting_ = nullptr;
  GrowingTimeout silence_;
  RoleDenials denials_;
  bool shut_ = false;
};

}  // namespace moldau::broker
