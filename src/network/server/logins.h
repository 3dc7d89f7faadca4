// Logins knows who may log in at this node: the mechanisms of each SASL listener, PLAIN's users,
// SCRAM credentials, delegation tokens and the keys of bearer tokens. It also says how this node
// logs in at others. One for each node; loop 0 sets it up, and any loop asks it. What takes
// milliseconds is done off the loops, one at a time for each loop.
//
// Whoever remembers a login also remembers version(), and checks the login again when that has
// moved: connections (AccountWatch), HTTP, the console's sessions, and the verifiers on an edge.
#pragma once

#include <atomic>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/broker_config.h"
#include "metadata/image.h"
#include "rt/loop.h"
#include "rt/published.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "security/scram.h"
#include "server/account.h"
#include "server/allowance.h"
#include "server/key_set.h"
#include "server/login_settings.h"
#include "server/request_context.h"
#include "wire/plain_users.h"

namespace moldau::broker {

[[nodiscard]] constexpr bool has_sasl(config::SecurityProtocol protocol) {
  return protocol == config::SecurityProtocol::kSaslPlaintext ||
         protocol == config::SecurityProtocol::kSaslSsl;
}

// The error is the reason, for the log and never for the client; it holds no secret.
using LoginResult = std::expected<Principal, std::string>;

using BearerResult = std::expected<security::Bearer, std::string_view>;

// How many logins may wait for the next fetch of a key set. A token counts once for each
// kKeyWaiterBytes, because its frame stays in memory.
inline constexpr std::size_t kKeyWaitersMax = 512;
inline constexpr std::size_t kKeyWaiterBytes = std::size_t{4} << 10;

// True if the error leaves open whether the token is good. The client is then to try again.
[[nodiscard]] bool is_undecided(std::string_view bearer_error);

class ListenerKeytab;

struct ListenerLogins {
  std::string name;
  ListenerKind kind = ListenerKind::kBroker;
  LoginSettings settings;
  std::shared_ptr<const ListenerKeytab> keytab;  // with GSSAPI
  std::shared_ptr<KeySet> key_set;               // with OAUTHBEARER

  [[nodiscard]] bool knows_plain(const std::string& user, std::string_view password) const;
};
using ListenerLoginsRef = std::shared_ptr<const ListenerLogins>;

// What a SCRAM exchange is held against.
struct ScramAccount {
  security::ScramCredential credential;
  Principal principal;
  std::optional<base::Timestamp> expires;
  // Why no password will do; empty when one does. The credential is then made up, so that the
  // exchange goes on as it would for a user that exists.
  std::string refusal;
  // Nobody could be asked. The connection is closed without a refusal, so that clients try again.
  bool unavailable = false;
};

struct ScramQuery {
  security::ScramMechanism mechanism = security::ScramMechanism::kSha256;
  std::string user;
  bool by_token = false;
};

// The accounts of a cluster, for a process that is no node of it. Any loop.
class ScramAccounts {
 public:
  virtual ~ScramAccounts() = default;
  virtual rt::Task<ScramAccount> find(rt::Loop* loop, ScramQuery query) = 0;
  // As Logins::version().
  [[nodiscard]] virtual std::uint64_t version() const = 0;
  // What the cluster asks of the sessions at this process.
  [[nodiscard]] virtual const SessionLimits& session_limits() const = 0;
};

using ScramUsers = std::map<metadata::ScramKey, security::ScramCredential>;

class Logins {
 public:
  struct Options {
    rt::Loops loops;
    const config::BrokerConfig* config = nullptr;
    FetchFromProvider fetch = nullptr;
    // Where SCRAM credentials come from; all are called on any loop. A node has the first two, and
    // a process without a metadata log has the last one.
    std::function<std::shared_ptr<const metadata::Image>()> image = nullptr;
    std::function<base::Offset()> image_offset = nullptr;
    ScramAccounts* remote_accounts = nullptr;
  };
  explicit Logins(Options options);

  // Loop 0, before any listener serves. The error stops the start.
  rt::Task<std::expected<void, std::string>> load();
  // Controllers must log in to each other before anything is committed, and so before there is an
  // image. Their listeners take these users until the image has all that lies below `end`. Loop 0,
  // before those serve.
  void set_users_at_start(ScramUsers users, base::Offset end);
  // Takes settings that have changed while the node runs. A mechanism whose settings cannot be
  // honoured lets nobody in but this node's own user. Loop 0.
  void follow(const config::Layers& layers, const config::NetworkConfig& network);
  // Why follow() could not honour `after`, unless that is so with `before` too. Any loop.
  [[nodiscard]] std::expected<void, std::string> try_out(const config::Layers& before,
                                                         const config::Layers& after) const;
  // Whether the image has what the quorum has committed. A login of a time when it had not ends if
  // it is no longer valid once it has (AccountWatch).
  [[nodiscard]] bool is_current() const { return current_; }
  [[nodiscard]] base::Instant current_at() const { return current_at_; }
  void set_current(base::Instant now);
  // A node notices late that its image is outdated, so the logins from `since` on count too.
  void doubt(base::Instant since);
  [[nodiscard]] std::uint32_t doubts() const { return doubts_; }
  [[nodiscard]] base::Instant doubted_since() const { return doubted_since_; }
  // True once, when a listener has SASL: that caller is to call set_current(). Loop 0.
  [[nodiscard]] bool begin_watch() {
    return !listeners_.load()->empty() && !std::exchange(watched_, true);
  }
  // The image in force has other SCRAM users or delegation tokens. Loop 0.
  void accounts_changed();
  // Loop 0. Logins that are under way may go on.
  rt::Task<> stop() { co_await scope_.stop_and_join(); }

