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

#include "base/number_text.h"
#include "base/text.h"
#include "security/sasl_text.h"

namespace moldau::security {
namespace {

// The status line and the one field that frames the body. Beast rejects a whole response for slips
// of servers and proxies that other clients accept: a status without a reason, an odd field that
// nobody reads, a length beside chunks.
std::string framing_head(std::string_view head) {
  const auto lines = split_at(head, '\n');
  std::string status(base::trim(lines.front(), base::kWhitespace));
  if (status.find(' ') == status.rfind(' ')) status += ' ';
  std::string length;
  std::string chunks;
  for (const std::string_view line : lines) {
    const std::string field = base::lower(base::trim(line, base::kWhitespace));
    if (field.starts_with("content-length:")) length = field + "\r\n";
    if (field.starts_with("transfer-encoding:") && field.ends_with("chunked")) {
      chunks = field + "\r\n";
    }
  }
  return status + "\r\n" + (chunks.empty() ? length : chunks) + "\r\n";
}

bool is_interim(std::string_view head) { return head.starts_with("HTTP/1.1 1"); }

void keep_fields(std::string_view head, HttpResponse& response) {
  constexpr std::size_t kFieldsMax = 200;
  for (const std::string_view line : split_at(head, '\n')) {
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos || response.fields.size() == kFieldsMax) continue;
    response.fields.emplace_back(base::lower(line.substr(0, colon)),
                                 base::trim(line.substr(colon + 1), base::kWhitespace));
  }
  response.keeps_alive =
      head.starts_with("HTTP/1.1") && !base::lower(response.field("connection")).contains("close");
}

}  // namespace

std::string_view HttpResponse::field(std::string_view name) const {
  for (const auto& [known, value] : fields) {
    if (known == name) return value;
  }
  return {};
}

