// The state of one partition that a Puller copies from a source cluster: the fetch position,
// whether the source has proved that it still has the last copied batch, and the Sink that appends
// to the local log. Everything here is used on the partition's event loop.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "config/residency.h"
#include "linker/source.h"
#include "links/disputes.h"
#include "links/gaps.h"
#include "links/stops.h"
#include "links/versions.h"
#include "rt/sync.h"
#include "server/paced_log.h"

namespace moldau::linker {

inline constexpr base::Duration kPullBackoffMin = std::chrono::milliseconds(10);
inline constexpr base::Duration kPullBackoffMax = std::chrono::seconds(1);
inline constexpr const char* kLeaderChanged = "Its leader here has changed.";
inline constexpr const char* kLogChanged = "Its log here has changed while it was read.";

enum class PullKind : std::uint8_t {
  kMirror,
  // Merges a topic without compaction: each record from another region is appended once.
  kUnion,
  // Merges a compacted topic: a record is appended only if it is newer than its key's current
  // value.
  kTable,
};

// The state that is shared by all links that merge other clusters' records into one partition of a
// compacted topic. It is valid only for the leader epoch `epoch`.
struct Table {
  Table(rt::Loop& loop, base::LeaderEpoch of, base::SipKey secret)
      : epoch(of), turn(loop), window(std::make_shared<links::VersionWindow>(secret)) {}

  base::LeaderEpoch epoch;
  // Lets one link at a time compare and append records.
  rt::Mutex turn;
  // The newest versions of recently written keys. It is shared with jobs on worker threads.
  std::shared_ptr<links::VersionWindow> window;
  std::size_t keys_max = 0;
  // True if `window` may include records that the log has lost, so that it must be rebuilt.
  bool stale = false;
  // The Log::cleaned_upto() at the last fetch, and when compaction was last noticed, here or in a
  // peer's log. The log may lack a write from before then that it would otherwise have imported.
  std::optional<base::Offset> cleaned_upto;
  base::Timestamp compacted_at{0};
};

// Describes one partition to copy, according to the metadata. A "side topic" is the topic
// TOPIC.diverged-N, which saves the records that are about to be truncated from a topic.
struct PullTarget {
  base::TopicIdPartition id;
  // The leader epoch of the local partition.
  base::LeaderEpoch epoch;
  base::TopicName source_name;
  base::TopicId source_id;
  // For a side topic, the offset at which copying begins. It is 0 for other topics.
  base::Offset from{0};
  // For the side topic of a failover, the records to save: those beyond the offset to which the
  // failover truncates the original partition.
  links::Tail tail;
  // For a merged topic, the stored position in the source's log up to which records are merged.
  links::Checkpoint checkpoint;
  // For a merged topic, the range of offsets in which a cluster that wrote the topic has lost
  // records. Two copies of the topic may have different records at these offsets
  // (links/disputes.h).
  links::Dispute dispute;
  // For a merged topic, the partition's entry in links::shared_ends_of().
  base::Offset shared_end{0};
  // For a merged topic, the origin ids of all topics that links merge into it.
  std::vector<base::ProducerId> peer_origins;
  // The partition's links::CopyNote as stored in the metadata: where copying began, the source's
  // leader epochs, the skipped ranges, and why copying has stopped, if it has.
  links::StoredNote stored;
  // An empty metadata change that the controller applies only while the topic's state counter
  // (TopicState::step) keeps its current value. Updates of `stored` are added to a copy of it.
  links::Change change;
  // The number of partitions of the topic.
  std::int64_t partitions = 0;
  // When the mirror last had all records of the cluster that writes the topic; 0 if unknown.
  base::Timestamp synced{0};
  // The delete.retention.ms of a compacted source topic. It is set only while the mirror's own
  // setting may differ from it.
  std::optional<std::int64_t> tombstones_ms;
  // True for a mirror that has its own retention.ms instead of the source's.
  bool is_archive = false;
  std::string peer_cluster_id;
  // For a merged topic, the origin id of the records that clients have written in this cluster.
  base::ProducerId own_origin;
  // Null unless the topic is merged and compacted.
  std::shared_ptr<Table> table;

  [[nodiscard]] base::ProducerId peer_origin() const {
    return links::origin_id(peer_cluster_id, source_id);
  }
};

// The state that all partitions of one Puller share.
struct PullContext {
  broker::ReplicaManager* replicas;
  rt::Loop* loop;
  LocalClient* own;
  links::LinkSpec link;
  PullKind kind;
  broker::PacedLog log;
  // Starts asking the controller to store the pending links::CopyNote (Pull::wanted) of each
  // partition.
  std::function<void()> store_notes;

  // Returns whether the source is this cluster itself. That is so when the puller fills a topic
  // TOPIC.diverged-N with the records that are about to be truncated from TOPIC.
  [[nodiscard]] bool is_local() const { return link.settings.empty(); }
};

// Says why copying a partition cannot continue. If only `problem` is set, or nothing at all, the
// puller retries after a short backoff.
struct PullError {
  PullError(std::string why = {}, bool lasts = false) : problem(std::move(why)), halts(lasts) {}
  PullError(const links::Stop& found) : stop(found) {}
  PullError(const record::BatchHeader& first) : suspect_batch(first) {}

