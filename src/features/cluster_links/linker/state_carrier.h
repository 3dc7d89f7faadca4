// StateCarrier handles the state that belongs to a link's mirror topics besides records, topic
// settings and committed offsets. It copies share group offsets and group settings. It also reports
// what is not copied: groups that ACLs hide from the link, groups that the link's pattern does not
// match, and schema validation settings. It runs on event loop 0.
#pragma once

#include <map>
#include <string>

#include "linker/group_census.h"
#include "linker/share_copier.h"

namespace moldau::linker {

class StateCarrier {
 public:
  explicit StateCarrier(LocalCluster& local_cluster) : local_cluster_(&local_cluster) {}

  // Copies the share group offsets and the group settings, each if its pause since the last copy
  // has passed. The link's manager calls it in every round. `checks` means that a switchover is
  // running its checks, so everything is read again. `busy` means that a switchover is waiting for
  // the round, so the pauses are longer.
  rt::Task<> carry(client::Cluster* source, links::LinkSpec link, const MirroredTopics* topics,
                   bool checks, bool busy);
  void note_retention(const base::TopicName& topic, std::vector<std::string> remarks);
  // Returns all errors, uncopied groups and remarks that were found for `topic`. A promoted topic
  // keeps those from the last time that it was a mirror.
  [[nodiscard]] Carried of(const base::TopicName& topic) const;
  // Adds the errors, uncopied groups and remarks of the topic `note.name` to `note`, which is the
  // status that the link's manager reports for that topic.
  void add_to_note(links::TopicNote& note) const;
  // Forgets every topic for whose name `keeps` returns false.
  template <class Keeps>
  void keep_only(Keeps keeps) {
    for (CarriedTopics* part : {&shares_, &settings_, &hidden_, &uncopied_, &retention_}) {
      std::erase_if(*part, [&](const auto& one) { return !keeps(one.first); });
    }
  }

 private:
  rt::Task<> carry_shares(client::Cluster* source, client::Cluster* own,
                          const links::LinkSpec* link, const MirroredTopics* topics);
  rt::Task<> carry_settings(client::Cluster* source, client::Cluster* own,
                            const links::LinkSpec* link, const MirroredTopics* topics, bool afresh);

  LocalCluster* local_cluster_;
  ShareCopier share_copier_;
  CarriedTopics shares_;
  CarriedTopics settings_;
  CarriedTopics hidden_;
  CarriedTopics uncopied_;
  CarriedTopics retention_;
  base::Instant shares_due_;
  base::Instant census_due_;
  // The source's group settings at the last comparison with this cluster's. While they stay the
  // same, the next comparison waits until `comparison_due_`.
  std::map<base::GroupId, config::Values> compared_;
  base::Instant comparison_due_;
};

}  // namespace moldau::linker
