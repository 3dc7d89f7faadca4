// Tries every order of events around one partition, breadth first. README.md has the model.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/can_commit.h"

namespace moldau::sim::commits {

// By broker id.
inline constexpr std::array<std::string_view, 5> kRacks{"eu/a", "eu/a", "us/b", "us/b", "eu/c"};

struct Bounds {
  std::string replicas;                     // a digit for each broker
  std::vector<std::string> targets{};       // of moves
  std::vector<metadata::Minimum> minimums;  // the topic begins with the first
  int events = 3;
  int records = 1;
};

struct Found {
  std::size_t states = 0;
  std::size_t commits = 0;  // steps that have committed a record
  std::string violation;    // empty if the invariants hold
  std::string trace;        // a shortest way to it
};

[[nodiscard]] Found search(const Bounds& bounds);

}  // namespace moldau::sim::commits
