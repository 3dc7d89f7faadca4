// CloseOnStop closes a channel when a token stops, which ends the calls on it. One loop.
#pragma once

#include "client/channel.h"
#include "rt/stop.h"

namespace moldau::broker {

class CloseOnStop : rt::StopCallback {
 public:
  CloseOnStop(client::Channel& channel, rt::StopToken token)
      : StopCallback(&CloseOnStop::stop), channel_(&channel) {
    if (token.stop_requested()) {
      channel.close();
    } else if (token.source() != nullptr) {
      token.source()->add(*this);
    }
  }

 private:
  static void stop(StopCallback& callback) {
    static_cast<CloseOnStop&>(callback).channel_->close();
  }
  client::Channel* channel_;
};

}  // namespace moldau::broker
