#include "sim/search/moves.h"

#include <algorithm>
#include <utility>

namespace moldau::sim::search {
namespace {

using config::LinkState;
using wire::LinkCommand;

constexpr auto kMoveKinds = std::to_array<MoveKind>({
    {"a round of the link from ", Action::kRound},
    {"fetches from ", Action::kPull},
    {"takes a step", Action::kTransit},
    {"crashes after a visit to ", Action::kCrash},
    {"sends a slow visit to ", Action::kDelayVisit, &Budget::delays},
    {"is slow to store a round from ", Action::kDelayChanges, &Budget::delays},
    {"gets the slow request", Action::kDeliver},
    {"appends a record", Action::kAppend, &Budget::records},
    {"a record expires", Action::kExpire, &Budget::expiries},
    {"link switchover ", Action::kCommand, &Budget::promotions, LinkCommand::kSwitchover},
    {"link failover ", Action::kCommand, &Budget::promotions, LinkCommand::kFailover},
    {"rehearses: link delete, failover ", Action::kRehearse, &Budget::promotions},
    {"link switchover --cancel ", Action::kCommand, &Budget::commands,
     LinkCommand::kCancelSwitchover},
    {"link forget ", Action::kCommand, &Budget::commands, LinkCommand::kForget},
    {"link create ", Action::kCommand, &Budget::commands, LinkCommand::kCreate},
    {"link delete ", Action::kCommand, &Budget::commands, LinkCommand::kDelete},
    {"link undelete ", Action::kCommand, &Budget::commands, LinkCommand::kUndelete},
    {"link resume --skip-gap ", Action::kCommand, &Budget::commands, LinkCommand::kSkipGap},
    {"link rejoin ", Action::kCommand, &Budget::commands, LinkCommand::kRejoin},
    {"topic delete", Action::kDeleteTopic, &Budget::commands},
    {"topic create", Action::kCreateTopic, &Budget::commands},
});

// Brokers that still change something after so many turns never come to rest.
constexpr int kTurnsToRestMax = 50;
constexpr int kWayOutCommandsMax = 2;

void appoint(State& state, Cluster writer) {
  state.writer = writer;
  for (Memory& memory : state.memories) memory.deleted = false;
}

}  // namespace

Moves::Moves(Cluster clusters) : clusters_(clusters) {
  for (const MoveKind& kind : kMoveKinds) {
    for (Cluster at = 0; at < clusters; ++at) {
      for (Cluster other = 0; other < clusters; ++other) {
        if (kind.text.ends_with(' ') == (other != at)) all_.push_back({&kind, at, other});
      }
    }
  }
}

State Moves::first(const Budget& budget) {
  ASSERT(budget.records <= kRecordsMax);
  State state{.left = budget};
  for (Cluster at = 0; at < clusters_; ++at) {
    ImageId& image = state.sites[at].image = images_.first(at);
    if (at == state.writer) image = images_.create_topic(image);
    for (Cluster other = 0; other < clusters_; ++other) {
      if (other != at) image = brokers_.command(LinkCommand::kCreate, image, images_.first(other));
    }
  }
  return state;
}

const links::LocalTopic* Moves::topic(const State& state, Cluster at) const {
  const auto& found = images_[state.sites[at].image].topic;
  return found ? &*found : nullptr;
}

bool Moves::is_in(const State& state, Cluster at, LinkState phase) const {
  const links::LocalTopic* found = topic(state, at);
  return found != nullptr && found->state() == phase;
}

void Moves::check(std::string_view invariant, bool holds) {
  tested_.insert(invariant);
  if (!holds) broken_ = invariant;
}

Moves::Outcome Moves::make(const State& state, const Move& move) {
  const auto cost = move.kind->cost;
  if (cost != nullptr && state.left.*cost == 0) return {.state = state};
  State next = state;
  act(next, move);
  if (cost != nullptr && next != state) --(next.left.*cost);
  return {.state = next, .broken = std::exchange(broken_, {})};
}

void Moves::act(State& state, const Move& move) {
  Site& own = state.sites[move.at];
  switch (move.kind->action) {
    case Action::kRound:
    case Action::kCrash:
    case Action::kDelayVisit:
    case Action::kDelayChanges:
      return take_round(state, move);
    case Action::kPull:
      own = brokers_.pull(own, state.sites[move.other]);
      return;
    case Action::kTransit:
      return transit(state, move.at);
    case Action::kDeliver:
      if (state.delayed.to == move.at) deliver(state, std::exchange(state.delayed, {}));
      return;
    case Action::kAppend:
      if (is_in(state, move.at, LinkState::kOpen)) {
        own.log.records.at(own.log.end++) = kRecordsMax + 1 - state.left.records;
      }
      return;
    case Action::kExpire:
      if (own.log.start < own.log.end) ++own.log.start;
      return;
    case Action::kCommand:
      return command(state, move);
    case Action::kRehearse:
      return rehearse(state, move);
    case Action::kDeleteTopic:
    case Action::kCreateTopic:
      return change_topic(state, move);
  }
}

void Moves::take_round(State& state, const Move& move) {
  const Site& own = state.sites[move.at];
  const Site& source = state.sites[move.other];
  const Action action = move.kind->action;
  if (topic(state, move.other) == nullptr || !brokers_.has_link(own.image, move.other)) return;
  const Delayed visit{
      .id = brokers_.ask(own.image, source.image), .from = move.at, .to = move.other};
  if (action == Action::kDelayVisit) {
    state.delayed = visit;
    return;
  }
  if (!deliver(state, visit) || action == Action::kCrash) return;
  const bool drains = is_in(state, move.at, LinkState::kDraining);
  const Delayed changes{.id = brokers_.plan(own, source),
                        .from = move.at,
                        .to = move.at,
                        .lacks_records = drains && !own.log.has_all_of(source.log),
                        .of_rehearsal = drains && state.memories[move.other].rehearses};
  if (action == Action::kRound) {
    check_current(state, move);
    deliver(state, changes);
  } else if (changes.id != kNoChanges) {
    state.delayed = changes;
  }
}

// Returns false if a source refuses the visit.
bool Moves::deliver(State& state, const Delayed& request) {
  const links::LocalTopic* before = topic(state, request.to);
  ImageId& image = state.sites[request.to].image;
  const ImageId next = request.from == request.to
                           ? images_.store(image, request.id)
                           : brokers_.receive(image, request.from, request.id);
  if (next == kRefused) return false;
  image = next;
  const links::LocalTopic* after = topic(state, request.to);
  Memory& memory = state.memories[request.to];
  if (memory.deleted) check(invariant::kDeleted, after == nullptr);
  if (before == nullptr) return true;

  const bool steps = after->step() != before->step();
  const auto* fenced = steps ? after->stored().in<links::Fenced>() : nullptr;
  const std::int64_t attempt = fenced == nullptr ? 0 : fenced->by.attempt;
  const bool by_switchover = attempt > 0 && attempt < INT64_MAX;
  if (const std::uint8_t revoked = state.memories[request.from].revoked[request.to]) {
    check(invariant::kRevoked, !by_switchover || attempt > revoked);
  }
  if (!steps) return true;
  if (after->state() == LinkState::kSaving || (fenced != nullptr && !by_switchover)) {
    check(invariant::kWriter, request.to != state.writer);
  }
  if (after->state() == LinkState::kSaving) memory.rehearses = false;
  if (after->state() == LinkState::kSealing) {
    memory.lacks_records = request.lacks_records;
    memory.rehearses = request.of_rehearsal;
  }
  return true;
}

// Only a fenced source knows that it is not the writer, and has no lag of its own to show for it.
void Moves::check_current(const State& state, const Move& move) {
  if (state.writer == kNobody || !is_in(state, move.at, LinkState::kMirror) ||
      !is_in(state, move.other, LinkState::kFenced)) {
    return;
  }
  const Site& own = state.sites[move.at];
  const Site& source = state.sites[move.other];
  if (state.sites[state.writer].log.is_prefix_of(own.log)) return;
  check(invariant::kCurrent, !brokers_.claims_current(own, source));
}

void Moves::transit(State& state, Cluster at) {
  const bool closes = is_in(state, at, LinkState::kClosing);
  state.sites[at] = brokers_.transit(state.sites[at], state.terms);
  if (!closes || !is_in(state, at, LinkState::kOpen)) return;
  ++state.terms;
  Memory& memory = state.memories[at];
  if (!memory.rehearses) appoint(state, at);
  if (std::exchange(memory.lacks_records, false)) {
    check(invariant::kNothingLost, !brokers_.claims_nothing_lost(state.sites[at].image));
  }
}

void Moves::command(State& state, const Move& move) {
  const LinkCommand given = move.kind->command;
  const links::LocalTopic* before = topic(state, move.at);
  ImageId& image = state.sites[move.at].image;
  const ImageId next = brokers_.command(given, image, state.sites[move.other].image);
  if (std::exchange(image, next) == next) return;
  if (given == LinkCommand::kUndelete) state.memories[move.at].deleted = false;
  if (given != LinkCommand::kForget || !is_in(state, move.at, LinkState::kOpen)) return;
  const auto* lifted = before->stored().in<links::Fenced>();
  const links::LocalTopic* mirror = topic(state, move.other);
  if (lifted != nullptr && lifted->by.attempt < INT64_MAX && mirror != nullptr &&
      mirror->id() == lifted->by.copy_id) {
    state.memories[move.other].revoked[move.at] = static_cast<std::uint8_t>(lifted->by.attempt);
  }
}

void Moves::rehearse(State& state, const Move& move) {
  ImageId& image = state.sites[move.at].image;
  const ImageId source = state.sites[move.other].image;
  const ImageId unlinked = brokers_.command(LinkCommand::kDelete, image, source);
  const ImageId next = brokers_.command(LinkCommand::kFailover, unlinked, source);
  if (unlinked == image || next == unlinked) return;
  image = next;
  state.memories[move.at].rehearses = true;
}

void Moves::change_topic(State& state, const Move& move) {
  const bool creates = move.kind->action == Action::kCreateTopic;
  if (creates != (topic(state, move.at) == nullptr)) return;
  // A second topic of the name would leave open which of the two the operator means.
  if (creates && state.writer != kNobody) return;
  Site& own = state.sites[move.at];
  const ImageId next = created_or_deleted_.get(own.image, [&] {
    return creates ? images_.create_topic(own.image) : images_.delete_topic(own.image);
  });
  if (next == own.image) return;
  own = {.image = next};
  if (creates) return appoint(state, move.at);
  state.memories[move.at] = {.deleted = state.writer == move.at};
  for (Memory& memory : state.memories) memory.revoked[move.at] = 0;
  if (state.writer == move.at) state.writer = kNobody;
}

// The topic has to stay writable while all links run, and no topic may be deleted for it.
bool Moves::becomes_writable(State state, int commands) {
  for (int turns = 0;; ++turns) {
    if (turns == kTurnsToRestMax) return false;
    const State before = state;
    for (const Move& move : all_) {
      if (move.kind->is_automatic()) state = make(state, move).state;
    }
    if (state == before) break;
  }
  for (Cluster at = 0; at < clusters_; ++at) {
    if (is_in(state, at, LinkState::kOpen)) return true;
  }
  state.left = {.promotions = 1, .commands = 1};
  return commands > 0 && std::ranges::any_of(all_, [&](const Move& move) {
           if (move.kind->action != Action::kCommand) return false;
           const State next = make(state, move).state;
           return next != state && becomes_writable(next, commands - 1);
         });
}

bool Moves::has_way_out(const State& state) {
  bool exists = false;
  for (Cluster at = 0; at < clusters_; ++at) {
    const links::LocalTopic* found = topic(state, at);
    if (found != nullptr && links::is_in_transition(found->state())) return false;
    exists = exists || found != nullptr;
  }
  if (!exists) return true;
  tested_.insert(invariant::kWayOut);
  return becomes_writable(state, kWayOutCommandsMax);
}

std::string Moves::text(const Move& move, const State& after) const {
  constexpr std::size_t kMoveColumns = 46;
  std::string line = "  " + name_of(move.at) + ": " + std::string(move.kind->text) +
                     (move.other == move.at ? "" : name_of(move.other));
  line.resize(std::max(line.size(), kMoveColumns), ' ');
  for (Cluster at = 0; at < clusters_; ++at) {
    const links::LocalTopic* found = topic(after, at);
    line += " | " + name_of(at) + (at == after.writer ? "* " : " ");
    line += found == nullptr ? "none" : to_string(found->state());
    const Log& log = after.sites[at].log;
    for (std::size_t i = 0; i < log.end; ++i) {
      line += i < log.start ? " _" : " " + std::to_string(log.records[i]);
    }
  }
  return line + "\n";
}

}  // namespace moldau::sim::search
