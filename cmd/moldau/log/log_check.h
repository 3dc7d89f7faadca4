// moldau log check and repair, which log_dump.cc adds to its own subcommand.
#pragma once

#include <CLI/CLI.hpp>

#include "cmd/moldau/command.h"

namespace moldau::cmd {

void add_log_check(CLI::App& log, Action& action);

}  // namespace moldau::cmd
