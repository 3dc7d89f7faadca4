// What somebody is told whose command line is wrong: the mistake, what may have been meant, and
// where help is. Pure.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace moldau::cmd {

// `words` follow the program's name.
[[nodiscard]] std::string usage_text(const CLI::App& app, const std::vector<std::string>& words,
                                     const CLI::ParseError& error);

}  // namespace moldau::cmd
