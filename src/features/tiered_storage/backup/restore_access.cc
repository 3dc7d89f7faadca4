// Restores ACLs, users and quotas. What this cluster has set itself stays.
#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "backup/reports.h"
#include "backup/restore.h"
#include "backup/restore_losses.h"
#include "base/text.h"
#include "metadata/access_item.h"
#include "metadata/set_aside.h"
#include "peers/peer_channel.h"
#include "raft/voter_set.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"

namespace moldau::backup {
namespace {

using AccessItems = std::vector<metadata::AccessItem>;

// The controller takes twice as many in one change.
constexpr std::size_t kItemsRestoredAtOnce = 1'000;

struct OldAccess {
  AccessItems first_acls;
  AccessItems last_acls;
  AccessItems others;
  std::size_t unreadable = 0;
};

// Only the ACLs of the cluster itself can take rights from the caller, and none from a super user.
OldAccess access_in(const Job& job, const wire::TierBackup& backup) {
  const std::vector<std::string>& super_users = job.node()->config().access.super_users;
  const bool is_super = std::ranges::count(super_users, job.caller().principal.to_string()) > 0;
  OldAccess access;
  // Old releases of Kafka have stored some ACLs twice.
  std::set<metadata::Acl> acls;
  for (const base::SharedBytes& bytes : backup.access) {
    auto item = metadata::decode_item(bytes.text());
    if (!item) {
      ++access.unreadable;
    } else if (auto* acl = std::get_if<metadata::Acl>(&*item)) {
      acls.insert(std::move(*acl));
    } else {
      access.others.push_back(std::move(*item));
    }
  }
  // Denials come first: a part of the ACLs must not allow what a missing one denies.
  for (const bool denials : {true, false}) {
    for (const metadata::Acl& acl : acls) {
      if ((acl.entry.permission == metadata::AclPermission::kDeny) != denials) continue;
      const bool last = !is_super && acl.target.type == metadata::AclResource::kCluster;
      (last ? access.last_acls : access.first_acls).emplace_back(acl);
    }
  }
  return access;
}

std::string_view plural_of(const metadata::AccessItem& item) {
  constexpr std::array<std::string_view, 3> kNames = {"acls", "quotas", "users"};
  return kNames.at(item.index());
}

// All or none. An item that this cluster has by now is left out.
rt::Task<Outcome<void>> add_items(Job* job, std::span<const metadata::AccessItem> items) {
  const auto is_here = [job](const auto& item) {
    return metadata::find_item(*job->node()->image(), item).has_value();
  };
  wire::ChangeLinksRequest::Change change{.of_link = true};
  for (const metadata::AccessItem& item : items) {
    if (is_here(item)) continue;
    change.access.push_back({.after = base::SharedBytes::copy_of(metadata::encode_item(item))});
  }
  if (!change.access.empty()) {
    const auto results = co_await change_cluster(job, std::vector(1, change));
    if (results.front().error_code != wire::ErrorCode::kNone &&
        !std::ranges::all_of(items, is_here)) {
      co_return std::unexpected(results.front().error_message);
    }
  }
  for (const metadata::AccessItem& item : items) job->count(plural_of(item));
  job->step(items.size());
  co_return Outcome<void>();
}

// False unless all are there.
rt::Task<bool> add_acls(Job* job, std::span<const metadata::AccessItem> rest) {
  while (!rest.empty() && !job->stopped()) {
    const auto some = rest.first(std::min(rest.size(), kItemsRestoredAtOnce));
    if (const auto added = co_await add_items(job, some); !added) {
      job->alarm(word::kNotRestored, std::to_string(rest.size()) + " ACLs", added.error());
      co_return false;
    }
    rest = rest.subspan(some.size());
  }
  co_return !job->stopped();
}

rt::Task<> add_users_and_quotas(Job* job, AccessItems items) {
  std::erase_if(items, [job](const metadata::AccessItem& item) {
    const auto here = metadata::find_item(*job->node()->image(), item);
    if (!here || metadata::encode_item(*here) == metadata::encode_item(item)) return false;
    job->remark(word::kNotRestored, metadata::item_text(item), "this cluster has its own");
    return true;
  });
  for (std::span<const metadata::AccessItem> rest = items; !rest.empty() && !job->stopped();) {
    const auto some = rest.first(std::min(rest.size(), kItemsRestoredAtOnce));
    const auto added = co_await add_items(job, some);
    for (std::size_t i = 0; !added && i < some.size() && !job->stopped(); ++i) {
      const auto one = co_await add_items(job, some.subspan(i, 1));
      if (!one) job->alarm(word::kNotRestored, metadata::item_text(some[i]), one.error());
    }
    rest = rest.subspan(some.size());
  }
}

// Nothing when the broker serves clients and does not respond.
rt::Task<std::optional<Authorizer>> ask_authorizer(Job* job, base::BrokerId id) {
  const base::Instant deadline = job->loop().now() + job->patience();
  do {
    const broker::ImagePtr image = job->node()->image();
    if (image->broker(id) == nullptr || (image->broker(id)->fenced && id != job->node()->node_id()))
      co_return Authorizer::kUnknown;
    const wire::ReportTierResponse told = co_await ask_broker(job->node(), id, {});
    if (told.error_code == wire::ErrorCode::kNone) co_return Authorizer{told.authorizer};
  } while (co_await job->pause(deadline));
  co_return std::nullopt;
}

// Any other response, also a refusal of this broker, comes from an authorizer.
rt::Task<std::optional<bool>> controller_has_authorizer(Job* job, broker::Peer peer) {
  broker::BrokerServices* node = job->node();
  broker::PeerChannel channel(job->loop(), [peer] { return peer; },
                              {broker::PeerPurpose::kQuorumCheck,
                               broker::peer_settings(node->config(), node->cluster_id(),
                                                     node->peer_security().to_controllers)});
  wire::DescribeAclsRequest request;
  request.resource_type_filter = std::to_underlying(metadata::AclResource::kCluster);
  request.pattern_type_filter = std::to_underlying(metadata::AclPattern::kLiteral);
  request.operation = std::to_underlying(metadata::AclOperation::kAll);
  request.permission_type = std::to_underlying(metadata::AclPermission::kDeny);
  const auto response =
      co_await channel.call<wire::DescribeAclsResponse>(std::move(request), job->limit().token);
  co_await channel.close();
  if (!response) co_return std::nullopt;
  co_return response->error_code != wire::ErrorCode::kSecurityDisabled;
}

// The active controller decides on all that brokers forward, as on new passwords.
rt::Task<std::string> why_controllers_unguarded(Job* job) {
  const broker::ImagePtr image = job->node()->image();
  const std::string& listener = job->node()->config().network.controller_listener_names.front();
  std::map<base::BrokerId, broker::Peer> peers;
  for (const auto& [id, controller] : image->controllers()) {
    for (const metadata::Endpoint& each : controller.endpoints) {
      if (each.name == listener) peers[id] = {.id = id, .endpoint = {each.host, each.port}};
    }
  }
  for (const auto& [id, voter] : job->node()->raft().voters().by_id()) {
    const auto address = raft::address_of(voter.endpoints, listener);
    if (address) peers[id] = {.id = id, .endpoint = {address->host, address->port}};
  }
  for (const auto& [id, peer] : peers) {
    if (image->broker(id) != nullptr) continue;
    const std::string name = "controller " + std::to_string(id.value());
    const std::optional<bool> has = co_await controller_has_authorizer(job, peer);
    if (!has) {
      job->remark(word::kNote, name, "it does not respond, so its authorizer was not checked");
    } else if (!*has) {
      co_return name +
          " has no authorizer, so every client may change users and delete topics while it is "
          "active; set authorizer.class.name and super.users on the nodes, and restart them";
    }
  }
  co_return "";
}

// Empty when nothing is known against it.
rt::Task<std::string> why_unguarded(Job* job, const OldAccess* access, bool has_backup) {
  if (access->unreadable > 0) {
    co_return "this release cannot read " + std::to_string(access->unreadable) +
        " of the backup's ACLs, users and quotas; restore with the release that wrote it";
  }
  const bool has_acls = !access->first_acls.empty() || !access->last_acls.empty();
  if (has_backup && !has_acls) co_return "";
  const broker::ImagePtr image = job->node()->image();
  for (const auto& [id, registration] : image->brokers()) {
    const std::string name = "broker " + std::to_string(id.value());
    const std::optional<Authorizer> authorizer = co_await ask_authorizer(job, id);
    if (!authorizer) {
      co_return name +
          " has not told whether it has an authorizer; see that it runs and has the nodes in "
          "super.users, and run the restore again";
    }
    if (has_acls && authorizer == Authorizer::kNone) {
      co_return name +
          " has no authorizer, so every client may do everything there; set "
          "authorizer.class.name and super.users on the nodes, and restart them";
    }
    if (!has_backup && authorizer == Authorizer::kOpenWithoutAcls) {
      co_return "they are not known, and " + name +
          " opens a topic without ACLs to every client; set "
          "allow.everyone.if.no.acl.found=false on the nodes, and restart them";
    }
    if (authorizer == Authorizer::kUnknown) {
      job->remark(word::kNote, name, "it is fenced, so its authorizer was not checked");
    }
  }
  if (!has_acls) co_return "";
  co_return co_await why_controllers_unguarded(job);
}

// The old ACLs of the named topics that this cluster lacks. One for a prefix or for all topics is
// narrowed to the name, since it must not open or close this cluster's other topics.
AccessItems acls_of_topics(const Job& job, const OldCluster& old) {
  const broker::ImagePtr image = job.node()->image();
  std::set<std::string> names;
  for (const StoredTopic& stored : old.topics) {
    const std::string_view name = stored.topic.name.view();
    if (image->topic(name) != nullptr) continue;
    names.emplace(name);
    const std::string_view origin = metadata::named_origin(name);
    if (image->topic(origin) == nullptr) names.emplace(origin);
  }
  AccessItems narrowed;
  std::set<metadata::Acl> seen;
  for (const metadata::AccessItem& item : access_in(job, old.backup).first_acls) {
    if (metadata::find_item(*image, item)) continue;
    const auto& acl = std::get<metadata::Acl>(item);
    for (const std::string& name : names) {
      const metadata::AclFilter applying{.type = metadata::AclResource::kTopic,
                                         .pattern = metadata::AclPattern::kMatch,
                                         .name = name};
      const metadata::Acl own{.target = {.name = name}, .entry = acl.entry};
      if (applying.matches(acl.target) && seen.insert(own).second) narrowed.emplace_back(own);
    }
  }
  return narrowed;
}

}  // namespace

rt::Task<> check_topic_acls(Job* job, const OldCluster* old) {
  const OldAccess access = access_in(*job, old->backup);
  const std::string why = co_await why_unguarded(job, &access, true);
  if (!why.empty()) name_loss(*job, word::kNotRestored, "the protection of the ACLs", why);
}

rt::Task<bool> restore_topic_acls(Job* job, const OldCluster* old) {
  job->count("acls", 0);
  const AccessItems acls = acls_of_topics(*job, *old);
  job->begin_phase("restoring the ACLs of the topics", acls.size());
  co_return co_await add_acls(job, acls);
}

rt::Task<bool> restore_access(Job* job, const OldCluster* old) {
  job->begin_phase("restoring ACLs, users and quotas", old->backup.access.size());
  for (const std::string_view name : {"users", "quotas", "acls"}) job->count(name, 0);
  OldAccess access = access_in(*job, old->backup);
  std::string why = co_await why_unguarded(job, &access, old->has_backup);
  if (!why.empty()) {
    job->alarm(word::kNotRestored, "the protection of the ACLs", std::move(why));
    co_return false;
  }
  if (!co_await add_acls(job, access.first_acls)) co_return false;
  if (old->backup.tokens > 0) {
    job->remark(word::kNotRestored, base::counted(old->backup.tokens, "delegation token"),
                "a backup holds none; their owners create new ones");
  }
  co_await add_users_and_quotas(job, std::move(access.others));
  co_return !job->stopped();
}

rt::Task<> restore_last_acls(Job* job, const wire::TierBackup* backup) {
  const AccessItems acls = access_in(*job, *backup).last_acls;
  job->begin_phase("restoring the ACLs of the cluster", acls.size());
  co_await add_acls(job, acls);
}

}  // namespace moldau::backup
