// ReplicaLedger is the memory of what the servers of a cluster held, and the rules between them: an
// epoch has one leader; what a replica holds below its high watermark is committed, and is the same
// on every replica, for ever; a leader commits only what all in-sync replicas have on their disks.
// It is told by ReplicaWatch. Outside the seam: no clock, no chance.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "base/ids.h"
#include "sim/scenario/ledger.h"

namespace moldau::sim {

// A batch as one replica has it.
struct HeldBatch {
  base::Offset base{0};
  base::Offset next{0};
  base::LeaderEpoch epoch{0};
  std::uint32_t crc = 0;  // 0 in a compacted log, whose batches each replica rewrites by itself

  friend bool operator==(const HeldBatch&, const HeldBatch&) = default;
};

class ReplicaLedger {
 public:
  ReplicaLedger(std::string name, Problems& problems)
      : name_(std::move(name)), problems_(&problems) {}

  // Somebody believes so. True when the newest epoch has got another leader by it.
  bool leads(base::BrokerId leader, base::LeaderEpoch epoch);
  // What a replica holds below its high watermark, in order. `dense`: nothing makes gaps in it.
  void holds(base::BrokerId replica, std::span<const HeldBatch> committed, bool dense);
  // The leader has committed up to `high_watermark`, and counts the replica as in sync.
  void in_sync(base::BrokerId replica, base::Offset durable_end, base::Offset high_watermark);

 private:
  struct Known {
    HeldBatch batch;
    base::BrokerId holder;
  };
  void problem(const std::string& text) { problems_->add(name_ + ": " + text); }

  std::string name_;
  Problems* problems_;
  std::map<base::LeaderEpoch, base::BrokerId> leaders_;
  std::map<base::Offset, Known> committed_;  // by base offset
};

}  // namespace moldau::sim
