// moldau acl list|allow|deny|remove|explain: who may do what. `explain` decides with the code of a
// node, over the ACLs and the settings that the cluster tells.
#include <algorithm>
#include <iostream>
#include <memory>
#include <set>

#include "client/settings_admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "config/access_settings.h"
#include "config/residency.h"
#include "metadata/acl_set.h"
#include "metadata/mismatch.h"
#include "metadata/set_aside.h"
#include "survey/access.h"
#include "survey/acl_words.h"
#include "wire/create_acls_response.h"
#include "wire/delete_acls_request.h"
#include "wire/delete_acls_response.h"

namespace moldau::cmd {
namespace {

using metadata::Acl;
using metadata::AclFilter;
using metadata::AclPermission;
using survey::AclSettings;
using survey::read_acls;
using Acls = std::set<Acl>;

struct AclOptions {
  ClientOptions client;
  survey::AclWords words;
  std::string resource;  // of list and explain
  std::string address;   // of explain
  AclPermission permission = AclPermission::kAny;
  bool dry_run = false;
};

int wrong_acl_words(const std::string& why) {
  print_error(why);
  return kExitUsage;
}

boost::json::object acl_document(const Acl& acl) {
  return {{"permission", name_of(acl.entry.permission)},
          {"principal", acl.entry.principal},
          {"operation", name_of(acl.entry.operation)},
          {"type", name_of(acl.target.type)},
          {"pattern", name_of(acl.target.pattern)},
          {"name", acl.target.name},
          {"host", acl.entry.host}};
}

void report_acls(const Acls& acls, const AclOptions& options, std::string_view verb) {
  boost::json::array documents;
  for (const Acl& acl : acls) {
    boost::json::object document = acl_document(acl);
    document["done"] = !options.dry_run;
    documents.push_back(std::move(document));
    if (!options.client.json) std::cout << verb << ": " << printable(to_text(acl)) << "\n";
  }
  if (options.client.json) print_json(documents);
}

// The ACLs that apply to a name; of a prefix or "*", those that are written so.
AclFilter acls_about(const metadata::AclTarget& target) {
  AclFilter filter;
  filter.type = target.type;
  filter.name = target.name;
  const bool plain = target.pattern == metadata::AclPattern::kLiteral;
  filter.pattern = plain ? metadata::AclPattern::kMatch : target.pattern;
  return filter;
}

rt::Task<int> list_acls(client::Cluster* cluster, const AclOptions* options) {
  AclFilter filter;
  if (!options->resource.empty()) {
    const auto target = survey::acl_target_of(options->resource, options->words.literal);
    if (!target) co_return wrong_acl_words(target.error());
    filter = acls_about(*target);
  }
  std::vector<AclFilter> filters{filter};
  if (!options->words.principal.empty()) {
    const auto principal = survey::acl_principal_of(options->words.principal);
    if (!principal) co_return wrong_acl_words(principal.error());
    filters[0].principal = *principal;
    filters.emplace_back(filter).principal = metadata::kAclEveryone;
  }
  const auto acls = co_await read_acls(cluster, std::move(filters));
  if (!acls) co_return failed(acls.error());
  Table table({"RESOURCE", "PERMISSION", "PRINCIPAL", "OPERATION", "HOST"});
  boost::json::array documents;
  for (const auto& [target, entry] : *acls) {
    table.add({to_text(target), std::string(name_of(entry.permission)), entry.principal,
               std::string(name_of(entry.operation)), entry.host});
    documents.push_back(acl_document({target, entry}));
  }
  if (options->client.json) {
    print_json(documents);
  } else if (acls->empty()) {
    std::cout << "No such ACLs: `moldau acl allow alice read topic:orders` adds one.\n";
  } else {
    table.print();
  }
  co_return kExitDone;
}

rt::Task<int> add_acls(client::Cluster* cluster, const AclOptions* options) {
  const auto wanted = survey::acls_of(options->words, options->permission);
  if (!wanted) co_return wrong_acl_words(wanted.error());
  const auto warnings = co_await survey::check_new_acls(cluster, *wanted, options->words.literal);
  if (!warnings) co_return wrong_acl_words(warnings.error());
  for (const std::string& warning : *warnings) print_error("warning: " + warning);
  if (options->dry_run) {
    report_acls({wanted->begin(), wanted->end()}, *options, "would add");
    co_return kExitDone;
  }
  const auto response = co_await cluster->call_any<wire::CreateAclsResponse>(
      survey::acl_creations(*wanted), cluster->default_deadline());
  if (!response) co_return failed(response.error());
  Acls added;
  int status = response->results.size() == wanted->size() ? kExitDone : kExitFailed;
  for (std::size_t i = 0; i < std::min(wanted->size(), response->results.size()); ++i) {
    const auto& result = response->results[i];
    if (result.error_code == wire::ErrorCode::kNone) {
      added.insert((*wanted)[i]);
    } else {
      status = failed(survey::acl_refusal("cannot add \"" + to_text((*wanted)[i]) + "\"",
                                          result.error_code, result.error_message));
    }
  }
  report_acls(added, *options, "added");
  co_return status;
}

rt::Task<int> remove_acls(client::Cluster* cluster, const AclOptions* options) {
  const auto filters = survey::acl_filters_of(options->words, options->permission);
  if (!filters) co_return wrong_acl_words(filters.error());
  Acls gone;
  int status = kExitDone;
  if (options->dry_run) {
    auto found = co_await read_acls(cluster, *filters);
    if (!found) co_return failed(found.error());
    gone = std::move(*found);
  } else {
    wire::DeleteAclsRequest request;
    for (const AclFilter& filter : *filters) {
      request.filters.push_back(
          survey::acl_filter_message<wire::DeleteAclsRequest::DeleteAclsFilter>(filter));
    }
    const auto response = co_await cluster->call_any<wire::DeleteAclsResponse>(
        std::move(request), cluster->default_deadline());
    if (!response) co_return failed(response.error());
    const auto is_done = [&status](const auto& result) {
      if (result.error_code == wire::ErrorCode::kNone) return true;
      status = failed(
          survey::acl_refusal("cannot remove ACLs", result.error_code, result.error_message));
      return false;
    };
    for (const auto& result : response->filter_results) {
      if (!is_done(result)) continue;
      for (const auto& match : result.matching_acls) {
        if (is_done(match)) gone.insert(metadata::acl_of(match));
      }
    }
  }
  report_acls(gone, *options, options->dry_run ? "would remove" : "removed");
  if (!gone.empty() || status != kExitDone) co_return status;
  // Who takes a right away must not believe that it is gone.
  print_error("no ACL matches exactly; `moldau acl list --principal NAME` shows what applies");
  co_return kExitFailed;
}

struct AclAsked {
  std::string principal;
  metadata::AclOperation operation = metadata::AclOperation::kAll;
  metadata::AclTarget target;
};

std::expected<AclAsked, std::string> acl_asked_by(const AclOptions& options) {
  AclAsked asked;
  asked.principal = TRY(survey::acl_principal_of(options.words.principal));
  asked.operation = TRY(survey::acl_operation_of(options.words.operations));
  asked.target = TRY(survey::acl_target_of(options.resource, true));
  TRY(metadata::check_acl_pair(asked.operation, asked.target.type));
  if (asked.operation == metadata::AclOperation::kAll) {
    return std::unexpected("\"all\" cannot be explained: name one operation, such as read");
  }
  const std::string& address = options.address;
  if (!address.empty() &&
      (!metadata::is_acl_host(address) || address.contains('/') || address == "*")) {
    return std::unexpected("--host " + address + " is not one address, such as 10.0.0.7");
  }
  return asked;
}

// The other name whose ACLs hold for the target, or nothing. Clients also call topics of their own
// NAME.conflicts. A broker lists only that of a merge as internal, and only to an admin client.
rt::Task<client::ClientResult<std::string>> find_acl_origin(client::Cluster* cluster,
                                                            metadata::AclTarget target) {
  const bool is_topic = target.type == metadata::AclResource::kTopic;
  std::string origin(is_topic ? metadata::named_origin(target.name)
                              : metadata::unrehearsed(target.name));
  if (is_topic && origin.ends_with(".conflicts")) {
    auto as_admin = cluster->options();
    as_admin.channel.client_id = "adminclient-moldau";
    client::Cluster other(cluster->loop(), std::move(as_admin));
    auto listed = co_await client::Admin(other).list_topics();
    co_await other.close();
    const auto topics = CO_TRY(std::move(listed));
    const auto found = std::ranges::find(topics, base::TopicName(origin), &client::TopicInfo::name);
    if (found != topics.end() && found->internal) origin.resize(origin.rfind('.'));
  }
  co_return origin == target.name ? "" : origin;
}

// Why residency refuses it, whatever the ACLs say; empty if it does not.
rt::Task<std::string> residency_refusal(client::Cluster* cluster, AclAsked asked,
                                        AclSettings* settings) {
  const std::string region(config::bound_region(settings->region_bindings, asked.principal));
  if (region.empty() || asked.operation != metadata::AclOperation::kRead ||
      asked.target.type != metadata::AclResource::kTopic) {
    co_return "";
  }
  const std::string& topic = asked.target.name;
  const auto described =
      co_await client::SettingsAdmin(*cluster).describe_one(client::ConfigResource::kTopic, topic);
  if (!described) {
    settings->notes.push_back("residency was not checked: " + described.error().message);
    co_return "";
  }
  for (const auto& setting : described->configs) {
    if (setting.name != config::kResidencyKey) continue;
    const config::Residency rule(setting.value.value_or(""));
    if (rule.allows(region)) break;
    co_return "the rule " + rule.rule_of(topic) + " keeps its records from " + asked.principal +
        ", which is in " + config::region_text(region);
  }
  co_return "";
}

rt::Task<int> explain_acl(client::Cluster* cluster, const AclOptions* options) {
  const auto asked = acl_asked_by(*options);
  if (!asked) co_return wrong_acl_words(asked.error());
  const std::string& name = asked->target.name;
  const auto found = co_await find_acl_origin(cluster, asked->target);
  if (!found) co_return failed(found.error());
  const std::string& origin = *found;
  std::vector<AclFilter> filters;
  for (const std::string& one : std::set{name, std::string(metadata::unrehearsed(name)), origin}) {
    if (!one.empty()) filters.push_back(acls_about({.type = asked->target.type, .name = one}));
  }
  const auto acls = co_await read_acls(cluster, std::move(filters));
  if (!acls) co_return failed(acls.error());
  AclSettings settings = co_await survey::read_acl_settings(cluster);
  if (!origin.empty()) {
    settings.notes.push_back("this includes the ACLs of " + origin +
                             ", which hold for what the cluster sets aside from it");
  }
  metadata::AclSet set;
  std::set<std::string> hosts;
  for (const Acl& acl : *acls) {
    set.add(acl, {});
    if (options->address.empty()) hosts.insert(acl.entry.host);
  }
  const auto decide_from = [&](std::string_view address) {
    return metadata::decide_access(
        set, {.super_users = settings.super_users, .open_without_acls = settings.open_without_acls},
        {asked->principal, address, asked->operation, asked->target.type, name}, origin);
  };
  const metadata::AclDecision decision = decide_from(options->address);
  const std::string abroad = co_await residency_refusal(cluster, *asked, &settings);
  const bool allowed = decision.allowed && abroad.empty();
  const bool by_acl = decision.entry != nullptr && abroad.empty();
  const std::string reason = abroad.empty() ? decision.why() : abroad;
  for (const std::string& host : hosts) {
    const metadata::AclDecision there = decide_from(host);
    if (there.allowed == decision.allowed || !abroad.empty()) continue;
    settings.notes.push_back("from " + host + " it is " + (there.allowed ? "allowed" : "denied") +
                             " by " + there.why());
  }
  if (options->client.json) {
    boost::json::value rule;
    if (by_acl) rule = acl_document({*decision.target, *decision.entry});
    print_json(boost::json::object{
        {"allowed", allowed},
        {"reason", reason},
        {"rule", rule},
        {"notes", boost::json::array(settings.notes.begin(), settings.notes.end())}});
  } else {
    std::cout << (allowed ? coloured("allowed", Colour::kGreen) : coloured("denied", Colour::kRed))
              << (by_acl ? " by " : ": ") << printable(reason) << "\n";
    for (const std::string& note : settings.notes) std::cout << "note: " << printable(note) << "\n";
  }
  co_return allowed ? kExitDone : kExitFailed;
}

void add_acl_words(CLI::App& command, AclOptions& options, const std::string& any) {
  survey::AclWords& words = options.words;
  command.add_option("principal", words.principal, "alice or User:alice; '*' is everybody" + any)
      ->required();
  command
      .add_option("operations", words.operations,
                  "read, write, create, delete, alter, describe, describe-configs, alter-configs, "
                  "all, ...; several with commas" +
                      any)
      ->required();
  command
      .add_option("resource", words.resources,
                  "topic:NAME, group:NAME, transactional-id:NAME, cluster; NAME may be a prefix "
                  "with a star behind it, or a star" +
                      any)
      ->required();
  command.add_option("--host", words.hosts, "Only for clients at this address; may be repeated")
      ->allow_extra_args(false);
  command.add_flag("--literal", words.literal, "A star, a comma or a quote is part of the name");
  command.add_flag("--dry-run", options.dry_run, "Show the changes without making them");
}

void add_acl_changes(CLI::App& acl, Action& action) {
  auto allowed = std::make_shared<AclOptions>();
  allowed->permission = AclPermission::kAllow;
  CLI::App* command =
      add_client_command(acl, "allow", "Add ACLs that allow", allowed, &add_acls, action);
  add_acl_words(*command, *allowed, "");
  command->footer(
      "Examples:\n"
      "  moldau acl allow alice write topic:orders\n"
      "  moldau acl allow bob read 'topic:orders-*' group:billing");

  auto denied = std::make_shared<AclOptions>();
  denied->permission = AclPermission::kDeny;
  command = add_client_command(acl, "deny", "Add ACLs that deny; they win over those that allow",
                               denied, &add_acls, action);
  add_acl_words(*command, *denied, "");
  command->footer("Example:\n  moldau acl deny '*' all topic:orders-eu --host 10.0.0.7");

  auto gone = std::make_shared<AclOptions>();
  command = add_client_command(acl, "remove", "Remove the ACLs that match exactly", gone,
                               &remove_acls, action);
  add_acl_words(*command, *gone, "; or any");
  AclOptions* options = gone.get();
  CLI::Option* allowing = command->add_flag_callback(
      "--allow", [options] { options->permission = AclPermission::kAllow; },
      "Only ACLs that allow");
  command
      ->add_flag_callback(
          "--deny", [options] { options->permission = AclPermission::kDeny; },
          "Only ACLs that deny")
      ->excludes(allowing);
  command->footer(
      "Examples:\n"
      "  moldau acl remove alice write topic:orders\n"
      "  moldau acl remove bob any any --allow --dry-run");
}

}  // namespace

void add_acl(CLI::App& app, Action& action) {
  CLI::App* acl = app.add_subcommand("acl", "List, add, remove and explain ACLs");
  acl->require_subcommand(1);
  acl->footer(
      "Examples:\n"
      "  moldau acl allow alice write topic:orders\n"
      "  moldau acl list\n"
      "  moldau acl explain alice read topic:orders");

  auto listed = std::make_shared<AclOptions>();
  CLI::App* command = add_client_command(*acl, "list", "Show ACLs", listed, &list_acls, action);
  command->add_option("resource", listed->resource,
                      "Only ACLs that apply to this resource: topic:orders");
  command->add_option("--principal", listed->words.principal,
                      "Only ACLs that apply to this principal");
  command->add_flag("--literal", listed->words.literal, "A star in a name is part of the name");
  command->footer("Examples:\n  moldau acl list topic:orders\n  moldau acl list --principal alice");

  add_acl_changes(*acl, action);

  auto asked = std::make_shared<AclOptions>();
  command = add_client_command(
      *acl, "explain", "Show the ACL that allows or denies an operation; exit code 1 if denied",
      asked, &explain_acl, action);
  command->add_option("principal", asked->words.principal, "alice or User:alice")->required();
  command->add_option("operation", asked->words.operations, "read, write, describe, ...")
      ->required();
  command->add_option("resource", asked->resource, "topic:NAME, group:NAME, cluster, ...")
      ->required();
  command->add_option("--host", asked->address,
                      "The client's address (default: one that no ACL names)");
  command->footer("Example:\n  moldau acl explain alice read topic:orders --host 10.0.0.7");
}

}  // namespace moldau::cmd
