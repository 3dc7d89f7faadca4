// run_errand() has the operator's machine do one thing with a client of its own. The trial goes on
// meanwhile, and starts brokers again that may end. Called from outside the loops.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "client/cluster.h"
#include "rt/scope.h"
#include "sim/scenario/cluster_world.h"

namespace moldau::sim {
namespace internal {

template <class T, class Errand>
rt::Task<> keep_errand(rt::Loop* loop, client::ClusterOptions options, Errand errand,
                       std::optional<T>* into) {
  client::Cluster cluster(*loop, std::move(options));
  T result = co_await errand(&cluster);
  co_await cluster.close();
  into->emplace(std::move(result));
}

}  // namespace internal

// `errand` takes a client::Cluster*, and yields an rt::Task<T>. Nothing when the world has a
// problem, as when the errand does not end; `what` names the errand then.
template <class T, class Errand>
[[nodiscard]] std::optional<T> run_errand(ClusterWorld& world, client::ClusterOptions options,
                                          const std::string& what, Errand errand) {
  Node& machine = world.operator_machine();
  std::optional<T> result;
  rt::Scope scope(machine.loop(0));
  scope.spawn(internal::keep_errand(&scope.loop(), std::move(options), errand, &result));
  const bool well = world.trial().run_for(kProgressLimit, [&] { return result.has_value(); });
  if (result) return result;
  if (well) world.trial().problems().add(what + " does not end");
  // The frames of the errand may only go on a dead loop.
  machine.crash(CrashKind::kProcess);
  machine.restart();
  return std::nullopt;
}

// The same for a task that yields a ClientResult<T>. Its error is a problem.
template <class T, class Errand>
[[nodiscard]] std::optional<client::ClientResult<T>> demand_errand(ClusterWorld& world,
                                                                   client::ClusterOptions options,
                                                                   const std::string& what,
                                                                   Errand errand) {
  auto result = run_errand<client::ClientResult<T>>(world, std::move(options), what, errand);
  if (!result || *result) return result;
  world.trial().problems().add(what + " fails: " + result->error().message);
  return std::nullopt;
}

}  // namespace moldau::sim
