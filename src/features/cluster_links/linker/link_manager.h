// LinkManager is the control loop of one cluster link. In each round it compares the link's topics
// with those of the source cluster, and asks the controller for the changes that links/plan.h
// decides on. It runs on one broker of the cluster, and holds no state that another broker could
// not rebuild. It lives on event loop 0. Await stop() before destroying it.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "linker/access_copier.h"
#include "linker/group_copier.h"
#include "linker/left_out.h"
#include "linker/local_cluster.h"
#include "linker/state_carrier.h"
#include "linker/table_proof.h"
#include "links/survey.h"
#include "links/switchover_plan.h"
#include "replication/throttle.h"
#include "rt/sync.h"
#include "server/paced_log.h"

namespace moldau::linker {

// In-memory planning state for each merged topic (one that clients write in several regions). The
// managers of all links into such a topic share its entry.
using MergeMemories = std::map<base::TopicId, links::MergeMemory>;

class LinkManager {
 public:
  LinkManager(LocalCluster& local_cluster, MergeMemories& memories, links::LinkSpec link);

  // Returns whether this manager can go on serving `link`: the name, the connection settings and
  // the region that is declared to the source are all unchanged.
  [[nodiscard]] bool serves(const links::LinkSpec& link) const;
  // Starts the next round at once. It is called when a command has changed the link or one of its
  // topics.
  void hurry();
  // Requests a round that reads everything from the source again, bypassing caches, unless such a
  // round began at or after `since`, and could compare the groups of `topics`. Returns true until
  // that round has ended.
  [[nodiscard]] bool check(base::Instant since, const std::set<base::TopicId>& topics);
  // Returns the status of the link and its topics, or nullopt before the first round has ended.
  [[nodiscard]] std::optional<links::LinkNote> note() const;
  rt::Task<> stop();

 private:
  struct Round;
  struct KnownSettings {
    base::TopicId id;
    base::Instant learned;
    config::Values values;
    std::set<std::string, std::less<>> defaulted;
  };
  struct ListedTopic {
    links::SourceTopic topic;
    bool internal = false;
    wire::ErrorCode error = wire::ErrorCode::kNone;
  };
  // The end offsets of a source topic, and when they were learned.
  struct HeardEnds {
    links::Offsets ends;
    base::Instant at;
  };

  // link_manager.cc
  rt::Task<> run();
  // Runs one round. Like every step here that returns a string, it returns an error of the entire
  // link, or an empty string.
  rt::Task<std::string> take_round(Round* round);
  void leave_out(Round& round) const;
  void plan(Round& round);
  rt::Task<> learn_fork_points(Round* round);
  rt::Task<> prove_tables(Round* round);
  rt::Task<> follow_cuts(Round* round);
  // Sends the planned changes to the controller. Returns false if there were none.
  rt::Task<bool> carry_out(Round* round);
  void take_refusal(Round& round, const base::TopicName& name, const links::Change& refused,
                    const std::string& why) const;
  void keep_notes(const Round& round, std::string problem);

  // link_manager_promotion.cc
  // Copies the offsets of consumer groups. If a switchover (a planned promotion that makes mirrors
  // writable) still lacks records or offsets, it also cancels this round's promotion of that
  // switchover's topics.
  rt::Task<std::string> copy_groups(Round* round);
  // Copies share group offsets and group settings, and cancels this round's promotion of the topics
  // of any switchover for which that failed. `drained` lists the switchovers that have all their
  // records.
  rt::Task<> carry_state(Round* round, const std::vector<links::Switchover>* drained);
  [[nodiscard]] MirroredTopics mirrored(const Round& round,
                                        const std::vector<links::Switchover>& drained) const;
  // Reads the source's end offsets of former mirrors of an Apache Kafka cluster that have been made
  // writable here. Such a source cannot be made to refuse writes, so producers may still have
  // written to it.
  rt::Task<> look_for_late_records(Round* round);
  void note_sources(const Round& round, links::LinkNote& note);

