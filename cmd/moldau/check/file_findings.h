// Reads the files that `moldau check` is given, and reports what a start would refuse.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "rt/loop.h"
#include "rt/task.h"
#include "survey/finding.h"

namespace moldau::cmd {

// Both fail with the error of the first file that cannot be read.

// Reads each file as `moldau start` would on this machine, with its variables and the files that
// the settings name.
[[nodiscard]] rt::Task<std::expected<survey::Findings, std::string>> check_files(
    rt::Loop* loop, std::vector<std::string> files);
// For files of Apache Kafka, whose nodes are to be replaced.
[[nodiscard]] std::expected<survey::Findings, std::string> check_kafka_files(
    const std::vector<std::string>& files);

}  // namespace moldau::cmd
