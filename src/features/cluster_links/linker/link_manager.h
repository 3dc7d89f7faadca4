// LinkManager compares the topics of one link with their source, round after round, and has the
// controller make the changes that links/plan.h decides on. It runs on one broker of the cluster,
// and knows nothing that another could not find out again. Loop 0; stop() is awaited before its
// end.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "linker/access_copier.h"
#include "linker/group_copier.h"
#include "linker/home.h"
#include "linker/left_out.h"
#include "linker/state_carrier.h"
#include "linker/table_proof.h"
#include "links/survey.h"
#include "links/switchover_plan.h"
#include "replication/throttle.h"
#include "rt/sync.h"
#include "server/paced_log.h"

namespace moldau::linker {

// The links into a merged topic share what they have heard.
using MergeMemories = std::map<base::TopicId, links::MergeMemory>;

class LinkManager {
 public:
  LinkManager(Home& home, MergeMemories& memories, links::LinkSpec link);

  // Whether it is for this link, as it connects to the source and is named there.
  [[nodiscard]] bool serves(const links::LinkSpec& link) const;
  // A command has changed the link or one of its topics: the next round begins now.
  void hurry();
  // Has a round read everything afresh, unless one has begun to since then. True until it ends.
  [[nodiscard]] bool check(base::Instant since);
  // Nothing before the first round has ended.
  [[nodiscard]] std::optional<links::LinkNote> note() const;
  rt::Task<> stop();

 private:
  struct Round;
  struct KnownSettings {
    base::TopicId id;
    base::Instant learned;
    config::Values values;
  };
  struct ListedTopic {
    links::SourceTopic topic;
    bool internal = false;
    wire::ErrorCode error = wire::ErrorCode::kNone;
  };
  struct HeardEnds {
    links::Offsets ends;
    base::Instant at;
  };

  // link_manager.cc
  rt::Task<> run();
  // Each yields the problem of the link as a whole, if there is one.
  rt::Task<std::string> take_round(Round* round);
  void leave_out(Round& round) const;
  void plan(Round& round);
  rt::Task<> learn_fork_points(Round* round);
  rt::Task<> prove_tables(Round* round);
  rt::Task<> follow_cuts(Round* round);
  // False when there was nothing to store.
  rt::Task<bool> carry_out(Round* round);
  void take_refusal(Round& round, const base::TopicName& name, const links::Change& refused,
                    const std::string& why) const;
  void keep_notes(const Round& round, std::string problem);

  // link_manager_promotion.cc
  // Leaves the changes that seal topics only in switchovers that have their records and offsets.
  rt::Task<std::string> copy_groups(Round* round);
  // The same for share groups and the settings of groups.
  rt::Task<> carry_state(Round* round, const std::vector<links::Switchover>* drained);
  [[nodiscard]] MirroredTopics mirrored(const Round& round,
                                        const std::vector<links::Switchover>& drained) const;
  // Of topics that have left Apache Kafka, which cannot be fenced.
  rt::Task<> look_for_late_records(Round* round);
  void note_sources(const Round& round, links::LinkNote& note) const;

  // link_manager_source.cc
  rt::Task<std::string> find_topics(Round* round);
  rt::Task<std::string> learn_settings(Round* round);
  void refuse_unfit_merges(Round& round) const;
  rt::Task<std::string> visit(Round* round);
  rt::Task<> learn_ends(Round* round);
  rt::Task<> learn_starts(Round* round);

  // link_manager_pace.cc
  // Brings `listed_` up to date.
  rt::Task<client::ClientResult<void>> list_topics(Round* round);
  rt::Task<client::ClientResult<void>> list_by_metadata(Round* round, bool is_moldau);
  // Sends only the topics whose answers are not known, and responds for all.
  rt::Task<client::ClientResult<wire::VisitSourceResponse>> visit_changed(
      Round* round, wire::VisitSourceRequest request);
  // Of these topics, the ones whose ends the source is asked for now. It knows their leaders then.
  rt::Task<std::vector<base::TopicName>> choose_for_ends(Round* round,
                                                         std::vector<base::TopicName> names);
  void take_fetched_ends(const Round& round);

  Home* home_;
  MergeMemories* memories_;
  rt::Loop* loop_;
  links::LinkSpec link_;
  config::LinkCaller caller_;
  broker::PacedLog log_;
  std::map<base::TopicName, KnownSettings> settings_;
  std::vector<ListedTopic> listed_;
  base::Instant list_again_at_;  // of Apache Kafka
  links::Survey survey_;
  links::VisitMemory visits_;
  std::map<base::TopicName, HeardEnds> ends_;
  std::set<base::TopicName> fetching_;  // their leaders here have just heard of their ends
  broker::ReplicationThrottle ends_pace_;
  std::set<base::TopicId> announced_;  // the source has heard that their copying begins
  AccessCopier access_{*home_};
  LeftOutTopics left_out_;
  CutKeeper cuts_{*home_};
  GroupCopier copier_{*home_, cuts_};
  StateCarrier carrier_{*home_};
  TableScans table_scans_;
  std::string groups_problem_;  // of the copier's latest copy
  base::Instant next_late_look_;
  std::optional<links::LinkNote> note_;
  bool hurried_ = false;
  bool check_wanted_ = false;
  bool checking_ = false;  // in this round
  std::optional<base::Instant> check_began_;
  rt::Signal pause_{*loop_};
  std::unique_ptr<client::Cluster> source_;
  rt::Scope scope_;  // last: its frames use the members above
};

// What one round has found. All of it is judged by one image.
struct LinkManager::Round {
  broker::ImagePtr image;
  base::Instant began;
  std::size_t source_partitions = 0;  // of all its topics
  std::vector<links::SourceTopic> topics;
  // For each topic of the source; one that has a plan before it is planned goes no further.
  std::map<base::TopicName, links::Plan> plans;
  links::Reports reports;
  links::Situation situation;  // of the plans
  // The topics of which the controller has refused a change, each with what is left to try instead.
  std::map<base::TopicName, std::vector<links::Change>> refused;
  bool surveyed = false;       // the source has told its changes
  bool knows_leaders = false;  // it has responded to Metadata
  bool draining = false;
  bool changed = false;
};

}  // namespace moldau::linker
