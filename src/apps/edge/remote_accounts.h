// RemoteAccounts fetches from the cluster what a SCRAM login is held against, one user or token at
// a time, and keeps it for a minute: so a changed password or a revoked token counts at an edge at
// most that much later. Logins of one user that come together share one request. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "edge/uplinks.h"
#include "rt/sync.h"
#include "server/account_question.h"

namespace moldau::edge {

inline constexpr base::Duration kAccountKeepTime = std::chrono::minutes(1);
// Beyond it, accounts are fetched for each login.
inline constexpr std::size_t kAccountsMax = 10'000;

class RemoteAccounts final : public broker::ScramAccounts {
 public:
  RemoteAccounts(rt::Loop& loop, Uplinks& uplinks) : loop_(&loop), uplinks_(&uplinks) {}

  // The account is `unavailable` when no tunnel has brought a response.
  rt::Task<broker::ScramAccount> find(rt::Loop* loop, broker::ScramQuery query) override;

 private:
  struct Kept {
    explicit Kept(rt::Loop& loop) : fetched(loop) {}
    rt::Event fetched;
    base::Instant until = base::kNever;
    broker::ScramAccount account;
  };

  rt::Task<broker::ScramAccount> fetch(broker::ScramQuery query);

  rt::Loop* loop_;
  Uplinks* uplinks_;
  std::map<std::string, std::shared_ptr<Kept>> kept_;  // by the frame of the question
  base::Instant swept_;
};

}  // namespace moldau::edge
