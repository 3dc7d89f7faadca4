// Operators' commands: each is planned on this broker's metadata, and again if that was too old.
#include "linker/commands.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "apis/forward.h"
#include "base/result.h"
#include "linker/alter_link.h"
#include "linker/key_file.h"
#include "links/deletions.h"
#include "links/stops.h"
#include "metadata/moldau_version.h"
#include "rt/sleep.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

using config::LinkState;
using wire::ErrorCode;
using wire::LinkCommand;

constexpr int kCommandTriesMax = 5;
// Apache Kafka's ends have to stand still for so long before a switchover begins.
constexpr base::Duration kQuietTime = std::chrono::seconds(3);
constexpr base::Duration kProbeTimeMax = std::chrono::seconds(15);

struct Refusal {
  ErrorCode code = ErrorCode::kInvalidRequest;
  std::string message;
};

struct Intent {
  std::vector<links::Change> changes;
  std::vector<base::TopicName> topics;  // that the command concerns
};

template <class T>
using Planned = std::expected<T, Refusal>;

std::unexpected<Refusal> refuse_command(std::string message,
                                        ErrorCode code = ErrorCode::kInvalidRequest) {
  return std::unexpected(Refusal{.code = code, .message = std::move(message)});
}

Planned<links::LinkSpec> existing_link(const metadata::Image& image, const std::string& name) {
  if (std::optional<links::LinkSpec> link = links::find_link(image, name)) return std::move(*link);
  return refuse_command("There is no link " + name + "; moldau link list shows the links.",
                        ErrorCode::kResourceNotFound);
}

// Holds only while the name stands for the link with this id, or for none.
links::Change change_of_link(const std::string& name, std::string_view id) {
  links::Change change;
  change.of_link = true;
  change.name = name;
  change.expected.emplace_back().name = links::kLinkIdSetting;
  change.expected.back().value = std::string(id);
  return change;
}

// A controller of an older release would store the change unnoticed, if it did not have to find
// this.
void expect_encrypting_controller(links::Change& change, const links::LinkSpec& link) {
  if (links::key_id_of(link).empty()) return;
  change.expected.emplace_back().name = metadata::kMoldauVersionFeature;
  change.expected.back().value = std::to_string(metadata::kEncryptedLinksLevel);
}

// `wanted` is the link with its credentials encrypted anew, or decrypted.
Planned<Intent> plan_encryption(const metadata::Image& image, const links::LinkSpec& wanted) {
  const links::LinkSpec stored = TRY(existing_link(image, wanted.name));
  links::Change change = change_of_link(wanted.name, wanted.get(links::kLinkIdSetting));
  expect_encrypting_controller(change, wanted);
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
  change.expected.emplace_back().name = wire::link_setting::kEncrypted;
  change.expected.back().value = std::string(stored.get(wire::link_setting::kEncrypted));
  return Intent{.changes = {std::move(change)}};
}

Planned<Intent> plan_creation(const metadata::Image& image, const links::LinkSpec& link) {
  if (const std::optional<links::LinkSpec> known = links::find_link(image, link.name)) {
    // An earlier try has made it, and its answer was lost.
    if (known->get(links::kLinkIdSetting) == link.get(links::kLinkIdSetting)) return Intent();
    return refuse_command(
        "The link " + link.name + " exists. Change it with: moldau link alter " + link.name,
        ErrorCode::kDuplicateResource);
  }
  links::Change change = change_of_link(link.name, "");
  expect_encrypting_controller(change, link);
  for (const auto& [key, value] : link.settings) links::set(change, key, value);
  return Intent{.changes = {std::move(change)}};
}

Planned<Intent> plan_link_change(const metadata::Image& image,
                                 const wire::ManageLinkRequest& request) {
  const auto command = static_cast<LinkCommand>(request.command);
  const links::LinkSpec link = TRY(existing_link(image, request.name));
  links::Change change = change_of_link(link.name, link.get(links::kLinkIdSetting));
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
  }
  intent.changes.push_back(std::move(change));
  return intent;
}

// The mirrors that a switchover or failover is about: those that it names, or all.
Planned<std::vector<links::LocalTopic>> mirrors_for(const metadata::Image& image,
                                                    const wire::ManageLinkRequest& request) {
  std::vector<links::LocalTopic> topics = links::topics_of_link(image, request.name);
  std::erase_if(topics, [&](const links::LocalTopic& topic) {
    if (topic.link() != request.name || topic.state() == LinkState::kFenced) return true;
    return !request.topics.empty() && std::ranges::count(request.topics, topic.topic().name) == 0;
  });
  for (const base::TopicName& name : request.topics) {
    if (std::ranges::count(topics, name.value(), &links::LocalTopic::name) > 0) continue;
    return refuse_command("The topic " + name.value() + " is no mirror of the link " +
                          request.name + ".");
  }
  for (const links::LocalTopic& topic : topics) {
    if (topic.state() != LinkState::kSaving && topic.state() != LinkState::kRewinding) continue;
    return refuse_command("The topic " + topic.name() +
                          " is giving up its divergent tail; try again when it is mirroring.");
  }
  if (topics.empty()) {
    const links::LinkSpec link = TRY(existing_link(image, request.name));
    return refuse_command(link.merges() ? "The link " + link.name +
                                              " merges: its topics are written in every region."
                                        : "The link " + link.name + " mirrors no topic.");
  }
  return topics;
}

