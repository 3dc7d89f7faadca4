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

rt::Task<> watch_metadata(BrokerServices* broker, Logins* logins, rt::StopToken token) {
  constexpr base::Duration kLook = std::chrono::milliseconds(200);
  while (co_await wait_for_metadata(broker, token)) {
    logins->set_current(true);
    while (broker->raft().quorum_end()) {
      if (!co_await rt::sleep_for(broker->loop0(), kLook, token)) co_return;
    }
    logins->set_current(false);
    LOG_INFO(broker->loop0().log(), "login",
             "new logins are checked again when this node hears from the quorum's leader");
  }
}

}  // namespace

void watch_logins(BrokerServices& broker, Logins& logins, rt::Scope& scope) {
  if (scope.stop_requested() || !logins.begin_watch()) return;
  logins.set_current(false);
  scope.spawn(watch_metadata(&broker, &logins, scope.token()));
}

rt::Task<> load_acls(BrokerServices* broker, std::atomic<bool>* loaded, rt::StopToken token) {
  if (!co_await wait_for_metadata(broker, token)) co_return;
  loaded->store(true, std::memory_order_release);
  LOG_INFO(broker->loop0().log(), "authorizer", "loaded {acls} ACLs",
           broker->image()->acls().size());
}

}  // namespace moldau::broker
