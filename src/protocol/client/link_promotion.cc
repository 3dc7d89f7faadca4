// Begins a promotion, waits for its topics, and makes claims of what the brokers then tell.
#include "client/link_promotion.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/text.h"
#include "client/link_admin.h"
#include "rt/sleep.h"
#include "wire/link_remarks.h"
#include "wire/link_stops.h"

namespace moldau::client {
namespace {

namespace link_word = wire::link_word;
using wire::LinkCommand;
using ToldLink = wire::DescribeLinksResponse::Link;
using ToldTopic = wire::DescribeLinksResponse::Topic;
using ToldTopics = std::map<base::TopicName, const ToldTopic*>;
// The topics of a command, each with its step after it.
using Steps = std::map<base::TopicName, std::int64_t>;

constexpr base::Duration kPromotionLook = std::chrono::milliseconds(100);
constexpr base::Duration kConfirmationTimeMax = std::chrono::seconds(10);
// The cut of a healthy link is younger.
constexpr base::Duration kNextCutWaitMax = std::chrono::seconds(3);
// Looks for which a halt has to last: the manager's notes are a round old.
constexpr int kLooksUntilBelieved = 15;
constexpr std::size_t kRangesNamedMax = 5;

Steps steps_of(const wire::ManageLinkResponse& response) {
  Steps steps;
  for (std::size_t i = 0; i < response.topics.size(); ++i) {
    steps[response.topics[i]] = i < response.steps.size() ? response.steps[i] : -1;
  }
  return steps;
}

ToldTopics topics_by_name(const ToldLink& link) {
  ToldTopics topics;
  for (const ToldTopic& topic : link.topics) topics[topic.name] = &topic;
  return topics;
}

// Null when the broker does not know the topic, or has not heard of the command yet.
const ToldTopic* told_since(const ToldTopics& topics, const base::TopicName& name,
                            std::int64_t step) {
  const auto found = topics.find(name);
  if (found == topics.end() || found->second->partitions.empty()) return nullptr;
  return found->second->step >= step ? found->second : nullptr;
}

bool was_promoted_by(const ToldTopic& topic, LinkCommand command) {
  return topic.promoted_by == std::to_underlying(command);
}

// A deleted link has no settings.
bool copies_no_groups(const ToldLink& link) {
  return link.groups.empty() && link.state != link_word::kDeleted;
}

std::string trouble_with(const ToldLink& link, const ToldTopic& topic) {
  std::string text = "topic " + topic.name.value() + " is " + topic.state;
  if (topic.lag_records > 0) text += ", " + std::to_string(topic.lag_records) + " records behind";
  const std::string& problem = topic.problem.empty() ? link.problem : topic.problem;
  if (problem.empty() && topic.state == link_word::kMirroring) {
    return text + " again: a topic has grown at the source, or somebody has cancelled.";
  }
  return text + (problem.empty() ? "." : ". " + problem);
}

struct Standing {
  std::string trouble;  // empty: all are promoted
  bool halted = false;  // waiting will not help
};

Standing standing_of(const ToldLink& link, const Steps& steps) {
  const ToldTopics topics = topics_by_name(link);
  Standing standing;
  bool explained = false;
  for (const auto& [name, step] : steps) {
    const ToldTopic* topic = told_since(topics, name, step);
    if (topic == nullptr) {
      const auto other = topics.find(name);
      if (other != topics.end() && !other->second->partitions.empty()) {
        if (standing.trouble.empty()) standing.trouble = "a broker has not heard of the command.";
        continue;
      }
      return {.trouble = "topic " + name.value() + " is no mirror of the link any more.",
              .halted = true};
    }
    if (topic->state == link_word::kPromoted) continue;
    if (topic->state != link_word::kDraining && topic->state != link_word::kPromoting) {
      return {.trouble = trouble_with(link, *topic), .halted = true};
    }
    // The others only wait for the one that has a reason.
    const bool has_reason = !topic->problem.empty() || topic->lag_records > 0;
    if (standing.trouble.empty() || (has_reason && !explained)) {
      standing.trouble = trouble_with(link, *topic);
      explained = has_reason;
    }
  }
  return standing;
}

struct AwaitedLink {
  ToldLink link;
  std::string trouble;
};

rt::Task<ClientResult<AwaitedLink>> await_promotion(Cluster* cluster, const PromotionOrder* order,
                                                    const Steps* steps, rt::StopToken token) {
  const base::Instant deadline = cluster->loop().now() + order->wait;
  for (int halted = 0;;) {
    ToldLink link = CO_TRY(co_await describe_one_link(cluster, order->link, false));
    Standing standing = standing_of(link, *steps);
    halted = standing.halted ? halted + 1 : 0;
    if (standing.trouble.empty() || halted == kLooksUntilBelieved ||
        cluster->loop().now() >= deadline ||
        !co_await rt::sleep_for(cluster->loop(), kPromotionLook, token)) {
      co_return AwaitedLink{.link = std::move(link), .trouble = std::move(standing.trouble)};
    }
  }
}

rt::Task<CancelClaims> await_confirmation(Cluster* cluster, std::string name, Steps steps) {
  CancelClaims claims;
  for (const auto& [topic, step] : steps) claims.topics.push_back(topic);
  // Now, since an interrupted command closes its client while it waits.
  if (!steps.empty() && cluster->cluster_id().empty()) {
    static_cast<void>(co_await cluster->refresh(std::nullopt, cluster->default_deadline()));
  }
  claims.cluster_id = cluster->cluster_id();
  const base::Instant deadline = cluster->loop().now() + kConfirmationTimeMax;
  while (!steps.empty()) {
    const ClientResult<ToldLink> link = co_await describe_one_link(cluster, name, false);
    if (!link) break;
    const ToldTopics topics = topics_by_name(*link);
    std::erase_if(steps, [&](const auto& one) {
      const ToldTopic* topic = told_since(topics, one.first, one.second);
      return topic != nullptr && topic->source_takes_writes;
    });
    if (steps.empty() || cluster->loop().now() >= deadline ||
        !co_await rt::sleep_for(cluster->loop(), kPromotionLook, cluster->token())) {
      break;
    }
  }
  for (const auto& [topic, step] : steps) claims.unconfirmed.push_back(topic);
  co_return claims;
}

// Cancels those of the command's topics that are not promoted, and finds out what came of it.
rt::Task<ClientResult<CancelClaims>> give_up_switchover(Cluster* cluster, std::string name,
                                                        Steps begun) {
  const ToldLink link = CO_TRY(co_await describe_one_link(cluster, name, false));
  const ToldTopics topics = topics_by_name(link);
  std::vector<base::TopicName> own;
  Steps mirrors;
  for (const auto& [topic, step] : begun) {
    const ToldTopic* told = told_since(topics, topic, -1);
    if (told == nullptr || told->state == link_word::kPromoted ||
        told->state == link_word::kStandby || told->state == link_word::kFailingBack) {
      continue;
    }
    own.push_back(topic);
    // The manager, or another operator, has cancelled it already.
    if (told->state == link_word::kMirroring && told->step > step) {
      mirrors[topic] = told->step;
    }
  }
  if (!own.empty()) {
    const auto cancelled = CO_TRY(co_await command_link(
        cluster, link_request(LinkCommand::kCancelSwitchover, name, std::move(own))));
    for (const auto& [topic, step] : steps_of(cancelled)) mirrors[topic] = step;
  }
  co_return co_await await_confirmation(cluster, std::move(name), std::move(mirrors));
}

PromotedTopic promoted_topic(const ToldTopic& topic, const ToldTopic* before) {
  PromotedTopic promoted{.name = topic.name};
  for (const auto& partition : topic.partitions) promoted.ends.push_back(partition.position);
  promoted.earlier = before != nullptr && before->state == link_word::kPromoted;
  return promoted;
}

void add_groups_left(const ToldTopic& topic, std::vector<GroupRemark>& remarks) {
  for (const auto& left : topic.groups_left) {
    remarks.push_back({.group = left.group, .topic = topic.name, .reason = left.reason});
    if (left.group.empty()) remarks.back().group.reset();
  }
  const std::int64_t unnamed = topic.groups_left_count - std::ssize(topic.groups_left);
  if (unnamed <= 0) return;
  remarks.push_back({.topic = topic.name,
                     .reason = base::counted(unnamed, "more group lacks", "more groups lack") +
                               " the source's offsets."});
}

std::vector<TopicRemark> state_left_by(const ToldLink& link, const Steps& steps) {
  std::vector<TopicRemark> remarks;
  for (const ToldTopic& topic : link.topics) {
    for (const auto& left : topic.state_left) {
      if (!steps.contains(topic.name) || steps.contains(left.unless_topic)) continue;
      remarks.push_back({.topic = topic.name, .reason = left.reason});
    }
  }
  return remarks;
}

std::vector<base::TopicName> topics_unread_by(const wire::ManageLinkResponse& response) {
  const std::set<base::TopicName> read(response.read_back.begin(), response.read_back.end());
  std::vector<base::TopicName> unread = response.topics;
  std::erase_if(unread, [&](const base::TopicName& name) { return read.contains(name); });
  return unread;
}

std::vector<TopicRemark> remarks_of(const std::vector<wire::ManageLinkResponse::Remark>& told) {
  std::vector<TopicRemark> remarks;
  remarks.reserve(told.size());
  for (const auto& one : told) remarks.push_back({.topic = one.topic, .reason = one.reason});
  return remarks;
}

// By the link's own notes, for a command that has not looked at the source.
std::vector<TopicRemark> noted_as_left_out(const ToldLink& link, const Steps& steps) {
  std::vector<TopicRemark> remarks;
  for (const ToldTopic& topic : link.topics) {
    const bool written_here = topic.state == link_word::kStandby && topic.problem.empty();
    if (steps.contains(topic.name) || written_here || wire::link_remark::is_leftover(topic.problem))
      continue;
    remarks.push_back({.topic = topic.name,
                       .reason = "It is " + topic.state + "." +
                                 (topic.problem.empty() ? "" : " " + topic.problem)});
  }
  return remarks;
}

using Skipped = wire::DescribeLinksResponse::Skipped;

void add_skipped_ranges(const ToldTopic& topic, const std::vector<Skipped>& skipped,
                        std::vector<TopicRemark>& doubts) {
  if (skipped.empty()) return;
  std::string ranges = base::join_some(skipped, kRangesNamedMax, [](const Skipped& range) {
    return fmt::format("{}offsets {} to {} of partition {}",
                       range.compacted ? "tombstones among " : "", range.from_offset.value(),
                       range.end_offset.value() - 1, range.partition.value());
  });
  if (topic.earlier_skips > 0) {
    ranges += ", and " + base::counted(topic.earlier_skips, "earlier range");
  }
  doubts.push_back(
      {.topic = topic.name,
       .reason = "The link has skipped " + ranges + ". Keep the source's topic if it has them."});
}

void add_damage(const ToldTopic& topic, std::vector<TopicRemark>& doubts) {
  if (topic.damaged_partition.value() < 0) return;
  doubts.push_back({.topic = topic.name,
                    .reason = "Partition " + std::to_string(topic.damaged_partition.value()) +
                              " is the first that has lost records to damage in this cluster. Keep "
                              "the source's topic, which may still have them."});
}

// `before` is the topic as it was before the check `checked`, and may be null.
std::vector<Skipped> unjudged_ranges(const ToldTopic& topic, const ToldTopic* before,
                                     const wire::ManageLinkResponse& checked, bool passed) {
  const bool is_judged = before != nullptr && std::ranges::count(checked.judged, topic.name) > 0;
  std::vector<Skipped> skipped = topic.skipped;
  std::erase_if(skipped, [&](const Skipped& range) {
    return range.passed != passed || (is_judged && std::ranges::count(before->skipped, range) > 0);
  });
  return skipped;
}

void add_doubts(const ToldTopic& topic, const ToldTopic* before,
                const wire::ManageLinkResponse& checked, std::vector<TopicRemark>& doubts) {
  add_skipped_ranges(topic, unjudged_ranges(topic, before, checked, false), doubts);
  // Release 0.8.0 did not store the damage with a promotion.
  add_damage(before != nullptr && topic.damaged_partition.value() < 0 ? *before : topic, doubts);
  const auto doubt = [&](std::string reason) {
    doubts.push_back({.topic = topic.name, .reason = std::move(reason)});
  };
  if (topic.late_records > 0) doubt(topic.problem);
  if (topic.state != link_word::kPromoted || was_promoted_by(topic, LinkCommand::kSwitchover))
    return;
  doubt(was_promoted_by(topic, LinkCommand::kFailover)
            ? "A failover has promoted it, without the records that were not copied yet."
            : "Its promotion has not noted what it checked.");
}

void claim_switched(const ToldTopic& topic, const ToldTopic* before, SwitchoverClaims& claims) {
  claims.promoted.push_back(promoted_topic(topic, before));
  if (!topic.saw_all_groups || !was_promoted_by(topic, LinkCommand::kSwitchover))
    claims.offsets_carried = false;
  if (!was_promoted_by(topic, LinkCommand::kFailover) || claims.promoted.back().earlier) return;
  claims.outcome = PromotionOutcome::kOvertaken;
  claims.trouble = "a failover has promoted topic " + topic.name.value() + " meanwhile.";
}

std::string left_out_text(const TopicRemark& one) {
  if (one.topic.empty()) return one.reason;
  return "Topic " + one.topic.value() + " is left out. " + one.reason;
}

std::string group_text(const GroupRemark& one) {
  return one.group ? "Group " + one.group->value() + " keeps its own offsets of topic " +
                         one.topic.value() + ". " + one.reason
                   : "Topic " + one.topic.value() + ": " + one.reason;
}

void add_revoked(const ToldLink& link, std::vector<std::string>& losses) {
  for (const auto& access : link.access) {
    for (const std::string& conflict : access.revoked) {
      losses.push_back("This cluster allows what the source does not: " + conflict +
                       ". Make the same change here.");
    }
  }
}

// Fills in what a look and the claims of a switchover share, after `topics_left_out`.
template <class Claims>
void add_findings(const wire::ManageLinkResponse& checked, const ToldLink& before,
                  const ToldLink& link, Claims& claims) {
  const Steps steps = steps_of(checked);
  const ToldTopics earlier = topics_by_name(before);
  claims.topics_unread = topics_unread_by(checked);
  claims.topics_deleted = checked.deleted;
  claims.topics_untrimmed = checked.untrimmed;
  claims.doubts = remarks_of(checked.doubts);
  for (const ToldTopic& topic : link.topics) {
    if (!steps.contains(topic.name)) continue;
    add_groups_left(topic, claims.groups_left_out);
    if (std::ranges::count(claims.doubts, topic.name, &TopicRemark::topic) == 0)
      add_doubts(topic, told_since(earlier, topic.name, -1), checked, claims.doubts);
  }
  std::erase_if(claims.groups_left_out,
                [](const GroupRemark& one) { return wire::link_remark::is_harmless(one.reason); });
  for (TopicRemark& one : state_left_by(link, steps)) {
    (wire::link_remark::is_harmless(one.reason) ? claims.notes : claims.state_left_out)
        .push_back(std::move(one));
  }
  std::vector<std::string>& losses = claims.losses;
  for (const TopicRemark& one : claims.topics_left_out) losses.push_back(left_out_text(one));
  for (const TopicRemark& one : claims.doubts) {
    losses.push_back("Topic " + one.topic.value() + " may lack records of the source. " +
                     one.reason);
  }
  add_revoked(link, losses);
  for (const GroupRemark& one : claims.groups_left_out) losses.push_back(group_text(one));
  std::set<std::string_view> said;
  for (const TopicRemark& one : claims.state_left_out) {
    if (said.insert(one.reason).second)
      losses.push_back("Topic " + one.topic.value() + ": " + one.reason);
  }
}

// The source of a stopped topic may have other records at the same offsets, unless it is a gap.
bool ends_are_comparable(const ToldTopic& topic) {
  return topic.state != link_word::kStopped ||
         (!topic.stops.empty() &&
          std::ranges::count(topic.stops, wire::stop_word::kLost,
                             &wire::DescribeLinksResponse::Stop::kind) == 0);
}

// While the source still gives cuts, the next one has the transactions that were just copied.
rt::Task<ClientResult<ToldLink>> describe_at_next_cut(Cluster* cluster,
                                                      const PromotionOrder* order) {
  const auto would_lose = [](const ToldTopic& topic) {
    return topic.beyond_cut && topic.state == link_word::kMirroring;
  };
  for (const base::Instant began = cluster->loop().now();;) {
    const base::Duration waited = cluster->loop().now() - began;
    ToldLink link = CO_TRY(co_await describe_one_link(cluster, order->link, true));
    const base::Duration age = link.cut_age_ms < 0 ? waited : base::Milliseconds64(link.cut_age_ms);
    if (order->latest || age < waited || age >= kNextCutWaitMax ||
        link.state == link_word::kRetrying || std::ranges::none_of(link.topics, would_lose) ||
        !co_await rt::sleep_for(cluster->loop(), kPromotionLook, cluster->token())) {
      co_return link;
    }
  }
}

// The leaders forget what they have heard of the source when they stop fetching, so `before`
// counts.
FailedOverTopic failed_over_topic(const ToldTopic& topic, const ToldTopic* before) {
  FailedOverTopic failed{.topic = promoted_topic(topic, before),
                         .aborted_transactions = topic.aborted_transactions};
  const bool comparable = before != nullptr && ends_are_comparable(*before);
  // What the source of such a topic has just told may be of its own mirror of it.
  if (failed.topic.earlier) before = &topic;
  std::int64_t heard_ms_ago = 0;
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    auto heard = topic.partitions[i];
    if (comparable && i < before->partitions.size() &&
        before->partitions[i].source_end >= heard.source_end) {
      heard = before->partitions[i];
    }
    const base::Offset end = topic.partitions[i].position;
    std::optional<std::int64_t>& lost = failed.lost.emplace_back();
    if (!comparable || heard.source_end < base::Offset(0) || end < base::Offset(0)) continue;
    lost = std::max<std::int64_t>(heard.source_end - end, 0);
    heard_ms_ago = std::max(heard_ms_ago, heard.source_end_age_ms);
  }
  if (comparable) {
    for (const base::Offset end : before->missing_ends) {
      failed.lost.push_back(end < base::Offset(0) ? std::nullopt : std::optional(end.value()));
    }
  }
  if (std::ranges::all_of(failed.lost, [](const auto& lost) { return lost.has_value(); })) {
    failed.source_heard_ago = base::Milliseconds64(heard_ms_ago);
  }
  if (topic.offsets_age_ms >= 0) failed.offsets_age = base::Milliseconds64(topic.offsets_age_ms);
  failed.at_cut = topic.at_cut;
  if (topic.beyond_cut) failed.side_topic = topic.side_topic;
  return failed;
}

void claim_failed_over(const ToldTopic& topic, const ToldTopic* before, FailoverClaims& claims) {
  claims.promoted.push_back(failed_over_topic(topic, before));
  add_groups_left(topic, claims.groups_left_out);
  add_skipped_ranges(topic, topic.skipped, claims.doubts);
  if (before == nullptr) return;
  add_damage(*before, claims.doubts);
  const auto doubt = [&](std::string reason) {
    claims.doubts.push_back({.topic = topic.name, .reason = std::move(reason)});
  };
  if (!before->missing_ends.empty()) {
    doubt("The source has " + base::counted(before->missing_ends.size(), "partition") +
          " that this cluster lacks." + (before->problem.empty() ? "" : " " + before->problem));
  } else if (before->state == link_word::kStopped || before->state == link_word::kRefused) {
    doubt("It was " + before->state + ". " + before->problem);
  }
}

// Any group may have written what is set aside.
void add_cut_remarks(const ToldLink& before, FailoverClaims& claims) {
  const ToldTopics topics = topics_by_name(before);
  const bool undoes =
      std::ranges::any_of(claims.promoted, [](const auto& one) { return !one.side_topic.empty(); });
  for (const FailedOverTopic& failed : claims.promoted) {
    const ToldTopic* topic = told_since(topics, failed.topic.name, -1);
    if (topic == nullptr || failed.topic.earlier) continue;
    for (const std::string& doubt : topic->cut_doubts)
      claims.doubts.push_back({.topic = topic->name, .reason = doubt});
    if (!undoes) continue;
    for (const base::GroupId& group : topic->groups_outside_cut) {
      claims.state_left_out.push_back(
          {.topic = topic->name,
           .reason = "The cut lacks the offsets of the group " + group.value() + " in " +
                     topic->name.value() +
                     ", so they have not gone back. Reset the group if its output was set aside."});
    }
  }
}

// A failover always lacks what was on its way. These are the losses that its lag does not explain.
void add_losses(const ToldLink& before, bool latest, FailoverClaims& claims) {
  const ToldTopics topics = topics_by_name(before);
  for (const TopicRemark& one : claims.topics_left_out) {
    if (topics.at(one.topic)->state == link_word::kRefused)
      claims.losses.push_back(left_out_text(one));
  }
  for (const FailedOverTopic& failed : claims.promoted) {
    const ToldTopic* was = told_since(topics, failed.topic.name, -1);
    // Without a problem the source has only just added the partitions.
    if (was == nullptr || was->missing_ends.empty() || was->problem.empty()) continue;
    claims.losses.push_back("Topic " + was->name.value() + " lacks " +
                            base::counted(was->missing_ends.size(), "partition") +
                            " of the source.");
  }
  add_revoked(before, claims.losses);
  for (const GroupRemark& one : claims.groups_left_out) {
    if (!one.group) claims.losses.push_back(group_text(one));
  }
  const bool has_cut = std::ranges::any_of(claims.promoted, &FailedOverTopic::at_cut);
  for (const FailedOverTopic& failed : claims.promoted) {
    const ToldTopic* was = told_since(topics, failed.topic.name, -1);
    if (latest || was == nullptr || failed.topic.earlier || was->at_cut) continue;
    const bool is_apart = has_cut && (!was->cut_doubts.empty() || !failed.side_topic.empty());
    if (!is_apart && std::ranges::count(was->cut_doubts, wire::link_remark::kNoCutYet) == 0)
      continue;
    claims.losses.push_back("Topic " + was->name.value() +
                            " has not ended at the link's cut, so transactions can be torn.");
  }
}

}  // namespace

