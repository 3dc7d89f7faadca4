// SharePartition drives the Deliveries of one group in one partition, on the partition's loop.
// Requests call it and never wait inside it, except for a confirmation. Its own task has at most
// one call to the share coordinator under way, and what changes meanwhile goes into the next write.
// Reads that need the disk, the unpacking of keys, and dead letters have a task each.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replication/partition.h"
#include "server/answer_budget.h"
#include "share/deliveries.h"
#include "share/letter_attempt.h"
#include "share_leader/dead_letters.h"
#include "share_leader/loop_shares.h"
#include "share_leader/read_ahead.h"
#include "share_leader/schedule_charge.h"
#include "share_leader/unpack.h"

namespace moldau::broker::share_leader {

// Without a request, a lock or anything to write for so long, the state is unloaded.
inline constexpr base::Duration kShareIdleTime = std::chrono::seconds(60);
// In place of that while a record has failed in a group with back-off. A load begins the back-off
// again, so a member that polls rarely would otherwise never get the record.
inline constexpr base::Duration kRetriesIdleTime = std::chrono::days(7);
// An admin may change the state of an empty group while a share session or a dead letter keeps it
// loaded. After so long without a call, the leader asks the coordinator for a summary.
inline constexpr base::Duration kSummaryPause = std::chrono::seconds(15);
inline constexpr std::size_t kReadAheadBytesMax = std::size_t{4} << 20;
// What no fetch takes for so long is dropped.
inline constexpr base::Duration kReadAheadTime = std::chrono::seconds(1);
// A share partition counts as at its limit of waiting records for so long after a fetch has met it.
inline constexpr base::Duration kWaitingLimitNotice = std::chrono::seconds(15);

// A version of the state in one of its loads.
struct Ticket {
  std::uint64_t load = 0;
  std::uint64_t version = 0;
};

struct Outlook {
  Problem problem{};
  bool busy = false;  // it loads or reads, and may have records in a moment
  std::size_t bytes =
      0;  // an estimate of what can be acquired; above 0 when acquire() will succeed
};

class SharePartition final : public std::enable_shared_from_this<SharePartition>,
                             private FetchWatch {
 public:
  SharePartition(LoopShares& shares, SharePartitionKey key, base::PoolOwner owner);

  // Ends when the share partition is idle, or the loop stops.
  rt::Task<> run();
  // Forgets the state with its locks. What waits for a confirmation gets the problem.
  void unload(Problem why);

  [[nodiscard]] const SharePartitionKey& key() const { return key_; }
  // Null while the state is not loaded.
  [[nodiscard]] const share::Deliveries* deliveries() const { return deliveries_.get(); }

  [[nodiscard]] bool is_scheduled() const { return settings_->rules.is_scheduled(); }

  // A session begins to fetch it. An admin may have changed the offsets while the group was empty,
  // so the state is compared with the coordinator's before the next delivery.
  void join();
  // Loads and reads what a fetch of so many records needs. It clears `may_read` when it reads.
  // Without that it begins a read only while memory is ample. `after`: where the batches end that
  // the same response has of this partition.
  [[nodiscard]] Outlook prepare(std::int64_t records, bool& may_read,
                                base::Offset after = base::Offset(0));
  // When the member got its latest record, if it holds any and records wait for their key.
  [[nodiscard]] std::optional<base::Instant> holds_up_since(std::string_view member) const;
  // After a prepare() that has found bytes. Appends the batches.
  [[nodiscard]] share::Acquisition acquire(const share::AcquireTerms& terms,
                                           base::ByteChain& records);
  // What has to be confirmed before acquired records leave, so that a deposed leader delivers
  // nothing that its successor has settled, and a crash brings back no earlier record of an ordered
  // key. `own`: a ticket of the same request. After its last acquire().
  [[nodiscard]] std::optional<Ticket> fence(std::optional<Ticket> own);
  // One of these two follows each acquire(). False: the records must not be sent.
  [[nodiscard]] bool deliver(const share::Holder& holder, std::span<const share::Acquired> ranges);
  void give_back(const share::Holder& holder);
  // Ends when the state is loaded, or cannot be.
  rt::Task<> await_load(base::Instant deadline);
  // No ticket when it only renews, in a group without an order.
  [[nodiscard]] std::expected<std::optional<Ticket>, Problem> acknowledge(
      std::string_view member, std::span<const share::Acknowledgement> runs);
  void release(std::uint64_t session);
  // No problem when that version is stored. Otherwise it may be, now or later.
  rt::Task<Problem> confirm(Ticket ticket, base::Instant deadline, rt::StopToken token);

  // The signal is notified when prepare() may say something new.
  void add_waiter(rt::Signal& waiter) { waiters_.push_back(&waiter); }
  void remove_waiter(rt::Signal& waiter) { std::erase(waiters_, &waiter); }

 private:
  enum class Phase : std::uint8_t { kUnloaded, kLoading, kChecking, kServing };

  [[nodiscard]] base::TopicIdPartition id() const { return {key_.topic, key_.partition}; }
  [[nodiscard]] base::Instant now() const { return shares_->loop().now(); }
  // Null unless this broker leads it: in leader_epoch_, or without a break since the state was
  // loaded.
  [[nodiscard]] Partition* led_partition() const;
  // "orders-0 of group workers"
  [[nodiscard]] std::string name() const;
  // Takes in what time, the settings and the log have changed. Null when the state is not loaded.
  Partition* look();
  // These two are true when records may have stopped waiting.
  bool follow_settings();
  bool follow_time();
  void follow_log(const Partition& partition);
  // Whether another replica may have the records of the log's placeholders.
  [[nodiscard]] bool awaits_records() const;
  // Nothing is acquired until check() has compared the state with the coordinator's.
  void begin_check();
  // After each change of the deliveries.
  void changed();
  void wake_waiters();
  void woken() override;
  [[nodiscard]] bool is_idle() const;
  [[nodiscard]] base::Instant next_look() const;

  // share_partition_reads.cc
  // The offset to deliver from, or else the unknown one. Lets the schedule learn meanwhile.
  [[nodiscard]] std::optional<base::Offset> choose_offset(base::Offset after, base::Offset end);
  [[nodiscard]] share::Stretch stretch() const;
  [[nodiscard]] ReadTerms read_terms(base::Offset from, std::int64_t records) const;
  // An empty read when it has brought nothing. An error is what a fetch should be told, which may
  // be no error.
  std::expected<ReadAhead, Problem> parse_read(const ReadTerms& terms, ReadOutcome outcome);
  // Nothing unless the read has failed.
  std::optional<Problem> keep_read(const ReadTerms& terms, ReadOutcome outcome);
  void set_read(ReadAhead read);
  void drop_read();
  // True when the next offset has been read; otherwise a task may be reading it. `continues`: the
  // response has records of the last read.
  bool read_now(Partition& partition, ReadTerms terms, bool on_loop, bool continues,
                bool& may_read);
  // Where a task reads for a response that ends before `next`. Nothing to keep the last read.
  [[nodiscard]] std::optional<base::Offset> read_for_next_round(base::Offset next);
  static rt::Task<> read_later(std::shared_ptr<SharePartition> self, ReadTerms terms,
                               std::uint64_t load);
  // Gives the deliveries the keys and timestamps of the first of these offsets, if they have room.
  void learn_soon(share::Offsets unknown);
  static rt::Task<> learn_later(std::shared_ptr<SharePartition> self, ReadTerms terms,
                                std::uint64_t view);
  rt::Task<std::optional<Problem>> learn(ReadTerms terms, std::uint64_t view, rt::Semaphore* turn);
  // What the deliveries need of charge_ with a schedule of so many runs.
  [[nodiscard]] std::size_t runs_needed(std::size_t scheduled) const;
  // False when the memory for groups has no room for so many further runs.
  bool reserve_runs(std::size_t runs);
  // Charges what the deliveries keep now, and ends the notice of the limit when its time is over.
  void follow_memory();
  void note_waiting_limit(std::string_view cause);
  void note_short_memory();
  void end_waiting_limit();
  // Finds the offsets in the read's batches whose records compaction has removed. True until that
  // is done.
  bool sifts();
  static rt::Task<> sift_later(std::shared_ptr<SharePartition> self, ReadAhead read,
                               std::uint64_t view);
  // Tells the next fetches, and lets none of them read for a moment.
  rt::Task<> pause_after(Problem problem);
  // Others have the memory, and the caller's unit of `turn`, while it waits for a download.
  rt::Task<ReadOutcome> read_with_memory(ReadTerms terms, AnswerBudget::Hold* hold,
                                         Recipient* recipient, rt::Semaphore* turn = nullptr);

  // share_partition_state.cc
  rt::Task<> load();
  void fail_load(Problem why);
  // These four are true when the load is still the same, and this broker leads. Otherwise they
  // have unloaded the state, or run() begins the step again.
  rt::Task<bool> succeeded(const ShareStateResult* result, std::uint64_t load);
  rt::Task<bool> is_untruncated(const ShareState* state, base::Offset epoch_end);
  rt::Task<bool> choose_start(ShareState* state);
  rt::Task<bool> is_current();
  rt::Task<> check();
  rt::Task<> compare_summary();
  rt::Task<> store();

  // share_partition_letters.cc
  static rt::Task<> write_letters(std::shared_ptr<SharePartition> self);
  rt::Task<std::expected<void, LetterFailure>> write_batch(share::LetterAttempt attempt);
  rt::Task<std::expected<void, LetterFailure>> read_originals(LetterOrder* order,
                                                              AnswerBudget::Hold* hold);
  void await_lost_originals(const LetterOrder& order);
  // For the records that leave the queue unfinished, and without a letter of their own.
  void trace_losses(const share::Tally& tally);
  static rt::Task<> write_deletion_letters(std::shared_ptr<SharePartition> self);

  LoopShares* shares_;
  SharePartitionKey key_;
  Phase phase_ = Phase::kUnloaded;
  std::uint64_t load_ = 0;  // names this load; changes with each unload
  Problem problem_;         // of the last unload
  base::Instant may_load_at_;
  base::Instant used_at_;
  base::Instant current_at_;  // when the coordinator last had this state
  base::Instant next_summary_;
  base::LeaderEpoch leader_epoch_{-1};
  std::weak_ptr<const void> leadership_;  // see leadership_of()
  std::int32_t state_epoch_ = 0;
  base::Offset stored_start_{-1};
  std::uint64_t failed_version_ = 0;
  std::shared_ptr<const GroupSettings> settings_;
  std::unique_ptr<share::Deliveries> deliveries_;

  ReadAhead ahead_;
  AnswerBudget::Hold hold_;  // of ahead_, or of the read that is under way
  // Also of that read. It is prompt, since no client can make it keep the memory.
  Recipient reader_{.pace = Recipient::Pace::kPrompt};
  base::Instant ahead_used_at_;
  std::size_t bytes_per_offset_ = 1024;
  bool reading_ = false;
  Problem read_problem_;   // for the next fetch
  share::Offsets barren_;  // a read of these has brought nothing: a batch is not committed whole

  // With order or delay, records that are ready may lie far apart. The reads sweep over them, so
  // that a key at a low offset does not take all of them.
  base::Offset cursor_{0};         // where the last read began
  base::Offset sweep_end_{0};      // the ready records ended here when the sweep began
  bool read_unused_ = false;       // no record has been acquired from the last read
  base::Offset acquired_from_{0};  // of the last acquisition
  base::Instant next_sweep_;
  std::string at_limit_as_;  // its name, while it is at its limit of waiting records
  base::Instant at_limit_until_;
  ScheduleCharge charge_;
  bool learning_ = false;
  bool sifted_ = true;  // ahead_ needs no further sift
  bool sifting_ = false;
  std::vector<share::Offsets> removed_;  // what the last sift has found
  bool keys_wait_ = false;               // at the last change
  std::uint64_t view_ = 0;  // changes when what was read no longer holds for the deliveries

  // Unfinished records that the log's start has passed, and that no letter names yet.
  struct Deleted {
    share::Offsets offsets{};
    std::int64_t records = 0;
    bool writing = false;
  };
  Deleted deleted_;
  bool writing_letters_ = false;
  bool watching_ = false;
  std::vector<rt::Signal*> waiters_;
  base::Instant sleeps_until_;
  rt::Signal work_;
  rt::Signal stored_;
};

}  // namespace moldau::broker::share_leader
