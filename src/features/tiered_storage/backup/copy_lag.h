// Compares a cluster that lacks steps of the store's owner (docs/internals/eras.md) with the store.
// A quorum that was rebuilt may lack nothing else. Older disks lack records, topics or settings,
// which a take-over would delete or undo. Loop 0.
#pragma once

#include "backup/job.h"
#include "config/value.h"

namespace moldau::backup {

// Compares two sets of settings of one topic. Returns those of `there` that `here` must adopt in
// order to delete no more records than `there` does. Both must include their settings_in_force().
[[nodiscard]] config::Values settings_that_keep(const config::Values& here,
                                                const config::Values& there);

// Returns true if the store has something that this cluster lacks, with a finding for each such
// thing. It changes nothing, and fails if a partition cannot be compared.
rt::Task<Outcome<bool>> is_behind_store(Job* job);

}  // namespace moldau::backup
