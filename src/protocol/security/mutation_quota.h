// The limit that a connection sets on the controller's changes of topics.
#pragma once

#include <cstddef>

namespace moldau::security {

// How many partitions the client of a request may still create and delete (KIP-599). Asked for each
// topic in turn; what it grants is spent, whatever becomes of the request.
class MutationQuota {
 public:
  virtual ~MutationQuota() = default;
  [[nodiscard]] virtual bool take(std::size_t partitions) = 0;
};

}  // namespace moldau::security
