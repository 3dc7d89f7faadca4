#include "sim/scenario/fault_plan.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/trace.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/scenario.h"
#include "sim_runtime/file_system.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kAbsenceMax = 1s;
constexpr base::Duration kPresenceMax = 500ms;
// In a cluster, where a fault has to outlast timeouts to move a leader, both are so much longer.
constexpr int kClusterPace = 8;

constexpr std::array<std::string_view, kFaults + 1> kFaultNames = {
    "slow disk",   "full disk",
    "read errors", "write errors",
    "name errors", "failed sync",
    "clock jump",  "pause",
    "reset",       "cut",
    "clog",        "slow reader",
    "crowd",       "network partition",
};

// 1 to 512, weak ones as often as strong ones.
std::uint32_t draw_strength(base::Rng& rng) { return 1U << rng.below(10); }

}  // namespace

std::string_view to_string(Fault fault) { return kFaultNames[static_cast<std::size_t>(fault)]; }

bool hurts(Fault fault) {
  switch (fault) {
    case Fault::kFullDisk:
    case Fault::kReadErrors:
    case Fault::kWriteErrors:
    case Fault::kNameErrors:
    case Fault::kFailedSync:
      return true;
    default:
      return false;
  }
}

std::vector<Fault> all_faults(std::size_t servers) {
  std::vector<Fault> all;
  for (std::size_t i = 0; i < kFaults; ++i) all.push_back(static_cast<Fault>(i));
  if (servers > 1) all.push_back(Fault::kPartition);
  return all;
}

std::string split(Simulation& world, std::span<Node* const> servers, std::size_t centre,
                  base::Rng& rng) {
  const Node& one = *servers[centre];
  const Node& second = *servers[(centre + 1 + rng.below(servers.size() - 1)) % servers.size()];
  enum class Way : std::uint8_t { kAlone, kWithSecond, kDeaf, kMute, kFromSecond };
  const Way way = one_of(
      rng, {Way::kAlone, Way::kAlone, Way::kWithSecond, Way::kDeaf, Way::kMute, Way::kFromSecond});
  for (const Node* other : servers) {
    if (other == &one || (way == Way::kWithSecond && other == &second)) continue;
    if (way == Way::kFromSecond && other != &second) continue;
    if (way != Way::kDeaf) world.cut_one_way(one, *other);
    if (way != Way::kMute) world.cut_one_way(*other, one);
    if (way == Way::kWithSecond) world.cut(second, *other);
  }
  if (way == Way::kWithSecond) return one.name() + " and " + second.name() + " are cut off";
  if (way == Way::kFromSecond) return one.name() + " is cut from " + second.name();
  if (way == Way::kDeaf) return one.name() + " hears no other server";
  return one.name() + (way == Way::kMute ? " is heard by no other server" : " is cut off");
}

void heal_between(Simulation& world, std::span<Node* const> servers) {
  for (const Node* one : servers) {
    for (const Node* other : servers) world.heal(*one, *other);
  }
}

FaultPlan::FaultPlan(Simulation& world, std::vector<Node*> servers, std::vector<Node*> peers,
                     base::Rng rng, std::span<const Fault> among)
    : world_(&world),
      servers_(std::move(servers)),
      peers_(std::move(peers)),
      crowd_(world, {.host = servers_.front()->name(), .port = kServerPort}),
      rng_(rng),
      capacity_bytes_(servers_.front()->disk_options().capacity_bytes) {
  ASSERT(!peers_.empty());
  for (const Fault fault : among) {
    if (rng_.chance(1, 2)) faults_.push_back(fault);
  }
  struck_.assign(faults_.size(), servers_.front());
}

void FaultPlan::begin() {
  ASSERT(next_.empty());
  for (std::size_t i = 0; i < faults_.size(); ++i) {
    next_.push_back(world_->after(up_to(rng_, kAbsenceMax), [this, i] { turn(i, true); }));
  }
}

void FaultPlan::end() {
  for (std::size_t i = 0; i < next_.size(); ++i) {
    world_->cancel(next_[i]);
    cease(faults_[i], *struck_[i]);
  }
  next_.clear();
}

void FaultPlan::turn(std::size_t index, bool on) {
  const Fault fault = faults_[index];
  const bool is_cluster = servers_.size() > 1;
  if (on && is_cluster) struck_[index] = servers_[rng_.below(servers_.size())];
  Node& server = *struck_[index];
  if (on) {
    const std::uint32_t strength = draw_strength(rng_);
    if (server.alive()) {
      rt::Loop& loop = server.loop(0);
      loop.mark(to_string(fault));
      LOG_INFO(loop.log(), "sim", "{fault}, strength {strength}", to_string(fault), strength);
    }
    strike(fault, server, strength);
  } else {
    cease(fault, server);
  }
  const base::Duration rest =
      up_to(rng_, (on ? kPresenceMax : kAbsenceMax) * (is_cluster ? kClusterPace : 1));
  next_[index] = world_->after(rest, [this, index, on] { turn(index, !on); });
}

