// Searches all orders of events around one erasure: two brokers, one partition, and a fault.
// Verdict and WipeRule are the real ones. A rule is taken out by hiding its input from them.
#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <type_traits>
#include <unordered_set>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "erasure/verdict.h"
#include "erasure/wipe_rule.h"

namespace moldau::erasure {
namespace {

using Step = Verdict::Step;
using Told = wire::CompactLogsResponse;
constexpr base::PartitionIndex kOnly{0};

enum class Without : std::uint8_t {
  kNothing,
  kAbsentBrokers,
  kCompaction,
  kFiles,
  kJournal,
  kStore,
  kInSync,
  kSameMetadata,
  kLeader,
  kRead,
  kLogEnds,
  kSecondSurvey,

  kWipeAfterChange,
};

// The tombstone is at offset 0. This is what a log has at offset 1.
enum class Tail : std::uint8_t { kNone, kHarmless, kValue };

struct Metadata {
  std::uint8_t placement = 0;
  std::uint8_t epoch = 0;
  std::uint8_t leader = 0;    // 2: none
  std::uint8_t replicas = 3;  // a bit for each broker
  std::uint8_t isr = 3;
};

struct Node {
  Metadata view;
  bool up = true;
  bool has_copied = true;  // its replica has the tombstone
  bool compacted = false;
  Tail tail = Tail::kNone;
  // Where the value is.
  bool in_log = true;
  bool in_file = false;  // one that is deleted or set aside
  bool in_journal = true;
  bool in_journal_since_wipe = false;
  // In memory.
  bool wiping = false;
  bool wiped = false;
  bool store_replaced = false;

  bool is_ahead = false;  // as the leader it knows of an ISR that its metadata lacks
  std::uint8_t past_changes = 0;
  std::uint16_t rule = 0;
};

// Bytes without padding, so that it can be compared as such.
struct World {
  Metadata controller;
  bool in_store = true;
  bool tail_committed = false;
  std::uint8_t faults = 0;
  std::array<Node, 2> nodes;
  std::uint16_t verdict = 0;
  std::array<std::uint16_t, 2> told{};  // of the survey under way; 0: not asked yet, 1: absent

  [[nodiscard]] bool has_value() const {
    return in_store || std::ranges::any_of(nodes, [](const Node& node) {
             return node.in_log || node.in_file || node.in_journal || node.in_journal_since_wipe ||
                    node.tail == Tail::kValue;
           });
  }
};
static_assert(std::has_unique_object_representations_v<World>);
using WorldBytes = std::array<char, sizeof(World)>;
struct WorldHash {
  std::size_t operator()(const WorldBytes& bytes) const {
    return base::crc32c(std::as_bytes(std::span(bytes)));
  }
};

bool has(std::uint8_t brokers, std::size_t broker) { return ((brokers >> broker) & 1U) != 0; }
std::uint8_t bit(std::size_t broker) { return static_cast<std::uint8_t>(1U << broker); }

template <class T>
std::uint16_t number_in(std::vector<T>& known, const T& value) {
  const auto at = std::ranges::find(known, value) - known.begin();
  if (at == std::ssize(known)) known.push_back(value);
  return static_cast<std::uint16_t>(at);
}

// The words of a reason change no decision, and would multiply the worlds.
Survey simplified(const Survey& survey) {
  const std::vector<Remaining> all = remaining_in(survey, "t");
  if (all.empty()) return survey;
  const bool in_replica = std::ranges::count(all, kInReplica, &Remaining::place) > 0;
  return {.failures = {{.place = std::string(in_replica ? kInReplica : kInFile)}}};
}

class Search {
 public:
  explicit Search(Without without) : without_(without) {}

  void run(std::uint8_t faults) {
    for (const auto& [own, other] : {std::pair(Tail::kNone, Tail::kNone),
                                     {Tail::kValue, Tail::kNone},
                                     {Tail::kNone, Tail::kValue}}) {
      World world{.faults = faults};
      world.nodes[0].tail = own;
      world.nodes[1].tail = other;
      add(world);
    }
    add(begun_with({.leader = 2}, faults));
    add(begun_with({.replicas = 1, .isr = 1}, faults));
    while (!open_.empty() && !broken) {
      const World world = open_.back();
      open_.pop_back();
      command(world);
      for (std::size_t i = 0; i < 2; ++i) {
        work(world, i);
        replicate(world, i);
        if (world.faults > 0) fail(world, i);
      }
    }
  }

