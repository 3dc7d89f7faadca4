// Passes a topic's protection on to its copies. A link only adds to it, and never changes a locked
// minimum: an operator releases, lowers and locks in each cluster. The code does no I/O and runs on
// any loop.
#pragma once

#include <string_view>

#include "config/protection.h"
#include "links/plan.h"

namespace moldau::links {

// Adds to `change` the holds and the minimum of `theirs` that a topic with the settings `own`
// lacks.
void raise_protection(Change& change, const config::Values& own, const config::Values& theirs);

// Notes in a mirror's settings the holds and the minimum of `source`, so that the controller can
// refuse to take them from the mirror. An empty `source` removes the notes.
void note_source_protection(Change& change, const config::Values& mirror,
                            const config::Values& source);
[[nodiscard]] config::Protection noted_source_protection(const config::Values& mirror);
// Reports whether the key is one of a topic's protection, or of those notes.
[[nodiscard]] bool concerns_protection(std::string_view key);

// Gives a new side topic all protection of the topic whose records it saves, also the lock.
void inherit_protection(Change& creation, const config::Values& origin);

}  // namespace moldau::links
