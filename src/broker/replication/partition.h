// Partition is a replica that this broker holds: the pure replica core and the log, driven together
// on the loop that owns it. It validates and appends batches, serves reads, and carries out what
// the core decides: responses, log calls and AlterPartition requests. Its members as_leader(),
// as_follower(), recovery() and transactions() do the other jobs, and own the state for them.
// Appends of one partition happen in the order of their calls, also when one has to wait. Lives
// until the host removes it, which first stops it: whatever waits gets a response.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "config/topic_config.h"
#include "logstate/verifications.h"
#include "metadata/image.h"
#include "record/compression.h"
#include "record/validate.h"
#include "replica/partition_state.h"
#include "replica/replica.h"
#include "replication/partition_feature.h"
#include "replication/partition_follower.h"
#include "replication/partition_leader.h"
#include "replication/partition_part.h"
#include "replication/partition_transactions.h"
#include "replication/remote_log.h"
#include "replication/replica_recovery.h"
#include "rt/sync.h"
#include "rt/timed_event.h"
#include "server/allowance.h"
#include "server/request_stats.h"
#include "storage/log_store.h"
#include "wire/error_code.h"
#include "wire/fetch_response.h"

namespace moldau::broker {

class BatchCheck;
class Partition;
class RecordRules;

// Produce requests on this loop that are answered together: the event is set when none is parked.
struct ProduceWait {
  explicit ProduceWait(rt::Loop& loop) : done(loop) {}
  rt::Event done;
  std::size_t parked = 0;
};

struct ProduceOutcome {
  wire::ErrorCode error = wire::ErrorCode::kNone;
  std::string message;
  std::vector<record::RecordError> record_errors;
  base::Offset base_offset{-1};
  base::Timestamp log_append_time{-1};
  base::Offset log_start_offset{-1};
  base::BrokerId leader{-1};  // with kNotLeaderOrFollower: where to go instead (KIP-951)
  base::LeaderEpoch leader_epoch{-1};
  bool by_transaction_check = false;  // the error is that check's, and no append was tried
};

enum class SequenceVerdict : std::uint8_t;

struct ProduceTerms {
  std::int16_t acks = -1;
  base::Instant deadline = base::kNever;
  bool zstd_allowed = true;
  // The wall clock when the tickets were taken: append times follow the order of the tickets,
  // however long a batch is validated.
  base::Timestamp arrived{0};
  base::PoolOwner owner{};                   // of the state of a new producer
  std::uint64_t guard = logstate::kNoGuard;  // for a batch that opens a transaction
};

// Of a batch that a coordinator appends.
struct OwnTerms {
  std::uint64_t guard = logstate::kNoGuard;  // for a batch that opens a transaction
  std::int16_t transaction_version = 0;      // for a marker
};

using Validation = std::expected<record::Validated, record::Refusal>;

// The records of one partition, or what became of them when they were validated ahead of their
// turn. The job fills `ahead` in; produce() waits for it.
struct ValidationAhead {
  explicit ValidationAhead(rt::Loop& loop) : done(loop) {}
  rt::Event done;
  std::optional<Validation> result;  // stays empty when only its turn can decide
  Allowance::Charge growth;          // of the result, beyond what its request is charged
};
struct ProduceInput {
  base::SharedBytes records;
  ValidationAhead* ahead = nullptr;
};

// A produce that is parked in the replica core; its address is the core's token.
struct ParkedProduce {
  ProduceWait* wait = nullptr;
  ProduceOutcome* outcome = nullptr;
};

// A fetch that waits for more records. In the partition's list until it is woken or leaves.
class FetchWatch {
 public:
  explicit FetchWatch(rt::TimedEvent& event) : event_(&event) {}
  FetchWatch(const FetchWatch&) = delete;
  FetchWatch& operator=(const FetchWatch&) = delete;
  virtual ~FetchWatch() { leave(); }
  void leave();

 protected:
  FetchWatch() = default;

 private:
  friend class Partition;
  // Called in the middle of the partition's step, after the watch has left.
  virtual void woken() { event_->set(); }

