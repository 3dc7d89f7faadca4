// CutKeeper requests cuts from the source cluster of one link, and stores the newest cut that the
// mirror topics have reached. A cut is a set of end offsets that splits no transaction; a failover
// truncates to it (docs/internals/cuts.md). The object runs on event loop 0. Await stop() before
// destroying it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "linker/local_cluster.h"
#include "links/cut_plan.h"
#include "rt/sync.h"

namespace moldau::linker {

class CutKeeper {
 public:
  explicit CutKeeper(LocalCluster& local_cluster)
      : local_cluster_(&local_cluster), loop_(&local_cluster.loop()), scope_(*loop_) {}

  // Updates the link and the topics for which cuts (end offsets that split no transaction) are
  // kept. LinkManager calls this in every round before it applies the round's changes, so a topic
  // has a cut before it becomes a mirror.
  rt::Task<> follow(client::Cluster* source, links::LinkSpec link, links::CutScope topics,
                    const links::Reports* reports);
  // Makes the source take a new cut soon, even if no transaction has committed since the last one.
  void renew() { outdated_ = true; }
  // Returns false while the link cannot have any cut, because the source offers none or this
  // cluster cannot store one.
  [[nodiscard]] bool has_cuts() const {
    return source_knows_cuts_ && source_gives_cuts_ && can_store_;
  }
  // Starts waiting for a cut that is requested after this call. It replaces any earlier wait.
  void await_next();
  // Returns whether the cut that await_next() waits for is stored, and the mirrors have all its
  // records.
  [[nodiscard]] bool has_awaited() const { return awaited_ && awaited_->ends.empty(); }
  // Writes the age of the stored cut, and any error that blocks a newer one, into the link's
  // status.
  void add_to_note(links::LinkNote& note) const;
  rt::Task<> stop();

 private:
  void look_at_mirrors(const links::Reports& reports);
  void forget_pending();
  void look_at_awaited(const links::Reports& reports);
  rt::Task<> keep_asking();
  // Sends one TakeCut request to the source. Returns true if the response has a new cut.
  rt::Task<bool> ask();
  rt::Task<> keep_storing();
  rt::Task<> store_reached(links::TopicCuts beginning);
  void sweep(links::TopicCuts& cuts, const metadata::Image& image) const;
  rt::Task<bool> store(broker::ImagePtr image, const links::TopicCuts* cuts,
                       std::optional<base::Timestamp> time);

  LocalCluster* local_cluster_;
  rt::Loop* loop_;
  links::LinkSpec link_;
  links::CutScope topics_;
  // The mirrors to which the cuts in `pending_` apply. Each name maps to the topic id and to the
  // time at which the topic became a mirror.
  std::map<std::string, std::pair<base::TopicId, base::Timestamp>> mirrors_;
  std::size_t partitions_ = 0;
  // The cuts received from the source that the mirrors have yet to reach, oldest first.
  std::vector<links::SourceCut> pending_;
  std::int64_t stamp_ = 0;
  std::uint64_t forgettings_ = 0;
  bool outdated_ = false;
  bool started_ = false;
  bool source_knows_cuts_ = true;
  bool source_gives_cuts_ = true;
  bool can_store_ = true;
  // When the newest cut was requested.
  base::Instant asked_;
  std::optional<base::Instant> awaited_from_;
  std::optional<links::AwaitedEnds> awaited_;
  links::AwaitedEnds::Ends reached_;
  std::string awaited_obstacle_;
  base::Instant renew_at_;
  base::Instant store_at_;
  // The stored cut includes every transaction that committed at the source before this time.
  std::optional<base::Timestamp> good_until_;
  std::string source_problem_;
  std::string obstacle_;
  // Held by any task that changes `pending_` or stores a cut.
  rt::Mutex turn_{*loop_};
  rt::Signal news_{*loop_};
  // A separate client for the source. A TakeCut response takes a while, and the manager's requests
  // must not queue behind it.
  std::unique_ptr<client::Cluster> source_;
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

}  // namespace moldau::linker
