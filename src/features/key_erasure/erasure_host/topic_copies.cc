#include "erasure_host/topic_copies.h"

#include <algorithm>
#include <map>
#include <utility>

#include "config/link_history.h"
#include "config/link_settings.h"
#include "config/share_settings.h"
#include "link_state/promotion_history.h"
#include "link_state/topic_state.h"
#include "metadata/deletion_debts.h"
#include "metadata/fork_notes.h"
#include "metadata/set_aside.h"

namespace moldau::broker {
namespace {

// The name of a topic that is set aside has at least so much of its origin's.
constexpr std::size_t kOriginStemMin = 200;

// What the metadata says of the past of a topic, or of a deleted fork.
struct Descent {
  base::TopicId id;
  std::string name;
  std::vector<std::string> sources = {};
  std::string ids = {};  // a text with those of the topics that it was forked or restored from
};

std::map<base::TopicId, Descent> descents_in(const metadata::Image& image) {
  std::map<base::TopicId, Descent> all;
  for (metadata::ForkNote& note : metadata::fork_notes(image)) {
    all[note.id] = {
        .id = note.id, .name = std::move(note.name), .sources = std::move(note.sources)};
  }
  for (const auto& [name, id] : image.topic_names()) {
    const config::Values& settings = image.configs(metadata::ResourceType::kTopic, name);
    const std::string_view origin = metadata::set_aside_from(image, name);
    std::string ids(config::text_at(settings, config::kForkedIdsKey));
    ids += config::text_at(settings, config::kRestoredTermsKey);
    if (origin.empty() && ids.empty()) continue;
    Descent& descent = all[id];
    descent.id = id;
    descent.name = image.topic(id)->name.value();
    descent.ids = std::move(ids);
    if (!origin.empty()) descent.sources.emplace_back(origin);
  }
  return all;
}

// The topic's id, and those that it had before restores and promotions.
std::vector<std::string> ids_of_lives(const metadata::Image& image, const metadata::Topic& topic) {
  const links::TopicState state =
      links::read_state(image.configs(metadata::ResourceType::kTopic, topic.name.view()));
  std::vector ids{topic.id.to_string()};
  const auto history = links::PromotionHistory::of(topic.id, state, "");
  for (const links::Term& term : history.terms()) {
    if (!term.topic_id().is_zero()) ids.push_back(term.topic_id().to_string());
  }
  return ids;
}

}  // namespace

TopicCopies::TopicCopies(const metadata::Image& image, const metadata::Topic& topic,
                         std::string letter_prefix)
    : image_(&image), letter_prefix_(std::move(letter_prefix)), names_{topic.name.value()} {
  std::map<base::TopicId, Descent> strangers = descents_in(image);
  strangers.erase(topic.id);
  const std::vector<std::string> lives = ids_of_lives(image, topic);
  const auto adopt = [&](const auto& entry) {
    const Descent& one = entry.second;
    if (std::ranges::none_of(one.sources, [&](const auto& name) { return has_name(name); }) &&
        std::ranges::none_of(lives, [&](const auto& id) { return one.ids.contains(id); })) {
      return false;
    }
    const bool lives_on = image.topic(one.id) != nullptr;
    if (lives_on) copies_.emplace(one.name);
    if (!lives_on) deleted_forks_.insert(one.id);
    // Another topic may have the name of a deleted fork by now.
    if (lives_on || image.topic(one.name) == nullptr) names_.insert(one.name);
    return true;
  };
  while (std::erase_if(strangers, adopt) > 0) {
  }
  for (const auto& [name, id] : image.topic_names()) {
    if (names_.contains(name)) continue;
    const config::Values& settings = image.configs(metadata::ResourceType::kTopic, name);
    const auto known = strangers.find(id);
    const bool is_traced = known != strangers.end() && !known->second.sources.empty() &&
                           std::ranges::count(known->second.sources, metadata::kUnknownSource) == 0;
    Suspect suspect{
        .name = image.topic(id)->name,
        .takes_letters = config::takes_dead_letters(settings),
        .fork_epoch = is_traced ? base::LeaderEpoch(0) : metadata::inherited_below(settings)};
    if (suspect.takes_letters || suspect.fork_epoch > base::LeaderEpoch(0)) {
      suspects_.push_back(std::move(suspect));
    }
  }
}

bool TopicCopies::has_name(std::string_view name) const {
  const auto at = names_.lower_bound(name);
  return at != names_.end() &&
         (*at == name || (name.size() >= kOriginStemMin && at->starts_with(name)));
}

// Of a deleted topic's name.
bool TopicCopies::was_copy(std::string_view name) const {
  constexpr std::string_view kConflicts = ".conflicts";
  const std::string_view origin = metadata::named_origin(name);
  return has_name(name) || has_name(origin) || name.starts_with(letter_prefix_) ||
         (origin.ends_with(kConflicts) &&
          has_name(origin.substr(0, origin.size() - kConflicts.size())));
}

std::vector<base::TopicName> TopicCopies::names() const {
  std::vector<base::TopicName> names;
  for (const std::string& name : names_) names.emplace_back(name);
  return names;
}

std::vector<base::TopicId> TopicCopies::deleted() const {
  std::vector<base::TopicId> ids;
  for (const metadata::DeletedTopicNote& note : metadata::deleted_topic_notes(*image_)) {
    if (image_->topic(note.id) != nullptr) continue;
    if (deleted_forks_.contains(note.id) || was_copy(note.name)) ids.push_back(note.id);
  }
  return ids;
}

storage::FileKin TopicCopies::kin_of(const base::TopicName& name) const {
  using enum storage::FileKin;
  if (image_->topic(name.view()) == nullptr) return was_copy(name.view()) ? kErased : kStranger;
  const auto has_letters = [&](const Suspect& one) {
    return one.takes_letters && one.name == name;
  };
  // The files of a deleted topic have the name of its successor.
  const auto had_records = [&](const base::TopicId& id) {
    return deleted_forks_.contains(id) || was_copy(name.view());
  };
  const bool is_copy =
      copies_.contains(name) || std::ranges::any_of(suspects_, has_letters) ||
      std::ranges::any_of(metadata::deleted_topics_named(*image_, name.view()), had_records);
  return is_copy ? kCopy : kStranger;
}

}  // namespace moldau::broker
