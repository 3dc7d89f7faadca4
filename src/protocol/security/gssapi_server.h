// The server's side of SASL's GSSAPI mechanism (RFC 4752) without a security layer, from the moment
// at which the Kerberos library has accepted the client's ticket. Pure; one owner.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace moldau::security {

class GssapiServer {
 public:
  // A message's bytes, or an error, which is a sentence fragment about the client.
  using Message = std::expected<std::string, std::string>;
  // What the library has made of the ticket.
  struct Context {
    std::string client;  // "alice@EXAMPLE.COM"
    // The token that proves the server's identity; empty if the client asked for none.
    std::string proof;
    std::function<Message(std::string_view)> wrap;
    std::function<Message(std::string_view)> unwrap;
  };

  explicit GssapiServer(Context context) : context_(std::move(context)) {}

  // Returns the reply to the client's next message, beginning with the message that had the ticket.
  // It must not be called after an error, or once is_complete() is true.
  [[nodiscard]] Message reply_to(std::string_view message);
  // Whether the login has succeeded. Only then has the client proved that it has the session key.
  [[nodiscard]] bool is_complete() const { return awaited_ == Awaited::kNothing; }
  [[nodiscard]] const std::string& client() const { return context_.client; }

 private:
  enum class Awaited : std::uint8_t { kTicket, kReceipt, kChoice, kNothing };

  [[nodiscard]] Message take_choice(std::string_view message);

  Context context_;
  Awaited awaited_ = Awaited::kTicket;
};

}  // namespace moldau::security