  [[nodiscard]] std::size_t worlds() const { return seen_.size(); }
  bool broken = false;
  std::size_t erased = 0;
  std::size_t given_up = 0;

 private:
  void add(World world) {
    for (Node& node : world.nodes) {
      if (!node.wiping) node.in_journal |= std::exchange(node.in_journal_since_wipe, false);
    }
    if (seen_.insert(std::bit_cast<WorldBytes>(world)).second) open_.push_back(world);
  }
  template <class Change>
  void when(bool possible, World world, std::size_t i, Change change) {
    if (!possible) return;
    change(world, world.nodes[i]);
    add(world);
  }

  void work(const World& now, std::size_t i) {
    const Node& own = now.nodes[i];
    when(!own.up, now, i, [](World& world, Node& node) {
      node.up = true;
      apply(world, node);
    });
    when(own.in_file, now, i, [](World&, Node& node) { node.in_file = false; });
    if (!own.up) return;
    when(own.view.placement != now.controller.placement, now, i, &apply);
    when(own.has_copied && !own.compacted, now, i, [](World&, Node& node) {
      node.compacted = true;
      node.in_file = std::exchange(node.in_log, false) || node.in_file;
    });

    when(own.wiping && !own.wiped, now, i, [](World&, Node& node) {
      node.wiped = true;
      node.in_journal = false;
    });
    when(now.controller.leader == i && own.view.epoch == now.controller.epoch && own.compacted, now,
         i, [](World& world, Node& node) {
           world.in_store = false;
           node.store_replaced = true;
         });
  }

  static World begun_with(Metadata metadata, std::uint8_t faults) {
    World world{.controller = metadata, .faults = faults};
    for (Node& node : world.nodes) apply(world, node);
    return world;
  }

  static void apply(World& world, Node& node) {
    const auto i = static_cast<std::size_t>(&node - world.nodes.data());
    if (node.view.epoch != world.controller.epoch) node.store_replaced = false;
    node.view = world.controller;
    node.is_ahead = false;
    if (!has(node.view.replicas, i)) empty(node);
  }

  static void empty(Node& node) {
    node.in_file = node.in_file || node.in_log || node.tail == Tail::kValue;
    node.in_log = node.has_copied = node.compacted = false;
    node.tail = Tail::kNone;
  }

  void replicate(const World& now, std::size_t i) {
    const Metadata& truth = now.controller;
    const Node& own = now.nodes[i];
    const Node& other = now.nodes[1 - i];
    if (!own.up) return;
    if (truth.leader == i && own.view.epoch == truth.epoch) {
      when(own.tail == Tail::kNone, now, i,
           [](World&, Node& node) { node.tail = Tail::kHarmless; });
      when(own.tail != Tail::kNone && (!has(truth.isr, 1 - i) || other.tail == own.tail), now, i,
           [i](World& world, Node& node) {
             world.tail_committed = true;
             node.is_ahead =
                 node.is_ahead || has(node.view.isr, 1 - i) != has(world.controller.isr, 1 - i);
           });
    }
    when(truth.leader == 2 && has(truth.isr, i), now, i,
         [i](World& world, Node&) { elect(world, i); });
    if (truth.leader != 1 - i || !other.up || own.view.epoch != truth.epoch) return;
    if (!has(own.view.replicas, i)) return;
    when(!own.has_copied, now, i, [&other](World&, Node& node) {
      node.has_copied = true;
      node.in_log = other.in_log;
      node.in_journal_since_wipe = node.in_journal_since_wipe || other.in_log;
    });
    when(own.tail != Tail::kNone && own.tail != other.tail, now, i, [](World&, Node& node) {
      node.in_file = node.in_file || node.tail == Tail::kValue;
      node.tail = Tail::kNone;
      ++node.past_changes;
    });
    when(own.has_copied && own.tail == Tail::kNone, now, i, [&other](World&, Node& node) {
      node.tail = other.tail;
      node.in_journal_since_wipe = node.in_journal_since_wipe || other.tail == Tail::kValue;
    });
    when(own.has_copied && own.tail == other.tail && has(truth.replicas, i) && !has(truth.isr, i),
         now, i, [i](World& world, Node&) {
           world.controller.isr |= bit(i);
           world.nodes[1 - i].is_ahead = true;
           ++world.controller.placement;
         });
  }

