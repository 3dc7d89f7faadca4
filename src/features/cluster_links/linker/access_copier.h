// AccessCopier copies ACLs, client quotas and SCRAM users from the source cluster of one link. The
// link's manager calls it in every round, and it applies the steps that links/access_plan.h decides
// on. It plans again only when something has changed at the source, in this cluster, or in the
// link's ledger (the link settings that record what has been copied). It runs on event loop 0.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "linker/access_source.h"
#include "linker/local_cluster.h"
#include "links/access_plan.h"

namespace moldau::linker {

class AccessCopier {
 public:
  using Note = wire::ReportLinksResponse::Access;
  using TopicPlans = std::map<base::TopicName, links::Plan>;

  explicit AccessCopier(LocalCluster& local_cluster) : local_cluster_(&local_cluster) {}

  // Reads the source if that is due, and stores the differences through the controller. `topics`
  // holds what the current round has planned for the link's topics. `left_out` names the topics
  // that the link's pattern does not match.
  rt::Task<> copy(client::Cluster* source, links::LinkSpec link, const TopicPlans* topics,
                  const links::LeftOut* left_out);
  // Returns why the latest copy() could not store all its changes, or an empty string if it could.
  [[nodiscard]] std::string trouble() const;
  // Returns one status report for each kind of item (ACLs, quotas, users) that the link copies.
  [[nodiscard]] const std::vector<Note>& notes() const { return notes_; }

 private:
  // The inputs of one planning pass, and the results of applying its steps.
  struct Pass {
    links::LinkSpec link;
    std::string source_id;
    broker::ImagePtr image;
    config::Values ledger;
    // True if the link applies the source's changes to this cluster in this pass.
    bool follows = false;
    // True if this cluster has replaced an earlier one with the same cluster id. The items that the
    // source reports as copied from this cluster then came from that earlier one.
    bool anew = false;
    // True if the link has no topics, so that only the cluster id identifies its source.
    bool by_id_alone = false;
    // Settings to store in the link's ledger (its record of what has been copied): positions in the
    // source's metadata log, which reveal a later rollback of the source, and the items that a
    // rollback has made outdated.
    config::Values past;
    // Why the source may not be the cluster from which the link has copied so far. Empty if nothing
    // suggests that.
    std::string doubt;
    std::map<metadata::AccessKind, Note> notes;
    std::vector<links::AccessStage> failed;
    // True if the controller did not store a change for a transient reason, so the plan must be
    // redone.
    bool outdated = false;
  };

  rt::Task<> ask_for_inherited(client::Cluster* source, std::string restored_id);
  rt::Task<bool> finds_unknown_copies(const Pass* pass);
  rt::Task<> decide_following(Pass* pass, const TopicPlans* topics, const links::LeftOut* left_out,
                              bool same_source);
  rt::Task<std::string> inputs_of(const Pass* pass);
  rt::Task<std::vector<links::AccessStep>> plan(Pass* pass);
  rt::Task<> store_past(Pass* pass);
  rt::Task<> take_stage(Pass* pass, std::span<const links::AccessStep> steps);

  LocalCluster* local_cluster_;
  SourceAccesses source_;
  // Used only if this cluster was restored from another cluster's object store. It holds, for each
  // kind, what the source had copied from that other cluster (links::AccessSituation::inherited).
  std::map<metadata::AccessKind, std::optional<links::Ledger>> inherited_;
  base::Instant ask_at_;
  // A digest of the inputs of the latest plan. An empty string forces a new plan.
  std::string planned_for_;
  base::Instant retry_at_ = base::kNever;
  // The number of consecutive passes that ended with Pass::outdated.
  int outdated_passes_ = 0;
  std::vector<Note> notes_;
};

}  // namespace moldau::linker
