// A topic is set aside if the cluster has filled it with records of another topic, its origin:
// TOPIC.diverged-N, TOPIC.conflicts, TOPIC.rescued-P-N or __rehearsal.TOPIC. No pattern
// subscription gets such a topic, and the ACLs of its origin hold for it. Pure; any loop.
#pragma once

#include <string_view>

#include "metadata/image.h"

namespace moldau::metadata {

// False for the names of almost all other topics.
[[nodiscard]] bool may_be_set_aside(std::string_view topic);
// Without the prefix of a rehearsal, if the name has it.
[[nodiscard]] std::string_view unrehearsed(std::string_view name [[clang::lifetimebound]]);
// The origin as far as the name alone tells it; else the name itself.
[[nodiscard]] std::string_view named_origin(std::string_view topic [[clang::lifetimebound]]);
// The name of the origin, which may be deleted. Empty for a topic that is not set aside.
[[nodiscard]] std::string_view set_aside_from(const Image& image [[clang::lifetimebound]],
                                              std::string_view topic [[clang::lifetimebound]]);

// A denial of either name holds. Otherwise the origin's ACLs decide, unless a permission names the
// topic that is set aside. With an empty origin this is AclSet::decide().
[[nodiscard]] AclDecision decide_access(const AclSet& acls [[clang::lifetimebound]],
                                        const AclPolicy& policy, AclQuestion question,
                                        std::string_view origin);
[[nodiscard]] AclDecision decide_access(const Image& image [[clang::lifetimebound]],
                                        const AclPolicy& policy, const AclQuestion& question);

}  // namespace moldau::metadata
