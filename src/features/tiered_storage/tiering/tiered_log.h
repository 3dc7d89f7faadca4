// TieredLog keeps one replica's log and the partition's objects in the store consistent. Its owner
// calls visit() periodically, which runs one copy cycle. A leader's cycle claims the manifest
// (commits it with its epoch, which fences earlier leaders), applies retention, uploads, merges and
// deletes. Every replica's cycle deletes the local segments that the store has and local retention
// has expired. One loop.
//
// Invariants: only batches below the last stable offset are uploaded. A local segment is deleted
// only after a freshly loaded manifest has shown the same batches, and their objects were found;
// the leader and the first replica also read those objects back. An object is deleted only after a
// commit has made it garbage, and records that the leader lacks are first copied to the rescue
// folder. The log start offset is never raised because a manifest is missing.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "config/topic_config.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "storage/erasure.h"
#include "storage/tier_access.h"
#include "tier/policy.h"
#include "tiering/remote_view.h"
#include "tiering/status.h"
#include "tiering/tier.h"

namespace moldau::tiering {

// The partition's role and settings at the time of a call. The owner calls interrupt() or
// reconfigure() when they change.
struct Facts {
  // False if the topic was tiered, and its objects are to be deleted.
  bool tiered = true;
  bool leads = false;
  // True if the partition has no other replica.
  bool sole = false;
  // True if this replica is the first in the partition's assignment.
  bool first = false;
  // True if this replica has lost records, and no other replica can have them.
  bool last_hope = false;
  // True if this follower has reached the leader's high watermark.
  bool caught_up = false;
  base::LeaderEpoch epoch{-1};
  // The leader epoch that all partitions got when the cluster last found its disks to be copied or
  // restored, or took over the store. It is 0 if that never happened (docs/internals/eras.md).
  base::LeaderEpoch era_epoch{0};
  std::shared_ptr<const config::ProtectedConfig> config;
  base::TopicName topic;
  std::int32_t partitions = 0;
  std::vector<std::pair<std::string, std::string>> settings;
  // The topic's metadata::tier_switches(), which rises when tiered storage is turned off for it.
  std::optional<std::int64_t> switches;
};

// Says whether a replica has to compare its log with the store before it leads. With kTry it leads
// anyway if the store does not respond soon, and with kMust it waits.
enum class Look : std::uint8_t { kNone, kTry, kMust };
struct Election {
  // True for the partition's first leader, unless the topic began with existing records, as a fork
  // of another topic or a restored topic does.
  bool first = false;
  // True if the replica may lack committed records.
  bool unclean = false;
  bool forked = false;
};

class TieredLog {
 public:
  struct Hooks {
    std::function<void()> download_ended;
    std::function<void()> wants_visit;
  };
  TieredLog(Tier& tier, base::TopicIdPartition id, storage::Log& log, Hooks hooks);

  [[nodiscard]] Status status() const;
  // Requests an early upload of all records below the present last stable offset.
  void copy_now();
  // Returns the offset below which the store and this log have the same records. A cluster that was
  // started from copied disks needs this call, because its leaders only read the store, and never
  // commit a manifest that agrees with their log.
  [[nodiscard]] rt::Task<Result<base::Offset>> shared_end();
  // Schedules a repair, which runs within a minute or at copy_now(). It checks the objects of the
  // range, and uploads again what the store has lost and this replica has.
  void schedule_repair(storage::OffsetRange range);

  // For a leader whose log has reached the goal: uploads the log again, and deletes all older
  // objects without a delay. Returns what is still to do; the reason is empty once nothing is.
  [[nodiscard]] storage::LeftFile erase(const storage::ErasureGoal& goal);

