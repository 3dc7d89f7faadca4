#include "cmd/moldau/check/check_replace.h"

#include <iostream>
#include <utility>

#include "cmd/moldau/check/file_findings.h"
#include "cmd/moldau/check/findings_output.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/text_escape.h"
#include "survey/replace_rules.h"

namespace moldau::cmd {
namespace {

std::string roles_of_step(const survey::ReplaceStep& step) {
  if (!step.voter) return "broker";
  return std::string(step.broker ? "broker and " : "") +
         (step.active_controller ? "active controller" : "voter");
}

boost::json::object replacement_document(const survey::ReplaceVerdict& verdict, bool ready) {
  boost::json::array order;
  for (const survey::ReplaceStep& step : verdict.order) {
    order.push_back(boost::json::object{{"node", step.node.value()},
                                        {"broker", step.broker},
                                        {"voter", step.voter},
                                        {"active_controller", step.active_controller},
                                        {"done", step.done}});
  }
  return {
      {"ready", ready},
      {"findings", findings_document(verdict.findings)},
      {"not_checked", boost::json::array(verdict.not_checked.begin(), verdict.not_checked.end())},
      {"order", std::move(order)}};
}

void print_replacement(const survey::ReplaceVerdict& verdict, bool ready, bool brief) {
  print_findings(verdict.findings, brief);
  std::cout << "\nNot checked:\n";
  for (const std::string& what : verdict.not_checked) std::cout << "  - " << escaped(what) << "\n";
  if (verdict.order.empty()) return;
  std::cout << (ready ? "\nReplace" : "\nAfter you have dealt with the above, replace")
            << " the nodes in this order, and check again before each:\n";
  Table table({">NODE", "ROLES", "RUNS"});
  for (const survey::ReplaceStep& step : verdict.order) {
    const char* other = step.broker ? "Kafka" : "not known";
    table.add(
        {std::to_string(step.node.value()), roles_of_step(step), step.done ? "Moldau" : other});
  }
  table.print();
}

}  // namespace

rt::Task<int> check_replacement(client::Cluster* cluster, ReplaceCheck options) {
  const auto of_files = check_kafka_files(options.files);
  if (!of_files) {
    print_error(of_files.error());
    co_return kExitUsage;
  }
  const auto facts = co_await survey::replace_facts(cluster);
  if (!facts) co_return failed(facts.error());
  survey::ReplaceVerdict verdict = survey::judge_replacement(*facts);
  verdict.findings.insert(verdict.findings.end(), of_files->begin(), of_files->end());
  verdict.findings = survey::in_order(std::move(verdict.findings));
  const std::vector<std::string>& not_seen = facts->check.not_seen;
  verdict.not_checked.insert(verdict.not_checked.begin(), not_seen.begin(), not_seen.end());
  const bool ready = not_seen.empty() && only_notes(verdict.findings);
  if (options.json) {
    print_json(replacement_document(verdict, ready));
  } else {
    print_replacement(verdict, ready, options.brief);
  }
  co_return ready ? kExitDone : kExitFailed;
}

}  // namespace moldau::cmd
