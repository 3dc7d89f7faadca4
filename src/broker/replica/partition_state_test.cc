// Every event in every state that a partition can reach.
#include "replica/partition_state.h"

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::replica {
namespace {

// Opening, Loading, Unopened, Serving, stopped (X), Failed; truncating, withdrawn, both.
std::string state_letters(const PartitionState& state) {
  return {std::string_view("OLUSXF").at(static_cast<std::size_t>(state.phase())),
          std::string_view("_twb").at(static_cast<std::size_t>(state.hold()))};
}

TEST(PartitionState, HasExactlyTheseTransitions) {
  // Columns: log opened, open failed, loaded, log failed, stop, truncate, truncated, withdraw,
  // repaired.
  // clang-format off
  const std::map<std::string, std::string> expected{
      {"O_", "L_ U_ .. F_ X_ .. .. .. .."},
      {"U_", "S_ U_ .. F_ F_ .. .. .. .."},
      {"L_", ".. .. S_ F_ X_ Lt .. Lw .."},
      {"Lt", ".. .. St Ft Xt .. L_ Lb .."},
      {"Lw", ".. .. Sw Fw Xw .. .. .. L_"},
      {"Lb", ".. .. Sb Fb Xb .. Lw .. .."},
      {"S_", ".. .. S_ F_ X_ St .. Sw .."},
      {"St", ".. .. St Ft Xt .. S_ Sb .."},
      {"Sw", ".. .. Sw Fw Xw .. .. .. S_"},
      {"Sb", ".. .. Sb Fb Xb .. Sw .. .."},
      {"X_", "X_ F_ X_ F_ X_ .. .. .. .."},
      {"Xt", ".. .. Xt Ft Xt .. X_ .. .."},
      {"Xw", ".. .. Xw Fw Xw .. .. .. X_"},
      {"Xb", ".. .. Xb Fb Xb .. Xw .. .."},
      {"F_", "X_ F_ F_ F_ F_ .. .. .. .."},
      {"Ft", ".. .. Ft Ft Ft .. F_ .. .."},
      {"Fw", ".. .. Fw Fw Fw .. .. .. F_"},
      {"Fb", ".. .. Fb Fb Fb .. Fw .. .."}};
  // clang-format on
  std::map<std::string, std::string> reached;
  for (std::vector<PartitionState> open(1); !open.empty();) {
    const PartitionState state = open.back();
    open.pop_back();
    std::string& row = reached[state_letters(state)];
    if (!row.empty()) continue;
    for (int event = 0; event <= static_cast<int>(PartitionState::Event::kRepaired); ++event) {
      const auto next = state.after(static_cast<PartitionState::Event>(event));
      if (!row.empty()) row += " ";
      row += next ? state_letters(*next) : "..";
      if (next) open.push_back(*next);
    }
  }
  EXPECT_EQ(reached, expected);
}

}  // namespace
}  // namespace moldau::replica
