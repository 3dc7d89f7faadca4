// Holds a topic's residency rule against that of its source.
#include "links/residency_plan.h"

#include <string>
#include <utility>

#include "metadata/derived_topic.h"

namespace moldau::links {
namespace {

// Without a region in common the records' own rule wins. The replicas then lie outside of it, and
// so get no more records.
config::Residency narrowed(const config::Residency& own, const config::Residency& theirs) {
  return own.within(theirs).value_or(theirs);
}

void replace_rule(Change& change, const config::Values& own, const config::Residency& rule) {
  if (rule == config::Residency::of_topic(own)) return;
  set(change, config::kResidencyKey, rule.list());
  if (change.topic_id.is_zero()) return;
  // An operator may have changed it since.
  expect_setting(change, config::kResidencyKey, config::text_at(own, config::kResidencyKey));
}

}  // namespace

void take_rule(Change& change, TopicState& next, const LinkSpec& link, const SourceTopic& source,
               const config::Values& own) {
  const config::Residency theirs = config::Residency::of_topic(source.linked);
  if (!theirs.restricts()) {
    next.source_rules.erase(link.name);
    return;
  }
  const config::Residency before = std::exchange(next.source_rules[link.name], theirs);
  const config::Residency mine = config::Residency::of_topic(own);
  const bool only_the_sources = !link.merges() && mine.covers(before) && before.covers(mine);
  replace_rule(change, own, only_the_sources ? theirs : narrowed(mine, theirs));
}

std::optional<Change> inherit_rule(const LocalTopic& derived, const LocalTopic& origin) {
  Change change = derived.change();
  replace_rule(change, derived.settings(),
               narrowed(config::Residency::of_topic(derived.settings()),
                        config::Residency::of_topic(origin.settings())));
  if (change.settings.empty()) return std::nullopt;
  return change;
}

std::vector<Change> rules_to_inherit(const metadata::Image& image) {
  std::vector<Change> changes;
  for (const LocalTopic& topic : linked_topics(image)) {
    const metadata::Topic* origin = metadata::origin_of(image, topic.settings());
    if (origin == nullptr) continue;
    if (auto change = inherit_rule(topic, {image, *origin})) changes.push_back(std::move(*change));
  }
  return changes;
}

}  // namespace moldau::links
