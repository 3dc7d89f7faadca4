// Reads PROXY headers from connections.
#include "server/proxy_gate.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "rt/rewound_connection.h"
#include "server/processor.h"

namespace moldau::broker {

std::expected<std::vector<Subnet>, std::string> trusted_balancers(const ListenerInfo& listener) {
  std::vector<Subnet> subnets;
  for (const std::string& text : listener.relay.proxy_trusted) {
    const auto subnet = Subnet::parse(text);
    if (!subnet) {
      return std::unexpected("moldau.proxy.trusted of listener " + listener.name + " has \"" +
                             text + "\", which is neither a numeric address nor a network such " +
                             "as 10.0.0.0/24");
    }
    subnets.push_back(*subnet);
  }
  return subnets;
}

ProxyGate::ProxyGate(Processor& processor, const ListenerInfo& listener)
    : processor_(&processor),
      listener_(&listener),
      trusted_(trusted_balancers(listener).value_or(std::vector<Subnet>())) {}

rt::Task<ProxyGate::Passed> ProxyGate::pass(rt::ConnectionPtr connection) {
  const rt::Endpoint balancer = connection->peer();
  if (closed_) co_return Passed();
  if (std::ranges::none_of(trusted_,
                           [&](const Subnet& in) { return in.contains(balancer.host); })) {
    refuse(balancer, "its address is not in moldau.proxy.trusted");
    co_return Passed();
  }
  const auto wait = waits_.insert(
      waits_.end(), Wait{.connection = connection.get(), .began = processor_->loop().now()});
  std::vector<std::byte> block(kProxyHeaderBytesMax);
  std::size_t size = 0;
  ProxyHeaderRead read = std::nullopt;
  while (read && !*read) {
    const auto count = co_await connection->receive(std::span(block).subspan(size));
    if (!count) break;
    size += *count;
    read = read_proxy_header(std::span(block).first(size));
  }
  const bool late = wait->late;
  waits_.erase(wait);
  if (std::optional<ProxyHeader> header = read.value_or(std::nullopt)) {
    co_return Passed{.connection = std::make_unique<rt::RewoundConnection>(
                         std::move(connection), header->client.value_or(balancer),
                         std::span(block).first(size).subspan(header->size)),
                     .authority = std::move(header->authority)};
  }
  // A check that only sees whether the port is open leaves without a byte.
  if (!read) {
    refuse(balancer, read.error());
  } else if (late) {
    refuse(balancer, "no whole PROXY header came within 5 seconds");
  } else if (size > 0 && !closed_) {
    refuse(balancer, "it ended within its PROXY header");
  }
  co_return Passed();
}

void ProxyGate::refuse(const rt::Endpoint& balancer, std::string_view why) {
  processor_->peer_log().write(
      base::LogLevel::kWarn,
      "closing the connection from {} on listener {}, which requires the PROXY protocol: {}",
      {balancer.to_string(), listener_->name, why});
}

void ProxyGate::end_slow_headers(base::Instant now) {
  for (Wait& wait : waits_) {
    if (now - wait.began < kProxyHeaderTimeMax) break;
    wait.late = true;
    wait.connection->close();
  }
}

void ProxyGate::close() {
  closed_ = true;
  for (const Wait& wait : waits_) wait.connection->close();
}

}  // namespace moldau::broker
