// The second half of goal 4: even bytes, once the counts are even. A broker with too many bytes
// gives a large replica to one with too few, and takes a small one back if the counts need that.
// Such a trade lowers the sum of the squares of the brokers' bytes.
#include <optional>
#include <set>
#include <tuple>

#include "balance/internal/steps.h"

namespace moldau::balance {
namespace {

// Sizes rise and fall with retention and compaction. These limits keep that from moving replicas.
constexpr std::int64_t kBytesTolerancePercent = 8;
constexpr std::int64_t kGapBytesMin = 512 << 10;
// A log has between one and two times its retained bytes, while it keeps at least a segment.
constexpr std::int64_t kSizeRatioMin = 2;
// Trades with so small a return go first, because they copy little more than they shift.
constexpr std::int64_t kCheapSizeRatio = 8;

class Trader {
 public:
  Trader(Draft& draft, const std::vector<Part*>& movable)
      : draft_(draft), movable_(movable), held_(draft.nodes().size()) {
    std::int64_t replicas = 0;
    for (Seat seat = 0; seat < draft.nodes().size(); ++seat) {
      if (!draft.node(seat).takes) continue;
      takers_.push_back(seat);
      replicas += draft.node(seat).total.replicas;
    }
    if (replicas == 0) return;
    for (const Seat seat : takers_) mean_ += bytes(seat) / std::ssize(takers_);
    // Beside one huge replica, its broker would otherwise trade all others for ever smaller ones.
    least_gain_ = std::min(mean_ / 100, mean_ / replicas * std::ssize(takers_));
  }

  // True after a trade.
  bool sweep(std::int64_t size_ratio) {
    size_ratio_ = size_ratio;
    if (takers_.empty()) return false;
    std::ranges::sort(takers_, {}, [this](Seat seat) { return std::pair(bytes(seat), seat); });
    if (!is_uneven(takers_.back(), takers_.front())) return false;
    list_replicas();
    bool traded = false;
    for (auto heavy = takers_.rbegin(); heavy != takers_.rend(); ++heavy) {
      for (const Seat light : takers_) {
        if (is_uneven(*heavy, light)) traded = trade(*heavy, light) || traded;
      }
    }
    return traded;
  }

 private:
  // The replicas that could go back, by size. Under a null topic stand those of which the heavy
  // broker has fewer than the light one; the others only fit a replica of their own topic.
  using Returns = std::set<std::tuple<const TopicDraft*, std::int64_t, Part*>>;

  [[nodiscard]] std::int64_t bytes(Seat seat) const { return draft_.node(seat).bytes; }
  [[nodiscard]] static std::int64_t tolerance(std::int64_t of) {
    return of / 100 * kBytesTolerancePercent;
  }

  // Where racks keep the mean out of reach, the brokers of each rack still get even.
  [[nodiscard]] bool is_uneven(Seat heavy, Seat light) const {
    const bool outside =
        bytes(heavy) - mean_ > tolerance(mean_) || mean_ - bytes(light) > tolerance(mean_);
    return outside && bytes(heavy) - bytes(light) > std::max(tolerance(bytes(heavy)), kGapBytesMin);
  }

  void list_replicas() {
    for (std::vector<Part*>& parts : held_) parts.clear();
    for (Part* part : movable_) {
      for (const Seat seat : part->seats) held_[seat].push_back(part);
    }
    for (std::vector<Part*>& parts : held_) {
      std::ranges::sort(parts, {}, [](Part* part) { return std::pair(-part->given->bytes, part); });
    }
  }

  [[nodiscard]] bool may_move(const Part& part, Seat from, Seat to) const {
    return holds(part.seats, from) &&
           check_replace(draft_, part, from, to, Reason::kReplicas) == Cause::kNone;
  }
  [[nodiscard]] static bool keeps_topic_even(const Part& part, Seat from, Seat to) {
    return part.topic->share(from).replicas > part.topic->share(to).replicas;
  }

  [[nodiscard]] Returns list_returns(Seat light, Seat heavy) const {
    Returns returns;
    for (Part* part : held_[light]) {
      if (!may_move(*part, light, heavy)) continue;
      returns.emplace(part->topic, part->given->bytes, part);
      if (keeps_topic_even(*part, light, heavy)) returns.emplace(nullptr, part->given->bytes, part);
    }
    return returns;
  }

  // Returns the smallest replica that can go back for `large`, so that at most `most` bytes shift.
  Part* find_return(Returns& returns, const Part& large, Seat heavy, Seat light,
                    std::int64_t most) {
    const std::int64_t size = large.given->bytes;
    Part* best = nullptr;
    for (const TopicDraft* topic : std::initializer_list<const TopicDraft*>{large.topic, nullptr}) {
      if (topic == nullptr && !keeps_topic_even(large, heavy, light)) continue;
      auto next = returns.lower_bound({topic, size - most, draft_.parts().data()});
      // Earlier trades have outdated some entries.
      for (; next != returns.end() && std::get<0>(*next) == topic; next = returns.erase(next)) {
        Part* small = std::get<Part*>(*next);
        const std::int64_t back = small->given->bytes;
        if (back * size_ratio_ >= size || size - back < least_gain_) break;
        if (topic == nullptr && !keeps_topic_even(*small, light, heavy)) continue;
        if (!may_move(*small, light, heavy)) continue;
        if (best == nullptr || back < best->given->bytes) best = small;
        break;
      }
    }
    return best;
  }

  bool trade(Seat heavy, Seat light) {
    std::optional<Returns> returns;
    bool traded = false;
    for (Part* large : held_[heavy]) {
      const std::int64_t size = large->given->bytes;
      if (!is_uneven(heavy, light) || size <= least_gain_) break;
      // A broker that has reached the mean leaves the rest to others, or bytes would move twice.
      if (traded && (bytes(heavy) <= mean_ || bytes(light) >= mean_)) break;
      // The gap at least halves if it turns around.
      const std::int64_t most = (bytes(heavy) - bytes(light)) / 4 * 3;
      if (size / kSizeRatioMin > most || !may_move(*large, heavy, light)) continue;
      const bool alone = size <= most && keeps_topic_even(*large, heavy, light) &&
                         draft_.node(heavy).total.replicas > draft_.node(light).total.replicas;
      if (!alone) {
        if (!returns) returns = list_returns(light, heavy);
        Part* small = find_return(*returns, *large, heavy, light, most);
        if (small == nullptr) continue;
        draft_.replace(*small, light, heavy, Reason::kReplicas);
      }
      draft_.replace(*large, heavy, light, Reason::kReplicas);
      traded = true;
    }
    return traded;
  }

  Draft& draft_;
  const std::vector<Part*>& movable_;
  Seats takers_;
  std::vector<std::vector<Part*>> held_;  // for each broker, largest first
  std::int64_t size_ratio_ = kSizeRatioMin;
  std::int64_t mean_ = 0;
  std::int64_t least_gain_ = 0;
};

}  // namespace

void even_bytes(Draft& draft, const std::vector<Part*>& movable) {
  Trader trader(draft, movable);
  while (trader.sweep(kCheapSizeRatio) || trader.sweep(kSizeRatioMin)) {
  }
}

}  // namespace moldau::balance
