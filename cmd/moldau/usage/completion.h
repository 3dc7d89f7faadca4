// The scripts of `moldau completion` call the binary for every word that is completed:
// `moldau __complete WORD...`, which this answers.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace moldau::cmd {

inline constexpr std::string_view kCompleteCommand = "__complete";

// A line for each word that fits: the word, a tab, what it means. Yields the exit code.
int print_candidates(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace moldau::cmd
