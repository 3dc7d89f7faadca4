// Follows one account.
#include "server/account.h"

#include <utility>

#include "server/logins.h"

namespace moldau::broker {

void AccountWatch::watch(Account account) {
  account_ = std::move(account);
  version_.reset();
  standing_ = Standing::kValid;
}

Standing AccountWatch::standing() {
  if (account_.kind == Account::Kind::kNone || standing_ == Standing::kDeleted) return standing_;
  const std::uint64_t version = logins_->version();
  if (std::exchange(version_, version) != version) {
    standing_ = logins_->standing_of(account_, *listener_);
  }
  return standing_;
}

}  // namespace moldau::broker
