// Tier is tiered storage on one loop: the store, whether this broker may use it, the downloads, and
// the limits that its partitions share. One loop.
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
#include "tiering/original.h"
#include "tiering/pace.h"

namespace moldau::tiering {

// Of one loop.
struct Memory {
  std::size_t cache_bytes = 0;
  std::size_t segment_bytes = 0;  // of a full segment in the store
  std::size_t copies_at_once = 0;
};
[[nodiscard]] Memory memory_for(const config::Layers& layers, std::size_t loops);

struct Counters {
  std::uint64_t copied_bytes = 0;
  std::uint64_t copied_segments = 0;
  std::uint64_t deleted_objects = 0;
  std::map<objects::Error::Kind, std::uint64_t> failures;  // of visits
  base::Timestamp backed_up{0};  // loop 0: when this broker last found the backup whole and current
};

// A write begins only so long after the store has shown that nobody has taken it over.
inline constexpr base::Duration kEraLease = std::chrono::seconds(2);

inline constexpr const char* kHeldStore =
    "this cluster has started at another address, path or disk, and may be a copy, so it deletes "
    "no record in the store. If it is or replaces the original, run `moldau tier sync --take-over`";

// Follows the error of a full store. An object goes only after a commit has made it garbage.
inline constexpr const char* kFullStore =
    "; retention and trims cannot make room while the store takes no manifest, so raise its quota";

// Whether this cluster may change the store.
struct Tenure {
  std::optional<config::Era> era;
  std::string barred;       // why not, as a clause; empty when it may
  bool is_unread = false;   // the store has not yielded its mark
  bool is_parting = false;  // the store is ahead of the metadata, and a new era has not begun yet
  bool is_waiting = false;  // this broker has moved, and gives the owner time to show itself
  bool is_copy = false;     // the store belongs to another cluster
  bool is_held = false;     // it may belong to another: this one adds records, and gives up none

  friend bool operator==(const Tenure&, const Tenure&) = default;
};

// What keeps this broker from using the store, as clauses. Empty: nothing.
struct Trouble {
  std::string reading;
  std::string writing;      // not empty either, if `reading` is not
  bool judged = false;      // the broker has tried
  std::string marker = {};  // the key of the object by which it has
  Tenure tenure = {};

  friend bool operator==(const Trouble&, const Trouble&) = default;
};

class Tier {
 public:
  struct Parts {
    objects::Store* store = nullptr;  // null on a broker whose tier is off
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
  // These two only when the tier is on. Their writes and deletions fail while the tenure is barred.
  [[nodiscard]] objects::Store& store() const;
  [[nodiscard]] Archive archive(const base::TopicIdPartition& id, objects::Limit limit) const;

  // Empty once the store is known to be the cluster's and to keep its conditions.
  [[nodiscard]] const std::string& trouble() const { return trouble_.writing; }
  [[nodiscard]] const std::string& read_trouble() const { return trouble_.reading; }
  [[nodiscard]] const Tenure& tenure() const { return trouble_.tenure; }
  // Returns when the broker has judged the store for the first time, at the latest at the deadline.
  [[nodiscard]] rt::Task<> wait_judged(base::Instant deadline, rt::StopToken token);
  void update(config::TierSettings settings, Trouble trouble);
  // Since its start the broker has seen in the store whether its disks have gone back.
  [[nodiscard]] bool has_compared() const { return has_compared_; }
  // Null where nobody reads backups.
  [[nodiscard]] Original* original() const { return original_; }
  void set_original(Original* original) { original_ = original; }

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
  Original* original_ = nullptr;
  std::unique_ptr<objects::Store> gate_;
  rt::Signal judged_;
  rt::Semaphore visits_;
  rt::Semaphore copies_;
  Counters counters_;
  Downloads downloads_;
};

// One unit of a semaphore, which its holder has acquired.
class Turn {
 public:
  explicit Turn(rt::Semaphore& semaphore) : semaphore_(&semaphore) {}
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;
  ~Turn() { semaphore_->release(1); }

 private:
  rt::Semaphore* semaphore_;
};

}  // namespace moldau::tiering