  std::string problem;
  // True if `problem` will not go away by itself. The partition is then reported as stopped.
  bool halts = false;
  // Set if continuing would make the copy wrong. It says why, and is stored in the partition's
  // links::CopyNote.
  std::optional<links::Stop> stop;
  // The header of a fetched batch which suggests that the source's log may have diverged from what
  // was copied. The puller then examines the source (PendingCheck).
  std::optional<record::BatchHeader> suspect_batch;
};
template <class T = void>
using Pulled = std::expected<T, PullError>;

// Returns an error after which the puller soon retries.
[[nodiscard]] inline auto try_again(std::string why = {}) {
  return std::unexpected(PullError(std::move(why)));
}
// Returns an error that will not go away by itself, so that the partition is reported as stopped.
[[nodiscard]] inline auto halted(std::string why) {
  return std::unexpected(PullError(std::move(why), true));
}

using FetchedData = wire::FetchResponse::PartitionData;

// Writes fetched batches to the local log. There is one implementation for mirrors and one for
// merges.
class Sink {
 public:
  virtual ~Sink() = default;
  // Returns whether the topic's current state allows this kind of link to append.
  [[nodiscard]] virtual bool fits(const broker::Partition& partition) const = 0;
  // Determines how far the source has been copied, and sets the Pull's position accordingly.
  virtual rt::Task<Pulled<>> prepare(broker::Partition* partition) = 0;
  // Appends the new batches of a fetch response, and advances Pull::cursor.
  virtual rt::Task<Pulled<>> take(links::Batches batches, const FetchedData* data) = 0;
  // Decides whether copying may skip a gap: the records below the source's log start offset that
  // were deleted before they were copied. `first` holds the source's first batches. Returns nullopt
  // if the sink leaves the decision to the topic's retention settings.
  virtual rt::Task<Pulled<std::optional<bool>>> can_pass_gap(storage::Log* log,
                                                             const links::Batches* first) = 0;
  virtual void report(const broker::Partition& partition, links::PullReport& told) = 0;
};

// What the puller has learned from the source about a partition whose first fetch did not prove
// that the source still has the last copied batch. The puller decides from this whether to resume
// or stop.
struct PendingCheck {
  // The source's leader that responded to the fetch which raised the doubt.
  base::BrokerId leader{-1};
  // The first fetched batch, and the source's log start, log end and epoch end offsets.
  links::SourcePartitionInfo shown;
  // True once the batches that survived compaction at the source were found not to contradict the
  // mirror.
  bool compared = false;
  // This field and the following ones are requested only at a gap, where the source has deleted
  // records that were not copied.
  //
  // The offset at which the source itself began as a mirror. It never had the records below.
  base::Offset began{0};
  // The offset in the local partition up to which the source cluster's own link, in the other
  // direction, has merged its records.
  base::Offset merged{0};
  // For a Kafka Streams repartition topic, the lowest offset that the source's groups have
  // committed. It is -1 for other topics, and if the application's own group has no offset.
  base::Offset processed{-1};
  links::ExpiryFacts expiry;
  // Why the source's retention.ms or committed offsets could not be obtained, or an empty string.
  std::string problem;
};

// The source's response to the question whether its metadata was rolled back, for example by a
// restore. It is requested on the same connection as the fetch that must show the last copied
// batch.
struct RollbackCheck {
  // The stored position in the source's metadata log, with its leader epoch, that the link asked
  // about.
  links::EpochWitness asked;
  // Whether the source still has that position.
  links::SourcePast verdict = links::SourcePast::kKept;
  // The source's current metadata position, with the partition's current leader epoch.
  links::EpochWitness now;
  // The source topic's residency rule at that time, and how far the partition was copied.
  config::Residency rule;
  base::Offset copied_upto{0};
};

// Whether a merged log has what its source has passed on below the link's position.
enum class Origins : std::uint8_t { kAll, kUnknown, kSomeMissing };

// One partition that is being copied. Before it appends, the source must pass a proof: a fetch that
// begins at the last copied batch has to return that same batch.
struct Pull {
  // Returns the local partition, or null unless this broker leads it and this link may append to
  // it.
  [[nodiscard]] broker::Partition* writable() const;
  [[nodiscard]] Pulled<> append(broker::Partition& partition,
                                std::vector<record::StoredBatch> batches);
  // Records that the source's log is copied up to and including the batch `to`, and moves `cursor`
  // to the end of that batch.
  void advance(const links::BatchFingerprint& to);
  // Starts a new check that the source still has the last copied batch. If that batch is known,
  // `cursor` moves back into it, so that the next fetch returns it again.
  void begin_proof();
  // Returns how a merge appends the batches from `cursor` on to the partition's log.
  [[nodiscard]] links::ImportParameters import_parameters(const broker::Partition& partition) const;
  // Returns whether the source's metadata was rolled back, according to the RollbackCheck in
  // `past`. Returns kKept if no check covers the leader epoch of the last copied batch.
  [[nodiscard]] links::SourcePast past_verdict() const;
  // Returns whether the local topic allows regions that the source's rule in `past` does not.
  [[nodiscard]] bool lacks_rule() const;
  // Ends the check that the source still has the last copied batch, with the result `found`, so
  // that copying can continue. Returns an error instead while the partition's links::CopyNote has a
  // stop.
  [[nodiscard]] Pulled<> go_on(links::Continuity found);

