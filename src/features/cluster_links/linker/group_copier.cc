// One copy: reads the source's offsets, looks at those here that may differ, and commits.
#include "linker/group_copier.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>
#include <vector>

#include "base/planted.h"
#include "base/text.h"
#include "linker/complete_listing.h"
#include "links/gaps.h"
#include "wire/link_commands.h"
#include "wire/link_remarks.h"

namespace moldau::linker {
namespace {

// An offset that somebody has deleted here is copied again after this time.
constexpr base::Duration kGroupsRecheck = std::chrono::hours(1);
// A copy is committed again when it is this part of offsets.retention.minutes old.
constexpr int kRenewalsInRetention = 4;
constexpr base::Duration kGroupsPauseMin = std::chrono::milliseconds(500);
constexpr base::Duration kGroupsBusyPause = std::chrono::seconds(3);
constexpr base::Duration kGroupsPauseMax = std::chrono::seconds(60);
// An idle link spends about 2 KB/s on its groups.
constexpr base::Duration kPausePerOffsetByte = std::chrono::microseconds(500);
constexpr std::size_t kOffsetWireBytes = 24;
constexpr std::size_t kGroupWireBytes = 40;
// For each topic; the others are counted.
constexpr std::size_t kGroupsNamedMax = 100;
constexpr const char* kLeaderSilent =
    "Offsets cannot be committed here: a leader of the mirror has not told its offsets.";

// -1 for a partition that is not among them.
base::Offset end_among(const links::Offsets& ends, base::PartitionIndex partition) {
  const auto index = static_cast<std::size_t>(partition.value());
  return index < ends.size() ? ends[index] : base::kNoOffset;
}

bool same_mirror(const MirroredTopics& known, const base::TopicName& name,
                 const MirroredTopic& topic) {
  const auto found = known.find(name);
  return found != known.end() && found->second.id == topic.id && found->second.since == topic.since;
}

bool reaches_all(const links::Offsets& ends, const links::Offsets& offsets) {
  for (std::size_t i = 0; i < offsets.size(); ++i) {
    if (offsets[i] > links::offset_at(ends, i)) return false;
  }
  return true;
}

}  // namespace

struct GroupCopier::Pass {
  // Of one topic. A lasting problem hides one that passes.
  void hold(const base::TopicName& topic, std::string why, bool lasting) {
    TopicStatus& standing = standings[topic];
    standing.complete = false;
    if (!standing.problem.empty() && (standing.lasting || !lasting)) return;
    standing.problem = std::move(why);
    standing.lasting = lasting;
  }
  void hold_all(const std::string& why, bool lasting) {
    if (!problem.empty() && (problem_lasts || !lasting)) return;
    problem = why;
    problem_lasts = lasting;
    for (const auto& [name, topic] : topics) hold(name, why, lasting);
  }
  // The topics of which the group has offsets that are not settled.
  void hold_group(const base::GroupId& group, const std::string& why) {
    const std::string text = "Offsets cannot be committed here: " + why;
    if (problem.empty()) problem = text;
    for (const auto& [id, offset] : offsets[group]) {
      if (!offset.settled) hold(id.topic, text, false);
    }
  }
  // The group gets the offset of an earlier reading, or none.
  void keep_back(const base::GroupId& group, const base::TopicPartition& id,
                 const links::GroupOffset* kept, std::optional<base::Instant> as_of) {
    standings[id.topic].read_at = as_of;
    if (kept == nullptr || kept->offset >= end_among(topics.at(id.topic).starts, id.partition))
      return;
    standings[id.topic].left.try_emplace(
        group, "It waits for the cut at offset " + std::to_string(kept->offset.value()) +
                   " of partition " + std::to_string(id.partition.value()) +
                   ", which is deleted here. " + std::string(wire::link_remark::kOnlyAtFailover));
  }
  // Below the log start, auto.offset.reset could make a promoted group skip all records.
  [[nodiscard]] base::Offset within_mirror(const base::TopicPartition& id,
                                           base::Offset told) const {
    const MirroredTopic& topic = topics.at(id.topic);
    if (topic.last) told = std::max(told, end_among(topic.starts, id.partition));
    return std::min(told, end_among(topic.ends, id.partition));
  }
  void take_commit(const base::GroupId& group, const TopicErrors& refused);

