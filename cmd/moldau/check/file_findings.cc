#include "cmd/moldau/check/file_findings.h"

#include <utility>

#include "cmd/moldau/node/settings_file.h"
#include "survey/replace_rules.h"
#include "survey/settings_rules.h"

namespace moldau::cmd {

std::expected<survey::Findings, std::string> check_files(const std::vector<std::string>& files,
                                                         FileReader reader) {
  const bool of_kafka = reader == FileReader::kKafkaToReplace;
  survey::Findings findings;
  for (const std::string& path : files) {
    auto properties = read_settings_file(path);
    if (!properties) return std::unexpected(properties.error());
    const auto unresolved = config::resolve_references(*properties, process_sources());
    for (const config::Problem& problem : unresolved) {
      std::string why = "The node does not start unless the reference resolves.";
      if (!of_kafka) why += " The rest of the file is not checked.";
      findings.push_back({.gravity = survey::Gravity::kWarning,
                          .rule = "unresolved",
                          .where = path + ":" + std::to_string(problem.line),
                          .what = problem.message,
                          .why = std::move(why),
                          .fix = "check the file with the node's variables and files"});
      properties->erase(problem.key);
    }
    if (of_kafka) {
      for (survey::Finding& finding : survey::check_kafka_settings(std::move(*properties))) {
        finding.where = path;
        findings.push_back(std::move(finding));
      }
    } else if (unresolved.empty()) {  // Else the rules would judge values that the node won't have.
      for (survey::Finding& finding : survey::check_file(*properties, path)) {
        findings.push_back(std::move(finding));
      }
    }
  }
  return findings;
}

}  // namespace moldau::cmd
