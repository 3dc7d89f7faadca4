#include "storage/removal.h"

#include <algorithm>

namespace moldau::storage {

std::expected<void, Bar> may_remove(const Removal& removal, const RemovalFacts& facts) {
  switch (removal.who) {
    case Remover::kRetention:
    case Remover::kCompaction:
      if (facts.protected_age == base::Milliseconds64::max() ||
          facts.protected_age > removal.spared_age) {
        return std::unexpected(Bar::kProtected);
      }
      break;
    case Remover::kTrim:
      if (facts.is_protected) return std::unexpected(Bar::kProtected);
      break;
    // No setting has chosen their records.
    case Remover::kMissedTrim:
    case Remover::kOwnTopic:
      if (facts.is_protected) return std::unexpected(Bar::kProtected);
      return {};
    case Remover::kFollower:
    case Remover::kOffload:
      return {};
  }
  if (facts.awaits_settings) return std::unexpected(Bar::kAwaitsSettings);
  return {};
}

std::expected<RemovalPass, Bar> RemovalGate::enter(const Removal& removal,
                                                   const RemovalFacts& facts) {
  if (const auto allowed = may_remove(removal, facts); !allowed) {
    return std::unexpected(allowed.error());
  }
  std::erase_if(passes_, [](const auto& pass) { return pass.expired(); });
  RemovalPass pass = std::make_shared<const Removal>(removal);
  passes_.emplace_back(pass);
  return pass;
}

bool RemovalGate::has_passed_protected(const RemovalFacts& facts) const {
  return std::ranges::any_of(passes_, [&](const auto& weak) {
    const RemovalPass pass = weak.lock();
    return pass != nullptr && may_remove(*pass, facts) == std::unexpected(Bar::kProtected);
  });
}

}  // namespace moldau::storage