  rt::TimedEvent* event_ = nullptr;
  Partition* partition_ = nullptr;
  FetchWatch* before_ = nullptr;
  FetchWatch* after_ = nullptr;
};

struct Truncation {
  base::Offset end;
  bool everything = false;                    // the log starts anew at `end`
  std::shared_ptr<const storage::Seed> seed;  // with that, behind what the store has
  bool for_damage = false;                    // of this replica, which had the offsets
};

struct ReadTerms {
  replica::FetchPosition position;
  std::size_t bytes_max = 0;
  bool at_least_one_batch = false;
  std::size_t first_bytes_max = SIZE_MAX;  // as in storage::ReadRequest
  bool waits_for_tier = true;              // likewise
};

struct ReadOutcome {
  wire::ErrorCode error = wire::ErrorCode::kNone;
  replica::FetchDecision decision;
  base::ByteChain records;
  base::Offset next_offset{-1};  // where to go on; below decision.upto: the limits hold more back
  std::optional<std::vector<logstate::AbortedTxn>> aborted;  // for read_committed
  base::BrokerId leader{-1};
  base::LeaderEpoch leader_epoch{-1};
  std::size_t withheld_bytes = 0;
  bool awaits_tier = false;  // a download is under way, whose end wakes the partition's watches
};

// An error in place of a partition's data.
void set_error(wire::FetchResponse::PartitionData& data, wire::ErrorCode error);
// Adds what was read to the partition's part of a Fetch response.
void fill_partition_data(wire::FetchResponse::PartitionData& data, ReadOutcome& outcome);

class ReplicaManager;

class Partition final : public storage::LogListener, private RemoteLog::Owner {
 public:
  Partition(ReplicaManager& replicas, base::TopicIdPartition id, base::TopicName topic,
            std::shared_ptr<const config::ProtectedConfig> config);
  ~Partition() override;

  [[nodiscard]] const base::TopicIdPartition& id() const { return id_; }
  [[nodiscard]] const base::TopicName& topic() const { return topic_; }
  // Null until the log is open (recovery is going on), and after it failed to open.
  [[nodiscard]] storage::Log* log() const { return log_; }
  [[nodiscard]] bool is_leader() const { return replica_ && replica_->is_leader(); }
  [[nodiscard]] const replica::Replica* replica() const { return replica_ ? &*replica_ : nullptr; }
  [[nodiscard]] const config::TopicConfig& config() const { return *config_; }
  [[nodiscard]] storage::LogOptions log_options() const;

  // The log is open; from now on the partition serves.
  void opened(storage::Log& log);
  // The log cannot be opened: requests get kKafkaStorageError, unless opened() follows all the
  // same.
  void failed_to_open(std::string why);
  // Why it does not serve; empty while it does, or is being opened.
  [[nodiscard]] std::string_view failure() const {
    return failure_ == nullptr ? std::string_view() : *failure_;
  }
  // Lets go of the log, which is about to be removed or closed. Stopped partitions only.
  void detach();
  // Requests that came while the log was being opened go on.
  void opening_done();
  rt::Task<> wait_open();
  [[nodiscard]] bool opening() const { return state_.opening(); }
  // The log is open, and the partition has neither stopped nor failed.
  [[nodiscard]] bool live() const { return state_.live(); }
  // What the metadata says of it; before opened() without effect (the host says it again).
  void set_registration(const metadata::Partition& registration);
  void set_config(std::shared_ptr<const config::ProtectedConfig> config);
  // Answers everything that waits with `error`, wakes all readers; the partition is then about to
  // go.
  void stop(wire::ErrorCode error);

  // While a task uses the partition across an await it keeps it busy; whoever removes the partition
  // awaits idle() before it lets go.
  class Use {
   public:
    explicit Use(Partition& partition) : partition_(&partition) { ++partition.users_; }
    Use(const Use&) = delete;
    Use& operator=(const Use&) = delete;
    ~Use() {
      if (--partition_->users_ == 0) partition_->unused_.notify_all();
    }