void FaultPlan::strike(Fault fault, Node& server, std::uint32_t strength) {
  constexpr std::uint32_t kLeastRate = 1'000;
  constexpr std::uint64_t kLeastFreeBytes = 4'096;
  constexpr std::uint32_t kStrengthPerVisitor = 32;
  DiskFaults& disk = server.disk_faults();
  Node& peer = *peers_[rng_.below(peers_.size())];
  const bool on_cluster = servers_.size() > 1 && rng_.chance(2, 3);  // rather than on a client
  const std::uint32_t rate = kLeastRate * strength;
  switch (fault) {
    case Fault::kSlowDisk:
      disk.slowness = 1 + strength;
      break;
    case Fault::kFullDisk:
      server.disk_options().capacity_bytes =
          server.file_system().used_bytes() + kLeastFreeBytes * (strength - 1);
      break;
    case Fault::kReadErrors:
      disk.read_errors = rate;
      break;
    case Fault::kWriteErrors:
      disk.write_errors = rate;
      break;
    case Fault::kNameErrors:
      disk.open_errors = disk.info_errors = disk.list_errors = disk.rename_errors = rate;
      break;
    case Fault::kFailedSync:
      disk.failing_syncs = 1;
      break;
    case Fault::kClockJump:
      clock_shift_ = (rng_.chance(1, 2) ? 1s : -1s) * static_cast<std::int64_t>(strength);
      server.shift_wall_clock(clock_shift_);
      break;
    case Fault::kPause:
      if (server.alive()) server.pause(10ms * strength);
      break;
    case Fault::kReset:
      world_->reset_connections(server, on_cluster ? other_than(server) : peer);
      break;
    case Fault::kCut:
      cut(server, peer);
      break;
    case Fault::kClog:
      world_->clog(server, on_cluster ? other_than(server) : peer, 1ms * strength);
      break;
    case Fault::kSlowReader:
      peer.receive_slowly(1ms * strength);
      break;
    case Fault::kCrowd:
      crowd_.come(1 + strength / kStrengthPerVisitor, rng_);
      break;
    case Fault::kPartition: {
      const auto centre = std::ranges::find(servers_, &server) - servers_.begin();
      const std::string how = split(*world_, servers_, static_cast<std::size_t>(centre), rng_);
      if (server.alive()) LOG_INFO(server.loop(0).log(), "sim", "{how}", how);
      break;
    }
  }
}

Node& FaultPlan::other_than(const Node& server) {
  Node* other = servers_[rng_.below(servers_.size() - 1)];
  return other == &server ? *servers_.back() : *other;
}

void FaultPlan::cut(const Node& server, const Node& peer) {
  const std::uint64_t ways = 1 + rng_.below(3);
  if ((ways & 1) != 0) world_->cut_one_way(server, peer);
  if ((ways & 2) != 0) world_->cut_one_way(peer, server);
}

void FaultPlan::cease(Fault fault, Node& server) {
  DiskFaults& disk = server.disk_faults();
  switch (fault) {
    case Fault::kSlowDisk:
      disk.slowness = 1;
      break;
    case Fault::kFullDisk:
      server.disk_options().capacity_bytes = capacity_bytes_;
      break;
    case Fault::kReadErrors:
      disk.read_errors = 0;
      break;
    case Fault::kWriteErrors:
      disk.write_errors = 0;
      break;
    case Fault::kNameErrors:
      disk.open_errors = disk.info_errors = disk.list_errors = disk.rename_errors = 0;
      break;
    case Fault::kFailedSync:
      disk.failing_syncs = 0;
      break;
    case Fault::kClockJump:
      server.shift_wall_clock(-std::exchange(clock_shift_, base::Duration(0)));
      break;
    case Fault::kPause:
    case Fault::kReset:
      break;  // over by themselves
    case Fault::kCut:
      for (const Node* peer : peers_) world_->heal(server, *peer);
      break;
    case Fault::kClog:
      for (const Node* peer : peers_) world_->clog(server, *peer, 0s);
      for (const Node* other : servers_) world_->clog(server, *other, 0s);
      break;
    case Fault::kSlowReader:
      for (Node* peer : peers_) peer->receive_slowly(0s);
      break;
    case Fault::kCrowd:
      crowd_.go();
      break;
    case Fault::kPartition:
      heal_between(*world_, servers_);
      break;
  }
}

}  // namespace moldau::sim
