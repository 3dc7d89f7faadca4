// Looks at the source of a switchover, and plans the first step of a promotion.
#include "linker/promotion_commands.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <utility>

#include "apis/forward.h"
#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "client/link_promotion.h"
#include "linker/complete_listing.h"
#include "linker/link_pattern.h"
#include "linker/switchover_waits.h"
#include "links/promotion_record.h"
#include "links/source_release.h"
#include "links/stops.h"
#include "links/stored_cut.h"
#include "links/succession.h"
#include "links/switchover_plan.h"
#include "links/trim_plan.h"
#include "metadata/acl.h"
#include "rt/call_all.h"
#include "rt/sleep.h"
#include "wire/hidden_topics.h"
#include "wire/link_commands.h"
#include "wire/metadata_request.h"

namespace moldau::linker {
namespace {

using Mirrors = std::vector<links::LocalTopic>;

// Apache Kafka's ends have to stand still for so long before a switchover begins.
constexpr base::Duration kQuietTime = std::chrono::seconds(3);
constexpr base::Duration kProbeTimeMax = std::chrono::seconds(15);
constexpr base::Duration kLeaderLookTimeMax = std::chrono::seconds(2);
// After it the switchover goes by the manager's last round. What that has missed holds up its end.
constexpr base::Duration kCheckTimeMax = std::chrono::seconds(10);
constexpr base::Duration kCheckLookMin = std::chrono::milliseconds(10);
// So that a request which is slower than the first one starts no second check.
constexpr base::Duration kCheckAgeSlack = std::chrono::milliseconds(500);
constexpr std::size_t kObstaclesToldMax = 3;
constexpr std::size_t kLossesToldMax = 20;

// The mirrors that a command is about: those that it names, or all.
Planned<Mirrors> mirrors_for(const metadata::Image& image, const std::string& link,
                             const std::vector<base::TopicName>& names) {
  std::set<base::TopicName> missing(names.begin(), names.end());
  Mirrors topics = links::topics_of_link(image, link);
  std::erase_if(topics, [&](const links::LocalTopic& topic) {
    if (topic.link() != link || topic.state() == config::LinkState::kFenced) return true;
    return !names.empty() && missing.erase(topic.topic().name) == 0;
  });
  if (!missing.empty()) {
    return refuse_command("The topic " + missing.begin()->value() + " is no mirror of the link " +
                          link + ".");
  }
  if (!topics.empty()) return topics;
  const links::LinkSpec spec = TRY(existing_link(image, link));
  return refuse_command(spec.merges() ? "The link " + link +
                                            " merges: its topics are written in every region."
                                      : "The link " + link + " mirrors no topic.");
}

rt::Task<client::ClientResult<void>> see_topics(rt::Loop* loop, client::Channel* channel,
                                                std::string pattern, links::SeenSource* seen) {
  wire::MetadataRequest request;
  request.topics.reset();
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations = seen->is_moldau;
  const auto told = CO_TRY(co_await channel->call<wire::MetadataResponse>(std::move(request)));
  std::vector<std::string_view> names;
  for (const auto& topic : told.topics) names.push_back(topic.name ? topic.name->view() : "");
  const std::vector<bool> chosen = co_await chosen_by(loop, pattern, std::move(names));
  constexpr std::int32_t kAlterConfigsBit =
      1 << std::to_underlying(metadata::AclOperation::kAlterConfigs);
  for (std::size_t i = 0; i < told.topics.size(); ++i) {
    const auto& topic = told.topics[i];
    if (!topic.name) continue;
    links::SeenTopic& one = seen->topics[*topic.name];
    one.id = topic.topic_id;
    one.partitions = topic.partitions.size();
    one.matches = chosen[i] && !topic.is_internal && !topic.name->view().starts_with("__") &&
                  !links::passes_side_topic(pattern, topic.name->view());
    one.may_alter = topic.topic_authorized_operations == std::numeric_limits<std::int32_t>::min() ||
                    (topic.topic_authorized_operations & kAlterConfigsBit) != 0;
    if (topic.error_code == wire::ErrorCode::kNone) continue;
    one.refusal = "The source responds with " + wire::to_string(topic.error_code) + ".";
  }
  co_return {};
}

// A visit that copies nothing changes nothing at the source.
rt::Task<client::ClientResult<void>> see_link_settings(client::Channel* channel,
                                                       wire::VisitSourceRequest request,
                                                       links::SeenSource* seen) {
  auto told = CO_TRY(co_await channel->call<wire::VisitSourceResponse>(std::move(request)));
  for (auto& topic : told.topics) {
    links::SeenTopic& one = seen->topics[topic.name];
    for (auto& setting : topic.settings) one.linked[setting.name] = std::move(setting.value);
    if (topic.error_code == wire::ErrorCode::kNone) continue;
    one.refusal = topic.error_message.empty()
                      ? "The source responds with " + wire::to_string(topic.error_code) + "."
                      : std::move(topic.error_message);
  }
  co_return {};
}

// A list of all topics also lacks those that the link may not see.
rt::Task<client::ClientResult<void>> see_deletions(client::Channel* channel,
                                                   const std::vector<base::TopicName>* names,
                                                   links::SeenSource* seen) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace();
  for (const base::TopicName& name : *names) {
    const auto listed = seen->topics.find(name);
    if (listed == seen->topics.end() || listed->second.partitions == 0)
      request.topics->emplace_back().name = name;
  }
  if (request.topics->empty()) co_return {};
  const auto told = CO_TRY(co_await channel->call<wire::MetadataResponse>(std::move(request)));
  for (const auto& topic : told.topics) {
    if (!topic.name || topic.error_code != wire::ErrorCode::kUnknownTopicOrPartition) continue;
    seen->topics[*topic.name].deleted = true;
    seen->topics[*topic.name].refusal = "The source has no topic of that name.";
  }
  co_return {};
}

// A pattern shows that it wants a hidden topic only if it matches all names, or lists them.
rt::Task<client::ClientResult<void>> see_hidden_topics(client::Channel* channel,
                                                       std::string pattern,
                                                       links::SeenSource* seen) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace();
  if (pattern == ".*" && seen->is_moldau)
    request.unknown_tags.push_back({.tag = wire::kHiddenTopicsTag, .bytes = {}});
  const bool is_list = pattern.find_first_of("*+?()[]{}^$\\") == std::string::npos;
  for (const std::string_view name : config::fields_of(pattern, '|')) {
    if (is_list && !name.empty() && !seen->topics.contains(base::TopicName(name)))
      request.topics->emplace_back().name = base::TopicName(name);
  }
  if (request.topics->empty() && request.unknown_tags.empty()) co_return {};
  const auto told = CO_TRY(co_await channel->call<wire::MetadataResponse>(std::move(request)));
  for (const auto& topic : told.topics) {
    if (!is_list && !topic.is_internal) ++seen->hidden;
    if (!topic.name || topic.error_code != wire::ErrorCode::kTopicAuthorizationFailed) continue;
    seen->topics[*topic.name] = {.matches = true,
                                 .refusal = "The link's principal may not see it at the source."};
  }
  co_return {};
}

