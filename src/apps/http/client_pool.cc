// Lends, keeps and closes clients.
#include "http/client_pool.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "rt/sleep.h"
#include "server/account.h"

namespace moldau::console {
namespace {

rt::Task<> close_pooled(PooledClient* pooled) {
  co_await pooled->cluster.close();
  const std::shared_ptr<PooledClient::Kept> kept = pooled->kept;
  if (kept != nullptr) co_await kept->close();
}

}  // namespace

ClientPool::Lease ClientPool::take(const broker::LocalClient& who) {
  if (scope_.stop_requested()) return nullptr;
  const broker::Account account =
      who.principal.account ? *who.principal.account : broker::Account();
  // The principal's name may hold any character, so it comes last.
  std::string key = who.client_id + " " + who.peer.host + (who.principal.by_token ? " t " : " - ") +
                    std::to_string(std::to_underlying(account.kind)) + account.listener + " " +
                    who.principal.to_string();
  const auto found = std::ranges::find(idle_, key, &PooledClient::key_);
  if (found != idle_.end()) {
    lent_.splice(lent_.begin(), idle_, found);
  } else if (auto options = admin_->client_options(*loop_, who)) {
    lent_.emplace_front(*loop_, std::move(*options), std::move(key));
  } else {
    return nullptr;
  }
  return Lease(&lent_.front(), GiveBack{this, lent_.begin()});
}

void ClientPool::give_back(Clients::iterator place) {
  place->idle_since_ = loop_->now();
  idle_.splice(idle_.begin(), lent_, place);
  returned_.notify_all();
  if (scope_.stop_requested()) return;
  if (idle_.size() > idle_max_) retire_oldest();
  if (!std::exchange(sweeping_, true)) scope_.spawn(retire_idle());
}

void ClientPool::retire_oldest() {
  retired_.splice(retired_.begin(), idle_, std::prev(idle_.end()));
  scope_.spawn(close_retired(retired_.begin()));
}

rt::Task<> ClientPool::close_retired(Clients::iterator place) {
  co_await close_pooled(&*place);
  retired_.erase(place);
}

rt::Task<> ClientPool::retire_idle() {
  while (!idle_.empty() && !scope_.stop_requested()) {
    const base::Instant due = idle_.back().idle_since_ + kClientIdleMax;
    if (due <= loop_->now()) {
      retire_oldest();
    } else {
      co_await rt::sleep_until(*loop_, due, scope_.token());
    }
  }
  sweeping_ = false;
}

rt::Task<> ClientPool::stop() {
  scope_.stop();
  std::vector<PooledClient*> in_use;
  for (PooledClient& pooled : lent_) in_use.push_back(&pooled);
  for (PooledClient* pooled : in_use) co_await close_pooled(pooled);
  while (!lent_.empty()) co_await returned_.wait();
  while (!idle_.empty()) retire_oldest();
  co_await scope_.join();
}

}  // namespace moldau::console
