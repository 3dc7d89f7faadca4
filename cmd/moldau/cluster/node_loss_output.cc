#include "cmd/moldau/cluster/node_loss_output.h"

#include <iostream>

#include "cmd/moldau/common/output.h"
#include "survey/finding.h"

namespace moldau::cmd {
namespace {

void print_risks(const std::string& lost, const std::vector<survey::NodeLossRisk>& risks) {
  if (risks.empty()) return;
  std::cout << coloured("The cluster could not lose " + lost + " safely:", Colour::kYellow) << "\n";
  for (const survey::NodeLossRisk& risk : risks) {
    std::cout << "  " << risk.what << "\n    Fix: " << risk.fix << "\n";
  }
}

boost::json::array risks_document(const std::vector<survey::NodeLossRisk>& risks) {
  boost::json::array documents;
  for (const survey::NodeLossRisk& risk : risks) {
    documents.push_back(boost::json::object{{"what", risk.what}, {"fix", risk.fix}});
  }
  return documents;
}

// Empty if neither has that verdict.
std::string sites_with(const survey::RackVerdict& verdict, bool can_lose) {
  std::string text = verdict.can_lose_a_rack == can_lose ? "a rack" : "";
  if (verdict.can_lose_a_region == can_lose) text += text.empty() ? "a region" : " or a region";
  return text;
}

}  // namespace

void print_node_loss(const survey::NodeLoss& loss) {
  print_risks("a node", loss.risks);
  for (const std::string& reason : loss.not_seen) std::cout << "Not checked: " << reason << "\n";
}

void add_node_loss(const survey::NodeLoss& loss, boost::json::object& document) {
  boost::json::array risks = risks_document(loss.risks);
  const bool known = !risks.empty() || loss.not_seen.empty();
  document["can_lose_a_node"] = known ? boost::json::value(risks.empty()) : boost::json::value();
  document["node_loss_risks"] = std::move(risks);
}

void print_rack_loss(const survey::RackVerdict& verdict) {
  if (const std::string safe = sites_with(verdict, true); !safe.empty()) {
    std::cout << "The cluster could lose " << safe << " safely.\n";
  }
  print_risks(sites_with(verdict, false), verdict.risks);
  if (!verdict.topics_in_one_region.empty()) {
    std::cout << "Not checked: the loss of the one region that moldau.residency allows for "
              << survey::some_of(verdict.topics_in_one_region) << "\n";
  }
  if (verdict.unknown_racks) {
    std::cout << "Not checked: the loss of a rack, because " << verdict.unknown_racks->what << "; "
              << verdict.unknown_racks->fix << "\n";
  }
}

void add_rack_loss(const survey::RackVerdict& verdict, boost::json::object& document) {
  const auto or_null = [](std::optional<bool> known) {
    return known ? boost::json::value(*known) : boost::json::value();
  };
  document["can_lose_a_rack"] = or_null(verdict.can_lose_a_rack);
  document["can_lose_a_region"] = or_null(verdict.can_lose_a_region);
  document["topics_in_one_region"] =
      boost::json::array(verdict.topics_in_one_region.begin(), verdict.topics_in_one_region.end());
  document["rack_loss_risks"] = risks_document(verdict.risks);
}

}  // namespace moldau::cmd