// Refuses the topics whose ends move, and yields the ends of the others.
rt::Task<links::EndsByTopic> see_quiet_ends(client::Cluster* source,
                                            std::vector<base::TopicName> names,
                                            links::SeenSource* seen) {
  links::EndsByTopic before = co_await offsets_at(source, names, Edge::kStableEnd);
  co_await rt::sleep_for(source->loop(), kQuietTime, source->token());
  links::EndsByTopic after = co_await offsets_at(source, names, Edge::kEnd);
  for (const base::TopicName& name : names) {
    const links::Offsets& ends = after[name];
    if (ends.empty() || std::ranges::count(ends, base::kNoOffset) > 0 ||
        std::ranges::count(before[name], base::kNoOffset) > 0) {
      seen->topics[name].refusal = "The source does not tell where it ends.";
    } else if (ends != before[name]) {
      seen->topics[name].refusal =
          "Its ends still move at the source, or a transaction is open there. Apache Kafka cannot "
          "be fenced: stop its producers, and try again.";
    } else if (!links::can_store(ends)) {
      seen->topics[name].refusal =
          "It has too many partitions to note where they end. Keep its producers stopped, and use "
          "moldau link failover when the lag is 0.";
    }
  }
  co_return after;
}

struct SourceSight {
  links::SeenSource source;
  links::EndsByTopic quiet;
  // Of the mirrors whose topics the source has.
  std::vector<base::TopicName> names;
  links::EndsByTopic log_starts;
  // Read only if the link has skipped a range.
  std::optional<links::LowestOffsets> lowest;
  std::vector<links::Remark> waits;
};

