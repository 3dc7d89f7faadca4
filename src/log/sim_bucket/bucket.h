// Bucket is a simulated object store that all nodes of a simulation run share, and that survives
// their crashes. Its stores keep the promises of objects/store.h, and nothing beyond them.
//
//   sim::Bucket bucket(world);
//   broker.object_stores().replace([&](rt::Loop& loop) { return bucket.open(loop); });
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/rng.h"
#include "objects/store.h"
#include "rt/loop.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

enum class BucketCall : std::uint8_t { kPut, kPutIf, kCopy, kRemove, kGet, kGetRange, kList };

enum class BucketFault : std::uint8_t {
  kNone,
  // The call fails with kUnavailable.
  kFail,
  // The call fails with kRefused, as with wrong credentials.
  kRefuse,
  // A put or a copy fails with kFull. Reads and removals work.
  kFull,
  // The call succeeds after up to a quarter of its timeout.
  kSlow,
  // Nothing happens until the call times out.
  kStall,
  // A write is applied, but ends with kUnknown.
  kLost,
  // A write ends with kUnknown, and is applied up to `late_max` later.
  kLate,
  // A range read of an existing object fails with kAbsent.
  kAbsent,
  // A range read returns one wrong bit.
  kGarbled,
};

class Bucket {
 public:
  struct Stored {
    base::SharedBytes bytes;
    objects::Version version;
    base::Timestamp modified;
  };
  using Objects = std::map<std::string, Stored, std::less<>>;

  // The simulation must outlive the bucket, and must not run after the bucket is destroyed.
  explicit Bucket(Simulation& world) : world_(&world), rng_(world.rng().next()) {}

  [[nodiscard]] std::unique_ptr<objects::Store> open(rt::Loop& loop);
  [[nodiscard]] Objects& objects() { return objects_; }
  [[nodiscard]] base::Rng& rng() { return rng_; }
  // Returns the number of writes that are still to be applied late.
  [[nodiscard]] std::size_t late_writes() const { return late_writes_.size(); }
  // Applies all late writes now. Call it before the clocks jump, since no write may arrive later
  // than `late_max` by those clocks.
  void apply_late_writes();

  // Chooses the fault of a call, once for each call. A fault that does not fit the call counts as
  // kNone.
  std::function<BucketFault(const rt::Loop&, BucketCall, const std::string& key)> choose_fault;
  // Called after each change of an object.
  std::function<void(const std::string& key)> changed;
  // The longest delay of a request, and of a response.
  base::Duration latency_max = std::chrono::milliseconds(15);
  base::Duration late_max = std::chrono::seconds(5);
  // If true, a write that expects a version creates an absent object, as in MinIO.
  bool if_match_creates = false;
  std::size_t page_entries = objects::kPageEntriesMax;

 private:
  class Client;

  void apply_late_write(std::uint64_t number);

  Simulation* world_;
  base::Rng rng_;
  Objects objects_;
  // The writes that are still to be applied, by their sequence number.
  std::map<std::uint64_t, std::function<void()>> late_writes_;
  std::uint64_t next_late_write_ = 0;
};

}  // namespace moldau::sim