  MirroredTopics topics;
  base::Instant began;
  bool afresh = false;
  bool recheck = false;
  KnownOffsets offsets;
  std::set<std::pair<base::GroupId, base::TopicPartition>> stand_ins;
  // The source's offsets in whose place an older one, or a stand-in, is copied for now.
  std::map<std::pair<base::GroupId, base::TopicPartition>, base::Offset> waiting;
  std::map<base::TopicName, TopicStatus> standings;
  std::string problem;
  bool problem_lasts = false;
  bool changed = false;
  std::size_t bytes = 0;
};

void GroupCopier::Pass::take_commit(const base::GroupId& group, const TopicErrors& refused) {
  for (auto& [id, offset] : offsets[group]) {
    if (offset.settled) continue;
    const auto error = refused.find(id.topic);
    if (error == refused.end()) {
      offset.settled = true;
    } else if (error->second == wire::ErrorCode::kGroupSubscribedToTopic &&
               offset.wanted.transactional && !topics.at(id.topic).last) {
      // The group is not left out, since a promotion removes its members.
      standings[id.topic].complete = false;
    } else if (error->second == wire::ErrorCode::kGroupSubscribedToTopic) {
      offset.left = "Its members read the topic here, and the source has later offsets. Stop them.";
    } else {
      const std::string text =
          "Offsets cannot be committed here: " + group_error_text(group, error->second);
      if (problem.empty()) problem = text;
      hold(id.topic, text, !wire::is_retriable(error->second));
    }
  }
}

bool GroupCopier::is_due(const std::string& groups, const MirroredTopics& topics, base::Instant now,
                         bool busy) const {
  if (std::ranges::any_of(topics, [](const auto& one) { return one.second.last; })) return true;
  if (busy && now - read_ < kGroupsBusyPause) return false;
  return now - read_ >= (groups == groups_ && topics == topics_ ? pause_ : kGroupsPauseMin);
}

const GroupCopier::Known* GroupCopier::known(const base::GroupId& group,
                                             const base::TopicPartition& id) const {
  const auto offsets = known_.find(group);
  if (offsets == known_.end()) return nullptr;
  const auto found = offsets->second.find(id);
  return found == offsets->second.end() ? nullptr : &found->second;
}

const links::GroupOffset* GroupCopier::Reading::find(const base::GroupId& group,
                                                     const base::TopicPartition& id) const {
  const auto own = offsets.find(group);
  return own != offsets.end() && own->second.contains(id) ? &own->second.at(id).committed : nullptr;
}

void GroupCopier::take_awaited(const Pass& pass, const Reading& present) {
  if (!cuts_->has_cuts()) {
    covered_ = {};
    awaited_.reset();
  }
  if (!awaited_ || !cuts_->has_awaited()) return;
  Reading next = std::move(*awaited_);
  awaited_.reset();
  // Kafka Streams cannot go on from an offset whose records it has purged since.
  for (const auto& [group, offsets] : next.offsets) {
    for (const auto& [id, then] : offsets) {
      if (!links::is_repartition_topic(id.topic.view()) || !pass.topics.contains(id.topic))
        continue;
      const base::Offset start = end_among(pass.topics.at(id.topic).starts, id.partition);
      const links::GroupOffset* now = present.find(group, id);
      if (!then.committed.transactional && then.committed.offset < start && now != nullptr &&
          now->offset >= start)
        return;
    }
  }
  covered_ = std::move(next);
}

void GroupCopier::keep_to_cut(Pass& pass, ReadOffsets& at_source) {
  if (base::planted(base::PlantedBug::kOffsetsAheadOfCut)) return;
  const broker::ImagePtr image = local_cluster_->broker().image();
  std::map<base::TopicName, links::CutOffsets> cuts;
  for (const auto& [name, topic] : pass.topics) {
    const auto local = links::LocalTopic::find(*image, name.view());
    auto cut = local ? links::cut_of(*image, *local) : std::nullopt;
    if (cut) cuts[name] = std::move(cut->offsets);
  }
  Reading present{.offsets = std::exchange(at_source.offsets, {}), .topics = pass.topics};
  if (at_source.check() && at_source.topic_errors.empty()) present.as_of = pass.began;
  take_awaited(pass, present);
  bool waits = false;
  for (const auto& [group, offsets] : present.offsets) {
    for (const auto& [id, told] : offsets) {
      const auto topic = pass.topics.find(id.topic);
      const bool is_held = topic != pass.topics.end() && !topic->second.last;
      const links::GroupOffset* kept = &told.committed;
      if (is_held && told.committed.transactional && cuts.contains(id.topic)) {
        const auto stored = cuts[id.topic].find({group, id.partition});
        kept = stored == cuts[id.topic].end() ? nullptr : &stored->second;
        if (kept == nullptr || *kept != told.committed) cuts_->renew();
      } else if (is_held && cuts_->has_cuts()) {
        const bool counts = same_mirror(covered_.topics, id.topic, topic->second);
        kept = counts ? covered_.find(group, id) : nullptr;
        if (kept == nullptr || *kept != told.committed) {
          waits = true;
          pass.keep_back(group, id, kept, counts ? covered_.as_of : std::nullopt);
        }
      }
      if (kept == nullptr || *kept != told.committed) {
        pass.changed = true;
        pass.waiting[{group, id}] = told.committed.offset;
      }
      if (kept != nullptr) {
        at_source.offsets[group][id].committed = *kept;
      } else if (const base::Offset start = end_among(topic->second.starts, id.partition);
                 start >= base::Offset(0)) {
        at_source.offsets[group][id].committed.offset = std::min(start, told.committed.offset);
        pass.stand_ins.emplace(group, id);
      } else {
        pass.hold(id.topic, kLeaderSilent, false);
      }
    }
  }
  if (!waits || awaited_) return;
  awaited_ = std::move(present);
  cuts_->await_next();
}

void GroupCopier::take_source(Pass& pass, ReadOffsets at_source) const {
  const std::string silent = "The source does not tell committed offsets: ";
  if (at_source.failure) pass.hold_all(silent + at_source.failure->message, false);
  for (const auto& [group, error] : at_source.group_errors) {
    pass.hold_all(silent + group_error_text(group, error), !wire::is_retriable(error));
  }
  for (const auto& [group, errors] : at_source.topic_errors) {
    for (const auto& [topic, error] : errors) {
      if (!pass.topics.contains(topic)) continue;
      pass.hold(topic,
                error == wire::ErrorCode::kUnstableOffsetCommit
                    ? "The group " + group.value() + " has offsets in an open transaction."
                    : silent + group_error_text(group, error),
                !wire::is_retriable(error));
    }
  }
  for (auto& [group, offsets] : at_source.offsets) {
    pass.bytes += kGroupWireBytes + 3 * group.view().size();
    const bool was_sent = !at_source.unchanged.contains(group);
    for (auto& [id, told] : offsets) {
      if (was_sent) pass.bytes += kOffsetWireBytes + told.committed.metadata.size();
      const auto topic = pass.topics.find(id.topic);
      if (topic == pass.topics.end()) continue;
      const base::Offset end = end_among(topic->second.ends, id.partition);
      if (end < base::Offset(0)) {
        pass.hold(id.topic, kLeaderSilent, false);
        continue;
      }
      base::Offset& furthest =
          pass.standings[id.topic].read_up_to[static_cast<std::size_t>(id.partition.value())];
      furthest = std::max(furthest, told.committed.offset);
      Known& offset = pass.offsets[group][id];
      offset.wanted = {.offset = pass.within_mirror(id, told.committed.offset),
                       .metadata = std::move(told.committed.metadata),
                       .transactional = told.committed.transactional};
      if (pass.stand_ins.contains({group, id})) offset.stands_for = pass.waiting.at({group, id});
      const Known* before = known(group, id);
      if (before == nullptr || before->wanted != offset.wanted ||
          before->stands_for != offset.stands_for) {
        pass.changed = true;
      } else if (before->settled && before->left.empty() && !pass.recheck && !topic->second.last) {
        // A group that is left out is judged again, since it can be reset or deleted here.
        offset = *before;
      }
    }
  }
}

// Yields what the group has to commit, and settles the rest.
GroupOffsets GroupCopier::judge(Pass& pass, const base::GroupId& group,
                                const ReadOffsets& here) const {
  const auto own = here.offsets.find(group);
  GroupOffsets news;
  for (auto& [id, offset] : pass.offsets[group]) {
    if (offset.settled) continue;
    const links::OffsetHere* at = nullptr;
    if (own != here.offsets.end() && own->second.contains(id)) at = &own->second.at(id);
    const Known* before = known(group, id);
    const auto verdict_on = [&](const links::GroupOffset& wanted) {
      return links::judge_offset(
          wanted, at, before == nullptr ? std::nullopt : std::optional(before->wanted.offset),
          pass.topics.at(id.topic).since);
    };
    // An earlier manager may have copied a true offset, which a stand-in must not replace.
    offset.settled = (offset.stands_for && at != nullptr) ||
                     verdict_on(offset.wanted) != links::OffsetVerdict::kCommit;
    if (!offset.settled) news.emplace(id, offset.wanted);
    // A switchover copies the source's offset without waiting.
    links::GroupOffset wanted = offset.wanted;
    if (const auto waiting = pass.waiting.find({group, id}); waiting != pass.waiting.end())
      wanted.offset = waiting->second;
    if (at == nullptr || verdict_on(wanted) != links::OffsetVerdict::kReadFurther) continue;
    offset.left = "It has read further here: partition " + std::to_string(id.partition.value()) +
                  " is at " + std::to_string(at->committed.offset.value()) + ", and at " +
                  std::to_string(wanted.offset.value()) +
                  " at the source. Reset or delete the group here.";
  }
  return news;
}

rt::Task<> GroupCopier::settle(client::Cluster* own, Pass* pass) const {
  std::vector<base::GroupId> open;
  for (const auto& [group, offsets] : pass->offsets) {
    if (std::ranges::any_of(offsets, [](const auto& one) { return !one.second.settled; })) {
      open.push_back(group);
    }
  }
  if (open.empty()) co_return;
  const auto coordinators = co_await find_coordinators(own, open);
  const ReadOffsets here = co_await read_offsets(own, coordinators, OffsetReading::kOrigins);
  std::vector<GroupCommit> commits;
  std::vector<base::GroupId> committing;
  for (const base::GroupId& group : open) {
    if (here.failure) {
      pass->hold_group(group, here.failure->message);
    } else if (!coordinators->contains(group)) {
      pass->hold_group(group, group_error_text(group, wire::ErrorCode::kCoordinatorNotAvailable));
    } else if (here.group_errors.contains(group)) {
      pass->hold_group(group, group_error_text(group, here.group_errors.at(group)));
    } else if (GroupOffsets news = judge(*pass, group, here); !news.empty()) {
      commits.push_back({.group = group,
                         .coordinator = coordinators->at(group),
                         .offsets = std::move(news),
                         .copied = true});
      for (const auto& [id, offset] : commits.back().offsets) {
        if (offset.transactional && pass->topics.at(id.topic).last)
          commits.back().evicts_for.insert(id.topic);
      }
      committing.push_back(group);
    }
  }
  const auto results = co_await commit_offsets(own, std::move(commits));
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (results[i]) pass->take_commit(committing[i], *results[i]);
    if (!results[i]) pass->hold_group(committing[i], results[i].error().message);
  }
}

