#include "apis/security/allowed_operations.h"

#include "apis/api_context.h"

namespace moldau::broker {

std::int32_t allowed_operations(const ApiContext& shard, const RequestContext& context,
                                ResourceType type, std::string_view name, std::int32_t all) {
  std::int32_t allowed = 0;
  for (int operation = 0; operation < 31; ++operation) {
    const std::int32_t bit = 1 << operation;
    if ((all & bit) == 0) continue;
    if (shard.authorizer().allows(context, static_cast<Operation>(operation), type, name)) {
      allowed |= bit;
    }
  }
  return allowed;
}

}  // namespace moldau::broker