// `quiet`: the ends of a source that cannot be fenced.
Planned<Intent> plan_promotion(const metadata::Image& image, const wire::ManageLinkRequest& request,
                               const links::EndsByTopic& quiet) {
  const auto command = static_cast<LinkCommand>(request.command);
  Intent intent;
  const std::vector<links::LocalTopic> mirrors = TRY(mirrors_for(image, request));
  for (const links::LocalTopic& topic : mirrors) {
    const LinkState state = topic.state();
    if (command == LinkCommand::kCancelSwitchover) {
      if (state != LinkState::kDraining) continue;
      intent.changes.push_back(topic.step_to(LinkState::kMirror));
    } else if (command == LinkCommand::kFailover && config::is_copying(state)) {
      intent.changes.push_back(topic.step_to(LinkState::kSealing));
    } else if (command == LinkCommand::kSwitchover && state == LinkState::kMirror) {
      intent.changes.push_back(topic.step_to(LinkState::kDraining));
      const auto ends = quiet.find(topic.topic().name);
      links::set(intent.changes.back(), config::kLinkCutKey,
                 ends == quiet.end() ? std::nullopt : config::offsets_text(ends->second));
    }
    intent.topics.push_back(topic.topic().name);
  }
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
    intent.changes.push_back(change_of_link(link.name, link.get(links::kLinkIdSetting)));
    links::set(intent.changes.back(), links::kPausedSetting, std::nullopt);
  }
  return intent;
}

