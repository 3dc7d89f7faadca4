#include "tier_host/era_keeper.h"

#include <algorithm>
#include <string>
#include <utility>

#include "config/link_settings.h"
#include "metadata/era_of.h"
#include "objects/stores.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

using Move = TierHome::Move;

constexpr base::Duration kEraCallTimeout = std::chrono::seconds(10);
// An original that runs takes a step within this time.
constexpr base::Duration kWaitAtOtherPlace = 3 * kEraStepTime;
constexpr std::string_view kNotProven = "this broker has not shown yet that the store is its own";

std::int64_t step_in(const metadata::Image& image) {
  return metadata::era_of(image).value_or(config::Era()).step;
}

bool is_held(const BrokerServices& node) {
  return metadata::doubt_of(*node.image()) == metadata::kHeldDoubt;
}

tiering::Tenure tenure_of_copy(std::string_view evidence) {
  return {.barred = std::string(evidence) +
                    ", so it writes and deletes nothing there, and new records have no backup. If "
                    "this cluster replaces the original, run `moldau tier sync --take-over`",
          .is_copy = true};
}

bool has_other_active_broker(const BrokerServices& node) {
  const ImagePtr image = node.image();
  for (const auto& [id, broker] : image->brokers()) {
    if (id != node.node_id() && broker.active()) return true;
  }
  return false;
}

// Of a tiered topic, or among the defaults.
bool retention_differs(const metadata::Image& before, const metadata::Image& after) {
  using enum metadata::ResourceType;
  if (before.configs().same_as(after.configs())) return false;
  if (before.configs(kBroker, "") != after.configs(kBroker, "")) return true;
  for (const auto& [resource, values] : after.configs()) {
    if (resource.type != kTopic || !values->contains("remote.storage.enable") ||
        before.topic(resource.name) == nullptr)
      continue;
    const config::Values& old = before.configs(kTopic, resource.name);
    for (const char* key :
         {"retention.ms", "retention.bytes", "cleanup.policy", "remote.storage.enable"}) {
      if (config::text_at(old, key) != config::text_at(*values, key)) return true;
    }
  }
  return false;
}

}  // namespace

EraKeeper::EraKeeper(BrokerServices& broker)
    : broker_(&broker), home_(broker), tenure_{.barred = std::string(kNotProven)} {}

EraChain EraKeeper::chain(rt::StopToken token) const {
  return {*broker_, {.token = token, .timeout = kEraCallTimeout}};
}

bool EraKeeper::is_outdated() const {
  const ImagePtr image = broker_->image();
  return (started_ && (metadata::takes_era_steps(*image) != takes_steps_ ||
                       metadata::doubt_of(*image) != doubt_)) ||
         metadata::era_epoch_of(*image) != tenure_.era.value_or(config::Era()).first_epoch;
}

bool EraKeeper::take_settings() {
  const ImagePtr before = std::exchange(seen_, broker_->image());
  const bool differs = takes_steps_ && before != nullptr && retention_differs(*before, *seen_);
  owes_step_ = owes_step_ || differs;
  return differs;
}

rt::Task<> EraKeeper::open_doubt(rt::StopToken token) const {
  const ImagePtr image = broker_->image();
  if (!metadata::takes_era_steps(*image) || step_in(*image) != step_at_start_ ||
      metadata::doubt_of(*image) != metadata::kNoDoubt) {
    co_return;
  }
  const EraChain eras = chain(token);
  // The next look tries again.
  std::ignore = co_await eras.set_doubt(metadata::era_of(*image), metadata::kOpenDoubt);
}

rt::Task<> EraKeeper::tell_of_move(rt::StopToken token) {
  if (!std::exchange(loaded_, true)) {
    step_at_start_ = step_in(*broker_->image());
    co_await home_.load();
  }
  if (home_.move() != Move::kNone && home_.move() != Move::kNewDisk) co_await open_doubt(token);
}

// A new disk says nothing of the cluster, and a step by its broker would admit all the others. It
// need not wait for one of theirs if the last one is only seconds old.
rt::Task<bool> EraKeeper::may_have_joined_copy(rt::StopToken token) const {
  if (metadata::doubt_of(*broker_->image()) != metadata::kNoDoubt) co_return true;
  if (!sides_.stored) co_return false;
  if (broker_->image()->brokers().size() < 2) co_return true;
  rt::Loop& loop = broker_->loop0();
  const std::string prefix = tier::eras_prefix(broker_->cluster_id());
  const std::string key = prefix + sides_.stored->era.chain.to_string();
  const auto marks = co_await broker_->object_stores().of(loop).list(
      {.prefix = prefix}, {.token = token, .timeout = kEraCallTimeout});
  co_return !marks || std::ranges::none_of(marks->entries, [&](const objects::Entry& mark) {
    const base::Milliseconds64 age(loop.wall_now() - mark.modified);
    return mark.key == key &&
           std::chrono::abs(age) < std::chrono::floor<base::Milliseconds64>(kWaitAtOtherPlace);
  });
}