   private:
    Partition* partition_;
  };
  rt::Task<> idle();

  // A place in the order of appends. A request takes one for each of its partitions before it waits
  // for anything, so that two requests of one producer cannot overtake each other anywhere. Each
  // ticket must be used by one produce().
  [[nodiscard]] std::uint64_t take_append_ticket() { return next_ticket_++; }
  // Whether checking these records is more than a loop should do at a stretch.
  [[nodiscard]] bool validates_off_loop(const base::SharedBytes& records) const;
  // The checks that need no log. May begin before the ticket's turn has come.
  rt::Task<> validate_ahead(base::SharedBytes records, ProduceTerms terms, ValidationAhead* ahead);
  // Appends when its turn has come. The outcome is final when it has an error or acks is 0; else
  // `parked` is parked and released by the core, into `wait`.
  rt::Task<> produce(std::uint64_t ticket, ProduceInput input, ProduceTerms terms,
                     ParkedProduce& parked);
  // The same at once. False, with nothing done, when it takes a produce(): something has to be
  // waited for.
  [[nodiscard]] bool try_produce(std::uint64_t ticket, const base::SharedBytes& records,
                                 const ProduceTerms& terms, ParkedProduce& parked);

  // Appends what this broker itself has decided, at once: all of it is committed when the high
  // watermark has reached the offset that comes back. Only when the log is prepared and has room.
  [[nodiscard]] std::expected<base::Offset, wire::ErrorCode> append_own(record::StoredBatch batch,
                                                                        const OwnTerms& terms = {});
  // As produce() with acks=all. The marker gets this broker's time.
  rt::Task<> write_marker(record::EndTxnMarker marker, std::int16_t transaction_version,
                          base::Instant deadline, ParkedProduce* parked);

  [[nodiscard]] auto& as_leader(this auto& self) { return self.leader_; }
  [[nodiscard]] auto& as_follower(this auto& self) { return self.follower_; }
  [[nodiscard]] auto& recovery(this auto& self) { return self.recovery_; }
  [[nodiscard]] PartitionTransactions& transactions() { return transactions_; }
  class Copies;  // partition_copies.h
  // Counts the times that it went on without appends for which its disk had no space.
  [[nodiscard]] std::uint32_t tails_lost() const { return tails_lost_; }

  // Null unless the topic is tiered, and the log is open.
  [[nodiscard]] RemoteLog* remote_log() const {
    return remote_ != nullptr && remote_->is_tiered() ? remote_ : nullptr;
  }
  // Changes with the end of each download that a read has asked for.
  [[nodiscard]] std::uint32_t downloads_ended() const { return downloads_ended_; }

  // --- For a PartitionFeature, or a coordinator
  // The partition owns the observer from now on.
  void attach(std::unique_ptr<PartitionObserver> observer) {
    observers_.push_back({.observer = observer.get(), .owned = std::move(observer)});
  }
  // This one has another owner, who removes it before the partition goes. It is told first.
  void add_observer(PartitionObserver& observer) {
    observers_.insert(observers_.begin(), {.observer = &observer, .owned = nullptr});
  }
  void remove_observer(const PartitionObserver& observer) {
    std::erase_if(observers_, [&](const Observing& each) { return each.observer == &observer; });
  }
  // Null when no observer of that class is attached.
  template <class Observer>
  [[nodiscard]] Observer* attached() const {
    for (const Observing& each : observers_) {
      if (auto* found = dynamic_cast<Observer*>(each.observer)) return found;
    }
    return nullptr;
  }
  // The feature now gives the open log another cut.
  void cut_moved();
  // The policy must live as long as the partition.
  void set_append_policy(AppendPolicy& policy) { policy_ = &policy; }
  [[nodiscard]] const AppendPolicy& append_policy() const { return *policy_; }
  // For the batches of clients. They stay until the partition goes.
  void set_record_rules(std::unique_ptr<RecordRules> rules);
  [[nodiscard]] bool has_record_rules() const { return rules_ != nullptr; }

