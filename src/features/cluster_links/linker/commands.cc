// Operators' commands: each is planned on this broker's metadata, and again if that was too old.
#include "linker/commands.h"

#include <algorithm>
#include <utility>

#include "apis/forward.h"
#include "base/result.h"
#include "linker/alter_link.h"
#include "linker/cut_failover.h"
#include "linker/intent.h"
#include "linker/key_file.h"
#include "linker/left_out.h"
#include "linker/promotion_commands.h"
#include "links/deletions.h"
#include "links/merge_members.h"
#include "links/stops.h"
#include "links/stored_cut.h"
#include "links/succession.h"
#include "links/unreadable.h"
#include "wire/link_commands.h"
#include "wire/link_unreadable.h"

namespace moldau::linker {
namespace {

using config::LinkState;
using wire::ErrorCode;
using wire::LinkCommand;

constexpr int kCommandTriesMax = 5;

// `wanted` is the link with its credentials encrypted anew, or decrypted.
Planned<Intent> plan_encryption(const metadata::Image& image, const links::LinkSpec& wanted) {
  const links::LinkSpec stored = TRY(existing_link(image, wanted.name));
  links::Change change = wanted.change();
  const auto concerns = [](std::string_view key) {
    return key == wire::link_setting::kEncrypted || wire::link_setting::is_credential(key);
  };
  for (const auto& [key, value] : stored.settings) {
    if (concerns(key) && !wanted.settings.contains(key)) links::set(change, key, std::nullopt);
  }
  for (const auto& [key, value] : wanted.settings) {
    if (concerns(key)) links::set(change, key, value);
    if (concerns(key) || stored.get(key) == value) continue;
    return refuse_command("The link " + wanted.name + " was altered meanwhile; try again.");
  }
  if (change.settings.empty())
    return refuse_command("The link " + wanted.name + " has no credentials.");
  // Of two such commands at once, the later one must see which settings the other has left.
  links::expect_setting(change, wire::link_setting::kEncrypted,
                        stored.get(wire::link_setting::kEncrypted));
  return Intent{.changes = {std::move(change)}};
}

Planned<Intent> plan_creation(const metadata::Image& image, const links::LinkSpec& link) {
  Intent intent;
  if (const std::optional<links::LinkSpec> known = links::find_link(image, link.name)) {
    // An earlier try has made it, and its answer was lost.
    if (known->get(links::kLinkIdSetting) == link.get(links::kLinkIdSetting)) return intent;
    return refuse_command(
        "The link " + link.name + " exists. Change it with: moldau link alter " + link.name,
        ErrorCode::kDuplicateResource);
  }
  links::Change change = links::LinkSpec{.name = link.name}.change();
  for (const auto& [key, value] : link.settings) links::set(change, key, value);
  intent.changes.push_back(std::move(change));
  return intent;
}

Planned<Intent> plan_link_change(const metadata::Image& image,
                                 const wire::ManageLinkRequest& request) {
  const auto command = static_cast<LinkCommand>(request.command);
  const links::LinkSpec link = TRY(existing_link(image, request.name));
  links::Change change = link.change();
  if (command == LinkCommand::kResume) {
    const bool skips = std::ranges::count(request.settings, wire::link_setting::kSkipLost,
                                          &wire::ManageLinkRequest::Setting::name) > 0;
    links::set(change, links::kPausedSetting, std::nullopt);
    links::set(change, wire::link_setting::kSkipLost,
               skips ? std::optional<std::string_view>("true") : std::nullopt);
    return Intent{.changes = {std::move(change)}};
  }
  Intent intent;
  for (const links::LocalTopic& topic : links::topics_of_link(image, link.name)) {
    if (topic.state() == LinkState::kDraining) {
      return refuse_command("A switchover of " + topic.name() +
                            " is under way, and its source would stay fenced. Cancel it first: "
                            "moldau link switchover " +
                            link.name + " --cancel");
    }
    if (topic.state() != LinkState::kOpen || topic.merged()) {
      intent.topics.push_back(topic.topic().name);
    }
  }
  if (command == LinkCommand::kPause) {
    links::set(change, links::kPausedSetting, "true");
  } else {
    for (const auto& [key, value] : link.settings) links::set(change, key, std::nullopt);
    intent.changes = links::copy_cuts_to_topics(image, link, change);
  }
  intent.changes.push_back(std::move(change));
  return intent;
}

Planned<Intent> plan_end_of_stops(const metadata::Image& image,
                                  const wire::ManageLinkRequest& request) {
  const links::LinkSpec link = TRY(existing_link(image, request.name));
  const bool rejoins = static_cast<LinkCommand>(request.command) == LinkCommand::kRejoin;
  auto changes = links::plan_end_of_stops(image, link.name, request.topics, rejoins);
  if (!changes) return refuse_command(std::move(changes.error()));
  Intent intent{.changes = std::move(*changes)};
  for (const links::Change& change : intent.changes) intent.topics.emplace_back(change.name);
  if (!rejoins && link.paused()) {
    intent.changes.push_back(link.change());
    links::set(intent.changes.back(), links::kPausedSetting, std::nullopt);
  }
  return intent;
}

Planned<Intent> plan_forgetting_all(const metadata::Image& image,
                                    const wire::ManageLinkRequest& request,
                                    const links::LeftOut& left_out) {
  Intent intent;
  for (const links::LocalTopic& topic : links::linked_topics(image)) {
    if (!request.topics.empty() && std::ranges::count(request.topics, topic.topic().name) == 0) {
      continue;
    }
    if (request.name == wire::kForgetUnreadable && !links::unreadable_problem(topic).empty()) {
      for (links::Change& change : links::plan_forgetting_unreadable(image, topic)) {
        intent.changes.push_back(std::move(change));
      }
      intent.topics.push_back(topic.topic().name);
      continue;
    }
    for (const links::Peer& peer : links::peers_of(topic.settings())) {
      const std::optional<links::LinkSpec> link = links::find_link(image, peer.link);
      if (peer.cluster_id != request.name || !link || !link->merges() ||
          !links::copies({.image = &image, .left_out = &left_out}, peer.link, topic)) {
        continue;
      }
      return refuse_command("The link " + peer.link + " still merges " + topic.name() +
                            " with that cluster. Delete the link first.");
    }
    if (auto change = links::plan_forgetting(topic, request.name)) {
      intent.changes.push_back(std::move(*change));
      intent.topics.push_back(topic.topic().name);
    }
  }
  return intent;
}

Planned<Intent> plan_undeletion(const metadata::Image& image,
                                const wire::ManageLinkRequest& request) {
  const links::LinkSpec link = TRY(existing_link(image, request.name));
  auto changes = links::plan_undeletion(image, link, request.topics);
  if (!changes) return refuse_command(std::move(changes.error()));
  return Intent{.changes = std::move(*changes), .topics = request.topics};
}

rt::Task<Planned<links::LinkSpec>> checked_link(LocalCluster* local_cluster,
                                                const wire::ManageLinkRequest* request) {
  links::LinkSpec link{.name = request->name};
  for (const auto& setting : request->settings) link.settings[setting.name] = setting.value;
  if (auto valid = link.check(); !valid) co_return refuse_command(std::move(valid.error()));
  if (std::string why = settings_refusal(*local_cluster, link.settings); !why.empty()) {
    co_return refuse_command(std::move(why));
  }
  const auto options = co_await local_cluster->options_for(link);
  if (!options) co_return refuse_command(options.error());
  link.settings.emplace(links::kLinkIdSetting,
                        base::Uuid::random(local_cluster->loop().rng()).to_string());
  auto encrypted = co_await ready_to_store(local_cluster, std::move(link));
  if (!encrypted) co_return refuse_command(std::move(encrypted.error()));
  co_return std::move(*encrypted);
}

rt::Task<Planned<links::LinkSpec>> with_new_encryption(LocalCluster* local_cluster,
                                                       std::string name, bool encrypts) {
  const config::BrokerConfig* node = &local_cluster->broker().config();
  links::LinkSpec stored = CO_TRY(existing_link(*local_cluster->broker().image(), name));
  auto link = co_await decrypt_link(&local_cluster->loop(), node, std::move(stored));
  if (link && encrypts)
    link = co_await encrypt_link(&local_cluster->loop(), node, std::move(*link));
  if (!link) co_return refuse_command(std::move(link.error()));
  co_return std::move(*link);
}

Planned<void> check_tombstones(LocalCluster& local_cluster, const metadata::Image& image,
                               std::string_view link, const Intent& rejoin) {
  for (const base::TopicName& name : rejoin.topics) {
    const auto topic = links::LocalTopic::find(image, name.view());
    if (!topic || !topic->peer(link) || !local_cluster.is_compacted(*topic)) continue;
    const auto config = local_cluster.broker().publisher().topic_config(topic->topic());
    const base::Timestamp since =
        local_cluster.loop().wall_now() - config->delete_retention.count();
    std::string why = links::rejoin_refusal(*topic, link, since);
    if (!why.empty()) return refuse_command(std::move(why));
  }
  return {};
}

wire::ManageLinkResponse response_to(Intent intent, const SwitchoverFindings& findings) {
  wire::ManageLinkResponse response = findings.response();
  response.topics = std::move(intent.topics);
  response.steps = std::move(intent.steps);
  return response;
}

rt::Task<Planned<wire::ManageLinkResponse>> carry_out_command(
    LocalCluster* local_cluster, const wire::ManageLinkRequest* request) {
  const auto command = static_cast<LinkCommand>(request->command);
  if (command == LinkCommand::kAlter) co_return co_await alter_link(local_cluster, *request);
  if (!config::is_plain_name(request->name)) {
    co_return refuse_command("A name has up to 64 letters, digits, '.', '_' and '-'.");
  }
  co_await broker::catch_up(&local_cluster->broker());
  links::LinkSpec wanted;
  SwitchoverFindings findings;
  if (command == LinkCommand::kCreate)
    wanted = CO_TRY(co_await checked_link(local_cluster, request));
  if (command == LinkCommand::kEncrypt || command == LinkCommand::kDecrypt) {
    wanted = CO_TRY(co_await with_new_encryption(local_cluster, request->name,
                                                 command == LinkCommand::kEncrypt));
  }
  if (command == LinkCommand::kSwitchover || command == LinkCommand::kCheckSwitchover) {
    findings = CO_TRY(co_await look_before_switchover(local_cluster, request));
  }
  if (command == LinkCommand::kSwitchover) {
    std::string why = findings.refusal(request->accepts_loss);
    if (!why.empty()) co_return refuse_command(std::move(why));
  }
  if (command == LinkCommand::kFailover) {
    const Intent first = CO_TRY(plan_promotion(*local_cluster->broker().image(), *request, {}));
    std::vector<base::TopicName> mirrors;
    for (const links::Change& change : first.changes) mirrors.emplace_back(change.name);
    findings.at_start = co_await bring_groups_into_logs(local_cluster, std::move(mirrors));
  }
  for (int tries = 1;; ++tries) {
    const broker::ImagePtr image = local_cluster->broker().image();
    LeftOutTopics left_out;
    if (command == LinkCommand::kForget)
      co_await left_out.update(&local_cluster->loop(), image.get());
    Intent intent = CO_TRY(plan_command(*image, *request, wanted, findings, left_out.get()));
    if (command == LinkCommand::kRejoin && !request->accepts_loss)
      CO_TRY(check_tombstones(*local_cluster, *image, request->name, intent));
    if (command == LinkCommand::kDelete) {
      const std::string why = co_await leave_cut_to_groups(local_cluster, image, request->name);
      if (!why.empty()) co_return refuse_command(why + " Try again, or pause the link.");
    }
    const std::vector<LocalCluster::Result> results =
        co_await local_cluster->store(std::move(intent.changes));
    const auto failed = std::ranges::find_if(results, [](const LocalCluster::Result& result) {
      return result.error_code != ErrorCode::kNone;
    });
    if (failed == results.end()) co_return response_to(std::move(intent), findings);
    const bool stale = failed->error_code == ErrorCode::kInvalidUpdateVersion;
    if (!stale || tries == kCommandTriesMax) {
      co_return refuse_command(failed->error_message, failed->error_code);
    }
  }
}

}  // namespace

Planned<Intent> plan_command(const metadata::Image& image, const wire::ManageLinkRequest& request,
                             const links::LinkSpec& wanted, const SwitchoverFindings& findings,
                             const links::LeftOut& left_out) {
  switch (static_cast<LinkCommand>(request.command)) {
    case LinkCommand::kCreate:
      return plan_creation(image, wanted);
    case LinkCommand::kEncrypt:
    case LinkCommand::kDecrypt:
      return plan_encryption(image, wanted);
    case LinkCommand::kDelete:
    case LinkCommand::kPause:
    case LinkCommand::kResume:
      return plan_link_change(image, request);
    case LinkCommand::kCheckSwitchover:
    case LinkCommand::kSwitchover:
    case LinkCommand::kCancelSwitchover:
    case LinkCommand::kFailover:
      return plan_promotion(image, request, findings);
    case LinkCommand::kUndelete:
      return plan_undeletion(image, request);
    case LinkCommand::kForget:
      return plan_forgetting_all(image, request, left_out);
    case LinkCommand::kAlter:  // alter_link() plans it
      break;
    case LinkCommand::kSkipGap:
    case LinkCommand::kRejoin:
      return plan_end_of_stops(image, request);
  }
  return refuse_command("This version does not know that command.");
}

rt::Task<wire::ManageLinkResponse> run_command(LocalCluster* local_cluster,
                                               wire::ManageLinkRequest request) {
  auto done = co_await carry_out_command(local_cluster, &request);
  if (done) co_return std::move(*done);
  wire::ManageLinkResponse response;
  response.error_code = done.error().code;
  response.error_message = std::move(done.error().message);
  co_return response;
}

}  // namespace moldau::linker
