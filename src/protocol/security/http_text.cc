// The one file of the client that includes Beast and Boost.URL.
#include "security/http_text.h"

#include <limits>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/url/authority_view.hpp>
#include <boost/url/encode.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>
#include <boost/version.hpp>

#include "security/sasl_text.h"

namespace moldau::security {

std::optional<UrlAuthority> parse_url_authority(std::string_view text, std::uint16_t default_port) {
  // Boost 1.81 rejects a name that starts like an address, such as 10.0.0.1.example.com.
  const std::string prefix = text.starts_with('[') ? "" : "x";
  const std::string prefixed = prefix + std::string(text);
  const auto parsed = boost::urls::parse_authority(prefixed);
  if (!parsed || parsed->has_userinfo()) return std::nullopt;
  // Its port_number() wraps around: 99999 becomes 34463.
  const std::int64_t port =
      parsed->has_port() ? whole_number(parsed->port()).value_or(0) : default_port;
  const auto address = parsed->encoded_host_address();
  const auto host = std::string_view(address.data(), address.size()).substr(prefix.size());
  if (host.empty() || port < 1 || port > 65'535) return std::nullopt;
  return UrlAuthority{.host = std::string(host), .port = static_cast<std::uint16_t>(port)};
}

std::string form_encoded(std::string_view text) {
  return boost::urls::encode(text, boost::urls::unreserved_chars - '~' + '*');
}

// Not Beast's response_parser: that stores the fields, and throws on one of more than 64 KiB.
class HttpResponseReader::Parser final : public boost::beast::http::basic_parser<false> {
 public:
  HttpResponse response;

 private:
  using Text = boost::beast::string_view;
  using Error = boost::beast::error_code;

  void on_response_impl(int status, Text reason, int, Error&) override {
    response.status = status;
    response.reason.assign(reason.data(), reason.size());
  }
  std::size_t on_body_impl(Text part, Error&) override {
    response.body.append(part.data(), part.size());
    return part.size();
  }
  std::size_t on_chunk_body_impl(std::uint64_t, Text part, Error& error) override {
    return on_body_impl(part, error);
  }
  void on_request_impl(boost::beast::http::verb, Text, Text, int, Error&) override {}
  void on_field_impl(boost::beast::http::field, Text, Text, Error&) override {}
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(boost::beast::http::field, Text, Text, Error&) override {}
#endif
  void on_header_impl(Error&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Error&) override {}
  void on_chunk_header_impl(std::uint64_t, Text, Error&) override {}
  void on_finish_impl(Error&) override {}
};

HttpResponseReader::HttpResponseReader() : parser_(std::make_unique<Parser>()) {
  parser_->header_limit(std::numeric_limits<std::uint32_t>::max());
  parser_->body_limit(std::numeric_limits<std::uint64_t>::max());
}

HttpResponseReader::~HttpResponseReader() = default;

HttpResponseReader::State HttpResponseReader::read(std::string_view bytes) {
  constexpr std::string_view kVersion = "HTTP/1.";
  constexpr std::string_view kLastChunk = "0\r\n\r\n";
  if (state_ != State::kIncomplete) return state_;
  unparsed_ += bytes;
  std::string_view rest = unparsed_;
  // Beast would wait for more after a few bytes of another protocol, such as a TLS alert.
  if (!parser_->got_some() && !kVersion.starts_with(rest.substr(0, kVersion.size()))) {
    return state_ = State::kMalformed;
  }
  boost::beast::error_code error;
  while (!error && !rest.empty() && !parser_->is_done()) {
    // Beast 1.81 fails an assertion when it is given a part of the last chunk twice.
    if (parser_->is_header_done() && parser_->chunked() && rest.size() < kLastChunk.size()) break;
    rest.remove_prefix(parser_->put(boost::asio::const_buffer(rest.data(), rest.size()), error));
  }
  unparsed_.erase(0, unparsed_.size() - rest.size());
  if (parser_->is_done()) state_ = State::kComplete;
  if (error && error != boost::beast::http::error::need_more) state_ = State::kMalformed;
  return state_;
}

HttpResponseReader::State HttpResponseReader::read_end() {
  if (state_ == State::kIncomplete && parser_->is_header_done() && parser_->need_eof()) {
    state_ = State::kComplete;
  }
  return state_;
}

HttpResponse HttpResponseReader::take() { return std::move(parser_->response); }

}  // namespace moldau::security