  // --- For the object that owns this TieredLog. The log must outlive the tasks of these calls,
  // which end soon after interrupt() or close().
  enum class Outcome : std::uint8_t { kDone, kMore, kFailed };
  [[nodiscard]] rt::Task<Outcome> visit(Facts facts);
  void interrupt();
  // Works like interrupt(), but lets a running upload commit if the new settings allow it.
  void reconfigure(const Facts& facts);
  void close();
  void stop_leading() { leads_ = false; }
  // Returns true if every manifest that this leader has loaded since its election had a later
  // leader epoch than its own.
  [[nodiscard]] bool has_outdated_epoch() const { return leads_ && leading_.outdated; }

  [[nodiscard]] Look look_for(const Election& election) const;
  // Prepares the replica to lead: if the store ends later than the log, the log continues from the
  // store's end. The log must take no appends meanwhile. Returns false if the replica may not lead
  // yet.
  [[nodiscard]] rt::Task<bool> catch_up(Facts facts, Look look);
  // Reads from the store what an empty follower needs to start its log: an offset at or above the
  // leader's local log start offset, and the leader epochs and producer state at that offset.
  [[nodiscard]] rt::Task<Result<storage::Seed>> seed_from(base::Offset leader_local_start,
                                                          base::LeaderEpoch epoch);
  // Truncates the manifest to `end`, before a leader truncates committed records. If `end` is below
  // the local log start offset, it truncates the log too. Returns false on failure.
  [[nodiscard]] rt::Task<bool> cut_back(Facts facts, base::Offset end);

 private:
  // The state of one call that uses the store, such as a copy cycle.
  struct Visit {
    Facts facts;
    std::shared_ptr<rt::StopSource> stop;
    std::optional<Archive> archive;
    bool more = false;
    // True if objects are downloaded and verified before their local segments are deleted.
    bool reads_back = true;
    // True if the manifest that this call checks has been replaced meanwhile.
    bool overtaken = false;
    // True if the partition's settings have changed during this call's upload.
    bool reconfigured = false;
    // The offset ranges whose objects this call checks and repairs. It maps each start to its end.
    std::map<base::Offset, base::Offset> suspects;
    std::optional<base::Offset> copies_again_from;

    [[nodiscard]] rt::StopToken token() const { return rt::StopToken(*stop); }
    [[nodiscard]] const Archive& store() const {
      ASSERT(archive.has_value());
      return *archive;
    }
    [[nodiscard]] const config::ProtectedConfig& config() const { return *facts.config; }
  };
  // A manifest does not tell whether its objects were read in the middle of a compaction, or from
  // before a trim. So each leader uploads the log again for an erasure, and remembers that.
  struct Erasure {
    enum class Stage : std::uint8_t { kAsked, kRewritten, kDone };
    storage::ErasureGoal goal;
    Stage stage = Stage::kAsked;
    bool awaited = false;     // erase() was called since the last look for older objects
    std::string orphan = {};  // the key of one that the last sweep has spared
  };
  // The state that a replica keeps during one leader epoch.
  struct Leading {
    base::LeaderEpoch epoch{-1};
    base::Timestamp since{0};
    std::shared_ptr<const tier::Manifest> manifest;
    // True if the manifest has to be loaded again.
    bool stale = true;
    bool outdated = false;
    // True once this leader has loaded a manifest that no later leader had written.
    bool accepted = false;
    base::Instant reload_at;
    std::optional<objects::Version> version;
    // True once this leader has committed the manifest, which then agrees with its log.
    bool claimed = false;
    // True if the manifest is known to agree with the log: `claimed` is set, or the log is not
    // loaded into memory and ends where the manifest does.
    bool confirmed = false;
    bool copying_disabled = false;
    std::int64_t lag_allowed_ms = 0;
    base::Timestamp caught_up{0};
    base::Instant sweep_at = base::kNever;
    base::Instant last_sweep_at;
    // Once the log start passes this offset, an orphan in `spared` may be deleted.
    std::optional<base::Offset> sweep_above;
    // The orphans (objects that no manifest names) that are kept because they may be the last copy
    // of records. It maps the nonce in an orphan's id to its last offset.
    std::map<std::uint64_t, base::Offset> spared;
    base::Instant rewrite_at;
    // When to commit the manifest again, because the stored one still lists garbage objects that
    // have been deleted since.
    base::Instant commit_at = base::kNever;
    std::int64_t switches = 0;
    bool winds_down = false;
    // True once this leader has scheduled the deletion of orphans after tiered storage was turned
    // off.
    bool sweeps_removed = false;
    std::optional<Erasure> erasure;
    // Is kept from the commit of an expiry until the log start shows its outcome.
    storage::RemovalPass expiry;
  };
  using Done = Result<void>;

