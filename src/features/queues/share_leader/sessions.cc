// Finds a session on the loop that has it. Source: SharePartitionManager.java (4.4).
#include "share_leader/sessions.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "rt/call.h"
#include "share_leader/loop_shares.h"

namespace moldau::broker::share_leader {

struct Sessions::Entry final : rt::StopCallback {
  Entry(Sessions& sessions, std::uint64_t own_id)
      : StopCallback(&Entry::connection_closed), owner(&sessions), id(own_id) {}

  static void connection_closed(StopCallback& callback) {
    const Entry& self = static_cast<Entry&>(callback);
    LoopShares& shares = *self.owner->shares_;
    base::GroupId group = self.place->first.group;
    const bool routed = self.place->first.connection != nullptr;
    SessionView ended = self.owner->remove(self.place);
    if (shares.scope().stop_requested()) return;
    // The gateway may have stopped while its member works on, so ordered locks run to their end.
    if (routed && shares.settings(group)->rules.ordered) return;
    shares.scope().spawn(shares.release(std::move(group), ended.id, std::move(ended.partitions)));
  }

  Sessions* owner;
  std::uint64_t id;
  Entries::iterator place;
  share::Session session;
  share::Partitions strays;
  base::PoolOwner user{};  // who has opened it

  void give_back(NodeShares& node, std::size_t partition_count, std::size_t stray_count) const {
    node.partition_reserve.gave_back(user, partition_count);
    node.stray_reserve.gave_back(user, stray_count);
    if (partition_count > 0) node.session_partitions -= partition_count;
    if (stray_count > 0) node.session_strays -= stray_count;
  }
};

Sessions::Sessions(LoopShares& shares) : shares_(&shares) {}
Sessions::~Sessions() = default;

rt::Task<Sessions::Result> Sessions::take_step(const SessionStep* step) {
  if (step->epoch == share::kOpeningEpoch && !step->fetches) {
    co_return std::unexpected(wire::ErrorCode::kInvalidShareSessionEpoch);
  }
  Key key{step->group, step->member, step->routed ? step->closed.source() : nullptr};
  std::optional<Result> found = co_await step_here(&key, step);
  for (const auto& other : shares_->node().loops) {
    if (found || step->routed) break;
    if (other.get() == shares_) continue;
    found =
        co_await rt::call(shares_->loop(), other->loop(), other->sessions().step_here(&key, step));
  }
  if (step->epoch == share::kOpeningEpoch) {
    std::optional<std::uint64_t> id;
    if (found && found->has_value()) id = (*found)->id;
    co_return open(std::move(key), *step, id);
  }
  if (found) co_return std::move(*found);
  if (!step->routed) co_return std::unexpected(wire::ErrorCode::kShareSessionNotFound);
  if (!step->fetches || step->epoch == share::kFinalEpoch) co_return SessionView{};
  co_return open(std::move(key), *step, std::nullopt);
}

rt::Task<std::optional<Sessions::Result>> Sessions::step_here(const Key* key,
                                                              const SessionStep* step) {
  const auto place = entries_.find(*key);
  if (place == entries_.end()) co_return std::nullopt;
  if (step->epoch == share::kOpeningEpoch || step->epoch == share::kFinalEpoch) {
    co_return remove(place);
  }
  if (!step->routed && !place->second->session.advance(step->epoch)) {
    co_return Result(std::unexpect, wire::ErrorCode::kInvalidShareSessionEpoch);
  }
  if (!step->fetches) co_return SessionView{.id = place->second->id};
  co_return update(place, *step);
}

Sessions::Result Sessions::open(Key key, const SessionStep& step, std::optional<std::uint64_t> id) {
  if (step.closed.stop_requested()) return std::unexpected(wire::ErrorCode::kShareSessionNotFound);
  NodeShares& node = shares_->node();
  // Another connection of the member may have opened one while the other loops were asked.
  if (const auto twin = entries_.find(key); twin != entries_.end()) id = remove(twin).id;
  if (!node.session_reserve.try_take(step.owner, 1, node.sessions, node.sessions_max)) {
    node.session_reserve.note_refusal(shares_->loop().now());
    shares_->log().write(base::LogLevel::kWarn,
                         "refusing a share session: {} are open, and its user gets no more of "
                         "group.share.max.share.sessions ({})",
                         {node.sessions.load(), node.sessions_max});
    return std::unexpected(wire::ErrorCode::kShareSessionLimitReached);
  }
  const std::uint64_t new_id = ++opened_ * node.loops.size() + shares_->loop().index();
  const auto place =
      entries_.emplace(std::move(key), std::make_unique<Entry>(*this, id.value_or(new_id))).first;
  place->second->place = place;
  place->second->user = step.owner;
  if (step.closed.source() != nullptr) step.closed.source()->add(*place->second);
  Result view = update(place, step);
  if (!view) remove(place);
  return view;
}

Sessions::Result Sessions::update(Entries::iterator place, const SessionStep& step) {
  Entry& entry = *place->second;
  share::Session next = entry.session;
  share::Partitions added;
  if (step.routed) {
    share::Session wanted;
    wanted.update(step.named, step.forgotten);
    if (step.epoch == share::kRelayedAnewEpoch) next = {};
    added = next.replace(wanted.partitions());
  } else {
    added = next.update(step.named, step.forgotten);
  }
  share::Partitions ever;
  share::Partitions strays;
  std::ranges::set_union(entry.strays, step.strays, std::back_inserter(ever));
  std::ranges::set_intersection(ever, next.partitions(), std::back_inserter(strays));
  const std::size_t before = entry.session.partitions().size() - entry.strays.size();
  const std::size_t after = next.partitions().size() - strays.size();
  NodeShares& node = shares_->node();
  const std::size_t more = after - std::min(after, before);
  const std::size_t more_strays = strays.size() - std::min(strays.size(), entry.strays.size());
  bool fits = next.partitions().size() <= share::kSessionPartitionsMax;
  if (fits && more > 0) {
    fits = node.partition_reserve.try_take(entry.user, more, node.session_partitions,
                                           kPartitionsInSessionsMax);
    if (!fits) node.partition_reserve.note_refusal(shares_->loop().now());
  }
  if (fits && more_strays > 0) {
    fits = node.stray_reserve.try_take(entry.user, more_strays, node.session_strays,
                                       kStraysInSessionsMax);
    if (!fits) node.stray_reserve.note_refusal(shares_->loop().now());
    if (!fits) entry.give_back(node, more, 0);
  }
  if (!fits) {
    shares_->log().write(
        base::LogLevel::kWarn,
        "refusing a share session with {} partitions, of which {} are unknown or may not be read: "
        "one may have {}, and all users share {}, and {} of the latter kind",
        {next.partitions().size(), strays.size(), share::kSessionPartitionsMax,
         kPartitionsInSessionsMax, kStraysInSessionsMax});
    return std::unexpected(wire::ErrorCode::kShareSessionLimitReached);
  }
  entry.give_back(node, before + more - after, entry.strays.size() + more_strays - strays.size());
  entry.strays = std::move(strays);
  entry.session = std::move(next);
  return SessionView{entry.id, entry.session.partitions(), std::move(added)};
}

SessionView Sessions::remove(Entries::iterator place) {
  SessionView view{place->second->id, place->second->session.partitions()};
  const Entry& entry = *place->second;
  NodeShares& node = shares_->node();
  node.session_reserve.gave_back(entry.user, 1);
  --node.sessions;
  entry.give_back(node, view.partitions.size() - entry.strays.size(), entry.strays.size());
  entries_.erase(place);
  return view;
}

}  // namespace moldau::broker::share_leader
