#include "replica/replica.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "metadata/rack_rules.h"

namespace moldau::replica {
namespace {

using wire::ErrorCode;

constexpr std::int16_t kAcksAll = -1;
constexpr std::int16_t kAcksLeader = 1;

bool contains(const std::vector<base::BrokerId>& ids, base::BrokerId id) {
  return std::ranges::find(ids, id) != ids.end();
}

}  // namespace

Replica::Replica(const ReplicaOptions& options, const LogOffsets& log)
    : options_(options),
      minimum_{.replicas = options.min_insync_replicas},
      log_start_(log.log_start),
      log_end_(log.log_end),
      durable_end_(log.durable_end),
      high_watermark_(std::clamp(log.high_watermark, log.log_start, log.log_end)) {
  ASSERT(log.log_start <= log.log_end);
  ASSERT(log.durable_end <= log.log_end);
}

// --- Steps

Output Replica::step(const Registration& registration, base::Instant now) {
  Output out;
  // Metadata may lag behind what an AlterPartition answer has already told.
  if (registration.partition_epoch < partition_epoch_) return out;
  minimum_ = registration.minimum.value_or(minimum_);
  racks_ = registration.racks;
  if (registration.leader == options_.self) {
    become_leader(registration, now, out);
  } else {
    become_follower(registration, out);
  }
  return out;
}

void Replica::become_leader(const Registration& registration, base::Instant now, Output& out) {
  const bool was_leader = is_leader();
  const bool new_epoch = registration.leader_epoch > leader_epoch_;
  // A refusal of the epoch raises only the partition epoch, and may come before its response.
  if (pending_ && pending_->successor && pending_->successor->id == options_.self &&
      registration.partition_epoch > partition_epoch_ && registration.isr == isr_) {
    owes_epoch_ = false;
  }
  // The metadata may only repeat what an AlterPartition response has told. A change that was
  // proposed since can still be committed, so its new member must go on counting.
  if (!was_leader || new_epoch || registration.partition_epoch > partition_epoch_) pending_.reset();
  const bool was_sole = peers_.empty();
  role_ = Role::kLeader;
  leader_ = options_.self;
  leader_epoch_ = std::max(leader_epoch_, registration.leader_epoch);
  partition_epoch_ = registration.partition_epoch;
  set_peers(registration);
  set_isr(registration.isr, out);
  uncounted_replicas_ = registration.uncounted_replicas;
  if (!was_leader) begin_leading(registration, now);
  out.role_changed = !was_leader || new_epoch;
  if (out.role_changed) {
    owes_epoch_ = false;
    // The epoch is announced even before its first record, so that a follower which holds records
    // of a later lost epoch finds where to cut.
    epoch_start_ = log_end_;
    out.epoch_started = logstate::EpochEntry{.epoch = leader_epoch_, .start_offset = epoch_start_};
    for (Peer& peer : peers_) {
      const bool in_sync = contains(isr_, peer.id);
      const auto since = in_sync ? std::optional(now) : std::nullopt;
      // A member that is out of the ISR must not hold back the high watermark.
      if (was_leader) {
        peer.last_fetch_leader_end = log_end_;
        peer.last_fetch = since;
      } else {
        peer = Peer{.id = peer.id, .status = peer.status};
      }
      peer.last_caught_up = since;
    }
  }
  // A reassignment brings followers without a new leader epoch.
  if (out.role_changed || was_sole) schedule_isr_check(now);
  go_on(now, out);
}

void Replica::begin_leading(const Registration& registration, base::Instant now) {
  if (own_from_ == base::kNoOffset) own_from_ = log_end_;
  overrules_ = registration.elected_on_request;
  // A new process leaves each ISR that has other members, and leads only in a later epoch.
  if (registration.isr.size() > 1 || leader_epoch_ == base::LeaderEpoch(0)) trusted_ = true;
  const bool waits =
      !trusted_ && !overrules_ && !peers_.empty() && options_.wait_for_logs.count() > 0;
  waits_until_ = waits ? now + options_.wait_for_logs : base::kNever;
}

// A follower that was taken out of the ISR may have lost its disk. It must not hold back the high
// watermark, or come back, on the strength of a fetch from before.
void Replica::set_isr(const std::vector<base::BrokerId>& isr, Output& out) {
  for (Peer& peer : peers_) {
    if (contains(isr_, peer.id) && !contains(isr, peer.id)) {
      peer = Peer{.id = peer.id, .log_start = peer.log_start, .status = peer.status};
      // It may be an eligible replica now, which only the next registration shows.
      uncounted_replicas_ = 0;
    }
  }
  out.isr_changed = isr != isr_;
  isr_ = isr;
  isr_spread_ = metadata::spread_of(isr_, rack_of());
}

void Replica::become_follower(const Registration& registration, Output& out) {
  out.role_changed = role_ != Role::kFollower || registration.leader_epoch > leader_epoch_;
  role_ = Role::kFollower;
  leader_ = registration.leader;
  leader_epoch_ = std::max(leader_epoch_, registration.leader_epoch);
  partition_epoch_ = registration.partition_epoch;
  epoch_start_ = base::kNoOffset;
  if (out.role_changed) leader_high_watermark_ = base::kNoOffset;
  if (leader_ != base::kNoBroker) own_from_ = base::kNoOffset;
  follows_in_sync_ = contains(registration.isr, options_.self);
  // The others commit without it.
  if (!follows_in_sync_ && !registration.eligible) trusted_ = false;
  follow_high_watermark(out);
  waits_until_ = base::kNever;
  isr_.clear();
  peers_.clear();
  pending_.reset();
  isr_check_at_ = base::kNever;
  release_all(ErrorCode::kNotLeaderOrFollower, out);
}

void Replica::set_peers(const Registration& registration) {
  std::vector<Peer> peers;
  for (const base::BrokerId id : registration.replicas) {
    if (id == options_.self) continue;
    const Peer* known = find_peer(id);
    peers.push_back(known != nullptr ? *known : Peer{.id = id});
  }
  std::ranges::sort(peers, {}, &Peer::id);
  peers_ = std::move(peers);
}

Output Replica::step(const BrokersChanged& input, base::Instant now) {
  Output out;
  for (Peer& peer : peers_) {
    const auto found = std::ranges::find(input.brokers, peer.id, &BrokerStatus::id);
    peer.status = found == input.brokers.end() ? std::nullopt : std::optional(*found);
  }
  out.low_watermark_moved = true;
  advance_high_watermark(now, out);
  return out;
}

Output Replica::step(const Appended& input, base::Instant now) {
  ASSERT(role_ != Role::kNone);
  ASSERT(input.log_end >= log_end_);
  // Fetches of an idle partition are not looked at, so its followers count as caught up until now.
  for (Peer& peer : peers_) {
    if (peer.log_end == log_end_) peer.last_caught_up = now;
  }
  log_end_ = input.log_end;
  return {};
}

Output Replica::step(const LeaderHighWatermark& input, base::Instant) {
  ASSERT(role_ == Role::kFollower);
  Output out;
  leader_high_watermark_ = input.offset;
  follow_high_watermark(out);
  return out;
}

// Not beyond the durable end: a start takes whatever is missing below the checkpointed high
// watermark for damage.
void Replica::follow_high_watermark(Output& out) {
  const base::Offset reached = std::min(leader_high_watermark_, durable_end_);
  if (role_ != Role::kFollower || leader_high_watermark_ == base::kNoOffset) return;
  // The metadata alone may be older than this process.
  if (follows_in_sync_ && reached == leader_high_watermark_) trusted_ = true;
  if (reached <= high_watermark_) return;
  high_watermark_ = reached;
  out.high_watermark_moved = true;
}

Output Replica::step(const LogChanged& input, base::Instant) {
  ASSERT(!is_leader());
  log_start_ = input.log.log_start;
  log_end_ = input.log.log_end;
  durable_end_ = input.log.durable_end;
  high_watermark_ = std::clamp(input.log.high_watermark, log_start_, log_end_);
  leader_high_watermark_ = base::kNoOffset;
  own_from_ = base::kNoOffset;
  return {.high_watermark_moved = true};
}

Output Replica::step(const Synced& input, base::Instant now) {
  ASSERT(input.durable_end <= log_end_);
  Output out;
  if (input.durable_end <= durable_end_) return out;
  durable_end_ = input.durable_end;
  follow_high_watermark(out);
  if (!is_leader()) return out;
  advance_high_watermark(now, out);
  release_reached(out);
  if (overdue_) expire_parked(now, out);
  return out;
}

Output Replica::step(AppendsLost, base::Instant) {
  ASSERT(is_sole());
  ASSERT(high_watermark_ <= durable_end_);
  Output out;
  log_end_ = durable_end_;
  epoch_start_ = std::min(epoch_start_, log_end_);
  own_from_ = std::min(own_from_, log_end_);
  release_from(log_end_ + 1, ErrorCode::kKafkaStorageError, out);
  return out;
}

Output Replica::step(const ParkProduce& input, base::Instant) {
  ASSERT(input.acks == kAcksAll || input.acks == kAcksLeader);
  Output out;
  if (!is_leader()) {
    out.released.push_back({input.token, ErrorCode::kNotLeaderOrFollower});
    return out;
  }
  if (parked() >= kParkedProducesMax) {
    // Its records are appended; as after a time-out, the producer has to ask again.
    out.released.push_back({input.token, ErrorCode::kRequestTimedOut});
    return out;
  }
  auto& queue = input.acks == kAcksAll ? parked_all_ : parked_leader_;
  const auto at = std::ranges::upper_bound(queue, input.required, {}, &Parked::required);
  queue.insert(at, {.required = input.required, .token = input.token, .deadline = input.deadline});
  parked_deadline_ = std::min(parked_deadline_, input.deadline);
  release_reached(out);
  return out;
}

Output Replica::step(const FollowerFetched& input, base::Instant now) {
  Output out;
  Peer* peer = find_peer(input.id);
  if (peer == nullptr ||
      check_follower(input.id, input.broker_epoch, base::kNoLeaderEpoch) != ErrorCode::kNone) {
    return out;
  }
  if (input.fetch_offset >= input.leader_end) {
    peer->last_caught_up = now;
  } else if (peer->last_fetch && input.fetch_offset >= peer->last_fetch_leader_end) {
    // It has by now all that we had at its last fetch: so it was caught up then.
    peer->last_caught_up = std::max(peer->last_caught_up, peer->last_fetch);
  }
  peer->log_end = input.fetch_offset;
  out.low_watermark_moved = input.log_start > peer->log_start;
  peer->log_start = input.log_start;
  peer->last_fetch_leader_end = std::max(peer->last_fetch_leader_end, input.leader_end);
  peer->last_fetch = now;
  peer->fetch_epoch = input.broker_epoch;
  peer->lacks_space = input.lacks_space;
  const auto has_fetched = [](const Peer& one) { return one.log_end != base::kNoOffset; };
  if ((waits_until_ != base::kNever || !trusted_) && std::ranges::all_of(peers_, has_fetched)) {
    trusted_ = true;
    waits_until_ = base::kNever;
    go_on(now, out);
  }
  expand_isr(*peer, out);
  advance_high_watermark(now, out);
  return out;
}

Output Replica::step(const FollowersSilent& input, base::Instant now) {
  ASSERT(is_leader() && !contains(input.ids, options_.self));
  Output out;
  for (Peer& peer : peers_) {
    // It was about to join, and holds back the high watermark.
    if (contains(input.ids, peer.id) && !contains(maximal_isr(), peer.id)) peer.fetch_epoch.reset();
  }
  advance_high_watermark(now, out);
  std::vector<base::BrokerId> isr = isr_;
  const auto removed = std::erase_if(isr, [&](auto id) { return contains(input.ids, id); });
  const bool too_few = input.keep_min_isr && !can_commit(isr);
  if (removed > 0 && !too_few && !pending_) propose_isr(isr, isr_, out);
  return out;
}

Output Replica::step(const YieldTo& input, base::Instant now) {
  ASSERT(is_leader() && !overrules_);
  Output out;
  // A successor that has just started is still fenced.
  if (input.committed) waits_until_ = now + options_.wait_for_logs;
  const Peer* peer = input.successor ? find_peer(input.successor->id) : nullptr;
  if (!pending_ && peer != nullptr && peer->status && peer->status->alive) {
    propose_isr(isr_, isr_, out, input.successor, input.committed);
  }
  return out;
}

Output Replica::step(const AlterPartitionAnswer& input, base::Instant now) {
  Output out;
  // An answer to an earlier change says nothing about the present one.
  if (!is_leader() || !pending_ || pending_->change_id != input.change_id) return out;
  // An older controller does not grant it, and the partition has to go on.
  const bool asks_for_epoch = pending_->successor && pending_->successor->id == options_.self;
  switch (input.error) {
    case ErrorCode::kNone:
      if (input.leader_epoch != leader_epoch_ || input.partition_epoch < partition_epoch_) break;
      set_isr(input.isr, out);
      partition_epoch_ = input.partition_epoch;
      // A controller that knows of no successors has passed over it.
      if (pending_->successor) overrules_ = true;
      if (asks_for_epoch) owes_epoch_ = false;
      pending_.reset();
      go_on(now, out);
      break;
    case ErrorCode::kOperationNotAttempted:
    case ErrorCode::kIneligibleReplica:
      // The controller has not applied it. Where a delayed copy of the request could still
      // succeed, the controller has raised the partition epoch.
      if (asks_for_epoch) owes_epoch_ = false;
      if (std::exchange(pending_, std::nullopt)->successor || owes_epoch_) go_on(now, out);
      break;
    case ErrorCode::kUnknownTopicOrPartition:
    case ErrorCode::kUnknownTopicId:
    case ErrorCode::kFencedLeaderEpoch:
    case ErrorCode::kInvalidUpdateVersion:
    case ErrorCode::kInvalidRequest:
    case ErrorCode::kNewLeaderElected:
      // Our view is old, or the change was applied after all: the metadata will tell.
      break;
    default:
      pending_->retry_at = now + kAlterPartitionBackoff;
      break;
  }
  return out;
}

Output Replica::step(const LogStartAdvanced& input, base::Instant) {
  ASSERT(input.log_start <= log_end_);
  Output out;
  log_start_ = std::max(log_start_, input.log_start);
  if (high_watermark_ < log_start_) {
    high_watermark_ = log_start_;
    out.high_watermark_moved = true;
    release_reached(out);
  }
  return out;
}

Output Replica::step(const MinIsrChanged& input, base::Instant now) {
  Output out;
  minimum_.replicas = input.min_insync_replicas;
  minimum_.by_replicas = input.by_replicas;
  advance_high_watermark(now, out);
  return out;
}

Output Replica::step(const Unshared& input, base::Instant now) {
  Output out;
  unshared_from_ = input.from;
  advance_high_watermark(now, out);
  return out;
}

Output Replica::step(EndLeftOpen, base::Instant) {
  ASSERT(may_lack_records());
  owes_epoch_ = true;
  return {};
}

Output Replica::step(Tick, base::Instant now) {
  Output out;
  if (now >= parked_deadline_) expire_parked(now, out);
  if (!is_leader()) return out;
  if (now >= waits_until_) {
    waits_until_ = base::kNever;
    go_on(now, out);
  }
  if (now >= isr_check_at_) {
    shrink_isr(now, out);
    // A lagging replica outside of the ISR no longer holds back the high watermark.
    advance_high_watermark(now, out);
    schedule_isr_check(now);
  }
  if (pending_ && pending_->retry_at && now >= *pending_->retry_at) {
    pending_->retry_at.reset();
    if (base::planted(base::PlantedBug::kRetryTakesNewEpochs)) {
      for (IsrMember& member : pending_->isr) member = member_of(member.id);
    }
    out.alter_partition = alter_request();
  }
  return out;
}

Output Replica::stop(ErrorCode error) {
  Output out;
  out.role_changed = role_ != Role::kNone;
  role_ = Role::kNone;
  leader_ = base::kNoBroker;
  isr_.clear();
  peers_.clear();
  pending_.reset();
  isr_check_at_ = base::kNever;
  waits_until_ = base::kNever;
  release_all(error, out);
  return out;
}

base::Instant Replica::wake_at() const {
  base::Instant at = std::min({parked_deadline_, isr_check_at_, waits_until_});
  if (pending_ && pending_->retry_at) at = std::min(at, *pending_->retry_at);
  return at;
}

// --- High watermark and what waits for it

Replica::Peer* Replica::find_peer(base::BrokerId id) {
  const auto found = std::ranges::find(peers_, id, &Peer::id);
  return found == peers_.end() ? nullptr : &*found;
}

const Replica::Peer* Replica::find_peer(base::BrokerId id) const {
  const auto found = std::ranges::find(peers_, id, &Peer::id);
  return found == peers_.end() ? nullptr : &*found;
}

metadata::Minimum Replica::effective_minimum() const {
  return minimum_.capped_at(peers_.size() + 1 - static_cast<std::size_t>(uncounted_replicas_));
}

metadata::RackOf Replica::rack_of() const {
  return [this](base::BrokerId id) {
    const auto found = std::ranges::find(racks_, id, &BrokerRack::id);
    return found == racks_.end() ? std::string_view() : std::string_view(found->rack);
  };
}

bool Replica::can_commit(const std::vector<base::BrokerId>& members) const {
  return metadata::can_commit(metadata::spread_of(members, rack_of()), effective_minimum());
}

bool Replica::under_min_isr() const {
  return is_leader() && !metadata::can_commit(isr_spread_, effective_minimum());
}

std::string Replica::rack_shortage() const {
  const std::string shortage = metadata::rack_shortage(isr_, rack_of(), minimum_);
  if (shortage.empty()) return {};
  return "The in-sync replicas are " + shortage +
         ". Bring the other replicas back, or lower that setting.";
}

const std::vector<base::BrokerId>& Replica::maximal_isr() const {
  return pending_ ? pending_->maximal : isr_;
}

bool Replica::caught_up(const Peer& peer, base::Instant now) const {
  if (peer.log_end == log_end_) return true;
  return peer.last_caught_up && now - *peer.last_caught_up <= options_.replica_lag_time_max;
}

bool Replica::eligible(const Peer& peer) {
  if (!peer.status || !peer.status->alive || !peer.fetch_epoch) return false;
  return *peer.fetch_epoch == base::kNoBrokerEpoch || *peer.fetch_epoch == peer.status->epoch;
}

bool Replica::may_yield() const {
  return waits_until_ != base::kNever || (pending_ && pending_->successor);
}

bool Replica::may_lack_records() const {
  if (is_leader() && owes_epoch_ && !under_min_isr()) return true;
  return may_yield() || (!trusted_ && !overrules_ && under_min_isr());
}

bool Replica::leaves_end_open(base::Offset epoch_end) const {
  return may_lack_records() && epoch_end >= high_watermark_;
}

bool Replica::appends_unshared() const {
  return !trusted_ && !overrules_ && isr_.size() == 1 && under_min_isr();
}

bool Replica::must_share() const {
  return unshared_from_ && is_leader() && !may_yield() && (isr_.size() > 1 || !under_min_isr());
}

bool Replica::starts_later(base::BrokerId follower) const {
  const Peer* peer = find_peer(follower);
  return peer != nullptr && peer->log_start > log_start_;
}

// After may_yield() may have ended.
void Replica::go_on(base::Instant now, Output& out) {
  advance_high_watermark(now, out);
  release_reached(out);
}

void Replica::advance_high_watermark(base::Instant now, Output& out) {
  if (!is_leader() || under_min_isr() || may_yield()) return;
  if (owes_epoch_) {
    if (!pending_) propose_isr(isr_, isr_, out, IsrMember{.id = options_.self});
    return;
  }
  base::Offset reached = std::min(durable_end_, unshared_from_.value_or(durable_end_));
  for (const Peer& peer : peers_) {
    if (peer.log_end >= reached) continue;
    if (base::planted(base::PlantedBug::kLaggardsIgnored) && !caught_up(peer, now)) continue;
    // A replica about to join counts too: else it could fall behind just by our moving on.
    if (contains(maximal_isr(), peer.id) ||
        (caught_up(peer, now) && eligible(peer) && !peer.lacks_space)) {
      reached = peer.log_end;
    }
  }
  if (reached <= high_watermark_) return;
  high_watermark_ = reached;
  if (high_watermark_ > own_from_) trusted_ = true;
  out.high_watermark_moved = true;
  release_reached(out);
}

void Replica::release_reached(Output& out) {
  const auto release_upto = [&](std::vector<Parked>& queue, base::Offset reached, ErrorCode error) {
    if (queue.empty() || queue.front().required > reached) return;
    const auto end = std::ranges::upper_bound(queue, reached, {}, &Parked::required);
    for (auto it = queue.begin(); it != end; ++it) out.released.push_back({it->token, error});
    queue.erase(queue.begin(), end);
  };
  if (!may_yield()) release_upto(parked_leader_, durable_end_, ErrorCode::kNone);
  const bool enough = pending_ ? can_commit(pending_->maximal) : !under_min_isr();
  release_upto(parked_all_, high_watermark_,
               enough ? ErrorCode::kNone : ErrorCode::kNotEnoughReplicasAfterAppend);
  if (parked_all_.empty() && parked_leader_.empty()) parked_deadline_ = base::kNever;
}

void Replica::release_from(base::Offset from, ErrorCode error, Output& out) {
  for (auto* queue : {&parked_leader_, &parked_all_}) {
    const auto first = std::ranges::lower_bound(*queue, from, {}, &Parked::required);
    for (auto it = first; it != queue->end(); ++it) out.released.push_back({it->token, error});
    queue->erase(first, queue->end());
  }
  if (parked() == 0) parked_deadline_ = base::kNever;
}

void Replica::release_all(ErrorCode error, Output& out) {
  if (base::planted(base::PlantedBug::kMoveIsUnknownError)) error = ErrorCode::kUnknownServerError;
  release_from(base::Offset(0), error, out);
}

// A produce has its time for what other replicas have to do, as in Kafka, where nobody waits for
// the leader's own disk: a client may ask for no time at all and mean it.
void Replica::expire_parked(base::Instant now, Output& out) {
  parked_deadline_ = base::kNever;
  overdue_ = false;
  for (auto* queue : {&parked_leader_, &parked_all_}) {
    std::erase_if(*queue, [&](const Parked& parked) {
      if (parked.deadline > now) {
        parked_deadline_ = std::min(parked_deadline_, parked.deadline);
        return false;
      }
      if (parked.required > durable_end_) {
        overdue_ = true;
        return false;
      }
      out.released.push_back({parked.token, ErrorCode::kRequestTimedOut});
      return true;
    });
  }
}

// --- ISR

void Replica::expand_isr(const Peer& peer, Output& out) {
  if (pending_ || contains(isr_, peer.id) || !eligible(peer)) return;
  // It would hold up the next record. But below the minimum the high watermark stands still, and
  // with it the retention that frees the disks. One that lags and cannot raise it would only be
  // removed again.
  const bool helps = peer.log_end > high_watermark_ || peer.log_end == log_end_;
  if (peer.lacks_space && !(under_min_isr() && helps)) return;
  // A larger ISR ends the ELR, and may complete a move that removes the replica with more records.
  if (may_yield()) return;
  const base::Offset may_be_committed =
      std::min(epoch_start_, unshared_from_.value_or(epoch_start_));
  if (peer.log_end < high_watermark_ || peer.log_end < may_be_committed) return;
  std::vector<base::BrokerId> isr = isr_;
  isr.push_back(peer.id);
  // It counts from now on; if the change fails, we have only been stricter than needed.
  propose_isr(isr, isr, out);
}

void Replica::shrink_isr(base::Instant now, Output& out) {
  if (pending_) return;
  const auto stays = [&](const Peer& peer) {
    const bool would_rejoin = peer.lacks_space && under_min_isr() && peer.log_end > high_watermark_;
    return caught_up(peer, now) || would_rejoin;
  };
  std::vector<base::BrokerId> isr;
  for (const base::BrokerId id : isr_) {
    const Peer* peer = find_peer(id);
    if (id == options_.self || (peer != nullptr && stays(*peer))) isr.push_back(id);
  }
  if (isr.size() == isr_.size()) return;
  // Until the controller agrees the old members count: they may be elected.
  propose_isr(isr, isr_, out);
}

void Replica::propose_isr(const std::vector<base::BrokerId>& isr,
                          std::vector<base::BrokerId> maximal, Output& out,
                          std::optional<IsrMember> successor, bool lacks_committed) {
  ASSERT(!pending_);
  pending_ = PendingIsr{.change_id = next_change_id_++,
                        .maximal = std::move(maximal),
                        .successor = successor,
                        .lacks_committed = lacks_committed};
  for (const base::BrokerId id : isr) pending_->isr.push_back(member_of(id));
  out.alter_partition = alter_request();
}

IsrMember Replica::member_of(base::BrokerId id) const {
  const Peer* peer = find_peer(id);
  if (peer == nullptr || !peer->fetch_epoch) return {.id = id};
  // The controller would admit any incarnation of a follower whose fetches carry no epoch.
  const bool from_metadata = *peer->fetch_epoch == base::kNoBrokerEpoch && peer->status;
  return {.id = id, .epoch = from_metadata ? peer->status->epoch : *peer->fetch_epoch};
}

AlterPartition Replica::alter_request() const {
  return {.change_id = pending_->change_id,
          .leader_epoch = leader_epoch_,
          .partition_epoch = partition_epoch_,
          .new_isr = pending_->isr,
          .successor = pending_->successor,
          .lacks_committed = pending_->lacks_committed};
}

void Replica::schedule_isr_check(base::Instant now) {
  // Kafka's period: a follower is noticed at the latest half a lag time too late.
  isr_check_at_ = peers_.empty() ? base::kNever : now + options_.replica_lag_time_max / 2;
}

// --- Queries

ErrorCode Replica::check_append(std::int16_t acks) const {
  if (!is_leader()) return ErrorCode::kNotLeaderOrFollower;
  if (acks == kAcksAll && under_min_isr()) return ErrorCode::kNotEnoughReplicas;
  if (parked() >= kParkedProducesMax) return ErrorCode::kRequestTimedOut;
  return ErrorCode::kNone;
}

ErrorCode Replica::check_read(base::LeaderEpoch current_leader_epoch, bool leader_only) const {
  if (current_leader_epoch != base::kNoLeaderEpoch) {
    if (current_leader_epoch < leader_epoch_) return ErrorCode::kFencedLeaderEpoch;
    if (current_leader_epoch > leader_epoch_) return ErrorCode::kUnknownLeaderEpoch;
  }
  if (role_ == Role::kNone || (leader_only && !is_leader())) {
    return ErrorCode::kNotLeaderOrFollower;
  }
  return ErrorCode::kNone;
}

ErrorCode Replica::check_follower(base::BrokerId id, base::BrokerEpoch broker_epoch,
                                  base::LeaderEpoch current_leader_epoch) const {
  const Peer* peer = find_peer(id);
  if (peer == nullptr) {
    // With the epoch right, the follower may know of a reassignment before we do: it retries.
    return current_leader_epoch == base::kNoLeaderEpoch ? ErrorCode::kNotLeaderOrFollower
                                                        : ErrorCode::kUnknownLeaderEpoch;
  }
  const bool stale = broker_epoch != base::kNoBrokerEpoch && peer->status && peer->status->alive &&
                     peer->status->epoch > broker_epoch;
  return stale ? ErrorCode::kNotLeaderOrFollower : ErrorCode::kNone;
}

FetchDecision Replica::check_fetch(const FetchPosition& position,
                                   const logstate::LeaderEpochCache& epochs,
                                   std::optional<base::Offset> first_unstable) const {
  FetchDecision decision{.upto = position.fetch_offset,
                         .high_watermark = high_watermark_,
                         .last_stable_offset = fetchable_end(Isolation::kCommitted, first_unstable),
                         .log_start = log_start_,
                         .log_end = log_end_};
  const bool follower = position.replica >= base::BrokerId(0);
  decision.error = check_read(position.current_leader_epoch, position.leader_only || follower);
  if (decision.error == ErrorCode::kNone && follower) {
    decision.error =
        check_follower(position.replica, position.broker_epoch, position.current_leader_epoch);
  }
  if (decision.error != ErrorCode::kNone) return decision;

  const bool in_range = position.fetch_offset >= log_start_;
  // A consumer that is told that its records are gone resets its position.
  const bool withholds_end = !follower && may_lack_records();
  if (withholds_end && position.fetch_offset > unshared_from_.value_or(log_end_)) {
    decision.error = ErrorCode::kOffsetNotAvailable;
    return decision;
  }
  if (position.last_fetched_epoch != base::kNoLeaderEpoch) {
    const auto end = epochs.end_offset_for(position.last_fetched_epoch, log_end_);
    if (end.end_offset == base::kNoOffset || end.epoch == base::kNoLeaderEpoch || !in_range) {
      decision.error = ErrorCode::kOffsetOutOfRange;
      return decision;
    }
    const bool diverges =
        end.epoch < position.last_fetched_epoch || end.end_offset < position.fetch_offset;
    if (diverges && withholds_end) {
      decision.error = ErrorCode::kOffsetNotAvailable;
      return decision;
    }
    if (diverges && !base::planted(base::PlantedBug::kDivergenceIgnored)) {
      decision.diverging = end;
      return decision;
    }
  }
  // A consumer that the leader sent here may be ahead of this follower, and must not reset itself.
  if (position.fetch_offset > log_end_ && role_ == Role::kFollower) {
    const bool unknown = leader_high_watermark_ == base::kNoOffset;
    if (unknown || position.fetch_offset <= leader_high_watermark_) {
      decision.error = ErrorCode::kOffsetNotAvailable;
      return decision;
    }
  }
  if (!in_range || position.fetch_offset > log_end_) {
    decision.error = ErrorCode::kOffsetOutOfRange;
    return decision;
  }
  decision.upto = fetchable_end(follower ? Isolation::kLogEnd : position.isolation, first_unstable);
  if (follower && unshared_from_) decision.upto = std::min(decision.upto, *unshared_from_);
  return decision;
}

logstate::EpochEndOffset Replica::end_offset_for(base::LeaderEpoch requested,
                                                 const logstate::LeaderEpochCache& epochs) const {
  return epochs.end_offset_for(requested, log_end_);
}

std::vector<base::BrokerId> Replica::followers() const {
  std::vector<base::BrokerId> ids;
  for (const Peer& peer : peers_) ids.push_back(peer.id);
  return ids;
}

std::vector<base::BrokerId> Replica::followers_with(base::Offset offset) const {
  std::vector<base::BrokerId> ids;
  for (const Peer& peer : peers_) {
    const bool has_it = peer.log_start <= offset && offset <= peer.log_end;
    if (has_it && contains(isr_, peer.id)) ids.push_back(peer.id);
  }
  return ids;
}

base::Offset Replica::low_watermark() const {
  base::Offset lowest = log_start_;
  for (const Peer& peer : peers_) {
    if (peer.status && peer.status->alive) lowest = std::min(lowest, peer.log_start);
  }
  return lowest;
}

bool Replica::high_watermark_lags() const {
  return is_leader() && (epoch_start_ > high_watermark_ || may_yield());
}

base::Offset Replica::fetchable_end(Isolation isolation,
                                    std::optional<base::Offset> first_unstable) const {
  switch (isolation) {
    case Isolation::kLogEnd:
      return log_end_;
    case Isolation::kHighWatermark:
      return high_watermark_;
    case Isolation::kCommitted:
      if (base::planted(base::PlantedBug::kOpenCountsAsStable)) return high_watermark_;
      // Retention and DeleteRecords may have taken the beginning of an open transaction.
      return first_unstable ? std::min(high_watermark_, std::max(*first_unstable, log_start()))
                            : high_watermark_;
  }
  UNREACHABLE();
}

}  // namespace moldau::replica
