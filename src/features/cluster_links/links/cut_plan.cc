// Compares the cuts of a source with what the mirrors have.
#include "links/cut_plan.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "base/hash.h"
#include "base/planted.h"
#include "base/text.h"
#include "links/gaps.h"
#include "wire/committers.h"
#include "wire/link_commands.h"
#include "wire/link_remarks.h"

namespace moldau::links {
namespace {

// For so long a cut waits for the first copy of a mirror that the others do not depend on.
constexpr base::Duration kNewcomerPatience = std::chrono::seconds(3);
constexpr std::size_t kGroupsInDoubtMax = 5;  // that are named for one topic

bool is_read_by_transactions(const TopicCut& cut) {
  return std::ranges::any_of(cut.offsets, [](const auto& one) { return one.second.transactional; });
}

bool ends_below(const TopicCut& cut, const TopicCut& other) {
  for (std::size_t i = 0; i < other.partitions.size(); ++i) {
    if (cut.at(i).end < other.at(i).end) return true;
  }
  return false;
}

std::optional<LocalTopic> mirror_in_scope(const metadata::Image& image, const LinkSpec& link,
                                          const std::string& name, const base::TopicId& source) {
  std::optional<LocalTopic> local = LocalTopic::find(image, name);
  if (local && (!config::is_copying(local->state()) || local->link() != link.name ||
                !local->has_source(source))) {
    local.reset();
  }
  return local;
}

bool has_commits_beyond(const Reports& reports, const LocalTopic& topic, const TopicCut& cut) {
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    const PartitionReport* report = reports.of(topic, i);
    if (report != nullptr && report->commits_end > cut.at(i).end) return true;
  }
  return false;
}

// Of a topic without transactions a cut needs only what transactions have read.
Offsets ends_needed(const TopicCut& cut) {
  Offsets needed;
  for (const PartitionCut& one : cut.partitions) {
    needed.push_back(cut.has_commits ? one.end : base::Offset(0));
  }
  for (const auto& [key, committed] : cut.offsets) {
    if (!committed.transactional) continue;
    const auto i = static_cast<std::size_t>(key.second.value());
    if (i < needed.size()) needed[i] = std::clamp(committed.offset, needed[i], cut.at(i).end);
  }
  return needed;
}

std::string lack_of(const Reports& reports, const LocalTopic& mirror, const TopicCut& cut,
                    const TopicCut& before) {
  if (before.has_commits && ends_below(cut, before)) {
    return "The source's cut of " + mirror.name() + " ends below the one that is stored here.";
  }
  const Offsets needed = ends_needed(cut);
  const Offsets had = before.has_commits ? ends_needed(before) : Offsets();
  for (std::size_t i = 0; i < needed.size(); ++i) {
    const PartitionReport* report = i < mirror.partitions() ? reports.of(mirror, i) : nullptr;
    const PullReport* pull = pull_of(report, mirror.link());
    if (needed[i] <= offset_at(had, i)) continue;
    const std::string subject = "Partition " + std::to_string(i) + " of " + mirror.name();
    if (report == nullptr) return subject + " has no leader here.";
    if (report->high_watermark < needed[i]) {
      return subject + " lacks " + base::counted(needed[i] - report->high_watermark, "record") +
             " of the next cut.";
    }
    // A source that has lost records may have grown to the same end.
    if (pull == nullptr || pull->stopped || pull->unproved) {
      return subject + " does not copy from the source at present.";
    }
    // A key would have no value at all once its newer one is set aside.
    if (cut.has_commits && pull->compacted_upto > needed[i]) {
      return subject + " was compacted at the source since the next cut was taken.";
    }
    if (reads_purged_records(cut, mirror.name(), i, pull->purged_upto)) {
      return subject + " was purged at the source since the next cut was taken.";
    }
  }
  return {};
}

// A first copy can take days. These topics of the source's cut stay without a cut meanwhile, so
// that the older mirrors go on: the new mirrors that lack it, with those that are tied to them.
std::set<base::TopicId> late_newcomers(const TopicCuts& stored, const Situation& situation,
                                       const LinkSpec& link, const CutScope& scope,
                                       const SourceCut& source) {
  if (scope.listed < source.came + kNewcomerPatience) return {};
  struct Tied {
    std::set<base::TopicId> topics;
    bool has_older = false;
    bool lacks = false;
  };
  std::map<std::string, Tied> ties;
  bool older_wait = false;
  for (const auto& [id, cut] : source.topics) {
    const auto name = scope.wanted.find(id);
    if (name == scope.wanted.end()) continue;
    Tied& tied = ties[cut.tie.empty() ? id.to_string() : cut.tie];
    tied.topics.insert(id);
    const auto found = stored.find(name->second);
    const CutKind kind = found == stored.end() ? CutKind::kEmpty : found->second.kind;
    if (kind == CutKind::kComplete || kind == CutKind::kBoundary) {
      tied.has_older = true;
      older_wait = older_wait || cut.has_commits;
    } else if (const auto mirror = mirror_in_scope(*situation.image, link, name->second, id)) {
      TopicCut needed = cut;
      needed.has_commits = cut.has_commits || has_commits_beyond(*situation.reports, *mirror, {});
      tied.lacks = tied.lacks || !lack_of(*situation.reports, *mirror, needed, {}).empty();
    }
  }
  std::set<base::TopicId> late;
  for (auto& [tie, tied] : ties) {
    if (older_wait && tied.lacks && !tied.has_older) late.merge(tied.topics);
  }
  return late;
}

bool is_stopped_mirror(const Reports& reports, const CutScope& scope, const base::TopicId& source,
                       const LocalTopic& mirror) {
  if (scope.halted.contains(source)) return true;
  for (std::size_t i = 0; i < mirror.partitions(); ++i) {
    const PullReport* pull = pull_of(reports.of(mirror, i), mirror.link());
    if (pull != nullptr && pull->stopped) return true;
  }
  return false;
}

// A stop lasts until somebody ends it, and so may the lack of a leader at the source. Such mirrors
// keep the cuts that they have meanwhile, with those that are tied to them. A tie may be unknown,
// so the link keeps its transactions at one cut as long as no other topic waits.
std::set<base::TopicId> staying_topics(const TopicCuts& stored, const Situation& situation,
                                       const LinkSpec& link, const CutScope& scope,
                                       const SourceCut& source,
                                       const std::set<base::TopicId>& late) {
  struct Tied {
    std::set<base::TopicId> topics;
    bool stopped = false;
    bool stayed = false;
    bool has_transactions = false;
    bool waits = false;
  };
  std::map<std::string, Tied> ties;
  const TopicCut none;
  for (const auto& [id, cut] : source.topics) {
    const auto name = scope.wanted.find(id);
    if (name == scope.wanted.end() || late.contains(id)) continue;
    const auto mirror = mirror_in_scope(*situation.image, link, name->second, id);
    if (!mirror) continue;
    const TopicCut& before = stored.contains(name->second) ? stored.at(name->second) : none;
    Tied& tied = ties[before.tie.empty() ? id.to_string() : before.tie];
    tied.topics.insert(id);
    tied.stayed = tied.stayed || before.stays_at ||
                  (source.staying.contains(id) && !source.leaderless.contains(id));
    tied.has_transactions = tied.has_transactions || before.has_commits || cut.has_commits ||
                            !before.tie.empty() || is_read_by_transactions(cut);
    tied.waits = tied.waits || has_commits_beyond(*situation.reports, *mirror, before);
    if (source.staying.contains(id)) {
      tied.stopped = true;
    } else if (!cut.partitions.empty() &&
               is_stopped_mirror(*situation.reports, scope, id, *mirror)) {
      TopicCut needed = cut;
      needed.has_commits = cut.has_commits || before.has_commits ||
                           has_commits_beyond(*situation.reports, *mirror, before);
      tied.stopped = tied.stopped || !lack_of(*situation.reports, *mirror, needed, before).empty();
    }
  }
  std::set<base::TopicId> staying;
  const bool others_wait = std::ranges::any_of(
      ties, [](const auto& one) { return !one.second.stopped && one.second.waits; });
  for (auto& [tie, tied] : ties) {
    const bool parts = others_wait || tied.stayed || !(tied.has_transactions || tied.waits);
    if (tied.stopped && parts) staying.merge(tied.topics);
  }
  return staying;
}

// What the mirrors would store of that cut, or why they cannot yet.
std::expected<TopicCuts, std::string> cuts_at(const TopicCuts& stored, const Situation& situation,
                                              const LinkSpec& link, const CutScope& scope,
                                              const SourceCut& source,
                                              const std::set<base::TopicId>& late) {
  const auto staying = staying_topics(stored, situation, link, scope, source, late);
  TopicCuts next;
  for (auto [id, cut] : source.topics) {
    if (late.contains(id)) cut = TopicCut();
    const auto wanted = scope.wanted.find(id);
    const bool known = wanted != scope.wanted.end();
    if (!known && (source.came < scope.listed || std::ranges::count(scope.skipped, id) > 0))
      continue;
    const auto mirror =
        known ? mirror_in_scope(*situation.image, link, wanted->second, id) : std::nullopt;
    if (!mirror) {
      if (!cut.has_commits && !is_read_by_transactions(cut)) continue;
      return std::unexpected((known ? "The topic " + wanted->second : "A new topic") +
                             " is not a mirror yet.");
    }
    const auto found = stored.find(mirror->name());
    const TopicCut before = found == stored.end() ? TopicCut() : found->second;
    if (staying.contains(id)) {
      // A new mirror that is stopped gives up its empty cut, which would hide all its transactions.
      const bool leaves = before.kind == CutKind::kEmpty &&
                          (source.staying.contains(id) ||
                           is_stopped_mirror(*situation.reports, scope, id, *mirror));
      if (before.is_before_first() && !leaves) continue;
      TopicCut& kept = next[mirror->name()] = before;
      if (kept.kind != CutKind::kComplete) continue;
      kept.stays_at = cut_time_of(*situation.image, *mirror).value_or(base::Timestamp(0));
      continue;
    }
    if (source.leaderless.contains(id) && !late.contains(id)) {
      return std::unexpected("A partition of " + mirror->name() + " has no leader at the source.");
    }
    cut.kind = found == stored.end() ? CutKind::kProvisional : CutKind::kComplete;
    cut.id = mirror->id();
    cut.since = mirror_since(*mirror);
    cut.tie = before.tie;
    cut.has_commits = cut.has_commits || before.has_commits ||
                      has_commits_beyond(*situation.reports, *mirror, before);
    if (!cut.partitions.empty()) {
      std::string lack = lack_of(*situation.reports, *mirror, cut, before);
      if (!lack.empty()) return std::unexpected(std::move(lack));
      if (!cut.has_commits && before.kind == CutKind::kComplete) cut.partitions = before.partitions;
    }
    next[mirror->name()] = std::move(cut);
  }
  return next;
}

void take_cuts(TopicCuts& cuts, const TopicCuts& next, const metadata::Image& image,
               const CutScope& scope) {
  std::set<std::string_view> wanted;
  for (const auto& [id, name] : scope.wanted) wanted.insert(name);
  bool moved = false;
  for (const auto& [name, cut] : next) {
    TopicCut& stored = cuts[name];
    if (base::planted(base::PlantedBug::kCutNotRenewed) && stored.has_commits) return;
    moved = moved || (cut.has_commits && cut.partitions != stored.partitions);
    stored = cut;
    if (cut.partitions.empty()) cuts.erase(name);
  }
  if (!moved) return;
  // The ends of a mirror that the cut leaves out fit the others' no more. A failover that has begun
  // still needs them, to keep readers from its tail.
  std::erase_if(cuts, [&](const auto& one) {
    const auto& [name, cut] = one;
    if (next.contains(name) || (cut.is_before_first() && wanted.contains(name))) return false;
    const std::optional<LocalTopic> local = LocalTopic::find(image, name);
    return local && config::is_copying(local->state());
  });
}

// The source forgets its ties, so they are added to the stored ones.
void take_ties(TopicCuts& cuts, const CutScope& scope, const SourceCut& source) {
  std::map<std::string, const TopicCut*> firsts;
  for (const auto& [id, told] : source.topics) {
    const auto name = scope.wanted.find(id);
    if (told.tie.empty() || name == scope.wanted.end() || !cuts.contains(name->second)) continue;
    TopicCut& cut = cuts[name->second];
    if (cut.tie.empty()) cut.tie = id.to_string();
    const std::string from = cut.tie;
    const std::string to = firsts.try_emplace(told.tie, &cut).first->second->tie;
    if (from == to) continue;
    for (auto& [other, one] : cuts) {
      if (one.tie == from) one.tie = to;
    }
  }
}

// By the newest cut too, since a job may have begun while the stored one is held back.
void mark_inputs(TopicCuts& cuts, const CutScope& scope, const SourceCut& newest) {
  for (const auto& [id, told] : newest.topics) {
    const auto name = scope.wanted.find(id);
    if (name == scope.wanted.end() || !cuts.contains(name->second)) continue;
    TopicCut& cut = cuts[name->second];
    cut.is_input = is_read_by_transactions(cut) || is_read_by_transactions(told);
  }
}

std::vector<std::string> doubts_of_cut(const Situation& situation, const LocalTopic& topic,
                                       const TopicCut& cut) {
  std::vector<std::string> doubts;
  if (cut.stays_at) {
    doubts.push_back(
        "A stopped mirror, or a partition without a leader at the source, keeps it at a cut that "
        "is " +
        std::to_string(std::max<std::int64_t>(situation.now - *cut.stays_at, 0) / 1000) +
        " s old, and a failover ends it there. Transactions and jobs that also use a topic at the "
        "link's newer cut can be torn.");
  }
  for (std::size_t i = 0;
       cut.kind == CutKind::kComplete && cut.has_commits && i < topic.partitions(); ++i) {
    const PartitionReport* report = situation.reports->of(topic, i);
    if (report == nullptr || std::min(report->log_start, report->commits_end) <= cut.at(i).end)
      continue;
    doubts.push_back("Partition " + std::to_string(i) +
                     " has deleted records beyond the cut, so a failover cannot set those aside.");
    break;
  }
  std::set<base::GroupId> named;
  for (const auto& [key, committed] : cut.offsets) {
    const auto i = static_cast<std::size_t>(key.second.value());
    if (i >= topic.partitions()) continue;
    const PartitionReport* report = situation.reports->of(topic, i);
    if (report == nullptr || report->log_start <= committed.offset ||
        !named.insert(key.first).second)
      continue;
    if (named.size() > kGroupsInDoubtMax) {
      doubts.emplace_back("More groups cannot read on from their offsets at the cut.");
      break;
    }
    doubts.push_back("The group " + key.first.value() + " is at offset " +
                     std::to_string(committed.offset.value()) + " of partition " +
                     std::to_string(i) + " in the cut, and the records below " +
                     std::to_string(report->log_start.value()) +
                     " are deleted here. It cannot repeat its work on those after a failover: take "
                     "that from the side topics.");
  }
  return doubts;
}

const LinkNote* note_of_link(const Situation& situation, std::string_view name) {
  const std::optional<LinkSpec> link = find_link(*situation.image, name);
  return link ? situation.reports->note_of(name, link->get(kLinkIdSetting)) : nullptr;
}

// The manager also knows until when the source has committed nothing more.
std::optional<base::Timestamp> cut_good_until(const Situation& situation, const LocalTopic& topic,
                                              const LinkNote* note) {
  const std::optional<base::Timestamp> stored = cut_time_of(*situation.image, topic);
  if (note == nullptr || note->cut_age_ms < 0) return stored;
  return std::max(stored, std::optional(situation.now - note->cut_age_ms));
}

}  // namespace

