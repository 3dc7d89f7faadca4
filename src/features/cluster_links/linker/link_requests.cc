// Who may manage links, look at them, and copy a topic by one.
#include "linker/link_requests.h"

#include <array>
#include <set>
#include <string>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/may.h"
#include "apis/response_sizes.h"
#include "apis/security/commit_rights.h"
#include "apis/security/residency_gate.h"
#include "linker/access_export.h"
#include "linker/commands.h"
#include "linker/link_node.h"
#include "linker/rollback_checks.h"
#include "linker/surveyor.h"
#include "rt/call.h"
#include "wire/link_commands.h"

namespace moldau::broker {
namespace {

// Runs the task on loop 0, if the principal has that right on the cluster.
template <class Response>
rt::Task<Response> with_cluster_right(ApiContext* shard, RequestContext context,
                                      Operation operation, rt::Task<Response> task) {
  if (shard->authorizer().authorize(context, operation, ResourceType::kCluster, kClusterResource)) {
    co_return co_await rt::call(shard->loop(), shard->broker().loop0(), std::move(task));
  }
  Response response;
  response.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
  co_return response;
}

// The manager of a link has its own lines in the log.
rt::Task<wire::ChangeLinksResponse> decide_link_changes(BrokerServices* broker,
                                                        RequestContext context,
                                                        wire::ChangeLinksRequest request) {
  co_await broker->controller().take_turn();
  AdminChanges changes;
  auto response = co_await broker->controller().serve(std::move(request), nullptr, &changes);
  audit_only(broker->shard(0).admin_log(), context, changes);
  co_return response;
}

std::string link_change_text(const wire::ManageLinkRequest& request) {
  // By the number of the command.
  constexpr std::array<std::string_view, 15> kDone = {"created link ",
                                                      "deleted link ",
                                                      "paused link ",
                                                      "resumed link ",
                                                      "began a switchover of link ",
                                                      "cancelled the switchover of link ",
                                                      "began a failover of link ",
                                                      "forgot the copies in cluster ",
                                                      "encrypted the credentials of link ",
                                                      "decrypted the credentials of link ",
                                                      "altered link ",
                                                      "checked a switchover of link ",
                                                      "skipped a gap of link ",
                                                      "ended a stop of link ",
                                                      "undid a deletion by link "};
  const auto command = static_cast<std::size_t>(request.command);
  std::string text = std::string(command < kDone.size() ? kDone.at(command) : "") + request.name;
  const bool alters = static_cast<wire::LinkCommand>(command) == wire::LinkCommand::kAlter;
  for (const auto& setting : request.settings) {
    if (wire::link_setting::is_credential(setting.name)) {
      if (alters) text += ", " + setting.name + (setting.value.empty() ? "=" : "=[hidden]");
      continue;
    }
    text += ", " + setting.name + "=" + setting.value;
  }
  return text;
}

// Whether the command decides where this cluster's quotas come from.
bool directs_quotas(const metadata::Image& image, const wire::ManageLinkRequest& request) {
  const auto command = static_cast<wire::LinkCommand>(request.command);
  if (command != wire::LinkCommand::kCreate && command != wire::LinkCommand::kAlter) return false;
  links::LinkSpec link = links::find_link(image, request.name).value_or(links::LinkSpec());
  for (const auto& setting : request.settings) link.settings[setting.name] = setting.value;
  return link.copies(metadata::AccessKind::kQuotas);
}

rt::Task<wire::ManageLinkResponse> manage_and_tell(linker::LinkNode* links, ApiContext* shard,
                                                   RequestContext context,
                                                   wire::ManageLinkRequest request) {
  const bool only_looks =
      request.command == std::to_underlying(wire::LinkCommand::kCheckSwitchover);
  if (!only_looks) {
    wire::ManageLinkResponse refused;
    refused.error_code = co_await confirm_administrator(shard, context);
    if (refused.error_code == wire::ErrorCode::kRequestTimedOut) {
      refused.error_message = "No controller has confirmed the caller's rights. Run moldau check.";
    }
    if (refused.error_code != wire::ErrorCode::kNone) co_return refused;
  }
  // ACLs and users need the right that every command needs.
  if (directs_quotas(*shard->image(), request) &&
      !shard->authorizer().authorize(context, Operation::kAlterConfigs, ResourceType::kCluster,
                                     kClusterResource)) {
    wire::ManageLinkResponse refused;
    refused.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
    refused.error_message = "A link that copies quotas also needs alter-configs on this cluster.";
    co_return refused;
  }
  const std::string text = link_change_text(request);
  auto response =
      co_await with_cluster_right(shard, context, Operation::kAlter,
                                  linker::run_command(&links->local_cluster(), std::move(request)));
  if (response.error_code != wire::ErrorCode::kNone || only_looks) co_return response;
  AdminChanges changes;
  if (response.topics.empty()) changes.add(text);
  for (const base::TopicName& topic : response.topics) {
    changes.add(text + " for topic " + topic.value());
  }
  tell(shard->admin_log(), context, changes);
  co_return response;
}

rt::Task<wire::VisitSourceResponse> admit_visit(linker::LinkNode* links, ApiContext* shard,
                                                RequestContext context,
                                                wire::VisitSourceRequest request) {
  if (!request.pasts.empty()) {
    co_return co_await rt::call(
        shard->loop(), shard->broker().loop0(),
        linker::serve_rollback_checks(&shard->broker(), std::move(context), std::move(request)));
  }
  if (request.asks_groups) {
    co_return co_await rt::call(shard->loop(), shard->broker().loop0(),
                                links->census(std::move(context), request.asks_hidden));
  }
  const ImagePtr image = shard->image();
  const ResidencyGate gate(*shard, context, *image);
  const config::LinkCaller caller =
      config::LinkCaller::of(context.client_id).value_or(config::LinkCaller());
  AdmittedVisit visit{.context = context,
                      .reader = {.cluster_id = std::move(request.cluster_id),
                                 .merges = request.merges,
                                 .link = caller.link,
                                 .region = gate.client_region().value_or("")}};
  const bool named = !caller.link.empty() && config::is_plain_name(visit.reader.cluster_id);
  std::vector<wire::VisitSourceResponse::Topic> refused;
  std::set<base::TopicName> seen;
  for (auto& topic : request.topics) {
    const auto refuse = [&](wire::ErrorCode error, std::string message) {
      refused.emplace_back().name = topic.name;
      refused.back().error_code = error;
      refused.back().error_message = std::move(message);
    };
    if (!seen.insert(topic.name).second) continue;
    if (!may(*shard, context, Operation::kRead, topic.name)) {
      refuse(wire::ErrorCode::kTopicAuthorizationFailed,
             context.principal.to_string() + " lacks Read on the topic at the source.");
    } else if (!named) {
      refuse(wire::ErrorCode::kInvalidRequest, "The request names no link, or no cluster.");
    } else if (std::string why = gate.check_read(topic.name.view()); !why.empty()) {
      refuse(wire::ErrorCode::kPolicyViolation, "The source refuses it. " + why);
    } else {
      visit.may_alter.push_back(shard->authorizer().allows(
          context, Operation::kAlterConfigs, ResourceType::kTopic, topic.name.view()));
      visit.topics.push_back(std::move(topic));
    }
  }
  BrokerServices& broker = shard->broker();
  auto response =
      co_await rt::call(shard->loop(), broker.loop0(),
                        linker::receive_visit(&links->local_cluster(), std::move(visit)));
  for (auto& topic : refused) response.topics.push_back(std::move(topic));
  add_survey(*shard, context, request.digests, response);
  co_return response;
}

rt::Task<wire::ChangeLinksResponse> handle_change_links(ApiContext* shard, RequestContext context,
                                                        wire::ChangeLinksRequest request) {
  co_return co_await with_cluster_right(
      shard, context, Operation::kClusterAction,
      decide_link_changes(&shard->broker(), context, std::move(request)));
}

rt::Task<wire::DescribeLinksResponse> handle_describe_links(linker::LinkNode* links,
                                                            ApiContext* shard,
                                                            RequestContext context,
                                                            wire::DescribeLinksRequest request) {
  co_return co_await with_cluster_right(
      shard, std::move(context), Operation::kDescribe,
      linker::describe_links(&links->local_cluster(), std::move(request)));
}

rt::Task<wire::ReportLinksResponse> handle_report_links(linker::LinkNode* links, ApiContext* shard,
                                                        RequestContext context,
                                                        wire::ReportLinksRequest request) {
  co_return co_await with_cluster_right(shard, std::move(context), Operation::kClusterAction,
                                        links->report(std::move(request)));
}

rt::Task<wire::DescribeResidencyResponse> handle_describe_residency(
    linker::LinkNode* links, ApiContext* shard, RequestContext context,
    wire::DescribeResidencyRequest request) {
  co_return co_await with_cluster_right(shard, std::move(context), Operation::kDescribe,
                                        links->describe_residency(request.all_topics));
}

rt::Task<wire::ExportUsersResponse> handle_export_users(linker::LinkNode* links, ApiContext* shard,
                                                        RequestContext context,
                                                        wire::ExportUsersRequest request) {
  co_return co_await rt::call(
      shard->loop(), shard->broker().loop0(),
      linker::export_access(&links->local_cluster(), std::move(context), std::move(request)));
}

// The source may have records that no link has copied, so Read on the copy is not enough.
rt::Task<wire::ReadSourceResponse> handle_read_source(linker::LinkNode* links, ApiContext* shard,
                                                      RequestContext context,
                                                      wire::ReadSourceRequest request) {
  wire::ReadSourceResponse refused;
  if (!may(*shard, context, Operation::kRead, request.topic)) {
    refused.error_code = wire::ErrorCode::kTopicAuthorizationFailed;
    refused.error_message = context.principal.to_string() + " lacks Read on the topic.";
    co_return refused;
  }
  const ImagePtr image = shard->image();
  refused.error_message = ResidencyGate(*shard, context, *image).check_read(request.topic.view());
  if (!refused.error_message.empty()) {
    refused.error_code = wire::ErrorCode::kPolicyViolation;
    co_return refused;
  }
  co_return co_await with_cluster_right(shard, std::move(context), Operation::kAlter,
                                        links->source_reads().read(std::move(request)));
}

}  // namespace

void add_link_apis(ApiTable& table, linker::LinkNode* links) {
  constexpr std::size_t kSourceReadBytes = std::size_t{4} << 20;  // one fetch from the source
  table.add(controller_only<wire::ChangeLinksRequest>(serve<&handle_change_links>()));
  table.add(routed(Routing::kEntry, by_broker<&manage_and_tell>(links)));
  table.add(gathering(&sizes::of_topics,
                      routed(Routing::kEntry, by_broker<&handle_describe_links>(links))));
  table.add(routed(Routing::kEntry, by_broker<&handle_report_links>(links)));
  table.add(listing(&sizes::of_config_resources,
                    routed(Routing::kEntry, by_broker<&admit_visit>(links))));
  table.add(
      listing(&sizes::of_users, routed(Routing::kEntry, by_broker<&handle_export_users>(links))));
  table.add(gathering(&sizes::at_most<kSourceReadBytes>,
                      routed(Routing::kEntry, by_broker<&handle_read_source>(links))));
  table.add(listing(&sizes::of_topics,
                    routed(Routing::kEntry, by_broker<&handle_describe_residency>(links))));
}

}  // namespace moldau::broker
