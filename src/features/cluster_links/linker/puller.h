// Puller copies the partitions that one loop leads from the source of one link: one fetch at a time
// from each of the source's leaders, appended here without being unpacked. A mirror goes on at the
// end of its log, and a merged topic at its checkpoint, so a new leader needs nothing of the old
// one. Whenever it resumes, the source has to show what was last copied (links/continuity.h). One
// loop; stop() is awaited before its end.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "link_state/linked_topic.h"
#include "linker/source.h"
#include "links/checkpoints.h"
#include "links/disputes.h"
#include "links/pull_session.h"
#include "links/stops.h"
#include "links/versions.h"
#include "replication/throttle.h"
#include "rt/sync.h"
#include "server/paced_log.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::linker {

class Home;

inline constexpr base::Duration kPullBackoffMin = std::chrono::milliseconds(10);
inline constexpr base::Duration kPullBackoffMax = std::chrono::seconds(1);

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
  std::string peer_cluster_id;
  base::ProducerId own_origin;
  std::shared_ptr<Table> table;
};

// The batch that holds the offset, or the next one. Nothing on any trouble.
rt::Task<std::optional<record::BatchHeader>> source_batch_at(client::Cluster* cluster,
                                                             const PullTarget* target,
                                                             base::Offset offset);

class Puller {
 public:
  // A link without settings is the own cluster.
  Puller(broker::ReplicaManager& replicas, Home& home, OwnCluster& own, links::LinkSpec link,
         PullKind kind, std::string region);

  // The link has the same connection() as before.
  void follow(links::LinkSpec link, std::vector<PullTarget> targets);
  // Of each fetch, where the memory is short of the usual size. A first batch comes in any case,
  // so a response that is larger all the same needs one of `turns`.
  void limit_fetches(std::int64_t bytes, rt::Semaphore& turns) {
    fetch_bytes_max_ = bytes;
    large_turns_ = &turns;
  }
  // Null: no limit.
  void limit_rate(std::shared_ptr<broker::ReplicationThrottle> rate) { rate_ = std::move(rate); }
  // Nothing when it does not pull that partition.
  [[nodiscard]] std::optional<links::PullReport> report(const broker::Partition& partition);
  rt::Task<> stop();

 private:
  using FetchedData = wire::FetchResponse::PartitionData;

  // The first fetch has not proved that the partition may go on.
  struct Doubt {
    base::BrokerId leader{-1};
    links::Shown shown;
    base::Offset began{0};  // a source that began as a mirror never had the records below
    bool compared = false;  // the batches that compaction has left do not contradict the mirror
  };

  // What the source has told of its metadata, on the connection of the proof.
  struct ToldPast {
    links::EpochWitness asked;
    links::SourcePast verdict = links::SourcePast::kKept;
    links::EpochWitness now;
  };

  // The source starts below the offset at which the link began.
  struct LowerStart {
    base::Offset offset{-1};
    int looks_left = 0;  // 0 once it is known whether records lie there
  };

  struct Pull {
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
    LowerStart lower_start;
    std::optional<Doubt> doubt;             // meanwhile it is in no lane
    std::optional<links::CopyNote> wanted;  // in the place of the stored one
    std::optional<links::CopyNote> sent;    // to the controller
    bool takes_own = false;  // a table takes back its own writes, until it has all of its peer
    base::Offset compacted_upto{0};  // as in its report
    base::Offset new_start{-1};      // of a mirror that has begun above offset 0
    base::Timestamp complete_at{0};  // when a mirror last had all of its source
    links::Checkpoint pending;       // committed once the high watermark has reached its own_end
    links::Checkpoint committed;
    links::HeldBatches held;
    // The bare offset from which a merge has gone back. The log may have any batch below it.
    base::Offset presumed{0};
    base::Offset flow_mark{0};  // replicas have to reach it before much more is appended
    std::size_t bytes_since_mark = 0;