rt::Task<tiering::Tenure> EraKeeper::judge_move(rt::StopToken token) {
  const Move move = home_.move();
  if (move == Move::kNewDisk && !co_await may_have_joined_copy(token)) {
    // Some broker must be able to take the first step after a restart.
    if (!sides_.own) co_await home_.save(false);
    co_return tiering::Tenure();
  }
  co_await open_doubt(token);
  if (move == Move::kCopiedToOtherPlace) {
    co_return tenure_of_copy(
        "this broker runs on a copy of the disks at another address or path, and no other broker "
        "has shown that this cluster owns the store");
  }
  // Beside an older broker nobody can vouch yet.
  if (!takes_steps_) co_return tiering::Tenure{.is_held = true};
  const bool may_get_sign =
      broker_->image()->brokers().size() > 1 || (sides_.own && move == Move::kOtherPlace);
  if (may_get_sign && started_ && broker_->loop0().now() < *started_ + kWaitAtOtherPlace) {
    co_return tiering::Tenure{
        .barred =
            "this broker has a new disk, address or path, and waits some seconds for a sign of the "
            "store's owner"};
  }
  if (move == Move::kNewDisk && sides_.own && has_other_active_broker(*broker_)) {
    co_return tenure_of_copy(
        "this broker has a new disk, and no other broker has shown that this cluster owns the "
        "store");
  }
  const EraChain eras = chain(token);
  const EraChain::Done held = co_await eras.set_doubt(sides_.own, metadata::kHeldDoubt);
  if (!held) co_return tiering::Tenure{.barred = held.error().message};
  co_await home_.save(true);
  co_return tiering::Tenure{.is_held = true};
}

rt::Task<bool> EraKeeper::compare(rt::StopToken token) {
  ASSERT(loaded_);
  started_ = started_.value_or(broker_->loop0().now());
  const EraChain eras = chain(token);
  auto sides = co_await eras.read();
  takes_steps_ = metadata::takes_era_steps(*broker_->image());
  sides_ = sides.value_or(EraChain::Sides{.own = metadata::era_of(*broker_->image())});
  tiering::Tenure next;
  if (sides_.own && sides_.own->is_copy) {
    next = tenure_of_copy(
        "this cluster runs on a copy of the disks, or another has taken over its store");
  } else if (!sides) {
    next.barred = sides.error().message;
  } else if (sides_.parted()) {
    next.barred = "the store has a later state than this broker's metadata";
  } else if (home_.move() != Move::kNone && step_in(*broker_->image()) == step_at_start_) {
    next = co_await judge_move(token);
  } else if (home_.vouches() && is_held(*broker_)) {
    // The brokers that have moved started first. The next look tries again.
    std::ignore = co_await eras.set_doubt(sides_.own, metadata::kNoDoubt);
  }
  const bool may_own = next.barred.empty();
  doubt_ = metadata::doubt_of(*broker_->image());
  proven_ = proven_ && !next.is_copy;
  next.era = sides_.own;
  next.is_parting = sides_.parted();
  next.is_held = next.is_held || is_held(*broker_);
  next.is_unread = !sides;
  if (may_own && takes_steps_ && !proven_) next.barred = kNotProven;
  tenure_ = std::move(next);
  co_return may_own;
}

rt::Task<bool> EraKeeper::part(rt::StopToken token) {
  ASSERT(tenure_.is_parting);
  const EraChain eras = chain(token);
  const EraChain::Done begun = co_await eras.begin(sides_, true);
  if (begun) co_return true;
  tenure_.barred += ", and " + begun.error().message;
  // Beside an older release no era can begin, so the partitions must not wait for one.
  if (!metadata::has_eras_level(*broker_->image()) &&
      begun.error().kind != objects::Error::Kind::kConditionFailed) {
    proven_ = false;
    tenure_ = tenure_of_copy(tenure_.barred);
    tenure_.era = sides_.own;
  }
  co_return false;
}

rt::Task<> EraKeeper::step(rt::StopToken token) {
  if (!takes_steps_) co_return;
  rt::Loop& loop = broker_->loop0();
  const std::int64_t now = step_in(*broker_->image());
  if (std::exchange(last_step_, now) != now) step_due_ = loop.now() + kEraStepTime;
  const bool takes_over = sides_.stored && sides_.own && sides_.stored->era.id != sides_.own->id;
  // A broker that has moved waits for this step, and this broker may be the next to move.
  const bool awaited = metadata::doubt_of(*broker_->image()) == metadata::kOpenDoubt;
  const bool owed = proven_ && std::exchange(owes_step_, false);
  if (proven_ && !takes_over && !awaited && !owed && loop.now() < step_due_) co_return;
  const EraChain eras = chain(token);
  const EraChain::Done done = co_await eras.step_beyond(proven_ ? now : step_at_start_);
  // Once it is proven, a broker goes on copying while the controller is away.
  if (!done) {
    owes_step_ = owes_step_ || owed;
    if (!proven_) tenure_.barred = done.error().message;
    if (done.error().kind == objects::Error::Kind::kFull) allow_without_step();
    co_return;
  }
  // The former owner may write until its lease ends.
  if (takes_over) co_await rt::sleep_for(loop, tiering::kEraLease, token);
  if (!tenure_.era) tenure_.era = metadata::era_of(*broker_->image());
  last_step_ = step_in(*broker_->image());
  step_due_ = loop.now() + kEraStepTime;
  proven_ = true;
  tenure_.barred.clear();
  co_await home_.save(tenure_.is_held || is_held(*broker_));
}

}  // namespace moldau::broker
