#include "coord/internal/streams_assignor.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

namespace moldau::coord {
namespace {

// Each move of a standby evens the loads out, so the passes end by themselves, after two or three.
constexpr int kEveningPassesMax = 16;

// A member's claim to a task, the strongest first.
enum class Warmth : std::uint8_t {
  kMeantActive,
  kRunning,  // also while it gives the task up
  kMeantStandby,
  kStandby,
  kOnDisk,
};

struct Claim {
  Warmth warmth = Warmth::kOnDisk;
  std::int64_t offset = 0;
  std::size_t member = 0;
};

struct PlannedTask {
  TaskId id;
  bool stateful = false;
  std::vector<Claim> claims;  // the strongest first
  std::optional<std::size_t> active;
  std::vector<std::size_t> standbys;
};

// How many copies each member has, and who has the fewest.
class TaskLoads {
 public:
  explicit TaskLoads(const StickyInput& input) : load_(input.members.size()) {
    std::map<std::string_view, std::size_t> numbers;
    for (std::size_t member = 0; member < input.members.size(); ++member) {
      const auto [at, added] = numbers.try_emplace(input.members[member].process, numbers.size());
      if (added) processes_.emplace_back();
      process_of_.push_back(at->second);
      processes_[at->second].members.emplace(0, member);
    }
    for (std::size_t process = 0; process < processes_.size(); ++process) {
      ranking_.insert(rank_of(process));
    }
  }

  [[nodiscard]] std::size_t of(std::size_t member) const { return load_[member]; }
  [[nodiscard]] std::size_t process_of(std::size_t member) const { return process_of_[member]; }
  [[nodiscard]] std::size_t processes() const { return processes_.size(); }
  void add(std::size_t member) { set(member, load_[member] + 1); }
  void remove(std::size_t member) { set(member, load_[member] - 1); }

  // Among members with equally few, one of the process that has the fewest for each member.
  template <class Allows>
  [[nodiscard]] std::optional<std::size_t> lightest(Allows allows_process) const {
    for (const auto& [least, mean, process] : ranking_) {
      if (allows_process(process)) return processes_[process].members.begin()->second;
    }
    return std::nullopt;
  }

 private:
  struct Process {
    std::set<std::pair<std::size_t, std::size_t>> members;  // load, member
    std::size_t load = 0;
  };
  using Rank = std::tuple<std::size_t, double, std::size_t>;

  [[nodiscard]] Rank rank_of(std::size_t number) const {
    const Process& process = processes_[number];
    return {process.members.begin()->first,
            static_cast<double>(process.load) / static_cast<double>(process.members.size()),
            number};
  }
  void set(std::size_t member, std::size_t load) {
    const std::size_t number = process_of_[member];
    Process& process = processes_[number];
    ranking_.erase(rank_of(number));
    process.members.erase({load_[member], member});
    process.load = process.load - load_[member] + load;
    load_[member] = load;
    process.members.emplace(load, member);
    ranking_.insert(rank_of(number));
  }

  std::vector<std::size_t> load_;
  std::vector<std::size_t> process_of_;
  std::vector<Process> processes_;
  std::set<Rank> ranking_;
};

class StickyPlan {
 public:
  explicit StickyPlan(const StickyInput& input) : input_(&input), loads_(input) {
    for (const StickyInput::Subtopology& part : input.subtopologies) {
      for (std::int32_t partition = 0; partition < part.tasks; ++partition) {
        PlannedTask& task = tasks_.emplace_back();
        task.id = {.subtopology = part.id, .partition = base::PartitionIndex(partition)};
        task.stateful = part.stateful;
      }
    }
    for (std::size_t member = 0; member < input.members.size(); ++member) add_claims(member);
    for (PlannedTask& task : tasks_) {
      std::ranges::sort(task.claims, [](const Claim& a, const Claim& b) {
        return std::tie(a.warmth, b.offset, a.member) < std::tie(b.warmth, a.offset, b.member);
      });
    }
  }

  std::vector<TaskCopies> run() {
    place_actives();
    place_standbys();
    std::vector<TaskCopies> targets(input_->members.size());
    for (const PlannedTask& task : tasks_) {
      if (task.active) targets[*task.active].push_back({.task = task.id});
    }
    for (const PlannedTask& task : tasks_) {
      for (const std::size_t member : task.standbys) {
        targets[member].push_back({.role = TaskRole::kStandby, .task = task.id});
      }
    }
    return targets;
  }

