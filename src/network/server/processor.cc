#include "server/processor.h"

#include <algorithm>
#include <limits>

#include "config/memory_budget.h"
#include "rt/call.h"
#include "server/frame_reader.h"

namespace moldau::broker {
namespace {

// Lines in half a minute about what peers do wrong.
constexpr std::uint32_t kPeerLinesMax = 10;
// What a connection takes while it waits, and with TLS about a record in one direction.
constexpr std::size_t kConnectionBytes = std::size_t{8} << 10;
constexpr std::size_t kTlsConnectionBytes = std::size_t{32} << 10;
// A relayed response up to this size is never refused.
constexpr std::size_t kRelayedBytesMin = std::size_t{16} << 10;

std::size_t overdraft_bytes_of(const config::BrokerConfig& config) {
  const std::int64_t largest = config.network.request_bytes_max;
  if (config.layers.is_set("socket.request.max.bytes")) return static_cast<std::size_t>(largest);
  return static_cast<std::size_t>(
      config::limit_for(config.layers, config::MemoryUse::kLargeRequest, largest));
}

// The share of the metadata, in which a partition counts more than as an entry of a request. So a
// request may name all that the cluster can hold.
std::size_t served_bytes_of(const config::BrokerConfig& config) {
  constexpr std::int64_t kServedBytesMax = std::int64_t{2} << 30;
  const auto memory = config::memory_limit(config.layers);
  const std::int64_t share = memory ? std::min(*memory / 8, kServedBytesMax) : kServedBytesMax;
  const std::int64_t metadata =
      config.layers.is_set("moldau.metadata.bytes") ? config.controller.metadata_bytes_max : 0;
  return static_cast<std::size_t>(std::max<std::int64_t>(
      {share, std::min(metadata, kServedBytesMax), config.network.request_bytes_max,
       config.network.queued_request_bytes_max}));
}

NetworkLimits limits_of(const config::BrokerConfig& config, std::size_t loops) {
  NetworkLimits limits;
  limits.request_bytes_max = static_cast<std::size_t>(config.network.request_bytes_max);
  limits.served_bytes_max = served_bytes_of(config);
  const std::int64_t queued = config.network.queued_request_bytes_max;
  limits.frame_bytes_max =
      queued > 0 ? static_cast<std::size_t>(queued) / loops + 1
                 : static_cast<std::size_t>(config.network.queued_request_bytes_default) / loops;
  limits.answer_bytes_max = static_cast<std::size_t>(config.network.answer_bytes_max);
  limits.parked_max = static_cast<std::size_t>(config.network.parked_requests_max);
  limits.idle_max = config.network.connection_idle_max;
  const auto share = [&config](config::MemoryUse use) {
    constexpr std::int64_t kNoLimit = std::numeric_limits<std::int64_t>::max();
    return static_cast<std::size_t>(config::limit_for(config.layers, use, kNoLimit));
  };
  limits.in_container = config::memory_limit(config.layers).has_value();
  limits.connection_bytes_max = share(config::MemoryUse::kConnections);
  limits.tunnel_bytes_max = share(config::MemoryUse::kTunnels);
  return limits;
}

// Estimates are high, and where no limit kills the node they should seldom make anybody wait.
std::size_t building_bytes_of(const NetworkLimits& limits) {
  return limits.in_container ? limits.answer_bytes_max / 2 : 8 * limits.answer_bytes_max;
}

bool has_logins(const config::NetworkConfig& network) {
  const auto is_secured = [](const config::Listener& listener) {
    return listener.protocol != config::SecurityProtocol::kPlaintext;
  };
  return std::ranges::any_of(network.broker_listeners, is_secured) ||
         std::ranges::any_of(network.controller_listeners, is_secured);
}

ListenerStats of_clients(const StatsByListener& listeners, const config::NetworkConfig& network) {
  const auto& others = network.controller_listeners;
  ListenerStats sum;
  for (const auto& [name, stats] : listeners) {
    if (std::ranges::find(others, name, &config::Listener::name) != others.end()) continue;
    sum.accepted += stats.accepted;
    sum.closed += stats.closed;
  }
  return sum;
}

Quotas::Windows windows_of(const config::QuotaSettings& quotas) {
  return {.clients = {.count = quotas.window_count, .length = quotas.window_length},
          .mutations = {.count = quotas.mutation_window_count,
                        .length = quotas.mutation_window_length}};
}

rt::Task<Admission> admit_on_loop0(SharedNetwork shared, Arrival arrival) {
  co_return co_await shared.admissions->admit(std::move(arrival), shared.stopping);
}

rt::Task<> leave_on_loop0(Admissions* admissions, Arrival arrival) {
  admissions->leave(arrival);
  co_return;
}

}  // namespace

Processor::Processor(rt::Loop& loop, const SharedNetwork& shared)
    : loop_(&loop),
      shared_(shared),
      limits_(limits_of(*shared.config, shared.loops.size())),
      has_logins_(has_logins(shared.config->network)),
      frame_budget_(loop, limits_.frame_bytes_max,
                    limits_.in_container ? &shared_.memory->large_frames : nullptr,
                    overdraft_bytes_of(*shared.config)),
      frame_budget_of_nodes_(loop, std::max(limits_.frame_bytes_max / 4, 2 * kFrameFirstBytes),
                             limits_.in_container ? &shared_.memory->large_frames : nullptr,
                             overdraft_bytes_of(*shared.config)),
      answer_budget_(loop, limits_.answer_bytes_max,
                     limits_.in_container ? &shared_.memory->large_answers : nullptr,
                     limits_.answer_bytes_max * shared.loops.size()),
      own_responses_(loop, building_bytes_of(limits_)),
      awaited_responses_(loop, building_bytes_of(limits_)),
      peer_log_(loop, "network", kPeerLinesMax),
      parked_log_(loop, "network", 1),
      audit_(loop, *shared.config, shared_.memory->audit_bytes),
      slow_requests_(loop),
      quotas_(loop, windows_of(shared.config->quotas)) {}

tunnel::Welcome Processor::welcome(const RequestContext&, const tunnel::Hello&) const {
  tunnel::Welcome welcome;
  welcome.refusal = "it is not a broker";
  return welcome;
}

bool Processor::may_keep_tunnel(const RequestContext&, const tunnel::Hello&) const { return false; }

std::string Processor::stream_refusal(const tunnel::Hello&, const tunnel::Opening&) const {
  return "this is not a broker";
}

rt::Task<> Processor::follow_edge(std::string, base::SharedBytes, rt::StopToken) { co_return; }

bool Processor::take_relayed(AnswerBudget::Hold& hold, std::size_t bytes, Recipient* recipient) {
  const std::size_t most =
      limits_.answer_bytes_max + limits_.tunnel_bytes_max / shared_.loops.size();
  if (limits_.in_container && bytes > kRelayedBytesMin && answer_budget_.taken() >= most &&
      !answer_budget_.try_reserves(bytes, recipient)) {
    return false;
  }
  hold.set(hold.bytes() + bytes);
  return true;
}

// Nodes never wait for room, and without ACLs anybody counts as one. At this limit the budget of
// some loop is full, so those who do not read are soon cut off.
bool Processor::keep_for_node(std::size_t bytes, Allowance::Charge& charge,
                              const rt::Endpoint& peer) {
  if (!limits_.in_container || bytes <= kSmallFrameBytes || charge) return true;
  const std::size_t most =
      limits_.served_bytes_max + (limits_.answer_bytes_max * shared_.loops.size());
  charge = shared_.memory->unsent_by_controller.try_take(bytes, most + bytes);
  if (charge) return true;
  peer_log_.write(base::LogLevel::kWarn,
                  "closing the connection from {}: unread responses of the controller listeners "
                  "take their limit of {} bytes; let only nodes reach those listeners, or give the "
                  "container more memory",
                  {peer.to_string(), most});
  return false;
}

bool Processor::has_nodes(const ListenerInfo& listener) const {
  return listener.name == shared_.config->network.inter_broker_listener ||
         !listener.relay.edges.empty();
}

bool Processor::memory_limits_connections() const {
  return limits_.in_container && !shared_.admissions->has_count_max();
}

bool Processor::take_seat(Seat& seat, const ListenerInfo* listener, const rt::Endpoint& peer) {
  if (!memory_limits_connections()) return true;
  SharedMemory& memory = *shared_.memory;
  const std::size_t most = limits_.connection_bytes_max;
  const bool tls = listener != nullptr && listener->tls != nullptr;
  const std::size_t bytes = tls ? kTlsConnectionBytes : kConnectionBytes;
  if (seat.try_take(memory.connections, bytes, most, extra_seats_)) {
    // Strangers make way for streams too.
    if (listener == nullptr) seat.await_login(strangers_, peer.host, shared_.loops.size());
    return true;
  }
  if (listener != nullptr && listener->kind == ListenerKind::kController) {
    if (seat.try_take(memory.spare_of_controllers, bytes, most / 4, extra_seats_)) return true;
  } else if (listener != nullptr && has_nodes(*listener)) {
    seat.only_for_nodes = true;
    if (seat.try_take(memory.spare_of_brokers, bytes, most / 4, extra_seats_)) return true;
  }
  tell_no_seat(peer);
  return false;
}

void Processor::share_seat(Seat& seat, const Admission& admission, rt::Descriptors descriptors,
                           const rt::Endpoint& peer) {
  if (descriptors.max > 0) {
    SharedMemory& memory = *shared_.memory;
    const std::size_t sockets = memory.descriptors.taken;
    // Files have a third at most. A socket that fills a gap in the numbers sees too few of them.
    std::size_t others =
        std::min(descriptors.open - std::min(descriptors.open, sockets), descriptors.max / 3);
    if (sockets > descriptors.max / 2) others = std::max(others, memory.other_descriptors.load());
    memory.other_descriptors = others;
    others += std::min(extra_seats_, descriptors.max / 8);
    memory.descriptors_max = descriptors.max - std::min(others, descriptors.max);
    seat.count_in(memory.descriptors, memory.descriptors_max);
  }
  if (!has_logins_) return;
  seat.exempt = admission.exempt;
  for (const auto& [pool, max] : admission.pools) {
    // Without ACLs a broker may log in as anybody, and must not be kept out.
    const bool spared =
        seat.exempt && !shared_.config->access.acls && pool == admission.pools[0].first;
    if (pool != nullptr)
      seat.count_in(*pool, spared ? kNoSeatLimit : static_cast<std::size_t>(max));
  }
  seat.await_login(strangers_, peer.host, shared_.loops.size());
}

void Processor::add_limits(std::vector<base::LimitUse>& of_loop,
                           std::vector<base::LimitUse>& of_node) const {
  of_loop.push_back({"queued.max.request.bytes", frame_budget_.used(), frame_budget_.bytes_max()});
  of_loop.push_back({"moldau.answer.bytes", answer_budget_.used(), answer_budget_.bytes_max()});
  of_loop.push_back({"moldau.parked.requests.max", requests_parked_, limits_.parked_max});
  if (loop_ != shared_.loops.front()) return;
  shared_.admissions->add_limits(of_node);
  const auto add = [&](std::string_view name, const SeatPool& pool, std::size_t max) {
    // Where there are logins, strangers make way.
    of_node.push_back(pool.reserve.use(name, {has_logins_ ? pool.owned : pool.taken, max}));
  };
  const SharedMemory& memory = *shared_.memory;
  if (memory_limits_connections()) {
    add("connections.memory", memory.connections, limits_.connection_bytes_max);
  }
  if (memory.descriptors_max > 0) {
    add("connections.open.files", memory.descriptors, memory.descriptors_max);
  }
}

void Processor::note_no_descriptor() {
  shared_.memory->descriptors.reserve.note_refusal(loop_->now());
}

void Processor::tell_has_share(const Seat& seat, const Principal& principal,
                               const rt::Endpoint& peer) {
  seat.note_refusal(loop_->now());
  peer_log_.write(base::LogLevel::kWarn,
                  "closing a new connection of {} from {}: the node is near its limit of "
                  "connections, and keeps the rest for other users; close some, or raise "
                  "max.connections, the memory or the limit of open files",
                  {principal.to_string(), peer.to_string()});
}

void Processor::tell_no_seat(const rt::Endpoint& peer) {
  shared_.memory->connections.reserve.note_refusal(loop_->now());
  peer_log_.write(base::LogLevel::kWarn,
                  "closing a new connection from {}: those that are open take the {} bytes that "
                  "the container's memory has for connections; give it more memory, or set "
                  "max.connections",
                  {peer.to_string(), limits_.connection_bytes_max});
}

void Processor::tell_parks_too_many() {
  if (requests_parked_ <= limits_.parked_max) {
    return parked_log_.write(base::LogLevel::kWarn,
                             "a fetch is answered before there are records for it: the {} requests "
                             "that wait on this core take half of its memory for requests; look "
                             "for consumers that nobody needs, or raise queued.max.request.bytes",
                             {requests_parked_});
  }
  parked_log_.write(base::LogLevel::kWarn,
                    "a fetch is answered before there are records for it: {} requests wait on this "
                    "core, and moldau.parked.requests.max is {}; look for consumers that nobody "
                    "needs, or raise it and restart the node",
                    {requests_parked_, limits_.parked_max});
}

std::size_t Processor::connections() const {
  const ListenerStats clients = of_clients(listener_stats_, shared_.config->network);
  return clients.accepted - clients.closed;
}

std::uint64_t Processor::connections_accepted() const {
  return of_clients(listener_stats_, shared_.config->network).accepted;
}

void Processor::count_request(const ServedRequest& request, const PhaseTimes& phases,
                              const rt::Endpoint& peer) {
  ApiStats& api = stats_.of(request.api_key);
  api.count(phases);
  if (request.is_relayed) ++api.relayed;
  if (request.is_follower_fetch) stats_.follower_fetches.count(phases);
  if (!slow_requests_.is_slow(phases, request.waiting)) return;
  ++api.slow;
  slow_requests_.report(request, phases, peer);
}

// Inlined, its frame would be a part of the frame of every connection.
[[gnu::noinline]] rt::Task<Admission> Processor::admit(Arrival arrival) {
  arrival.extra_seats = static_cast<std::int32_t>(extra_seats_);
  ListenerStats& stats = listener_stats_[arrival.listener];
  const Admission admission = co_await rt::call(*loop_, *shared_.loops.front(),
                                                admit_on_loop0(shared_, std::move(arrival)));
  ++stats.accepted;
  co_return admission;
}

// Inlined, its frame would be a part of the frame of every connection.
[[gnu::noinline]] rt::Task<> Processor::leave(Arrival arrival) {
  ++listener_stats_[arrival.listener].closed;
  co_await rt::call(*loop_, *shared_.loops.front(),
                    leave_on_loop0(shared_.admissions, std::move(arrival)));
}

}  // namespace moldau::broker
