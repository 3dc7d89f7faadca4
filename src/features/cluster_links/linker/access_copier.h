// AccessCopier carries out links/access_plan.h for one link, in its manager's rounds. It plans
// only when the source, this cluster or the ledger has changed. Loop 0.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "linker/access_source.h"
#include "linker/home.h"
#include "links/access_plan.h"

namespace moldau::linker {

class AccessCopier {
 public:
  using Note = wire::ReportLinksResponse::Access;
  using TopicPlans = std::map<base::TopicName, links::Plan>;

  explicit AccessCopier(Home& home) : home_(&home) {}

  // `topics`: what the round has planned for the link's topics.
  rt::Task<> copy(client::Cluster* source, links::LinkSpec link, const TopicPlans* topics,
                  const links::LeftOut* left_out);
  // Empty when the latest copy() has stored all that it should.
  [[nodiscard]] std::string trouble() const;
  // One for each kind that the link copies.
  [[nodiscard]] const std::vector<Note>& notes() const { return notes_; }

 private:
  // One planning, and what has come of its steps.
  struct Pass {
    links::LinkSpec link;
    std::string source_id;
    broker::ImagePtr image;
    config::Values ledger;
    bool follows = false;
    bool anew = false;
    bool by_id_alone = false;  // the link has no topics to tell its source by
    config::Values past;       // the marks and outdated items to store
    std::string doubt;         // that the source is the cluster of the ledger
    std::map<metadata::AccessKind, Note> notes;
    std::vector<links::AccessStage> failed;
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

  Home* home_;
  SourceAccesses source_;
  std::map<metadata::AccessKind, std::optional<links::Ledger>> inherited_;  // see AccessSituation
  base::Instant ask_at_;
  std::string planned_for_;  // empty: plan again
  base::Instant retry_at_ = base::kNever;
  int outdated_passes_ = 0;  // in a row
  std::vector<Note> notes_;
};

}  // namespace moldau::linker