// They are named and not deleted: a source also keeps silent about a group that the link may not
// see any more, or whose coordinator is gone.
rt::Task<> GroupCopier::name_untold(client::Cluster* own, Pass* pass) const {
  const auto listed = co_await list_consumer_groups(own, &groups_);
  const ReadOffsets here = co_await read_offsets(own, listed, OffsetReading::kOrigins);
  std::string problem = here.failure ? here.failure->message : "";
  for (const auto& [group, error] : here.group_errors) problem = group_error_text(group, error);
  for (const auto& [name, topic] : pass->topics) {
    if (!topic.last || problem.empty()) continue;
    pass->hold(name, "The offsets here cannot be read: " + problem, false);
  }
  for (const auto& [group, offsets] : here.offsets) {
    const auto told = pass->offsets.find(group);
    for (const auto& [id, offset] : offsets) {
      const auto topic = pass->topics.find(id.topic);
      if (topic == pass->topics.end() || !topic->second.last ||
          !pass->standings[id.topic].complete || !offset.origin ||
          (!offset.origin->copied && offset.origin->committed_at >= topic->second.since) ||
          (told != pass->offsets.end() && told->second.contains(id))) {
        continue;
      }
      pass->standings[id.topic].gone.insert(group);
    }
  }
}

void GroupCopier::finish(Pass& pass) {
  for (const auto& [group, offsets] : pass.offsets) {
    for (const auto& [id, offset] : offsets) {
      // It replaces a remark that concerns only a failover, and so bars no switchover.
      if (!offset.left.empty()) pass.standings[id.topic].left[group] = offset.left;
    }
  }
  bool complete = true;
  for (auto& [name, next] : pass.standings) {
    TopicStatus& standing = standings_[name];
    const links::Offsets& ends = pass.topics.at(name).ends;
    complete = complete && next.complete;
    standing.complete = next.complete;
    standing.problem = std::move(next.problem);
    standing.lasting = next.lasting;
    standing.unchecked = (pass.afresh || standing.unchecked) && !standing.problem.empty();
    // A copy that failed has not seen every group, and the earlier findings still hold.
    if (!next.complete) next.left.merge(standing.left);
    standing.left = std::move(next.left);
    standing.gone = std::move(next.gone);
    if (!next.complete || !next.read_at) continue;
    if (standing.read_at && reaches_all(ends, standing.read_up_to)) {
      standing.as_of = std::exchange(standing.read_at, std::nullopt);
    }
    if (reaches_all(ends, next.read_up_to)) {
      standing.as_of = next.read_at;
      standing.read_at.reset();
    } else if (!standing.read_at) {
      standing.read_at = next.read_at;
      standing.read_up_to = std::move(next.read_up_to);
    }
  }
  if (pass.changed || !complete || pass.topics != topics_) changed_ = pass.began;
  const base::Duration of_size = kPausePerOffsetByte * static_cast<std::int64_t>(pass.bytes);
  pause_ = std::clamp<base::Duration>(std::min<base::Duration>(of_size, pass.began - changed_),
                                      kGroupsPauseMin, kGroupsPauseMax);
  read_ = pass.began;
  if (pass.recheck) rechecked_ = pass.began;
  known_ = std::move(pass.offsets);
  topics_ = std::move(pass.topics);
}