std::int64_t FailedOverTopic::lost_records() const {
  std::int64_t sum = 0;
  for (const std::optional<std::int64_t>& records : lost) sum += records.value_or(0);
  return sum;
}

SwitchoverLook switchover_look(const wire::ManageLinkResponse& checked, const ToldLink& link) {
  SwitchoverLook look{.topics = checked.topics,
                      .obstacles = remarks_of(checked.obstacles),
                      .topics_left_out = remarks_of(checked.topics_left_out),
                      .waits = remarks_of(checked.waits),
                      .lag_records = 0};
  add_findings(checked, link, link, look);
  const Steps steps = steps_of(checked);
  for (const ToldTopic& topic : link.topics) {
    if (!steps.contains(topic.name) || topic.state == link_word::kPromoted) continue;
    if (topic.lag_records < 0) look.lag_records.reset();
    if (look.lag_records) *look.lag_records += topic.lag_records;
  }
  return look;
}

rt::Task<ClientResult<SwitchoverLook>> look_at_switchover(Cluster* cluster, PromotionOrder order) {
  const auto checked = CO_TRY(co_await command_link(
      cluster, link_request(LinkCommand::kCheckSwitchover, order.link, order.topics)));
  const ToldLink link = CO_TRY(co_await describe_one_link(cluster, order.link, true));
  co_return switchover_look(checked, link);
}

