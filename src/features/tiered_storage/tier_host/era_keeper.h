// EraKeeper decides whether this broker may change the store. It may once the store has a step that
// the cluster took after the broker's start, and until the store has one of another cluster. Loop
// 0.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "tier_host/era_chain.h"
#include "tier_host/home.h"

namespace moldau::broker {

// A broker reads the mark at least so often.
inline constexpr base::Duration kEraLookTime = std::chrono::seconds(5);

class EraKeeper {
 public:
  EraKeeper(BrokerServices& broker, base::Duration look_interval);

  [[nodiscard]] const tiering::Tenure& tenure() const { return tenure_; }
  // The metadata has another era, level or doubt than at the last compare().
  [[nodiscard]] bool is_outdated() const;
  // After each new image. True when it changes what topics keep, so that a step is due at once:
  // disks with the former settings must not pass for the original.
  [[nodiscard]] bool take_settings();

  // How often this broker has changed the store. A step follows a change, at most once in a look
  // interval, so that older disks are behind the mark too. An idle cluster takes none.
  void take_changes(std::uint64_t count) { changes_ = count; }
  // The steps of other brokers do not arrive in this broker's store, again and again.
  [[nodiscard]] bool sees_other_store() const;
  // Each look begins so, also while the store is away: the controller must know of a move before
  // anybody lowers moldau.version.
  rt::Task<> tell_of_move(rt::StopToken token);
  // It takes no step. True when step() is to follow.
  [[nodiscard]] rt::Task<bool> compare(rt::StopToken token);
  // While the tenure is parting: begins an era as a copy. False when that has failed.
  [[nodiscard]] rt::Task<bool> part(rt::StopToken token);
  // Takes a step if one is due.
  rt::Task<> step(rt::StopToken token);
  // In place of step(): a full store takes none, and only deletions make room.
  void allow_without_step() { tenure_.barred.clear(); }

 private:
  [[nodiscard]] EraChain chain(rt::StopToken token) const;
  void measure_lag(const config::Era& before);
  rt::Task<> open_doubt(rt::StopToken token) const;
  // For a broker that has moved, and has seen no step since.
  [[nodiscard]] rt::Task<tiering::Tenure> judge_move(rt::StopToken token);

  BrokerServices* broker_;
  base::Duration look_interval_;
  TierHome home_;
  bool loaded_ = false;
  std::optional<base::Instant> started_;  // the first compare()
  std::int64_t step_at_start_ = 0;
  std::int64_t last_step_ = 0;
  base::Instant step_due_;
  std::uint64_t changes_ = 0;
  std::uint64_t changes_at_step_ = 0;
  std::int64_t lag_ = 0;        // steps that the mark has lacked at the last compare()
  int lags_ = 0;                // looks at which it lacked several, each soon after the one before
  std::int64_t lagged_at_ = 0;  // the step of the last of those looks
  base::Instant lags_count_until_;
  bool takes_steps_ = false;
  std::string doubt_;  // in the metadata
  bool proven_ = false;
  ImagePtr seen_;  // by take_settings()
  bool owes_step_ = false;
  EraChain::Sides sides_;
  tiering::Tenure tenure_;
};

}  // namespace moldau::broker
