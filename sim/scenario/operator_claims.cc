#include "sim/scenario/operator_claims.h"

#include <algorithm>
#include <chrono>

#include <fmt/core.h>

#include "wire/link_commands.h"

namespace moldau::sim {
namespace {

// For a request's way there and back.
constexpr base::Duration kClaimSlack = std::chrono::milliseconds(100);

// What the link said of the topics that the command is about.
std::map<std::string, SeenCopy> concerned(const CommandScene& scene) {
  const auto link = scene.before.links.find(scene.route);
  if (link == scene.before.links.end() || link->second.merges) return {};
  std::map<std::string, SeenCopy> topics = link->second.topics;
  std::erase_if(topics, [&](const auto& one) {
    return !scene.topics.empty() && !scene.topics.contains(one.first);
  });
  return topics;
}

// A switchover of it can lose nothing, so it needs no option.
bool is_healthy_pair(const CommandScene& scene, const std::string& name, const SeenCopy& told) {
  const SeenTopic& source = *scene.before.topic(scene.route.from, name);
  const SeenTopic* copy = scene.before.topic(scene.route.into, name);
  if (copy == nullptr || !told.skipped.empty() || copy->begins_behind(source)) return false;
  const auto offset_at = [&](std::size_t region, std::size_t partition) {
    const auto found = scene.before.offsets.find({{region, name}, partition});
    return found == scene.before.offsets.end() ? -1 : found->second;
  };
  for (std::size_t i = 0; i < source.logs.size(); ++i) {
    if (offset_at(scene.route.into, i) > offset_at(scene.route.from, i) &&
        (scene.group->committed_in_mirror.contains({{scene.route.into, name}, i}) ||
         !scene.group->committed_at.contains({{scene.route.from, name}, i}))) {
      return false;
    }
  }
  return true;
}

// A restored mirror may repeat the number of a revoked attempt. Its next attempt succeeds.
bool may_count_as_revoked(const CommandScene& scene, const std::string& name) {
  const SeenTopic* copy = scene.before.topic(scene.route.into, name);
  return copy != nullptr && scene.model->was_restored(*copy) &&
         scene.before.topic(scene.route.from, name)->lifted.contains(copy->id);
}

bool has_no_obstacle(const CommandScene& scene) {
  const std::map<std::string, SeenCopy> topics = concerned(scene);
  if (!scene.settled || scene.cut_off || scene.crashed || scene.impatient || topics.empty() ||
      topics.size() < scene.topics.size() || scene.before.links.at(scene.route).paused ||
      scene.group->members.contains(scene.route.into)) {
    return false;
  }
  return std::ranges::all_of(topics, [&](const auto& one) {
    const SeenTopic* source = scene.before.topic(scene.route.from, one.first);
    return one.second.state == wire::link_word::kMirroring && one.second.problem.empty() &&
           source != nullptr && source->writable && !source->merged &&
           !source->has_open_transaction() &&
           !scene.group->in_transaction.contains({scene.route.from, one.first}) &&
           !scene.group->in_transaction.contains({scene.route.into, one.first}) &&
           !may_count_as_revoked(scene, one.first) &&
           (scene.accepts_loss || is_healthy_pair(scene, one.first, one.second));
  });
}

// A mirror of the command that had stopped before it; empty without one.
std::string known_stop(const CommandScene& scene) {
  for (const auto& [name, told] : concerned(scene)) {
    const SeenTopic* copy = scene.before.topic(scene.route.into, name);
    const bool mirror = copy != nullptr && !copy->writable && copy->fence.empty();
    // A command for the whole link leaves out the mirror of a deleted topic.
    if (scene.topics.empty() && scene.before.topic(scene.route.from, name) == nullptr) continue;
    // These two stops end by themselves at the link's next visit to a source that takes writes.
    const SeenTopic* source = scene.before.topic(scene.route.from, name);
    const bool lacked_writer =
        told.problem.contains("form a circle") || told.problem.starts_with("The writer has moved");
    if (lacked_writer && source != nullptr && source->writable) continue;
    // It leaves out another link's mirror too, if the operator accepts that.
    const bool is_left_out = mirror && scene.topics.empty() && scene.accepts_loss &&
                             copy->link != kRegionNames.at(scene.route.from);
    if (scene.settled && mirror && !is_left_out && told.state == wire::link_word::kStopped)
      return name;
  }
  return "";
}

bool is_fenced(const CommandScene& scene, const RegionsView& view, const std::string& name) {
  const SeenTopic* source = view.topic(scene.route.from, name);
  const SeenTopic* copy = scene.before.topic(scene.route.into, name);
  return source != nullptr && copy != nullptr && source->is_fenced_for(*copy);
}

std::string wrong_offsets(const CommandScene& scene, const client::PromotedTopic& topic,
                          const std::vector<client::GroupRemark>& left_out, base::Instant older) {
  if (std::ranges::count(left_out, topic.name, &client::GroupRemark::topic) > 0) return "";
  const auto carried = scene.group->carried_at.find({scene.route.from, topic.name.value()});
  if (carried != scene.group->carried_at.end() && carried->second >= older) return "";
  for (std::size_t i = 0; i < topic.ends.size(); ++i) {
    const GroupSpot there{{scene.route.from, topic.name.value()}, i};
    const GroupSpot here{{scene.route.into, topic.name.value()}, i};
    const auto committed = scene.before.offsets.find(there);
    const auto when = scene.group->committed_at.find(there);
    if (committed == scene.before.offsets.end() || topic.ends[i] < base::Offset(0) ||
        (when != scene.group->committed_at.end() && when->second >= older)) {
      continue;
    }
    const std::int64_t wanted = std::min(committed->second, topic.ends[i].value());
    const auto found = scene.after.offsets.find(here);
    const std::int64_t now = found == scene.after.offsets.end() ? -1 : found->second;
    // A group that has read further in the mirror is left alone, and so is any by a failover.
    const bool own = scene.group->committed_in_mirror.contains(here);
    // A group whose offset either side has deleted begins at that side's first record.
    const auto begins_at = [&](const SeenTopic* side) {
      return side != nullptr && i < side->logs.size() && now == side->logs[i].start;
    };
    if (wanted < now && (begins_at(scene.after.topic(scene.route.into, topic.name.value())) ||
                         begins_at(scene.before.topic(scene.route.from, topic.name.value())))) {
      continue;
    }
    if (now == wanted || (own && (now > wanted || older != base::kNever))) continue;
    return fmt::format("offsets: the group was at {} of {}-{} at the source, and is at {} here",
                       wanted, topic.name.value(), i, now);
  }
  return "";
}

// The logs are read seconds after the command. By then the rival of an earlier promotion may have
// made the topic fail back.
bool has_given_way(const CommandScene& scene, const std::string& name, const SeenTopic& copy) {
  const SeenTopic* promoted = scene.at_end.topic(scene.route.into, name);
  const SeenTopic* rival = scene.before.topic(kRegions - scene.route.from - scene.route.into, name);
  return (!scene.settled || (rival != nullptr && rival->writable)) && promoted != nullptr &&
         promoted->writable && !copy.writable;
}

void add_diverged(const CommandScene& scene, const std::string& name, SeenTopic& copy) {
  for (const auto& [place, side] : scene.after.topics) {
    if (place.region != scene.route.into || !place.topic.starts_with(name + ".diverged-") ||
        scene.at_end.topics.contains(place)) {
      continue;
    }
    copy.records.insert(copy.records.end(), side.records.begin(), side.records.end());
  }
}

// The skipped ranges that the source has deleted, and that the group there does not wait for.
SeenCopy passed_by_group(const CommandScene& scene, const std::string& name) {
  const SeenCopy* told = scene.before.copy(scene.route, name);
  const SeenTopic* source = scene.before.topic(scene.route.from, name);
  SeenCopy passed;
  if (told == nullptr || source == nullptr) return passed;
  for (const SeenSkip& skip : told->skipped) {
    if (skip.partition >= source->logs.size() || source->logs[skip.partition].start < skip.upto)
      continue;
    const auto group = scene.before.offsets.find({{scene.route.from, name}, skip.partition});
    if (group == scene.before.offsets.end() || group->second >= skip.upto)
      passed.skipped.push_back(skip);
  }
  return passed;
}

// What the group has passed below the copy's first offsets bars no switchover.
void add_passed_oldest(const CommandScene& scene, const std::string& name, const SeenTopic& copy,
                       SeenCopy& passed) {
  for (std::size_t i = 0; i < copy.logs.size(); ++i) {
    const auto group = scene.before.offsets.find({{scene.route.from, name}, i});
    if (group != scene.before.offsets.end() && group->second >= copy.logs[i].start)
      passed.skipped.push_back({.partition = i, .from = 0, .upto = copy.logs[i].start});
  }
}

std::string loss_in(const CommandScene& scene, const std::string& name, SeenTopic copy,
                    bool nothing_lost) {
  SeenCopy passed = passed_by_group(scene, name);
  if (!nothing_lost) add_passed_oldest(scene, name, copy, passed);
  const bool gave_way = has_given_way(scene, name, copy);
  if (gave_way) add_diverged(scene, name, copy);
  for (const SentRecord& one : scene.racing) {
    if (name != scene.raced || !one.acknowledged || copy.compacted) continue;
    if (!copy.has(one.record.value)) return "it lacks " + one.record.value + ", written meanwhile";
  }
  const SeenTopic* source = scene.after.topic(scene.route.from, name);
  if (source == nullptr) return "its source has no such topic";
  if (scene.settled && source->writable) return "its source takes writes too";
  // A mirror may be trimmed, but then it has not all that its source has kept.
  for (const SeenRecord& one : source->records) {
    if (!gave_way && one.partition < copy.logs.size() &&
        one.offset < copy.logs[one.partition].start && !passed.has_skipped(one)) {
      return "it begins behind " + one.value;
    }
  }
  std::string wrong = scene.model->lack(*source, copy, name, passed, false);
  const SeenTopic* earlier = scene.before.topic(scene.route.from, name);
  if (wrong.empty() && scene.settled && earlier != nullptr) {
    wrong = scene.model->lack(*earlier, copy, name, passed, false);
  }
  if (!wrong.empty() || source->fence.empty() || gave_way) return wrong;
  return scene.model->conflict(*source, copy, name);
}

std::string silence_on_topics(const CommandScene& scene) {
  if (!scene.topics.empty() || !scene.settled) return "";
  for (const std::string& name : scene.before.links.at(scene.route).pattern) {
    const SeenTopic* source = scene.after.topic(scene.route.from, name);
    const SeenTopic* copy = scene.after.topic(scene.route.into, name);
    const SeenCopy* told = scene.before.copy(scene.route, name);
    if (source == nullptr || !source->writable) continue;
    if (copy == nullptr || !copy->writable || (told != nullptr && told->is_halted())) {
      return "left out: nothing was lost, it says, but " + name + " is still written at the source";
    }
  }
  return "";
}

std::string judge_switched(const CommandScene& scene, const client::SwitchoverClaims& claims) {
  // Without a named loss the command exits with 0, which claims as much as its report can.
  const bool whole = claims.nothing_lost || claims.losses.empty();
  for (const client::PromotedTopic& topic : claims.promoted) {
    if (topic.earlier) continue;
    const std::string& name = topic.name.value();
    const SeenTopic* copy = scene.after.topic(scene.route.into, name);
    if (copy == nullptr ||
        (scene.settled && !copy->writable && !has_given_way(scene, name, *copy))) {
      return "not promoted: " + name + " takes no writes after its switchover";
    }
    std::string wrong = whole ? loss_in(scene, name, *copy, claims.nothing_lost) : "";
    if (!wrong.empty()) return "lost: nothing of " + name + " was lost, it says, but " + wrong;
    // A topic that has given way has the offsets of its new source.
    if (claims.offsets_carried && scene.settled && !has_given_way(scene, name, *copy)) {
      wrong = wrong_offsets(scene, topic, claims.groups_left_out, base::kNever);
    }
    if (!wrong.empty()) return wrong;
  }
  return whole ? silence_on_topics(scene) : "";
}

std::string wrong_count(const CommandScene& scene, const client::FailedOverTopic& told,
                        const SeenTopic& source) {
  for (std::size_t i = 0; i < std::min(told.lost.size(), source.logs.size()); ++i) {
    const std::optional<std::int64_t>& lost = told.lost[i];
    if (!lost) continue;
    const std::int64_t end = *lost + (i < told.topic.ends.size() ? told.topic.ends[i].value() : 0);
    const std::int64_t least =
        told.source_heard_ago
            ? scene.model->end_at(source, i, scene.began - *told.source_heard_ago - kClaimSlack)
            : 0;
    // A source that is a mirror may have grown meanwhile.
    const SeenTopic* later = scene.after.topic(scene.route.from, told.topic.name.value());
    const std::int64_t most = std::max(
        source.logs[i].end, later != nullptr && i < later->logs.size() ? later->logs[i].end : 0);
    if (end >= least && end <= most) continue;
    return fmt::format(
        "count: {} records of {}-{} are lost, it says, so the source ended at {}; "
        "it ended between {} and {}",
        *lost, told.topic.name.value(), i, end, least, most);
  }
  return "";
}

std::string offset_beyond_end(const CommandScene& scene, const client::PromotedTopic& topic) {
  for (std::size_t i = 0; i < topic.ends.size(); ++i) {
    const auto found = scene.after.offsets.find({{scene.route.into, topic.name.value()}, i});
    if (found == scene.after.offsets.end() || topic.ends[i] < base::Offset(0) ||
        found->second <= topic.ends[i].value()) {
      continue;
    }
    return fmt::format("ahead: the group is at {} of {}-{}, which the failover has ended at {}",
                       found->second, topic.name.value(), i, topic.ends[i].value());
  }
  return "";
}

}  // namespace

std::string judge_kept(const CommandScene& scene) {
  for (const auto& [place, was] : scene.before.topics) {
    const SeenTopic* is = scene.after.topic(place.region, place.topic);
    if (is == nullptr || is->id != was.id) continue;
    if (!is->keeps_protection_of(was)) {
      return "protection: a command has taken a hold or a lock from " + place.text();
    }
    if (!scene.settled) continue;
    // The log of a new mirror may start below its first record.
    const auto is_deleted = [is](const SeenRecord& one) {
      return one.partition < is->logs.size() && one.offset < is->logs[one.partition].start;
    };
    if (is->writable && was.led && is->begins_behind(was) &&
        std::ranges::any_of(was.records, is_deleted)) {
      return "deleted: a command has removed the first records of " + place.text();
    }
    if (was.writable && !is->writable && !scene.topics.empty() &&
        !scene.topics.contains(place.topic)) {
      return "gave way: a command for another topic has closed " + place.text();
    }
  }
  return "";
}

bool is_refusal(const client::ClientError& error) {
  return error.code == wire::ErrorCode::kInvalidRequest ||
         error.code == wire::ErrorCode::kResourceNotFound;
}

std::string judge_no_change(const CommandScene& scene) {
  if (!scene.settled) return "";
  for (const auto& [name, told] : concerned(scene)) {
    const SeenTopic* source = scene.before.topic(scene.route.from, name);
    const SeenTopic* later = scene.after.topic(scene.route.from, name);
    const bool closed = name == scene.raced && source != nullptr && source->writable &&
                        later != nullptr && later->step > source->step;
    if (closed || (is_fenced(scene, scene.after, name) && !is_fenced(scene, scene.before, name))) {
      return "fenced: a command that was to change nothing has fenced " + name;
    }
    const SeenTopic* was = scene.before.topic(scene.route.into, name);
    const SeenTopic* is = scene.after.topic(scene.route.into, name);
    if (was != nullptr && is != nullptr && is->writable && !was->writable) {
      return "promoted: a command that was to change nothing has promoted " + name;
    }
  }
  return "";
}

std::string judge_switchover(const CommandScene& scene,
                             const client::ClientResult<client::SwitchoverClaims>& claims) {
  const bool done = claims && claims->outcome == client::PromotionOutcome::kDone;
  if (!done && has_no_obstacle(scene)) {
    return "hindered: a switchover of current mirrors has failed: " +
           (claims ? claims->trouble : claims.error().message);
  }
  if (!claims) return is_refusal(claims.error()) ? judge_no_change(scene) : "";
  if (done) return judge_switched(scene, *claims);
  if (const std::string name = known_stop(scene); !name.empty() && !scene.crashed) {
    return "blind: a switchover has begun, although " + name + " had stopped";
  }
  return judge_cancel(scene, claims->cancelled);
}

std::string judge_look(const CommandScene& scene, const client::SwitchoverLook& look) {
  if (!look.obstacles.empty() && has_no_obstacle(scene)) {
    return "hindered: a dry run sees an obstacle that is none: " + look.obstacles.front().reason;
  }
  const std::string name = known_stop(scene);
  if (look.obstacles.empty() && !name.empty() && !scene.crashed &&
      std::ranges::count(look.topics, base::TopicName(name)) > 0) {
    return "blind: a dry run sees no obstacle, although " + name + " has stopped";
  }
  return judge_no_change(scene);
}

std::string judge_cancel(const CommandScene& scene, const client::CancelClaims& claims) {
  for (const base::TopicName& name : claims.topics) {
    if (std::ranges::count(claims.unconfirmed, name) == 0 &&
        is_fenced(scene, scene.at_end, name.value())) {
      return "still fenced: the source takes writes again, it says, but not to " + name.value();
    }
    const SeenTopic* copy = scene.after.topic(scene.route.into, name.value());
    if (copy != nullptr && copy->writable) {
      return "promoted: " + name.value() + " is a mirror again, it says, but takes writes";
    }
  }
  return "";
}

std::string judge_failover(const CommandScene& scene, const client::FailoverClaims& claims) {
  for (const client::FailedOverTopic& told : claims.promoted) {
    if (told.topic.earlier || !scene.settled) continue;
    const std::string& name = told.topic.name.value();
    const SeenTopic* copy = scene.after.topic(scene.route.into, name);
    const SeenTopic* source = scene.before.topic(scene.route.from, name);
    if (copy == nullptr) return "not promoted: " + name + " is gone after its failover";
    if (std::string wrong = offset_beyond_end(scene, told.topic); !wrong.empty()) return wrong;
    if (source == nullptr || !scene.model->follows(*copy, *source)) continue;
    std::string wrong = wrong_count(scene, told, *source);
    if (wrong.empty() && told.offsets_age && source->writable) {
      wrong = wrong_offsets(scene, told.topic, claims.groups_left_out,
                            scene.began - *told.offsets_age - kClaimSlack);
    }
    if (!wrong.empty()) return wrong;
  }
  return "";
}

std::string judge_verdict(const CommandScene& scene, const std::string& topic, bool equal) {
  const SeenTopic* source = scene.before.topic(scene.route.from, topic);
  const SeenTopic* copy = scene.before.topic(scene.route.into, topic);
  const SeenCopy* told = scene.before.copy(scene.route, topic);
  if (source == nullptr || copy == nullptr || told == nullptr) {
    return equal ? "verify: " + topic + " is equal, it says, but one side lacks it" : "";
  }
  // No record of these worlds is old enough for retention.
  const std::string trimmed = scene.model->trimmed_from(*copy, *source);
  if (equal && !trimmed.empty() && told->is_current() && !source->has_open_transaction() &&
      !copy->has_open_transaction()) {
    return "verify: " + topic + " is equal, it says, but the copy lacks " + trimmed;
  }
  if (scene.before.links.at(scene.route).merges) {
    // A source that ends before what was copied is a difference too, whatever its keys have.
    const bool lost = told->state == wire::link_word::kStopped &&
                      told->problem.contains("The source has lost records");
    const bool same = copy->compacted
                          ? source->table() == copy->table()
                          : std::ranges::is_permutation(source->records, copy->records, {},
                                                        &SeenRecord::value, &SeenRecord::value);
    return !equal && !lost && same && source->logs.size() == copy->logs.size()
               ? "verify: the regions of " + topic + " differ, it says, but they are equal"
               : "";
  }
  const std::string wrong = scene.model->conflict(*source, *copy, topic);
  if (equal && !wrong.empty() && !copy->compacted) {
    return "verify: " + topic + " is equal, it says, but " + wrong;
  }
  const bool same = std::ranges::equal(source->records, copy->records, {}, &SeenRecord::value,
                                       &SeenRecord::value);
  return !equal && same && told->is_current() && source->logs.size() == copy->logs.size()
             ? "verify: " + topic + " differs, it says, but both have the same records"
             : "";
}

}  // namespace moldau::sim
