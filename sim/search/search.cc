#include "sim/search/search.h"

#include <bit>
#include <deque>
#include <vector>

#include "sim/search/moves.h"

namespace moldau::sim::search {
namespace {

class Search {
 public:
  explicit Search(const Bounds& bounds)
      : bounds_(bounds),
        moves_(bounds.clusters),
        slots_(std::bit_ceil(2 * (bounds.states_max + moves_.all().size()))) {}

  Findings run() {
    add({.state = moves_.first(bounds_.budget)});
    std::uint32_t next = 0;
    for (std::size_t level_end = 1; next < nodes_.size() && has_room();) {
      expand(next++);
      if (next < level_end) continue;
      ++found_.depth;
      level_end = nodes_.size();
    }
    found_.complete = next == nodes_.size();
    found_.states = nodes_.size();
    found_.images = moves_.images();
    found_.tested = moves_.tested();
    return found_;
  }

 private:
  struct Node {
    State state;
    std::uint32_t parent = 0;
    std::uint32_t move = 0;
  };

  [[nodiscard]] bool has_room() const {
    return nodes_.size() < bounds_.states_max && moves_.images() < bounds_.images_max;
  }

  void add(const Node& node) {
    for (std::size_t at = HashOfBytes()(node.state);; ++at) {
      std::uint32_t& slot = slots_[at & (slots_.size() - 1)];
      if (slot == 0) {
        nodes_.push_back(node);
        slot = static_cast<std::uint32_t>(nodes_.size());
      }
      if (nodes_[slot - 1].state == node.state) return;
    }
  }

  // What follows a violation is not searched, so that no trace shows the effect of another.
  void expand(std::uint32_t index) {
    const State state = nodes_[index].state;
    bool rests = true;
    for (std::uint32_t i = 0; i < moves_.all().size(); ++i) {
      const Move& move = moves_.all()[i];
      const auto [next, broken] = moves_.make(state, move);
      if (!broken.empty()) report(broken, {next, index, i});
      if (next == state) continue;
      rests = rests && !move.kind->is_automatic();
      if (broken.empty()) add({next, index, i});
    }
    if (rests && !moves_.has_way_out(state)) report(invariant::kWayOut, nodes_[index]);
  }

  void report(std::string_view invariant, const Node& last) {
    std::string& trace = found_.violations[invariant];
    if (!trace.empty()) return;
    for (const Node* node = &last; node != &nodes_.front(); node = &nodes_[node->parent]) {
      trace.insert(0, moves_.text(moves_.all()[node->move], node->state));
    }
  }

  Bounds bounds_;
  Moves moves_;
  std::deque<Node> nodes_;            // in the order of their depth
  std::vector<std::uint32_t> slots_;  // a hash table of places in nodes_, counted from 1
  Findings found_;
};

}  // namespace

std::string Findings::text() const {
  std::string all = std::to_string(states) + " states, " + std::to_string(images) +
                    " images, depth " + std::to_string(depth) +
                    (complete ? ": complete\n" : ": ended at a limit\n");
  for (const auto& [invariant, trace] : violations) {
    all += "It does not hold that " + std::string(invariant) + ":\n" + trace;
  }
  return all;
}

Findings search_links(const Bounds& bounds) { return Search(bounds).run(); }

}  // namespace moldau::sim::search