rt::Task<std::string> GroupCopier::copy(client::Cluster* source, client::Cluster* own,
                                        std::string groups, MirroredTopics topics, bool afresh) {
  Pass pass{.topics = std::move(topics), .began = source->loop().now(), .afresh = afresh};
  pass.recheck = afresh || pass.began - rechecked_ > kGroupsRecheck;
  if (std::exchange(groups_, groups) != groups) standings_.clear();
  bool last = false;
  for (const auto& [name, topic] : pass.topics) {
    pass.standings[name] = {.complete = true,
                            .read_at = pass.began,
                            .read_up_to = links::Offsets(topic.ends.size(), base::Offset(0))};
    last = last || topic.last;
    if (same_mirror(topics_, name, topic)) continue;
    standings_.erase(name);
    pass.recheck = true;
  }
  GroupListing listing = list_consumer_groups(source, &groups);
  const auto listed =
      co_await (last || afresh ? complete_listing(source, std::move(listing)) : std::move(listing));
  const OffsetReading reading = last ? OffsetReading::kStable : OffsetReading::kCommitted;
  ReadOffsets at_source = co_await read_offsets(source, listed, reading, std::move(told_));
  told_ = std::move(at_source.told).value_or(CachedGroups());
  keep_to_cut(pass, at_source);
  take_source(pass, std::move(at_source));
  co_await settle(own, &pass);
  if (last) co_await name_untold(own, &pass);
  finish(pass);
  co_return std::move(pass.problem);
}

