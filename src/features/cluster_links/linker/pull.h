// One partition that a Puller copies: how far its source is read and proved, and the sink that
// writes its log. The partition's loop.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/backoff.h"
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

enum class PullKind : std::uint8_t {
  kMirror,
  kUnion,  // merges a topic without compaction
  kTable,  // merges a compacted one
};

// What the links into one partition of a merged table share, for one leader epoch.
struct Table {
  Table(rt::Loop& loop, base::LeaderEpoch of, base::SipKey secret)
      : epoch(of), turn(loop), window(std::make_shared<links::VersionWindow>(secret)) {}

  base::LeaderEpoch epoch;
  rt::Mutex turn;
  std::shared_ptr<links::VersionWindow> window;  // work off the loop holds it too
  std::size_t keys_max = 0;
  bool stale = false;  // the window may know records that the log has lost
};

// One partition, as the metadata has it.
struct PullTarget {
  base::TopicIdPartition id;
  base::LeaderEpoch epoch;
  base::TopicName source_name;
  base::TopicId source_id;
  base::Offset from{0};          // a side topic's boundary
  links::Tail tail;              // of the side topic of a failover
  links::Checkpoint checkpoint;  // of a merged topic
  links::Dispute dispute;        // the same
  base::Offset mirrored{0};      // so far the log is a copy of the peer's, from before a promotion
  std::vector<base::ProducerId> kin;  // see links::kin_of()
  links::StoredNote stored;
  links::Change change;         // of nothing yet, in the topic's present step
  std::int64_t partitions = 0;  // of its topic
  base::Timestamp synced{0};
  std::optional<std::int64_t> tombstones_ms;  // as in TopicState
  bool is_archive = false;                    // a mirror whose retention.ms is its own
  std::string peer_cluster_id;
  base::ProducerId own_origin;
  std::shared_ptr<Table> table;

  [[nodiscard]] base::ProducerId peer_origin() const {
    return links::origin_id(peer_cluster_id, source_id);
  }
};

// What the partitions of one Puller share.
struct PullContext {
  broker::ReplicaManager* replicas;
  rt::Loop* loop;
  OwnCluster* own;
  links::LinkSpec link;
  PullKind kind;
  broker::PacedLog log;
  std::function<void()> store_notes;

  // The source of a side topic is the own cluster.
  [[nodiscard]] bool is_local() const { return link.settings.empty(); }
};

// Why a partition cannot go on now. With only a problem, or with nothing, it soon tries again.
struct Setback {
  Setback(std::string why = {}, bool lasts = false) : problem(std::move(why)), halts(lasts) {}
  Setback(const links::Stop& found) : stop(found) {}
  Setback(const record::BatchHeader& first) : doubted(first) {}

  std::string problem;
  bool halts = false;
  std::optional<links::Stop> stop;
  std::optional<record::BatchHeader> doubted;  // the source's batch, which may be another history's
};
template <class T = void>
using Pulled = std::expected<T, Setback>;

[[nodiscard]] inline auto try_again(std::string why = {}) {
  return std::unexpected(Setback(std::move(why)));
}
// The problem will not pass by itself.
[[nodiscard]] inline auto halted(std::string why) {
  return std::unexpected(Setback(std::move(why), true));
}

using FetchedData = wire::FetchResponse::PartitionData;

class Sink {
 public:
  virtual ~Sink() = default;
  // Whether the topic's state lets this kind of link append.
  [[nodiscard]] virtual bool fits(const broker::Partition& partition) const = 0;
  // Finds out how far the source is copied.
  virtual rt::Task<Pulled<>> prepare(broker::Partition* partition) = 0;
  // Appends the new batches of a response, and moves the cursor.
  virtual rt::Task<Pulled<>> take(links::Batches batches, const FetchedData* data) = 0;
  // Whether the log can do without all below the source's start, for a reason of this sink's kind.
  // `first`: the source's first batches. Nothing leaves the decision to retention.
  virtual rt::Task<Pulled<std::optional<bool>>> can_pass_gap(storage::Log* log,
                                                             const links::Batches* first) = 0;
  virtual void report(const broker::Partition& partition, links::PullReport& told) = 0;
};

