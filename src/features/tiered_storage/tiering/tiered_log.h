// TieredLog keeps one replica's log and the partition's objects in step. Its owner has it visit the
// store now and then. A leader's visit claims the manifest, expires, copies, merges and deletes;
// every replica's visit frees the local segments that the store has. One loop.
//
// Invariants: only batches below the last stable offset are copied. A local segment goes only after
// a fresh manifest has shown the same batches, and their objects were found; the leader's and the
// first replica's only after those were read back. An object goes only after a commit has made it
// garbage, and records that the leader lacks are set aside before. The log start is never raised
// for want of a manifest.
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
#include "storage/tier_access.h"
#include "tier/policy.h"
#include "tiering/remote_view.h"
#include "tiering/status.h"
#include "tiering/tier.h"

namespace moldau::tiering {

// What the partition is at the time of a call. The owner calls interrupt() or reconfigure() when it
// changes.
struct Facts {
  bool tiered = true;  // false: it was, and its objects are to be deleted
  bool leads = false;
  bool sole = false;             // it has no other replica
  bool first = false;            // among the replicas
  bool last_hope = false;        // no other replica can have records that it has lost
  bool caught_up = false;        // as a follower: with the leader's high watermark
  bool inlines_indexes = false;  // every node can read such a manifest
  base::LeaderEpoch epoch{-1};
  base::LeaderEpoch era_epoch{0};  // the first of the cluster's era
  std::shared_ptr<const config::TopicConfig> config;
  base::TopicName topic;
  std::int32_t partitions = 0;
  std::vector<std::pair<std::string, std::string>> settings;
  std::optional<std::int64_t> switches;  // metadata::tier_switches()
};

// Whether a replica has to compare its log with the store before it leads.
enum class Look : std::uint8_t { kNone, kTry, kMust };
struct Election {
  bool first = false;    // the partition's first leader, and it is no fork or restore
  bool unclean = false;  // the replica may lack committed records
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
  // Soon copies all that is below the last stable offset now.
  void copy_now();
  // In a copy, which claims no manifest: below which offset the store has this log's history.
  [[nodiscard]] rt::Task<Result<base::Offset>> shared_end();
  // Within a minute, or at copy_now(), checks the objects of the range, and writes again what the
  // store has lost and this replica has.
  void mend(storage::OffsetRange range);

  // --- For the owner. The log must outlive the tasks, which end soon after interrupt() or close().
  enum class Outcome : std::uint8_t { kDone, kMore, kFailed };
  [[nodiscard]] rt::Task<Outcome> visit(Facts facts);
  void interrupt();
  // As interrupt(), but a copy that the new settings allow is committed first.
  void reconfigure(const Facts& facts);
  void close();
  void stop_leading() { leads_ = false; }
  // This leadership has found a later leader epoch in the manifest from its beginning on.
  [[nodiscard]] bool has_outdated_epoch() const { return leads_ && leading_.outdated; }

  [[nodiscard]] Look look_for(const Election& election) const;
  // Makes the log go on where the store ends, if that is later. It must take no appends meanwhile.
  // False: the replica may not lead yet.
  [[nodiscard]] rt::Task<bool> catch_up(Facts facts, Look look);
  // Where an empty follower can begin, at or above the leader's local start.
  [[nodiscard]] rt::Task<Result<storage::Seed>> seed_from(base::Offset leader_local_start,
                                                          base::LeaderEpoch epoch);
  // Before a leader truncates committed records. Below the local start it truncates the log too.
  [[nodiscard]] rt::Task<bool> cut_back(Facts facts, base::Offset end);

 private:
  // One call that uses the store.
  struct Visit {
    Facts facts;
    std::shared_ptr<rt::StopSource> stop;
    std::optional<Archive> archive;
    bool more = false;
    bool reads_back = true;                         // objects, before it frees their local segments
    bool overtaken = false;                         // the manifest that it checks has been replaced
    bool reconfigured = false;                      // its facts have changed during its copy
    std::map<base::Offset, base::Offset> suspects;  // the ranges that it mends
    std::optional<base::Offset> copies_again_from;

