// The state of a search, its moves, and the invariants that a move may break. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/search/brokers.h"
#include "sim/search/intentions.h"
#include "sim/search/search.h"

namespace moldau::sim::search {

template <class Value>
using ByCluster = std::array<Value, kClustersMax>;

// A request on its way: a visit to a source, or the changes of a round to the own controller.
struct Delayed {
  std::uint32_t id = 0;
  Cluster from = kNobody;
  Cluster to = kNobody;
  bool lacks_records = false;  // that the source had in the round
  TermNumber source_term = 0;

  friend bool operator==(const Delayed&, const Delayed&) = default;
};

// What the invariants remember of one cluster's topic.
struct Memory {
  TermNumber term = 0;
  std::uint8_t deleted = 0;           // a bit for each term in which it was deleted as the writer
  ByCluster<std::uint8_t> revoked{};  // its last attempt whose fence a command has lifted there
  // Of the promotion that is under way.
  Purpose purpose = Purpose::kReal;
  std::uint8_t attempt = 0;
  bool lacks_records = false;

  friend bool operator==(const Memory&, const Memory&) = default;
};

struct State {
  ByCluster<Site> sites{};
  Delayed delayed;
  ByCluster<Memory> memories{};
  Budget left;
  Intentions meant;
  std::uint8_t padding = 0;  // states are hashed as bytes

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
  Command command{};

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
  void check_return(const State& state, Cluster at, TermNumber of_source);
  void check_current(const State& state, const Move& move);
  void transit(State& state, Cluster at);
  void command(State& state, const Move& move);
  void revoke(State& state, const Move& move, const links::Fence& lifted) const;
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
