#include "metadata/set_aside.h"

#include "config/link_history.h"
#include "config/link_settings.h"
#include "metadata/derived_topic.h"

namespace moldau::metadata {

bool may_be_set_aside(std::string_view topic) {
  return topic.ends_with(".conflicts") || named_origin(topic) != topic;
}

std::string_view unrehearsed(std::string_view name) {
  return name.substr(name.starts_with(kRehearsalPrefix) ? kRehearsalPrefix.size() : 0);
}

std::string_view named_origin(std::string_view topic) {
  topic = unrehearsed(topic);
  // The mirror of a topic that is set aside can diverge too.
  for (;;) {
    const std::string_view stem = topic.substr(0, topic.find_last_not_of("-0123456789") + 1);
    const bool is_aside =
        stem.ends_with(".diverged") || stem.ends_with(".rescued") || stem.ends_with(".behind-cut");
    if (stem == topic || !is_aside) return topic;
    topic = stem.substr(0, stem.rfind('.'));
  }
}

std::string_view set_aside_from(const Image& image, std::string_view topic) {
  if (!may_be_set_aside(topic)) return {};
  const config::Values& settings = image.configs(ResourceType::kTopic, topic);
  const std::string_view tail_of = config::text_at(settings, config::kLinkTailOfKey);
  // A mirror, a merged or restored topic and a fork have only their name to tell the origin. Any
  // other topic with such a name is a client's, but a rehearsal's applications create their own.
  const bool is_copy =
      topic.starts_with(kRehearsalPrefix) || settings.contains(config::kLinkNameKey) ||
      settings.contains(config::kRestoredTermsKey) || settings.contains(config::kForkedIdsKey) ||
      settings.contains(config::kLinkMergedKey) || settings.contains("moldau.fork.epoch");
  std::string_view origin = topic;
  if (!tail_of.empty()) origin = tail_of.substr(0, tail_of.find(';'));
  if (is_copy || !tail_of.empty()) origin = named_origin(origin);
  const std::string_view table =
      config::text_at(image.configs(ResourceType::kTopic, origin), config::kLinkConflictsOfKey);
  if (!table.empty()) return table;
  return origin == topic ? std::string_view() : origin;
}

AclDecision decide_access(const AclSet& acls, const AclPolicy& policy, AclQuestion question,
                          std::string_view origin) {
  const auto denies = [](const AclDecision& one) { return one.entry != nullptr && !one.allowed; };
  const AclDecision own = acls.decide(policy, question);
  if (origin.empty() || denies(own)) return own;
  // A rehearsal also forks mirrors that are set aside, and those may have denials of their own.
  question.name = unrehearsed(question.name);
  if (const AclDecision forked = acls.decide(policy, question); denies(forked)) return forked;
  // A prefix such as "TOPIC." is meant for other topics, and gives no right to the origin's
  // records.
  const auto names = [&](std::string_view word) { return own.target->name.contains(word); };
  const bool is_named =
      own.target != nullptr && (names(".diverged") || names(".rescued") || names(".behind-cut") ||
                                names(".conflicts") || names(kRehearsalPrefix));
  question.name = origin;
  const AclDecision inherited = acls.decide(policy, question);
  const bool is_open = inherited.allowed && inherited.ground == AclDecision::Ground::kNoAcls;
  return is_open || (is_named && !denies(inherited)) ? own : inherited;
}

AclDecision decide_access(const Image& image, const AclPolicy& policy,
                          const AclQuestion& question) {
  std::string_view origin;
  if (question.type == AclResource::kTopic) {
    origin = set_aside_from(image, question.name);
  } else if (question.type != AclResource::kUser && question.name.starts_with(kRehearsalPrefix)) {
    // An application rehearses with the rights that it has to its groups and transactional ids.
    origin = unrehearsed(question.name);
  }
  return decide_access(image.acl_set(), policy, question, origin);
}

}  // namespace moldau::metadata
