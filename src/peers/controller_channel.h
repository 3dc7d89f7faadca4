// ControllerChannel is the broker's way to the active controller: one channel to its listener,
// opened when first needed and again after it broke or the leader moved. Requests cross it as
// frames, also when controller and broker share a process, so that one node takes the same path as
// many. Lives on loop 0.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "client/channel.h"
#include "peers/close_on_stop.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "rt/timed_event.h"

namespace moldau::broker {

// Where the active controller listens; nothing while none is known.
using ControllerLocator = std::function<std::optional<rt::Endpoint>()>;

class ControllerChannel {
 public:
  ControllerChannel(rt::Loop& loop, ControllerLocator locate, client::ChannelOptions options)
      : loop_(&loop), locate_(std::move(locate)), options_(std::move(options)), opening_(loop) {}

  // Asks the active controller once. kNotController inside an answer is the caller's to see. A
  // token that stops ends all calls on the channel.
  template <class Response, class Request>
  rt::Task<client::ClientResult<Response>> call(Request request, rt::StopToken token = {}) {
    const std::shared_ptr<client::Channel> channel = CO_TRY(co_await open(token));
    const CloseOnStop guard(*channel, token);
    co_return co_await channel->call<Response>(std::move(request));
  }

  // The open channel, connecting if need be.
  rt::Task<client::ClientResult<std::shared_ptr<client::Channel>>> open(rt::StopToken token = {});
  // Drops the channel, so that the next call looks for the controller anew.
  rt::Task<> close();

  // The pause before a call is repeated. It ends early when the quorum has news.
  rt::Task<> pause(base::Duration time, rt::StopToken token = {});
  // The quorum may have another leader. Calls to the former one fail at once: it may hang, and
  // a broker that waited for it would be fenced by the new one.
  void follow_leader();
  // Fails the calls in flight and all later ones.
  void shut();

 private:
  void abandon();

  rt::Loop* loop_;
  ControllerLocator locate_;
  client::ChannelOptions options_;
  rt::Mutex opening_;
  std::shared_ptr<client::Channel> channel_;
  rt::Endpoint endpoint_;  // of the channel, or of the one that is being opened
  rt::StopSource* connecting_ = nullptr;
  std::list<rt::TimedEvent*> pauses_;
  bool shut_ = false;
};

// One channel for each purpose. A connection serves one request at a time, so on a shared channel a
// flood of admin requests would delay heartbeats until the broker is fenced.
struct ControllerChannels {
  ControllerChannels(rt::Loop& loop, const ControllerLocator& locate,
                     const client::ChannelOptions& options)
      : heartbeats(loop, locate, options),
        forwarding(loop, locate, options),
        alter_partition(loop, locate, options),
        assignments(loop, locate, options) {}
  rt::Task<> close();
  void follow_leader();
  void shut();

  ControllerChannel heartbeats;  // and registrations
  ControllerChannel forwarding;
  ControllerChannel alter_partition;
  ControllerChannel assignments;  // of producer ids, and of replicas to directories
};

}  // namespace moldau::broker