    base::Offset source_end{-1};
    base::Instant heard_at;
    base::Instant caught_up_at;
    base::Instant awaits_term_since = base::kNever;
    std::string problem;
    bool stopped = false;  // the problem will not pass by itself
  };
  using PullRef = std::shared_ptr<Pull>;
  // It outlives its lane, so that a partition that keeps trying leaves no sessions behind.
  struct Session {
    links::PullSession state;
    std::weak_ptr<client::Channel> channel;
    base::Instant next_look;                      // at the partitions without news
    base::Instant disowned_since = base::kNever;  // the first NOT_LEADER_OR_FOLLOWER on the channel
  };

  // puller.cc
  rt::Task<> run();
  rt::Task<> connect();
  rt::Task<> prepare(PullRef pull);
  rt::Task<> find_leaders();
  void join_lane(Pull& pull, base::BrokerId leader);
  rt::Task<> take(PullRef pull, FetchedData data);
  void take_error(Pull& pull, wire::ErrorCode error);
  // False when the partition's replicas are too far behind.
  rt::Task<bool> wait_for_room(PullRef pull);
  // Null unless this node leads the partition, and may append to it for this link.
  [[nodiscard]] broker::Partition* writable(const Pull& pull) const;
  // False when it was refused.
  [[nodiscard]] bool append(Pull& pull, broker::Partition& partition,
                            std::vector<record::StoredBatch> batches);
  void retry(Pull& pull, std::string problem = {});
  void halt(Pull& pull, std::string problem);

  // puller_proof.cc
  rt::Task<> recall_last_import(PullRef pull, broker::Partition* partition);
  static void advance(Pull& pull, const links::Mark& last);
  static void begin_proof(Pull& pull);
  // Before each fetch.
  static void fetches_over(Pull& pull, const std::shared_ptr<client::Channel>& channel);
  // False when it must not go on yet. Else only new batches are left.
  [[nodiscard]] bool take_proof(Pull& pull, links::Batches& batches);
  void doubt(Pull& pull, std::optional<record::BatchHeader> batch);
  rt::Task<> examine();
  rt::Task<std::vector<Doubt>> ask_about(const std::vector<PullRef>* pulls);
  // False when the doubt remains until the two logs have been compared.
  [[nodiscard]] bool settle(Pull& pull, const Doubt& asked);
  // Whether a merge is to go on at an offset that no batch vouches for, as one from a lineage.
  [[nodiscard]] bool presumes(const Pull& pull) const;
  rt::Task<bool> test_presumption(PullRef pull, Doubt asked);
  // Whether compaction has taken a mirror's last batch from the source, and may have left earlier
  // ones.
  [[nodiscard]] bool has_remains(const Pull& pull, const Doubt& asked) const;
  rt::Task<bool> test_remains(PullRef pull, Doubt asked);
  rt::Task<bool> stop_for_loss(PullRef pull, links::Shown shown);
  rt::Task<std::optional<links::Mark>> find_divergence(PullRef pull, broker::Partition* partition,
                                                       links::Shown shown);

  // puller_past.cc
  // Before each fetch. It sends nothing once the partitions are proved. Yields the problem, if any.
  rt::Task<std::string> ask_pasts(client::Channel* channel, const std::vector<PullRef>* pulls);
  [[nodiscard]] static links::SourcePast past_of(const Pull& pull);
  // After the proof, and before the batches are taken.
  void note_witness(Pull& pull, const links::Batches& batches);

  // puller_notes.cc
  [[nodiscard]] static const links::CopyNote& intended(const Pull& pull [[clang::lifetimebound]]);
  void want(Pull& pull, links::CopyNote note);
  rt::Task<> store_notes();
  void take_note(Pull& pull, const links::StoredNote& stored);
  // Ends the proof, unless a stop holds.
  [[nodiscard]] bool go_on(Pull& pull, links::Continuity found);
  void meet_gap(Pull& pull, const Doubt& asked);
  void stop_at(Pull& pull, const links::Stop& stop);
  void halt_as_stored(Pull& pull);
  void note_last_batch(Pull& pull);
  void note_epochs(Pull& pull, const links::Batches& batches);

  // puller_below.cc
  // After the proof.
  void note_source_start(Pull& pull, base::Offset start);
  rt::Task<> look_below_all();
  rt::Task<> look_below(PullRef pull);

