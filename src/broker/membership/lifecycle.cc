#include "membership/lifecycle.h"

#include <utility>

#include "wire/duration_tag.h"

namespace moldau::broker {

Lifecycle::Lifecycle(rt::Loop& loop, ControllerChannel& controller, LifecycleOptions options)
    : loop_(&loop),
      controller_(&controller),
      options_(std::move(options)),
      session_({.id = options_.id,
                .cluster_id = options_.registration.cluster_id,
                .session_timeout = options_.session_timeout,
                .heartbeat_interval = options_.heartbeat_interval},
               loop.now()),
      scope_(loop) {}

void Lifecycle::start() { scope_.spawn(run()); }

rt::Task<> Lifecycle::stop() { co_await scope_.stop_and_join(); }

bool Lifecycle::admit(const metadata::Image& image) {
  const metadata::BrokerRegistration* broker = image.broker(options_.id);
  const bool admitted =
      session_.admit(broker == nullptr ? std::nullopt : std::optional(broker->epoch));
  follow_session();
  return admitted;
}

void Lifecycle::applied(base::Offset offset) {
  session_.applied(offset);
  follow_session();
}

void Lifecycle::set_ready() {
  session_.set_ready();
  follow_session();
}

void Lifecycle::hurry() {
  session_.hurry();
  follow_session();
}

void Lifecycle::amend(Listeners listeners) {
  options_.registration.listeners = std::move(listeners);
  session_.amend();
  follow_session();
}

rt::Task<std::expected<void, std::string>> Lifecycle::reach(LifecycleState state,
                                                            rt::StopToken token) {
  base::Instant since = session_.last_success();
  while (session_.state() < state) {
    if (token.stop_requested()) co_return std::unexpected("stopped while starting");
    if (session_.ended()) co_return std::unexpected(session_.problem());
    since = options_.waits_for_token() ? loop_->now() : std::max(since, session_.last_success());
    const base::Instant deadline = since + options_.start_patience;
    if (loop_->now() >= deadline) {
      co_return std::unexpected(
          (session_.problem().empty() ? "the controller does not answer" : session_.problem()) +
          "; gave up after initial.broker.registration.timeout.ms");
    }
    co_await wait_for_change(deadline, token);
  }
  co_return {};
}

rt::Task<> Lifecycle::controlled_shutdown(base::Duration timeout, rt::StopToken token) {
  session_.begin_shutdown();
  follow_session();
  const base::Instant deadline = loop_->now() + timeout;
  while (state() == LifecycleState::kControlledShutdown && loop_->now() < deadline &&
         !token.stop_requested()) {
    co_await wait_for_change(deadline, token);
  }
  session_.end_shutdown();
}

rt::Task<> Lifecycle::wait_for_change(base::Instant deadline, rt::StopToken token) {
  co_await changed_.wait(deadline, token);
}

rt::Task<> Lifecycle::run() {
  while (!scope_.stop_requested()) {
    if (loop_->now() < session_.send_at()) {
      co_await pause_.wait(session_.send_at(), scope_.token());
      continue;
    }
    const std::string logged = session_.problem();
    if (session_.send(loop_->now()) == BrokerSession::Call::kRegistration) {
      co_await send_registration();
    } else {
      co_await send_heartbeat();
    }
    follow_session();
    // The same problem every 100 ms is one line. The node reports an end itself.
    const bool is_new = !session_.problem().empty() && session_.problem() != logged;
    if (is_new && !session_.ended() && !scope_.stop_requested()) {
      LOG_WARN(loop_->log(), "lifecycle", "{}", session_.problem());
    }
  }
}

rt::Task<> Lifecycle::send_registration() {
  const auto response =
      co_await controller_->call<wire::BrokerRegistrationResponse>(options_.registration);
  if (!response) co_return session_.failed(response.error().message, loop_->now());
  const base::BrokerEpoch before = session_.epoch();
  session_.received(*response, loop_->now());
  if (session_.epoch() == before) co_return;
  LOG_INFO(loop_->log(), "lifecycle", "registered as broker {broker_id} with epoch {broker_epoch}",
           options_.id, session_.epoch());
}

rt::Task<> Lifecycle::send_heartbeat() {
  wire::BrokerHeartbeatRequest request = session_.heartbeat();
  request.offline_log_dirs = options_.offline_directories();
  if (const base::Duration stall = options_.disk_stall(); stall > base::Duration()) {
    request.unknown_tags.push_back(wire::duration_tag(wire::kDiskStallTag, stall));
  }
  if (const auto report = options_.disk_report()) {
    request.unknown_tags.push_back(wire::disk_report_tag(*report));
  }
  options_.add_tags(request.unknown_tags);
  if (state() != LifecycleState::kStarting) {
    request.cordoned_log_dirs = options_.cordoned_directories();
  }
  const auto response =
      co_await controller_->call<wire::BrokerHeartbeatResponse>(std::move(request));
  if (!response) co_return session_.failed(response.error().message, loop_->now());
  if (response->error_code == wire::ErrorCode::kNone) options_.read_tags(response->unknown_tags);
  session_.received(*response, options_.follows_metadata(), loop_->now());
  controller_->set_session_timeout(session_.timeout());
}

void Lifecycle::follow_session() {
  if (options_.lease != nullptr) options_.lease->set(session_.lease_end());
  if (session_.send_at() <= loop_->now()) pause_.notify_all();
  changed_.notify_all();
}

}  // namespace moldau::broker
