#include "tier_host/era_keeper.h"

#include <algorithm>
#include <string>
#include <utility>

#include "metadata/era_of.h"
#include "objects/stores.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kEraCallTimeout = std::chrono::seconds(10);
// An original that runs takes a step within this time.
constexpr base::Duration kWaitAtOtherPlace = 3 * kEraStepTime;
constexpr std::string_view kNotProven = "this broker has not shown yet that the store is its own";

std::int64_t step_in(const metadata::Image& image) {
  return metadata::era_of(image).value_or(config::Era()).step;
}

bool has_other_active_broker(const BrokerServices& node) {
  const ImagePtr image = node.image();
  for (const auto& [id, broker] : image->brokers()) {
    if (id != node.node_id() && broker.active()) return true;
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
  return (started_ && metadata::takes_era_steps(*image) != takes_steps_) ||
         metadata::era_epoch_of(*image) != tenure_.era.value_or(config::Era()).first_epoch;
}

void EraKeeper::bar_as_copy(std::string_view evidence) {
  proven_ = false;
  tenure_.is_copy = true;
  tenure_.barred = std::string(evidence) +
                   ", so it writes and deletes nothing there, and new records have no backup. If "
                   "this cluster replaces the original, run `moldau tier sync --take-over`";
}

// A new disk says nothing of the cluster, and a step by its broker would admit all the others. It
// need not wait for one of theirs if the last one is only seconds old.
rt::Task<bool> EraKeeper::may_have_joined_copy(rt::StopToken token) const {
  if (move_ != TierHome::Move::kNewDisk || !sides_.stored ||
      broker_->image()->brokers().size() < 2) {
    co_return false;
  }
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

rt::Task<bool> EraKeeper::compare(rt::StopToken token) {
  if (!started_) {
    step_at_start_ = step_in(*broker_->image());
    move_ = co_await home_.load();
  }
  const base::Instant started = started_.value_or(broker_->loop0().now());
  started_ = started;
  const EraChain eras = chain(token);
  auto sides = co_await eras.read();
  takes_steps_ = metadata::takes_era_steps(*broker_->image());
  sides_ = sides.value_or(EraChain::Sides{.own = metadata::era_of(*broker_->image())});
  // A step since the start shows that the cluster has a broker that was not moved.
  const bool alone = sides_.own && sides_.own->step == step_at_start_;
  const bool joins = alone && takes_steps_ && co_await may_have_joined_copy(token);
  // Some broker must be able to take the first step after a restart.
  if (sides && !sides_.own && !sides_.stored) co_await home_.save();
  tenure_ = {.era = sides_.own, .is_parting = sides_.parted()};
  if (sides_.own && sides_.own->is_copy) {
    bar_as_copy("this cluster runs on a copy of the disks, or another has taken over its store");
  } else if (!sides) {
    tenure_.barred = sides.error().message;
  } else if (tenure_.is_parting) {
    tenure_.barred = "the store has a later state than this broker's metadata";
  } else if (alone && move_ == TierHome::Move::kCopiedToOtherPlace) {
    bar_as_copy(
        "this broker runs on a copy of the disks at another address or path, and no other broker "
        "has shown that this cluster owns the store");
  } else if ((joins || (alone && takes_steps_ && move_ == TierHome::Move::kOtherPlace)) &&
             broker_->loop0().now() < started + kWaitAtOtherPlace) {
    tenure_.barred =
        "this broker has a new disk, address or path, and waits some seconds for a sign of the "
        "store's owner";
  } else if (joins && has_other_active_broker(*broker_)) {
    bar_as_copy(
        "this broker has a new disk, and no other broker has shown that this cluster owns the "
        "store");
  } else {
    if (takes_steps_ && !proven_) tenure_.barred = kNotProven;
    co_return true;
  }
  co_return false;
}

rt::Task<bool> EraKeeper::part(rt::StopToken token) {
  ASSERT(tenure_.is_parting);
  const EraChain eras = chain(token);
  const EraChain::Done begun = co_await eras.begin(sides_, true);
  if (begun) co_return true;
  tenure_.barred += ", and " + begun.error().message;
  // Beside an older release no era can begin, so the partitions must not wait for one.
  if (!takes_steps_ && begun.error().kind != objects::Error::Kind::kConditionFailed) {
    tenure_.is_parting = false;
    bar_as_copy(tenure_.barred);
  }
  co_return false;
}

rt::Task<> EraKeeper::step(rt::StopToken token) {
  if (!takes_steps_) co_return;
  rt::Loop& loop = broker_->loop0();
  const std::int64_t now = step_in(*broker_->image());
  if (std::exchange(last_step_, now) != now) step_due_ = loop.now() + kEraStepTime;
  const bool takes_over = sides_.stored && sides_.own && sides_.stored->era.id != sides_.own->id;
  if (proven_ && !takes_over && loop.now() < step_due_) co_return;
  const EraChain eras = chain(token);
  const EraChain::Done done = co_await eras.step_beyond(proven_ ? now : step_at_start_);
  // Once it is proven, a broker goes on copying while the controller is away.
  if (!done) {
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
  co_await home_.save();
}

}  // namespace moldau::broker
