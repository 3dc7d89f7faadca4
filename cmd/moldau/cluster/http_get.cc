#include "cmd/moldau/cluster/http_get.h"

#include <utility>

#include "client/http_client.h"

namespace moldau::cmd {
namespace {

std::string page_error(const std::string& where, const client::HttpError& error, bool tls) {
  using Kind = client::HttpError::Kind;
  if (error.kind == Kind::kConnect || error.kind == Kind::kTls) {
    return "cannot reach " + where + ": " + error.cause;
  }
  if (error.kind == Kind::kTooLarge) {
    return where + " is larger than " + std::to_string(kPageBytesMax >> 20) + " MiB";
  }
  if (error.kind != Kind::kMalformed && error.received_bytes > 0) {
    return where + " sent only a part of its response; try again";
  }
  return where + " gave no answer in HTTP; is it the right port?" +
         (!tls && error.received_bytes == 0 ? " With TLS write https://host:port" : "");
}

}  // namespace

rt::Task<std::expected<std::string, std::string>> http_get(rt::Loop& loop, rt::Endpoint server,
                                                           std::string path, base::Duration timeout,
                                                           rt::TlsContextRef tls,
                                                           base::Secret authorization) {
  const std::string where = (tls == nullptr ? "http://" : "https://") + server.to_string() + path;
  const std::string login =
      authorization.empty() ? "" : "\r\nAuthorization: " + authorization.reveal();
  client::HttpCall call{.server = server,
                        .tls = tls,
                        .request = "GET " + path + " HTTP/1.0\r\nHost: " + server.to_string() +
                                   login + "\r\nConnection: close\r\n\r\n",
                        .connect_timeout = timeout,
                        .read_timeout = timeout,
                        .response_bytes_max = kPageBytesMax};
  auto response = co_await client::call_http(&loop, std::move(call));
  if (!response) co_return std::unexpected(page_error(where, response.error(), tls != nullptr));
  if (response->status != 200) {
    co_return std::unexpected(where + " answered " + std::to_string(response->status) + " " +
                              response->reason);
  }
  co_return std::move(response->body);
}

}  // namespace moldau::cmd