SourceCut SourceCut::of(const wire::Cut& told, base::Timestamp time) {
  SourceCut cut{.time = time};
  const base::Offset zero(0);
  for (const auto& topic : told.topics) {
    TopicCut& one = cut.topics[topic.topic_id];
    one.has_commits = topic.has_commits;
    one.committers = topic.committers.substr(0, wire::kCommittersBytesMax);
    if (topic.stays) cut.staying.insert(topic.topic_id);
    if (!topic.led_ends.empty()) cut.leaderless[topic.topic_id] = topic.led_ends;
    if (topic.tie >= 0) one.tie = std::to_string(topic.tie);
    for (std::size_t i = 0; i < topic.ends.size(); ++i) {
      const base::Offset end = std::max(topic.ends[i], zero);
      one.partitions.push_back({end, std::clamp(offset_at(topic.stable_ends, i), zero, end)});
    }
  }
  for (const auto& group : told.groups) {
    for (const auto& one : group.offsets) {
      const auto topic = cut.topics.find(one.topic_id);
      if (!one.transactional || one.offset < zero || topic == cut.topics.end()) continue;
      topic->second.offsets[{group.group_id, one.partition_index}] = {
          .offset = one.offset, .metadata = one.metadata, .transactional = one.transactional};
    }
  }
  return cut;
}

