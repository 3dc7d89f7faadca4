// moldau bench txn.
#pragma once

#include "cmd/moldau/command.h"

namespace moldau::cmd {

void add_bench_txn(CLI::App& bench, Action& action);

}  // namespace moldau::cmd
