// run_errand() has the operator's machine do one thing with a client of its own. The trial goes on
// meanwhile, and starts brokers again that may end. Called from outside the loops.
#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "client/cluster.h"
#include "rt/scope.h"
#include "sim/scenario/cluster_world.h"

namespace moldau::sim {
namespace internal {

template <class T, class... Params>
rt::Task<> keep_errand(rt::Loop* loop, client::ClusterOptions options, std::optional<T>* into,
                       rt::Task<T> (*errand)(client::Cluster*, Params...),
                       std::type_identity_t<Params>... params) {
  client::Cluster cluster(*loop, std::move(options));
  T result = co_await errand(&cluster, std::move(params)...);
  co_await cluster.close();
  into->emplace(std::move(result));
}

}  // namespace internal

// Nothing when the world has a problem, as when the errand does not end; `what` names it then.
template <class T, class... Params>
[[nodiscard]] std::optional<T> run_errand(ClusterWorld& world, client::ClusterOptions options,
                                          const std::string& what,
                                          rt::Task<T> (*errand)(client::Cluster*, Params...),
                                          std::type_identity_t<Params>... params) {
  Node& machine = world.operator_machine();
  std::optional<T> result;
  rt::Scope scope(machine.loop(0));
  scope.spawn(internal::keep_errand(&scope.loop(), std::move(options), &result, errand,
                                    std::move(params)...));
  const bool well = world.trial().run_for(kProgressLimit, [&] { return result.has_value(); });
  if (result) return result;
  if (well) world.trial().problems().add(what + " does not end");
  // The frames of the errand may only go on a dead loop.
  machine.crash(CrashKind::kProcess);
  machine.restart();
  return std::nullopt;
}

// The same for an errand that can fail. Its error is a problem.
template <class T, class... Params>
[[nodiscard]] std::optional<T> demand_errand(
    ClusterWorld& world, client::ClusterOptions options, const std::string& what,
    rt::Task<client::ClientResult<T>> (*errand)(client::Cluster*, Params...),
    std::type_identity_t<Params>... params) {
  auto result = run_errand(world, std::move(options), what, errand, std::move(params)...);
  if (result && *result) return std::move(**result);
  if (result) world.trial().problems().add(what + " fails: " + result->error().message);
  return std::nullopt;
}

}  // namespace moldau::sim
