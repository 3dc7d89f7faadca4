// The part of `moldau tier check` that names the deleted records which the store still has. Loop 0.
#pragma once

#include "backup/job.h"

namespace moldau::backup {

rt::Task<Outcome<void>> check_debts(Job* job);

}  // namespace moldau::backup
