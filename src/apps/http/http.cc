#include "http/http.h"

#include <algorithm>
#include <charconv>
#include <limits>

#include <boost/asio/buffer.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/version.hpp>

#include "base/hex_text.h"
#include "base/text.h"

namespace moldau::console {
namespace {

// Takes the text up to the separator off the front, and the separator too.
std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view first = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), first.size() + 1));
  return first;
}

void append_header(std::string& head, std::string_view name, std::string_view value) {
  head.append("\r\n").append(name).append(": ");
  for (const char c : value) head += static_cast<unsigned char>(c) < ' ' || c == 0x7f ? ' ' : c;
}

// Not Beast's request_parser: that throws on a field of more than 64 KiB, such as a large token.
class HeadParser final : public boost::beast::http::basic_parser<true> {
 public:
  HttpRequest request;
  int version = 0;

 private:
  using Text = boost::beast::string_view;
  using Error = boost::beast::error_code;

  void on_request_impl(boost::beast::http::verb, Text method, Text target, int number,
                       Error&) override {
    request.method = std::string(method);
    request.target = std::string(target);
    version = number;
  }
  void on_field_impl(boost::beast::http::field, Text name, Text value, Error&) override {
    request.headers.push_back({base::lower(std::string(name)), std::string(value)});
  }
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(boost::beast::http::field, Text, Text, Error&) override {}
#endif
  void on_response_impl(int, Text, int, Error&) override {}
  void on_header_impl(Error&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Error&) override {}
  std::size_t on_body_impl(Text, Error&) override { return 0; }
  void on_chunk_header_impl(std::uint64_t, Text, Error&) override {}
  std::size_t on_chunk_body_impl(std::uint64_t, Text, Error&) override { return 0; }
  void on_finish_impl(Error&) override {}
};

}  // namespace

std::string_view HttpRequest::header(std::string_view name) const {
  const auto found = std::ranges::find(headers, name, &HttpHeader::name);
  return found == headers.end() ? std::string_view() : found->value;
}

std::string HttpRequest::media_type() const {
  const std::string_view type = header("content-type");
  return base::lower(type.substr(0, type.find_first_of("; \t")));
}

std::string_view target_path(std::string_view target) {
  target = target.substr(0, target.find('?'));
  const std::size_t scheme = target.starts_with('/') ? std::string_view::npos : target.find("://");
  if (scheme == std::string_view::npos) return target;
  const std::size_t path = target.find('/', scheme + 3);
  return path == std::string_view::npos ? "/" : target.substr(path);
}

std::vector<HttpHeader> query_pairs(std::string_view target) {
  std::vector<HttpHeader> pairs;
  take_until(target, '?');
  while (!target.empty()) {
    std::string_view pair = take_until(target, '&');
    if (pair.empty()) continue;
    const std::string_view name = take_until(pair, '=');
    pairs.push_back({base::percent_decode(name, base::Plus::kIsSpace).text,
                     base::percent_decode(pair, base::Plus::kIsSpace).text});
  }
  return pairs;
}

std::optional<std::vector<HttpHeader>> match_path(std::string_view pattern, std::string_view path) {
  constexpr std::string_view kRest = "...}";
  std::vector<HttpHeader> parameters;
  while (pattern.starts_with('/') && path.starts_with('/')) {
    const std::string_view wanted = pattern.substr(1, pattern.find('/', 1) - 1);
    const std::string_view given = path.substr(1, path.find('/', 1) - 1);
    if (wanted.ends_with(kRest)) {
      parameters.push_back({std::string(wanted.substr(1, wanted.size() - 1 - kRest.size())),
                            base::percent_decode(path.substr(1)).text});
      return parameters;
    }
    if (wanted.starts_with('{') && !given.empty()) {
      parameters.push_back(
          {std::string(wanted.substr(1, wanted.size() - 2)), base::percent_decode(given).text});
    } else if (wanted != given) {
      return std::nullopt;
    }
    pattern.remove_prefix(wanted.size() + 1);
    path.remove_prefix(given.size() + 1);
  }
  if (!pattern.empty() || !path.empty()) return std::nullopt;
  return parameters;
}

