// What the two ends tell each other when a tunnel opens, and when a stream opens on it. A reader
// ignores bytes behind what it knows, so a later version may append fields. Values; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "rt/net.h"

namespace moldau::tunnel {

// The request that turns a connection into a tunnel. No ApiVersions response names it.
inline constexpr std::int16_t kTunnelApiKey = 32000;
inline constexpr std::int16_t kTunnelVersion = 0;

// Bytes of one stream that may be under way or unread, in each direction.
inline constexpr std::uint32_t kWindowBytesMin = std::uint32_t{256} << 10;
inline constexpr std::uint32_t kNodeWindowBytes = std::uint32_t{2} << 20;
inline constexpr std::uint32_t kWindowBytesMax = std::uint32_t{8} << 20;
// Of the batches that an edge keeps for one tunnel.
inline constexpr std::uint32_t kRingBytesMax = std::uint32_t{256} << 20;
// A longer text of an opening is cut, but for the principal: its stream does not open.
inline constexpr std::size_t kOpeningTextBytesMax = 4096;

enum class Role : std::uint8_t { kNode, kEdge };

struct Hello {
  Role role = Role::kNode;
  std::string cluster_id;   // that the dialler expects; empty: any
  base::BrokerId node{-1};  // the same; -1: any
  std::uint32_t window_bytes = kNodeWindowBytes;
  std::uint32_t ring_bytes = 0;
  base::SharedBytes users{};  // of an edge: a broker::EdgeUsers
};

struct Welcome {
  std::string refusal;  // a clause; empty when the tunnel is open
  std::string cluster_id;
  base::BrokerId node{-1};
  // For an edge: the values of connections.max.reauth.ms at the listener, by mechanism.
  std::map<std::string, base::Milliseconds64> session_limits{};
};

enum class Purpose : std::uint8_t {
  kClient,
  kScramAccount,  // an edge asks what to hold one login against
  kLoginNews,     // an edge gets a Welcome at once, and again whenever logins have changed
};

// The client that a stream speaks for.
struct Opening {
  std::string principal_type = "User";
  std::string principal_name = "ANONYMOUS";
  bool by_token = false;
  rt::Endpoint peer;
  std::string server_name;
  std::string listener;
  std::uint8_t protocol = 0;  // a config::SecurityProtocol
  rt::Endpoint advertised;
  std::uint8_t view = 0;  // the gateway's; 0: not chosen
  std::string software_name;
  std::string software_version;
  std::uint8_t hops = 0;  // 1 from the node that routes, 0 from an edge
  Purpose purpose = Purpose::kClient;
  // What the stream's bytes pass on their way, for residency: the node that opened it, and the
  // principal of the edge before that node, if there is one.
  base::BrokerId entry{-1};
  std::string edge;
  // What the client's login at an edge rests on: a broker::Account. 0: nothing to revoke.
  std::uint8_t account_kind = 0;
  std::string account_name;
  std::string account_verifier{};  // only of a SCRAM user

  friend bool operator==(const Opening&, const Opening&) = default;
};

[[nodiscard]] base::SharedBytes encoded(const Hello& hello);
[[nodiscard]] base::SharedBytes encoded(const Welcome& welcome);
[[nodiscard]] base::SharedBytes encoded(const Opening& opening);

// Nothing for bytes that are malformed or outside the limits above.
[[nodiscard]] std::optional<Hello> hello_of(base::SharedBytes bytes);
[[nodiscard]] std::optional<Welcome> welcome_of(base::SharedBytes bytes);
[[nodiscard]] std::optional<Opening> opening_of(base::SharedBytes bytes);

}  // namespace moldau::tunnel
