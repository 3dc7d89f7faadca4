// The fake node's side of a connection.
#include "peers/testing/fake_peer.h"

#include "base/endian.h"
#include "rt/sleep.h"
#include "wire/api_versions_request.h"

namespace moldau::broker {
namespace {

// Empty when the connection has ended.
rt::Task<base::SharedBytes> receive_bytes(rt::Connection* connection, std::size_t size) {
  base::ByteBuffer buffer;
  for (base::MutableBytes into = buffer.extend(size); !into.empty();) {
    const auto count = co_await connection->receive(into);
    if (!count) co_return base::SharedBytes();
    into = into.subspan(*count);
  }
  co_return buffer.freeze();
}

base::SharedBytes versions_frame(const FakePeer::Conduct& conduct,
                                 const wire::RequestHeader& header, wire::Reader& in) {
  const std::int16_t newest = conduct.checks_target ? 5 : 4;
  std::int16_t version = header.request_api_version;
  wire::ApiVersionsRequest request;
  EXPECT_TRUE(decode(request, version, in));
  wire::ApiVersionsResponse response;
  response.api_keys = {
      {.api_key = std::to_underlying(wire::ApiKey::kApiVersions), .max_version = newest},
      {.api_key = std::to_underlying(wire::ApiKey::kEnvelope), .max_version = 0}};
  if (version > newest) {
    response.error_code = wire::ErrorCode::kUnsupportedVersion;
    version = 0;
  } else if (request.cluster_id &&
             (request.cluster_id != conduct.cluster_id || request.node_id != conduct.id)) {
    response.error_code = wire::ErrorCode::kRebootstrapRequired;
  }
  return wire::response_frame(response, version, header.correlation_id)->flatten();
}

}  // namespace

FakePeer::FakePeer(rt::Loop& loop) : loop_(&loop), scope_(loop) { scope_.spawn(accept_all()); }

void FakePeer::silence_connections() {
  for (Served& served : served_) served.silent = true;
}

rt::Task<> FakePeer::accept_all() {
  const auto listener = co_await loop_->net().listen({.host = "", .port = kPort});
  while (auto connection = co_await (*listener)->accept(scope_.token())) {
    scope_.spawn(serve(&served_.emplace_back(std::move(*connection), conduct)));
  }
}

rt::Task<> FakePeer::serve(Served* served) {
  ++open_;
  while (co_await serve_request(served)) continue;
  --open_;
}

rt::Task<bool> FakePeer::serve_request(Served* served) {
  rt::Connection* connection = served->connection.get();
  const base::SharedBytes size = co_await receive_bytes(connection, sizeof(std::uint32_t));
  if (size.empty()) co_return false;
  wire::Reader in(co_await receive_bytes(connection, base::load_be<std::uint32_t>(size.data())));
  wire::RequestHeader header;
  if (!wire::decode_request_header(header, in)) co_return false;
  if (served->silent) co_return true;
  if (header.request_api_key == std::to_underlying(wire::ApiKey::kApiVersions)) {
    const base::SharedBytes frame = versions_frame(served->conduct, header, in);
    co_return (co_await connection->send(frame.span())).has_value();
  }
  wire::EnvelopeResponse response;
  response.error_code = served->conduct.error;
  const auto frame = wire::response_frame(response, 0, header.correlation_id)->flatten();
  co_await rt::sleep_for(*loop_, served->conduct.delay);
  for (std::size_t i = 0; i < frame.size(); ++i) {
    co_await rt::sleep_for(*loop_, served->conduct.byte_delay);
    if (!co_await connection->send(frame.span().subspan(i, 1))) co_return false;
  }
  co_return true;
}

int PeersTest::logged(std::string_view text) const {
  int count = 0;
  for (auto at = log_.find(text); at != std::string::npos; at = log_.find(text, at + 1)) ++count;
  return count;
}

}  // namespace moldau::broker