  // After load(), on loop 0. Nothing when that listener has no SASL.
  using NodeLogin = std::expected<std::optional<security::SaslLogin>, std::string>;
  [[nodiscard]] NodeLogin towards_controllers() const;
  [[nodiscard]] NodeLogin towards_brokers() const;

  // Moves whenever a user, a password, a delegation token or a listener's settings change.
  [[nodiscard]] std::uint64_t version() const;
  // Until version() differs from `seen`, or the token stops.
  rt::Task<> wait_for_change(rt::Loop* loop, std::uint64_t seen, rt::StopToken token);
  [[nodiscard]] Standing standing_of(const Account& account, const ListenerInfo& listener) const;
  [[nodiscard]] SessionLimits session_limits(const std::string& listener) const;
  // Whether this node logs in as that user at that listener of other brokers.
  [[nodiscard]] bool is_nodes_login(const std::string& listener, const std::string& user) const;
  [[nodiscard]] Account plain_account(std::string listener, std::string user,
                                      base::Secret password) const;
  [[nodiscard]] std::vector<wire::PlainUser> plain_users() const;
  // Whether the settings name that listener, PLAIN and that user, even if they cannot be used.
  [[nodiscard]] bool names_plain_user(const config::Layers& layers, const std::string& listener,
                                      const std::string& user) const;

  // Null when the listener has no SASL.
  [[nodiscard]] ListenerLoginsRef of(const std::string& listener) const;
  [[nodiscard]] const LoginTimes& times() const { return times_; }
  // Empty when delegation tokens are off.
  [[nodiscard]] const base::Secret& token_secret() const { return options_.config->tokens.secret; }
  rt::Task<ScramAccount> scram_account(rt::Loop* loop, ListenerKind listener,
                                       security::ScramMechanism mechanism, std::string user,
                                       bool by_token);
  // A token that fits no key waits for the next fetch of the key set, or until `stop`.
  rt::Task<BearerResult> bearer_of(rt::Loop* loop, ListenerLoginsRef listener, std::string token,
                                   rt::StopToken stop);

  // For HTTP, which takes the users of the listeners for clients; of a node that has none, those of
  // the controller listeners. A failure returns late.
  [[nodiscard]] bool any() const { return !for_http().empty(); }
  rt::Task<LoginResult> check_password(rt::Loop* loop, std::string user, std::string password);
  rt::Task<LoginResult> check_bearer(rt::Loop* loop, std::string token);

 private:
  using ByListener = std::map<std::string, ListenerLoginsRef>;

  // Yields what is wrong, one sentence for each listener.
  std::vector<std::string> configure(const config::Layers& layers,
                                     const config::NetworkConfig& network);
  [[nodiscard]] std::shared_ptr<const ListenerKeytab> keytab_for(
      const std::string& listener, const LoginSettings& settings) const;
  void add_own_user(const std::string& listener, LoginSettings& settings) const;
  // Null also when the PLAIN user that has created the token is gone.
  [[nodiscard]] const wire::DelegationTokenRecord* find_token(const metadata::Image& image
                                                              [[clang::lifetimebound]],
                                                              const std::string& id) const;
  rt::Task<> wake_waiters(rt::Loop* loop);
  std::shared_ptr<KeySet> key_set_for(const std::string& listener_name,
                                      const KeySetSettings& settings, const ByListener& made);
  [[nodiscard]] std::vector<ListenerLoginsRef> for_http() const;
  [[nodiscard]] std::optional<security::ScramCredential> find_user(
      ListenerKind listener, security::ScramMechanism mechanism, const std::string& user) const;
  [[nodiscard]] std::string made_up_salt(security::ScramMechanism mechanism,
                                         const std::string& user) const;
  rt::Task<security::ScramCredential> stretch(rt::Loop* loop, security::ScramMechanism mechanism,
                                              std::string password, std::string salt,
                                              std::int32_t iterations);

  Options options_;
  LoginTimes times_;
  std::string salt_secret_;
  JaasFile jaas_file_;
  ScramUsers users_at_start_;
  base::Offset log_end_at_start_{0};
  std::string user_at_brokers_;
  rt::Published<ByListener> listeners_;
  rt::Published<std::map<std::string, SessionLimits>> session_limits_;  // by listener
  std::atomic<std::uint64_t> version_{0};
  Allowance key_waiters_;
  bool watched_ = false;
  std::atomic<bool> current_{true};
  std::atomic<base::Instant> current_at_;
  std::atomic<base::Instant> doubted_since_;
  std::atomic<std::uint32_t> doubts_{0};
  std::atomic<bool> awaited_{false};                    // somebody has waited for a change
  std::vector<std::unique_ptr<rt::Signal>> changed_;    // by loop
  std::vector<std::unique_ptr<rt::Mutex>> stretching_;  // by loop
  rt::Scope scope_;                                     // last: its frames use the members above
};

}  // namespace moldau::broker
