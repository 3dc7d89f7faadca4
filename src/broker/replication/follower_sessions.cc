#include "replication/follower_sessions.h"

#include <algorithm>
#include <limits>

namespace moldau::broker {

std::expected<std::shared_ptr<FollowerSession>, wire::ErrorCode> FollowerSessions::begin_fetch(
    const wire::FetchRequest& request, base::BrokerId follower, base::Instant now) {
  const auto found = sessions_.find(request.session_id);
  const bool known = found != sessions_.end() && found->second->follower == follower;
  if (request.session_epoch != kInitialSessionEpoch &&
      request.session_epoch != kFinalSessionEpoch) {
    if (!known) return std::unexpected(wire::ErrorCode::kFetchSessionIdNotFound);
    FollowerSession& session = *found->second;
    if (session.busy || session.next_epoch != request.session_epoch) {
      return std::unexpected(wire::ErrorCode::kInvalidFetchSessionEpoch);
    }
    session.next_epoch = next_session_epoch(session.next_epoch);
    session.busy = true;
    return found->second;
  }
  if (known) sessions_.erase(found);
  auto session = std::make_shared<FollowerSession>(
      FollowerSession{.key = {.home_loop = loop_, .serial = ++serial_},
                      .follower = follower,
                      .loops = std::vector<FollowerSession::Loop>(loops_),
                      .busy = true,
                      .used_at = now});
  if (request.session_epoch == kFinalSessionEpoch) return session;
  make_room(now);
  while (session->id == 0 || sessions_.contains(session->id)) {
    session->id = static_cast<std::int32_t>(rng_.below(std::numeric_limits<std::int32_t>::max()));
  }
  sessions_.emplace(session->id, session);
  return session;
}

void FollowerSessions::end_fetch(FollowerSession& session, bool lost, base::Instant now) {
  session.busy = false;
  session.used_at = now;
  if (lost) sessions_.erase(session.id);
}

void FollowerSessions::make_room(base::Instant now) {
  std::erase_if(sessions_, [&](const auto& named) {
    return !named.second->busy && now - named.second->used_at > kFollowerSessionIdleMax;
  });
  if (sessions_.size() < kFollowerSessionsMax) return;
  sessions_.erase(std::ranges::min_element(
      sessions_, {}, [](const auto& named) { return named.second->used_at; }));
}

}  // namespace moldau::broker
