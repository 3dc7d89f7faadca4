// GroupCopier gives the groups of this cluster the offsets that they have committed at the source,
// no further than the mirror reaches. A group that has members here is left alone. Loop 0.
#pragma once

#include <map>
#include <string>

#include "client/cluster.h"
#include "links/description.h"
#include "links/link_spec.h"

namespace moldau::linker {

struct GroupOffset {
  base::Offset offset;
  std::string metadata;
  bool has_epoch = false;  // a consumer has committed it: a link's commits have none

  friend bool operator==(const GroupOffset&, const GroupOffset&) = default;
};

using GroupOffsets = std::map<base::TopicPartition, GroupOffset>;

class GroupCopier {
 public:
  // `groups`: the link's pattern. `ends`: of the mirrors; -1 for a partition that is left out.
  // Yields what went wrong first, or an empty text when every group has its offsets.
  rt::Task<std::string> copy(client::Cluster* source, client::Cluster* own, std::string groups,
                             links::EndsByTopic ends);
  // The next copy looks at every offset again, also those that have not changed at the source.
  void forget() { recheck_ = true; }

 private:
  std::map<base::GroupId, GroupOffsets> copied_;
  bool recheck_ = false;
};

// Moves the offsets of the cluster's groups back that lie behind these ends. Yields, for each
// topic in which some group may still be behind them, why.
rt::Task<std::map<base::TopicName, std::string>> cap_group_offsets(client::Cluster* own,
                                                                   links::EndsByTopic ends);

}  // namespace moldau::linker