  // Returns the partition's links::CopyNote, including changes that are not stored yet. A stop or a
  // skipped range takes effect only once the metadata contains it, so the partition's next leader
  // knows of every one on which this broker has acted.
  [[nodiscard]] const links::CopyNote& intended() const {
    return wanted ? *wanted : target.stored.note;
  }
  // Asks the controller, in the background, to store `note` in the metadata in place of the
  // partition's current one.
  void want(links::CopyNote note);
  void take_note(const links::StoredNote& stored);
  void note_epochs(const links::Batches& batches);
  // Updates CopyNote::witness, the position in the source's metadata log by which the link can
  // later detect a rollback of that log. Call it after the source has shown that it still has the
  // last copied batch, and before `batches` are appended.
  void note_witness(const links::Batches& batches);
  // Saves the last copied batch's fingerprint in the partition's links::CopyNote if retention has
  // emptied the local log. The next leader could not read that batch from the log.
  void note_last_batch();

  PullContext* context = nullptr;
  std::unique_ptr<Sink> sink;
  PullTarget target;
  bool prepared = false;
  // The value of Partition::tails_lost() when this object was prepared. That count grows when the
  // partition loses appends to a full disk, and the copy position must then be determined again.
  std::uint32_t tails_lost = 0;
  // True once the puller has replaced this object, or has stopped copying the partition.
  bool dropped = false;

  // The partition's leader at the source; -1 if it must be looked up.
  base::BrokerId leader{-1};
  base::LeaderEpoch leader_epoch{-1};
  base::Instant retry_at;
  base::Backoff backoff{kPullBackoffMin, kPullBackoffMax};

  // The next offset to fetch from the source.
  base::Offset cursor{0};
  // The leader epoch of the last fetched batch. It is sent so that the source can detect
  // divergence.
  base::LeaderEpoch fetched_epoch{-1};
  // Identifies the last batch that was copied from the source.
  links::BatchFingerprint last;
  // True until the source has shown that it still has `last`.
  bool proving = true;
  // The connection on which the source has shown that it still has `last`. On a new connection it
  // has to show that again.
  std::weak_ptr<client::Channel> channel;
  std::optional<RollbackCheck> past;
  // True while a PendingCheck is being resolved. The partition is left out of fetches meanwhile.
  bool check_pending = false;
  PendingCheck check;
  // The number of failed attempts to learn why the source has deleted records.
  int gap_failures = 0;
  // The CopyNote that should replace the one in the metadata; unset if no change is needed.
  std::optional<links::CopyNote> wanted;
  // The CopyNote that was last sent to the controller.
  std::optional<links::CopyNote> sent;
  // When the partition last had all records of its source; 0 if not yet.
  base::Timestamp complete_at{0};
  // For a merged topic without compaction, the age at which `last` arrived. The next records may be
  // that much older than `complete_at`, as when the link or its source fills an empty topic.
  std::int64_t delay_ms = 0;
  Origins origins = Origins::kAll;
  // Where the link stood when it went back for missing origins. No range below that is a gap.
  links::BatchFingerprint read_before;
  // When the last fetch was sent. If either node stalls, its response is no newer than that.
  base::Timestamp asked_at{0};
  // Flow control: the high watermark must reach this offset before much more is appended.
  base::Offset flow_mark{0};
  std::size_t bytes_since_mark = 0;

  base::Offset source_start{-1};
  // The source's log start offset at the time when a fetch showed that the source has no records
  // older than those that the link has copied; -1 if no fetch has shown that.
  base::Offset empty_start{-1};
  base::Offset source_end{-1};
  base::Instant heard_at;
  base::Instant caught_up_at;
  std::string problem;
  // True if `problem` will not go away by itself.
  bool stopped = false;
};
using PullRef = std::shared_ptr<Pull>;
using Pulls = std::map<base::TopicIdPartition, PullRef>;

// Fetches at least one batch from the source, beginning with the batch that contains the offset
// `from`, or else with the next one.
rt::Task<Pulled<links::Batches>> source_batches(client::Cluster* source, PullRef pull,
                                                base::Offset from, std::int32_t bytes_max);

[[nodiscard]] std::unique_ptr<Sink> make_mirror_sink(Pull& pull);
[[nodiscard]] std::unique_ptr<Sink> make_merge_sink(Pull& pull);

}  // namespace moldau::linker