void add_pending(std::vector<SourceCut>& pending, SourceCut cut) {
  // A source that has gone back writes other records at those offsets.
  std::erase_if(pending, [&](const SourceCut& older) {
    return std::ranges::any_of(older.topics, [&](const auto& one) {
      const auto now = cut.topics.find(one.first);
      return now != cut.topics.end() && !cut.leaderless.contains(one.first) &&
             ends_below(now->second, one.second);
    });
  });
  pending.push_back(std::move(cut));
  if (pending.size() <= kPendingCutsMax) return;
  const auto gap = [](auto at) { return (at + 1)->time - (at - 1)->time; };
  auto closest = pending.begin() + 1;
  for (auto at = closest; at + 1 != pending.end(); ++at) {
    if (gap(at) < gap(closest)) closest = at;
  }
  pending.erase(closest);
}

CutScope CutScope::of(const metadata::Image& image, const LinkSpec& link,
                      const std::vector<SourceTopic>& topics,
                      const std::map<base::TopicName, Plan>& plans) {
  namespace words = wire::link_word;
  CutScope scope;
  for (const SourceTopic& source : topics) {
    const std::string& name = source.name.value();
    const auto planned = plans.find(source.name);
    const std::string_view state = planned == plans.end() ? "" : planned->second.state;
    const std::optional<LocalTopic> local = LocalTopic::find(image, name);
    const bool comes = state == (local ? words::kFailingBack : words::kStarting);
    if (!comes && !mirror_in_scope(image, link, name, source.id)) {
      scope.skipped.push_back(source.id);
      continue;
    }
    scope.wanted[source.id] = name;
    if (state == words::kStopped || state == words::kRefused) scope.halted.insert(source.id);
    if (!comes || planned->second.changes.empty()) continue;
    TopicCut cut{.kind = local ? CutKind::kBoundary : CutKind::kEmpty, .id = source.id};
    if (local) {
      const TopicState next = state_after(local->settings(), planned->second.changes.front());
      const auto* saving = next.in<Saving>();
      if (saving == nullptr) continue;
      for (const base::Offset end : saving->boundary) cut.partitions.push_back({end, end});
    }
    scope.beginning[name] = std::move(cut);
  }
  for (const auto& [name, planned] : plans) {
    if (planned.state != words::kStopped || planned.source_deleted) continue;
    const std::optional<LocalTopic> local = LocalTopic::find(image, name.view());
    if (!local || local->link() != link.name || !config::is_copying(local->state())) continue;
    if (!scope.wanted.contains(local->source_id())) scope.cut_off.insert(name.value());
  }
  return scope;
}

