// A breadth-first search of all states that linked clusters can reach within some bounds.
// README.md has the moves and the invariants. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace moldau::sim::search {

namespace invariant {
inline constexpr std::string_view kWriter = "the intended writer never gives way";
inline constexpr std::string_view kNothingLost = "\"Nothing was lost\" is true";
inline constexpr std::string_view kDeleted = "a deleted topic stays deleted";
inline constexpr std::string_view kCurrent = "a current mirror has the writer's records";
inline constexpr std::string_view kRevoked = "a revoked attempt fences nobody";
inline constexpr std::string_view kWayOut = "some command leads to a writable topic";
}  // namespace invariant

// How often each kind of move may still happen. The brokers' own steps and crashes have no limit.
struct Budget {
  std::uint8_t records = 0;
  std::uint8_t expiries = 0;
  std::uint8_t promotions = 0;  // that are begun
  std::uint8_t commands = 0;    // all others
  std::uint8_t delays = 0;      // of a request, which other moves then overtake

  friend bool operator==(const Budget&, const Budget&) = default;
};

struct Bounds {
  std::uint8_t clusters = 2;
  Budget budget;
  // These two bound the memory. The search ends at either.
  std::size_t states_max = 2'000'000;
  std::size_t images_max = 100'000;
};

struct Findings {
  std::size_t states = 0;
  std::size_t images = 0;
  std::size_t depth = 0;  // all traces of so many moves were tried
  bool complete = false;  // and no longer trace reaches a new state
  // A shortest trace for each invariant that fails.
  std::map<std::string_view, std::string> violations;
  std::set<std::string_view> tested;  // the invariants whose premise has held in some state

  [[nodiscard]] std::string text() const;
};

[[nodiscard]] Findings search_links(const Bounds& bounds);

}  // namespace moldau::sim::search
