// Reads the header with which a load balancer says whose connection it passes on: the PROXY
// protocol, versions 1 and 2. Also the networks from which such a header is believed. Any loop.
// Source: HAProxy's doc/proxy-protocol.txt.
#pragma once

#include <array>
#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "rt/net.h"

namespace moldau::broker {

inline constexpr std::size_t kProxyLineBytesMax = 107;     // version 1
inline constexpr std::size_t kProxyHeaderBytesMax = 4096;  // version 2

struct ProxyHeader {
  std::size_t size = 0;  // what follows is the client's
  // Nothing for the balancer's own connections, and for clients without an IP address.
  std::optional<rt::Endpoint> client;
  std::string authority;  // the host name that the client asked for; may be empty
};

// Of the first bytes of a connection. Nothing when more are needed; the error is a clause.
using ProxyHeaderRead = std::expected<std::optional<ProxyHeader>, std::string_view>;
[[nodiscard]] ProxyHeaderRead read_proxy_header(base::Bytes bytes);

// Whether the first four bytes of a connection, read as the size of a frame, begin a header.
[[nodiscard]] constexpr bool begins_proxy_header(std::int32_t frame_size) {
  return frame_size == 0x0d0a0d0a || frame_size == 0x50524f58;
}

class Subnet {
 public:
  // "10.0.0.0/8", "fd00::/8", or one address.
  [[nodiscard]] static std::optional<Subnet> parse(std::string_view text);
  [[nodiscard]] bool contains(const std::string& address) const;

 private:
  std::array<std::byte, 16> address_{};  // IPv4 as mapped into IPv6
  unsigned bits_ = 0;
};

}  // namespace moldau::broker
