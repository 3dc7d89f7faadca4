// Quotas slow down clients that take more than the cluster allows them: the answer says for how
// long, and the connection is not read until that is over (KIP-13, KIP-55, KIP-124, KIP-219). The
// connections of a client live on any loop and share one rate: it is kept on the loop that its
// owner's names choose, and other loops send what they have to add there. A request of a client
// without limits, and any request in a cluster without them, is done with a look at a pointer.
// One for each loop. Why so: docs/internals/decisions/0008-shared-rates.md.
#pragma once

#include <array>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/time.h"
#include "metadata/image.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "security/mutation_quota.h"
#include "security/quota_limits.h"
#include "security/quota_rate.h"
#include "security/quota_table.h"
#include "security/token_bucket.h"
#include "server/request_context.h"

namespace moldau::broker {

class Quotas {
 public:
  enum class Kind : std::uint8_t { kProduce, kFetch, kRequest, kMutation };
  static constexpr std::size_t kKinds = 4;

  // Those of the whole cluster, shared by all loops.
  using Limits = std::array<security::QuotaLimits, kKinds>;
  using LimitsPtr = std::shared_ptr<const Limits>;
  // Null when nobody has a limit.
  [[nodiscard]] static LimitsPtr limits_of(const metadata::Image& image);

  struct Windows {
    security::QuotaWindows clients;
    security::QuotaWindows mutations;
  };
  Quotas(rt::Loop& loop, Windows windows) : loop_(&loop), windows_(windows) {}
  // The quotas of all loops, in their order; before the first request.
  void set_loops(std::vector<Quotas*> all) { all_ = std::move(all); }

  void set_limits(LimitsPtr limits) { limits_ = std::move(limits); }
  // Whether anybody has a limit, so that the calls below have something to do.
  [[nodiscard]] bool enabled() const { return limits_ != nullptr; }

  // How long the connection pauses after the answer that is being made; for reads also whether the
  // client gets its records: a pause comes without them, and then they do not count.
  rt::Task<base::Milliseconds32> pause_after_request(RequestContext context);
  rt::Task<base::Milliseconds32> pause_after_produce(RequestContext context, std::size_t bytes,
                                                     bool answered);
  rt::Task<base::Milliseconds32> pause_after_fetch(RequestContext context, std::size_t bytes);
  // More than that would bring a pause in any case, and the client would not get on. Nothing: it
  // has no limit.
  [[nodiscard]] std::optional<std::int32_t> fetch_bytes_max(const RequestContext& context) const;

  // Awaits the handler of a request, and counts what it does until it first waits as time of the
  // client.
  template <class T>
  class FirstRun {
   public:
    FirstRun(Quotas& quotas, security::QuotaOwner owner, rt::Task<T> handler)
        : quotas_(&quotas),
          owner_(std::move(owner)),
          handler_(std::move(handler)),
          awaiter_(std::move(handler_).operator co_await()) {}
    FirstRun(const FirstRun&) = delete;
    FirstRun& operator=(const FirstRun&) = delete;

    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> waiter) {
      // A handler that never waits ends in here, and the waiter, which holds this, may end with it.
      Quotas& quotas = *quotas_;
      const security::QuotaOwner owner = std::move(owner_);
      const base::Duration began = clock(*quotas.loop_);
      awaiter_.await_suspend(waiter).resume();
      quotas.add_time(owner, clock(*quotas.loop_) - began);
    }
    T await_resume() { return awaiter_.await_resume(); }

   private:
    Quotas* quotas_;
    security::QuotaOwner owner_;
    rt::Task<T> handler_;
    rt::Task<T>::Awaiter awaiter_;
  };
  // Who shares the client's time, if that is limited; and time of it that passed on another loop.
  [[nodiscard]] std::optional<security::QuotaOwner> owner_of_time(
      const RequestContext& context) const;
  void add_time(const security::QuotaOwner& owner, base::Duration spent);
  [[nodiscard]] static base::Duration clock(const rt::Loop& loop);

  // What a client does to partitions by one request (KIP-599), where the controller is. A strict
  // one is refused while the client has had too much; the other is served and the client pauses.
  class Mutations final : public security::MutationQuota {
   public:
    Mutations(Quotas& quotas, const RequestContext& context, bool strict);
    [[nodiscard]] bool take(std::size_t partitions) override;
    // Since a wait for the commit may lie in between, it is asked anew.
    [[nodiscard]] base::Milliseconds32 pause() const;

   private:
    Quotas* quotas_;
    std::optional<security::QuotaLimit> limit_;
    bool strict_;
    base::Instant over_until_;
  };

 private:
  struct Charge {
    Kind kind;
    security::QuotaLimit limit;
    double value = 0;
    bool refused = false;  // the client does not get it, whatever its rate
  };

  // Percent of a loop for a second, which the owner's next request takes to its rate.
  struct Time {
    double percent = 0;
    base::Instant last;  // when something was added
    // The client has gone, and its rate would not see it any more.
    [[nodiscard]] bool expired(const security::QuotaWindows& windows, base::Instant now) const {
      return now - last >= windows.total();
    }
  };

  [[nodiscard]] std::optional<security::QuotaLimit> limit_of(Kind kind,
                                                             const RequestContext& context) const;
  rt::Task<base::Milliseconds32> charge(Charge charge);
  // On the loop of the owner.
  rt::Task<base::Milliseconds32> charge_here(Charge charge);

  rt::Loop* loop_;
  std::vector<Quotas*> all_;
  Windows windows_;
  LimitsPtr limits_;
  std::array<security::QuotaTable<security::QuotaRate>, kKinds> rates_;  // but for kMutation
  security::QuotaTable<security::TokenBucket> mutations_;
  security::QuotaTable<Time> time_;
};

}  // namespace moldau::broker
