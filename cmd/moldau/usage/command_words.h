// The words of a command line, held against the tree of commands: for completion, and for what is
// said about mistakes. Pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace moldau::cmd {

struct Place {
  const CLI::App* command = nullptr;  // where the words have led
  const CLI::Option* open =
      nullptr;  // the last word, when it is an option that waits for its value
  std::vector<std::string> arguments;  // of the command, without its options
  std::string stranger;  // the first word that should be a command or option and is none
};

[[nodiscard]] Place find_place(const CLI::App& app, std::span<const std::string> words);

// A command's options, with those of its option groups.
[[nodiscard]] std::vector<const CLI::Option*> options_of(const CLI::App& command);
// By a word like --codec, --codec=lz4, -z or -zlz4; null when the command has none of that name.
[[nodiscard]] const CLI::Option* find_option(const CLI::App& command, const std::string& word);
[[nodiscard]] std::vector<const CLI::App*> commands_of(const CLI::App& command);

}  // namespace moldau::cmd
