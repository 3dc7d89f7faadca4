// Compares a topic with its source: creates the mirror, keeps its settings, ends its switchover, or
// makes a former writer a mirror again.
#include <algorithm>
#include <array>
#include <utility>

#include "config/link_filling.h"
#include "config/table.h"
#include "links/filling_plan.h"
#include "links/plan.h"
#include "links/residency_plan.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

using config::LinkState;
using config::text_at;

// They decide what is kept, so a default of this cluster must not stand in for the source's.
constexpr std::array<std::string_view, 4> kAlwaysMirrored = {
    "cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms"};
// They are about a cluster's own brokers and disks.
constexpr std::array<std::string_view, 7> kNeverMirrored = {
    "min.insync.replicas",
    "unclean.leader.election.enable",
    "leader.replication.throttled.replicas",
    "follower.replication.throttled.replicas",
    "preallocate",
    "flush.messages",
    "flush.ms"};
// A mirror counts as having had all of its source so long ago.
constexpr std::int64_t kSyncedWithinMs = 2'000;

bool is_mirrored_key(std::string_view key) {
  const config::Key* known = config::find_key(config::Scope::kTopic, key);
  return known != nullptr && known->honoured() && std::ranges::count(kNeverMirrored, key) == 0 &&
         !config::is_link_key(key) && !key.starts_with("moldau.fork.") &&
         key != config::kResidencyKey;
}

Plan mirror_ends_in(std::string_view state, std::string problem = {}) {
  return {.state = state, .problem = std::move(problem)};
}

// Its settings say consistently which term it is in, and where the one before has ended.
bool is_at_rest(const SourceTopic& source) {
  return !is_in_transition(config::topic_link_of(source.linked).state);
}

bool succeeds(const SourceTopic& source, const LocalTopic& local) {
  return text_at(source.linked, config::kLinkParentKey) == local.term();
}

void take_term(Change& change, const SourceTopic& source) {
  set(change, config::kLinkTermKey, term_of(source.id, source.linked));
  for (const std::string_view key : {config::kLinkParentKey, config::kLinkEndsKey}) {
    const std::string_view value = text_at(source.linked, key);
    set(change, key, value.empty() ? std::nullopt : std::optional(value));
  }
}

void take_settings(Change& change, const LinkSpec& link, const SourceTopic& source,
                   const config::Values& own) {
  const auto kept = config::split_list(link.get(wire::link_setting::kOwnSettings));
  const auto follows = [&](const std::string& key) { return std::ranges::count(kept, key) == 0; };
  for (const auto& [key, value] : source.settings) {
    const auto now = own.find(key);
    if (follows(key) && (now == own.end() || now->second != value)) set(change, key, value);
  }
  for (const auto& [key, value] : own) {
    if (follows(key) && is_mirrored_key(key) && !key.starts_with("moldau.") &&
        !source.settings.contains(key)) {
      set(change, key, std::nullopt);
    }
  }
  take_rule(change, link, source, own);
}

Plan create_mirror(const Situation& situation, const LinkSpec& link, const SourceTopic& source) {
  if (!is_at_rest(source)) return mirror_ends_in(wire::link_word::kStarting);
  // This mirror would count as whole at an end that means nothing.
  if (config::is_filling(source.linked)) {
    return mirror_ends_in(wire::link_word::kStarting,
                          "It waits for the source, which is a mirror that is not whole yet.");
  }
  const config::Residency rule = config::Residency::of_topic(source.linked);
  std::size_t brokers = 0;
  for (const auto& [id, broker] : situation.image->brokers()) {
    if (rule.allows(config::region_of_rack(broker.rack))) ++brokers;
  }
  Change change;
  change.name = source.name.value();
  change.partitions = static_cast<std::int32_t>(source.partitions);
  change.replication_factor = std::max(
      situation.default_replicas, static_cast<std::int16_t>(std::min(source.replicas, brokers)));
  take_settings(change, link, source, {});
  mark_if_table(change, source);
  take_term(change, source);
  set(change, config::kLinkStateKey, to_string(LinkState::kMirror));
  set(change, config::kLinkNameKey, link.name);
  set(change, config::kLinkSourceKey, source.id.to_string());
  set(change, config::kLinkSyncedKey, std::to_string(situation.now.value()));
  return {.state = wire::link_word::kStarting, .changes = {std::move(change)}};
}

