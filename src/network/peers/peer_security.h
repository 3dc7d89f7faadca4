// What a node shows and checks when it connects to another one. Constant once the node has loaded
// it, which is the first thing a start does; any loop.
#pragma once

#include "client/channel.h"

namespace moldau::broker {

struct PeerSecurity {
  client::ChannelSecurity to_brokers;      // on the inter-broker listener
  client::ChannelSecurity to_controllers;  // on the first controller listener
};

}  // namespace moldau::broker
