#include "linker/alter_link.h"

#include <algorithm>
#include <utility>

#include "apis/forward.h"
#include "base/result.h"
#include "linker/key_file.h"
#include "links/alter_plan.h"

namespace moldau::linker {
namespace {

constexpr int kAlterTriesMax = 5;

std::string alter_refusal(const LocalCluster& local_cluster, const metadata::Image& image,
                          const std::string& name, const config::Values& given) {
  for (const links::LocalTopic& topic : links::topics_of_link(image, name)) {
    if (topic.state() != config::LinkState::kDraining) continue;
    return "A switchover of " + topic.name() +
           " is under way. Wait for its end, or cancel it: moldau link switchover " + name +
           " --cancel";
  }
  return settings_refusal(local_cluster, given);
}

rt::Task<std::expected<links::LinkSpec, std::string>> with_settings(LocalCluster* local_cluster,
                                                                    links::LinkSpec stored,
                                                                    const config::Values* given) {
  // The encrypted text is not bound to the other settings, and stays as it is.
  if (!links::alters_connection(*given)) co_return links::altered_link(std::move(stored), *given);
  const auto open =
      co_await decrypt_link(&local_cluster->loop(), &local_cluster->broker().config(), stored);
  links::LinkSpec link = CO_TRY(open ? links::altered_link(*open, *given)
                                     : links::altered_link(stored, *given, open.error()));
  CO_TRY(co_await local_cluster->options_for(link));
  co_return co_await ready_to_store(local_cluster, std::move(link));
}

}  // namespace

std::string settings_refusal(const LocalCluster& local_cluster, const config::Values& settings) {
  const links::LinkSpec link{.name = {}, .settings = settings};
  // A link that only claimed to copy ACLs would leave the topics open to everybody.
  if (link.copies(metadata::AccessKind::kAcls) && !local_cluster.broker().config().access.acls) {
    return "This cluster has no authorizer, so copied ACLs would have no effect. Set "
           "authorizer.class.name on its nodes first.";
  }
  return "";
}

rt::Task<std::expected<links::LinkSpec, std::string>> ready_to_store(LocalCluster* local_cluster,
                                                                     links::LinkSpec link) {
  // A broker that was forgotten when the others got their key file must not store them as they are.
  const config::BrokerConfig* node = &local_cluster->broker().config();
  const bool encrypts = !node->access.link_key_file.empty() ||
                        std::ranges::any_of(links::links_in(*local_cluster->broker().image()),
                                            [](const links::LinkSpec& other) {
                                              return !links::key_id_of(other).empty();
                                            });
  if (!encrypts) co_return link;
  co_return co_await encrypt_link(&local_cluster->loop(), node, std::move(link));
}

rt::Task<Planned<wire::ManageLinkResponse>> alter_link(LocalCluster* local_cluster,
                                                       wire::ManageLinkRequest request) {
  config::Values given;
  for (const auto& setting : request.settings) given[setting.name] = setting.value;
  co_await broker::catch_up(&local_cluster->broker());
  for (int tries = 1;; ++tries) {
    const broker::ImagePtr image = local_cluster->broker().image();
    const links::LinkSpec stored = CO_TRY(existing_link(*image, request.name));
    if (std::string why = alter_refusal(*local_cluster, *image, request.name, given);
        !why.empty()) {
      co_return refuse_command(std::move(why));
    }
    const auto wanted = co_await with_settings(local_cluster, stored, &given);
    if (!wanted) co_return refuse_command(wanted.error());
    std::vector<links::Change> changes = {links::link_replacement(stored, *wanted)};
    const std::vector<LocalCluster::Result> results =
        co_await local_cluster->store(std::move(changes));
    const LocalCluster::Result& result = results.front();
    if (result.error_code == wire::ErrorCode::kNone) co_return wire::ManageLinkResponse();
    if (result.error_code != wire::ErrorCode::kInvalidUpdateVersion || tries == kAlterTriesMax) {
      co_return refuse_command(result.error_message, result.error_code);
    }
  }
}

}  // namespace moldau::linker
