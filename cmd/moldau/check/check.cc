// moldau check: what is unsafe or odd in a server.properties and in a running cluster, and the fix.
#include <memory>
#include <set>

#include "base/result.h"
#include "cmd/moldau/check/address_facts.h"
#include "cmd/moldau/check/check_replace.h"
#include "cmd/moldau/check/file_findings.h"
#include "cmd/moldau/check/findings_output.h"
#include "cmd/moldau/check/schema_findings.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "survey/cluster_rules.h"

namespace moldau::cmd {
namespace {

struct CheckOptions {
  ClientOptions client;
  std::vector<std::string> files;
  bool with_cluster = false;
  bool brief = false;
  bool replace = false;
};

// Exit code 1 when something is worse than a note.
int report_findings(const survey::Findings& findings, const CheckOptions& options) {
  if (options.client.json) {
    print_json(findings_document(findings));
  } else {
    print_findings(findings, options.brief);
  }
  return only_notes(findings) ? kExitDone : kExitFailed;
}

struct ClusterVerdict {
  survey::Findings findings;
  std::vector<std::string> not_seen;
};

rt::Task<client::ClientResult<ClusterVerdict>> judge_cluster(client::Cluster* cluster,
                                                             survey::SilentAddresses silent) {
  const survey::CheckFacts facts =
      CO_TRY(co_await survey::check_facts(*cluster, std::move(silent)));
  ClusterVerdict verdict{.findings = survey::check_cluster(facts), .not_seen = facts.not_seen};
  const auto of_schemas = co_await schema_findings(cluster, &facts);
  if (of_schemas) {
    verdict.findings.insert(verdict.findings.end(), of_schemas->begin(), of_schemas->end());
  } else {
    verdict.not_seen.push_back("the schemas: " + printable(of_schemas.error().message));
  }
  co_return verdict;
}

// Leaves out the addresses that were silent when they were dialled, as bootstrap servers too.
rt::Task<client::ClientResult<ClusterVerdict>> ask_responding_brokers(
    client::Cluster* cluster, const std::vector<AddressFacts>* addresses) {
  survey::SilentAddresses silent;
  for (const AddressFacts& each : *addresses) {
    if (each.clusters.empty() && !each.failure.empty()) silent[each.address] = each.failure;
  }
  client::ClusterOptions options = cluster->options();
  const auto dropped = std::erase_if(options.bootstrap, [&](const rt::Endpoint& endpoint) {
    return silent.contains(endpoint.to_string());
  });
  if (dropped == 0 || options.bootstrap.empty()) {
    co_return co_await judge_cluster(cluster, std::move(silent));
  }
  client::Cluster responding(cluster->loop(), std::move(options));
  auto verdict = co_await judge_cluster(&responding, std::move(silent));
  co_await responding.close();
  co_return verdict;
}

// A reader needs one finding for a silent broker. JSON keeps both, for programs that look for
// either.
void drop_repeated_silence(survey::Findings& findings) {
  std::set<std::string> reported;
  for (const survey::Finding& finding : findings) {
    if (finding.rule == "advertised-unreachable") reported.insert(finding.where);
  }
  std::erase_if(findings, [&](const survey::Finding& finding) {
    return finding.rule == "broker-unreachable" && reported.contains(finding.where);
  });
}

rt::Task<int> check(client::Cluster& cluster, const CheckOptions& options) {
  if (options.replace) {
    co_return co_await check_replacement(
        &cluster, {.files = options.files, .json = options.client.json, .brief = options.brief});
  }
  auto findings = co_await check_files(&cluster.loop(), options.files);
  if (!findings) {
    print_error(findings.error());
    co_return kExitUsage;
  }
  bool all_seen = true;
  bool asks_cluster = options.files.empty() || options.with_cluster;
  std::vector<AddressFacts> addresses;
  if (asks_cluster) {
    addresses = co_await address_facts(&cluster.loop(), cluster.options());
    AddressVerdict verdict = check_addresses(addresses);
    for (survey::Finding& finding : verdict.findings) findings->push_back(std::move(finding));
    asks_cluster = verdict.usable;
    if (!asks_cluster) print_error("not checked: the cluster itself, until clients can use it");
  }
  if (asks_cluster) {
    auto verdict = co_await ask_responding_brokers(&cluster, &addresses);
    if (!verdict) co_return failed(verdict.error());
    for (survey::Finding& finding : verdict->findings) findings->push_back(std::move(finding));
    for (const std::string& what : verdict->not_seen) print_error("not checked: " + what);
    all_seen = verdict->not_seen.empty();
  }
  if (!options.client.json) drop_repeated_silence(*findings);
  const int code = report_findings(survey::in_order(std::move(*findings)), options);
  co_return all_seen ? code : kExitFailed;
}

}  // namespace

void add_check(CLI::App& app, Action& action) {
  auto options = std::make_shared<CheckOptions>();
  CLI::App* command = add_client_command(
      app, "check", "Find problems in a cluster or a server.properties, and show the fixes",
      options, &check, action);
  options->client.add_watch_to(*command);
  command
      ->add_option("file", options->files,
                   "A server.properties to check (default: check the cluster)")
      ->type_name("FILE");
  command->add_flag("--cluster", options->with_cluster, "Check the cluster as well as the files");
  command->add_flag("--replace", options->replace,
                    "Ask Apache Kafka what stands in the way of replacing its nodes");
  command->add_flag("--brief,-q", options->brief, "Hide notes");
  command->footer(
      "Exit code 1 when something is worse than a note, or could not be checked.\n"
      "Examples:\n"
      "  moldau check\n"
      "  moldau check --bootstrap kafka.example.com:9092\n"
      "  moldau check --replace --bootstrap kafka.example.com:9092\n"
      "  moldau check server.properties\n"
      "  moldau check server.properties --cluster -b kafka1:9092 --json");
}

}  // namespace moldau::cmd
