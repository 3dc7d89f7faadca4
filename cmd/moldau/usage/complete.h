// What may stand where somebody types, read from the tree of commands itself, so that it is never
// out of date. Pure: names that only a cluster knows are left to the caller.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace moldau::cmd {

struct Candidate {
  std::string word;
  std::string help;
};

struct Completion {
  std::vector<Candidate> candidates;  // those that begin with what is there already
  std::string names;                  // "topic", "group", "key": names of that kind fit too
  std::string option;                 // "--topic=" when a name stands behind that in one word
  std::string begun;                  // what is there already of the name
  std::vector<std::string> before;    // arguments of the command without its options
};

// `words` follow the program's name; the last is the one that is being typed, and may be empty.
[[nodiscard]] Completion complete(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace moldau::cmd