HttpParse parse_request(std::string_view bytes, HttpRequest& into) {
  namespace http = boost::beast::http;
  const std::string_view lines = bytes.substr(0, bytes.find(kHeadEnd));
  if (static_cast<std::size_t>(std::ranges::count(lines, '\n')) >= kHeadLinesMax) {
    return HttpParse::kTooLarge;
  }
  HeadParser parser;
  parser.header_limit(std::numeric_limits<std::uint32_t>::max());
  parser.body_limit(std::numeric_limits<std::uint64_t>::max());
  boost::system::error_code error;
  const std::size_t used = parser.put(boost::asio::buffer(bytes.data(), bytes.size()), error);
  if (error == http::error::need_more) return HttpParse::kNeedMore;
  if (error) return HttpParse::kBad;
  if (!parser.is_header_done()) return HttpParse::kNeedMore;
  into = std::move(parser.request);
  into.head_bytes = used;
  into.content_length = parser.content_length().value_or(0);
  into.chunked = parser.chunked();
  into.keep_alive = parser.keep_alive() && parser.version > 10;
  for (const HttpHeader& header : into.headers) {
    // A proxy in front might see the body end elsewhere.
    if (header.name == "transfer-encoding" && base::lower(header.value) != "chunked") {
      return HttpParse::kBad;
    }
  }
  return HttpParse::kDone;
}

HttpParse ChunkedBody::take(std::string_view& bytes, std::string& body) {
  while (!bytes.empty()) {
    if (at_ == At::kData) {
      const std::string_view data = bytes.substr(0, std::min<std::uint64_t>(left_, bytes.size()));
      body += data;
      bytes.remove_prefix(data.size());
      left_ -= data.size();
      if (left_ == 0) at_ = At::kDataEnd;
      continue;
    }
    const bool whole = bytes.contains('\n');
    line_ += take_until(bytes, '\n');
    if (line_.size() + trailer_bytes_ > kChunkLineBytesMax) return HttpParse::kBad;
    if (!whole) break;
    if (line_.empty() || line_.find('\r') != line_.size() - 1) return HttpParse::kBad;
    line_.pop_back();
    const HttpParse state = take_line(line_);
    line_.clear();
    if (state != HttpParse::kNeedMore) return state;
  }
  return HttpParse::kNeedMore;
}

HttpParse ChunkedBody::take_line(std::string_view line) {
  if (at_ == At::kTrailer) {
    trailer_bytes_ += line.size();
    return line.empty() ? HttpParse::kDone : HttpParse::kNeedMore;
  }
  if (at_ == At::kDataEnd) {
    at_ = At::kSize;
    return line.empty() ? HttpParse::kNeedMore : HttpParse::kBad;
  }
  const char* end = line.data() + line.size();
  const auto size = std::from_chars(line.data(), end, left_, 16);
  if (size.ec != std::errc() || (size.ptr != end && *size.ptr != ';')) return HttpParse::kBad;
  at_ = left_ == 0 ? At::kTrailer : At::kData;
  return HttpParse::kNeedMore;
}

std::string response_head(int status, std::string_view content_type,
                          std::optional<std::size_t> length, std::span<const HttpHeader> headers,
                          bool close) {
  const auto reason = boost::beast::http::obsolete_reason(
      boost::beast::http::int_to_status(static_cast<unsigned>(status)));
  std::string head = "HTTP/1.1 " + std::to_string(status) + " " + std::string(reason);
  if (!content_type.empty()) append_header(head, "Content-Type", content_type);
  if (length) append_header(head, "Content-Length", std::to_string(*length));
  for (const HttpHeader& header : headers) append_header(head, header.name, header.value);
  if (close) append_header(head, "Connection", "close");
  return head + "\r\n\r\n";
}

std::string http_response(int status, std::string_view content_type, std::string_view body) {
  std::vector<HttpHeader> headers;
  if (status == 405) headers.push_back({"Allow", "GET, HEAD"});
  return response_head(status, content_type, body.size(), headers, true).append(body);
}

}  // namespace moldau::console