// It sends requests side by side where it can, since each costs a round trip between regions.
rt::Task<client::ClientResult<SourceSight>> see_source(client::Cluster* source,
                                                       const links::LinkSpec* link,
                                                       wire::VisitSourceRequest visit) {
  std::string pattern(link->get(wire::link_setting::kTopics));
  const auto channel = CO_TRY(co_await source->any_channel());
  SourceSight sight;
  sight.source.is_moldau = channel->common_version(wire::ApiKey::kVisitSource, 0, 0).has_value();
  std::vector<base::TopicName> names;
  for (const auto& topic : visit.topics) names.push_back(topic.name);
  if (const std::string why = links::old_source_refusal(channel->api_versions()); !why.empty()) {
    for (const base::TopicName& name : names) sight.source.topics[name].refusal = why;
    co_return sight;
  }
  rt::Loop& loop = source->loop();
  rt::CallAll<client::ClientResult<void>> calls(loop);
  calls.add(loop, see_topics(&loop, channel.get(), pattern, &sight.source));
  if (sight.source.is_moldau) {
    calls.add(loop, see_link_settings(channel.get(), std::move(visit), &sight.source));
  }
  for (client::ClientResult<void>& seen : co_await calls) CO_TRY(std::move(seen));
  CO_TRY(co_await see_deletions(channel.get(), &names, &sight.source));
  CO_TRY(co_await see_hidden_topics(channel.get(), std::move(pattern), &sight.source));
  std::erase_if(names, [&](const base::TopicName& name) {
    const auto seen = sight.source.topics.find(name);
    return seen == sight.source.topics.end() || seen->second.partitions == 0;
  });
  if (!sight.source.is_moldau && !names.empty()) {
    static_cast<void>(co_await source->refresh(names, source->default_deadline()));
    sight.quiet = co_await see_quiet_ends(source, names, &sight.source);
  }
  sight.names = std::move(names);
  co_return sight;
}

// A broker that hangs is a reason to switch over, so this part of the look does not wait for one.
rt::Task<> see_logs(rt::Loop* loop, client::ClusterOptions options, const links::LinkSpec* link,
                    bool finds_waits, bool has_skips, SourceSight* sight) {
  options.patience = base::Duration(0);
  options.channel.connect_timeout = options.channel.request_timeout = kLeaderLookTimeMax;
  ShortLivedClient source(*loop, std::move(options), kProbeTimeMax);
  static_cast<void>(co_await source.get()->refresh(sight->names, source.get()->default_deadline()));
  sight->log_starts = co_await offsets_at(source.get(), sight->names, Edge::kStart);
  if (has_skips) sight->lowest = co_await lowest_offsets(source.get());
  if (finds_waits) {
    sight->waits = co_await waits_at_source(source.get(), sight->names,
                                            std::string(link->get(wire::link_setting::kGroups)));
  }
  co_await source.close();
}

rt::Task<Planned<SourceSight>> visit_for_a_look(LocalCluster* local_cluster, links::LinkSpec link,
                                                const Mirrors* mirrors, bool finds_waits) {
  if (link.paused()) {
    co_return refuse_command("The link is paused. Resume it first: moldau link resume " +
                             link.name);
  }
  wire::VisitSourceRequest visit;
  visit.cluster_id = local_cluster->broker().cluster_id();
  bool has_skips = false;
  for (const links::LocalTopic& topic : *mirrors) {
    if (topic.state() != config::LinkState::kMirror) continue;
    for (const links::StoredNote& stored : links::notes_of(topic, link.name))
      has_skips = has_skips || !stored.note.skips.empty() || !stored.note.passed.empty();
    visit.topics.emplace_back().name = topic.topic().name;
    visit.topics.back().topic_id = topic.source_id();
  }
  auto options = co_await local_cluster->options_for(link);
  if (!options) co_return refuse_command(options.error());
  ShortLivedClient source(local_cluster->loop(), *options, kProbeTimeMax);
  auto sight = co_await see_source(source.get(), &link, std::move(visit));
  co_await source.close();
  if (sight && !sight->names.empty())
    co_await see_logs(&local_cluster->loop(), std::move(*options), &link, finds_waits, has_skips,
                      &*sight);
  if (sight) co_return std::move(*sight);
  co_return refuse_command("The source does not respond: " + sight.error().message +
                           ". To go on without it, use moldau link failover.");
}

