// EraKeeper decides whether this broker may change the object store, which a broker on a copy of
// another cluster's disks must not do. The proof is a step: a counter with a random id, written to
// both the metadata and the store's owner record (docs/internals/eras.md). The broker may write
// once the store has a step that the cluster took after the broker's start, and until the store has
// a step of another cluster. Loop 0.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "tier_host/broker_location.h"
#include "tier_host/era_chain.h"

namespace moldau::broker {

// The longest interval at which a broker reads the store's owner record.
inline constexpr base::Duration kEraLookTime = std::chrono::seconds(5);

class EraKeeper {
 public:
  EraKeeper(BrokerServices& broker, base::Duration look_interval);

  [[nodiscard]] const tiering::StoreOwnership& ownership() const { return ownership_; }
  // Returns true if the metadata's era, its support for steps, or its suspicion of being a copy has
  // changed since the last compare().
  [[nodiscard]] bool is_outdated() const;
  // Call this after each new metadata image. Returns true if a step is due at once, mainly because
  // the retention of topics has changed: disks with the former settings must not pass for the
  // original.
  [[nodiscard]] bool take_settings();

  // Records how often this broker has changed the store. A step follows a change, at most once in
  // `look_interval`, so that older disks are behind the owner record too. An idle cluster takes no
  // steps.
  void take_changes(std::uint64_t count) { changes_ = count; }
  // Returns true if the steps of other brokers repeatedly fail to arrive in this broker's store,
  // which means that they use another one.
  [[nodiscard]] bool sees_other_store() const;
  // Notifies the controller if this broker's disk, path or address has changed, so that the cluster
  // may be a copy. Each check of the store begins with this call, also while the store is
  // unreachable: the controller must know before anybody lowers moldau.version.
  rt::Task<> report_move(rt::StopToken token);
  // Compares the metadata with the owner record and updates the ownership, without taking a step.
  // Returns true if this cluster may be the owner, in which case step() is to follow.
  [[nodiscard]] rt::Task<bool> compare(rt::StopToken token);
  // Begins an era as a copy, and returns false if that fails. Call it only while
  // StoreOwnership::is_parting is set.
  [[nodiscard]] rt::Task<bool> part(rt::StopToken token);
  // Takes a step if one is due.
  rt::Task<> step(rt::StopToken token);
  // Allows writes in place of step(): a full store accepts no step, and only deletions make room.
  void allow_without_step() { ownership_.barred.clear(); }

 private:
  [[nodiscard]] EraChain chain(rt::StopToken token) const;
  void measure_lag(const config::Era& before);
  rt::Task<> open_doubt(rt::StopToken token) const;
  // Decides the ownership for a broker whose disk, path or address has changed, and that has seen
  // no step since.
  [[nodiscard]] rt::Task<tiering::StoreOwnership> judge_move(rt::StopToken token);

  BrokerServices* broker_;
  base::Duration look_interval_;
  BrokerLocation location_;
  bool loaded_ = false;
  // The time of the first compare().
  std::optional<base::Instant> started_;
  std::int64_t step_at_start_ = 0;
  std::int64_t last_step_ = 0;
  base::Instant step_due_;
  std::uint64_t changes_ = 0;
  std::uint64_t changes_at_step_ = 0;
  // The number of steps that the owner record lacked at the last compare().
  std::int64_t lag_ = 0;
  // The number of checks at which the owner record lacked several steps, each check soon after the
  // one before.
  int lags_ = 0;
  // The metadata's step at the last of the checks that `lags_` counts.
  std::int64_t lagged_at_ = 0;
  base::Instant lags_count_until_;
  bool takes_steps_ = false;
  // The value of metadata::doubt_of() at the last compare().
  std::string doubt_;
  bool proven_ = false;
  // The image that take_settings() saw last.
  ImagePtr seen_;
  bool owes_step_ = false;
  EraChain::Sides sides_;
  tiering::StoreOwnership ownership_;
};

}  // namespace moldau::broker
