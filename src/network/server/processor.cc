#include "server/processor.h"

#include "rt/call.h"

namespace moldau::broker {
namespace {

// Lines in half a minute about what peers do wrong.
constexpr std::uint32_t kPeerLinesMax = 10;

NetworkLimits limits_of(const config::BrokerConfig& config, std::size_t loops) {
  NetworkLimits limits;
  limits.request_bytes_max = static_cast<std::size_t>(config.network.request_bytes_max);
  const std::int64_t queued = config.network.queued_request_bytes_max;
  limits.frame_bytes_max =
      queued > 0 ? static_cast<std::size_t>(queued) / loops + 1
                 : static_cast<std::size_t>(config.network.queued_request_bytes_default) / loops;
  limits.answer_bytes_max = static_cast<std::size_t>(config.network.answer_bytes_max);
  limits.parked_max = static_cast<std::size_t>(config.network.parked_requests_max);
  limits.idle_max = config.network.connection_idle_max;
  return limits;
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
      frame_budget_(loop, limits_.frame_bytes_max),
      answer_budget_(loop, limits_.answer_bytes_max),
      long_answers_(loop),
      peer_log_(loop, "network", kPeerLinesMax),
      parked_log_(loop, "network", 1),
      audit_(loop, *shared.config),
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

void Processor::tell_parks_too_many() {
  parked_log_.write(base::LogLevel::kWarn,
                    "a fetch is answered before there are records for it: {} requests wait on this "
                    "core, and moldau.parked.requests.max is {}; look for consumers that nobody "
                    "needs, or raise it and restart the node",
                    {requests_parked_, limits_.parked_max});
}

void Processor::count_request(const ServedRequest& request, const PhaseTimes& phases,
                              const rt::Endpoint& peer) {
  ApiStats& api = stats_.of(request.api_key);
  api.count(phases);
  if (!slow_requests_.is_slow(phases, request.waiting)) return;
  ++api.slow;
  slow_requests_.report(request, phases, peer);
}

rt::Task<Admission> Processor::admit(Arrival arrival) {
  const Admission admission = co_await rt::call(*loop_, *shared_.loops.front(),
                                                admit_on_loop0(shared_, std::move(arrival)));
  ++connections_;
  ++connections_accepted_;
  co_return admission;
}

rt::Task<> Processor::leave(Arrival arrival) {
  --connections_;
  co_await rt::call(*loop_, *shared_.loops.front(),
                    leave_on_loop0(shared_.admissions, std::move(arrival)));
}

}  // namespace moldau::broker