bool is_checked(const links::Reports& reports, const links::LinkSpec& link,
                const Mirrors& mirrors) {
  for (const links::LocalTopic& topic : mirrors) {
    for (std::size_t i = 0; i < topic.partitions(); ++i) {
      const links::PartitionReport* report = reports.of(topic, i);
      if (report != nullptr && report->checking) return false;
    }
  }
  const links::LinkNote* note = reports.note_of(link.name, link.get(links::kLinkIdSetting));
  return note != nullptr && !note->checking;
}

// The manager copies all that it can, and so learns what this cluster refuses. The leaders read
// their logs.
rt::Task<links::Reports> check_here(LocalCluster* local_cluster, const links::LinkSpec* link,
                                    const Mirrors* mirrors) {
  wire::ReportLinksRequest asked;
  asked.with_notes = true;
  asked.checked_link = link->name;
  for (const links::LocalTopic& topic : *mirrors) asked.checked_topics.push_back(topic.id());
  rt::Loop& loop = local_cluster->loop();
  for (const base::Instant began = loop.now();;) {
    links::Reports reports = co_await local_cluster->gather(asked);
    const base::Duration age = loop.now() - began;
    if (is_checked(reports, *link, *mirrors) || age >= kCheckTimeMax ||
        !local_cluster->broker().serving())
      co_return reports;
    co_await rt::sleep_for(loop, std::max(kCheckLookMin, age / 8));
    asked.check_age_ms =
        std::chrono::ceil<base::Milliseconds64>(loop.now() - began + kCheckAgeSlack).count();
  }
}

// Takes the mirrors of deleted topics out of a command that names none, and yields their names. A
// source that has lost all topics needs a failover, and so is refused as a whole.
std::vector<base::TopicName> leave_out_deleted(Mirrors& mirrors, const links::SeenSource& source) {
  const auto is_deleted = [&](const links::LocalTopic& mirror) {
    const auto seen = source.topics.find(mirror.topic().name);
    return seen != source.topics.end() && seen->second.deleted;
  };
  std::vector<base::TopicName> deleted;
  if (std::ranges::all_of(mirrors, is_deleted)) return deleted;
  for (const links::LocalTopic& mirror : mirrors) {
    if (is_deleted(mirror)) deleted.push_back(mirror.topic().name);
  }
  std::erase_if(mirrors, is_deleted);
  return deleted;
}

void note_logs(const Mirrors& mirrors, const links::Reports& reports, const links::LinkNote* note,
               const SourceSight& sight, SwitchoverFindings& findings) {
  std::map<base::TopicName, std::string> doubts;
  for (std::size_t i = 0; note != nullptr && i < note->topics.size(); ++i)
    doubts[note->topics[i].name] = note->topics[i].lacks_oldest;
  for (const links::LocalTopic& topic : mirrors) {
    const base::TopicName& name = topic.topic().name;
    const auto leaders = reports.all_of(topic);
    if (!leaders.empty() && std::ranges::all_of(leaders, &links::PartitionReport::read_back))
      findings.read_back.push_back(name);
    const auto source_starts = sight.log_starts.find(name);
    const auto shown = std::ranges::lower_bound(findings.told.topics, name, {},
                                                &wire::DescribeLinksResponse::Topic::name);
    if (source_starts == sight.log_starts.end()) continue;
    ASSERT(shown != findings.told.topics.end() && shown->name == name);
    const std::vector<links::StoredNote> notes = links::notes_of(topic, topic.link());
    links::Offsets starts;
    bool keeps = false;
    for (std::size_t i = 0; i < leaders.size(); ++i) {
      starts.push_back(leaders[i]->log_start);
      const base::Offset source_start = links::offset_at(source_starts->second, i);
      const bool is_whole = notes[i].note.passed.empty() && notes[i].note.skips.empty();
      keeps =
          keeps || source_start > (is_whole ? notes[i].note.first_copied(starts[i]) : starts[i]);
    }
    if (keeps) findings.untrimmed.push_back(name);
    findings.judged.push_back(name);
    std::string doubt = links::doubt_of_skips(*shown, starts, source_starts->second, sight.lowest);
    if (doubt.empty()) doubt = doubts[name];
    if (!doubt.empty()) findings.doubts.push_back({.topic = name, .reason = std::move(doubt)});
  }
}

