// LinkNode is one broker's part in the links of its cluster. It has each loop follow the metadata
// and, on the broker with the lowest id, keeps a manager for each link and takes topics through
// their transitions. While the cluster has no link it has no task. Loop 0.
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
  // Also ends the connections to other clusters.
  void stop() override;
  rt::Task<> join() override;
  rt::Task<> remove_awaited_topics(broker::ApiContext* shard,
                                   std::set<base::TopicName>* names) override;
  // Of every link, also one of which this broker leads no partition. In link_metrics.cc.
  rt::Task<broker::MetricFamilies> metrics() override;

  rt::Task<wire::DescribeResidencyResponse> describe_residency(bool all_topics);
  [[nodiscard]] SourceReads& source_reads() { return reads_; }
  rt::Task<wire::ReportLinksResponse> report(wire::ReportLinksRequest request);
  rt::Task<wire::VisitSourceResponse> census(broker::RequestContext context, bool with_hidden);
  rt::Task<cuts::Result<cuts::Taken>> stored_cut(std::vector<base::TopicId> topics) override;
  [[nodiscard]] Home& home() { return home_; }

 private:
  void make_loops();
  rt::Task<> follow();
  void keep_managers(const metadata::Image& image);
  rt::Task<> retire(LinkManager* manager);
  rt::Task<> run_transitions();
  // False when no topic is in one.
  rt::Task<bool> take_transitions();
  // Takes the mark from the mirrors that have become whole, while any is filling.
  rt::Task<> watch_fillings();
  // Gives derived topics the rules that their origins have got since.
  rt::Task<> pass_rules_on();
  // After a pause: while a topic takes long to fail back, and once when it is promoted again.
  rt::Task<> abort_abandoned(bool if_failing_back);
  rt::Task<> stop_all();

  Home home_;
  SourceReads reads_{home_};
  std::optional<metadata::Image::Configs> seen_;
  bool following_ = false;
  bool changed_ = false;
  bool in_transitions_ = false;
  bool watching_fillings_ = false;
  bool passing_rules_on_ = false;
  rt::Signal pause_{home_.loop()};
  std::vector<std::unique_ptr<LoopLinks>> loops_;
  std::vector<std::unique_ptr<LoopPromotions>> promotions_;
  LinkRates rates_;
  MergeMemories memories_;
  std::map<std::string, std::unique_ptr<LinkManager>> managers_;  // by link
  // Of each link, what commands change: a manager is told when that is different.
  std::map<std::string, std::string> commanded_;
  std::vector<std::unique_ptr<LinkManager>> retiring_;
  std::map<base::TopicName, std::string> transition_problems_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::linker
