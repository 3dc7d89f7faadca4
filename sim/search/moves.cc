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
    {"link switchover ", Action::kCommand, &Budget::promotions, {LinkCommand::kSwitchover}},
    {"link failover ", Action::kCommand, &Budget::promotions, {LinkCommand::kFailover}},
    {"link failover --take-over ",
     Action::kCommand,
     &Budget::promotions,
     {LinkCommand::kFailover, true}},
    {"rehearses: link delete, failover ", Action::kRehearse, &Budget::promotions},
    {"link switchover --cancel ",
     Action::kCommand,
     &Budget::commands,
     {LinkCommand::kCancelSwitchover}},
    {"link forget ", Action::kCommand, &Budget::commands, {LinkCommand::kForget}},
    {"link create ", Action::kCommand, &Budget::commands, {LinkCommand::kCreate}},
    {"link delete ", Action::kCommand, &Budget::commands, {LinkCommand::kDelete}},
    {"link undelete ", Action::kCommand, &Budget::commands, {LinkCommand::kUndelete}},
    {"link resume --skip-gap ", Action::kCommand, &Budget::commands, {LinkCommand::kSkipGap}},
    {"link rejoin ", Action::kCommand, &Budget::commands, {LinkCommand::kRejoin}},
    {"topic delete", Action::kDeleteTopic, &Budget::commands},
    {"topic create", Action::kCreateTopic, &Budget::commands},
});

// Brokers that still change something after so many turns never come to rest.
constexpr int kTurnsToRestMax = 50;
constexpr int kWayOutCommandsMax = 2;

