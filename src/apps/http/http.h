// HTTP/1.1 as bytes: the head of a request, its target, chunked bodies, the head of a response.
// Heads are parsed by Boost.Beast. Any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::console {

struct HttpHeader {
  std::string name;
  std::string value;

  friend bool operator==(const HttpHeader&, const HttpHeader&) = default;
};

struct HttpRequest {
  std::string method;
  std::string target;
  std::vector<HttpHeader> headers;  // names in lower case
  std::size_t head_bytes = 0;
  std::uint64_t content_length = 0;
  bool chunked = false;
  bool keep_alive = false;

  // The first of that name, which is given in lower case; empty when it is missing.
  [[nodiscard]] std::string_view header(std::string_view name) const;
  // "text/plain" of "Content-Type: Text/Plain; charset=utf-8".
  [[nodiscard]] std::string media_type() const;
};

// "/metrics" of "http://host/metrics?names=kafka".
[[nodiscard]] std::string_view target_path(std::string_view target);
// The parameters of the target's query, decoded. One without "=" has an empty value.
[[nodiscard]] std::vector<HttpHeader> query_pairs(std::string_view target);
// What stands in the places of the pattern's {names}, decoded; nothing when the path does not fit.
[[nodiscard]] std::optional<std::vector<HttpHeader>> match_path(std::string_view pattern,
                                                                std::string_view path);

enum class HttpParse : std::uint8_t { kNeedMore, kBad, kTooLarge, kDone };

inline constexpr std::string_view kHeadEnd = "\r\n\r\n";
// A parsed header takes many times the memory of a short line.
inline constexpr std::size_t kHeadLinesMax = 2048;

// Parses the head of a request from all bytes so far. Only a head can be kTooLarge.
[[nodiscard]] HttpParse parse_request(std::string_view bytes, HttpRequest& into);

// Of a chunk's size line, and of all trailers.
inline constexpr std::size_t kChunkLineBytesMax = 4096;

// Takes a chunked body apart as it arrives.
class ChunkedBody {
 public:
  // Appends the content to `body`, and removes from `bytes` what belongs to the body.
  [[nodiscard]] HttpParse take(std::string_view& bytes, std::string& body);

 private:
  enum class At : std::uint8_t { kSize, kData, kDataEnd, kTrailer };
  [[nodiscard]] HttpParse take_line(std::string_view line);

  At at_ = At::kSize;
  std::uint64_t left_ = 0;
  std::string line_;
  std::size_t trailer_bytes_ = 0;
};

// Without a length the body ends with the connection.
[[nodiscard]] std::string response_head(int status, std::string_view content_type,
                                        std::optional<std::size_t> length,
                                        std::span<const HttpHeader> headers, bool close);
// A whole response, after which the connection ends.
[[nodiscard]] std::string http_response(int status, std::string_view content_type,
                                        std::string_view body);

}  // namespace moldau::console