void sweep_cuts(TopicCuts& cuts, const metadata::Image& image, const LinkSpec& link,
                const CutScope& scope) {
  std::erase_if(cuts, [&](const auto& one) {
    if (one.second.is_before_first() && scope.beginning.contains(one.first)) return false;
    const std::optional<LocalTopic> local = LocalTopic::find(image, one.first);
    return !local || local->link() != link.name || !is_cut_of(one.second, *local);
  });
}

CutProgress advance_cuts(TopicCuts& cuts, const Situation& situation, const LinkSpec& link,
                         const CutScope& scope, const std::vector<SourceCut>& pending) {
  if (pending.empty()) return {};
  for (const SourceCut& source : pending) take_ties(cuts, scope, source);
  CutProgress progress{.reached = pending.size()};
  for (; progress.reached > 0; --progress.reached) {
    const SourceCut& source = pending[progress.reached - 1];
    const std::set<base::TopicId> late = late_newcomers(cuts, situation, link, scope, source);
    auto next = cuts_at(cuts, situation, link, scope, source, late);
    if (next) {
      progress.keeps_last = !late.empty();
      take_cuts(cuts, *next, *situation.image, scope);
      break;
    }
    progress.obstacle = std::move(next.error());
  }
  // Again, for the topics that have got their first cut.
  take_ties(cuts, scope, pending.back());
  mark_inputs(cuts, scope, pending.back());
  return progress;
}

