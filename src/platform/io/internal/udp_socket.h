// A bound UDP socket as rt::DatagramSocket. One loop.
#pragma once

#include <memory>

#include "io/internal/address.h"
#include "rt/net.h"

namespace moldau::io::internal {

class EventLoop;

[[nodiscard]] rt::IoResult<std::unique_ptr<rt::DatagramSocket>> bind_udp(EventLoop& loop,
                                                                         const Address& address);

}  // namespace moldau::io::internal
