#include "links/survey.h"

#include <chrono>
#include <set>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/sip_hash.h"
#include "links/settings_plan.h"
#include "wire/writer.h"

namespace moldau::links {
namespace {

// The source may refuse for a reason that no stamp shows, such as a full controller.
constexpr base::Duration kRefusalKept = std::chrono::seconds(30);
// A table's ends may have come down at its peer.
constexpr base::Duration kAnswerKept = std::chrono::minutes(10);

std::uint64_t survey_hash(base::Bytes bytes) { return base::sip_hash({}, bytes).low; }

std::int64_t digest_of(const wire::VisitSourceResponse& message) {
  wire::Writer out;
  encode(message, 0, out);
  const base::SharedBytes bytes = out.finish().value_or(base::ByteChain()).flatten();
  return static_cast<std::int64_t>(survey_hash(bytes.span()) | 1U);
}

std::size_t survey_part_of(const base::TopicName& name, std::size_t parts) {
  return survey_hash(std::as_bytes(std::span(name.view()))) % parts;
}

// The source may be of a later release, which mirrors more.
void take_mirrored_settings(const std::vector<wire::VisitSourceResponse::Setting>& told,
                            config::Values& values) {
  for (const auto& setting : told) {
    if (is_mirrored_setting(setting.name, setting.value, false)) {
      values[setting.name] = setting.value;
    }
  }
}

}  // namespace

std::int64_t stamp_of(VisitResponse answer, std::string_view terms) {
  answer.ends.clear();
  answer.stamp = 0;
  wire::VisitSourceResponse message;
  message.topics.push_back(std::move(answer));
  message.surveyed_cluster_id = terms;
  return digest_of(message);
}

std::vector<wire::VisitSourceResponse::Part> changed_parts(
    std::vector<Surveyed> topics, const std::vector<std::int64_t>& digests) {
  ASSERT(!digests.empty());
  std::vector<std::vector<Surveyed>> split(digests.size());
  for (Surveyed& topic : topics) {
    split[survey_part_of(topic.name, split.size())].push_back(std::move(topic));
  }
  std::vector<wire::VisitSourceResponse::Part> changed;
  for (std::size_t i = 0; i < split.size(); ++i) {
    wire::VisitSourceResponse message;
    auto& part = message.parts.emplace_back();
    part.index = static_cast<std::int32_t>(i);
    part.topics = std::move(split[i]);
    part.digest = digest_of(message);
    if (part.digest != digests[i]) changed.push_back(std::move(part));
  }
  return changed;
}

void Survey::take(wire::VisitSourceResponse response) {
  defaults_.clear();
  take_mirrored_settings(response.defaults, defaults_);
  std::set<std::size_t> changed;
  for (const auto& part : response.parts) {
    const auto index = static_cast<std::size_t>(part.index);
    if (index >= kParts) continue;
    digests_[index] = part.digest;
    changed.insert(index);
  }
  if (changed.empty()) return;
  std::erase_if(topics_, [&](const auto& known) {
    return changed.contains(survey_part_of(known.first, kParts));
  });
  for (auto& part : response.parts) {
    for (Surveyed& topic : part.topics) {
      base::TopicName name = topic.name;
      topics_.insert_or_assign(std::move(name), std::move(topic));
    }
  }
}

config::Values Survey::settings_of(const Surveyed& topic) const {
  config::Values values = defaults_;
  take_mirrored_settings(topic.settings, values);
  return values;
}

std::set<std::string, std::less<>> Survey::defaulted_of(const Surveyed& topic) const {
  std::set<std::string, std::less<>> keys;
  for (const auto& [key, value] : defaults_) keys.insert(key);
  for (const auto& setting : topic.settings) keys.erase(setting.name);
  return keys;
}

std::optional<VisitResponse> VisitMemory::recall(const Question& question,
                                                 base::Instant now) const {
  const auto at = kept_.find(question.asked.name);
  if (at == kept_.end() || now >= at->second.until || at->second.question != question) {
    return std::nullopt;
  }
  return at->second.answer;
}

void VisitMemory::keep(Question question, VisitResponse answer, base::Instant now) {
  kept_.erase(question.asked.name);
  const bool refused = answer.error_code != wire::ErrorCode::kNone;
  // A visit that has changed the topic may have more to do the next time.
  const bool settled =
      refused ? !wire::is_retriable(answer.error_code)
              : answer.stamp == question.stamp && (!question.table || !answer.ends.empty());
  if (!settled || question.asked.fence > 0) return;
  answer.ends.clear();
  // The link says only once that it begins.
  if (!refused) question.asked.unknown_tags.clear();
  base::TopicName name = question.asked.name;
  kept_.emplace(std::move(name), Kept{.question = std::move(question),
                                      .answer = std::move(answer),
                                      .until = now + (refused ? kRefusalKept : kAnswerKept)});
}

void VisitMemory::keep_only(const Survey& survey) {
  std::erase_if(kept_, [&](const auto& one) { return !survey.topics().contains(one.first); });
}

}  // namespace moldau::links
