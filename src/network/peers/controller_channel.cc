#include "peers/controller_channel.h"

namespace moldau::broker {

rt::Task<> ControllerChannel::pause(base::Duration time, rt::StopToken token) {
  rt::TimedEvent over(loop(), loop().now() + time);
  const auto place = pauses_.insert(pauses_.end(), &over);
  co_await over.wait(token);
  pauses_.erase(place);
}

void ControllerChannel::follow_leader() {
  if (!has_peer()) return;
  follow_peer("the quorum has elected a leader anew");
  for (rt::TimedEvent* waiting : pauses_) waiting->set();
}

rt::Task<> ControllerChannels::close() {
  for (ControllerChannel* channel : {&heartbeats, &forwarding, &alter_partition, &assignments}) {
    co_await channel->close();
  }
}

void ControllerChannels::follow_leader() {
  for (ControllerChannel* channel : {&heartbeats, &forwarding, &alter_partition, &assignments}) {
    channel->follow_leader();
  }
}

void ControllerChannels::shut() {
  for (ControllerChannel* channel : {&heartbeats, &forwarding, &alter_partition, &assignments}) {
    channel->shut();
  }
}

}  // namespace moldau::broker
