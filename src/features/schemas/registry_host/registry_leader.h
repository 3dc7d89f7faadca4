// RegistryLeader runs the schema registry on the broker that leads _schemas. Its state comes only
// from replaying the committed log, so it is the same whether this broker, a cluster link or an
// older release wrote the records. Changes run one at a time: each is decided on the fully replayed
// log, appended in the same leader epoch, and acknowledged once it is replayed. Heavy calls, which
// parse schemas, read the state on a worker thread, and a replay waits for them. The partition owns
// the RegistryLeader, which lives on the partition's loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>

#include "base/pool_reserve.h"
#include "coordinator/load_coordinator.h"
#include "registry/state.h"
#include "registry_host/id_witness.h"
#include "registry_host/registry_reply.h"
#include "replication/partition_feature.h"
#include "rt/published.h"
#include "rt/sync.h"
#include "rt/turns.h"

namespace moldau::broker {

// At most this many calls parse schemas at once, because other work needs the worker threads too.
inline constexpr std::size_t kHeavyCallsMax = 2;

// The state that the registry's leader shares with its node: the file of the highest schema id, and
// figures for metrics and health checks. It may be used on any loop.
struct RegistryStatus {
  RegistryStatus(std::size_t limit, rt::Loop& loop0, const std::string& directory)
      : bytes_max(limit), witness(loop0, directory) {}

  const std::size_t bytes_max;
  IdWitness witness;
  std::atomic<bool> loaded = false;  // The sizes below are valid only while this is true.
  std::atomic<std::size_t> subjects = 0;
  std::atomic<std::size_t> versions = 0;
  std::atomic<std::size_t> bytes = 0;
  std::atomic<std::size_t> passed_over = 0;
  std::atomic<std::uint64_t> skips = 0;
  rt::Published<std::string> problem{nullptr};
};

class RegistryLeader final : public PartitionObserver, private RecordReplay {
 public:
  RegistryLeader(ReplicaManager& replicas, Partition& partition,
                 std::shared_ptr<RegistryStatus> status);

  // Serves one registry call. The caller must hold a Partition::Use.
  rt::Task<RegistryReply> serve(ApiContext* shard, const RegistryQuestion* question);

  void setup_changed() override;
  void role_changed() override;
  void partition_changed() override { changed_.notify_all(); }
  void records_lost() override { begin_term(); }

 private:
  // A request in progress, with the value that term_ had when it arrived.
  struct Visit {
    ApiContext* shard = nullptr;
    const RegistryQuestion* question = nullptr;
    std::uint64_t term = 0;
    base::Instant deadline;
  };

  std::expected<void, std::string> replay(const coord::LoadedRecord& loaded) override;
  void replay_marker(base::ProducerId /*producer_id*/, bool /*commit*/) override {}
  [[nodiscard]] bool skips_keyless() const override { return true; }

  // --- registry_leader.cc: the log
  [[nodiscard]] bool leads() const;
  [[nodiscard]] bool lasts(std::uint64_t term) const { return term == term_ && leads(); }
  void begin_term();
  void start();
  rt::Task<> run(std::unique_ptr<Partition::Use> use);
  rt::Task<std::expected<void, std::string>> follow(std::uint64_t term);
  rt::Task<> consult_witness();
  rt::Task<> tell_witness(IdsSeen seen);
  rt::Task<> note_replayed_ids();
  void report();
  // These return a sentence, or an empty string if it does not apply: why _schemas is configured
  // wrongly, and why the registry is read-only.
  [[nodiscard]] std::string misfit() const;
  [[nodiscard]] std::string read_only() const;
  [[nodiscard]] std::string promotion() const;
  [[nodiscard]] std::string_view reason_to_skip() const;
  [[nodiscard]] bool may_be_behind_store() const;
  [[nodiscard]] bool ids_need_record() const;
  void record_ids();
  [[nodiscard]] std::expected<base::Offset, wire::ErrorCode> append(
      const std::vector<registry::Record>& records);

  // --- registry_calls.cc: requests
  rt::Task<RegistryReply> read(Visit visit);
  rt::Task<bool> wait_for_replay(Visit visit, base::Offset end);
  // Returns an error message, or an empty string while the ISR is large enough for a commit.
  [[nodiscard]] std::string lack_of_replicas() const;
  [[nodiscard]] RegistryReply not_ready(const Visit& visit) const;
  rt::Task<registry::Outcome> decide(Visit visit);
  rt::Task<RegistryReply> confirmed(Visit visit, RegistryReply reply);
  rt::Task<RegistryReply> change(Visit visit);
  [[nodiscard]] RegistryReply append_refused(wire::ErrorCode error) const;

  ReplicaManager* replicas_;
  Partition* partition_;
  std::shared_ptr<RegistryStatus> status_;
  // Counts the events, such as leader changes, after which the log is replayed from its start.
  std::uint64_t term_ = 0;
  std::int64_t link_step_ = 0;
  bool running_ = false;
  std::shared_ptr<registry::State> state_;
  // Computed hashes, which are added to state_ when no call is reading it.
  std::vector<registry::TextHash> learned_;
  // The offset up to which the log is replayed; kNoOffset until the first replay in term_ has
  // ended.
  base::Offset replayed_ = base::kNoOffset;
  std::string load_error_;
  bool elected_uncleanly_ = false;  // An unclean election is not yet recorded in the IdWitness.
  // The content of the IdWitness. Its `risk` is cleared when the highest replayed id has reached
  // skipped_to_.
  IdsSeen seen_;
  std::int32_t skipped_to_ = 0;
  bool change_waits_ = false;  // A change was requested while may_be_behind_store() was true.
  rt::Signal changed_;
  rt::Signal progress_;
  rt::Semaphore readers_;
  rt::Turns heavy_turns_;  // A heavy call takes this before it acquires readers_.
  rt::Turns changing_;
  base::PoolReserve reserve_;  // Limits each user's share of the bytes that are stored.
};

// Creates the feature that attaches a RegistryLeader to the partition of _schemas.
[[nodiscard]] std::unique_ptr<PartitionFeature> make_registry_leaders(
    ReplicaManager& replicas, std::shared_ptr<RegistryStatus> status);

}  // namespace moldau::broker