std::optional<links::Change> begin_failover(const metadata::Image& image,
                                            const links::LocalTopic& topic,
                                            const wire::ManageLinkRequest& request,
                                            const GroupsAtStart& groups) {
  const links::Trim::Stage stage = links::trim_stage(topic);
  // Until a side topic is there, the failover can still give up its cut.
  const bool may_turn = stage == links::Trim::Stage::kFinding ||
                        (stage == links::Trim::Stage::kSaving &&
                         !links::LocalTopic::find(image, links::side_topic_name(topic)));
  const bool begins = config::is_copying(topic.state());
  links::TopicState next = topic.stored();
  if (begins || (request.latest && may_turn)) {
    links::Change change = topic.step_to(links::Sealing{});
    links::record_promotion(change, topic, wire::LinkCommand::kFailover);
    next = links::state_after(topic.settings(), change);
    if (!request.latest) next.history.trim = links::first_trim(image, topic);
    if (!begins) next.history.spared = topic.stored().history.spared;
  }
  if (topic.state() == config::LinkState::kDraining)
    next.step = topic.step() + links::kStepsOfSwitchover;
  // Who has deleted the link may want no more than a writable copy.
  if (begins && !links::find_link(image, request.name)) next.history.spared.push_back(topic.term());
  if (request.takes_over) next.history.spared.clear();
  if (begins && groups.topics.contains(topic.topic().name))
    links::pause_for_restart(next, topic, groups.time);
  if (next == topic.stored()) return std::nullopt;
  // By the step the command knows which brokers have heard of it.
  if (next.step == topic.step()) ++next.step;
  return topic.change_to(next);
}

// Nothing when the topic is where the command wants it.
std::optional<links::Change> first_step(const links::LocalTopic& topic, wire::LinkCommand command,
                                        const SwitchoverFindings& findings) {
  const config::LinkState state = topic.state();
  if (command == wire::LinkCommand::kCancelSwitchover && state == config::LinkState::kDraining) {
    return topic.step_to(links::Mirror{});
  }
  if (command != wire::LinkCommand::kSwitchover || state != config::LinkState::kMirror) {
    return std::nullopt;
  }
  links::Draining draining{.switchover = findings.id};
  const auto ends = findings.quiet.find(topic.topic().name);
  if (ends != findings.quiet.end()) draining.quiet_ends = ends->second;
  links::TopicState next = topic.next_step(std::move(draining));
  next.step = links::unused_attempt(topic, next.step);
  return topic.change_to(next);
}

}  // namespace

wire::ManageLinkResponse SwitchoverFindings::response() const {
  return {.topics = topics,
          .looked = looked,
          .obstacles = obstacles,
          .topics_left_out = left_out,
          .read_back = read_back,
          .waits = waits,
          .deleted = deleted,
          .untrimmed = untrimmed,
          .repeats = at_start.remarks,
          .doubts = doubts,
          .judged = judged};
}

std::string SwitchoverFindings::refusal(bool accepts_loss) const {
  if (obstacles.empty()) {
    // A repeated command cannot undo what the first has begun, and names the losses at its end.
    if (accepts_loss || !fences) return {};
    const std::vector<std::string> losses = client::switchover_look(response(), told).losses;
    if (losses.empty()) return {};
    std::string text = "Nothing has changed, because the switchover would not be whole.";
    for (std::size_t i = 0; i < std::min(losses.size(), kLossesToldMax); ++i)
      text += " " + losses[i];
    if (losses.size() > kLossesToldMax)
      text += " --dry-run lists all " + std::to_string(losses.size()) + " losses.";
    return text +
           " Repair that, name the topics that can go with --topic, or accept the loss with "
           "--accept-loss.";
  }
  std::string text = "Nothing is fenced, because the switchover could not end.";
  // A reason may end with a command, to which a full stop would seem to belong.
  const auto add = [&](const std::string& more) {
    text += (text.ends_with('.') ? " " : "; ") + more;
  };
  for (std::size_t i = 0; i < std::min(obstacles.size(), kObstaclesToldMax); ++i)
    add("Topic " + obstacles[i].topic.value() + ": " + obstacles[i].reason);
  if (obstacles.size() > kObstaclesToldMax) {
    add(base::counted(obstacles.size() - kObstaclesToldMax, "more topic") +
        " cannot go; --dry-run lists all.");
  }
  if (obstacles.size() < topics.size()) add("To go without them, use --topic.");
  return text;
}

