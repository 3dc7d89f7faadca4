// ShareCopier gives the share groups of this cluster the start offsets that they have at the
// source, no further than the mirrors reach. In doubt a record is delivered again, and never
// skipped. Loop 0.
#pragma once

#include <map>
#include <set>
#include <string>

#include "linker/carried.h"
#include "linker/group_copier.h"
#include "linker/home.h"
#include "linker/share_offsets.h"
#include "links/share_ledger.h"

namespace moldau::linker {

class ShareCopier {
 public:
  rt::Task<CarriedTopics> copy(Home* home, client::Cluster* source, client::Cluster* own,
                               const links::LinkSpec* link, const MirroredTopics* topics);
  // At the source, as of the last copy.
  [[nodiscard]] const ShareGroups& groups() const { return groups_; }

 private:
  struct Pass {
    Home* home = nullptr;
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
  // Of all groups. The link's ledger has only those that work here, since the others keep moving.
  std::map<base::GroupId, links::ShareBeginnings> began_;
};

}  // namespace moldau::linker