  // tiered_log.cc
  [[nodiscard]] Done open_archive(Visit& visit, bool writes) const;
  [[nodiscard]] Outcome conclude(const Visit& visit, const Done& done);
  [[nodiscard]] base::Offset stable_end() const;
  [[nodiscard]] std::string owed() const;
  [[nodiscard]] base::Timestamp garbage_due(const Visit& visit) const;
  [[nodiscard]] std::size_t segment_bytes(const Visit& visit) const;
  [[nodiscard]] const tier::Manifest& manifest() const { return *leading_.manifest; }
  [[nodiscard]] static Done check_is_ours(const tier::Manifest& stored, base::LeaderEpoch epoch);
  rt::Task<Done> run(Visit* visit);
  rt::Task<Done> lead(Visit* visit);
  rt::Task<Done> work(Visit* visit);
  rt::Task<Done> only_delete(Visit* visit);
  rt::Task<Done> load(Visit* visit);
  rt::Task<Done> look_again(Visit* visit);
  rt::Task<Done> check_has_manifest(Visit* visit);
  // If `next` lacks records by `expiry`, and the gate bars that, nothing is committed.
  rt::Task<Done> commit(Visit* visit, tier::Manifest next,
                        std::optional<storage::Removal> expiry = std::nullopt);
  rt::Task<Done> claim(Visit* visit);
  rt::Task<Result<tier::Manifest>> reconcile(Visit* visit, tier::Manifest stored);
  rt::Task<Result<tier::Manifest>> cut_to_own(Visit* visit, tier::Manifest stored);
  rt::Task<Done> set_aside(Visit* visit, tier::Manifest stored, base::Offset from, std::string why);
  rt::Task<Done> clean_up(Visit* visit);
  rt::Task<Done> wind_down(Visit* visit);

  // tiered_log_copy.cc
  [[nodiscard]] std::optional<storage::ErasureGoal> erasure_to_copy() const;
  [[nodiscard]] bool is_due_for_rewrite() const;
  rt::Task<Done> copy(Visit* visit, base::Offset expired);
  rt::Task<Done> copy_held(Visit* visit, base::Offset expired);
  [[nodiscard]] tier::CopyPlan plan(const Visit& visit, base::Offset expired) const;
  rt::Task<Done> append_segments(Visit* visit, tier::Manifest* next, tier::CopyPlan plan,
                                 std::size_t segments_max);
  rt::Task<Result<bool>> copy_segment(Visit* visit, tier::Manifest* next,
                                      logstate::ProducerState* producers, base::Offset upto);
  rt::Task<Done> merge(Visit* visit, tier::Manifest* next, tier::BuiltSegment* newest);

  // tiered_log_free.cc
  [[nodiscard]] bool waits_for_rewrite(const tier::Manifest& stored);
  rt::Task<Done> offload(Visit* visit, base::Offset upto, bool whole_segments);
  rt::Task<Done> check_objects(Visit* visit, const tier::Manifest* stored,
                               storage::OffsetRange range, bool goes_on);
  rt::Task<Done> check_segment(Visit* visit, tier::Segment segment, storage::OffsetRange range);
  rt::Task<Done> write_again(Visit* visit, tier::Segment segment);
  rt::Task<Result<base::SharedBytes>> read_chunk(Visit* visit, tier::Segment segment,
                                                 std::size_t index);
  rt::Task<Done> repair_suspects(Visit* visit);
  rt::Task<Done> cover_loss(Visit* visit);

