// ShareCopier gives the share groups of this cluster the start offsets that they have at the
// source, no further than the mirrors reach. In doubt a record is delivered again, and never
// skipped. Loop 0.
#pragma once

#include <map>
#include <set>
#include <string>

#include "linker/carried.h"
#include "linker/group_copier.h"
#include "linker/share_offsets.h"

namespace moldau::linker {

class ShareCopier {
 public:
  // `groups`: the link's pattern. `rechecks`: also of the groups that stand still at the source.
  rt::Task<CarriedTopics> copy(client::Cluster* source, client::Cluster* own, std::string groups,
                               const MirroredTopics* topics, bool rechecks);
  // At the source, as of the last copy.
  [[nodiscard]] const ShareGroups& groups() const { return groups_; }

 private:
  // The group here has begun at or before this start offset of the source.
  struct Copied {
    base::TopicId mirror;
    base::Timestamp since;
    base::Offset start;
  };
  struct Pass {
    client::Cluster* own = nullptr;
    const MirroredTopics* topics = nullptr;
    CarriedTopics carried;
  };

  rt::Task<client::ClientResult<void>> read(client::Cluster* source, std::string groups);
  void forget_outdated(const MirroredTopics& topics);
  rt::Task<bool> copy_group(Pass* pass, base::GroupId group, ShareStarts wanted);
  rt::Task<wire::ErrorCode> settle(Pass* pass, base::GroupId group, const ShareStarts* wanted);

  ShareGroups groups_;
  std::map<base::GroupId, std::map<base::TopicPartition, Copied>> copied_;
  std::set<base::GroupId> unsettled_;  // members here keep them from the source's offsets
};

}  // namespace moldau::linker
