// Asks the cluster for SCRAM accounts.
#include "edge/remote_accounts.h"

#include <utility>

namespace moldau::edge {

rt::Task<broker::ScramAccount> RemoteAccounts::fetch(broker::ScramQuery query) {
  broker::ScramAccount unavailable;
  unavailable.refusal = "this edge has no link to the cluster";
  unavailable.unavailable = true;
  tunnel::Tunnel* tunnel = uplinks_->choose();
  if (tunnel == nullptr) co_return unavailable;
  tunnel::Opening opening;
  opening.principal_type = "Edge";
  opening.purpose = tunnel::Purpose::kScramAccount;
  const tunnel::StreamPtr stream = tunnel->open(opening);
  stream->send_frame(broker::question_frame(query));
  const auto frame = co_await stream->next_frame();
  if (!frame) co_return unavailable;
  co_return broker::account_of(frame->compacted()).value_or(std::move(unavailable));
}

rt::Task<broker::ScramAccount> RemoteAccounts::find(rt::Loop* /*loop*/, broker::ScramQuery query) {
  const base::Instant now = loop_->now();
  if (std::exchange(kept_at_, version()) != version()) kept_.clear();
  if (now - swept_ > std::chrono::seconds(1)) {
    swept_ = now;
    std::erase_if(kept_, [now](const auto& each) { return each.second->until <= now; });
  }
  const base::SharedBytes frame = broker::question_frame(query).flatten();
  const std::string key(frame.text());
  if (const auto found = kept_.find(key); found != kept_.end()) {
    const std::shared_ptr<Kept> kept = found->second;
    co_await kept->fetched.wait();
    co_return kept->account;
  }
  if (kept_.size() >= kAccountsMax || !uplinks_->hears_of_logins(uplinks_->choose())) {
    co_return co_await fetch(std::move(query));
  }
  const auto kept = std::make_shared<Kept>(*loop_);
  kept_.emplace(key, kept);
  kept->account = co_await fetch(std::move(query));
  kept->until = now + kAccountKeepTime;
  kept->fetched.set();
  // A user who is created a moment later shall not be refused for a minute.
  if (!kept->account.refusal.empty()) kept_.erase(key);
  co_return kept->account;
}

}  // namespace moldau::edge
