// AccessCache holds this cluster's ACLs, client quotas and SCRAM users in the hashed form in which
// cluster links compare them. It is used on event loop 0.
#pragma once

#include <array>
#include <memory>

#include "apis/broker_services.h"
#include "links/access_ledger.h"

namespace moldau::linker {

using AccessSetPtr = std::shared_ptr<const links::AccessSet>;

class AccessCache {
 public:
  // Returns the items of one kind (ACLs, quotas or users) in `image`. If they have changed since
  // the last call, they are hashed again on a worker thread.
  rt::Task<AccessSetPtr> items(rt::Loop* loop, broker::ImagePtr image, metadata::AccessKind kind);

 private:
  [[nodiscard]] bool is_current(const metadata::Image& image, metadata::AccessKind kind) const;

  // The parts of the metadata image from which `sets_` was computed. They show when it is outdated.
  std::decay_t<decltype(std::declval<metadata::Image>().acls())> acls_;
  std::decay_t<decltype(std::declval<metadata::Image>().quotas())> quotas_;
  std::decay_t<decltype(std::declval<metadata::Image>().scram())> scram_;
  // The cached items, indexed by metadata::AccessKind.
  std::array<AccessSetPtr, 3> sets_;
};

}  // namespace moldau::linker
