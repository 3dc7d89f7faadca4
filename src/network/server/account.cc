// Follows one account.
#include "server/account.h"

#include <utility>

#include "server/logins.h"

namespace moldau::broker {

base::Secret verifier_of(const wire::UserScramCredentialRecord& credential) {
  return security::digest_of(security::Digest::kSha256, credential.stored_key.text());
}

Standing standing_in(const metadata::Image& image, const Account& account) {
  using security::ScramMechanism;
  if (account.kind == Account::Kind::kDelegationToken) {
    return image.tokens().contains(account.name) ? Standing::kValid : Standing::kDeleted;
  }
  if (account.kind == Account::Kind::kPlain) {
    const config::Values& stored =
        image.configs(metadata::ResourceType::kBroker, std::to_string(account.node.value()));
    return stores_other_users(stored, account.listener, account.name) ? Standing::kDeleted
                                                                      : Standing::kValid;
  }
  if (account.kind != Account::Kind::kScram) return Standing::kValid;
  Standing standing = Standing::kDeleted;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const security::ScramCredential* found =
        image.scram().find(metadata::ScramKey{static_cast<std::int8_t>(mechanism), account.name});
    if (found == nullptr) continue;
    if (account.verifier.empty() || verifier_of(*found) == account.verifier)
      return Standing::kValid;
    standing = Standing::kChanged;
  }
  return standing;
}

void AccountWatch::watch(Account account) {
  doubts_ = logins_->doubts();
  since_ = logins_->current_at();
  unconfirmed_ = (account.unconfirmed || !logins_->is_current()) && !account.verifier.empty();
  account_ = account.kind == Account::Kind::kNone
                 ? nullptr
                 : std::make_shared<const Account>(std::move(account));
  version_.reset();
  standing_ = Standing::kValid;
}

const Account& AccountWatch::account() const {
  static const Account none;
  return account_ == nullptr ? none : *account_;
}

Standing AccountWatch::standing() {
  if (account_ == nullptr || standing_ == Standing::kDeleted || standing_ == Standing::kStale)
    return standing_;
  if (const std::uint32_t doubts = logins_->doubts(); doubts != doubts_) [[unlikely]] {
    doubts_ = doubts;
    if (since_ >= logins_->doubted_since() && !account_->verifier.empty()) unconfirmed_ = true;
    version_.reset();
  }
  // First: what is looked at below is at least as new.
  const bool confirms = unconfirmed_ && logins_->is_current();
  const std::uint64_t version = logins_->version();
  if (std::exchange(version_, version) == version && !confirms) return standing_;
  standing_ = logins_->standing_of(*account_, *listener_);
  if (unconfirmed_ && standing_ != Standing::kValid) standing_ = Standing::kStale;
  if (confirms) unconfirmed_ = false;
  return standing_;
}

}  // namespace moldau::broker