rt::Task<ClientResult<SwitchoverClaims>> switch_over(Cluster* cluster, PromotionOrder order,
                                                     rt::StopToken interrupted) {
  const ToldLink before = CO_TRY(co_await describe_one_link(cluster, order.link, false));
  auto request = link_request(LinkCommand::kSwitchover, order.link, order.topics);
  request.accepts_loss = order.accepts_loss;
  const auto begun = CO_TRY(co_await command_link(cluster, std::move(request)));
  const Steps steps = steps_of(begun);
  auto awaited = co_await await_promotion(cluster, &order, &steps, interrupted);
  SwitchoverClaims claims;
  if (!awaited || !awaited->trouble.empty()) {
    claims.trouble = awaited ? std::move(awaited->trouble) : awaited.error().message;
    auto cancelled = co_await give_up_switchover(cluster, order.link, steps);
    if (!cancelled) claims.trouble += " It could not be cancelled: " + cancelled.error().message;
    claims.cancelled = std::move(cancelled).value_or(CancelClaims());
    if (!claims.cancelled.topics.empty()) claims.outcome = PromotionOutcome::kCancelled;
    co_return claims;
  }
  claims.outcome = PromotionOutcome::kDone;
  claims.looked = begun.looked;
  claims.copies_no_groups = copies_no_groups(before);
  claims.offsets_carried = !claims.copies_no_groups;
  claims.topics_left_out = remarks_of(begun.topics_left_out);
  if (!begun.looked && order.topics.empty()) {
    claims.topics_left_out = noted_as_left_out(awaited->link, steps);
  }
  const ToldTopics earlier = topics_by_name(before);
  for (const ToldTopic& topic : awaited->link.topics) {
    if (!steps.contains(topic.name)) continue;
    const ToldTopic* was = told_since(earlier, topic.name, -1);
    claim_switched(topic, was, claims);
    // The promotion lists what only the source has, although every group has passed it.
    add_skipped_ranges(topic, unjudged_ranges(topic, was, begun, true), claims.notes);
  }
  const bool has_passed_ranges = !claims.notes.empty();
  add_findings(begun, before, awaited->link, claims);
  claims.nothing_lost = claims.looked && !has_passed_ranges && claims.doubts.empty() &&
                        claims.topics_left_out.empty();
  co_return claims;
}

