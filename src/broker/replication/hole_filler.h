// HoleFiller gets the records of a log's holes (storage/holes.h) from other replicas. It asks them
// one at a time, and whether they lead, follow or have withdrawn does not matter: two replicas with
// different damage complete each other. The partition's loop; the caller uses the partition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "replication/hole_exchange.h"
#include "rt/task.h"
#include "storage/log.h"

namespace moldau::broker {

class Partition;
class ReplicaManager;

// What is fetched before a segment is written anew. One partition of a loop holds so much at a
// time.
inline constexpr std::size_t kPatchBytesMax = std::size_t{64} << 20;

struct FillOutcome {
  enum class Kind : std::uint8_t {
    kAsked,
    kNoResponse,   // the replica is down, or not ready
    kUnsupported,  // its broker runs Kafka or an older release
    kFailed,       // this log cannot take the records at present
  };
  Kind kind = Kind::kAsked;
  bool found = false;     // the replica has records that this one lacked
  bool leads = true;      // in each of its responses
  bool has_more = false;  // it may still have such records: it is longer, or they do not fit in
  std::optional<base::Offset> copy_from;  // to have all that it has, this log must be cut there
  base::Offset log_start{0};              // of the replica
};

class HoleFiller {
 public:
  enum class Mode : std::uint8_t {
    kLook,  // changes nothing, and ends with the first record
    kFill,
    kFromLeader,  // ends at FillOutcome::copy_from
  };

  HoleFiller(ReplicaManager& replicas, Partition& partition, base::BrokerId other, Mode mode);

  [[nodiscard]] rt::Task<FillOutcome> run(std::vector<storage::Hole> holes);

 private:
  [[nodiscard]] rt::Task<std::optional<HoleResponse>> ask(base::Offset from, base::Offset upto);
  [[nodiscard]] base::Offset agreed_upto(const HoleResponse& response) const;
  // Both are false when the run ends.
  [[nodiscard]] rt::Task<bool> ask_for(storage::Hole hole);
  [[nodiscard]] rt::Task<bool> write_patches();
  void cut_at(base::Offset offset);

  ReplicaManager* replicas_;
  Partition* partition_;
  storage::Log* log_;
  base::BrokerId other_;
  Mode mode_;
  FillOutcome outcome_;
  std::vector<storage::Patch> patches_;
  std::size_t patch_bytes_ = 0;
  base::Offset compacted_upto_{0};
  bool has_turn_ = false;
};

// One request. The error is kNoResponse or kUnsupported.
[[nodiscard]] rt::Task<std::expected<HoleResponse, FillOutcome::Kind>> ask_replica(
    ReplicaManager* replicas, base::BrokerId other, HoleRequest asked);
// The other side, on the partition's loop.
[[nodiscard]] rt::Task<HoleResponse> read_for_hole(ReplicaManager* replicas, HoleRequest request);

}  // namespace moldau::broker
