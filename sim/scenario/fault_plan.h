// FaultPlan is what goes wrong around servers besides their crashes: each world has a subset of all
// faults, drawn from its seed, so that each is missing in some. Between begin() and end() they come
// and go, each at its own times, with another strength and at another server each time. After end()
// all is well again, and the scenario has to make progress. Called from outside the loops; the
// world outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "base/time.h"
#include "sim/scenario/crowd.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

enum class Fault : std::uint8_t {
  kSlowDisk,
  kFullDisk,
  kReadErrors,
  kWriteErrors,
  kNameErrors,  // files that do not open, tell of themselves, list or take a new name
  kFailedSync,  // one
  kClockJump,
  kPause,
  kReset,
  kCut,  // both ways or one
  kClog,
  kSlowReader,
  kCrowd,      // of clients that nobody needs
  kPartition,  // between the servers of a cluster
};
inline constexpr std::size_t kFaults = 13;  // of one server

[[nodiscard]] std::string_view to_string(Fault fault);
// Whether it may end a broker, or keep one of its logs from taking records until the next start.
[[nodiscard]] bool hurts(Fault fault);
[[nodiscard]] std::vector<Fault> all_faults(std::size_t servers = 1);

// Cuts a cluster's network in a drawn way, around the server `centre`: it is cut off alone or with
// another one, hears nobody, is heard by nobody, or loses one other. Yields what was done, in
// words.
std::string split(Simulation& world, std::span<Node* const> servers, std::size_t centre,
                  base::Rng& rng);
void heal_between(Simulation& world, std::span<Node* const> servers);

class FaultPlan {
 public:
  // `among`: the faults that the scenario can bear. `peers`: the machines that talk to the servers.
  FaultPlan(Simulation& world, std::vector<Node*> servers, std::vector<Node*> peers, base::Rng rng,
            std::span<const Fault> among);
  FaultPlan(const FaultPlan&) = delete;
  FaultPlan& operator=(const FaultPlan&) = delete;
  ~FaultPlan() { end(); }

  // The faults of this world.
  [[nodiscard]] const std::vector<Fault>& faults() const { return faults_; }
  void begin();
  void end();

 private:
  void turn(std::size_t index, bool on);
  void strike(Fault fault, Node& server, std::uint32_t strength);
  void cease(Fault fault, Node& server);
  void cut(const Node& server, const Node& peer);
  [[nodiscard]] Node& other_than(const Node& server);

  Simulation* world_;
  std::vector<Node*> servers_;
  std::vector<Node*> peers_;
  Crowd crowd_;
  base::Rng rng_;
  std::vector<Fault> faults_;
  std::vector<EventQueue::Ticket> next_;         // of each fault: when it comes or goes
  std::vector<Node*> struck_;                    // of each fault: where it came last
  std::optional<std::uint64_t> capacity_bytes_;  // of the disk that is not full
  base::Duration clock_shift_{0};
};

}  // namespace moldau::sim
