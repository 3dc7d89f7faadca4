// The little of HTTP/1.1 that the console speaks: one request, one answer, connection closed.
// Parsing is Boost.Beast's. Any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace moldau::console {

struct HttpRequest {
  std::string method;
  std::string target;
  // Headers; empty when they are missing.
  std::string authorization;
  std::string host;
  std::string origin;
};

// "/metrics" of "http://host/metrics?names=kafka".
[[nodiscard]] std::string_view target_path(std::string_view target);
// The value of a parameter of the target's query, as it is written.
[[nodiscard]] std::optional<std::string_view> query_value(std::string_view target,
                                                          std::string_view name);

enum class HttpParse { kNeedMore, kBad, kDone };

// Parses the head of a request from all bytes so far.
[[nodiscard]] HttpParse parse_request(std::string_view bytes, HttpRequest& into);

// Each of `headers` begins with its line break.
[[nodiscard]] std::string http_response(int status, std::string_view content_type,
                                        std::string_view body, std::string_view headers = {});

}  // namespace moldau::console