  // link_manager_source.cc
  rt::Task<std::string> find_topics(Round* round);
  rt::Task<std::string> learn_settings(Round* round);
  void refuse_unfit_merges(Round& round) const;
  // Sends the VisitSource request, with which a link announces itself to a Moldau source and learns
  // the link state of the source's topics.
  rt::Task<std::string> visit(Round* round);
  rt::Task<> learn_ends(Round* round);
  rt::Task<> learn_starts(Round* round);

  // link_manager_pace.cc
  // Updates `listed_`, the list of the source's topics.
  rt::Task<client::ClientResult<void>> list_topics(Round* round);
  rt::Task<client::ClientResult<void>> list_by_metadata(Round* round);
  // Sends `request` to the source with only those topics for which no cached response is valid. The
  // returned response covers all topics of `request`.
  rt::Task<client::ClientResult<wire::VisitSourceResponse>> visit_changed(
      Round* round, wire::VisitSourceRequest request);
  // Returns those of `names` whose end offsets should be requested from the source in this round.
  // It also refreshes the client's metadata, so that their leaders are known.
  rt::Task<std::vector<base::TopicName>> choose_for_ends(Round* round,
                                                         std::vector<base::TopicName> names);
  void take_fetched_ends(const Round& round);

  LocalCluster* local_cluster_;
  MergeMemories* memories_;
  rt::Loop* loop_;
  links::LinkSpec link_;
  config::LinkCaller caller_;
  broker::PacedLog log_;
  std::map<base::TopicName, KnownSettings> settings_;
  std::vector<ListedTopic> listed_;
  // When to list all topics of an Apache Kafka source again.
  base::Instant list_again_at_;
  links::Survey survey_;
  links::VisitMemory visits_;
  std::map<base::TopicName, HeardEnds> ends_;
  // What the last check has found at the source below the first offsets of mirrors.
  std::map<base::TopicName, std::string> lacks_oldest_;
  // The topics whose end offsets need no request, because recent fetch responses have reported
  // them.
  std::set<base::TopicName> fetching_;
  broker::ReplicationThrottle ends_pace_;
  // The topics for which the source has been notified that copying begins.
  std::set<base::TopicId> announced_;
  AccessCopier access_{*local_cluster_};
  LeftOutTopics left_out_;
  CutKeeper cuts_{*local_cluster_};
  GroupCopier copier_{*local_cluster_, cuts_};
  StateCarrier carrier_{*local_cluster_};
  TableScans table_scans_;
  // The error of the latest GroupCopier::copy(), or an empty string.
  std::string groups_problem_;
  base::Instant next_late_look_;
  // The step at which a switchover has last seen its source fenced, and when.
  std::map<base::TopicId, std::pair<std::int64_t, base::Instant>> seen_fences_;
  std::optional<links::LinkNote> note_;
  bool hurried_ = false;
  bool check_wanted_ = false;
  // True while the current round is one that check() has requested.
  bool checking_ = false;
  std::optional<base::Instant> check_began_;
  rt::Signal pause_{*loop_};
  std::unique_ptr<client::Cluster> source_;
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

// What one round has learned and planned. The entire round uses the same metadata image.
struct LinkManager::Round {
  broker::ImagePtr image;
  base::Instant began;
  // The number of partitions in all topics of the source, including those that the link does not
  // copy.
  std::size_t source_partitions = 0;
  std::vector<links::SourceTopic> topics;
  // The plan for each source topic. If an early step of the round has put a plan here, such as an
  // error, the topic is not planned any further.
  std::map<base::TopicName, links::Plan> plans;
  links::Reports reports;
  // The inputs from which `plans` was computed.
  links::Situation situation;
  // The topics for which the controller has rejected a change, each with the fallback changes that
  // remain to be tried.
  std::map<base::TopicName, std::vector<links::Change>> refused;
  // True if the source has sent its topic list incrementally (links/survey.h), as only Moldau does.
  bool surveyed = false;
  // True if a Metadata response in this round has named the source's partition leaders.
  bool knows_leaders = false;
  // True if a switchover is copying the last records of some topic.
  bool draining = false;
  bool changed = false;
};

}  // namespace moldau::linker
