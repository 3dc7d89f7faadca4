#include "peers/controller_channel.h"

namespace moldau::broker {

rt::Task<> ControllerChannel::pause(base::Duration time, rt::StopToken token) {
  co_await leader_changed_.wait(loop().now() + time, token);
}

void ControllerChannel::follow_leader() {
  if (!has_peer()) return;
  follow_peer("the quorum has elected a leader anew");
  leader_changed_.notify_all();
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
