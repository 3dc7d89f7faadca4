// `moldau __commands`: every command with its options, as JSON, read from the tree that also parses
// the command line. docs/reference/commands.md is written from it, and tests go through it.
#pragma once

#include <string_view>

#include <CLI/CLI.hpp>

namespace moldau::cmd {

inline constexpr std::string_view kTreeCommand = "__commands";

// One array, each command behind the one that it belongs to. Yields the exit code.
int print_command_tree(const CLI::App& app);

}  // namespace moldau::cmd