Planned<Intent> plan_forgetting_all(const metadata::Image& image,
                                    const wire::ManageLinkRequest& request) {
  Intent intent;
  for (const links::LocalTopic& topic : links::linked_topics(image)) {
    if (!request.topics.empty() && std::ranges::count(request.topics, topic.topic().name) == 0) {
      continue;
    }
    for (const links::Peer& peer : links::peers_of(topic.settings())) {
      if (peer.cluster_id != request.name || !links::find_link(image, peer.link)) continue;
      return refuse_command("The link " + peer.link + " still merges " + topic.name() +
                            " with that cluster. Delete the link first.");
    }
    if (std::optional<links::Change> change = links::plan_forgetting(topic, request.name)) {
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

rt::Task<Planned<links::LinkSpec>> checked_link(Home* home,
                                                const wire::ManageLinkRequest* request) {
  links::LinkSpec link{.name = request->name};
  for (const auto& setting : request->settings) link.settings[setting.name] = setting.value;
  if (auto valid = link.check(); !valid) co_return refuse_command(std::move(valid.error()));
  if (std::string why = settings_refusal(*home, link.settings); !why.empty()) {
    co_return refuse_command(std::move(why));
  }
  const auto options = co_await home->options_for(link);
  if (!options) co_return refuse_command(options.error());
  link.settings.emplace(links::kLinkIdSetting, base::Uuid::random(home->loop().rng()).to_string());
  auto encrypted = co_await ready_to_store(home, std::move(link));
  if (!encrypted) co_return refuse_command(std::move(encrypted.error()));
  co_return std::move(*encrypted);
}

rt::Task<Planned<links::LinkSpec>> with_new_encryption(Home* home, std::string name,
                                                       bool encrypts) {
  const config::BrokerConfig* node = &home->broker().config();
  links::LinkSpec stored = CO_TRY(existing_link(*home->broker().image(), name));
  auto link = co_await decrypt_link(&home->loop(), node, std::move(stored));
  if (link && encrypts) link = co_await encrypt_link(&home->loop(), node, std::move(*link));
  if (!link) co_return refuse_command(std::move(link.error()));
  co_return std::move(*link);
}

rt::Task<Planned<links::EndsByTopic>> quiet_ends_at(client::Cluster* source,
                                                    std::vector<base::TopicName> names) {
  const auto visited = co_await source->call_any<wire::VisitSourceResponse>(
      wire::VisitSourceRequest(), source->default_deadline());
  if (visited) co_return links::EndsByTopic();
  if (visited.error().kind != client::ClientErrorKind::kUnsupported) {
    co_return refuse_command("The source does not respond: " + visited.error().message +
                             ". To go on without it, use moldau link failover.");
  }
  static_cast<void>(co_await source->refresh(names, source->default_deadline()));
  links::EndsByTopic before = co_await offsets_at(source, names, Edge::kStableEnd);
  co_await rt::sleep_for(source->loop(), kQuietTime, source->token());
  links::EndsByTopic after = co_await offsets_at(source, names, Edge::kEnd);
  for (const base::TopicName& name : names) {
    const links::Offsets& ends = after[name];
    if (ends.empty() || std::ranges::count(ends, base::kNoOffset) > 0 ||
        std::ranges::count(before[name], base::kNoOffset) > 0) {
      co_return refuse_command("The source does not tell where " + name.value() + " ends.");
    }
    if (ends != before[name]) {
      co_return refuse_command("The ends of " + name.value() +
                               " still move at the source, or a transaction is open there. Apache "
                               "Kafka cannot be fenced: stop its producers, and try again.");
    }
  }
  co_return after;
}

// Before anything changes: the source is there and, if it cannot be fenced, nobody writes to it.
rt::Task<Planned<links::EndsByTopic>> probe_source(Home* home,
                                                   const wire::ManageLinkRequest* request) {
  const broker::ImagePtr image = home->broker().image();
  const links::LinkSpec link = CO_TRY(existing_link(*image, request->name));
  const std::vector<links::LocalTopic> mirrors = CO_TRY(mirrors_for(*image, *request));
  std::vector<base::TopicName> names;
  for (const links::LocalTopic& topic : mirrors) {
    if (topic.state() == LinkState::kMirror) names.push_back(topic.topic().name);
  }
  if (names.empty()) co_return links::EndsByTopic();
  if (link.paused()) {
    co_return refuse_command("The link is paused. Resume it first: moldau link resume " +
                             link.name);
  }
  auto options = co_await home->options_for(link);
  if (!options) co_return refuse_command(options.error());
  BriefSource source(home->loop(), std::move(*options), kProbeTimeMax);
  auto ends = co_await quiet_ends_at(source.get(), std::move(names));
  co_await source.close();
  co_return ends;
}

Planned<Intent> plan_command(const metadata::Image& image, const wire::ManageLinkRequest& request,
                             const links::LinkSpec& wanted, const links::EndsByTopic& quiet) {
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
    case LinkCommand::kSwitchover:
    case LinkCommand::kCancelSwitchover:
    case LinkCommand::kFailover:
      return plan_promotion(image, request, quiet);
    case LinkCommand::kUndelete:
      return plan_undeletion(image, request);
    case LinkCommand::kForget:
      return plan_forgetting_all(image, request);
    case LinkCommand::kAlter:  // alter_link() plans it
      break;
    case LinkCommand::kCheckSwitchover:
      break;
    case LinkCommand::kSkipGap:
    case LinkCommand::kRejoin:
      return plan_end_of_stops(image, request);
  }
  return refuse_command("This version does not know that command.");
}

rt::Task<Planned<std::vector<base::TopicName>>> carry_out_command(
    Home* home, const wire::ManageLinkRequest* request) {
  const auto command = static_cast<LinkCommand>(request->command);
  if (!config::is_plain_name(request->name)) {
    co_return refuse_command("A name has up to 64 letters, digits, '.', '_' and '-'.");
  }
  co_await broker::catch_up(&home->broker());
  links::LinkSpec wanted;
  links::EndsByTopic quiet;
  if (command == LinkCommand::kCreate) wanted = CO_TRY(co_await checked_link(home, request));
  if (command == LinkCommand::kEncrypt || command == LinkCommand::kDecrypt) {
    wanted =
        CO_TRY(co_await with_new_encryption(home, request->name, command == LinkCommand::kEncrypt));
  }
  if (command == LinkCommand::kSwitchover) quiet = CO_TRY(co_await probe_source(home, request));
  for (int tries = 1;; ++tries) {
    const broker::ImagePtr image = home->broker().image();
    Intent intent = CO_TRY(plan_command(*image, *request, wanted, quiet));
    const std::vector<Home::Result> results = co_await home->store(std::move(intent.changes));
    const auto failed = std::ranges::find_if(
        results, [](const Home::Result& result) { return result.error_code != ErrorCode::kNone; });
    if (failed == results.end()) co_return std::move(intent.topics);
    const bool stale = failed->error_code == ErrorCode::kInvalidUpdateVersion;
    if (stale && tries == kCommandTriesMax && !links::key_id_of(wanted).empty()) {
      co_return refuse_command(
          "The controller has not taken the encrypted credentials. Upgrade every node to release "
          "0.3.0 or later, and try again.");
    }
    if (!stale || tries == kCommandTriesMax) {
      co_return refuse_command(failed->error_message, failed->error_code);
    }
  }
}

}  // namespace

rt::Task<wire::ManageLinkResponse> run_command(Home* home, wire::ManageLinkRequest request) {
  if (static_cast<LinkCommand>(request.command) == LinkCommand::kAlter) {
    co_return co_await alter_link(home, std::move(request));
  }
  auto done = co_await carry_out_command(home, &request);
  wire::ManageLinkResponse response;
  if (done) {
    response.topics = std::move(*done);
  } else {
    response.error_code = done.error().code;
    response.error_message = std::move(done.error().message);
  }
  co_return response;
}

}  // namespace moldau::linker
