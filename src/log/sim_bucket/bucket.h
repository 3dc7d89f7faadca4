// Bucket is a simulated object store that all nodes of a world share, and that outlives their
// crashes. Its stores keep the promises of objects/store.h, and nothing beyond them.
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
  kFail,     // kUnavailable
  kRefuse,   // kRefused, as with wrong credentials
  kFull,     // kFull; reads and removals work
  kSlow,     // it succeeds after a large part of its timeout
  kStall,    // nothing happens until the timeout
  kLost,     // a write is applied, and ends with kUnknown
  kLate,     // a write ends with kUnknown, and is applied up to `late_max` later
  kAbsent,   // a range of an object that exists is kAbsent
  kGarbled,  // a range has one wrong bit
};

class Bucket {
 public:
  struct Stored {
    base::SharedBytes bytes;
    objects::Version version;
    base::Timestamp modified;
  };
  using Objects = std::map<std::string, Stored, std::less<>>;

  // The world outlives it, and does not run after its end.
  explicit Bucket(Simulation& world) : world_(&world), rng_(world.rng().next()) {}

  [[nodiscard]] std::unique_ptr<objects::Store> open(rt::Loop& loop);
  [[nodiscard]] Objects& objects() { return objects_; }
  [[nodiscard]] base::Rng& rng() { return rng_; }
  // Writes that are still to be applied late.
  [[nodiscard]] std::size_t late_writes() const { return late_writes_.size(); }
  // Before the clocks leap: no write may arrive later than `late_max` by those clocks.
  void apply_late_writes();

  // Asked once for each call. A fault that does not fit the call counts as kNone.
  std::function<BucketFault(const rt::Loop&, BucketCall, const std::string& key)> choose_fault;
  // After each change of an object.
  std::function<void(const std::string& key)> changed;
  base::Duration latency_max = std::chrono::milliseconds(15);  // of each direction
  base::Duration late_max = std::chrono::seconds(5);
  bool if_match_creates = false;  // as in MinIO
  std::size_t page_entries = objects::kPageEntriesMax;

 private:
  class Client;

  void apply_late_write(std::uint64_t number);

  Simulation* world_;
  base::Rng rng_;
  Objects objects_;
  std::map<std::uint64_t, std::function<void()>> late_writes_;  // by number
  std::uint64_t next_late_write_ = 0;
};

}  // namespace moldau::sim