    [[nodiscard]] rt::StopToken token() const { return rt::StopToken(*stop); }
    [[nodiscard]] const Archive& store() const {
      ASSERT(archive.has_value());
      return *archive;
    }
    [[nodiscard]] const config::TopicConfig& config() const { return *facts.config; }
  };
  // What a leader remembers.
  struct Leading {
    base::LeaderEpoch epoch{-1};
    base::Timestamp since{0};
    std::shared_ptr<const tier::Manifest> manifest;
    bool stale = true;  // the manifest is to be loaded
    bool outdated = false;
    bool accepted = false;  // some manifest was no later leader's
    base::Instant reload_at;
    std::optional<objects::Version> version;
    bool claimed = false;    // it has written the manifest, which agrees with its log
    bool confirmed = false;  // or the log is not loaded, and ends where the manifest does
    bool copying_disabled = false;
    std::int64_t lag_allowed_ms = 0;
    base::Timestamp caught_up{0};
    base::Instant sweep_at = base::kNever;
    base::Instant last_sweep_at;
    std::optional<base::Offset> sweep_above;       // a log start that ends the sparing of an orphan
    std::map<std::uint64_t, base::Offset> spared;  // the last offsets of orphans, by nonce
    base::Instant rewrite_at;
    base::Instant commit_at = base::kNever;  // the stored manifest lists garbage that is gone
    std::int64_t switches = 0;
    bool winds_down = false;
    bool sweeps_removed = false;  // it has planned the sweeps of a tier that is off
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
  rt::Task<Done> commit(Visit* visit, tier::Manifest next);
  rt::Task<Done> claim(Visit* visit);
  rt::Task<Result<tier::Manifest>> reconcile(Visit* visit, tier::Manifest stored);
  rt::Task<Result<tier::Manifest>> cut_to_own(Visit* visit, tier::Manifest stored);
  rt::Task<Done> set_aside(Visit* visit, tier::Manifest stored, base::Offset from, std::string why);
  rt::Task<Done> expire(Visit* visit);
  rt::Task<Done> clean_up(Visit* visit);
  rt::Task<Done> wind_down(Visit* visit);

  // tiered_log_copy.cc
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
  rt::Task<Done> mend_suspects(Visit* visit);
  rt::Task<Done> cover_loss(Visit* visit);

  // tiered_log_sweep.cc
  rt::Task<Done> remove_garbage(Visit* visit, std::vector<tier::Garbage> garbage);
  [[nodiscard]] bool lacks_batch(base::Offset offset, base::LeaderEpoch writer) const;
  rt::Task<Result<std::optional<base::Offset>>> last_to_spare(Visit* visit, tier::ObjectId id);
  rt::Task<Result<bool>> sweep(Visit* visit);

  // tiered_log_begin.cc
  rt::Task<Done> compare_and_begin(Visit* visit, Look* look);
  rt::Task<Done> complete_backup(Visit* visit, Stored* stored);
  // False when the log stays as it is, since the original's cut allows it no more.
  rt::Task<Result<bool>> go_on(Visit* visit, const tier::Manifest* stored, bool acknowledged);
  rt::Task<Done> begin_from(Visit* visit, tier::Manifest stored, base::Offset end);
  rt::Task<Done> keep_what_is_lost(Visit* visit, tier::Manifest stored);
  rt::Task<Result<storage::Seed>> seed_at(Visit* visit, tier::Manifest stored, base::Offset least);
  rt::Task<Result<storage::Seed>> seed_of_leader(Visit* visit, base::Offset least);
  rt::Task<Done> cut_and_begin(Visit* visit, base::Offset end);
  rt::Task<Done> download(Visit* visit, tier::Manifest stored, base::Offset end);
  rt::Task<Done> append_stored(Visit* visit, tier::Manifest stored, base::Offset end);

  Tier* tier_;
  base::TopicIdPartition id_;
  storage::Log* log_;
  storage::TierAccess access_;
  std::function<void()> wants_visit_;
  std::shared_ptr<RemoteView> view_;
  std::shared_ptr<rt::StopSource> stop_;
  bool closed_ = false;
  bool trusted_ = false;  // since its start it has led, or caught up with a leader
  base::Offset opened_end_;
  // Where it began to lead without a look at the store, until it commits a manifest.
  std::optional<logstate::EpochEntry> led_unchecked_;
  rt::Mutex mutex_;  // of the calls that use the store
  bool leads_ = false;
  Leading leading_;
  std::uint64_t past_changes_;
  base::Offset wanted_{0};
  Visit* copying_ = nullptr;
  std::map<base::Offset, base::Offset> suspects_;  // the ranges given to mend()
  base::Instant mend_at_;
  bool awaits_mending_ = false;                // a caller of copy_now() does
  std::optional<base::Offset> uncleaned_end_;  // of the first manifest that lacked a compaction
  // For a log that is not loaded: the last stable offset at a high watermark, and what was left.
  mutable std::pair<base::Offset, base::Offset> stable_at_{base::kNoOffset, base::kNoOffset};
  mutable storage::TierAccess::Size uncopied_;
  std::string error_;
  std::string seed_error_;
  bool logged_error_ = false;
};

// A failure of the log as one of the visit.
[[nodiscard]] objects::Error local_error(const storage::Error& error);
template <class T>
[[nodiscard]] Result<T> of_log(storage::Result<T> result) {
  if (!result) return std::unexpected(local_error(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
  if constexpr (std::is_void_v<T>) return {};
}
[[nodiscard]] std::unexpected<objects::Error> stopped();

}  // namespace moldau::tiering
