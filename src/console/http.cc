#include "console/http.h"

#include <boost/asio/buffer.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>

namespace moldau::console {

std::string_view target_path(std::string_view target) {
  target = target.substr(0, target.find('?'));
  const std::size_t scheme = target.starts_with('/') ? std::string_view::npos : target.find("://");
  if (scheme == std::string_view::npos) return target;
  const std::size_t path = target.find('/', scheme + 3);
  return path == std::string_view::npos ? "/" : target.substr(path);
}

std::optional<std::string_view> query_value(std::string_view target, std::string_view name) {
  for (std::size_t at = target.find('?'); at != std::string_view::npos; at = target.find('&')) {
    target.remove_prefix(at + 1);
    const std::string_view pair = target.substr(0, target.find('&'));
    if (pair.starts_with(name) && pair.substr(name.size()).starts_with('=')) {
      return pair.substr(name.size() + 1);
    }
  }
  return std::nullopt;
}

HttpParse parse_request(std::string_view bytes, HttpRequest& into) {
  namespace http = boost::beast::http;
  http::request_parser<http::empty_body> parser;
  boost::system::error_code error;
  parser.put(boost::asio::buffer(bytes.data(), bytes.size()), error);
  if (error == http::error::need_more) return HttpParse::kNeedMore;
  if (error) return HttpParse::kBad;
  if (!parser.is_header_done()) return HttpParse::kNeedMore;
  into.method = parser.get().method_string();
  into.target = parser.get().target();
  into.authorization = parser.get()[http::field::authorization];
  into.host = parser.get()[http::field::host];
  into.origin = parser.get()[http::field::origin];
  return HttpParse::kDone;
}

std::string http_response(int status, std::string_view content_type, std::string_view body,
                          std::string_view headers) {
  const auto reason = boost::beast::http::obsolete_reason(
      boost::beast::http::int_to_status(static_cast<unsigned>(status)));
  std::string response = "HTTP/1.1 " + std::to_string(status) + " " + std::string(reason) +
                         "\r\nContent-Type: " + std::string(content_type) +
                         "\r\nContent-Length: " + std::to_string(body.size()) +
                         (status == 405 ? "\r\nAllow: GET, HEAD" : "") + std::string(headers) +
                         "\r\nConnection: close\r\n\r\n";
  response += body;
  return response;
}

}  // namespace moldau::console
