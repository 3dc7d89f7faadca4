// Tier holds what the tiered partitions of one loop share: the object store, whether this broker
// may use it, the download cache, and the limits. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "config/era.h"
#include "config/tier_settings.h"
#include "objects/store.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "tiering/archive.h"
#include "tiering/downloads.h"
#include "tiering/pace.h"

namespace moldau::tiering {

// The memory limits of tiered storage on one loop.
struct Memory {
  std::size_t cache_bytes = 0;
  // The size of a full segment in the store.
  std::size_t segment_bytes = 0;
  std::size_t copies_at_once = 0;
};
[[nodiscard]] Memory memory_for(const config::Layers& layers, std::size_t loops);

struct Counters {
  std::uint64_t copied_bytes = 0;
  std::uint64_t copied_segments = 0;
  std::uint64_t deleted_objects = 0;
  // The number of failed copy cycles, by the kind of error.
  std::map<objects::Error::Kind, std::uint64_t> failures;
  // When this broker last found the store's backup of the cluster metadata complete and current.
  // Set on loop 0 only.
  base::Timestamp backed_up{0};
};

// How long a check of the store's ownership is valid. A write may begin only within this time after
// a read of the owner record (the object that names the store's owner) has shown that no other
// cluster has taken the store over.
inline constexpr base::Duration kEraLease = std::chrono::seconds(2);

inline constexpr const char* kHeldStore =
    "this cluster has started at another address, path or disk, and may be a copy, so it deletes "
    "no record in the store. If it is or replaces the original, run `moldau tier sync --take-over`";

// This text is appended to the error of a full store. Deleting records frees no space then, because
// an object is deleted only after a new manifest has been written that lists it as garbage.
inline constexpr const char* kFullStore =
    "; retention and trims cannot make room while the store takes no manifest, so raise its quota";

// Says whether this cluster owns the object store, and so may change it. A cluster on a copy of
// another's disks does not (docs/internals/eras.md).
struct StoreOwnership {
  std::optional<config::Era> era;
  // A clause that says why this broker may not change the store. Empty if it may.
  std::string barred;
  // True if the owner record, the object that names the store's owner, could not be read.
  bool is_unread = false;
  // True if the store's owner record is newer than this broker's metadata, which suggests copied or
  // restored disks, and the cluster has not yet recorded in its metadata that it runs on such
  // disks.
  bool is_parting = false;
  // True while this broker waits to see whether a running cluster owns the store. It does so after
  // a change of its disk, path or address, and after an unclean stop.
  bool is_waiting = false;
  // True if the store belongs to another cluster.
  bool is_copy = false;
  // True if deletions are on hold, because the store may belong to another cluster. This cluster
  // then adds records, but deletes none.
  bool is_held = false;

  friend bool operator==(const StoreOwnership&, const StoreOwnership&) = default;
};

// Says what keeps this broker from reading and writing the store. Each reason is a clause, and is
// empty if there is no obstacle.
struct Trouble {
  std::string reading;
  // Why the store cannot be written. It is never empty while `reading` is set.
  std::string writing;
  // True once the broker has checked the store, with whatever result.
  bool judged = false;
  // The key of the store's id object, by which the broker has checked the store.
  std::string marker = {};
  StoreOwnership ownership = {};

  friend bool operator==(const Trouble&, const Trouble&) = default;
};

// Older disks may lack records and no step (docs/internals/eras.md). If one of their logs took a
// commit marker from the store, the other partitions could lack the rest of that transaction.
class OtherDisks {
 public:
  virtual ~OtherDisks() = default;
  // For a log whose disk has gone back. It succeeds if other disks of the cluster may be current.
  // Otherwise the cluster begins an era as a copy. Any loop.
  virtual rt::Task<Result<void>> may_be_current(rt::Loop* loop) = 0;
};

class Tier {
 public:
  struct Parts {
    // Null on a broker that has tiered storage off.
    objects::Store* store = nullptr;
    std::string cluster_id;
    config::TierSettings settings;
    Memory memory;
    Pace* copy_pace = nullptr;
    Pace* fetch_pace = nullptr;
  };
  Tier(rt::Loop& loop, Parts parts);

  [[nodiscard]] rt::Loop& loop() const { return *loop_; }
  [[nodiscard]] const config::TierSettings& settings() const { return parts_.settings; }
  [[nodiscard]] const std::string& cluster_id() const { return parts_.cluster_id; }
  [[nodiscard]] const Memory& memory() const { return parts_.memory; }
  // Call store() and archive() only when tiered storage is on. Their writes and deletions fail
  // while StoreOwnership::barred is set.
  [[nodiscard]] objects::Store& store() const;
  [[nodiscard]] Archive archive(const base::TopicIdPartition& id, objects::Limit limit) const;

  // Returns why the store cannot be written. The text is empty once the store is known to be the
  // cluster's and to honour conditional writes.
  [[nodiscard]] const std::string& trouble() const { return trouble_.writing; }
  [[nodiscard]] const std::string& read_trouble() const { return trouble_.reading; }
  [[nodiscard]] const StoreOwnership& ownership() const { return trouble_.ownership; }
  // Returns when the broker has checked the store for the first time, or at the deadline.
  [[nodiscard]] rt::Task<> wait_judged(base::Instant deadline, rt::StopToken token);
  void update(config::TierSettings settings, Trouble trouble);
  // Returns true if, since its start, the broker has learned from the store whether its disks were
  // rolled back.
  [[nodiscard]] bool has_compared() const { return has_compared_; }
  // Null in a test that has no broker.
  [[nodiscard]] OtherDisks* other_disks() const { return other_disks_; }
  void set_other_disks(OtherDisks* disks) { other_disks_ = disks; }

  [[nodiscard]] Downloads& downloads() { return downloads_; }
  [[nodiscard]] Pace& copy_pace() const { return *parts_.copy_pace; }
  [[nodiscard]] rt::Semaphore& visits() { return visits_; }
  [[nodiscard]] rt::Semaphore& copies() { return copies_; }
  [[nodiscard]] Counters& counters() { return counters_; }

 private:
  rt::Loop* loop_;
  Parts parts_;
  Trouble trouble_;
  bool has_compared_ = false;
  OtherDisks* other_disks_ = nullptr;
  std::unique_ptr<objects::Store> gate_;
  rt::Signal judged_;
  rt::Semaphore visits_;
  rt::Semaphore copies_;
  Counters counters_;
  Downloads downloads_;
};

// Releases one unit of a semaphore when it is destroyed. The caller must have acquired that unit.
class SemaphorePermit {
 public:
  explicit SemaphorePermit(rt::Semaphore& semaphore) : semaphore_(&semaphore) {}
  SemaphorePermit(const SemaphorePermit&) = delete;
  SemaphorePermit& operator=(const SemaphorePermit&) = delete;
  ~SemaphorePermit() { semaphore_->release(1); }

 private:
  rt::Semaphore* semaphore_;
};

}  // namespace moldau::tiering
