// The text of HTTP as a client needs it: responses, and parts of URLs. Boost's parsers stay behind
// this header, because they are slow to compile. Pure; any loop.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace moldau::security {

struct UrlAuthority {
  std::string host;  // without the brackets of an IPv6 address
  std::uint16_t port = 0;
};
// "host" or "host:port". Nothing when it is malformed or names a user.
[[nodiscard]] std::optional<UrlAuthority> parse_url_authority(std::string_view text,
                                                              std::uint16_t default_port);

// As a value of a form has it.
[[nodiscard]] std::string form_encoded(std::string_view text);
// Encodes all characters but letters, digits and "-._~" as %XX, as AWS's signatures demand.
[[nodiscard]] std::string uri_encoded(std::string_view text);
// The same, but '/' is kept.
[[nodiscard]] std::string path_encoded(std::string_view text);

struct HttpResponse {
  int status = 0;
  std::string reason;
  std::string body;
  std::vector<std::pair<std::string, std::string>> fields;  // names in lower case
  bool keeps_alive = false;  // the connection may carry another request

  // The first of that name; empty when there is none.
  [[nodiscard]] std::string_view field(std::string_view name) const [[clang::lifetimebound]];
};

// Reads one response as it arrives. It holds no more bytes than it was given: the caller limits
// those.
class HttpResponseReader {
 public:
  enum class State : std::uint8_t { kIncomplete, kComplete, kMalformed };

  HttpResponseReader();
  ~HttpResponseReader();

  // Bytes after the response, or after an error, are ignored.
  State read(std::string_view bytes);
  // The server has closed the connection, which ends a response that names no length.
  State read_end();
  // What is still to come of a body whose length the head has named; else 0. The caller may take()
  // now, and receive those bytes by itself.
  [[nodiscard]] std::uint64_t body_bytes_left() const;
  [[nodiscard]] HttpResponse take();

 private:
  class Parser;
  std::unique_ptr<Parser> parser_;
  std::string unparsed_;
  State state_ = State::kIncomplete;
};

}  // namespace moldau::security
