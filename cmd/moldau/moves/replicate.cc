#include "cmd/moldau/moves/replicate.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "cmd/moldau/cluster/node_loss_output.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/moves/move_output.h"
#include "cmd/moldau/moves/move_rounds.h"
#include "cmd/moldau/moves/setting_steps.h"
#include "config/replication_floor.h"
#include "survey/finding.h"

namespace moldau::cmd {
namespace {

struct SafeSettings {
  SettingSteps floor;                      // before the moves, so that new topics need none
  SettingSteps min_isr;                    // after the moves, so that no write is refused
  std::vector<std::string> without_floor;  // brokers that do not know that key
};

// 0 when the broker shows no value.
std::size_t number_in(const client::SettingsAdmin::Settings& settings, std::string_view key) {
  const auto entry = std::ranges::find(settings.configs, key, &survey::DescribedSetting::name);
  return entry == settings.configs.end()
             ? 0
             : std::strtoul(entry->value.value_or("").c_str(), nullptr, 10);
}

// Raises a key for all brokers, and removes lower values that single brokers have stored.
SettingSteps raise_for_brokers(const std::vector<client::SettingsDescription>& brokers,
                               const std::string& key, std::size_t wanted) {
  SettingSteps steps;
  bool too_low = false;
  bool stored = false;
  for (const auto& [name, settings] : brokers) {
    const std::size_t value = number_in(*settings, key);
    if (name.empty()) stored = value >= wanted;
    if (name.empty() || value == 0 || value >= wanted) continue;
    too_low = true;
    const auto entry = std::ranges::find(settings->configs, key, &survey::DescribedSetting::name);
    if (survey::is_own(client::ConfigResource::kBroker, name, *entry)) {
      steps.push_back({.name = name, .change = {.name = key}});
    }
  }
  if (too_low && !stored)
    steps.push_back({.change = {.name = key, .value = std::to_string(wanted)}});
  return steps;
}

rt::Task<client::ClientResult<SafeSettings>> plan_safe_settings(client::Cluster* cluster,
                                                                const Placement* placement,
                                                                std::size_t factor) {
  std::vector<std::string> names{""};
  for (const client::BrokerInfo& broker : cluster->brokers())
    names.push_back(std::to_string(broker.id.value()));
  client::SettingsAdmin admin(*cluster);
  const auto brokers = co_await admin.describe(client::ConfigResource::kBroker, std::move(names));
  SafeSettings safe;
  for (const auto& [name, settings] : brokers) {
    if (!settings) co_return std::unexpected(settings.error());
    if (!name.empty() && number_in(*settings, config::kReplicationFloorKey) == 0)
      safe.without_floor.push_back(name);
  }
  std::ranges::sort(safe.without_floor);
  safe.floor = raise_for_brokers(brokers, std::string(config::kReplicationFloorKey), factor);
  safe.min_isr = raise_for_brokers(brokers, survey::kMinIsrKey, config::kSafeMinIsr);
  std::set<base::TopicName> topics;
  for (const PlacedPartition& partition : placement->partitions) topics.insert(partition.id.topic);
  const auto min_isrs = CO_TRY(co_await survey::read_min_isrs(cluster, std::move(topics)));
  for (const auto& [topic, min_isr] : min_isrs) {
    if (min_isr.own && std::cmp_less(min_isr.value, config::kSafeMinIsr)) {
      safe.min_isr.push_back(min_isr_step(topic, config::kSafeMinIsr));
    }
  }
  co_return safe;
}

bool has_enough_in_sync(const auto& partition) {
  return partition.isr.size() >=
         std::min<std::size_t>(partition.replicas.size(), config::kSafeMinIsr);
}

client::ClientResult<void> check_enough_in_sync(const Placement& placement) {
  for (const PlacedPartition& partition : placement.partitions) {
    if (has_enough_in_sync(partition)) continue;
    return client::fail(
        wire::ErrorCode::kNotEnoughReplicas,
        fmt::format("min.insync.replicas was not raised: {} has {} of its replicas ({}) in sync, "
                    "and would refuse writes; run the command again when they have caught up",
                    partition.id.to_string(), partition.isr.size(),
                    broker_list(partition.replicas)));
  }
  return {};
}

void print_safe_settings(const SafeSettings& safe) {
  for (const SettingStep& step : safe.floor) std::cout << "First: " << step.command() << "\n";
  for (const SettingStep& step : safe.min_isr) std::cout << "Last: " << step.command() << "\n";
  std::cout.flush();
}

// A topic whose regions have too few brokers cannot be helped by running the command again.
void warn_of_limits(const Placement& placement, const SafeSettings& safe, std::size_t factor) {
  for (const auto& [topic, rules] : placement.topics) {
    const std::size_t allowed = placement.brokers.size() - rules.barred.size();
    if (allowed >= factor) continue;
    print_error(
        fmt::format("topic {} cannot have {} replicas: its moldau.residency allows {}; add brokers "
                    "in its regions",
                    topic.value(), factor, base::counted(allowed, "broker")));
  }
  if (safe.without_floor.empty()) return;
  print_error(
      fmt::format("broker {} does not know {}; for topics that are created later, set "
                  "default.replication.factor, offsets.topic.replication.factor and "
                  "transaction.state.log.replication.factor to {} in the files of all nodes",
                  survey::some_of(safe.without_floor), config::kReplicationFloorKey, factor));
}

rt::Task<client::ClientResult<void>> run_replicate(client::Cluster* cluster,
                                                   const MoveRequest* request, std::size_t factor,
                                                   boost::json::object* document,
                                                   rt::StopToken interrupted) {
  PlannedMoves planned = CO_TRY(co_await plan_at_rest(cluster, request, interrupted));
  SafeSettings safe =
      CO_TRY(co_await plan_safe_settings(cluster, &planned.input.placement, factor));
  *document = move_plan_document(planned.plan, false);
  boost::json::array settings;
  for (const SettingSteps* steps : {&safe.floor, &safe.min_isr}) {
    for (const SettingStep& step : *steps) settings.emplace_back(step.command());
  }
  const bool needed = !planned.plan.moves.empty() || !settings.empty();
  (*document)["settings"] = std::move(settings);
  if (!request->json) {
    print_move_plan(planned.input.placement, planned.plan, 0);
    print_safe_settings(safe);
  }
  warn_of_limits(planned.input.placement, safe, factor);
  if (!request->execute) {
    if (needed && !request->json)
      std::cout << "Nothing was changed. " << request->how_to_execute << "\n";
    co_return {};
  }
  CO_TRY(co_await apply_steps(cluster, safe.floor));
  const Placement placement =
      CO_TRY(co_await move_in_rounds(cluster, request, std::move(planned), interrupted));
  // The copy may have taken hours.
  safe = CO_TRY(co_await plan_safe_settings(cluster, &placement, factor));
  if (!safe.min_isr.empty()) {
    CO_TRY(check_enough_in_sync(placement));
    const HiddenWork lagging{.is_needed = [](const auto& one) { return !has_enough_in_sync(one); },
                             .state = "with too few replicas in sync to raise min.insync.replicas"};
    CO_TRY(co_await check_hidden_work(cluster, lagging));
  }
  CO_TRY(co_await apply_steps(cluster, safe.min_isr));

  const auto facts = CO_TRY(co_await survey::cluster_facts(*cluster, false));
  if (std::ranges::any_of(facts.hidden, [](const auto& one) { return one.second.value == 1; })) {
    co_return client::fail(wire::ErrorCode::kTopicAuthorizationFailed,
                           "a topic that ACLs hide from you keeps min.insync.replicas=1; run this "
                           "command as a user who may describe every topic");
  }
  (*document)["done"] = true;
  const survey::NodeLoss loss = co_await survey::read_node_loss(cluster, &facts);
  add_node_loss(loss, *document);
  if (request->json) co_return {};
  std::cout << (loss.risks.empty() && loss.not_seen.empty()
                    ? "Done. The cluster can lose any one node.\n"
                    : "Done.\n");
  print_node_loss(loss);
  co_return {};
}

}  // namespace

rt::Task<int> replicate_cluster(client::Cluster* cluster, MoveRequest request, std::size_t factor,
                                rt::StopToken interrupted) {
  request.plan = [factor](const PlanInput& input) {
    return as_plan(balance::plan_at_least(input.placement, factor, input.settings));
  };
  request.hidden = {.is_needed = [factor](const auto& one) { return one.replicas.size() < factor; },
                    .state = fmt::format("with fewer than {} replicas", factor)};
  boost::json::object document;
  const auto result = co_await run_replicate(cluster, &request, factor, &document, interrupted);
  if (request.json && !document.empty()) print_json(document);
  co_return result ? kExitDone : failed(result.error());
}

}  // namespace moldau::cmd