// What the source has told of a partition whose first fetch has not proved that it may go on.
struct Doubt {
  base::BrokerId leader{-1};
  links::Shown shown;
  bool compared = false;  // the batches that compaction has left do not contradict the mirror
  // The others are asked for at a gap.
  base::Offset began{0};       // a source that began as a mirror never had the records below
  base::Offset merged{0};      // so far the source has merged the log here
  base::Offset processed{-1};  // by the application of a repartition topic
  links::ExpiryFacts expiry;
  std::string problem;  // why some of them are missing
};

// What the source has told of its metadata, on the connection of the proof.
struct ToldPast {
  links::EpochWitness asked;
  links::SourcePast verdict = links::SourcePast::kKept;
  links::EpochWitness now;
};

struct Pull {
  // Null unless this node leads the partition, and may append to it for this link.
  [[nodiscard]] broker::Partition* writable() const;
  [[nodiscard]] Pulled<> append(broker::Partition& partition,
                                std::vector<record::StoredBatch> batches);
  void advance(const links::Mark& to);
  void begin_proof();
  // Whether a merge is to go on at an offset that no batch vouches for, as one from a lineage.
  [[nodiscard]] bool presumes() const;
  [[nodiscard]] links::SourcePast past_verdict() const;
  // Ends the proof, unless a stop holds.
  [[nodiscard]] Pulled<> go_on(links::Continuity found);

  // A stop or a skip counts only when the metadata has brought its note back, so a new leader knows
  // whatever this one did.
  [[nodiscard]] const links::CopyNote& intended() const {
    return wanted ? *wanted : target.stored.note;
  }
  void want(links::CopyNote note);
  void take_note(const links::StoredNote& stored);
  void note_epochs(const links::Batches& batches);
  // After the proof, and before the batches are taken.
  void note_witness(const links::Batches& batches);
  void note_last_batch();

  PullContext* context = nullptr;
  std::unique_ptr<Sink> sink;
  PullTarget target;
  bool prepared = false;
  std::uint32_t tails_lost = 0;  // of its partition, when it was prepared
  bool dropped = false;          // the puller has another one for the partition, or none

  base::BrokerId leader{-1};  // at the source; -1: to be looked up
  base::LeaderEpoch leader_epoch{-1};
  base::Instant retry_at;
  base::Backoff backoff{kPullBackoffMin, kPullBackoffMax};

  base::Offset cursor{0};                  // what to fetch next
  base::LeaderEpoch fetched_epoch{-1};     // of the last batch, for the source to check
  links::Mark last;                        // how far the source is copied
  bool proving = true;                     // the source has yet to show `last`
  std::weak_ptr<client::Channel> channel;  // a proof holds only for its connection
  std::optional<ToldPast> past;
  bool doubted = false;  // meanwhile it is in no lane
  Doubt doubt;
  int gap_failures = 0;  // of the requests that tell why the source has deleted records
  std::optional<links::CopyNote> wanted;  // in the place of the stored one
  std::optional<links::CopyNote> sent;    // to the controller
  base::Timestamp complete_at{0};         // when it last had all of its source
  // The bare offset from which a merge has gone back. The log may have any batch below it.
  base::Offset presumed{0};
  base::Offset flow_mark{0};  // replicas have to reach it before much more is appended
  std::size_t bytes_since_mark = 0;

  base::Offset source_start{-1};
  base::Offset empty_start{-1};  // a start from which the source has nothing that the link lacks
  base::Offset source_end{-1};
  base::Instant heard_at;
  base::Instant caught_up_at;
  std::string problem;
  bool stopped = false;  // the problem will not pass by itself
};
using PullRef = std::shared_ptr<Pull>;
using Pulls = std::map<base::TopicIdPartition, PullRef>;

// At least one batch of the source: that which holds the offset, or the next one.
rt::Task<Pulled<links::Batches>> source_batches(client::Cluster* source, PullRef pull,
                                                base::Offset from, std::int32_t bytes_max);

[[nodiscard]] std::unique_ptr<Sink> make_mirror_sink(Pull& pull);
[[nodiscard]] std::unique_ptr<Sink> make_merge_sink(Pull& pull);

}  // namespace moldau::linker