AwaitedEnds AwaitedEnds::of(const SourceCut& cut) {
  AwaitedEnds awaited{.asked = cut.asked, .came = cut.came, .ends = cut.leaderless};
  for (const auto& [id, topic] : cut.topics) {
    for (const PartitionCut& one : topic.partitions) awaited.ends[id].push_back(one.end);
  }
  return awaited;
}

void AwaitedEnds::lower_to(const AwaitedEnds& later) {
  for (auto& [id, own] : ends) {
    const auto now = later.ends.find(id);
    for (std::size_t i = 0; now != later.ends.end() && i < own.size(); ++i) {
      const base::Offset end = offset_at(now->second, i);
      if (end != base::kNoOffset) own[i] = std::min(own[i], end);
    }
  }
}

std::string AwaitedEnds::advance(const Situation& situation, const LinkSpec& link,
                                 const CutScope& scope, Ends& reached) {
  std::erase_if(reached, [&](const auto& one) { return !scope.wanted.contains(one.first); });
  const std::string wait = "The offsets of groups wait for ";
  const auto for_stopped = [&](const std::string& name) {
    return wait + name +
           ", which has stopped. End the stop, or take it out of the link's --topics.";
  };
  const bool passes_stops = base::planted(base::PlantedBug::kStoppedMirrorPassed);
  // No cut has the ends of such a topic.
  if (!scope.cut_off.empty() && !passes_stops) return for_stopped(*scope.cut_off.begin());
  for (auto at = ends.begin(); at != ends.end(); at = ends.erase(at)) {
    auto& [id, needed] = *at;
    const auto name = scope.wanted.find(id);
    if (name == scope.wanted.end()) {
      if (came < scope.listed || std::ranges::count(scope.skipped, id) > 0) continue;
      return wait + "a new topic.";
    }
    const auto mirror = mirror_in_scope(*situation.image, link, name->second, id);
    if (!mirror) return wait + name->second + ", which is not a mirror yet.";
    if (passes_stops && is_stopped_mirror(*situation.reports, scope, id, *mirror)) continue;
    for (std::size_t i = 0; i < needed.size(); ++i) {
      const auto* report = i < mirror->partitions() ? situation.reports->of(*mirror, i) : nullptr;
      const PullReport* pull = pull_of(report, link.name);
      // A source that has lost records may have other ones below the same end.
      if (pull != nullptr && pull->stopped) return for_stopped(name->second);
      // A partition without a leader keeps the end that it has last told.
      if (needed[i] == base::kNoOffset && pull != nullptr) needed[i] = pull->source_end;
      if (needed[i] <= (report == nullptr ? offset_at(reached[id], i) : report->high_watermark))
        continue;
      return wait + "the copy of partition " + std::to_string(i) + " of " + name->second + ".";
    }
    reached[id] = std::move(needed);
  }
  return {};
}

