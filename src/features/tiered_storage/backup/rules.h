// The rules that decide who may read a topic's records and how long they are kept. These functions
// find where a cluster on copied disks has inherited laxer rules than the original cluster had
// last. They use neither clock nor store; any thread.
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
  // Returns the topic's settings, which are empty for an unknown topic.
  [[nodiscard]] config::Values settings_of(const base::TopicId& topic) const;

  metadata::AclSet acls;
  // The names of the user resources that the ACLs mention.
  std::set<std::string> user_resources;
  std::map<std::string, metadata::UserItem> users;
  // The delegation tokens' expiry times by token_digest(). Nullopt for an older backup, which lacks
  // them.
  std::optional<config::Values> tokens;
  // Each topic's own settings, together with its settings_in_force().
  std::map<base::TopicId, config::Values> topics;
  // The value of the setting that binds principals to regions, keyed by broker. The empty key
  // stands for all brokers.
  config::Values bindings;
  config::Era era;
};

// Compares two sets of settings of one topic. Returns those of `there` that `here` must adopt in
// order to delete no more records than `there` does. Both must include their settings_in_force().
[[nodiscard]] config::Values settings_that_keep(const config::Values& here,
                                                const config::Values& there);

// The three sets of rules to compare in a cluster that was started from copied disks: its present
// ones (`here`), those that came with the disks (`inherited`), and the original cluster's last
// ones. A difference between `inherited` and `here` is a choice of this cluster's operator.
struct RuleSides {
  const metadata::Image* here = nullptr;
  const Rules* inherited = nullptr;
  // The original cluster's rules, or null if it has left no backup.
  const Rules* original = nullptr;
  // Nullopt if the broker has no authorizer.
  std::optional<metadata::AclPolicy> policy;
  base::Timestamp now{0};
};

// Returns the actions that the operator has to take so that a principal whom the original cluster
// has shut out of the topic cannot read it in this cluster.
[[nodiscard]] std::set<std::string> steps_to_guard(const RuleSides& sides,
                                                   const metadata::Topic& topic,
                                                   const config::Values& written_with);

}  // namespace moldau::backup