// The fence after a failover names no attempt.
std::uint8_t attempt_of(const links::Fence& fence) {
  return fence.attempt < INT64_MAX ? static_cast<std::uint8_t>(fence.attempt) : 0;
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
  state.meant.begin({.writer = 0});
  for (Cluster at = 0; at < clusters_; ++at) {
    ImageId& image = state.sites[at].image = images_.first(at);
    if (at == state.meant.writer()) image = images_.create_topic(image);
    for (Cluster other = 0; other < clusters_; ++other) {
      if (other != at)
        image = brokers_.command({LinkCommand::kCreate}, image, images_.first(other));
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
                        .source_term = state.memories[move.other].term};
  if (action == Action::kRound) {
    deliver(state, changes);
    check_current(state, move);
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
  if (before == nullptr) check_return(state, request.to, request.source_term);
  if (after != before && (before == nullptr || after->term() != before->term())) {
    memory.term = request.source_term;
  }
  if (before == nullptr) return true;

  const bool steps = after->step() != before->step();
  const auto* fenced = steps ? after->stored().in<links::Fenced>() : nullptr;
  const std::uint8_t attempt = fenced == nullptr ? 0 : attempt_of(fenced->by);
  if (const std::uint8_t revoked = state.memories[request.from].revoked[request.to]) {
    check(invariant::kRevoked, attempt == 0 || attempt > revoked);
  }
  if (!steps) return true;
  if (after->state() == LinkState::kSaving || (fenced != nullptr && attempt == 0)) {
    check(invariant::kWriter,
          request.to != state.meant.writer() || state.meant.has_revoked_rival());
  }
  if (after->state() == LinkState::kSaving) state.meant.retire(request.to);
  if (after->state() == LinkState::kSealing) {
    memory.lacks_records = request.lacks_records;
    memory.attempt = static_cast<std::uint8_t>(before->step());
  }
  return true;
}

// A later writer has a topic of its own, which may be mirrored.
void Moves::check_return(const State& state, Cluster at, TermNumber of_source) {
  const Intentions& meant = state.meant;
  for (TermNumber term = 0; term < meant.count; ++term) {
    const bool related = (meant.terms[term].lineage & meant.terms[of_source].lineage) != 0;
    if ((state.memories[at].deleted >> term & 1) == 0 || !related) continue;
    if (meant.last_real_of(of_source) > term) continue;
    check(invariant::kDeleted, topic(state, at) == nullptr);
  }
}

// An open source cannot know that it was replaced, and a source that is a mirror shows its own lag.
void Moves::check_current(const State& state, const Move& move) {
  const Cluster writer = state.meant.writer();
  if (writer == kNobody || !is_in(state, move.at, LinkState::kMirror) ||
      !is_in(state, move.other, LinkState::kFenced)) {
    return;
  }
  const Site& own = state.sites[move.at];
  if (state.sites[writer].log.is_prefix_of(own.log)) return;
  check(invariant::kCurrent, !brokers_.claims_current(own, state.sites[move.other]));
}

void Moves::transit(State& state, Cluster at) {
  const bool closes = is_in(state, at, LinkState::kClosing);
  state.sites[at] = brokers_.transit(state.sites[at], state.meant.count);
  if (!closes || !is_in(state, at, LinkState::kOpen)) return;
  Memory& memory = state.memories[at];
  if (memory.attempt > 0 && std::ranges::count(memory.revoked, memory.attempt) > 0) {
    memory.purpose = Purpose::kRevoked;
  }
  memory.term = state.meant.begin({.writer = at,
                                   .purpose = std::exchange(memory.purpose, {}),
                                   .attempt = std::exchange(memory.attempt, 0),
                                   .lineage = state.meant.terms[memory.term].lineage});
  if (std::exchange(memory.lacks_records, false)) {
    check(invariant::kNothingLost, !brokers_.claims_nothing_lost(state.sites[at].image));
  }
}

void Moves::command(State& state, const Move& move) {
  const Command given = move.kind->command;
  const links::LocalTopic* before = topic(state, move.at);
  ImageId& image = state.sites[move.at].image;
  const ImageId next = brokers_.command(given, image, state.sites[move.other].image);
  if (std::exchange(image, next) == next) return;
  Memory& memory = state.memories[move.at];
  if (given.takes_over) {
    state.meant.take_over(memory.term);
  } else if (given.kind == LinkCommand::kFailover && !brokers_.has_link(image, move.other)) {
    memory.purpose = Purpose::kRehearsal;
  } else if (given.kind == LinkCommand::kUndelete) {
    memory.deleted = 0;
  } else if (given.kind == LinkCommand::kForget && is_in(state, move.at, LinkState::kOpen)) {
    const auto* lifted = before->stored().in<links::Fenced>();
    if (lifted != nullptr && attempt_of(lifted->by) > 0) revoke(state, move, lifted->by);
  }
}

void Moves::revoke(State& state, const Move& move, const links::Fence& lifted) const {
  const std::uint8_t attempt = attempt_of(lifted);
  state.meant.revoke(state.memories[move.at].term, move.other, attempt);
  const links::LocalTopic* mirror = topic(state, move.other);
  if (mirror != nullptr && mirror->id() == lifted.copy_id) {
    state.memories[move.other].revoked[move.at] = attempt;
  }
}

void Moves::rehearse(State& state, const Move& move) {
  ImageId& image = state.sites[move.at].image;
  const ImageId source = state.sites[move.other].image;
  const ImageId unlinked = brokers_.command({LinkCommand::kDelete}, image, source);
  const ImageId next = brokers_.command({LinkCommand::kFailover}, unlinked, source);
  if (unlinked == image || next == unlinked) return;
  image = next;
  state.memories[move.at].purpose = Purpose::kRehearsal;
}

void Moves::change_topic(State& state, const Move& move) {
  const bool creates = move.kind->action == Action::kCreateTopic;
  if (creates != (topic(state, move.at) == nullptr)) return;
  // A second topic of the name would leave open which of the two the operator means.
  if (creates && state.meant.writer() != kNobody) return;
  Site& own = state.sites[move.at];
  const ImageId next = created_or_deleted_.get(own.image, [&] {
    return creates ? images_.create_topic(own.image) : images_.delete_topic(own.image);
  });
  if (next == own.image) return;
  own = {.image = next};
  Memory& memory = state.memories[move.at];
  if (creates) {
    memory.term = state.meant.begin({.writer = move.at});
    return;
  }
  if (state.meant.writer() == move.at)
    memory.deleted |= static_cast<std::uint8_t>(1 << memory.term);
  memory = {.deleted = memory.deleted};
  state.meant.retire(move.at);
  // No request to the own controller is so slow that it outlasts the whole life of a topic.
  if (state.delayed.from == move.at && state.delayed.to == move.at) state.delayed = {};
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
    line += " | " + name_of(at) + (at == after.meant.writer() ? "* " : " ");
    line += found == nullptr ? "none" : to_string(found->state());
    const Log& log = after.sites[at].log;
    for (std::size_t i = 0; i < log.end; ++i) {
      line += i < log.start ? " _" : " " + std::to_string(log.records[i]);
    }
  }
  return line + "\n";
}

}  // namespace moldau::sim::search
