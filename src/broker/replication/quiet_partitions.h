// QuietPartitions watches, on one loop, the partitions of consumers' fetch sessions that have
// nothing new. A fetch does not look at these, so it costs what changed and not the size of its
// session. A partition that changes leaves the watch, and the session's next look takes it back.
// One loop.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "replication/fetch_session.h"
#include "replication/partition.h"
#include "rt/timed_event.h"

namespace moldau::broker {

// The quiet partitions of one session.
class QuietSlice {
 public:
  QuietSlice() = default;
  QuietSlice(const QuietSlice&) = delete;
  QuietSlice& operator=(const QuietSlice&) = delete;

  // Watches the partition at that place of the session. With null, the place counts as changed at
  // once.
  void watch(const SessionPlace& place, Partition* partition);
  [[nodiscard]] bool has_changed() const { return !changed_.empty(); }
  [[nodiscard]] std::vector<SessionPlace> take_changed();
  // Makes the next change set the event, unless stop_waiting() comes first.
  void wait_with(rt::TimedEvent& event) { waiting_ = &event; }
  void stop_waiting(const rt::TimedEvent& event) {
    if (waiting_ == &event) waiting_ = nullptr;
  }

 private:
  struct Watch final : FetchWatch {
    void woken() override;

    QuietSlice* slice = nullptr;
    const SessionPlace* place = nullptr;
    bool changed = false;
  };

  std::map<SessionPlace, Watch> watches_;
  std::vector<const SessionPlace*> changed_;
  rt::TimedEvent* waiting_ = nullptr;
};

class QuietPartitions {
 public:
  // Returns the session's slice, which is valid while the caller holds `lease`.
  [[nodiscard]] QuietSlice& slice_of(const QuietLease& lease);

 private:
  std::map<QuietLease::weak_type, QuietSlice, std::owner_less<>> slices_;
};

}  // namespace moldau::broker
