#include "metadata/fork_notes.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "base/number_text.h"
#include "base/text.h"
#include "config/link_history.h"
#include "config/link_settings.h"
#include "metadata/set_aside.h"

namespace moldau::metadata {
namespace {

constexpr auto kForkNoteResource = static_cast<ResourceType>(kForkNoteResourceType);
constexpr std::string_view kForkNoteKey = "of";

wire::ConfigRecord fork_note_record(const base::TopicId& fork, std::optional<std::string> value) {
  return {.resource_type = kForkNoteResourceType,
          .resource_name = fork.to_string(),
          .name = std::string(kForkNoteKey),
          .value = std::move(value)};
}

}  // namespace

std::vector<ForkNote> fork_notes(const Image& image) {
  std::vector<ForkNote> notes;
  const auto& configs = image.configs();
  for (auto at = configs.lower_bound(ConfigResource{.type = kForkNoteResource});
       at != configs.end() && (*at).key.type == kForkNoteResource; ++at) {
    const std::optional<base::Uuid> id = base::Uuid::parse((*at).key.name);
    const auto fields = config::fields_of(config::text_at(*(*at).value, kForkNoteKey), ';');
    if (!id || fields.size() < 3) continue;
    const auto sources = config::fields_of(fields[2], ',');
    notes.push_back({.id = base::TopicId(*id),
                     .time = base::Timestamp(base::parse_integer(fields[0]).value_or(0)),
                     .name = std::string(fields[1]),
                     .sources = std::vector<std::string>(sources.begin(), sources.end())});
  }
  return notes;
}

base::LeaderEpoch inherited_below(const ConfigValues& settings) {
  // A restore gives each tiered topic a moldau.fork.epoch.
  std::string_view text = config::text_at(settings, config::kRestoredProducersKey);
  if (text.empty()) text = config::text_at(settings, "moldau.fork.epoch");
  return base::LeaderEpoch(static_cast<std::int32_t>(
      std::clamp<std::int64_t>(base::parse_integer(text).value_or(0), 0, INT32_MAX)));
}

std::vector<wire::ConfigRecord> note_new_fork(const Image& image, const Topic& source,
                                              ForkNote fork) {
  std::vector<ForkNote> notes = fork_notes(image);
  const std::string_view name = source.name.view();
  fork.sources = {std::string(name)};
  if (const std::string_view origin = set_aside_from(image, name); !origin.empty()) {
    fork.sources.emplace_back(origin);
  }
  if (const auto own = std::ranges::find(notes, source.id, &ForkNote::id); own != notes.end()) {
    fork.sources.insert(fork.sources.end(), own->sources.begin(), own->sources.end());
  } else if (inherited_below(image.configs(ResourceType::kTopic, name)) > base::LeaderEpoch(0)) {
    fork.sources.emplace_back(kUnknownSource);
  }
  if (fork.sources.size() > kForkSourcesMax) {
    fork.sources.resize(kForkSourcesMax);
    fork.sources.back() = kUnknownSource;
  }
  std::vector records{fork_note_record(
      fork.id,
      std::to_string(fork.time.value()) + ";" + fork.name + ";" + base::join(fork.sources, ","))};
  std::erase_if(notes, [&](const ForkNote& note) { return image.topic(note.id) != nullptr; });
  std::ranges::sort(notes, std::greater(), &ForkNote::time);
  for (std::size_t i = kDeletedForkNotesMax; i < notes.size(); ++i) {
    records.push_back(fork_note_record(notes[i].id, std::nullopt));
  }
  return records;
}

}  // namespace moldau::metadata
