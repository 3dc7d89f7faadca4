#include "linker/access_source.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/admin.h"
#include "rt/work.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"
#include "wire/describe_client_quotas_request.h"
#include "wire/describe_client_quotas_response.h"
#include "wire/export_users_request.h"
#include "wire/export_users_response.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kAccessPeriod = std::chrono::seconds(1);
constexpr base::Duration kAccessPeriodMax = std::chrono::seconds(60);
// Whole lists take 2 KB a second.
constexpr base::Duration kAccessPeriodPerByte = std::chrono::microseconds(500);

SourceAccess unknown_access(std::string problem) { return {.problem = std::move(problem)}; }

SourceAccess access_of(const std::vector<metadata::AccessItem>& items) {
  if (items.size() > links::kAccessItemsMax) {
    return unknown_access("The source has more than " + std::to_string(links::kAccessItemsMax) +
                          " of them, which is all that a link copies.");
  }
  auto set = std::make_shared<const links::AccessSet>(links::AccessSet::of(items));
  return {.digest = set->digest, .items = set};
}

SourceAccess access_in(const wire::ExportUsersResponse::Result& result, metadata::AccessKind kind) {
  std::vector<metadata::AccessItem> items;
  std::string problem = result.refusal;
  for (const auto& one : result.items) {
    std::optional<metadata::AccessItem> item = metadata::decode_item(one.content.text());
    if (item && kind_of(*item) == kind) {
      items.push_back(std::move(*item));
    } else {
      problem = "The source has sent an item that this release cannot read.";
    }
  }
  SourceAccess access = problem.empty() ? access_of(items) : unknown_access(std::move(problem));
  access.digest = result.digest.text();
  access.taken = links::decode_ledger(result.taken.text());
  if (access.taken.size() <= links::kAccessItemsMax) return access;
  return {.digest = access.digest, .problem = "The source has copied too many of them from here."};
}

SourceAccess access_in(const wire::DescribeAclsResponse& response) {
  std::vector<metadata::AccessItem> items;
  for (const auto& resource : response.resources) {
    for (const auto& acl : resource.acls) {
      items.emplace_back(
          metadata::Acl{.target = {.type = metadata::AclResource{resource.resource_type},
                                   .pattern = metadata::AclPattern{resource.pattern_type},
                                   .name = resource.resource_name},
                        .entry = {.principal = acl.principal,
                                  .host = acl.host,
                                  .operation = metadata::AclOperation{acl.operation},
                                  .permission = metadata::AclPermission{acl.permission_type}}});
    }
  }
  return access_of(items);
}

SourceAccess access_in(const wire::DescribeClientQuotasResponse& response) {
  if (!response.entries) return unknown_access("The source responds without a list.");
  std::vector<metadata::AccessItem> items;
  for (const auto& entry : *response.entries) {
    metadata::QuotaEntity entity;
    for (const auto& part : entry.entity) entity[part.entity_type] = part.entity_name;
    for (const auto& one : entry.values) {
      items.emplace_back(metadata::QuotaItem{.entity = entity, .key = one.key, .value = one.value});
    }
  }
  return access_of(items);
}

wire::DescribeAclsRequest all_acls() {
  wire::DescribeAclsRequest request;
  request.resource_type_filter = std::to_underlying(metadata::AclResource::kAny);
  request.pattern_type_filter = std::to_underlying(metadata::AclPattern::kAny);
  request.operation = std::to_underlying(metadata::AclOperation::kAny);
  request.permission_type = std::to_underlying(metadata::AclPermission::kAny);
  request.resource_name_filter.reset();
  request.principal_filter.reset();
  request.host_filter.reset();
  return request;
}

// Adds the size of the response to `bytes`.
template <class Response, class Request>
rt::Task<SourceAccess> listed_access(client::Cluster* source, Request request, std::string right,
                                     std::size_t* bytes) {
  auto told = co_await source->call_any<Response>(std::move(request), source->default_deadline());
  if (!told) co_return unknown_access("The source does not respond: " + told.error().message);
  if (told->error_code == wire::ErrorCode::kSecurityDisabled) {
    co_return unknown_access("The source has no authorizer.");
  }
  if (told->error_code == wire::ErrorCode::kClusterAuthorizationFailed) {
    co_return unknown_access("The link's principal lacks " + right + " on the source's cluster.");
  }
  if (told->error_code != wire::ErrorCode::kNone) {
    co_return unknown_access("The source responds with " + wire::to_string(told->error_code) + ".");
  }
  *bytes += encoded_size(*told, Response::kStableVersion);
  co_return co_await rt::run_work(source->loop(),
                                  [response = std::move(*told)] { return access_in(response); });
}

