#include "controller/sessions.h"

#include <vector>

namespace moldau::controller {

void Sessions::touch(base::BrokerId broker, const Session& heard) {
  Session& session = sessions_[broker];
  // Disks that hang together do not recover at the same instant.
  const base::Instant slow_until = heard.disk_stall >= disk_stall_max() / 2
                                       ? heard.last_contact + disk_stall_max()
                                       : session.slow_until;
  session = heard;
  session.slow_until = slow_until;
}

void Sessions::assume(base::BrokerId broker, base::BrokerEpoch epoch, bool kafka,
                      base::Instant now) {
  sessions_[broker] = {.epoch = epoch,
                       .last_contact = now,
                       .metadata_offset = base::kNoOffset,
                       .heard = false,
                       .kafka = kafka};
}

void Sessions::end(base::BrokerId broker, base::BrokerEpoch epoch) {
  const auto at = sessions_.find(broker);
  if (at != sessions_.end() && at->second.epoch == epoch) at->second.died = true;
}

void Sessions::spare(base::Instant now) {
  for (auto& [broker, session] : sessions_) {
    const base::Instant oldest = now - timeout_of(session) / 2;
    if (session.spared || session.extended || session.last_contact >= oldest) continue;
    session.last_contact = oldest;
    session.spared = true;
  }
}

void Sessions::extend_if_most_are_late(std::span<const base::BrokerId> unfenced,
                                       base::Instant now) {
  std::vector<Session*> late;
  bool expires = false;
  for (const base::BrokerId broker : unfenced) {
    const auto at = sessions_.find(broker);
    if (at == sessions_.end()) continue;
    Session& session = at->second;
    if (!session.heard || session.died || now - session.last_contact < timeout_of(session) / 2)
      continue;
    late.push_back(&session);
    expires = expires || now >= expires_at(broker);
  }
  if (!expires || late.size() < 2 || 2 * late.size() <= unfenced.size()) return;
  for (Session* session : late) session->extended = true;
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
  return session->own ? base::kNever
                      : session->last_contact + timeout_of(*session) * (session->extended ? 3 : 1);
}

}  // namespace moldau::controller
