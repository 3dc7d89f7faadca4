// OperatorWorld is the scenario "operator": what the operator can do, each step with drawn
// arguments. Between two steps all nodes serve; regions may be cut off from each other. A step that
// finds nothing to act on does nothing, and a command may be refused.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/scenario/operator_claims.h"
#include "sim/scenario/operator_desk.h"

namespace moldau::sim {

class OperatorWorld {
 public:
  explicit OperatorWorld(const WorldOptions& options);

  WorldReport run();

 private:
  using TopicTest = std::function<bool(const SeenTopic&)>;

  // --- operator.cc: the course of a world
  void set_up();
  void take_steps();
  // Heals all cuts, and waits until all links are at rest and the model is content.
  void rest();
  // An open transaction may hold a switchover whose command has ended, or a topic that fails back.
  void clear_the_way();
  // Brings `view_` up to date.
  void look();
  void pause(base::Duration longest);
  void expect(const std::string& wrong);
  void mark(std::string_view what);
  [[nodiscard]] base::Rng& rng() { return world_.rng(); }
  [[nodiscard]] std::optional<TopicAt> any_topic(const TopicTest& test = {});
  [[nodiscard]] std::optional<LinkRoute> any_link();
  // Mostly one that has a mirror.
  [[nodiscard]] std::optional<LinkRoute> any_mirror_link();
  [[nodiscard]] TopicSet any_pattern();

  // --- operator_topic_steps.cc: topics, clients and machines
  void create(const TopicAt& place, std::size_t partitions, bool compacted);
  void remove(const TopicAt& place);
  void write_to(const TopicAt& place);
  void trim_at(const TopicAt& place, bool wholly = false);
  bool commit_at(const TopicAt& place, std::size_t partition, std::int64_t offset);
  void write();
  void commit();
  void transact();
  void join();
  void create_topic();
  void delete_topic();
  void grow();
  void alter_policy();
  void alter_residency();
  void trim();
  void fork();
  void cut();
  void crash();
  void back_up();
  void restore();
  void elect_unclean();
  // The source takes records and loses some while a link is away.
  void fall_behind();
  // A job commits its offsets after it has written records that the mirror of its output lacks.
  void stop_output();
  // A hold and a lock, and then a promotion. It comes last, since nothing ends a lock.
  void protect();

  // --- operator_link_steps.cc: links
  bool manage(std::size_t region, const wire::ManageLinkRequest& request);
  void link(LinkRoute route, bool merges, const TopicSet& pattern);
  void resume(LinkRoute route);
  [[nodiscard]] CommandScene scene_of(LinkRoute route, TopicSet topics);
  [[nodiscard]] TopicSet any_selection(LinkRoute route);
  // Runs the command beside a producer at the source and, by chance, a cut or a crash.
  void play(CommandScene& scene, bool troubled,
            const std::function<void(client::Cluster*)>& command);
  void note_promotion(const CommandScene& scene, const std::vector<client::PromotedTopic>* done);
  // False when it is refused.
  bool fail_over_at(LinkRoute route, TopicSet topics);
  // False when the stop may be there again with good reason.
  bool remedy(LinkRoute route, const std::string& topic, const std::string& problem);
  void forget_at(LinkRoute route);
  // Of regions at rest: the link and the name of a current mirror whose source takes writes.
  [[nodiscard]] std::optional<std::pair<LinkRoute, std::string>> any_standby();
  void link_anew(LinkRoute route, bool merges, const TopicSet& pattern);
  // What follows a promotion: the other regions turn to the new writer.
  void turn_to(LinkRoute promoted);
  void create_link();
  void delete_link();
  void alter_link();
  void pause_or_resume();
  void skip_or_rejoin();
  void forget();
  void undelete();
  void switch_over();
  void look_at_switchover();
  // As with a command that is killed; mostly the operator cancels then.
  void abandon_switchover();
  // The standby is lost after it has fenced the source, which forgets it.
  void revoke_switchover();
  // By a failover of a deleted link. `link rehearse` only forks mirrors, as fork() does.
  void rehearse();
  void fail_over();
  void verify();
  // Each by the command that its text names, or else the manual.
  void end_stops();

  Regions world_;
  OperatorDesk desk_{world_};
  OperatorModel model_;
  GroupMemory group_;
  RegionsView view_;
  TopicSet names_;
  std::array<std::vector<Backup>, kRegions> backups_;
  bool compacts_ = false;  // in this world
  bool merges_ = false;
  bool settled_ = false;  // since the last rest only clients have acted, and the network
  bool cut_off_ = false;
  std::uint64_t plays_ = 0;
};

}  // namespace moldau::sim
