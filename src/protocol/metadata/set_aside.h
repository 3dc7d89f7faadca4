// A topic is "set aside" if the cluster has filled it with records of another topic, its origin:
// TOPIC.diverged-N, TOPIC.conflicts, TOPIC.rescued-P-N, TOPIC.behind-cut-N or __rehearsal.TOPIC. No
// pattern subscription matches such a topic, and the ACLs of its origin apply to it. The functions
// are pure, and run on any loop.
#pragma once

#include <string_view>

#include "metadata/image.h"

namespace moldau::metadata {

// Checks by name alone whether the cluster may have created `topic` to hold records of another
// topic, as it does TOPIC.diverged-N. It returns false for almost all ordinary topics.
[[nodiscard]] bool may_be_set_aside(std::string_view topic);
// Returns `name` without the prefix "__rehearsal.", if it has that prefix.
[[nodiscard]] std::string_view unrehearsed(std::string_view name [[clang::lifetimebound]]);
// Returns the name of the topic whose records `topic` holds, as far as the name shows it: TOPIC for
// TOPIC.diverged-N. Returns `topic` itself if the name shows none.
[[nodiscard]] std::string_view named_origin(std::string_view topic [[clang::lifetimebound]]);
// Returns the name of the topic whose records `topic` holds, even if that topic is deleted. It is
// empty unless the cluster has filled `topic` with another topic's records.
[[nodiscard]] std::string_view set_aside_from(const Image& image [[clang::lifetimebound]],
                                              std::string_view topic [[clang::lifetimebound]]);

// Authorizes access to a topic that holds records of the topic `origin`. A DENY on either name
// applies. Otherwise the origin's ACLs decide, unless an ALLOW names the topic itself. With an
// empty `origin` this equals AclSet::decide().
[[nodiscard]] AclDecision decide_access(const AclSet& acls [[clang::lifetimebound]],
                                        const AclPolicy& policy, AclQuestion question,
                                        std::string_view origin);
[[nodiscard]] AclDecision decide_access(const Image& image [[clang::lifetimebound]],
                                        const AclPolicy& policy, const AclQuestion& question);

}  // namespace moldau::metadata