std::optional<UrlAuthority> parse_url_authority(std::string_view text, std::uint16_t default_port) {
  // Boost 1.81 rejects a name that starts like an address, such as 10.0.0.1.example.com.
  const std::string prefix = text.starts_with('[') ? "" : "x";
  std::string prefixed = prefix + std::string(text);
  // It also rejects the zone in [fe80::1%eth0], which the resolver takes as written.
  std::string zone;
  if (const std::size_t at = text.find('%'); prefix.empty() && at < text.find(']')) {
    zone = text.substr(at, text.find(']') - at);
    prefixed.erase(at, zone.size());
  }
  const auto parsed = boost::urls::parse_authority(prefixed);
  if (!parsed || parsed->has_userinfo()) return std::nullopt;
  // Its port_number() wraps around: 99999 becomes 34463.
  const std::int64_t port =
      parsed->has_port() ? base::parse_integer(parsed->port()).value_or(0) : default_port;
  const auto address = parsed->encoded_host_address();
  const auto host = std::string_view(address.data(), address.size()).substr(prefix.size());
  if (host.empty() || port < 1 || port > 65'535) return std::nullopt;
  return UrlAuthority{.host = std::string(host) + zone, .port = static_cast<std::uint16_t>(port)};
}

std::string form_encoded(std::string_view text) {
  return boost::urls::encode(text, boost::urls::unreserved_chars - '~' + '*');
}

std::string uri_encoded(std::string_view text) {
  return boost::urls::encode(text, boost::urls::unreserved_chars);
}

std::string path_encoded(std::string_view text) {
  return boost::urls::encode(text, boost::urls::unreserved_chars + '/');
}

// Not Beast's response_parser: that stores the fields, and throws on one of more than 64 KiB.
class HttpResponseReader::Parser final : public boost::beast::http::basic_parser<false> {
 public:
  HttpResponse response;

  // As put(), but Beast gets the size line of a chunk only whole, and without padding. The empty
  // line behind it ends the response at the last chunk: nobody reads trailers, some servers omit
  // that line, and Beast 1.81 fails an assertion when the last chunk comes in parts.
  std::size_t put_text(std::string_view text, boost::beast::error_code& error) {
    if (!is_header_done() || !chunked() || in_chunk_) {
      return put(boost::asio::const_buffer(text.data(), text.size()), error);
    }
    const std::size_t end = text.find("\r\n", 1);  // The previous chunk's line end may come first.
    if (end == std::string_view::npos) {
      error = boost::beast::http::error::need_more;
      return 0;
    }
    const std::string line =
        std::string(text.substr(0, text.find_last_not_of(" \t", end - 1) + 1)) + "\r\n\r\n";
    put(boost::asio::const_buffer(line.data(), line.size()), error);
    if (error) error = boost::beast::http::error::bad_chunk;
    return end + 2;
  }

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
  std::size_t on_chunk_body_impl(std::uint64_t left, Text part, Error& error) override {
    in_chunk_ = part.size() < left;
    return on_body_impl(part, error);
  }
  void on_request_impl(boost::beast::http::verb, Text, Text, int, Error&) override {}
  void on_field_impl(boost::beast::http::field, Text, Text, Error&) override {}
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(boost::beast::http::field, Text, Text, Error&) override {}
#endif
  void on_header_impl(Error&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Error&) override {}
  void on_chunk_header_impl(std::uint64_t, Text, Error&) override { in_chunk_ = true; }
  void on_finish_impl(Error&) override {}

  bool in_chunk_ = false;
};

HttpResponseReader::HttpResponseReader() : parser_(std::make_unique<Parser>()) {
  parser_->header_limit(std::numeric_limits<std::uint32_t>::max());
  parser_->body_limit(std::numeric_limits<std::uint64_t>::max());
}

HttpResponseReader::~HttpResponseReader() = default;

HttpResponseReader::State HttpResponseReader::read(std::string_view bytes) {
  constexpr std::string_view kVersion = "HTTP/1.";
  constexpr std::string_view kHeadEnd = "\r\n\r\n";
  if (state_ != State::kIncomplete) return state_;
  unparsed_ += bytes;
  if (!parser_->got_some()) {
    // Nothing more may follow a few bytes of another protocol, such as a TLS alert.
    if (!kVersion.starts_with(unparsed_.substr(0, kVersion.size()))) {
      return state_ = State::kMalformed;
    }
    std::size_t end = unparsed_.find(kHeadEnd);
    // An interim response, taken for the real one, would leave that to the next request.
    while (end != std::string::npos && is_interim(unparsed_)) {
      unparsed_.erase(0, end + kHeadEnd.size());
      end = unparsed_.find(kHeadEnd);
    }
    if (end == std::string::npos) return state_;
    keep_fields(std::string_view(unparsed_).substr(0, end), parser_->response);
    unparsed_.replace(0, end + kHeadEnd.size(), framing_head(unparsed_.substr(0, end)));
  }
  std::string_view rest = unparsed_;
  boost::beast::error_code error;
  while (!error && !rest.empty() && !parser_->is_done()) {
    rest.remove_prefix(parser_->put_text(rest, error));
  }
  unparsed_.erase(0, unparsed_.size() - rest.size());
  if (parser_->is_done()) {
    state_ = State::kComplete;
    // The line that ends a chunked response may come later, and would begin the next one.
    if (unparsed_ != (parser_->chunked() ? "\r\n" : "")) parser_->response.keeps_alive = false;
  }
  if (error && error != boost::beast::http::error::need_more) state_ = State::kMalformed;
  return state_;
}

HttpResponseReader::State HttpResponseReader::read_end() {
  if (state_ == State::kIncomplete && parser_->is_header_done() && parser_->need_eof()) {
    state_ = State::kComplete;
    parser_->response.keeps_alive = false;
  }
  return state_;
}

std::uint64_t HttpResponseReader::body_bytes_left() const {
  if (state_ != State::kIncomplete || !parser_->is_header_done()) return 0;
  return parser_->content_length_remaining().value_or(0);
}

HttpResponse HttpResponseReader::take() { return std::move(parser_->response); }

}  // namespace moldau::security