rt::Task<Planned<SwitchoverFindings>> look_before_switchover(
    LocalCluster* local_cluster, const wire::ManageLinkRequest* request) {
  const broker::ImagePtr image = local_cluster->broker().image();
  const links::LinkSpec link = CO_TRY(existing_link(*image, request->name));
  Mirrors mirrors = CO_TRY(mirrors_for(*image, request->name, request->topics));
  SwitchoverFindings findings{.id = base::Uuid::random(local_cluster->loop().rng()).to_string()};
  const bool checks = request->command == std::to_underlying(wire::LinkCommand::kCheckSwitchover);
  auto sight = co_await visit_for_a_look(local_cluster, link, &mirrors, checks);
  if (sight && request->topics.empty())
    findings.deleted = leave_out_deleted(mirrors, sight->source);
  for (const links::LocalTopic& topic : mirrors) {
    findings.topics.push_back(topic.topic().name);
    findings.fences = findings.fences || topic.state() == config::LinkState::kMirror;
    // The topics of one command go together, so the new ones join those that drain already.
    if (topic.state() == config::LinkState::kDraining) findings.id = links::switchover_of(topic);
  }
  if (!sight && (findings.fences || checks)) co_return std::unexpected(std::move(sight.error()));
  if (!sight) co_return findings;
  const links::Reports reports = co_await check_here(local_cluster, &link, &mirrors);
  findings.waits = std::move(sight->waits);
  const links::LinkNote* note = reports.note_of(link.name, link.get(links::kLinkIdSetting));
  if (checks)
    std::ranges::move(waits_here(*image, mirrors, reports, note),
                      std::back_inserter(findings.waits));
  findings.told = links::describe_link(*image, link, reports, {});
  const auto& told = findings.told;
  note_logs(mirrors, reports, note, *sight, findings);
  findings.looked = true;
  findings.obstacles = links::switchover_obstacles(mirrors, told, note, sight->source,
                                                   local_cluster->broker().cluster_id());
  if (request->topics.empty()) {
    findings.left_out = links::topics_left_out(mirrors, told, sight->source);
  }
  findings.quiet = std::move(sight->quiet);
  co_return findings;
}

Planned<Intent> plan_promotion(const metadata::Image& image, const wire::ManageLinkRequest& request,
                               const SwitchoverFindings& findings) {
  const auto command = static_cast<wire::LinkCommand>(request.command);
  // A topic that has become a mirror since the look is not fenced unseen.
  const Mirrors mirrors = TRY(
      mirrors_for(image, request.name, findings.topics.empty() ? request.topics : findings.topics));
  const bool promotes =
      command == wire::LinkCommand::kSwitchover || command == wire::LinkCommand::kFailover;
  if (command == wire::LinkCommand::kFailover && !request.latest) {
    std::string why = links::split_refusal(image, request.name, mirrors);
    if (!why.empty()) return refuse_command(std::move(why));
  }
  Intent intent;
  for (const links::LocalTopic& topic : mirrors) {
    if (promotes && (topic.state() == config::LinkState::kSaving ||
                     topic.state() == config::LinkState::kRewinding)) {
      return refuse_command("The topic " + topic.name() +
                            " is giving up its divergent tail; try again when it is mirroring.");
    }
    if (request.takes_over && links::is_in_transition(topic.state()) &&
        !topic.stored().history.spared.empty()) {
      return refuse_command("The topic " + topic.name() +
                            " is being promoted as a copy; try again when it is promoted.");
    }
    std::optional<links::Change> change =
        command == wire::LinkCommand::kFailover
            ? begin_failover(image, topic, request, findings.at_start)
            : first_step(topic, command, findings);
    if (!change && command == wire::LinkCommand::kCancelSwitchover) continue;
    intent.topics.push_back(topic.topic().name);
    intent.steps.push_back(topic.step() + (change ? 1 : 0));
    if (change) intent.changes.push_back(std::move(*change));
  }
  return intent;
}

}  // namespace moldau::linker
