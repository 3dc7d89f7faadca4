// A running node follows the settings that the cluster stores for it.
#include <utility>

#include "apis/admin/config_resources.h"
#include "config/balance_settings.h"
#include "node/broker.h"
#include "node/current_metadata.h"
#include "node/storage_options.h"
#include "node/stored_listeners.h"

namespace moldau::broker {

void Broker::follow_configs(const config::Layers& layers) {
  admissions_.set_limits(config::resolve_connections(layers));
  security_.follow(layers);
  throttles_.leader.set_rate(config::resolve_leader_throttle(layers));
  throttles_.follower.set_rate(config::resolve_follower_throttle(layers));
  throttles_.new_replicas.set_rate(config::resolve_balance(layers).rate);
  throttles_.balancing_is_set = layers.is_set(config::kBalanceEnableKey);
  const auto slow = config::resolve_slow_request_time(layers);
  for (const auto& shard : shards_) shard->slow_requests().set_threshold(slow);
  const bool verifies = config::resolve_txn_verification(layers);
  for (const auto& shard : shards_) shard->txn_verifier().set_enabled(verifies);
  if (storage_ != nullptr) {
    storage_->set_cleaner(cleaner_options(layers));
    storage_->set_move_rate(config::resolve_move_rate(layers));
  }
  if (!config_.is_broker) return logins_.follow(layers, config_.network);
  config::LoadedConfig anew = config::load_anew(layers);
  if (anew.ok()) stored_network_ = anew.config.network;
  // A removed user must not come back because some other setting is wrong.
  logins_.follow(layers, stored_network_ ? *stored_network_ : config_.network);
  watch_logins(*this, logins_, scope_);
  if (anew.ok()) {
    follow_cordons(anew.config.log.cordoned_dirs);
    wanted_network_ = std::move(anew.config.network);
    follow_listeners();
  } else {
    LOG_WARN(loop0().log(), "network",
             "listeners and cordoned directories stay as they are: with what the cluster stores "
             "for it this node could "
             "not start: {error}",
             anew.problems.front().message);
  }
}

void Broker::follow_cordons(const std::vector<std::string>& paths) {
  if (storage_ == nullptr) return;
  const auto before = cordoned_directories();
  storage_->set_cordoned(paths);
  if (lifecycle_ != nullptr && cordoned_directories() != before) lifecycle_->cordons_changed();
}

rt::Task<> Broker::serve_clients() {
  const config::Layers layers = layers_of(shard(0), *image());
  // If the stored settings cannot be used, it is from older ones.
  if (wanted_network_)
    wanted_network_->broker_listeners = unchanged_listeners(*wanted_network_, layers);
  auto kept = unchanged_listeners(config_.network, layers);
  if (!listeners_.are(kept)) {
    co_await listeners_.follow(std::move(kept), {});
    // Otherwise follow_listeners() opens the others, and registers them all.
    if (!wanted_network_ || listeners_.are(wanted_network_->broker_listeners)) {
      lifecycle_->amend(
          listeners_.registered<wire::BrokerRegistrationRequest::Listener>(ListenerKind::kBroker));
    }
  }
  co_await listeners_.serve(ListenerKind::kBroker);
}

void Broker::follow_listeners() {
  if (!serving() || changing_listeners_ || !wanted_network_) return;
  if (listeners_.are(wanted_network_->broker_listeners)) {
    wanted_network_.reset();
    return;
  }
  changing_listeners_ = true;
  scope_.spawn(change_listeners());
}

rt::Task<> Broker::change_listeners() {
  while (!scope_.stop_requested() && wanted_network_) {
    config::NetworkConfig network = std::move(*wanted_network_);
    wanted_network_.reset();
    co_await listeners_.follow(std::move(network.broker_listeners),
                               std::move(network.advertised_broker_listeners));
    lifecycle_->amend(
        listeners_.registered<wire::BrokerRegistrationRequest::Listener>(ListenerKind::kBroker));
  }
  changing_listeners_ = false;
}

}  // namespace moldau::broker