wire::Cut cut_of_mirrors(const Situation& situation, const std::vector<base::TopicId>& topics) {
  wire::Cut told;
  told.time = situation.now;
  base::Fnv64 stamp;
  std::map<std::string, std::int32_t> ties;
  std::map<base::GroupId, wire::Cut::Group> groups;
  for (const base::TopicId& id : topics) {
    const metadata::Topic* found = situation.image->topic(id);
    if (found == nullptr) continue;
    const LocalTopic topic(*situation.image, *found);
    if (topic.state() == config::LinkState::kOpen || topic.state() == config::LinkState::kFenced) {
      continue;
    }
    auto& one = told.topics.emplace_back();
    one.topic_id = id;
    stamp.add(id.to_string());
    const std::optional<TopicCut> cut = cut_of(*situation.image, topic);
    one.stays = cut && cut->stays_at;
    if (one.stays) stamp.add(std::string_view("stays"));
    if (!cut || !cut->is_whole()) continue;
    const auto time = cut_good_until(situation, topic, note_of_link(situation, topic.link()));
    told.time = std::min(told.time, time.value_or(told.time));
    one.has_commits = cut->has_commits;
    one.committers = cut->committers;
    if (!cut->tie.empty()) {
      one.tie = ties.try_emplace(cut->tie, static_cast<std::int32_t>(ties.size())).first->second;
    }
    stamp.add(cut->tie);
    stamp.add(cut_time_of(*situation.image, topic).value_or(base::kNoTimestamp).value());
    for (std::size_t i = 0; i < topic.partitions(); ++i) {
      one.ends.push_back(cut->at(i).end);
      one.stable_ends.push_back(cut->at(i).stable);
      one.commit_ends.push_back(cut->has_commits ? cut->at(i).end : base::Offset(0));
      stamp.add(one.ends.back().value());
    }
    for (const auto& [key, committed] : cut->offsets) {
      groups[key.first].group_id = key.first;
      groups[key.first].offsets.push_back({.topic_id = id,
                                           .partition_index = key.second,
                                           .offset = committed.offset,
                                           .metadata = committed.metadata,
                                           .transactional = committed.transactional});
    }
  }
  for (auto& [id, group] : groups) told.groups.push_back(std::move(group));
  told.stamp = static_cast<std::int64_t>(stamp.value());
  return told;
}