  // Truncates a follower's log. A registration that comes meanwhile waits for the end.
  rt::Task<storage::Result<void>> truncate(Truncation truncation);
  // Before the first registration: trouble with the log makes the replica withdraw.
  void expect_other_replicas() { replicated_ = true; }

  rt::Task<ReadOutcome> read(ReadTerms terms);
  // The same at once; nothing when it takes a read(): the disk, or the log's state, is needed.
  [[nodiscard]] std::optional<ReadOutcome> try_read(const ReadTerms& terms);
  // Where readers of that isolation end; -1 while it does not serve.
  [[nodiscard]] base::Offset readable_end(bool committed) const;
  // Wakes the fetch when there is something new: a moved high watermark or log end, a new role.
  void watch(FetchWatch& watch);

  // For the metrics. `bytes` are those of the batch.
  void count_refused_append(const ProduceOutcome& outcome, std::size_t bytes);

  // For requests that look at the log: kNone when it may be read by such a request.
  [[nodiscard]] wire::ErrorCode check_read(base::LeaderEpoch current_leader_epoch,
                                           bool leader_only = true) const;

 private:
  friend class FetchWatch;
  friend class PartitionPart;
  using Event = replica::PartitionState::Event;
  struct Ticker;
  struct Observing {
    PartitionObserver* observer;
    std::unique_ptr<PartitionObserver> owned;  // the same, or null
  };

  // Only while the log is open.
  [[nodiscard]] replica::Replica& core() { return replica_.value(); }
  [[nodiscard]] const replica::Replica& core() const { return replica_.value(); }

  // storage::LogListener
  void durable_end_moved(storage::Log& log, base::Offset durable_end) override;
  void log_start_moved(storage::Log& log, base::Offset log_start) override;
  void log_failed(storage::Log& log, const storage::Error& error) override;
  void records_lost(storage::Log& log) override;
  void directory_changed(storage::Log& log) override;
  void log_cleaned(storage::Log& log) override;

  // partition_truncation.cc
  rt::Task<storage::Result<void>> truncate_log(Truncation truncation);
  // After a truncation without a role: the replica takes the one that the metadata gives it.
  void resume_after_change();

  // partition_remote.cc
  void open_remote_log();
  // True when the replica does not take the leadership yet.
  [[nodiscard]] bool checks_remote_first(const metadata::Partition& registration);
  rt::Task<> check_remote(std::unique_ptr<Use> use, RemoteLog::Check check);
  void end_outdated_check(const metadata::Partition& registration);
  [[nodiscard]] Facts facts() const override;
  void download_ended() override;
  void ask_for_election() override;

  // partition_markers.cc
  [[nodiscard]] std::expected<storage::AppendInfo, wire::ErrorCode> append_for_coordinator(
      record::StoredBatch batch, const OwnTerms& terms);

  // kNone when the replica has a log that it may serve.
  [[nodiscard]] wire::ErrorCode unavailable() const;
  [[nodiscard]] replica::LogOffsets log_offsets() const;

