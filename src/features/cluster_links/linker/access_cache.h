// This cluster's ACLs, quotas and users as links compare them. Each kind is hashed off the loop,
// when it is asked for and has changed. Loop 0.
#pragma once

#include <array>
#include <memory>

#include "apis/broker_services.h"
#include "links/access_ledger.h"

namespace moldau::linker {

using AccessSetPtr = std::shared_ptr<const links::AccessSet>;

class AccessCache {
 public:
  rt::Task<AccessSetPtr> items(rt::Loop* loop, broker::ImagePtr image, metadata::AccessKind kind);

 private:
  [[nodiscard]] bool is_current(const metadata::Image& image, metadata::AccessKind kind) const;

  // What the sets were made of.
  std::decay_t<decltype(std::declval<metadata::Image>().acls())> acls_;
  std::decay_t<decltype(std::declval<metadata::Image>().quotas())> quotas_;
  std::decay_t<decltype(std::declval<metadata::Image>().scram())> scram_;
  std::array<AccessSetPtr, 3> sets_;  // by kind
};

}  // namespace moldau::linker