bool GroupCopier::is_living_copy(const links::LocalTopic& mirror, const base::GroupId& group,
                                 const base::TopicPartition& id,
                                 const links::OffsetHere& here) const {
  const Known* original = known(group, id);
  if (original != nullptr && original->wanted == here.committed) return true;
  if (!here.origin ||
      (!here.origin->copied && here.origin->committed_at >= links::mirror_since(mirror)))
    return false;
  const TopicStatus* standing = status_of(id.topic);
  return standing == nullptr || !standing->complete || original != nullptr ||
         (awaited_ && awaited_->find(group, id) != nullptr);
}

rt::Task<> GroupCopier::renew(links::LinkSpec link) {
  rt::Loop& loop = local_cluster_->loop();
  const std::string groups(link.get(wire::link_setting::kGroups));
  if (loop.now() < renew_at_ || link.merges() || groups.empty()) co_return;
  renew_at_ = loop.now() + kGroupsBusyPause;
  const broker::ImagePtr image = local_cluster_->broker().image();
  std::map<base::TopicName, links::LocalTopic> mirrors;
  for (const links::LocalTopic& topic : links::topics_of_link(*image, link.name)) {
    if (config::is_copying(topic.state())) mirrors.emplace(topic.topic().name, topic);
  }
  client::Cluster* own = mirrors.empty() ? nullptr : local_cluster_->client().get();
  if (own == nullptr) co_return;
  const auto listed = co_await list_consumer_groups(own, &groups);
  if (!listed) co_return;
  const ReadOffsets here = co_await read_offsets(own, *listed, OffsetReading::kOrigins);
  const base::Milliseconds64 age =
      base::Milliseconds64(local_cluster_->broker().config().offsets.retention) /
      kRenewalsInRetention;
  std::vector<GroupCommit> commits;
  for (const auto& [group, offsets] : here.offsets) {
    GroupCommit commit{.group = group, .coordinator = listed->at(group), .copied = true};
    for (const auto& [id, one] : offsets) {
      if (one.origin && one.origin->committed_at < loop.wall_now() - age.count() &&
          mirrors.contains(id.topic) && is_living_copy(mirrors.at(id.topic), group, id, one)) {
        commit.offsets[id] = one.committed;
      }
    }
    if (!commit.offsets.empty()) commits.push_back(std::move(commit));
  }
  // After a failure there are several more looks before a copy expires.
  std::ignore = co_await commit_offsets(own, std::move(commits));
  renew_at_ = loop.now() +
              std::min(age / 2, std::chrono::duration_cast<base::Milliseconds64>(kGroupsRecheck));
}

