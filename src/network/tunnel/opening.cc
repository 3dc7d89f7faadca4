// The bytes of a Hello, a Welcome and an Opening.
#include "tunnel/opening.h"

#include <string_view>
#include <utility>

#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::tunnel {
namespace {

constexpr std::uint8_t kSecurityProtocols = 4;

void put_text(wire::Writer& out, std::string_view text) {
  text = text.substr(0, kOpeningTextBytesMax);
  out.u16(static_cast<std::uint16_t>(text.size()));
  out.raw(base::as_bytes(text));
}

void put_byte(wire::Writer& out, std::uint8_t value) { out.i8(static_cast<std::int8_t>(value)); }

void put_endpoint(wire::Writer& out, const rt::Endpoint& endpoint) {
  put_text(out, endpoint.host);
  out.u16(endpoint.port);
}

base::SharedBytes written(wire::Writer& out) {
  return out.finish().value_or(base::ByteChain()).flatten();
}

std::string take_text(wire::Reader& in) {
  const std::size_t size = in.u16();
  if (size > kOpeningTextBytesMax) in.fail(wire::WireError::kOverBudget);
  return std::string(in.text(size));
}

std::uint8_t take_byte(wire::Reader& in) { return static_cast<std::uint8_t>(in.i8()); }

rt::Endpoint take_endpoint(wire::Reader& in) { return {.host = take_text(in), .port = in.u16()}; }

}  // namespace

base::SharedBytes encoded(const Hello& hello) {
  wire::Writer out;
  put_byte(out, std::to_underlying(hello.role));
  put_text(out, hello.cluster_id);
  out.i32(hello.node.value());
  out.u32(hello.window_bytes);
  out.u32(hello.ring_bytes);
  if (!hello.users.empty()) out.bytes(hello.users, true);
  return written(out);
}

std::optional<Hello> hello_of(base::SharedBytes bytes) {
  wire::Reader in(std::move(bytes));
  Hello hello{.role = static_cast<Role>(take_byte(in)),
              .cluster_id = take_text(in),
              .node = base::BrokerId(in.i32()),
              .window_bytes = in.u32(),
              .ring_bytes = in.u32()};
  if (hello.role == Role::kEdge && in.remaining() > 0) {
    hello.users = in.sized_bytes(true, false).value_or(base::SharedBytes());
  }
  if (!in.ok() || hello.role > Role::kEdge || hello.window_bytes < kWindowBytesMin ||
      hello.window_bytes > kWindowBytesMax || hello.ring_bytes > kRingBytesMax) {
    return std::nullopt;
  }
  return hello;
}

base::SharedBytes encoded(const Welcome& welcome) {
  wire::Writer out;
  put_text(out, welcome.refusal);
  put_text(out, welcome.cluster_id);
  out.i32(welcome.node.value());
  put_byte(out, static_cast<std::uint8_t>(welcome.session_limits.size()));
  for (const auto& [mechanism, limit] : welcome.session_limits) {
    put_text(out, mechanism);
    out.i64(limit.count());
  }
  return written(out);
}

std::optional<Welcome> welcome_of(base::SharedBytes bytes) {
  wire::Reader in(std::move(bytes));
  Welcome welcome{
      .refusal = take_text(in), .cluster_id = take_text(in), .node = base::BrokerId(in.i32())};
  // Release 0.21.0 sends the limits only to an edge that it admits.
  for (int left = in.remaining() > 0 ? take_byte(in) : 0; left > 0; --left) {
    const std::string mechanism = take_text(in);
    const base::Milliseconds64 limit(in.i64());
    if (limit.count() > 0) welcome.session_limits[mechanism] = limit;
  }
  if (!in.ok()) return std::nullopt;
  return welcome;
}

base::SharedBytes encoded(const Opening& opening) {
  wire::Writer out;
  put_text(out, opening.principal_type);
  put_text(out, opening.principal_name);
  out.boolean(opening.by_token);
  put_endpoint(out, opening.peer);
  put_text(out, opening.server_name);
  put_text(out, opening.listener);
  put_byte(out, opening.protocol);
  put_endpoint(out, opening.advertised);
  put_byte(out, opening.view);
  put_text(out, opening.software_name);
  put_text(out, opening.software_version);
  put_byte(out, opening.hops);
  put_byte(out, std::to_underlying(opening.purpose));
  out.i32(opening.entry.value());
  put_text(out, opening.edge);
  if (opening.account_kind == 0) return written(out);
  put_byte(out, opening.account_kind);
  put_text(out, opening.account_name);
  if (!opening.account_verifier.empty()) put_text(out, opening.account_verifier);
  return written(out);
}

std::optional<Opening> opening_of(base::SharedBytes bytes) {
  wire::Reader in(std::move(bytes));
  Opening opening{.principal_type = take_text(in),
                  .principal_name = take_text(in),
                  .by_token = in.boolean(),
                  .peer = take_endpoint(in),
                  .server_name = take_text(in),
                  .listener = take_text(in),
                  .protocol = take_byte(in),
                  .advertised = take_endpoint(in),
                  .view = take_byte(in),
                  .software_name = take_text(in),
                  .software_version = take_text(in),
                  .hops = take_byte(in),
                  .purpose = static_cast<Purpose>(take_byte(in)),
                  .entry = base::BrokerId(in.i32()),
                  .edge = take_text(in),
                  .account_kind = 0,
                  .account_name = {}};
  if (in.remaining() > 0) {
    opening.account_kind = take_byte(in);
    std::string name = take_text(in);
    if (opening.account_kind != 0) opening.account_name = std::move(name);
  }
  if (opening.account_kind != 0 && in.remaining() > 0) opening.account_verifier = take_text(in);
  if (!in.ok() || opening.protocol >= kSecurityProtocols || opening.purpose > Purpose::kLoginNews) {
    return std::nullopt;
  }
  return opening;
}

}  // namespace moldau::tunnel