  static void elect(World& world, std::size_t leader) {
    world.controller.leader = static_cast<std::uint8_t>(leader);
    ++world.controller.epoch;
    ++world.controller.placement;
  }

  void fail(World now, std::size_t i) {
    --now.faults;
    const Metadata truth = now.controller;
    const bool follows = truth.leader == 1 - i;
    when(now.nodes[i].up, now, i, [](World&, Node& node) {
      node.up = node.wiping = node.wiped = node.store_replaced = false;
      node.rule = 0;
      node.past_changes = 0;
    });
    when(follows && has(truth.isr, i), now, i, [i](World& world, Node&) { elect(world, i); });
    when(truth.leader == i, now, i, [](World& world, Node&) { elect(world, 2); });
    when(follows && has(truth.isr, i), now, i, [i](World& world, Node&) {
      world.controller.isr = bit(1 - i);
      ++world.controller.placement;
    });
    // A move adds or removes the replica.
    when(follows, now, i, [i](World& world, Node&) {
      world.controller.replicas ^= bit(i);
      world.controller.isr = bit(1 - i);
      ++world.controller.placement;
    });
    // It copies its log afresh.
    when(follows && now.nodes[i].up && !has(truth.isr, i), now, i, [](World&, Node& node) {
      empty(node);
      ++node.past_changes;
    });
  }

  void decide_wipe(Node& node, bool is_replica) {
    BrokerLook look{.compacted = node.compacted || !is_replica || without_ == Without::kCompaction};
    if (without_ != Without::kWipeAfterChange) {
      look.placement = node.view.placement;
      look.past_changes = node.past_changes;
    }
    WipeRule rule = rules_[node.rule];
    const WipeRule::Wipe wipe = rule.decide(look);
    node.rule = number_in(rules_, rule);
    if (wipe == WipeRule::Wipe::kBegun) return;
    node.wiping = wipe == WipeRule::Wipe::kBegin;
    node.wiped = false;
    node.in_journal |= std::exchange(node.in_journal_since_wipe, false);
  }

  Told respond(World& world, std::size_t i) {
    Node& node = world.nodes[i];
    const Metadata& view = node.view;
    const bool leads = view.leader == i;
    decide_wipe(node, has(view.replicas, i));
    Told told{.broker_id = base::BrokerId(static_cast<std::int32_t>(i)),
              .partition_count = without_ == Without::kLeader ? 0 : 1,
              .placement = without_ == Without::kSameMetadata ? 0 : view.placement};
    if (without_ != Without::kAbsentBrokers) told.brokers = {base::BrokerId(0), base::BrokerId(1)};

    if (has(view.replicas, i)) {
      told.replicas.push_back(
          {.partition_index = kOnly,
           .leads = leads,
           .in_sync = (has(view.isr, i) && !node.is_ahead) || without_ == Without::kInSync,
           .compacted = node.compacted || without_ == Without::kCompaction,
           .end_offset = base::Offset(node.tail == Tail::kNone ? 1 : 2)});
    }
    const bool has_file = (node.in_file && without_ != Without::kFiles) ||
                          (!node.wiped && without_ != Without::kJournal);
    if (has_file) {
      told.leftovers.push_back({.place = std::string(kInFile)});
    } else if (leads && !node.store_replaced && without_ != Without::kStore) {
      told.leftovers.push_back({.place = std::string(kInStore)});
    }
    return told;
  }

  void go_on(World world, const Verdict& verdict) {
    const bool skips_survey = without_ == Without::kSecondSurvey &&
                              verdict.next() == Step::kSurvey && verdict.remaining().empty();
    if (verdict.next() == Step::kErased || skips_survey) {
      ++erased;
      broken = broken || world.has_value();
    } else if (verdict.next() == Step::kGiveUp) {
      ++given_up;
      EXPECT_TRUE(world.has_value() && !verdict.remaining().empty());
    } else {
      world.verdict = number_in(verdicts_, verdict);
      world.told = {};
      add(world);
    }
  }