  // tiered_log_sweep.cc
  rt::Task<Done> expire(Visit* visit);
  rt::Task<Done> remove_garbage(Visit* visit, std::vector<tier::Garbage> garbage);
  [[nodiscard]] bool lacks_batch(base::Offset offset, base::LeaderEpoch writer) const;
  rt::Task<Result<std::optional<base::Offset>>> last_to_spare(Visit* visit, tier::ObjectId id);
  rt::Task<Result<bool>> sweep(Visit* visit);
  [[nodiscard]] bool hurries_deletions() const;
  rt::Task<Done> finish_erasure(Visit* visit);

  // tiered_log_begin.cc
  rt::Task<Done> compare_and_begin(Visit* visit, Look* look);
  rt::Task<Done> complete_backup(Visit* visit, Stored* stored);
  // Continues the log with the newer records in the store.
  rt::Task<Done> go_on(Visit* visit, const tier::Manifest* stored, bool acknowledged);
  rt::Task<Done> begin_from(Visit* visit, tier::Manifest stored);
  rt::Task<Done> keep_what_is_lost(Visit* visit, tier::Manifest stored);
  rt::Task<Result<storage::Seed>> seed_at(Visit* visit, tier::Manifest stored, base::Offset least);
  rt::Task<Result<storage::Seed>> seed_of_leader(Visit* visit, base::Offset least);
  rt::Task<Done> cut_and_begin(Visit* visit, base::Offset end);
  rt::Task<Done> download(Visit* visit, tier::Manifest stored);
  rt::Task<Done> append_stored(Visit* visit, tier::Manifest stored);

  Tier* tier_;
  base::TopicIdPartition id_;
  storage::Log* log_;
  storage::TierAccess access_;
  std::function<void()> wants_visit_;
  std::shared_ptr<RemoteView> view_;
  std::shared_ptr<rt::StopSource> stop_;
  bool closed_ = false;
  // True if this replica has led, or has caught up with a leader, since it started.
  bool trusted_ = false;
  base::Offset opened_end_;
  // The epoch and offset at which this replica began to lead without a comparison with the store.
  // The next commit of a manifest clears it.
  std::optional<logstate::EpochEntry> led_unchecked_;
  // Serializes the calls that use the store.
  rt::Mutex mutex_;
  bool leads_ = false;
  Leading leading_;
  std::uint64_t past_changes_;
  base::Offset wanted_{0};
  Visit* copying_ = nullptr;
  // The offset ranges whose objects wait for a repair. It maps each start to its end.
  std::map<base::Offset, base::Offset> suspects_;
  base::Instant mend_at_;
  // True while a caller of copy_now() waits for the repair of `suspects_`.
  bool awaits_mending_ = false;
  // The end offset of the first manifest that was found to be less compacted than the log.
  std::optional<base::Offset> uncleaned_end_;
  // These two are cached for a log that is not loaded: a high watermark with its last stable
  // offset, and the size that was left to upload.
  mutable std::pair<base::Offset, base::Offset> stable_at_{base::kNoOffset, base::kNoOffset};
  mutable storage::TierAccess::Size uncopied_;
  std::string error_;
  std::string seed_error_;
  bool logged_error_ = false;
};

// Converts an error of the local log into a store error of the kind kSource.
[[nodiscard]] objects::Error local_error(const storage::Error& error);
template <class T>
[[nodiscard]] Result<T> of_log(storage::Result<T> result) {
  if (!result) return std::unexpected(local_error(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
  if constexpr (std::is_void_v<T>) return {};
}
[[nodiscard]] std::unexpected<objects::Error> stopped();

}  // namespace moldau::tiering