Plan compare_with_writer(const LinkSpec& link, const LocalTopic& local, const SourceTopic& source) {
  const std::string term = term_of(source.id, source.linked);
  if (term == local.term() || term == local.get(config::kLinkParentKey)) {
    const bool promoted = local.link() == link.name && local.state() == LinkState::kOpen;
    return mirror_ends_in(promoted ? wire::link_word::kPromoted : wire::link_word::kStandby);
  }
  if (!is_at_rest(source)) return mirror_ends_in(wire::link_word::kStandby);
  if (!succeeds(source, local) || local.merged()) {
    return mirror_ends_in(wire::link_word::kRefused,
                          "This cluster has a topic of that name which is not a copy of the "
                          "source's. Delete it here to have it mirrored.");
  }
  if (text_at(source.linked, config::kLinkEndsKey).empty()) {
    return mirror_ends_in(wire::link_word::kRefused,
                          "The source has taken the topic over, and has too many partitions to "
                          "note at which offsets. Delete the topic here to have it mirrored.");
  }
  Change change = local.step_to(LinkState::kSaving);
  take_term(change, source);
  set(change, config::kLinkNameKey, link.name);
  set(change, config::kLinkSourceKey, source.id.to_string());
  set(change, config::kLinkFenceKey, std::nullopt);
  set(change, config::kLinkAbortedKey, std::nullopt);
  return {.state = wire::link_word::kFailingBack, .changes = {std::move(change)}};
}

void note_synced(Change& change, const Situation& situation, const LocalTopic& local,
                 const SourceTopic& source) {
  const std::int64_t retention =
      config::whole_number_of(text_at(source.settings, "delete.retention.ms")).value_or(0);
  const std::int64_t synced =
      config::whole_number_of(local.get(config::kLinkSyncedKey)).value_or(0);
  const std::int64_t then = situation.now.value() - kSyncedWithinMs;
  if (!source.compacted() || then - synced < std::max(retention, kTombstoneWindowMin.count()) / 4) {
    return;
  }
  const auto reports = situation.reports->all_of(local);
  const bool all = !reports.empty() && std::ranges::all_of(reports, [&](const auto* report) {
    const PullReport* pull = pull_of(report, local.link());
    return pull != nullptr && pull->source_end >= base::Offset(0) &&
           pull->position >= pull->source_end && pull->behind_ms < kSyncedWithinMs;
  });
  if (all) set(change, config::kLinkSyncedKey, std::to_string(then));
}

Plan drain(const Situation& situation, const LocalTopic& local, const SourceTopic& source) {
  if (!source.is_moldau && !source.ends.empty() &&
      source.ends != config::offsets_of(local.get(config::kLinkCutKey))) {
    return {.state = wire::link_word::kMirroring,
            .problem =
                "The switchover is cancelled, because the topic has grown at the source. Apache "
                "Kafka cannot be fenced: stop its producers first.",
            .changes = {local.step_to(LinkState::kMirror)}};
  }
  if (source.ends.empty()) {
    return mirror_ends_in(wire::link_word::kDraining,
                          "It waits for the source's leaders, and for open transactions to end.");
  }
  const auto reports = situation.reports->all_of(local);
  for (std::size_t i = 0; i < source.ends.size(); ++i) {
    if (i >= reports.size() || reports[i]->high_watermark != source.ends[i]) {
      return mirror_ends_in(wire::link_word::kDraining);
    }
    // A source that has lost records may have grown to the same end.
    const PullReport* pull = pull_of(reports[i], local.link());
    if (pull != nullptr && (pull->stopped || pull->unproved)) {
      return mirror_ends_in(wire::link_word::kDraining);
    }
  }
  return {.state = wire::link_word::kDraining,
          .changes = {local.step_to(LinkState::kSealing)},
          .drained = true};
}

