#include "cmd/moldau/cluster/http_get.h"

#include <array>

#include "base/bytes.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kPageReadBytes = 64 * 1024;

// Closes a connection that takes too long, which ends whoever waits for it.
struct PageDeadline : rt::Timer {
  PageDeadline(rt::Loop& on, rt::Connection& of, base::Duration after)
      : Timer(&PageDeadline::fire), loop(&on), connection(&of) {
    loop->arm(*this, loop->now() + after);
  }
  PageDeadline(const PageDeadline&) = delete;
  PageDeadline& operator=(const PageDeadline&) = delete;
  ~PageDeadline() {
    if (armed()) loop->disarm(*this);
    if (queue != nullptr) loop->withdraw(*this);
  }
  static void fire(Job& job) { static_cast<PageDeadline&>(job).connection->close(); }

  rt::Loop* loop;
  rt::Connection* connection;
};

}  // namespace

rt::Task<std::expected<std::string, std::string>> http_get(rt::Loop& loop, rt::Endpoint server,
                                                           std::string path, base::Duration timeout,
                                                           rt::TlsContextRef tls) {
  const std::string where = (tls == nullptr ? "http://" : "https://") + server.to_string() + path;
  auto connection = co_await loop.net().connect(server, timeout, {});
  if (!connection) {
    co_return std::unexpected("cannot reach " + where + ": " + connection.error().to_string());
  }
  if (tls != nullptr) {
    auto secured = co_await loop.net().start_tls(std::move(*connection), tls,
                                                 {.host = server.host, .timeout = timeout}, {});
    if (!secured)
      co_return std::unexpected("cannot reach " + where + ": " + secured.error().message);
    *connection = std::move(*secured);
  }
  const PageDeadline deadline(loop, **connection, timeout);
  // Version 1.0, whose answers end with the connection and never come in chunks.
  const std::string request =
      "GET " + path + " HTTP/1.0\r\nHost: " + server.to_string() + "\r\nConnection: close\r\n\r\n";
  std::string answer;
  auto sent = co_await (*connection)->send(base::as_bytes(request));
  std::array<std::byte, kPageReadBytes> buffer{};
  while (sent && answer.size() < kPageBytesMax) {
    const auto received = co_await (*connection)->receive(buffer);
    if (!received) break;
    answer += base::as_text(base::Bytes(buffer).first(*received));
  }
  const std::size_t head_end = answer.find("\r\n\r\n");
  const std::string status = answer.substr(0, answer.find("\r\n"));
  if (head_end == std::string::npos || !status.starts_with("HTTP/1.")) {
    co_return std::unexpected(
        where + " gave no answer in HTTP; is it the right port?" +
        (tls == nullptr && answer.empty() ? " With TLS write https://host:port" : ""));
  }
  if (status.find(" 200") == std::string::npos) {
    co_return std::unexpected(where + " answered " + status.substr(status.find(' ') + 1));
  }
  co_return answer.substr(head_end + 4);
}

}  // namespace moldau::cmd
