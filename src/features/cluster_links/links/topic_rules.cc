#include "links/topic_rules.h"

#include <algorithm>
#include <string>

#include "config/lineage_settings.h"
#include "config/link_settings.h"
#include "config/topic_config.h"
#include "link_state/linked_topic.h"
#include "links/link_spec.h"
#include "links/protection_plan.h"
#include "metadata/derived_topic.h"

namespace moldau::links {
namespace {

// Whether the link exists, is not paused, and writes the topic.
bool feeds(const metadata::Image& image, const std::string& name, const config::Values& topic) {
  const std::optional<LinkSpec> link = find_link(image, name);
  const bool mirrors =
      config::is_copying(config::topic_link_of(topic).state) && link_of(topic) == name;
  return link && !link->paused() && (mirrors || has_peer(topic, name));
}

std::string why_not_wider(const metadata::TopicProposal& change, const config::Residency& rule) {
  const config::Values& settings = change.after.settings;
  const metadata::Topic* origin = metadata::origin_of(change.image, settings);
  if (origin != nullptr &&
      !config::Residency::of_topic(LocalTopic(change.image, *origin).settings()).covers(rule)) {
    // The caller may see that name among this topic's settings, but perhaps not its rule.
    return "The topic holds records of topic " + origin->name.value() +
           ", whose moldau.residency is stricter. Change that rule first.";
  }
  const TopicState state = read_state(settings);
  for (const auto& [link, theirs] : state.source_rules) {
    if (theirs.covers(rule) || !feeds(change.image, link, settings)) continue;
    const std::string way =
        state.merge.merged != Merged::kNo
            ? "Run moldau link pause for the links that merge the topic in every region, change "
              "the rule in every region, and then run moldau link resume for them."
            : "Change it at the source first.";
    return "The link " + link + " brings the rule " + theirs.rule_of(change.name) +
           " from its source, and would restore it. " + way;
  }
  return {};
}

std::string copy_outside(const metadata::TopicProposal& change, const config::Residency& rule) {
  for (const config::LinkReader& reader : config::link_readers_of(change.after.settings)) {
    if (rule.allows(reader.region)) continue;
    return "The rule " + rule.rule_of(change.name) + " cannot be set: the link " + reader.link +
           " of cluster " + reader.cluster_id + " has a copy in " +
           config::region_text(reader.region) +
           ". Delete the link and the copy there, and then run here: moldau link forget " +
           reader.cluster_id + " --topic " + std::string(change.name);
  }
  return {};
}

// Empty unless the change takes away some of the protection that the source has.
std::string dropped_protection(const metadata::TopicProposal& change) {
  const config::Protection source = noted_source_protection(change.before.settings);
  const config::Protection before = config::protection_of(change.before.settings);
  const config::Protection after = config::protection_of(change.after.settings);
  for (const std::string& hold : source.holds) {
    if (std::ranges::count(before.holds, hold) > std::ranges::count(after.holds, hold))
      return "the hold " + hold;
  }
  if (after.minimum >= std::min(before.minimum, source.minimum)) return {};
  return std::string(config::kMinRetentionKey) + "=" + std::to_string(source.minimum.count());
}

}  // namespace

std::optional<metadata::TopicError> check_link_keys(const metadata::TopicProposal& change) {
  if (change.author != metadata::TopicProposal::Author::kClient) return std::nullopt;
  const config::Values& before = change.before.settings;
  const config::Values& next = change.after.settings;
  for (const config::Values* values : {&next, &before}) {
    for (const auto& [key, value] : *values) {
      if (!config::is_link_key(key) || config::text_at(next, key) == config::text_at(before, key)) {
        continue;
      }
      return metadata::TopicError{
          .code = wire::ErrorCode::kInvalidConfig,
          .message = key + " is kept by the links of the cluster; change it with moldau link."};
    }
  }
  return std::nullopt;
}

std::optional<metadata::TopicError> check_merge_kind(const metadata::TopicProposal& change) {
  const config::Values& before = change.before.settings;
  if (!config::topic_link_of(before).has_peers) return std::nullopt;
  const bool compacted =
      config::resolve_topic(change.layers, change.after.settings).cleanup_compact;
  if (!config::has_left_merge_kind(before, compacted) ||
      compacted == config::resolve_topic(change.layers, before).cleanup_compact) {
    return std::nullopt;
  }
  return metadata::TopicError{
      .code = wire::ErrorCode::kInvalidConfig,
      .message = "The topic " + std::string(change.name) + " is merged with other regions " +
                 (compacted ? "without compaction. Each region has its records in another "
                              "order, so compaction would keep different values."
                            : "as a table. Without compaction its records would be merged "
                              "again.") +
                 " Create a new topic with that cleanup.policy in each region, merge it, and "
                 "copy the records into it in one region."};
}

std::optional<metadata::TopicError> check_linked_residency(const metadata::TopicProposal& change) {
  const config::Residency before = config::Residency::of_topic(change.before.settings);
  const config::Residency rule = config::Residency::of_topic(change.after.settings);
  if (change.author != metadata::TopicProposal::Author::kClient || rule == before)
    return std::nullopt;
  std::string why = before.covers(rule) ? "" : why_not_wider(change, rule);
  if (why.empty()) why = copy_outside(change, rule);
  if (why.empty()) return std::nullopt;
  return metadata::TopicError{.code = wire::ErrorCode::kPolicyViolation, .message = std::move(why)};
}

std::optional<metadata::TopicError> check_mirrored_protection(
    const metadata::TopicProposal& change) {
  if (change.author != metadata::TopicProposal::Author::kClient) return std::nullopt;
  const config::Values& settings = change.before.settings;
  const std::string dropped = dropped_protection(change);
  if (dropped.empty() || !config::is_copying(config::topic_link_of(settings).state))
    return std::nullopt;
  // A paused link counts, since it goes on later.
  const std::string link(link_of(settings));
  if (!find_link(change.image, link)) return std::nullopt;
  const std::string name(change.name);
  return metadata::TopicError{
      .code = wire::ErrorCode::kPolicyViolation,
      .message = "Topic " + name + " is a mirror, and its source had " + dropped +
                 " when the link " + link +
                 " last looked. Change it at the source first; a running link sees that within a "
                 "minute. If the source is gone, run first: moldau link failover " +
                 link + " --topic " + name};
}

}  // namespace moldau::links
