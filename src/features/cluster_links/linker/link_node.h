// LinkNode is the entry point of cluster links in one broker. It passes each metadata image to the
// LoopLinks of every event loop. On the active broker with the lowest id, it also runs a
// LinkManager for each link and drives topics through promotion and failback. It starts no task
// while the cluster has no link. It lives on event loop 0.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "apis/feature.h"
#include "cuts/cuts.h"
#include "linker/append_rules.h"
#include "linker/link_manager.h"
#include "linker/link_requests.h"
#include "linker/loop_links.h"
#include "linker/loop_promotions.h"
#include "linker/source_reads.h"
#include "rt/sync.h"

namespace moldau::linker {

class LinkNode final : public broker::Feature, public cuts::MirroredCuts {
 public:
  explicit LinkNode(broker::BrokerServices& broker);

  void add_apis(broker::ApiTable& table) override { broker::add_link_apis(table, this); }
  std::unique_ptr<broker::PartitionFeature> for_partitions(
      broker::ReplicaManager& replicas) override {
    return make_append_rules(replicas);
  }
  void began_serving() override { image_applied(); }
  void image_applied() override;
  // Stops all tasks, and closes the connections to other clusters.
  void stop() override;
  rt::Task<> join() override;
  rt::Task<> remove_awaited_topics(broker::ApiContext* shard,
                                   std::set<base::TopicName>* names) override;
  // Returns the metrics of every link, even one for which this broker leads no partition. It is
  // defined in link_metrics.cc.
  rt::Task<broker::MetricFamilies> metrics() override;

  rt::Task<wire::DescribeResidencyResponse> describe_residency(bool all_topics);
  [[nodiscard]] SourceReads& source_reads() { return reads_; }
  rt::Task<wire::ReportLinksResponse> report(wire::ReportLinksRequest request);
  rt::Task<wire::VisitSourceResponse> census(broker::RequestContext context, bool with_hidden);
  rt::Task<cuts::Result<cuts::Taken>> stored_cut(std::vector<base::TopicId> topics) override;
  [[nodiscard]] LocalCluster& local_cluster() { return local_cluster_; }

 private:
  void make_loops();
  rt::Task<> follow();
  void keep_managers(const metadata::Image& image);
  rt::Task<> retire(LinkManager* manager);
  rt::Task<> run_transitions();
  // Advances each topic that is being promoted (from a mirror to a writable topic) or is failing
  // back (the reverse). Returns false if there is no such topic, or if this broker does not manage
  // the links.
  rt::Task<bool> take_transitions();
  // Watches the mirrors of compacted topics that are flagged as filling (still making their first
  // copy), and clears the flag of each that has caught up. It ends when none is left.
  rt::Task<> watch_fillings();
  // Propagates residency rules, which keep a topic's bytes in certain regions, to derived topics
  // such as TOPIC.diverged-N. That is needed when the topic that they derive from has received a
  // rule since their creation.
  rt::Task<> pass_rules_on();
  // Waits a few seconds, and then calls LoopPromotions::abort_abandoned() on every event loop,
  // which aborts transactions whose producers have moved to another cluster. It runs repeatedly
  // while a failback (a writable topic becomes a mirror again) takes long, and once when a topic
  // that has failed back is promoted again. With `if_failing_back`, it does nothing if the failback
  // has ended meanwhile.
  rt::Task<> abort_abandoned(bool if_failing_back);
  rt::Task<> stop_all();

  LocalCluster local_cluster_;
  SourceReads reads_{local_cluster_};
  std::optional<metadata::Image::Configs> seen_;
  bool following_ = false;
  bool changed_ = false;
  bool in_transitions_ = false;
  bool watching_fillings_ = false;
  bool passing_rules_on_ = false;
  rt::Signal pause_{local_cluster_.loop()};
  std::vector<std::unique_ptr<LoopLinks>> loops_;
  std::vector<std::unique_ptr<LoopPromotions>> promotions_;
  std::vector<broker::PacedLog> awaited_logs_;  // one for each loop
  LinkRates rates_;
  MergeMemories memories_;
  // The manager of each link, by link name. Empty unless this broker manages the links.
  std::map<std::string, std::unique_ptr<LinkManager>> managers_;
  // For each link, a snapshot of what operators' commands change: its settings, and its topics'
  // counters of state changes (links::TopicState::step). When it differs from the previous
  // snapshot, the link's manager starts a round at once.
  std::map<std::string, std::string> commanded_;
  std::vector<std::unique_ptr<LinkManager>> retiring_;
  std::map<base::TopicName, std::string> transition_problems_;
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

}  // namespace moldau::linker
