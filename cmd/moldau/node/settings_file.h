// Reads a node's settings from the machine: its properties file, and what config providers name.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "base/trace.h"
#include "config/properties.h"
#include "config/providers.h"

namespace moldau::cmd {

// The error names the file, and the line if there is one.
[[nodiscard]] std::expected<config::Properties, std::string> read_settings_file(
    const std::string& path);

// This process's environment and files.
[[nodiscard]] config::ProviderSources process_sources();

// Of settings with which a process starts.
void log_problems(base::Logger& log, const std::vector<config::Problem>& problems,
                  const config::Layers& layers);

}  // namespace moldau::cmd
