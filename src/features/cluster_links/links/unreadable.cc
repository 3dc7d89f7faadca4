#include "links/unreadable.h"

#include <limits>
#include <utility>

#include "links/partition_state.h"
#include "wire/link_commands.h"
#include "wire/link_unreadable.h"

namespace moldau::links {
namespace {

// A source chooses the ends of some keys.
constexpr std::size_t kKeyBytesToldMax = 100;

std::vector<std::string> unreadable_keys(const LocalTopic& topic) {
  std::vector<std::string> keys = topic.stored().unreadable;
  for (std::string& key : unreadable_of_partitions(topic.settings()))
    keys.push_back(std::move(key));
  return keys;
}

std::string unreadable_text(const std::vector<std::string>& keys, std::string_view topic,
                            const std::string& where) {
  if (keys.empty()) return {};
  const std::string more =
      keys.size() > 1 ? " and " + std::to_string(keys.size() - 1) + " more" : "";
  return "The topic's setting " + keys.front().substr(0, kKeyBytesToldMax) + more +
         " cannot be read" + where +
         ", so its links take no further step. If a later release has written that, upgrade. To go "
         "on without it, run" +
         where + ": moldau link forget " + std::string(wire::kForgetUnreadable) + " --topic " +
         std::string(topic);
}

Phase phase_with_its_data(Phase phase) {
  if (const auto* rewinding = std::get_if<Rewinding>(&phase); rewinding && !rewinding->end_of(0)) {
    phase = Saving{.boundary = rewinding->boundary, .rejoins = rewinding->rejoins};
  }
  // Any record may be of the tail, so all go to the side topic.
  if (auto* saving = std::get_if<Saving>(&phase); saving && saving->boundary.empty()) {
    saving->boundary = {base::Offset(0)};
  }
  if (auto* fenced = std::get_if<Fenced>(&phase); fenced && fenced->by == Fence()) {
    fenced->by = {.cluster_id = std::string(kUnknownCluster),
                  .attempt = std::numeric_limits<std::int64_t>::max()};
  }
  return phase;
}

}  // namespace

std::string unreadable_problem(const LocalTopic& topic) {
  return unreadable_text(unreadable_keys(topic), topic.name(), "");
}

std::string unreadable_at_source(const TopicState& state, std::string_view name) {
  return unreadable_text(state.unreadable, name, " at the source");
}

std::optional<Plan> stop_if_unreadable(const LocalTopic* local, const SourceTopic& source) {
  std::string problem = local == nullptr ? "" : unreadable_problem(*local);
  if (!problem.empty()) return Plan{.state = wire::link_word::kStopped, .problem = problem};
  problem = unreadable_at_source(source.state, source.name.view());
  if (problem.empty()) return std::nullopt;
  return Plan{.state = wire::link_word::kRefused, .problem = std::move(problem)};
}

std::vector<Change> plan_forgetting_unreadable(const metadata::Image& image,
                                               const LocalTopic& topic) {
  const std::vector<std::string> keys = unreadable_keys(topic);
  if (keys.empty()) return {};
  const TopicState next = topic.next_step(phase_with_its_data(topic.stored().phase));
  std::vector<Change> changes = {topic.change()};
  for (const std::string& key : keys) set(changes.front(), key, std::nullopt);
  topic.write(changes.front(), next);
  // The new step has a new side topic.
  const std::optional<LocalTopic> side = LocalTopic::find(image, side_topic_name(topic));
  if (side && side->stored().tail_of == tail_mark(topic) && config::is_copying(side->state())) {
    changes.push_back(side->step_to(Sealing{}));
  }
  return changes;
}

}  // namespace moldau::links
