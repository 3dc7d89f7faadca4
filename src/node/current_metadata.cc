// Waits for the metadata log on behalf of the authorizer and the logins.
#include "node/current_metadata.h"

#include <chrono>

#include "rt/sleep.h"

namespace moldau::broker {

rt::Task<bool> wait_for_metadata(BrokerServices* broker, rt::StopToken token) {
  constexpr base::Duration kLook = std::chrono::milliseconds(10);
  constexpr base::Duration kReadWait = std::chrono::milliseconds(200);
  rt::Loop& loop = broker->loop0();
  std::optional<base::Offset> end;
  while (co_await rt::sleep_for(loop, kLook, token)) {
    if (end <= base::Offset(0)) end = broker->raft().quorum_end();
    if (!end || *end <= base::Offset(0)) continue;
    if (co_await broker->publisher().wait_read(*end, loop.now() + kReadWait)) co_return true;
  }
  co_return false;
}

namespace {

constexpr base::Duration kMetadataLook = std::chrono::milliseconds(200);

// Until the node loses its leader or gets another, or has not kept up for a fetch timeout.
rt::Task<> stay_current(BrokerServices* broker, Logins* logins, rt::StopToken token) {
  rt::Loop& loop = broker->loop0();
  const raft::LeaderAndEpoch leader = broker->raft().leader_and_epoch();
  const bool leads = leader.leader == broker->config().node_id;
  base::Offset wanted(0);
  logins->set_current(loop.now());
  while (co_await rt::sleep_for(loop, kMetadataLook, token)) {
    const bool has_read = co_await broker->publisher().wait_read(wanted, loop.now());
    const std::optional<base::Offset> end = broker->raft().quorum_end();
    const bool lags = !leads && loop.now() - logins->current_at() >
                                    kMetadataLook + broker->config().quorum.fetch_timeout;
    if (!end || lags || broker->raft().leader_and_epoch() != leader) co_return;
    if (!has_read) continue;
    wanted = *end;
    logins->set_current(loop.now());
  }
}

rt::Task<> watch_metadata(BrokerServices* broker, Logins* logins, rt::StopToken token) {
  // A leader that is cut off resigns after one and a half, and its follower notices after one more.
  const base::Duration unnoticed = broker->config().quorum.fetch_timeout * 5 / 2;
  while (co_await wait_for_metadata(broker, token)) {
    co_await stay_current(broker, logins, token);
    if (token.stop_requested()) co_return;
    logins->doubt(logins->current_at() - unnoticed);
    LOG_INFO(broker->loop0().log(), "login",
             "new logins are checked again when this node hears from the quorum's leader");
    // The first response that arrives may have left before the gap.
    if (co_await wait_for_metadata(broker, token))
      co_await rt::sleep_for(broker->loop0(), kMetadataLook, token);
  }
}

}  // namespace

void watch_logins(BrokerServices& broker, Logins& logins, rt::Scope& scope) {
  if (scope.stop_requested() || !logins.begin_watch()) return;
  logins.doubt(broker.loop0().now());
  scope.spawn(watch_metadata(&broker, &logins, scope.token()));
}

rt::Task<> load_acls(BrokerServices* broker, std::atomic<bool>* loaded, rt::StopToken token) {
  if (!co_await wait_for_metadata(broker, token)) co_return;
  loaded->store(true, std::memory_order_release);
  LOG_INFO(broker->loop0().log(), "authorizer", "loaded {acls} ACLs",
           broker->image()->acls().size());
}

}  // namespace moldau::broker
