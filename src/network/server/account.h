// What a login rests on, and whether that still exists. A connection keeps an AccountWatch, which
// asks Logins again only when Logins::version() has moved. One loop.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/secret.h"
#include "base/time.h"

namespace moldau::metadata {
class Image;
}
namespace moldau::wire {
struct UserScramCredentialRecord;
}

namespace moldau::broker {

class Logins;
struct ListenerInfo;

struct Account {
  // The numbers travel in a stream's opening (frozen).
  enum class Kind : std::uint8_t {
    kNone = 0,  // a certificate, a bearer token, or no login: nothing that the cluster can revoke
    kPlain = 1,
    kScram = 2,
    kDelegationToken = 3,
  };
  Kind kind = Kind::kNone;
  std::string name{};       // of the user, or the token's id
  base::Secret verifier{};  // differs for each password; may be unknown
  // Whose settings have a PLAIN user.
  base::BrokerId node{-1};
  std::string listener{};
  bool unconfirmed = false;  // an edge has checked the password, perhaps an outdated one
};

enum class Standing : std::uint8_t {
  kValid,
  kChanged,  // the user exists, with another password
  kDeleted,
  kStale,  // only a node with outdated metadata could take that login
};

[[nodiscard]] base::Secret verifier_of(const wire::UserScramCredentialRecord& credential);
// As far as the cluster stores it: a PLAIN user of a node's file counts as valid.
[[nodiscard]] Standing standing_in(const metadata::Image& image, const Account& account);

class AccountWatch {
 public:
  // Both outlive it.
  AccountWatch(const Logins& logins, const ListenerInfo& listener)
      : logins_(&logins), listener_(&listener) {}

  void watch(Account account);
  [[nodiscard]] const Account& account() const;
  // Null for Kind::kNone.
  [[nodiscard]] const std::shared_ptr<const Account>& shared() const { return account_; }
  // Once deleted or stale it stays so: a new user of that name is somebody else.
  Standing standing();

 private:
  const Logins* logins_;
  const ListenerInfo* listener_;
  std::shared_ptr<const Account> account_;
  std::optional<std::uint64_t> version_;  // at which standing_ was found
  base::Instant since_;                   // Logins::current_at() at the login
  std::uint32_t doubts_ = 0;              // Logins::doubts() when it last looked
  Standing standing_ = Standing::kValid;
  bool unconfirmed_ = false;  // it has not been valid by current metadata yet
};

}  // namespace moldau::broker
