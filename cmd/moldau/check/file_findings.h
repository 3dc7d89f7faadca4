// Reads the files that `moldau check` is given, and reports references that do not resolve.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "survey/finding.h"

namespace moldau::cmd {

// Who is to run on the files.
enum class FileReader : std::uint8_t { kMoldau, kKafkaToReplace };

// The error is that of the first file that cannot be read.
[[nodiscard]] std::expected<survey::Findings, std::string> check_files(
    const std::vector<std::string>& files, FileReader reader);

}  // namespace moldau::cmd
