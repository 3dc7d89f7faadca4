// Puller copies the partitions that one loop leads from the source of one link: one fetch at a time
// from each of the source's leaders, appended here without being unpacked. It stores nothing of its
// own. A mirror goes on at the end of its log, and a merged topic at its checkpoint, so a new
// leader needs nothing of the old one. A partition that must stop keeps trying, and so finds its
// reason again after a restart. One loop; stop() is awaited before its end.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "linker/source.h"
#include "links/linked_topic.h"
#include "links/pull_session.h"
#include "links/versions.h"
#include "replication/throttle.h"
#include "rt/sync.h"
#include "server/paced_log.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::linker {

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
  base::Offset from{0};  // a side topic's boundary; a merged topic's checkpoint
  base::Timestamp synced{0};
  std::string peer_cluster_id;
  base::ProducerId own_origin;
  std::shared_ptr<Table> table;
};

class Puller {
 public:
  // A link without settings is the own cluster.
  Puller(broker::ReplicaManager& replicas, OwnCluster& own, links::LinkSpec link, PullKind kind,
         std::string region);

  // The link has the same connection() as before.
  void follow(links::LinkSpec link, std::vector<PullTarget> targets);
  // Of each fetch, where the memory is short of the usual size.
  void limit_fetches(std::int64_t bytes) { fetch_bytes_max_ = bytes; }
  // Null: no limit.
  void limit_rate(std::shared_ptr<broker::ReplicationThrottle> rate) { rate_ = std::move(rate); }
  // Nothing when it does not pull that partition.
  [[nodiscard]] std::optional<links::PullReport> report(const broker::Partition& partition);
  rt::Task<> stop();

 private:
  using FetchedData = wire::FetchResponse::PartitionData;

  // Everything below `cursor` is committed here once the high watermark has reached `end`.
  struct Progress {
    base::Offset cursor{-1};
    base::Offset end{-1};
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

    base::Offset cursor{0};               // what to fetch next
    base::LeaderEpoch fetched_epoch{-1};  // of the last batch, for the source to check
    // A mirror's last batch, until the source has shown that it has the same.
    std::optional<record::BatchHeader> unverified;
    base::Offset new_start{-1};      // of a mirror that has begun above offset 0
    base::Timestamp complete_at{0};  // when a mirror last had all of its source
    Progress pending;
    base::Offset committed{-1};
    base::Offset flow_mark{0};  // replicas have to reach it before much more is appended
    std::size_t bytes_since_mark = 0;

    base::Offset source_end{-1};
    base::Instant heard_at;
    base::Instant caught_up_at;
    std::string problem;
    bool stopped = false;  // the problem will not pass by itself
  };
  using PullRef = std::shared_ptr<Pull>;
  // It outlives its lane, so that a partition that keeps trying leaves no sessions behind.
  struct Session {
    links::PullSession state;
    base::Instant next_look;  // at the partitions without news
  };

  // puller.cc
  rt::Task<> run();
  rt::Task<> connect();
  rt::Task<> prepare(PullRef pull);
  rt::Task<> find_leaders();
  rt::Task<> take(PullRef pull, FetchedData data);
  void take_error(Pull& pull, wire::ErrorCode error);
  rt::Task<> return_into_range(PullRef pull);
  // False when the partition's replicas are too far behind.
  rt::Task<bool> wait_for_room(PullRef pull);
  // Null unless this node leads the partition, and may append to it for this link.
  [[nodiscard]] broker::Partition* writable(const Pull& pull) const;
  // False when it was refused.
  [[nodiscard]] bool append(Pull& pull, broker::Partition& partition,
                            std::vector<record::StoredBatch> batches);
  void retry(Pull& pull, std::string problem = {});
  void halt(Pull& pull, std::string problem);
  [[nodiscard]] bool skips_lost() const;

  // puller_fetch.cc
  rt::Task<> run_lane(base::BrokerId leader);
  [[nodiscard]] wire::FetchRequest request_for(const std::vector<PullRef>& pulls,
                                               const client::Channel& channel,
                                               std::int16_t version) const;
  rt::Task<> fetch(base::BrokerId leader, std::vector<PullRef> pulls);
  rt::Task<> take_all(Session* session, std::vector<PullRef> pulls, wire::FetchResponse response);

  // puller_mirror.cc
  rt::Task<bool> prepare_mirror(PullRef pull, broker::Partition* partition);
  [[nodiscard]] bool verify(Pull& pull, links::Batches& batches);
  [[nodiscard]] bool may_have_missed_tombstones(Pull& pull, const broker::Partition& partition,
                                                const links::Batches& batches) const;
  [[nodiscard]] bool take_mirrored(Pull& pull, links::Batches batches, base::Offset source_end);
  rt::Task<> move_start(PullRef pull);

  // puller_merge.cc
  void prepare_merge(Pull& pull, const broker::Partition& partition) const;
  [[nodiscard]] links::ImportTerms terms_for(const Pull& pull,
                                             const broker::Partition& partition) const;
  rt::Task<bool> take_merged(PullRef pull, links::Batches batches,
                             std::vector<links::AbortedFrom> aborted);
  [[nodiscard]] bool import_all(Pull& pull, const links::Batches& batches);
  rt::Task<bool> import_winners(PullRef pull, links::Batches batches);
  rt::Task<std::string> scan_to_end(PullRef pull, storage::Log* log, const links::Batches* imports);
  rt::Task<std::expected<links::Judged, std::string>> judge_in_turn(PullRef pull,
                                                                    broker::Partition* partition,
                                                                    const links::Batches* batches);
  rt::Task<bool> keep_losers(PullRef pull, std::vector<record::StoredBatch> losers);
  static void note_committed(Pull& pull, const storage::Log& log);

  broker::ReplicaManager* replicas_;
  rt::Loop* loop_;
  OwnCluster* own_;
  links::LinkSpec link_;
  PullKind kind_;
  std::int64_t fetch_bytes_max_ = INT64_MAX;
  std::string region_;
  broker::PacedLog log_;
  std::map<base::TopicIdPartition, PullRef> pulls_;
  std::set<base::BrokerId> lanes_;  // the source's leaders that have a task
  std::map<base::BrokerId, Session> sessions_;
  std::shared_ptr<broker::ReplicationThrottle> rate_;
  bool changed_ = false;
  rt::Signal pause_{*loop_};
  std::unique_ptr<client::Cluster> source_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::linker
