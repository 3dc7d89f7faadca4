// Checks of what options are given, with messages that people can read: those of the library print
// the largest number that there is, and tables of numbers.
#pragma once

#include <map>
#include <string>

#include <CLI/CLI.hpp>

namespace moldau::cmd {

[[nodiscard]] CLI::Validator above_zero();
[[nodiscard]] CLI::Validator zero_or_more();

// Takes one of these words and gives the option its number.
[[nodiscard]] CLI::Validator one_of(std::map<std::string, int> numbers);

}  // namespace moldau::cmd