rt::Task<ClientResult<CancelClaims>> cancel_switchover(Cluster* cluster, PromotionOrder order) {
  const auto cancelled = CO_TRY(co_await command_link(
      cluster, link_request(LinkCommand::kCancelSwitchover, order.link, order.topics)));
  co_return co_await await_confirmation(cluster, order.link, steps_of(cancelled));
}

rt::Task<ClientResult<FailoverClaims>> fail_over(Cluster* cluster, PromotionOrder order) {
  const ToldLink before = CO_TRY(co_await describe_at_next_cut(cluster, &order));
  const base::Instant began = cluster->loop().now();
  wire::ManageLinkRequest request = link_request(LinkCommand::kFailover, order.link, order.topics);
  request.latest = order.latest;
  request.takes_over = order.takes_over;
  const auto begun = CO_TRY(co_await command_link(cluster, std::move(request)));
  const Steps steps = steps_of(begun);
  auto awaited = co_await await_promotion(cluster, &order, &steps, {});
  FailoverClaims claims;
  claims.trouble = awaited ? std::move(awaited->trouble) : awaited.error().message;
  if (!awaited || !claims.trouble.empty()) co_return claims;
  claims.outcome = PromotionOutcome::kDone;
  // Only the promoted topic tells whether it has spared its former writer.
  const bool may_spare = order.takes_over || before.state == link_word::kDeleted;
  claims.state_left_out = state_left_by(may_spare ? awaited->link : before, steps);
  std::ranges::move(remarks_of(begun.repeats), std::back_inserter(claims.state_left_out));
  if (before.cut_age_ms >= 0 && !order.latest)
    claims.cut_age = base::Milliseconds64(before.cut_age_ms);
  const auto took = std::chrono::ceil<base::Milliseconds64>(cluster->loop().now() - began);
  claims.knows_source_topics = !before.source_cluster_id.empty();
  claims.copies_no_groups = copies_no_groups(before);
  if (order.topics.empty()) claims.topics_left_out = noted_as_left_out(before, steps);
  const ToldTopics earlier = topics_by_name(before);
  for (const ToldTopic& topic : awaited->link.topics) {
    if (!steps.contains(topic.name)) continue;
    const ToldTopic* was = told_since(earlier, topic.name, -1);
    claim_failed_over(topic, was, claims);
    // The offsets that transactions have committed are those of the cut.
    std::optional<base::Milliseconds64>& age = claims.promoted.back().offsets_age;
    if (age && before.cut_age_ms >= 0)
      age = std::max(*age, base::Milliseconds64(before.cut_age_ms) + took);
    if (before.cut_age_ms < 0 && topic.at_cut) age.reset();
    // Its cut may be older than the link's.
    if (was != nullptr && !was->at_cut && !was->cut_doubts.empty()) age.reset();
  }
  if (!order.latest) add_cut_remarks(before, claims);
  add_losses(before, order.latest, claims);
  co_return claims;
}

}  // namespace moldau::client
