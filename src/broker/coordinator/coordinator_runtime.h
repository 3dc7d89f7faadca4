// CoordinatorRuntime drives the pure core of one partition of an internal topic: loads it when the
// partition is led here, appends what it decides, and tells it what is committed, what is lost,
// when its time has come and what the metadata says. It decides nothing and knows no request or
// response: a subclass owns the core, steps it for requests, and hands each append to submit().
// Appends of one turn of the loop share a batch of the log. A partition that is not led here costs
// this object only. Lives on the loop of its partition. Source: CoordinatorRuntime.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "coord/coordinator_core.h"
#include "coordinator/load_coordinator.h"
#include "record/compression.h"
#include "replication/partition.h"
#include "replication/replication_services.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "server/paced_log.h"
#include "wire/error_code.h"

namespace moldau::broker {

class ReplicaManager;

// What the coordinators of one kind share on one loop.
struct CoordinatorKind {
  // `state_name`: what they keep, for the log, such as "groups". `read_bytes`: of one read on load.
  CoordinatorKind(rt::Loop& loop, std::string_view state_name, record::Compression codec,
                  std::size_t read_bytes);

  std::string_view name;
  record::Compression compression;
  std::size_t load_bytes;
  rt::Semaphore loads;  // so many partitions are read at one time
  PacedLog notes;
};

class CoordinatorRuntime : public PartitionObserver, public RecordReplay {
 public:
  CoordinatorRuntime(CoordinatorKind& kind, ReplicaManager& replicas, Partition& partition);
  CoordinatorRuntime(const CoordinatorRuntime&) = delete;
  CoordinatorRuntime& operator=(const CoordinatorRuntime&) = delete;
  virtual ~CoordinatorRuntime();

  // Why a partition that is led here has no coordinator; empty when it has one.
  [[nodiscard]] const std::string& load_error() const { return load_error_; }

  // Both are called in the middle of the partition's step: they take note and act on the next turn.
  void partition_changed() final;
  void records_lost() final;
  void image_published(const ImagePtr& image);
  // Responds to everything that waits, and ends. Before the destructor.
  rt::Task<> stop();

 protected:
  // --- The subclass's part, in the order of a term. All but the first two only while active().
  // A new core takes what replay() and replay_marker() bring.
  virtual void begin_load() = 0;
  // The core that was loading is of no use.
  virtual void abandon_load() = 0;
  // All that was replayed is committed.
  virtual void activate() = 0;
  // After activate(), and whenever topics, settings, brokers or features have changed.
  virtual void image_changed(const ImagePtr& image) = 0;
  // The append is in the log, and its last record lies just before `end`. Those before it that
  // were not reported precede it without a gap.
  virtual void appended(std::uint64_t /*batch*/, base::Offset /*end*/) {}
  // The append and all before it; kLoadedBatch for what was loaded.
  virtual void committed(std::uint64_t batch) = 0;
  // The append is not in the log, nor will those be that were submitted after it.
  virtual void append_refused(std::uint64_t batch, wire::ErrorCode error) = 0;
  [[nodiscard]] virtual base::Instant wake_at() const = 0;
  virtual void tick() = 0;
  // Responds to everything that waits, and drops the core.
  virtual void resign() = 0;

  // --- For the subclass
  [[nodiscard]] bool active() const { return active_; }
  [[nodiscard]] bool loading() const { return loading_; }
  // Still loading: the whole log is replayed, and its end is not committed yet.
  [[nodiscard]] bool waits_for_followers() const;
  // Active, and the partition has not been told otherwise in this turn of the loop.
  [[nodiscard]] bool in_charge() const { return active_ && leads(); }
  // kNone when the core may be asked.
  [[nodiscard]] wire::ErrorCode refusal_error() const;
  [[nodiscard]] coord::Moment moment() const;
  [[nodiscard]] rt::Loop& loop() const;
  [[nodiscard]] ReplicaManager& replicas() const { return *replicas_; }
  [[nodiscard]] Partition& partition() const { return *partition_; }
  // After every step of the core, which may also have moved wake_at().
  void submit(std::optional<coord::Append> append);
  // From tick(): deletes the records below a committed offset.
  void prune_to(base::Offset offset) { prune_to_ = offset; }

 private:
  struct InFlight {
    std::uint64_t batch = 0;
    base::Offset end;
  };
  using Written = std::expected<base::Offset, wire::ErrorCode>;

  [[nodiscard]] bool leads() const;
  rt::Task<> run();
  rt::Task<> load();
  rt::Task<> wait_until_committed(base::Offset end);
  rt::Task<> lead();
  rt::Task<> write();
  rt::Task<> prune(base::Offset to);
  void write_batch();
  [[nodiscard]] Written write_marker_batch(const coord::TxnMarker& marker);
  // `count`: how many appends went into the batch.
  [[nodiscard]] Written write_record_batch(std::size_t& count);
  void refuse_unwritten(wire::ErrorCode error);
  void settle();
  void undo_lost();
  void end_term();

  CoordinatorKind* kind_;
  ReplicaManager* replicas_;
  Partition* partition_;
  std::string load_error_;
  bool active_ = false;
  bool loading_ = false;
  bool running_ = false;
  bool lost_lead_ = false;                 // since run() looked
  std::optional<base::Offset> lost_from_;  // what the log has lost, until settled
  std::optional<base::Offset> prune_to_;
  std::deque<coord::Append> unwritten_;
  std::deque<InFlight> in_flight_;
  rt::Signal pause_{loop()};  // of run()
  bool awaits_commit_ = false;
  base::Instant pause_until_ = base::kNever;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