void describe_cut(wire::DescribeLinksResponse::Link& told, const Situation& situation) {
  const LinkNote* note = note_of_link(situation, told.name);
  for (auto& one : told.topics) {
    const std::optional<LocalTopic> topic = LocalTopic::find(*situation.image, one.name.view());
    if (!topic || topic->link() != told.name) continue;
    if (note != nullptr && config::is_copying(topic->state())) told.cut_problem = note->cut_problem;
    if (topic->state() == config::LinkState::kOpen) {
      const Trim& trim = topic->stored().history.trim;
      one.at_cut = trim.stage == Trim::Stage::kDone && trim.whole;
      one.beyond_cut = trim.stage == Trim::Stage::kDone && trim.has_tail;
    }
    const std::optional<TopicCut> cut = cut_of(*situation.image, *topic);
    if (!cut) continue;
    if (cut->kind == CutKind::kProvisional) {
      if (has_commits_beyond(*situation.reports, *topic, {}))
        one.cut_doubts.emplace_back(wire::link_remark::kNoCutYet);
      continue;
    }
    one.at_cut = fits_other_mirrors(*situation.image, *topic, *cut);
    one.beyond_cut = has_commits_beyond(*situation.reports, *topic, *cut);
    const auto time = cut_good_until(situation, *topic, note);
    if (time && cut->kind == CutKind::kComplete && !cut->stays_at) {
      told.cut_age_ms = std::max<std::int64_t>(situation.now - *time, 0);
    }
    one.cut_doubts = doubts_of_cut(situation, *topic, *cut);
  }
}

}  // namespace moldau::links
