// The keys with which a listener accepts Kerberos tickets; Net::load_keytab() reads them. Accepting
// needs no KDC.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>

#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::rt {

class Loop;

inline constexpr std::size_t kKeytabBytesMax = std::size_t{4} << 20;

struct AcceptedTicket {
  using Protection = std::function<std::expected<std::string, std::string>(std::string_view)>;

  std::string client;  // "alice@EXAMPLE.COM"
  std::string proof;   // the token that proves this service's identity, if the client asked for one
  // wrap signs a message with the session key, and unwrap verifies one. Neither blocks. One loop.
  Protection wrap;
  Protection unwrap;
};

struct TicketError {
  enum class Kind : std::uint8_t {
    kNoKey,
    kExpired,
    kClockSkew,
    kReplay,
    kInvalid,
    kUnavailable,  // the ticket could not be checked at all
  };
  Kind kind = Kind::kInvalid;
  std::string detail;  // the library's message, which may quote text from the client
};

// Immutable; any loop.
class Keytab {
 public:
  virtual ~Keytab() = default;
  // Returns the default realm of krb5.conf, or an empty string if it names none.
  [[nodiscard]] virtual const std::string& default_realm() const = 0;
  // Verifies the first message of a GSSAPI client, off the loop. All keytabs of a process share one
  // replay cache.
  [[nodiscard]] virtual Task<std::expected<AcceptedTicket, TicketError>> accept(
      Loop* loop, std::string message, StopToken token) const = 0;
};

}  // namespace moldau::rt
