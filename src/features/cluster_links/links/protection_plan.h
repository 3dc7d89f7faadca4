// Passes a topic's protection on to its copies. A link only adds to it: an operator releases,
// lowers and locks in each cluster. The code does no I/O and runs on any loop.
#pragma once

#include "links/plan.h"

namespace moldau::links {

// Adds to `change` the holds and the minimum of `theirs` that a topic with the settings `own`
// lacks.
void raise_protection(Change& change, const config::Values& own, const config::Values& theirs);

// Gives a new side topic all protection of the topic whose records it saves, also the lock.
void inherit_protection(Change& creation, const config::Values& origin);

}  // namespace moldau::links
