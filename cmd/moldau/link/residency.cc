// moldau residency report.
#include <iostream>
#include <memory>
#include <utility>

#include "base/text.h"
#include "client/link_admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "config/value.h"

namespace moldau::cmd {
namespace {

struct ResidencyOptions {
  ClientOptions client;
  bool all = false;
};

boost::json::array regions_document(std::string_view list) {
  boost::json::array regions;
  for (const std::string& region : config::split_list(list)) regions.emplace_back(region);
  return regions;
}

boost::json::object residency_document(const wire::DescribeResidencyResponse& report,
                                       base::Timestamp now, std::size_t outside) {
  boost::json::array topics;
  for (const auto& topic : report.topics) {
    boost::json::array copies;
    for (const auto& copy : topic.copies) {
      boost::json::object entry{{"kind", copy.kind},
                                {"place", copy.place},
                                {"region", nullptr},
                                {"partitions", copy.partitions},
                                {"allowed", copy.allowed}};
      if (!copy.region.empty()) entry["region"] = copy.region;
      if (!copy.link.empty()) entry["link"] = copy.link;
      copies.push_back(std::move(entry));
    }
    topics.push_back(boost::json::object{{"name", topic.name.value()},
                                         {"regions", regions_document(topic.regions)},
                                         {"copies", std::move(copies)}});
  }
  return {{"cluster_id", report.cluster_id},
          {"time", iso_time(now)},
          {"copies_outside", outside},
          {"links_declare_regions", report.links_declare_regions},
          {"default_regions", regions_document(report.default_regions)},
          {"topics_without_rule", report.topics_without_rule},
          {"topics", std::move(topics)}};
}

rt::Task<int> report_residency(client::Cluster* cluster, const ResidencyOptions* options) {
  const auto report = co_await client::describe_residency(cluster, options->all);
  if (!report) co_return failed(report.error());
  Table table({"TOPIC", "ALLOWED-IN", "COPY", "PLACE", ">PARTITIONS", "REGION", "VERDICT"});
  std::size_t outside = 0;
  for (const auto& topic : report->topics) {
    for (const auto& copy : topic.copies) {
      if (!copy.allowed) ++outside;
      table.add({topic.name.value(), topic.regions.empty() ? "any" : topic.regions, copy.kind,
                 copy.place + (copy.link.empty() ? "" : ", link " + copy.link),
                 std::to_string(copy.partitions), copy.region.empty() ? "unknown" : copy.region,
                 copy.allowed ? "allowed" : "OUTSIDE"});
    }
  }
  const base::Timestamp now = cluster->loop().wall_now();
  if (options->client.json) {
    print_json(residency_document(*report, now, outside));
  } else if (report->topics.empty()) {
    std::cout << "No topic has a residency rule; --all lists the copies of all topics.\n";
  } else {
    std::cout << "Cluster " << escaped(report->cluster_id) << " at " << iso_time(now) << "\n";
    table.print();
    std::cout << outside << " copies lie outside of their regions. For the replicas of a mirror or "
              << "merge, ask its cluster.\n";
    if (report->links_declare_regions) {
      std::cout << "This cluster takes clients without a login, so a link's region is the one that "
                   "the link declares.\n";
    }
  }
  if (!options->client.json && !report->default_regions.empty()) {
    std::cout << "New topics get the rule " << escaped(report->default_regions) << " by default. "
              << base::counted(report->topics_without_rule, "topic has", "topics have")
              << " no rule; --all lists every topic.\n";
  }
  co_return outside == 0 ? kExitDone : kExitFailed;
}

}  // namespace

void add_residency(CLI::App& app, Action& action) {
  CLI::App* residency =
      app.add_subcommand("residency", "Show the regions in which topics are stored");
  residency->require_subcommand(1);
  residency->footer(
      "Examples:\n"
      "  moldau config set topic patients moldau.residency=eu,uk\n"
      "  moldau residency report");
  const auto options = std::make_shared<ResidencyOptions>();
  CLI::App* command =
      add_client_command(*residency, "report", "List every copy of a topic, and its region",
                         options, &report_residency, action);
  command->add_flag("--all", options->all, "Also the topics without a rule");
  command->footer(
      "Exits with 1 when a copy lies outside of its topic's regions.\n\n"
      "Example:\n  moldau residency report --json");
}

}  // namespace moldau::cmd
