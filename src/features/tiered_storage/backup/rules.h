// The rules that decide who reads a topic's records and how long they stay, and where those that a
// copy of the disks has inherited are laxer than its original's. No clock, no store; any thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "config/era.h"
#include "config/value.h"
#include "metadata/access_item.h"
#include "metadata/acl_set.h"
#include "metadata/image.h"
#include "wire/tier_backup.h"

namespace moldau::backup {

struct Rules {
  [[nodiscard]] static Rules of(const wire::TierBackup& backup);
  // Empty for a topic that it lacks.
  [[nodiscard]] config::Values settings_of(const base::TopicId& topic) const;

  metadata::AclSet acls;
  std::set<std::string> user_resources;  // that those name
  std::map<std::string, metadata::UserItem> users;
  std::optional<config::Values> tokens;  // expiries by token_digest(); not in an older backup
  std::map<base::TopicId, config::Values> topics;  // their own settings, and those in force
  config::Values bindings;                         // of principals to regions, by broker
  config::Era era;
};

// The values of `there` that `here` needs in order to delete no more. Both have those in force.
[[nodiscard]] config::Values settings_that_keep(const config::Values& here,
                                                const config::Values& there);

// What has changed between `inherited` and `here` is the choice of this cluster's operator.
struct RuleSides {
  const metadata::Image* here = nullptr;
  const Rules* inherited = nullptr;
  const Rules* original = nullptr;            // null without a backup
  std::optional<metadata::AclPolicy> policy;  // nothing without an authorizer
  base::Timestamp now{0};
};

// What the operator has to do so that nobody reads the topic whom the original has shut out.
[[nodiscard]] std::set<std::string> steps_to_guard(const RuleSides& sides,
                                                   const metadata::Topic& topic,
                                                   const config::Values& written_with);

}  // namespace moldau::backup
