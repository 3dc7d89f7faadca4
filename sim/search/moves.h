// The state of a search, its moves, and the invariants that a move may break. What the operator
// means is noted from the commands, and is never read from what the product stores. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/search/brokers.h"
#include "sim/search/search.h"

namespace moldau::sim::search {

inline constexpr Cluster kClustersMax = 3;
inline constexpr Cluster kNobody = kClustersMax;

template <class Value>
using ByCluster = std::array<Value, kClustersMax>;

// A request on its way: a visit to a source, or the changes of a round to the own controller.
struct Delayed {
  std::uint32_t id = 0;
  Cluster from = kNobody;
  Cluster to = kNobody;
  bool lacks_records = false;
  bool of_rehearsal = false;

  friend bool operator==(const Delayed&, const Delayed&) = default;
};

// What the invariants remember of one cluster's topic.
struct Memory {
  bool rehearses = false;
  bool lacks_records = false;         // that its source had when its switchover had drained
  bool deleted = false;               // while it was the writer, and no writer has come since
  bool failing_over = false;          // by an order that the operator means
  ByCluster<std::uint8_t> revoked{};  // its last attempt whose fence was lifted there by a command

  friend bool operator==(const Memory&, const Memory&) = default;
};

struct State {
  ByCluster<Site> sites{};
  Delayed delayed;
  ByCluster<Memory> memories{};
  Budget left;
  Cluster writer = 0;      // as the operator means it
  std::uint8_t terms = 0;  // that promotions have begun; the clusters' clocks follow it

  friend bool operator==(const State&, const State&) = default;
};

enum class Action : std::uint8_t {
  kRound,
  kPull,
  kTransit,
  kCrash,
  kDelayVisit,
  kDelayChanges,
  kDeliver,
  kAppend,
  kExpire,
  kCommand,
  kRehearse,
  kDeleteTopic,
  kCreateTopic,
};

struct MoveKind {
  std::string_view text;  // it ends in a space if the name of another cluster follows
  Action action;
  std::uint8_t Budget::* cost = nullptr;
  wire::LinkCommand command{};

  [[nodiscard]] bool is_automatic() const { return action <= Action::kTransit; }
};

struct Move {
  const MoveKind* kind;
  Cluster at;
  Cluster other;
};

class Moves {
 public:
  explicit Moves(Cluster clusters);

  // The first cluster has the topic, and each has a link from each other.
  [[nodiscard]] State first(const Budget& budget);
  [[nodiscard]] const std::vector<Move>& all() const { return all_; }

  struct Outcome {
    State state;              // unchanged if the move cannot happen, or does nothing
    std::string_view broken;  // an invariant, or empty
  };
  [[nodiscard]] Outcome make(const State& state, const Move& move);
  // For a state in which the brokers have nothing left to do.
  [[nodiscard]] bool has_way_out(const State& state);

  [[nodiscard]] std::string text(const Move& move, const State& after) const;
  [[nodiscard]] std::size_t images() const { return images_.size(); }
  [[nodiscard]] const std::set<std::string_view>& tested() const { return tested_; }

 private:
  [[nodiscard]] const links::LocalTopic* topic(const State& state, Cluster at) const;
  [[nodiscard]] bool is_in(const State& state, Cluster at, config::LinkState phase) const;
  void check(std::string_view invariant, bool holds);

  void act(State& state, const Move& move);
  void take_round(State& state, const Move& move);
  bool deliver(State& state, const Delayed& request);
  void check_current(const State& state, const Move& move);
  void transit(State& state, Cluster at);
  void command(State& state, const Move& move);
  void rehearse(State& state, const Move& move);
  void change_topic(State& state, const Move& move);
  [[nodiscard]] bool becomes_writable(State state, int commands);

  Cluster clusters_;
  Images images_;
  Brokers brokers_{images_};
  Memo<ImageId, ImageId> created_or_deleted_;
  std::vector<Move> all_;
  std::string_view broken_;
  std::set<std::string_view> tested_;
};

}  // namespace moldau::sim::search
