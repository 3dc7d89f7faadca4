#include "tier_host/era_keeper.h"

#include <algorithm>
#include <string>
#include <utility>

#include "config/link_settings.h"
#include "config/protection.h"
#include "metadata/era_of.h"
#include "objects/stores.h"
#include "rt/sleep.h"
#include "storage/storage.h"

namespace moldau::broker {
namespace {

using Move = BrokerLocation::Move;

constexpr base::Duration kEraCallTimeout = std::chrono::seconds(10);
// An original that runs takes a step within so many of its looks, when it is asked.
constexpr int kLooksForAnswer = 3;
// One look and a step. A log that must mend the store at its start waits not much longer.
constexpr base::Duration kWaitAfterCrashMax = kEraLookTime + std::chrono::seconds(2);
// Checks that are further apart have met a store that stalled.
constexpr base::Duration kWaitPerCheckMax = std::chrono::seconds(3);
// A store that has gone back lacks steps once.
constexpr int kLagsOfOtherStore = 3;
constexpr base::Duration kLagsApartMax = 6 * kEraLookTime;
constexpr std::string_view kNotProven = "this broker has not shown yet that the store is its own";

std::int64_t step_in(const metadata::Image& image) {
  return metadata::era_of(image).value_or(config::Era()).step;
}

bool is_held(const BrokerServices& node) {
  return metadata::doubt_of(*node.image()) == metadata::kHeldDoubt;
}

tiering::StoreOwnership ownership_of_copy(std::string_view evidence) {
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

// A snapshot of a running broker's disks looks the same.
bool has_crashed(BrokerServices& node) {
  return std::ranges::none_of(node.storage().directories(),
                              [](const auto& one) { return one->clean_shutdown().has_value(); });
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
    if (config::protection_of(old) != config::protection_of(*values)) return true;
  }
  return false;
}

}  // namespace

EraKeeper::EraKeeper(BrokerServices& broker, base::Duration look_interval)
    : broker_(&broker),
      look_interval_(look_interval),
      location_(broker),
      ownership_{.barred = std::string(kNotProven)} {}

EraChain EraKeeper::chain(rt::StopToken token) const {
  return {*broker_, {.token = token, .timeout = kEraCallTimeout}};
}

bool EraKeeper::is_outdated() const {
  const ImagePtr image = broker_->image();
  return (started_ && metadata::doubt_of(*image) != doubt_) ||
         metadata::era_epoch_of(*image) != ownership_.era.value_or(config::Era()).first_epoch;
}

bool EraKeeper::take_settings() {
  const ImagePtr before = std::exchange(seen_, broker_->image());
  if (!started_ || before == nullptr) return false;
  // In a held cluster a new broker cannot open a doubt to get its step.
  const bool differs = retention_differs(*before, *seen_) ||
                       (is_held(*broker_) && !before->brokers().same_as(seen_->brokers()));
  owes_step_ = owes_step_ || differs;
  return differs;
}

rt::Task<> EraKeeper::open_doubt(rt::StopToken token) const {
  const ImagePtr image = broker_->image();
  if (step_in(*image) != step_at_start_ || metadata::doubt_of(*image) != metadata::kNoDoubt) {
    co_return;
  }
  const EraChain eras = chain(token);
  // The next look tries again.
  std::ignore = co_await eras.set_doubt(metadata::era_of(*image), metadata::kOpenDoubt);
}

rt::Task<> EraKeeper::report_move(rt::StopToken token) {
  read_before_ = std::exchange(read_at_, std::nullopt);
  if (!std::exchange(loaded_, true)) {
    step_at_start_ = step_in(*broker_->image());
    co_await location_.load();
  }
  if (location_.move() != Move::kNone && location_.move() != Move::kNewDisk)
    co_await open_doubt(token);
}

void EraKeeper::count_wait() {
  const base::Instant now = broker_->loop0().now();
  waited_ += std::min(now - std::exchange(read_before_, now).value_or(now), kWaitPerCheckMax);
  read_at_ = now;
}

// Only the last step can be missing in the store that all brokers use.
void EraKeeper::measure_lag(const config::Era& before) {
  const bool same_era = sides_.stored && sides_.stored->era.id == before.id;
  lag_ = same_era ? before.step - sides_.stored->era.step : 0;
  if (lag_ <= 1 || std::exchange(lagged_at_, before.step) == before.step) return;
  const base::Instant now = broker_->loop0().now();
  lags_ = now < lags_count_until_ ? lags_ + 1 : 1;
  lags_count_until_ = now + kLagsApartMax;
}

bool EraKeeper::sees_other_store() const {
  return lags_ >= kLagsOfOtherStore && broker_->loop0().now() < lags_count_until_;
}

rt::Task<tiering::StoreOwnership> EraKeeper::judge_move(rt::StopToken token) {
  const Move move = location_.move();
  const auto doubt_is = [this](std::string_view doubt) {
    return metadata::doubt_of(*broker_->image()) == doubt;
  };
  // A new disk says nothing of the cluster, and a step by its broker would admit all the others.
  if (move == Move::kNewDisk && !sides_.stored && doubt_is(metadata::kNoDoubt)) {
    // Some broker must be able to take the first step after a restart.
    if (!sides_.own) co_await location_.save(false);
    co_return tiering::StoreOwnership();
  }
  co_await open_doubt(token);
  const EraChain eras = chain(token);
  const bool has_peers = broker_->image()->brokers().size() > 1;
  const bool asks = sides_.own && (move == Move::kOtherPlace || move == Move::kOtherFiles);
  // At another place the settings may differ from the original's.
  const bool same_looks = !has_peers && move == Move::kOtherFiles;
  const base::Duration look = same_looks ? std::min(look_interval_, kEraLookTime) : kEraLookTime;
  if ((has_peers || asks) && waited_ < kLooksForAnswer * look) {
    // The next look tries again.
    if (asks && !doubt_is(metadata::kNoDoubt)) {
      std::ignore = co_await eras.ask_for_step(sides_, broker_->cluster_id());
    }
    co_return tiering::StoreOwnership{
        .barred =
            "this broker has a new disk, address or path, and waits some seconds for a sign of the "
            "store's owner",
        .is_waiting = true};
  }
  if (move == Move::kCopiedToOtherPlace) {
    co_return ownership_of_copy(
        "this broker runs on a copy of the disks at another address or path, and no other broker "
        "has shown that this cluster owns the store");
  }
  if (move == Move::kNewDisk && sides_.own && has_other_active_broker(*broker_)) {
    co_return ownership_of_copy(
        "this broker has a new disk, and no other broker has shown that this cluster owns the "
        "store");
  }
  const EraChain::Done held = co_await eras.set_doubt(sides_.own, metadata::kHeldDoubt);
  if (!held) co_return tiering::StoreOwnership{.barred = held.error().message};
  co_await location_.save(true);
  co_return tiering::StoreOwnership{.is_held = true};
}

rt::Task<bool> EraKeeper::compare(rt::StopToken token) {
  ASSERT(loaded_);
  started_ = true;
  const EraChain eras = chain(token);
  const config::Era before = metadata::era_of(*broker_->image()).value_or(config::Era());
  auto sides = co_await eras.read();
  sides_ = sides.value_or(EraChain::Sides{.own = metadata::era_of(*broker_->image())});
  if (sides) count_wait();
  measure_lag(before);
  tiering::StoreOwnership next;
  if (sides_.own && sides_.own->is_copy) {
    next = ownership_of_copy(
        "this cluster runs on a copy of the disks, or another has taken over its store");
  } else if (!sides) {
    next.barred = sides.error().message;
  } else if (sides_.parted()) {
    next.barred = "the store has a later state than this broker's metadata";
  } else if (location_.move() != Move::kNone && step_in(*broker_->image()) == step_at_start_) {
    next = co_await judge_move(token);
  } else if (sides_.stored && sides_.stored->era == sides_.own &&
             step_in(*broker_->image()) == step_at_start_ && has_crashed(*broker_) &&
             waited_ < std::min(kLooksForAnswer * std::min(look_interval_, kEraLookTime),
                                kWaitAfterCrashMax)) {
    // The next look tries again.
    std::ignore = co_await eras.ask_for_step(sides_, broker_->cluster_id());
    next.barred =
        "this broker did not stop cleanly, and waits some seconds for a sign of the store's owner";
    next.is_waiting = true;
  } else if (location_.vouches() && is_held(*broker_)) {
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
  if (may_own && !proven_) next.barred = kNotProven;
  ownership_ = std::move(next);
  co_return may_own;
}

rt::Task<bool> EraKeeper::part(rt::StopToken token) {
  ASSERT(ownership_.is_parting);
  const EraChain eras = chain(token);
  const EraChain::Done begun = co_await eras.begin(sides_, true);
  if (begun) co_return true;
  ownership_.barred += ", and " + begun.error().message;
  co_return false;
}

rt::Task<> EraKeeper::step(rt::StopToken token) {
  rt::Loop& loop = broker_->loop0();
  const std::int64_t now = step_in(*broker_->image());
  const base::Duration pause = std::max(look_interval_, kEraLookTime);
  const bool is_new = std::exchange(last_step_, now) != now;
  if (is_new) step_due_ = loop.now() + pause;
  // A new step may still be on its way to the store.
  const bool lacks_steps = !sides_.stored || lag_ > (is_new ? 1 : 0);
  const std::uint64_t changes = changes_;
  const bool has_changed = changes != changes_at_step_ && loop.now() >= step_due_;
  const bool takes_over = sides_.stored && sides_.own && sides_.stored->era.id != sides_.own->id;
  // A broker that has moved waits for this step, and this broker may be the next to move.
  const bool awaited =
      metadata::doubt_of(*broker_->image()) == metadata::kOpenDoubt || sides_.step_is_wanted();
  const bool owed = proven_ && std::exchange(owes_step_, false);
  if (proven_ && !takes_over && !awaited && !owed && !lacks_steps && !has_changed) {
    co_return co_await location_.save(ownership_.is_held || is_held(*broker_));
  }
  const EraChain eras = chain(token);
  // Two steps show in the other store, if that is where the missing one has gone.
  const std::int64_t last = lag_ > 0 ? now + 1 : now;
  const EraChain::Done done = co_await eras.step_beyond(proven_ ? last : step_at_start_);
  // Once it is proven, a broker goes on copying while the controller is away.
  if (!done) {
    owes_step_ = owes_step_ || owed;
    if (!proven_) ownership_.barred = done.error().message;
    if (done.error().kind == objects::Error::Kind::kFull) allow_without_step();
    co_return;
  }
  // The former owner may write until its lease ends.
  if (takes_over) co_await rt::sleep_for(loop, tiering::kEraLease, token);
  if (!ownership_.era) ownership_.era = metadata::era_of(*broker_->image());
  last_step_ = step_in(*broker_->image());
  step_due_ = loop.now() + pause;
  changes_at_step_ = changes;
  proven_ = true;
  ownership_.barred.clear();
  co_await location_.save(ownership_.is_held || is_held(*broker_));
}

}  // namespace moldau::broker