 private:
  void add_claims(std::size_t number) {
    const StickyInput::Member& member = input_->members[number];
    const auto claim = [&](const TaskId& id, Warmth warmth) {
      const auto task = std::ranges::lower_bound(tasks_, id, {}, &PlannedTask::id);
      if (task == tasks_.end() || task->id != id) return;
      Claim next{.warmth = warmth, .member = number};
      if (member.offsets != nullptr) {
        const auto told = member.offsets->find(id);
        if (told != member.offsets->end()) next.offset = told->second.value();
      }
      task->claims.push_back(next);
    };
    for (const TaskCopy& copy : *member.target) {
      const bool active = copy.role == TaskRole::kActive;
      claim(copy.task, active ? Warmth::kMeantActive : Warmth::kMeantStandby);
    }
    for (const TaskCopies* copies : {&member.held->assigned, &member.held->revoking}) {
      for (const TaskCopy& copy : *copies) {
        claim(copy.task, copy.role == TaskRole::kActive ? Warmth::kRunning : Warmth::kStandby);
      }
    }
    if (member.offsets == nullptr) return;
    for (const auto& [id, offset] : *member.offsets) claim(id, Warmth::kOnDisk);
  }

  void place_actives() {
    const std::size_t share = tasks_.size() / input_->members.size();
    std::size_t extras = tasks_.size() % input_->members.size();
    // By partition, so that a member that has too many keeps some of each subtopology.
    std::vector<PlannedTask*> order;
    for (PlannedTask& task : tasks_) order.push_back(&task);
    std::ranges::sort(order, {},
                      [](PlannedTask* task) { return std::pair(task->id.partition, task); });
    for (const Warmth warmth :
         {Warmth::kMeantActive, Warmth::kRunning, Warmth::kStandby, Warmth::kOnDisk}) {
      for (PlannedTask* task : order) {
        for (const Claim& claim : task->claims) {
          if (task->active || claim.warmth > warmth) break;
          const std::size_t load = loads_.of(claim.member);
          if (load > share || (load == share && extras == 0)) continue;
          if (load == share) --extras;
          task->active = claim.member;
          loads_.add(claim.member);
        }
      }
    }
    // By subtopology, so that each is spread over the processes.
    for (PlannedTask& task : tasks_) {
      if (task.active) continue;
      const std::size_t member = loads_.lightest([](std::size_t) { return true; }).value_or(0);
      task.active = member;
      loads_.add(member);
    }
  }

  // `leaving`: a member whose copy does not count.
  [[nodiscard]] bool is_free_of(const PlannedTask& task, std::size_t process,
                                std::optional<std::size_t> leaving = {}) const {
    const auto is_there = [&](std::size_t member) {
      return member != leaving && loads_.process_of(member) == process;
    };
    return !(task.active && is_there(*task.active)) &&
           std::ranges::none_of(task.standbys, is_there);
  }

  void place_standbys() {
    const std::size_t wanted = std::min(input_->standbys, loads_.processes() - 1);
    const auto place = [&](PlannedTask& task, std::size_t member) {
      task.standbys.push_back(member);
      loads_.add(member);
    };
    for (PlannedTask& task : tasks_) {
      // Those that were meant to have one come first, also before a member that gives the task up.
      for (const bool meant : {true, false}) {
        for (const Claim& claim : task.claims) {
          if (!task.stateful || task.standbys.size() == wanted) break;
          if (meant && claim.warmth != Warmth::kMeantStandby) continue;
          if (is_free_of(task, loads_.process_of(claim.member))) place(task, claim.member);
        }
      }
    }
    for (PlannedTask& task : tasks_) {
      while (task.stateful && task.standbys.size() < wanted) {
        const auto member = loads_.lightest([&](std::size_t in) { return is_free_of(task, in); });
        if (!member) break;
        place(task, *member);
      }
    }
    for (int pass = 0; pass < kEveningPassesMax; ++pass) {
      if (!even_out()) break;
    }
  }

  // Whether it has moved a standby.
  bool even_out() {
    bool moved = false;
    for (PlannedTask& task : tasks_) {
      for (std::size_t& member : task.standbys) {
        const auto other =
            loads_.lightest([&](std::size_t in) { return is_free_of(task, in, member); });
        if (!other || loads_.of(*other) + 1 >= loads_.of(member)) continue;
        loads_.remove(member);
        loads_.add(*other);
        member = *other;
        moved = true;
      }
    }
    return moved;
  }

  const StickyInput* input_;
  TaskLoads loads_;
  std::vector<PlannedTask> tasks_;  // ascending
};

}  // namespace

std::vector<TaskCopies> assign_sticky(const StickyInput& input) {
  if (input.members.empty()) return {};
  return StickyPlan(input).run();
}

}  // namespace moldau::coord
