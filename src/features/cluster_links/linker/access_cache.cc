#include "linker/access_cache.h"

#include "rt/work.h"

namespace moldau::linker {

bool AccessCache::is_current(const metadata::Image& image, metadata::AccessKind kind) const {
  if (kind == metadata::AccessKind::kAcls) return acls_.same_as(image.acls());
  if (kind == metadata::AccessKind::kQuotas) return quotas_.same_as(image.quotas());
  return scram_.same_as(image.scram());
}

rt::Task<AccessSetPtr> AccessCache::items(rt::Loop* loop, broker::ImagePtr image,
                                          metadata::AccessKind kind) {
  AccessSetPtr& set = sets_.at(static_cast<std::size_t>(kind));
  if (set != nullptr && is_current(*image, kind)) co_return set;
  set = co_await rt::run_work(*loop, [image, kind] {
    return std::make_shared<const links::AccessSet>(
        links::AccessSet::of(metadata::items_in(*image, kind)));
  });
  if (kind == metadata::AccessKind::kAcls) acls_ = image->acls();
  if (kind == metadata::AccessKind::kQuotas) quotas_ = image->quotas();
  if (kind == metadata::AccessKind::kUsers) scram_ = image->scram();
  co_return set;
}

}  // namespace moldau::linker