rt::Task<base::Duration> list_access(client::Cluster* source, SourceAccesses* known) {
  std::size_t bytes = 0;
  for (auto& [kind, access] : *known) {
    if (kind == metadata::AccessKind::kAcls) {
      access = co_await listed_access<wire::DescribeAclsResponse>(source, all_acls(), "describe",
                                                                  &bytes);
    } else if (kind == metadata::AccessKind::kQuotas) {
      access = co_await listed_access<wire::DescribeClientQuotasResponse>(
          source, wire::DescribeClientQuotasRequest(), "describe-configs", &bytes);
    } else {
      access = unknown_access(
          "Only Moldau gives its users' credentials. Create the users here, and "
          "take users out of --copy with moldau link alter.");
    }
  }
  co_return std::clamp<base::Duration>(kAccessPeriodPerByte * static_cast<std::int64_t>(bytes),
                                       2 * kAccessPeriod, kAccessPeriodMax);
}

// A source that does not tell, as one with ZooKeeper, is followed all the same: it may be revoking.
rt::Task<> ask_for_reach(client::Cluster* source, const config::Values* ledger,
                         SourceAccesses* known) {
  const auto needs_it = [](const SourceAccess& access) { return access.items != nullptr; };
  if (std::ranges::none_of(*known, needs_it, &SourceAccesses::value_type::second)) co_return;
  // The right to read quotas does not include this request.
  if (known->size() == 1 && known->contains(metadata::AccessKind::kQuotas)) co_return;
  client::Admin admin(*source);
  const auto told = co_await admin.quorum();
  if (!told) co_return;
  const auto& quorum = told->topics.front().partitions.front();
  if (quorum.high_watermark <= base::Offset(0)) co_return;
  const links::QuorumReach reach{.cluster_id = source->cluster_id(),
                                 .epoch = quorum.leader_epoch,
                                 .end = quorum.high_watermark};
  for (auto& [kind, access] : *known) {
    if (!needs_it(access)) continue;
    access.reach = reach;
    access.past = reach.judge(config::text_at(*ledger, links::reach_setting(kind)));
  }
}

}  // namespace

rt::Task<base::Duration> ask_for_access(client::Cluster* source, std::string own_cluster_id,
                                        config::Values ledger, SourceAccesses* known) {
  wire::ExportUsersRequest request;
  request.cluster_id = std::move(own_cluster_id);
  for (const auto& [kind, access] : *known) {
    request.kinds.push_back(
        {.kind = std::to_underlying(kind),
         .known = base::SharedBytes::copy_of(access.digest),
         .mark = std::string(config::text_at(ledger, links::mark_setting(kind)))});
  }
  auto told = co_await source->call_any<wire::ExportUsersResponse>(std::move(request),
                                                                   source->default_deadline());
  if (!told && told.error().kind == client::ClientErrorKind::kUnsupported) {
    const base::Duration period = co_await list_access(source, known);
    co_await ask_for_reach(source, &ledger, known);
    co_return period;
  }
  if (!told || told->results.size() != known->size()) {
    const std::string problem = told ? "The source refuses: " + told->error_message
                                     : "The source does not respond: " + told.error().message;
    for (auto& [kind, access] : *known) access = unknown_access(problem);
    co_return kAccessPeriod;
  }
  auto result = told->results.begin();
  for (auto& [kind, access] : *known) {
    const std::string mark = result->mark;
    const links::SourcePast past{result->past};
    if (access.digest.empty() || result->digest.text() != access.digest) {
      access = co_await rt::run_work(
          source->loop(), [one = std::move(*result), of = kind] { return access_in(one, of); });
    }
    if (!mark.empty()) access.mark = mark;
    access.reach.reset();
    access.past = past;
    ++result;
  }
  co_return kAccessPeriod;
}

}  // namespace moldau::linker
