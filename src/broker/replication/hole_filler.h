// HoleFiller gets the records of a log's holes, the ranges of offsets that damage has taken
// (storage/holes.h), from one other replica. Whether that replica leads, follows or is under repair
// itself does not matter: two replicas with different damage complete each other. Used on the
// partition's loop; the caller holds a Partition::Use.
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

// The number of bytes of lost records that are fetched before a segment is rewritten with them.
// Only one partition of a loop holds that much memory at a time.
inline constexpr std::size_t kPatchBytesMax = std::size_t{64} << 20;

struct FillOutcome {
  enum class Kind : std::uint8_t {
    kAsked,        // The other replica has responded.
    kNoResponse,   // The other replica is down, or not ready.
    kUnsupported,  // Its broker runs Kafka.
    kFailed,       // This log cannot take the records at present.
  };
  Kind kind = Kind::kAsked;
  bool found = false;  // The other replica has records that this one lacked.
  bool leads = true;   // The other replica was the leader in each of its responses.
  // The other replica may have more records that this one lacks: its log is longer, or some of its
  // batches could not be inserted into this log.
  bool has_more = false;
  // The offset to which this log must be truncated in order to get all that the other replica has.
  std::optional<base::Offset> copy_from;
  base::Offset log_start{0};  // The other replica's log start offset.
};

class HoleFiller {
 public:
  enum class Mode : std::uint8_t {
    kLook,        // Changes nothing, and ends when it finds the first record.
    kFill,        // Writes what it finds into the log.
    kFromLeader,  // Like kFill, but ends as soon as it sets FillOutcome::copy_from.
  };

  HoleFiller(ReplicaManager& replicas, Partition& partition, base::BrokerId other, Mode mode);

  [[nodiscard]] rt::Task<FillOutcome> run(std::vector<storage::Hole> holes);

 private:
  [[nodiscard]] rt::Task<std::optional<HoleResponse>> ask(base::Offset from, base::Offset upto);
  // Returns the offset up to which the leader epochs prove that both logs agree.
  [[nodiscard]] base::Offset agreed_upto(const HoleResponse& response) const;
  // ask_for() fetches the records of one hole, and write_patches() writes the fetched records into
  // the log. Both return false if run() must not go on to further holes.
  [[nodiscard]] rt::Task<bool> ask_for(storage::Hole hole);
  [[nodiscard]] rt::Task<bool> write_patches();
  // Lowers FillOutcome::copy_from to the offset.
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
  // True while this filler holds ReplicaManager::filling_turn(), which lets only one filler of a
  // loop buffer many records.
  bool has_turn_ = false;
};

// Sends one request for lost records to another broker. The error is kNoResponse or kUnsupported.
[[nodiscard]] rt::Task<std::expected<HoleResponse, FillOutcome::Kind>> ask_replica(
    ReplicaManager* replicas, base::BrokerId other, HoleRequest asked);
// Serves a request of ask_replica(). Call it on the partition's loop.
[[nodiscard]] rt::Task<HoleResponse> read_for_hole(ReplicaManager* replicas, HoleRequest request);

}  // namespace moldau::broker