  std::optional<Survey> bad_by_itself(std::uint16_t number) {
    const auto [at, is_new] = bad_.try_emplace(number);
    if (is_new && number > 1) {
      Survey alone{.responses = {responses_[number]}};
      alone.responses[0].brokers.clear();
      alone.responses[0].partition_count = 0;
      if (!remaining_in(alone, "t").empty()) at->second = simplified(alone);
    }
    return at->second;
  }

  void ask(World world, std::size_t i) {
    world.told[i] = world.nodes[i].up ? number_in(responses_, respond(world, i)) : 1;
    // The other broker's response cannot help, and the search also asks that broker first.
    if (const std::optional<Survey> bad = bad_by_itself(world.told[i])) {
      Verdict verdict = verdicts_[world.verdict];
      verdict.surveyed(*bad);
      return go_on(world, verdict);
    }
    if (world.told[1 - i] == 0) return add(world);
    const auto [at, is_new] =
        judged_.try_emplace({world.verdict, world.told}, verdicts_[world.verdict]);
    if (is_new) {
      Survey survey;
      for (const std::uint16_t told : world.told) {
        if (told > 1) survey.responses.push_back(responses_[told]);
      }
      at->second.surveyed(simplified(survey));
    }
    go_on(world, at->second);
  }

  void command(const World& world) {
    if (verdicts_[world.verdict].next() == Step::kSurvey) {
      for (std::size_t i = 0; i < 2; ++i) {
        if (world.told[i] == 0) ask(world, i);
      }
      return;
    }
    if (world.controller.leader == 2 || !world.nodes[world.controller.leader].up) return;
    const Node& leader = world.nodes[world.controller.leader];
    Verdict verdict = verdicts_[world.verdict];
    const bool reads_tail = world.tail_committed || without_ == Without::kLogEnds;
    Reading reading{.ends = {{kOnly, base::Offset(reads_tail ? 2 : 1)}}};
    const bool finds = (leader.in_log && verdict.next() == Step::kReadAll) ||
                       (world.tail_committed && leader.tail == Tail::kValue);
    if (finds && without_ != Without::kRead) {
      reading.remains.push_back({.place = std::string(kWrittenAgain), .lasting = true});
    }
    verdict.read(reading);
    go_on(world, verdict);
  }

  Without without_;
  std::map<std::uint16_t, std::optional<Survey>> bad_;
  std::unordered_set<WorldBytes, WorldHash> seen_;
  std::vector<World> open_;
  std::vector<Verdict> verdicts_{Verdict("t")};
  std::vector<WipeRule> rules_{WipeRule()};
  std::vector<Told> responses_{Told{.placement = -1}, Told{.placement = -2}};
  std::map<std::pair<std::uint16_t, std::array<std::uint16_t, 2>>, Verdict> judged_;
};

// Beside those with which a world begins. Each further one multiplies the worlds by about a
// hundred.
constexpr std::uint8_t kFaults = 1;

// Guards: erased
TEST(VerdictSearch, NoOrderOfEventsEndsAsErasedWhileAValueIsLeft) {
  Search search(Without::kNothing);
  search.run(kFaults);
  EXPECT_FALSE(search.broken);
  EXPECT_GT(search.erased, 0U);
  EXPECT_GT(search.given_up, 0U);
  RecordProperty("worlds", static_cast<int>(search.worlds()));
}

TEST(VerdictSearch, EachRuleIsNeeded) {
  for (auto rule = std::to_underlying(Without::kAbsentBrokers);
       rule <= std::to_underlying(Without::kWipeAfterChange); ++rule) {
    bool broken = false;
    for (std::uint8_t faults = 0; faults <= kFaults && !broken; ++faults) {
      Search search(static_cast<Without>(rule));
      search.run(faults);
      broken = search.broken;
    }
    EXPECT_TRUE(broken) << "rule " << int{rule};
  }
}

}  // namespace
}  // namespace moldau::erasure
