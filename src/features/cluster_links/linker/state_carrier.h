// StateCarrier looks after the state that belongs to a link's mirrors beside their records, their
// settings and committed offsets. It copies share groups and the settings of groups, and names what
// stays behind: hidden groups, groups that the link does not choose, and schema checks. Loop 0.
#pragma once

#include <map>
#include <string>

#include "linker/group_census.h"
#include "linker/share_copier.h"

namespace moldau::linker {

class StateCarrier {
 public:
  explicit StateCarrier(Home& home) : home_(&home) {}

  // In each round. `checks`: a switchover looks, so everything is read afresh. `busy`: one waits.
  rt::Task<> carry(client::Cluster* source, links::LinkSpec link, const MirroredTopics* topics,
                   bool checks, bool busy);
  void note_retention(const base::TopicName& topic, std::vector<std::string> remarks);
  // As of the last time at which the topic was a mirror.
  [[nodiscard]] Carried of(const base::TopicName& topic) const;
  void tell(links::TopicNote& note) const;
  // Forgets the topics that `keeps` is false for.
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

  Home* home_;
  ShareCopier share_copier_;
  CarriedTopics shares_;
  CarriedTopics settings_;
  CarriedTopics hidden_;
  CarriedTopics uncopied_;
  CarriedTopics retention_;
  base::Instant shares_due_;
  base::Instant census_due_;
  // While the source's settings stay these, they are compared again only at that time.
  std::map<base::GroupId, config::Values> compared_;
  base::Instant comparison_due_;
};

}  // namespace moldau::linker
