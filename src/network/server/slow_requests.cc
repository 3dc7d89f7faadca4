#include "server/slow_requests.h"

#include "wire/registry.h"

namespace moldau::broker {
namespace {

std::int64_t ms(base::Duration time) {
  return std::chrono::round<std::chrono::milliseconds>(time).count();
}

}  // namespace

PhaseTimes ServedRequest::phases(base::Instant sending, base::Instant sent) const {
  const base::Duration waited = committing + waiting;
  return {began - arrived, ready - began - waited, waited, sending - ready, sent - sending};
}

void SlowRequests::report(const ServedRequest& request, const PhaseTimes& phases,
                          const rt::Endpoint& peer) {
  const base::Instant now = loop_->now();
  if (lines_ == 0 || now - period_began_ >= kSlowLinesPeriod) {
    if (left_out_ > 0) {
      LOG_WARN(loop_->log(), "request",
               "{requests} more requests were slow in the {seconds} s before", left_out_,
               ms(now - period_began_) / 1000);
    }
    period_began_ = now;
    lines_ = 0;
    left_out_ = 0;
  }
  if (lines_ == kSlowLinesMax) {
    ++left_out_;
    return;
  }
  ++lines_;
  const auto phase = [&](Phase which) { return ms(phases[static_cast<std::size_t>(which)]); };
  const wire::ApiInfo* api = wire::find_api(request.api_key);
  base::Duration total{0};
  for (const base::Duration part : phases) total += part;
  LOG_WARN(loop_->log(), "request",
           "slow {api} (version {version}) of client \"{client}\" at {peer}, correlation id "
           "{correlation_id}: {total_ms} ms, of these {queue_ms} in the queue, {handler_ms} in the "
           "handler, {disk_ms} until on disk, {order_ms} behind earlier answers, {send_ms} sending",
           api == nullptr ? std::string_view("request") : api->name, request.api_version,
           request.client_id, peer.to_string(), request.correlation_id, ms(total - request.waiting),
           phase(Phase::kQueue), phase(Phase::kHandle), ms(request.committing),
           phase(Phase::kOrder), phase(Phase::kSend));
}

}  // namespace moldau::broker
