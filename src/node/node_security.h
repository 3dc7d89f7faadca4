// NodeSecurity holds a node's TLS keys and certificates: those of its listeners, and those that it
// presents to other nodes. It reloads them when their files or their dynamic settings change, and
// keeps the old ones if the new ones are invalid. An invalid key does not keep a new trust store
// from being loaded. A node without TLS loads nothing. All methods but peers() run on loop 0.
// Source: SslFactory.java (4.4).
#pragma once

#include <expected>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "apis/security/tls_state.h"
#include "config/broker_config.h"
#include "peers/peer_security.h"
#include "rt/credential.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "server/listener_tls.h"
#include "server/listeners.h"

namespace moldau::broker {

class NodeSecurity final : public ListenerSecurity {
 public:
  // Errors are sentences for the operator.
  template <class T>
  using Result = std::expected<T, std::string>;

  // `config` must outlive this object.
  NodeSecurity(rt::Loop& loop, const config::BrokerConfig& config)
      : loop_(&loop), config_(&config), loading_(loop) {}

  // Loads the keys for connections to other nodes. Call it before the node opens one.
  [[nodiscard]] rt::Task<Result<void>> load();
  [[nodiscard]] const PeerSecurity& peers() const { return peers_; }
  // Sets the SASL logins for connections to other nodes; call it before the node opens one. A null
  // login means that the listener does not use SASL.
  void set_logins(std::shared_ptr<const client::Login> to_controllers,
                  std::shared_ptr<const client::Login> to_brokers) {
    peers_.to_controllers.sasl = std::move(to_controllers);
    peers_.to_brokers.sasl = std::move(to_brokers);
  }
  [[nodiscard]] rt::Task<Result<void>> secure(ListenerInfo* listener) override;
  // Returns the TLS state of the HTTP listener, or null if it has no TLS. It may be called before
  // load().
  [[nodiscard]] rt::Task<Result<std::shared_ptr<ListenerTls>>> http();
  // Returns the TLS state of the syslog listener, under the same rules as http().
  [[nodiscard]] rt::Task<Result<std::shared_ptr<ListenerTls>>> syslog();

  // Notes that this node's dynamic settings have changed. settle() or watch() applies them.
  void follow(const config::Layers& layers);
  // Applies the settings that follow() has received. Call it once, when the metadata has caught up
  // and before clients are served. Returns an error if a listener cannot verify client certificates
  // as the dynamic settings demand.
  [[nodiscard]] rt::Task<Result<void>> settle();
  // Checks, without applying them, that the listeners could load the key stores and trust stores
  // that `layers` name. The error says why not.
  [[nodiscard]] rt::Task<Result<void>> try_out(config::Layers layers);
  // Applies the settings that follow() receives, until `token` is stopped. Changes of files are
  // handled by rt::keep_credentials().
  [[nodiscard]] rt::Task<> watch(rt::StopToken token);
  [[nodiscard]] std::vector<TlsState> states() const;

 private:
  // The TLS keys of one listener, in the role of either server or client.
  struct Use {
    config::Listener listener;
    rt::TlsRole role = rt::TlsRole::kServer;
    std::shared_ptr<ListenerTls> tls;
    rt::TlsSettings taken;  // The settings in force, with the content of their stores.
    rt::Credential<rt::TlsContextRef> held;
    // The name of a dynamic setting for verifying clients that could not be applied; else empty.
    std::string lapsed = {};
    bool replaced = false;  // True if `taken` has changed since it was first loaded.
  };

  struct Source;

  [[nodiscard]] const config::Layers& layers() const {
    return stored_ ? *stored_ : config_->layers;
  }
  rt::Task<Result<std::shared_ptr<ListenerTls>>> use(config::Listener listener, rt::TlsRole role);
  rt::Task<Result<rt::TlsContextRef>> towards(std::string listener,
                                              config::SecurityProtocol protocol);
  rt::Task<Result<rt::TlsContextRef>> successor(const Use* of, rt::TlsSettings settings);
  // Reloads the TLS settings of `of`, and returns true if anything changed. With `keeps_key`, the
  // private key and its certificates stay as they are.
  rt::Task<Result<bool>> take_new(Use* of, bool keeps_key);
  rt::Task<rt::Leased<rt::TlsContextRef>> reload(Use* of);
  [[nodiscard]] rt::Lease<rt::TlsContextRef> lease_of(const Use& of) const;
  void tell_warnings(const Use& of) const;
  void forget_closed_listeners();

  rt::Loop* loop_;
  const config::BrokerConfig* config_;
  // The dynamic settings; nullopt while the cluster stores none for this node.
  std::optional<config::Layers> stored_;
  PeerSecurity peers_;
  std::list<Use> uses_;
  rt::Mutex loading_;  // It is held while uses_ is changed, or iterated across a co_await.
  rt::Signal waiting_{*loop_};
  bool changed_ = false;
  bool settled_ = false;
};

}  // namespace moldau::broker