  // puller_fetch.cc
  rt::Task<> run_lane(base::BrokerId leader);
  [[nodiscard]] wire::FetchRequest request_for(const std::vector<PullRef>& pulls,
                                               const client::Channel& channel,
                                               std::int16_t version) const;
  rt::Task<> fetch(base::BrokerId leader, std::vector<PullRef> pulls);
  rt::Task<> take_all(Session* session, std::vector<PullRef> pulls, wire::FetchResponse response);

  // puller_mirror.cc
  [[nodiscard]] bool awaits_term(Pull& pull, const links::Batches& batches) const;
  rt::Task<bool> prepare_mirror(PullRef pull, broker::Partition* partition);
  [[nodiscard]] bool may_have_missed_tombstones(Pull& pull, const broker::Partition& partition,
                                                const links::Batches& batches) const;
  [[nodiscard]] bool abort_before_gap(Pull& pull, broker::Partition& partition,
                                      base::Offset gap_end);
  [[nodiscard]] bool abort_purged(Pull& pull, const storage::Log& log,
                                  const std::set<base::ProducerId>& purged,
                                  std::vector<record::StoredBatch>& batches);
  [[nodiscard]] bool take_mirrored(Pull& pull, links::Batches batches, base::Offset source_end,
                                   const std::set<base::ProducerId>& purged);
  rt::Task<> move_start(PullRef pull);

  // puller_purged.cc
  // Within an accepted range, the producers of whose open transaction the source has no copied
  // batch left. Nothing on any trouble.
  rt::Task<std::optional<std::set<base::ProducerId>>> find_purged(PullRef pull,
                                                                  const links::Batches* batches,
                                                                  base::Offset source_start);

  // puller_disputed.cc
  // As import_all(), without the disputed batches that the log has.
  rt::Task<bool> import_missing(PullRef pull, links::Batches batches);
  rt::Task<std::string> find_held(PullRef pull, storage::Log* log, const links::Batches* wanted,
                                  links::HeldBatches* held);

  // puller_merge.cc
  void prepare_merge(Pull& pull, const broker::Partition& partition);
  [[nodiscard]] links::ImportTerms terms_for(const Pull& pull,
                                             const broker::Partition& partition) const;
  rt::Task<bool> take_merged(PullRef pull, links::Batches batches,
                             std::vector<links::AbortedFrom> aborted);
  [[nodiscard]] bool import_all(Pull& pull, const links::Batches& batches);
  rt::Task<bool> import_winners(PullRef pull, links::Batches batches);
  // The next committed batches of the log below `end`. It moves `from` behind them.
  rt::Task<std::expected<links::Batches, std::string>> read_own(PullRef pull, storage::Log* log,
                                                                base::Offset* from,
                                                                base::Offset end);
  rt::Task<std::string> scan_to_end(PullRef pull, storage::Log* log, const links::Batches* imports);
  rt::Task<std::expected<links::Judged, std::string>> judge_in_turn(PullRef pull,
                                                                    broker::Partition* partition,
                                                                    const links::Batches* batches);
  rt::Task<bool> keep_losers(PullRef pull, std::vector<record::StoredBatch> losers);
  static void note_committed(Pull& pull, const storage::Log& log);

  broker::ReplicaManager* replicas_;
  rt::Loop* loop_;
  Home* home_;  // of loop 0
  OwnCluster* own_;
  links::LinkSpec link_;
  PullKind kind_;
  std::int64_t fetch_bytes_max_ = INT64_MAX;
  rt::Semaphore* large_turns_ = nullptr;
  std::string region_;
  broker::PacedLog log_;
  std::map<base::TopicIdPartition, PullRef> pulls_;
  std::set<base::BrokerId> lanes_;  // the source's leaders that have a task
  std::map<base::BrokerId, Session> sessions_;
  std::shared_ptr<broker::ReplicationThrottle> rate_;
  bool changed_ = false;
  bool looking_below_ = false;
  bool examining_ = false;
  bool storing_ = false;
  rt::Signal pause_{*loop_};
  std::unique_ptr<client::Cluster> source_;
  // The source again, for requests that shall not wait behind a fetch.
  std::unique_ptr<client::Cluster> examiner_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::linker
