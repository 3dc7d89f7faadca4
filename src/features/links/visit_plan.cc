// A source's side of a link: it notes who copies a topic, and fences the topic for a switchover.
#include <algorithm>
#include <limits>
#include <utility>

#include "config/lineage_settings.h"
#include "links/lineage.h"
#include "links/plan.h"
#include "links/stops.h"

namespace moldau::links {
namespace {

using VisitPlanned = std::expected<std::optional<Change>, std::string>;

VisitPlanned note_reader(const LocalTopic& topic, bool compacted, const Visitor& visitor) {
  const config::LinkReader& reader = visitor.reader;
  if (!topic.settings().contains(reader.key()) &&
      config::link_readers_of(topic.settings()).size() >= kReadersMax) {
    return std::unexpected(std::to_string(kReadersMax) +
                           " clusters copy the topic, and no more may. At the source, moldau link "
                           "forget removes those that are gone.");
  }
  if (!reader.merges) {
    Change change = topic.change();
    set(change, reader.key(), reader.value());
    return change;
  }
  if (topic.state() != config::LinkState::kOpen) {
    return std::unexpected(
        "The topic is a mirror at the source, or fenced. Merge with its writer.");
  }
  // A table that is merged refuses transactions and keeps its tombstones: Read is not enough.
  if (compacted && !topic.merged() && !visitor.may_alter) {
    return std::unexpected(
        "The source does not merge this table yet, and the link's principal lacks AlterConfigs on "
        "it there. Create the link in the other direction too.");
  }
  Change change = topic.step_to(config::LinkState::kOpen);
  set(change, reader.key(), reader.value());
  if (compacted && !topic.merged()) set(change, config::kLinkMergedKey, config::kMergedAsTable);
  set(change, config::kLinkSettledKey, std::nullopt);
  return change;
}

Change lift_fence(const LocalTopic& topic) {
  Change change = topic.step_to(config::LinkState::kOpen);
  set(change, config::kLinkFenceKey, std::nullopt);
  return change;
}

// Attempts are numbered, so a request that comes late cannot lift the fence of a later one.
VisitPlanned move_fence(const LocalTopic& topic, const Visitor& visitor,
                        const wire::VisitSourceRequest::Topic& asked) {
  const Fence now = Fence::of(topic.settings());
  const bool fenced = topic.state() == config::LinkState::kFenced;
  const bool own =
      fenced && now.cluster_id == visitor.reader.cluster_id && now.copy_id == asked.copy_id;
  if (asked.fence < 0) {
    if (!own || !visitor.may_alter || asked.fence > -now.attempt) return std::nullopt;
    return lift_fence(topic);
  }
  if (own && now.attempt >= asked.fence) return std::nullopt;
  std::string refusal =
      fence_refusal(topic.settings(), visitor.reader.cluster_id, asked.copy_id, visitor.may_alter);
  if (!refusal.empty()) return std::unexpected(std::move(refusal));
  Change change = topic.step_to(config::LinkState::kFenced);
  set(change, config::kLinkFenceKey,
      Fence{visitor.reader.cluster_id, asked.copy_id, asked.fence}.value());
  return change;
}

// A writer that was replaced stops taking writes, although it may have no link to learn that by.
// That takes the right which the fence of a switchover takes.
std::optional<Change> fence_if_replaced(const LocalTopic& topic, const Visitor& visitor,
                                        const wire::VisitSourceRequest::Topic& asked) {
  if (!visitor.may_alter || topic.state() != config::LinkState::kOpen || topic.merged()) {
    return std::nullopt;
  }
  const std::optional<Lineage> theirs = Lineage::parse(asked.lineage);
  if (!theirs || verdict_on(Lineage::of(topic.id(), topic.settings(), ""), *theirs).action !=
                     Verdict::Action::kFailBack) {
    return std::nullopt;
  }
  Change change = topic.step_to(config::LinkState::kFenced);
  // No late request of an earlier switchover may lift it.
  const Fence fence{visitor.reader.cluster_id, asked.copy_id,
                    std::numeric_limits<std::int64_t>::max()};
  set(change, config::kLinkFenceKey, fence.value());
  return change;
}

}  // namespace

std::string fence_refusal(const config::Values& settings, const std::string& cluster_id,
                          const base::TopicId& copy_id, bool may_alter) {
  if (!may_alter) {
    return "The source cannot be fenced: the link's principal lacks AlterConfigs on the topic "
           "there.";
  }
  const Fence now = Fence::of(settings);
  const config::LinkState state = config::topic_link_of(settings).state;
  const bool fenced = state == config::LinkState::kFenced;
  if (fenced && (now.cluster_id != cluster_id || now.copy_id != copy_id)) {
    return "The source is fenced for another mirror, of cluster " + now.cluster_id +
           ". If that is gone, run there: moldau link forget " + now.cluster_id;
  }
  if ((!fenced && state != config::LinkState::kOpen) || !peers_of(settings).empty()) {
    return "The source cannot be fenced, because a link writes the topic there. Use moldau link "
           "failover.";
  }
  return {};
}

VisitPlanned plan_visit(const LocalTopic& topic, bool compacted, const Visitor& visitor,
                        const wire::VisitSourceRequest::Topic& asked) {
  const config::LinkReader& reader = visitor.reader;
  if (!asked.copies) return fence_if_replaced(topic, visitor, asked);
  if (topic.get(reader.key()) != reader.value() ||
      (reader.merges && compacted && !topic.merged())) {
    return note_reader(topic, compacted, visitor);
  }
  if (asked.fence == 0) return std::nullopt;
  return move_fence(topic, visitor, asked);
}

bool tells_ends(const LocalTopic& topic, bool compacted, bool merges) {
  return merges ? compacted && topic.merged() : topic.state() == config::LinkState::kFenced;
}

void answer_visit(const LocalTopic& topic, const Reports& reports,
                  wire::VisitSourceResponse::Topic& answer) {
  for (const auto& [key, value] : topic.settings()) {
    if (is_continuity_key(key)) continue;
    if (!config::is_link_key(key) && key != config::kResidencyKey && key != kForkEpochKey) continue;
    auto& setting = answer.settings.emplace_back();
    setting.name = key;
    setting.value = value;
  }
  if (std::string began = beginnings_of(topic); !began.empty()) {
    answer.settings.push_back({.name = std::string(kBeganKey), .value = std::move(began)});
  }
  const bool fenced = topic.state() == config::LinkState::kFenced;
  for (const PartitionReport* report : reports.all_of(topic)) {
    if (fenced && (report->high_watermark != report->end || report->open_transactions > 0)) {
      answer.ends.clear();
      return;
    }
    answer.ends.push_back(report->end);
  }
}

std::optional<Change> plan_forgetting(const LocalTopic& topic, std::string_view cluster_id) {
  const bool fenced = topic.state() == config::LinkState::kFenced &&
                      Fence::of(topic.settings()).cluster_id == cluster_id;
  Change change = fenced ? lift_fence(topic) : topic.change();
  for (const config::LinkReader& reader : config::link_readers_of(topic.settings())) {
    if (reader.cluster_id == cluster_id) set(change, reader.key(), std::nullopt);
  }
  for (const Peer& peer : peers_of(topic.settings())) {
    if (peer.cluster_id == cluster_id) set(change, peer.key(), std::nullopt);
  }
  if (change.settings.empty()) return std::nullopt;
  return change;
}

}  // namespace moldau::links
