#include "apis/security/letter_orders.h"

#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/security/commit_rights.h"
#include "apis/security/residency_gate.h"
#include "base/text.h"
#include "config/letter_keys.h"
#include "config/link_settings.h"
#include "config/principal.h"
#include "metadata/letter_authors.h"

namespace moldau::broker {
namespace {

// With either right it can read every topic, or give itself that right.
bool rules_cluster(const CommitRights& rights, const RequestContext& context) {
  return rights.allows(context, Operation::kAlter, ResourceType::kCluster, kClusterResource) ||
         rights.allows(context, Operation::kClusterAction, ResourceType::kCluster,
                       kClusterResource);
}

bool is_bound_to_region(const BrokerServices& broker, const metadata::Image& image,
                        RequestContext context) {
  context.client_id.clear();  // Only a binding counts, and not what a link claims.
  return ResidencyGate(broker.shard(0), context, image).client_region().has_value();
}

std::string letter_author_refusal(const ApiContext& shard, const std::string& author,
                                  const base::TopicName& source, bool copies) {
  const std::size_t at = author.rfind('@');
  const std::string principal = author.substr(0, at);
  const auto parts = config::parse_principal(principal).value_or(config::PrincipalParts());
  const ListenerInfo direct;
  RequestContext context;
  context.listener = &direct;
  context.principal = {.type = std::string(parts.type), .name = std::string(parts.name)};
  if (at != std::string::npos) context.peer.host = author.substr(at + 1);
  const Operation needed = copies ? Operation::kRead : Operation::kDescribe;
  const std::string who = principal + " has ordered them, and ";
  if (!shard.authorizer().allows(context, needed, ResourceType::kTopic, source.view())) {
    return who + "may not " + std::string(name_of(needed)) + " their topic";
  }
  const ImagePtr image = shard.image();
  if (!copies || ResidencyGate(shard, context, *image).refusal(source.view()).empty()) return {};
  return who + "is bound to a region that their topic's moldau.residency does not allow";
}

}  // namespace

template <class AlterRequest>
void sign_letter_orders(const BrokerServices& broker, const metadata::Image& image,
                        const RequestContext& context, AlterRequest& request) {
  constexpr metadata::ResourceType kGroup = metadata::ResourceType::kGroup;
  const bool rules = rules_cluster(CommitRights(broker, image), context);
  const bool reads_all = rules && !is_bound_to_region(broker, image, context);
  const wire::UnknownTags signature = metadata::letter_author_tags(
      reads_all ? "" : context.principal.to_string() + "@" + context.peer.host);
  for (auto& resource : request.resources) {
    if (resource.resource_type != std::to_underlying(kGroup)) continue;
    const config::Values& stored = image.configs(kGroup, resource.resource_name);
    const config::Values authors = metadata::letter_authors(image, resource.resource_name);
    for (auto& setting : resource.configs) {
      if (!config::is_dead_letter_key(setting.name)) continue;
      // A link or a restore brings the author along.
      if (rules && !metadata::letter_author_in(setting.unknown_tags).empty()) continue;
      // Tools send all settings of a group when one of them changes.
      const bool repeats =
          !authors.contains(setting.name) && setting.value == config::text_at(stored, setting.name);
      setting.unknown_tags = repeats ? wire::UnknownTags() : signature;
    }
  }
}

template void sign_letter_orders(const BrokerServices&, const metadata::Image&,
                                 const RequestContext&, wire::AlterConfigsRequest&);
template void sign_letter_orders(const BrokerServices&, const metadata::Image&,
                                 const RequestContext&, wire::IncrementalAlterConfigsRequest&);

std::string letter_order_refusal(const ApiContext& shard, const config::Values& authors,
                                 const base::TopicName& source, bool copies) {
  std::string why;
  std::string keys;
  for (const auto& [key, author] : authors) {
    if (key == config::kDeadLetterCopyKey && !copies) continue;
    std::string refusal = letter_author_refusal(shard, author, source, copies);
    if (refusal.empty()) continue;
    why = std::move(refusal);
    base::append_listed(keys, key, " and ");
  }
  if (why.empty()) return {};
  return why + "; unset " + keys + ", or set that again as a user who may read the topic";
}

}  // namespace moldau::broker