const GroupCopier::TopicStatus* GroupCopier::status_of(const base::TopicName& topic) const {
  const auto found = standings_.find(topic);
  return found == standings_.end() ? nullptr : &found->second;
}

bool GroupCopier::awaits_check(const std::set<base::TopicId>& topics) const {
  return std::ranges::any_of(topics_, [&](const auto& one) {
    const TopicStatus* standing = status_of(one.first);
    return topics.contains(one.second.id) && standing != nullptr && standing->unchecked &&
           !standing->lasting;
  });
}

void GroupCopier::add_to_note(links::TopicNote& note, base::Instant now) const {
  const TopicStatus* standing = status_of(note.name);
  if (standing == nullptr) return;
  if (standing->as_of) {
    note.offsets_age_ms = std::chrono::ceil<base::Milliseconds64>(now - *standing->as_of).count();
  }
  if (standing->lasting || standing->unchecked) note.groups_problem = standing->problem;
  if (!standing->gone.empty()) {
    note.state_left.push_back(
        {.reason = std::string(wire::link_remark::kGroupsGone) +
                   base::join_some(standing->gone, kGroupsNamedMax, &base::GroupId::view) + "."});
  }
  note.groups_left_count = static_cast<std::int32_t>(standing->left.size());
  for (const auto& [group, reason] : standing->left) {
    if (note.groups_left.size() == kGroupsNamedMax) break;
    note.groups_left.push_back({.group = group, .reason = reason});
  }
}

rt::Task<std::map<base::TopicName, std::string>> cap_group_offsets(client::Cluster* own,
                                                                   links::EndsByTopic ends) {
  const auto listed = co_await complete_listing(own, list_consumer_groups(own, nullptr));
  const ReadOffsets all = co_await read_offsets(own, listed, OffsetReading::kStable);
  std::map<base::TopicName, std::string> problems;
  if (const auto read = all.check(); !read) {
    for (const auto& [topic, offsets] : ends) problems[topic] = read.error().message;
    co_return problems;
  }
  for (const auto& [group, errors] : all.topic_errors) {
    for (const auto& [topic, error] : errors) {
      if (ends.contains(topic)) problems.try_emplace(topic, group_error_text(group, error));
    }
  }
  std::vector<GroupCommit> commits;
  for (const auto& [group, offsets] : all.offsets) {
    GroupCommit commit{.group = group, .coordinator = listed->at(group)};
    for (const auto& [id, told] : offsets) {
      const auto topic = ends.find(id.topic);
      if (topic == ends.end()) continue;
      const base::Offset end = end_among(topic->second, id.partition);
      if (end >= base::Offset(0) && told.committed.offset > end) commit.offsets[id].offset = end;
    }
    if (!commit.offsets.empty()) commits.push_back(std::move(commit));
  }
  const auto results = co_await commit_offsets(own, commits);
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (!results[i]) {
      for (const auto& [id, offset] : commits[i].offsets) {
        problems.try_emplace(id.topic, results[i].error().message);
      }
      continue;
    }
    // Its offsets would lie among the new writer's records, and it would pass over those.
    for (const auto& [topic, error] : *results[i]) {
      problems.try_emplace(topic,
                           error == wire::ErrorCode::kUnknownMemberId
                               ? "the group " + commits[i].group.value() + " has members; stop them"
                               : group_error_text(commits[i].group, error));
    }
  }
  co_return problems;
}

}  // namespace moldau::linker
