// moldau topic erase, which topic.cc adds to its other subcommands.
#pragma once

#include <CLI/CLI.hpp>

#include "cmd/moldau/command.h"

namespace moldau::cmd {

void add_topic_erase(CLI::App& topic, Action& action);

}  // namespace moldau::cmd
