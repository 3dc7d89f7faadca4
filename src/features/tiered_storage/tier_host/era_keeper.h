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

// The longest interval at which a broker reads the owner record, the object that identifies the
// cluster that may change the store.
inline constexpr base::Duration kEraLookTime = std::chrono::seconds(5);

class EraKeeper {
 public:
  EraKeeper(BrokerServices& broker, base::Duration look_interval);

  [[nodiscard]] const tiering::StoreOwnership& ownership() const { return ownership_; }
  // Returns true if the cluster's config::Era, or the suspicion that the cluster runs on copied
  // disks (metadata::doubt_of()), has changed in the metadata since the last compare().
  [[nodiscard]] bool is_outdated() const;
  // Compares the new metadata image with the previous one; call it after each image. Returns true
  // if step() is due at once, mainly because the retention of topics has changed. The step lets the
  // store expose a copy of the disks that still has the former settings.
  [[nodiscard]] bool take_settings();

  // Records how often this broker has changed the store. After a change, step() writes a new step
  // to the owner record, at most once in `look_interval`, so that disks from before the change are
  // recognized as outdated. An idle cluster takes no steps.
  void take_changes(std::uint64_t count) { changes_ = count; }
  // Returns true if the owner record in this broker's store repeatedly lacks the steps (updates of
  // the cluster's config::Era) that other brokers have written. That means that they use another
  // store.
  [[nodiscard]] bool sees_other_store() const;
  // Notifies the controller if this broker's disk, path or address has changed, which means that
  // the cluster may run on copied disks. Each check of the store begins with this call, also while
  // the store is unreachable.
  rt::Task<> report_move(rt::StopToken token);
  // Compares the config::Era in the metadata with the one in the store's owner record, and updates
  // ownership(), without taking a step. Returns true if this cluster may be the store's owner, in
  // which case the caller calls step() next.
  [[nodiscard]] rt::Task<bool> compare(rt::StopToken token);
  // Begins a new config::Era in which this cluster counts as a copy of another, and may only read
  // the store. Returns false if that fails. Call it only while StoreOwnership::is_parting is set,
  // that is, while the store is ahead of the metadata.
  [[nodiscard]] rt::Task<bool> part(rt::StopToken token);
  // Takes a step if one is due: raises the counter of the cluster's config::Era in the metadata and
  // in the store, which proves that this broker may change the store.
  rt::Task<> step(rt::StopToken token);
  // Lets this broker change the store without the proof that step() gives. It is for a full store,
  // which accepts no write of the owner record, and in which only deletions make room.
  void allow_without_step() { ownership_.barred.clear(); }

 private:
  [[nodiscard]] EraChain chain(rt::StopToken token) const;
  void count_wait();
  void measure_lag(const config::Era& before);
  rt::Task<> open_doubt(rt::StopToken token) const;
  // Decides whether this broker may change the store when its disk, path or address has changed,
  // and the cluster has taken no step since the broker's start.
  [[nodiscard]] rt::Task<tiering::StoreOwnership> judge_move(rt::StopToken token);

  BrokerServices* broker_;
  base::Duration look_interval_;
  BrokerLocation location_;
  bool loaded_ = false;
  bool started_ = false;  // compare() was called
  // How long the store has responded since this broker's start. Only in that time can another
  // cluster that owns it have shown itself.
  base::Duration waited_{0};
  // When this check of the store, and the one before, have read the owner record, if they have.
  std::optional<base::Instant> read_at_;
  std::optional<base::Instant> read_before_;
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
  // Whether the cluster was suspected of running on copied disks (metadata::doubt_of()) at the last
  // compare().
  std::string doubt_;
  bool proven_ = false;
  // The image that take_settings() saw last.
  ImagePtr seen_;
  bool owes_step_ = false;
  EraChain::Sides sides_;
  tiering::StoreOwnership ownership_;
};

}  // namespace moldau::broker
