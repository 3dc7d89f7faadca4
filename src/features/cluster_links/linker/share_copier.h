// ShareCopier copies the start offsets of share groups from a link's source cluster to the same
// groups in this cluster. A copied offset never exceeds the mirror's high watermark. In an
// uncertain case a record is delivered again rather than skipped. The code runs on event loop 0.
#pragma once

#include <map>
#include <set>
#include <string>

#include "linker/carried.h"
#include "linker/group_copier.h"
#include "linker/local_cluster.h"
#include "linker/share_offsets.h"
#include "links/share_ledger.h"

namespace moldau::linker {

class ShareCopier {
 public:
  // Copies the start offsets once. Returns, for each mirror topic, what could not be copied.
  rt::Task<CarriedTopics> copy(LocalCluster* local_cluster, client::Cluster* source,
                               client::Cluster* own, const links::LinkSpec* link,
                               const MirroredTopics* topics);
  // Returns the source's share groups as of the last copy().
  [[nodiscard]] const ShareGroups& groups() const { return groups_; }

 private:
  struct Pass {
    LocalCluster* local_cluster = nullptr;
    const links::LinkSpec* link = nullptr;
    client::Cluster* own = nullptr;
    const MirroredTopics* topics = nullptr;
    CarriedTopics carried;
  };
  struct GroupHere {
    base::BrokerId coordinator;
    SharePositions positions;
    std::set<base::TopicName> subscribed;
  };

  rt::Task<client::ClientResult<void>> read(client::Cluster* source, std::string groups, bool last);
  rt::Task<bool> copy_group(Pass* pass, base::GroupId group, ShareStarts wanted);
  rt::Task<wire::ErrorCode> settle(Pass* pass, base::GroupId group, const ShareStarts* wanted);
  rt::Task<wire::ErrorCode> move_group(Pass* pass, base::GroupId group, const ShareStarts* wanted,
                                       GroupHere here);

  ShareGroups groups_;
  // For every share group and mirror partition, the offset from which on the group has received all
  // records. The link's stored settings keep these offsets only for groups that are consuming in
  // this cluster, since those of other groups change with every call of copy().
  std::map<base::GroupId, links::ShareBeginnings> began_;
};

}  // namespace moldau::linker
