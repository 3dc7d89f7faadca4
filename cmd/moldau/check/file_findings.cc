#include "cmd/moldau/check/file_findings.h"

#include <filesystem>
#include <utility>

#include "base/result.h"
#include "cmd/moldau/node/node_options.h"
#include "cmd/moldau/node/settings_file.h"
#include "node/start_check.h"
#include "survey/replace_rules.h"
#include "survey/settings_rules.h"

namespace moldau::cmd {
namespace {

survey::Finding unresolved_finding(const std::string& path, const config::Problem& problem) {
  return {.gravity = survey::Gravity::kWarning,
          .rule = "unresolved",
          .where = path + ":" + std::to_string(problem.line),
          .what = problem.message,
          .why = "The node does not start unless the reference resolves.",
          .fix = "check the file with the node's variables and files"};
}

survey::Finding start_finding(const std::string& path, std::string reason) {
  return {.gravity = survey::Gravity::kDanger,
          .rule = "invalid",
          .where = path,
          .what = std::move(reason),
          .why = "The node does not start with this file on this machine.",
          .fix = "correct that, or check the file with the node's variables and files"};
}

rt::Task<survey::Findings> check_node(rt::Loop* loop, const NodeProperties* node) {
  survey::Findings findings;
  for (const config::Problem& problem : node->unresolved) {
    findings.push_back(unresolved_finding(node->file, problem));
    findings.back().why += " The rest of the file is not checked.";
  }
  // The rules would judge values that the node won't have.
  if (!findings.empty()) co_return findings;
  findings = survey::check_file(node->properties, node->file);
  for (const config::Problem& problem : node->environment.problems) {
    if (problem.kind != config::Problem::Kind::kError) continue;
    findings.push_back(start_finding(node->file, problem.message));
  }
  config::LoadedConfig loaded = config::load(node->properties);
  if (!loaded.ok()) co_return findings;
  std::error_code unknown;
  loaded.config.log.working_directory = std::filesystem::current_path(unknown).string();
  const auto starts = co_await broker::check_start(loop, &loaded.config);
  if (!starts) findings.push_back(start_finding(node->file, starts.error()));
  co_return findings;
}

}  // namespace

rt::Task<std::expected<survey::Findings, std::string>> check_files(rt::Loop* loop,
                                                                   std::vector<std::string> files) {
  survey::Findings findings;
  for (const std::string& path : files) {
    if (path.empty()) co_return std::unexpected("the name of a file is empty");
    NodeOptions options;
    options.config_file = path;
    const NodeProperties node = CO_TRY(options.read());
    for (survey::Finding& finding : co_await check_node(loop, &node)) {
      findings.push_back(std::move(finding));
    }
  }
  co_return findings;
}

std::expected<survey::Findings, std::string> check_kafka_files(
    const std::vector<std::string>& files) {
  survey::Findings findings;
  for (const std::string& path : files) {
    config::Properties properties = TRY(read_settings_file(path));
    for (const auto& problem : config::resolve_references(properties, process_sources())) {
      findings.push_back(unresolved_finding(path, problem));
      properties.erase(problem.key);
    }
    for (survey::Finding& finding : survey::check_kafka_settings(std::move(properties))) {
      finding.where = path;
      findings.push_back(std::move(finding));
    }
  }
  return findings;
}

}  // namespace moldau::cmd