Plan follow_source(const Situation& situation, const LinkSpec& link, const LocalTopic& local,
                   const SourceTopic& source) {
  const std::string term = term_of(source.id, source.linked);
  const bool same_topic = local.get(config::kLinkSourceKey) == source.id.to_string();
  if (!same_topic && term != local.term() && !succeeds(source, local)) {
    return mirror_ends_in(
        wire::link_word::kStopped,
        "The source's topic is not the one that was mirrored: it was deleted and created again, or "
        "this is another cluster. Delete the mirror to copy it afresh, or keep it with moldau link "
        "failover.");
  }
  const bool draining = local.state() == LinkState::kDraining;
  Change change = local.change();
  if (source.partitions > local.partitions()) {
    change.partitions = static_cast<std::int32_t>(source.partitions);
  } else if (!same_topic || local.link() != link.name) {
    // Its leaders compare their last batches with the new source's before they go on.
    change = local.step_to(LinkState::kMirror);
    set(change, config::kLinkNameKey, link.name);
    set(change, config::kLinkSourceKey, source.id.to_string());
  } else if (term != local.term() && term != local.get(config::kLinkParentKey) &&
             is_at_rest(source)) {
    take_term(change, source);
  } else {
    take_settings(change, link, source, local.settings());
    if (draining && change.settings.empty()) return drain(situation, local, source);
    if (change.settings.empty()) note_synced(change, situation, local, source);
  }
  Plan plan{.state = draining ? wire::link_word::kDraining : wire::link_word::kMirroring};
  if (change.partitions > 0 || !change.settings.empty()) plan.changes.push_back(std::move(change));
  return plan;
}

bool belongs_to_another(const metadata::Image& image, const LocalTopic& local,
                        const LinkSpec& link) {
  if (local.link() == link.name) return false;
  return local.link() == kOwnCluster || find_link(image, local.link()).has_value();
}

}  // namespace

bool SourceTopic::compacted() const {
  return text_at(settings, "cleanup.policy").contains("compact");
}

bool is_mirrored_setting(std::string_view key, std::string_view value, bool is_default) {
  if (!is_mirrored_key(key) || (is_default && std::ranges::count(kAlwaysMirrored, key) == 0)) {
    return false;
  }
  // An older Kafka takes values that this version refuses.
  return config::parse_value(*config::find_key(config::Scope::kTopic, key), value).has_value();
}

wire::VisitSourceRequest::Topic visit_for(const metadata::Image& image, const LinkSpec& link,
                                          const SourceTopic& source) {
  wire::VisitSourceRequest::Topic visit;
  visit.name = source.name;
  visit.topic_id = source.id;
  const std::optional<LocalTopic> local = LocalTopic::find(image, source.name.view());
  visit.copies = !local;
  if (!local) return visit;
  visit.copy_id = local->id();
  if (!config::is_copying(local->state()) || local->link() != link.name ||
      local->get(config::kLinkSourceKey) != source.id.to_string()) {
    return visit;
  }
  visit.copies = true;
  visit.fence = local->state() == LinkState::kDraining ? local->step() : -local->step();
  return visit;
}

Plan plan_mirror(const Situation& situation, const LinkSpec& link, const SourceTopic& source) {
  const std::optional<LocalTopic> local = LocalTopic::find(*situation.image, source.name.view());
  if (!local) return create_mirror(situation, link, source);
  if (local->id() == source.id) {
    return mirror_ends_in(wire::link_word::kRefused, "The link's source is this very cluster.");
  }
  const LinkState state = local->state();
  if (state == LinkState::kOpen || state == LinkState::kFenced) {
    return compare_with_writer(link, *local, source);
  }
  if (belongs_to_another(*situation.image, *local, link)) {
    return mirror_ends_in(wire::link_word::kStandby,
                          "It is mirrored by the link " + std::string(local->link()) + ".");
  }
  if (config::is_copying(state)) {
    Plan plan = follow_source(situation, link, *local, source);
    std::string abroad = replica_abroad(*situation.image, *local);
    if (abroad.empty() || !plan.changes.empty()) return plan;
    return mirror_ends_in(wire::link_word::kRefused, std::move(abroad));
  }
  const bool promoting = state == LinkState::kSealing || state == LinkState::kClosing;
  return mirror_ends_in(promoting ? wire::link_word::kPromoting : wire::link_word::kFailingBack);
}

}  // namespace moldau::links
