// moldau topic hold and lock, which topic.cc adds to its other subcommands.
#pragma once

#include <CLI/CLI.hpp>
#include <boost/json/object.hpp>

#include "base/time.h"
#include "cmd/moldau/command.h"
#include "config/protection.h"

namespace moldau::cmd {

void add_topic_protection(CLI::App& topic, Action& action);

// The field `retention` of `topic describe --json`, and of both commands.
[[nodiscard]] boost::json::object retention_document(const config::Protection& protection,
                                                     base::Timestamp now);

}  // namespace moldau::cmd
