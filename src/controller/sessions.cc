#include "controller/sessions.h"

namespace moldau::controller {

void Sessions::assume(base::BrokerId broker, base::BrokerEpoch epoch, base::Instant now) {
  sessions_[broker] = {
      .epoch = epoch, .last_contact = now, .metadata_offset = base::kNoOffset, .heard = false};
}

void Sessions::end(base::BrokerId broker, base::BrokerEpoch epoch) {
  const auto at = sessions_.find(broker);
  if (at != sessions_.end() && at->second.epoch == epoch) at->second.died = true;
}

void Sessions::spare(base::Instant now) {
  const base::Instant oldest = now - timeout_ / 2;
  for (auto& [broker, session] : sessions_) {
    if (session.spared || session.last_contact >= oldest) continue;
    session.last_contact = oldest;
    session.spared = true;
  }
}

const Sessions::Session* Sessions::find(base::BrokerId broker) const {
  const auto at = sessions_.find(broker);
  return at == sessions_.end() ? nullptr : &at->second;
}

bool Sessions::valid(base::BrokerId broker, base::BrokerEpoch epoch, base::Instant now) const {
  const Session* session = find(broker);
  return session != nullptr && session->epoch == epoch && now < expires_at(broker);
}

base::Instant Sessions::expires_at(base::BrokerId broker) const {
  const Session* session = find(broker);
  if (session == nullptr || session->died) return {};
  return session->own ? base::kNever : session->last_contact + timeout_;
}

}  // namespace moldau::controller
