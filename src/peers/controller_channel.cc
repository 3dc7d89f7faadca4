#include "peers/controller_channel.h"

namespace moldau::broker {

namespace {

// Stops a source when a token does.
struct PassStopOn : rt::StopCallback {
  PassStopOn(rt::StopToken from, rt::StopSource& to) : StopCallback(&PassStopOn::stop), next(&to) {
    if (from.stop_requested()) {
      to.request_stop();
    } else if (from.source() != nullptr) {
      from.source()->add(*this);
    }
  }
  static void stop(StopCallback& callback) {
    static_cast<PassStopOn&>(callback).next->request_stop();
  }
  rt::StopSource* next;
};

}  // namespace

rt::Task<client::ClientResult<std::shared_ptr<client::Channel>>> ControllerChannel::open(
    rt::StopToken token) {
  const auto turn = co_await opening_.lock();
  if (channel_ != nullptr && (channel_->closed() || locate_().value_or(endpoint_) != endpoint_)) {
    co_await channel_->close_and_join();
    channel_.reset();
  }
  if (shut_) co_return client::fail(client::ClientErrorKind::kStopped, "the node stops");
  const std::optional<rt::Endpoint> endpoint = locate_();
  if (!endpoint) {
    co_return client::fail(client::ClientErrorKind::kConnection, "no active controller is known");
  }
  if (channel_ != nullptr) co_return channel_;
  endpoint_ = *endpoint;
  rt::StopSource connecting;
  const PassStopOn passed(token, connecting);
  connecting_ = &connecting;
  auto opened =
      co_await client::Channel::connect(*loop_, *endpoint, options_, rt::StopToken(connecting));
  connecting_ = nullptr;
  channel_ = CO_TRY(std::move(opened));
  if (connecting.stop_requested()) channel_->close();
  co_return channel_;
}

rt::Task<> ControllerChannel::pause(base::Duration time, rt::StopToken token) {
  rt::TimedEvent over(*loop_, loop_->now() + time);
  const auto place = pauses_.insert(pauses_.end(), &over);
  co_await over.wait(token);
  pauses_.erase(place);
}

void ControllerChannel::abandon() {
  if (connecting_ != nullptr) connecting_->request_stop();
  if (channel_ != nullptr) channel_->close();
}

void ControllerChannel::follow_leader() {
  const std::optional<rt::Endpoint> endpoint = locate_();
  if (!endpoint) return;
  if (*endpoint != endpoint_) abandon();
  for (rt::TimedEvent* waiting : pauses_) waiting->set();
}

void ControllerChannel::shut() {
  shut_ = true;
  abandon();
}

rt::Task<> ControllerChannel::close() {
  const auto turn = co_await opening_.lock();
  if (channel_ != nullptr) co_await channel_->close_and_join();
  channel_.reset();
}

rt::Task<> ControllerChannels::close() {
  for (ControllerChannel* channel : {&heartbeats, &forwarding, &alter_partition, &assignments}) {
    co_await channel->close();
  }
}

void ControllerChannels::follow_leader() {
  for (ControllerChannel* channel : {&heartbeats, &forwarding, &alter_partition, &assignments}) {
    channel->follow_leader();
  }
}

void ControllerChannels::shut() {
  for (ControllerChannel* channel : {&heartbeats, &forwarding, &alter_partition, &assignments}) {
    channel->shut();
  }
}

}  // namespace moldau::broker
