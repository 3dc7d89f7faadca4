#include "sim/scenario/standby.h"

#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "sim/scenario/errand.h"
#include "sim/scenario/modes.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kStandbyRegion = 2;
constexpr base::Duration kStandbyLimit = 2min;
constexpr base::Duration kLinkLookEvery = 200ms;

config::BrokerConfig standby_config(const RegionSettings& more, std::uint64_t seed,
                                    base::Rng& rng) {
  config::Properties properties = region_properties(kStandbyRegion, 1, rng);
  set_region_node(properties, kStandbyRegion, 0, 1);
  for (const auto& [key, value] : more) properties.set(key, value);
  return valid_config(with_modes(properties, seed));
}

// A link is named after its source.
std::string link_into(Site site) { return site == Site::kStandby ? "swarm" : "standby"; }

RegionSettings mirror_settings(const std::vector<std::string>& topics) {
  std::string pattern;
  for (const std::string& topic : topics) pattern += (pattern.empty() ? "" : "|") + topic;
  return {{"mode", "mirror"}, {"topics", pattern}};
}

}  // namespace

Standby::Standby(ClusterWorld& world, const RegionSettings& more, base::Rng rng)
    : world_(&world),
      rng_(rng),
      machine_(
          &world.trial().world().add_node({.name = region_host(kStandbyRegion, 0), .loops = 1})),
      process_(world.trial().world(), *machine_,
               standby_config(more, world.trial().world().options().seed, rng_), {},
               store_options_of(world.trial().world().options().seed)) {
  process_.format_as(
      {.cluster_id = base::Uuid::random(rng_).to_string(), .ignore_formatted = true});
}

client::ClusterOptions Standby::client_options(Site site) const {
  client::ClusterOptions options = patient_client(world_->trial().world(), "linked");
  options.channel.request_timeout = 2s;
  if (site == Site::kStandby) options.bootstrap = {{.host = machine_->name(), .port = kServerPort}};
  return options;
}

Site Standby::writer_of(const std::string& topic) const {
  return promoted_.contains(topic) ? Site::kStandby : Site::kSwarm;
}

Site Standby::mirror_of(const std::string& topic) const {
  return promoted_.contains(topic) ? Site::kSwarm : Site::kStandby;
}

// --- Links --------------------------------------------------------------------------------------

bool Standby::begin(const std::vector<std::string>& topics,
                    const std::vector<std::string>& returning) {
  std::vector<Node*> brokers = world_->servers().machines();
  brokers.resize(world_->servers().brokers());
  // Retention and compaction at the source may overtake a link that the swarm holds up. In any
  // other topic a skipped range shows as a difference.
  auto resume = client::link_request(wire::LinkCommand::kResume, link_into(Site::kStandby));
  resume.settings.push_back({.name = std::string(wire::link_setting::kSkipLost), .value = "true"});
  return heal() &&
         command(Site::kStandby,
                 new_link(link_into(Site::kStandby), brokers, mirror_settings(topics))) &&
         command(Site::kStandby, resume) &&
         command(Site::kSwarm,
                 new_link(link_into(Site::kSwarm), {machine_}, mirror_settings(returning)));
}

bool Standby::command(Site site, const wire::ManageLinkRequest& request) {
  const std::string what =
      fmt::format("the command {} for the link {}", request.command, request.name);
  world_->note(what + " is given");
  client::ClusterOptions options = client_options(site);
  options.channel.request_timeout = 40s;
  return demand_errand(*world_, options, what, &client::manage_link, request).has_value();
}

bool Standby::await_state(Site site, const std::string& topic, std::string_view state) {
  Trial& trial = world_->trial();
  // A promoted topic has no lag, and its old source may be out of reach.
  const bool with_lag = state == wire::link_word::kMirroring;
  const base::Instant end = trial.world().now() + kStandbyLimit;
  while (has_not_failed()) {
    const auto now = run_errand(*world_, client_options(site), "describing a link", &linked_topic,
                                link_into(site), topic, with_lag);
    if (!now) return false;
    if (now->state == state && (!with_lag || now->lag_records == 0)) return true;
    if (trial.world().now() >= end) {
      trial.problems().add(
          fmt::format("{} in the link {} does not become {}: it is {} with a lag of {}. {}", topic,
                      link_into(site), state, now->state, now->lag_records, now->problem));
    }
    if (!trial.run_for(kLinkLookEvery)) return false;
  }
  return false;
}

bool Standby::await_mirror(const std::string& topic) {
  return await_state(mirror_of(topic), topic, wire::link_word::kMirroring);
}

bool Standby::fail_over(const std::string& topic) {
  // Failing back cuts committed records off.
  world_->trial().watch().spare(base::TopicName(topic));
  promoted_.insert(topic);
  return command(Site::kStandby,
                 client::link_request(wire::LinkCommand::kFailover, link_into(Site::kStandby),
                                      {base::TopicName(topic)})) &&
         await_state(Site::kStandby, topic, wire::link_word::kPromoted);
}

std::optional<ServedTopic> Standby::read(Site site, const std::string& topic, bool read_committed) {
  return demand_errand(*world_, client_options(site), "reading " + topic, &read_served, topic,
                       read_committed);
}

// --- Faults -------------------------------------------------------------------------------------

FaultEnd Standby::strike() {
  if (rng_.chance(1, 2)) {
    cut_off();
    return [this] { reconnect(); };
  }
  if (!process_.running() || !has_not_failed()) return {};
  world_->note("the standby crashes");
  process_.crash(power_or_process(rng_));
  return [this] { start_if_down(); };
}

void Standby::cut_off() {
  world_->note("the standby is cut off");
  for (const Node* server : world_->servers().machines()) {
    world_->trial().world().cut(*machine_, *server);
  }
}

void Standby::reconnect() {
  world_->note("the standby is reached again");
  Simulation& net = world_->trial().world();
  // A server may have been replaced since the cut.
  for (const auto& other : net.nodes()) {
    if (other.get() != machine_) net.heal(*machine_, *other);
  }
}

void Standby::start_if_down() {
  if (process_.running()) return;
  world_->note("the standby is started");
  machine_->alive() ? process_.start() : process_.restart();
}

bool Standby::has_not_failed() {
  if (const auto& why = process_.failure()) world_->trial().problems().add("the standby " + *why);
  return !process_.failure();
}

bool Standby::heal() {
  reconnect();
  start_if_down();
  const auto started = [this] { return process_.serving() || process_.failure().has_value(); };
  return world_->trial().run_until(started, kStandbyLimit, "the standby does not start") &&
         has_not_failed();
}

}  // namespace moldau::sim
