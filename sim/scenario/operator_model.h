// OperatorModel is the memory of an operator of three linked regions: what was written where, and
// what the operator has destroyed, allowed or promoted. From that it judges a view of regions that
// have come to rest. It knows nothing of how links plan; it tells histories apart by their records.
// Outside the seam: no clock, no chance.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"
#include "sim/scenario/operator_view.h"

namespace moldau::sim {

struct SentRecord {
  SeenRecord record;  // with its offset once it is acknowledged
  std::optional<base::Instant> acknowledged;
};

class OperatorModel {
 public:
  // --- What the operator did; `view` is from just before.
  void wrote(const RegionsView& view, const TopicAt& place, const std::vector<SentRecord>& sent);
  void trimmed(const RegionsView& view, const TopicAt& place, std::size_t partition,
               std::int64_t upto);
  void deleted(const RegionsView& view, const TopicAt& place);
  void undeleted(const TopicAt& place);
  // An unclean election: the region may have lost any record.
  void harmed(const RegionsView& view, std::size_t region);
  void restored(const RegionsView& view, std::size_t region);
  void forked(const TopicAt& place, const std::string& from);
  void compacted(const std::string& topic) { compacted_.insert(topic); }
  void changed_residency(const std::string& topic);
  // A link into the region may copy these from now on.
  void allowed(std::size_t region, const TopicSet& topics);
  // By a switchover or a failover, which may still be under way unless it is `done`.
  void promoted(const TopicAt& place, bool done);
  void rejoined(const TopicAt& place);
  // The mirror becomes a writable copy that replaces no writer, until it is promoted() or deleted.
  void rehearsed(const TopicAt& place);
  // `link forget` in that region, which may have lifted the fence of a switchover.
  void forgot(const RegionsView& view, std::size_t region, const std::string& cluster_id);

  // --- Regions at rest
  // The first rule that the view breaks; empty when it keeps all.
  [[nodiscard]] std::string judge(const RegionsView& view) const;
  // The next view is judged against this one.
  void accept(const RegionsView& view);

  // --- For the claims of commands
  // A record of the source that the copy should have and has not; empty without one.
  [[nodiscard]] std::string lack(const SeenTopic& source, const SeenTopic& copy,
                                 const std::string& name, const SeenCopy& told, bool merges) const;
  // Where a mirror has something else than its source, among the offsets that both have.
  [[nodiscard]] std::string conflict(const SeenTopic& source, const SeenTopic& copy,
                                     const std::string& name) const;
  // The copy was current once, and neither has lost records or been promoted since.
  [[nodiscard]] bool follows(const SeenTopic& copy, const SeenTopic& source) const;
  // Of what was written to that very topic and acknowledged before `time`.
  [[nodiscard]] std::int64_t end_at(const SeenTopic& topic, std::size_t partition,
                                    base::Instant time) const;
  [[nodiscard]] bool was_restored(const SeenTopic& topic) const { return life(topic).restored; }
  // A record of the source that the operator has trimmed from the copy; empty without one.
  [[nodiscard]] std::string trimmed_from(const SeenTopic& copy, const SeenTopic& source) const;
  [[nodiscard]] std::uint64_t acknowledged() const { return acknowledged_; }

 private:
  using Stamp = std::uint64_t;  // orders what the model is told

  struct Origin {
    TopicAt place;
    std::string topic_id;
    Stamp stamp = 0;
    std::string residency;  // that nobody has changed since
  };
  // One topic in one region; a topic that is created again is another one.
  struct Life {
    TopicAt place;
    std::map<std::string, SeenRecord> held;  // by value
    std::vector<SentRecord> written;
    std::vector<SeenRecord> trimmed;
    // What a mirror's first fetches, before the last rest, have brought from below a log start.
    std::set<std::string> came_trimmed;
    std::map<std::string, Stamp> follows;  // by the id of a source: since when
    std::string residency;                 // at the last rest
    // By region: when it last was a current mirror of the writer there.
    std::map<std::size_t, Stamp> mirrored_writer;
    std::set<std::string> deleted_with;  // values that no merge had brought
    bool writable = false;               // at the last rest
    bool revoked_switchover = false;
    bool deleted_as_writer = false;
    bool restored = false;
  };

  Life& life_of(const RegionsView& view, const TopicAt& place);
  [[nodiscard]] const Life& life(const SeenTopic& topic) const;
  [[nodiscard]] bool holds(const SeenTopic& topic, const std::string& name,
                           const SeenRecord& record) const;
  [[nodiscard]] Stamp promoted_at(const TopicAt& place) const;
  [[nodiscard]] bool may_have_successor(const Life& known) const;
  void forget_following(const std::string& topic);

  [[nodiscard]] std::string vanished(const RegionsView& view) const;
  [[nodiscard]] std::string misplaced(const RegionsView& view, const TopicAt& place) const;
  [[nodiscard]] std::string gave_way(const RegionsView& view, const TopicAt& place) const;
  [[nodiscard]] std::string unprotected(const RegionsView& view, const TopicAt& place) const;
  [[nodiscard]] std::string came_back(const RegionsView& view, const TopicAt& place) const;
  [[nodiscard]] std::string wrong_copy(const RegionsView& view, LinkRoute route,
                                       const std::string& name) const;
  [[nodiscard]] std::string tables_differ(const RegionsView& view, LinkRoute route,
                                          const std::string& name) const;
  [[nodiscard]] std::string two_writers(const RegionsView& view, LinkRoute route,
                                        const std::string& name) const;

  Stamp stamp_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::map<std::string, Origin> origins_;   // by value
  std::map<std::string, Life> lives_;       // by topic id
  std::set<std::string> destroyed_;         // values that the operator has taken from some topic
  std::map<TopicAt, SeenTopic> protected_;  // at the last rest
  TopicSet compacted_;                      // at some time, in some region
  std::set<TopicAt> allowed_;               // at some time since the last rest
  std::map<TopicAt, Stamp> promoted_;
  // Imports that the operator had trimmed from a merge before it rejoined. Nothing tells the region
  // whether its source has written others in their place, and its mirrors still have the first.
  std::set<std::string> imported_again_;
  std::set<TopicAt> promoting_;
  std::set<TopicAt> rehearsing_;
};

}  // namespace moldau::sim