  [[nodiscard]] base::Instant now() const;
  // stop() ends it.
  rt::Task<> pause_for(base::Duration time);
  void apply(const replica::Output& output);
  void notify(void (PartitionObserver::*event)()) {
    for (const Observing& each : observers_) (each.observer->*event)();
  }
  void rearm();
  void wake_watches();
  [[nodiscard]] record::ValidateOptions validate_options(const ProduceTerms& terms) const;
  [[nodiscard]] Validation validate_here(const base::SharedBytes& records,
                                         const record::ValidateOptions& options);
  [[nodiscard]] std::size_t inline_unpacked_bytes_max() const;
  [[nodiscard]] std::unique_ptr<BatchCheck> new_check();
  rt::Task<Validation> validate(base::SharedBytes records, ProduceTerms terms, BatchCheck* check);
  // False, with the outcome filled in, when the batch must wait for an earlier one of its producer.
  [[nodiscard]] bool is_next_of_producer(const base::SharedBytes& records, ProduceOutcome& outcome);
  void note_judgement(const base::SharedBytes& records, bool postponed);
  rt::Task<> produce_in_turn(ProduceInput input, ProduceTerms terms, ParkedProduce& parked);
  // False, with the outcome filled in, when nothing may be appended.
  rt::Task<bool> ready_to_append(const ProduceTerms& terms, ProduceOutcome& outcome);
  [[nodiscard]] bool may_append(const ProduceTerms& terms, ProduceOutcome& outcome) const;
  void append(Validation validation, SequenceVerdict verdict, const ProduceTerms& terms,
              ParkedProduce& parked);
  void park(const storage::AppendInfo& info, const ProduceTerms& terms, ParkedProduce& parked);
  void next_turn();
  void count(const ReadTerms& terms, const ReadOutcome& outcome);
  // What a read needs of the disk; nothing when `outcome` is complete without it.
  [[nodiscard]] std::optional<storage::ReadRequest> check_read_terms(const ReadTerms& terms,
                                                                     ReadOutcome& outcome) const;

  ReplicaManager* replicas_;
  base::TopicIdPartition id_;
  base::TopicName topic_;
  std::shared_ptr<const config::ProtectedConfig> config_;
  AppendPolicy* policy_;
  std::unique_ptr<RecordRules> rules_;  // null for most topics
  storage::Log* log_ = nullptr;
  replica::PartitionState state_;  // a log that only refuses appends says so itself
  std::unique_ptr<std::string> failure_;
  std::unique_ptr<metadata::Partition> deferred_;  // it came during a truncation
  std::uint32_t tails_lost_ = 0;
  bool replicated_ = false;  // other brokers have replicas
  PartitionLeader leader_{*this};
  PartitionFollower follower_{*this};
  ReplicaRecovery recovery_{*this};
  std::optional<replica::Replica> replica_;
  std::uint64_t next_ticket_ = 0;
  std::uint64_t serving_ticket_ = 0;
  rt::Signal turn_;
  std::size_t users_ = 0;
  rt::Signal unused_;
  FetchWatch* watches_ = nullptr;
  std::vector<Observing> observers_;
  RemoteLog* remote_ = nullptr;             // among those; null for most topics
  base::LeaderEpoch checks_remote_in_{-1};  // while check_remote() runs
  std::uint32_t downloads_ended_ = 0;
  std::shared_ptr<Traffic> traffic_;  // of the topic
  std::unique_ptr<Ticker> ticker_;
  PartitionTransactions transactions_;
};

ReplicaManager* PartitionPart::replicas() const { return partition_->replicas_; }
base::Instant PartitionPart::now() const { return partition_->now(); }
storage::Log* PartitionPart::log() const { return partition_->log_; }
RemoteLog* PartitionPart::remote() const { return partition_->remote_; }
const replica::PartitionState& PartitionPart::state() const { return partition_->state_; }
bool PartitionPart::replicated() const { return partition_->replicated_; }
wire::ErrorCode PartitionPart::unavailable() const { return partition_->unavailable(); }
replica::Replica& PartitionPart::core() const { return partition_->core(); }
void PartitionPart::apply(const replica::Output& output) { partition_->apply(output); }
rt::Task<> PartitionPart::pause_for(base::Duration time) { return partition_->pause_for(time); }

void PartitionPart::check_position(const replica::FetchPosition& position,
                                   ReadOutcome& outcome) const {
  static_cast<void>(partition_->check_read_terms({.position = position}, outcome));
}

void PartitionPart::begin_withdrawal() {
  partition_->state_.step(Partition::Event::kWithdraw);
  partition_->deferred_.reset();
}

void PartitionPart::end_withdrawal() {
  partition_->state_.step(Partition::Event::kRepaired);
  apply(core().step(replica::LogChanged{partition_->log_offsets()}, now()));
}

rt::Task<storage::Result<void>> PartitionPart::truncate_log(Truncation truncation) {
  return partition_->truncate_log(std::move(truncation));
}

}  // namespace moldau::broker
