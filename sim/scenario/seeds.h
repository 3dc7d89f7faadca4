// Worlds of many seeds, and what they have come to together. A batch of a scenario's
// `seeds_for_marks` worlds or more has to reach each required mark, or it says nothing about the
// rare paths behind them: it fails. A smaller one only tells which it missed.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "sim/scenario/scenario.h"

namespace moldau::sim {

// The world of one seed. One that was too easy has a problem of its own.
[[nodiscard]] WorldReport run_world(const Scenario& scenario, const WorldOptions& options);

// "seed 7 of groups: trace hash ..., ok", with a line for each problem and, for whoever wants to
// see them again, the command. The same text from every build and machine: the sim tier compares
// what a release and a sanitized binary say.
[[nodiscard]] std::string to_text(const Scenario& scenario, const WorldReport& world);

// The sum of worlds of one scenario.
struct SeedsReport {
  const Scenario* scenario = &scenarios().front();
  std::size_t nodes = 1;
  bool features_fixed = false;  // the required marks are those of all pairs together
  std::uint64_t worlds = 0;
  std::uint64_t first_worlds = 0;  // those of the seeds from 1 to seeds_for_marks
  std::uint64_t failed_worlds = 0;
  base::Duration simulated{0};
  Simulation::Marks marks;

  void add(const WorldReport& world);
  // Required ones that no world has reached.
  [[nodiscard]] std::vector<std::string> missing_marks() const;
  [[nodiscard]] std::uint64_t worlds_for_marks() const;
  // Whether there are enough worlds to be judged by their marks.
  [[nodiscard]] bool judged_by_marks() const { return worlds >= worlds_for_marks(); }
  [[nodiscard]] bool ok() const {
    return failed_worlds == 0 && (!judged_by_marks() || missing_marks().empty());
  }
};

}  // namespace moldau::sim
