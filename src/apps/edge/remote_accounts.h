// RemoteAccounts fetches from the cluster what a SCRAM login is held against, one user or token at
// a time. It keeps that for a minute, or until a broker tells that logins have changed. Logins of
// one user that come together share one request. One loop.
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
  [[nodiscard]] std::uint64_t version() const override { return uplinks_->logins_version(); }
  [[nodiscard]] const broker::SessionLimits& session_limits() const override {
    return uplinks_->session_limits();
  }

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
  std::uint64_t kept_at_ = 0;                          // the version() of all that is kept
  base::Instant swept_;
};

}  // namespace moldau::edge
