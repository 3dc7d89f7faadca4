// ClientPool lends out Kafka clients that speak for the callers of HTTP and the senders of syslog.
// A client has one holder at a time, so that nobody waits behind another's long poll. One that is
// given back is kept for the next holder with the same principal, address and client id. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <memory>
#include <string>

#include "client/cluster.h"
#include "node/admin.h"
#include "rt/scope.h"
#include "rt/sync.h"

namespace moldau::console {

inline constexpr std::size_t kIdleClientsMax = 256;
inline constexpr base::Duration kClientIdleMax = std::chrono::minutes(5);

class PooledClient {
 public:
  // What a holder leaves for the next, such as a producer. Holders with one client id agree on it.
  class Kept {
   public:
    virtual ~Kept() = default;
    // May be called while it is in use, and more than once.
    virtual rt::Task<> close() = 0;
  };

  PooledClient(rt::Loop& loop, client::ClusterOptions options, std::string key)
      : cluster(loop, std::move(options)), key_(std::move(key)) {}

  client::Cluster cluster;
  std::shared_ptr<Kept> kept;

 private:
  friend class ClientPool;
  std::string key_;
  base::Instant idle_since_;
};

class ClientPool {
  using Clients = std::list<PooledClient>;

 public:
  struct GiveBack {
    ClientPool* pool;
    Clients::iterator place;
    void operator()(PooledClient*) const { pool->give_back(place); }
  };
  using Lease = std::unique_ptr<PooledClient, GiveBack>;

  ClientPool(broker::Admin& admin, rt::Loop& loop, std::size_t idle_max)
      : admin_(&admin), loop_(&loop), idle_max_(idle_max), returned_(loop), scope_(loop) {}

  // Null on a node without a broker, and after stop().
  [[nodiscard]] Lease take(const broker::LocalClient& who);
  // Ends the calls of all clients, and waits until all are given back.
  rt::Task<> stop();

 private:
  void give_back(Clients::iterator place);
  void retire_oldest();
  rt::Task<> close_retired(Clients::iterator place);
  rt::Task<> retire_idle();

  broker::Admin* admin_;
  rt::Loop* loop_;
  std::size_t idle_max_;
  Clients lent_;
  Clients idle_;  // the one that was used last comes first
  Clients retired_;
  bool sweeping_ = false;
  rt::Signal returned_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::console
