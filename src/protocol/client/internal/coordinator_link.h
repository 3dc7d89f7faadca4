// CoordinatorLink is the way to the coordinator of a group or transactional id: it asks who that
// is, keeps one Channel to it, and asks anew after a failure or forget(). Calls are single
// attempts. One loop. close() is awaited before destruction; the Cluster outlives it.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/ids.h"
#include "base/result.h"
#include "client/cluster.h"
#include "rt/scope.h"
#include "rt/sync.h"

namespace moldau::client::internal {

class CoordinatorLink {
 public:
  // `answer_time`: how long an answer may take.
  CoordinatorLink(Cluster& cluster, const base::GroupId& group, base::Duration answer_time);
  CoordinatorLink(Cluster& cluster, const base::TransactionalId& id, base::Duration answer_time);
  CoordinatorLink(const CoordinatorLink&) = delete;
  CoordinatorLink& operator=(const CoordinatorLink&) = delete;

  template <class Response, class Request>
  rt::Task<ClientResult<Response>> call(Request request,
                                        std::int16_t version_max = Request::kStableVersion) {
    Response response;
    CO_TRY(co_await call_untyped(CallMessages(&request, &response), version_max));
    co_return response;
  }
  // The coordinator that was found last.
  [[nodiscard]] base::BrokerId broker() const { return broker_; }
  // The coordinator is elsewhere now.
  void forget();
  // Ends the calls in flight and lets no other begin.
  void stop();
  rt::Task<> close();

 private:
  rt::Task<ClientResult<void>> call_untyped(CallMessages messages, std::int16_t version_max);
  rt::Task<Cluster::ChannelResult> connected();
  rt::Task<ClientResult<rt::Endpoint>> find();
  static rt::Task<> retire(std::shared_ptr<Channel> channel);

  Cluster* cluster_;
  std::string key_;
  bool of_transactions_ = false;
  base::BrokerId broker_ = base::kNoBroker;
  ChannelOptions options_;
  rt::Mutex connecting_;
  std::shared_ptr<Channel> channel_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::client::internal
