#include "linker/access_export.h"

#include <set>
#include <utility>

#include "apis/api_context.h"
#include "apis/forward.h"
#include "base/text.h"
#include "controller_server/admin_changes.h"
#include "links/access_mark.h"
#include "links/restored_term.h"
#include "quorum/raft_driver.h"
#include "security/digest.h"

namespace moldau::linker {
namespace {

using Exported = wire::ExportUsersResponse::Result;

// Credentials let their holder guess passwords and pose as this cluster. Who has cluster-action can
// read them in the metadata log already; who may alter the cluster can replace them, but not that.
broker::Operation right_for(metadata::AccessKind kind) {
  if (kind == metadata::AccessKind::kUsers) return broker::Operation::kClusterAction;
  return kind == metadata::AccessKind::kAcls ? broker::Operation::kDescribe
                                             : broker::Operation::kDescribeConfigs;
}

// allow.everyone.if.no.acl.found does not count.
bool is_granted_expressly(const LocalCluster& local_cluster, const broker::RequestContext& context,
                          broker::Operation operation) {
  const broker::ImagePtr image = local_cluster.broker().image();
  const std::string principal = context.principal.to_string();
  return image->acl_set()
      .decide({.super_users = local_cluster.broker().config().access.super_users},
              {.principal = principal,
               .address = context.peer.host,
               .operation = operation,
               .type = broker::ResourceType::kCluster,
               .name = broker::kClusterResource})
      .allowed;
}

std::string export_refusal(const LocalCluster& local_cluster, const broker::RequestContext& context,
                           metadata::AccessKind kind) {
  const bool secret = kind == metadata::AccessKind::kUsers;
  if (links::name_of(kind).empty()) return "The source does not know this kind.";
  if (kind != metadata::AccessKind::kQuotas && !local_cluster.broker().config().access.acls) {
    return secret ? "The source has no authorizer, and so gives its users to nobody."
                  : "The source has no authorizer.";
  }
  const broker::Operation right = right_for(kind);
  if (local_cluster.broker().shard(0).authorizer().allows(
          context, right, broker::ResourceType::kCluster, broker::kClusterResource) &&
      (!secret || is_granted_expressly(local_cluster, context, right))) {
    return "";
  }
  return context.principal.to_string() + " lacks " + std::string(name_of(right)) +
         " on the source's cluster.";
}

base::SharedBytes export_digest(std::string_view text) {
  return base::SharedBytes::copy_of(security::digest_of(security::Digest::kSha256, text));
}

// The log is never behind an image, so the mark covers the items that were read before.
void tell_past(const LocalCluster& local_cluster, const wire::ExportUsersRequest::Kind& asked,
               Exported& result) {
  const raft::LogSummary& log = local_cluster.broker().raft().log_summary();
  const links::MetadataPast own{.founded = log.committed().founded, .epochs = log.history()};
  links::SourcePast past = own.judge(asked.mark);
  if (past == links::SourcePast::kAnotherLog &&
      links::has_restored_topics(*local_cluster.broker().image())) {
    past = links::SourcePast::kGoneBack;
  }
  result.past = std::to_underlying(past);
  if (past != links::SourcePast::kKept || asked.mark.empty() ||
      result.digest.text() != asked.known.text()) {
    result.mark = own.mark();
  }
}

// Items and ledger come from one image: else a link back could take an echo for a change.
rt::Task<Exported> export_kind(LocalCluster* local_cluster, const broker::RequestContext* context,
                               std::string cluster_id, wire::ExportUsersRequest::Kind asked,
                               bool with_items) {
  const metadata::AccessKind kind{asked.kind};
  Exported result;
  result.refusal = export_refusal(*local_cluster, *context, kind);
  if (!result.refusal.empty()) {
    result.digest = export_digest(result.refusal);
    co_return result;
  }
  const broker::ImagePtr image = local_cluster->broker().image();
  const AccessSetPtr set =
      co_await local_cluster->access().items(&local_cluster->loop(), image, kind);
  const std::string taken = links::encode_ledger(links::taken_from(*image, cluster_id, kind));
  result.digest = export_digest(set->digest + taken);
  tell_past(*local_cluster, asked, result);
  if (!with_items || result.digest.text() == asked.known.text()) co_return result;
  result.taken = base::SharedBytes::copy_of(taken);
  for (const auto& [id, item] : set->items) {
    result.items.emplace_back().content = base::SharedBytes::copy_of(item.bytes);
  }
  co_return result;
}

// Only of a response that has news, so a link that polls leaves no entries.
void audit_export(LocalCluster& local_cluster, const broker::RequestContext& context,
                  const std::string& cluster_id, metadata::AccessKind kind,
                  const Exported& result) {
  broker::ApiContext& shard = local_cluster.broker().shard(0);
  if (!result.refusal.empty()) {
    static_cast<void>(shard.authorizer().authorize(
        context, right_for(kind), broker::ResourceType::kCluster, broker::kClusterResource));
  } else if (kind == metadata::AccessKind::kUsers) {
    const auto caller = config::LinkCaller::of(context.client_id).value_or(config::LinkCaller());
    broker::AdminChanges changes;
    changes.add("exported the SCRAM credentials of " + base::counted(result.items.size(), "user") +
                " to link " + caller.link + " of cluster " + cluster_id);
    tell(shard.admin_log(), context, changes);
  }
}

}  // namespace

rt::Task<wire::ExportUsersResponse> export_access(LocalCluster* local_cluster,
                                                  broker::RequestContext context,
                                                  wire::ExportUsersRequest request) {
  wire::ExportUsersResponse response;
  std::set<std::int8_t> kinds;
  for (const auto& asked : request.kinds) kinds.insert(asked.kind);
  if (!config::is_plain_name(request.cluster_id) || kinds.size() != request.kinds.size() ||
      kinds.size() > links::kAccessKinds.size()) {
    response.error_code = wire::ErrorCode::kInvalidRequest;
    response.error_message = "The request names no cluster, or too many kinds.";
    co_return response;
  }
  for (const auto& asked : request.kinds) {
    Exported result =
        co_await export_kind(local_cluster, &context, request.cluster_id, asked, false);
    const bool gone_back = links::SourcePast{result.past} == links::SourcePast::kGoneBack;
    if (result.refusal.empty() && (gone_back || result.digest.text() != asked.known.text())) {
      // A broker that lags would bring back what another has told as revoked.
      if (!co_await broker::catch_up(&local_cluster->broker())) {
        response.error_code = wire::ErrorCode::kRequestTimedOut;
        response.error_message = "The broker cannot tell whether its metadata is current.";
        response.results.clear();
        co_return response;
      }
      result = co_await export_kind(local_cluster, &context, request.cluster_id, asked, true);
    }
    if (result.digest.text() != asked.known.text()) {
      audit_export(*local_cluster, context, request.cluster_id, metadata::AccessKind{asked.kind},
                   result);
    }
    response.results.push_back(std::move(result));
  }
  co_return response;
}

}  // namespace moldau::linker
