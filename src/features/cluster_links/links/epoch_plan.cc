#include "links/epoch_plan.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "config/term_epochs.h"
#include "links/stops.h"
#include "links/succession.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

using LeaderEpochs = std::vector<base::LeaderEpoch>;

// Of the last copied batches. No checksum covers them, and a damaged one must not use up all
// epochs.
LeaderEpochs copied_epochs_of(const LocalTopic& mirror) {
  LeaderEpochs epochs;
  for (const StoredNote& stored : notes_of(mirror, mirror.link())) {
    const base::LeaderEpoch last = stored.note.epoch_at(base::Offset(INT64_MAX));
    epochs.push_back(last.value() < config::kLinkedEpochMax.value() / 2 ? last
                                                                        : base::kNoLeaderEpoch);
  }
  return epochs;
}

LeaderEpochs raised_to(LeaderEpochs own, const LeaderEpochs& other) {
  for (std::size_t i = 0; i < std::min(own.size(), other.size()); ++i) {
    own[i] = std::max(own[i], std::min(other[i], config::kLinkedEpochMax));
  }
  return own;
}

// A mirror may be far ahead of its source, as a rival that has failed back is. The source must not
// take what consumers read here from now on for a rival's records.
void pass_rivals(LeaderEpochs& epochs, const SourceTopic& source) {
  if (source.state.history.term_epochs.empty()) return;
  for (std::size_t i = 0; i < std::min(epochs.size(), source.leader_epochs.size()); ++i) {
    const base::LeaderEpoch theirs = source.leader_epochs[i];
    if (epochs[i].value() - config::kMirrorEpochsAheadMax <= theirs.value()) continue;
    const base::LeaderEpoch first = config::term_epoch_of(
        {{std::string(config::kTermEpochsKey), source.state.history.term_epochs}});
    if (theirs >= first) epochs[i] = std::max(epochs[i], config::epoch_above_rivals(first));
  }
}

}  // namespace

LeaderEpochs leader_epochs_of(const LocalTopic& topic) {
  LeaderEpochs epochs;
  for (const auto& [index, partition] : topic.topic().partitions) {
    epochs.push_back(partition.leader_epoch);
  }
  return epochs;
}

void begin_epochs(Change& change, const Situation& situation, const LocalTopic& topic,
                  const Offsets& ends) {
  if (topic.link() == kOwnCluster || base::planted(base::PlantedBug::kEpochsNotRaised)) return;
  const std::optional<base::LeaderEpoch> first = config::promoted_epoch_after(
      std::ranges::max(raised_to(leader_epochs_of(topic), copied_epochs_of(topic))),
      situation.cluster_id);
  if (!first) return;
  change.leader_epochs.assign(topic.partitions(), *first);
  change.term_epochs = config::with_term(topic.stored().history.term_epochs, *first, ends);
}

void take_epochs(Change& change, const SourceTopic& source) {
  change.leader_epochs = source.leader_epochs;
  change.term_epochs = source.state.history.term_epochs;
}

void follow_epochs(Plan& plan, const Situation& situation, const LocalTopic& mirror,
                   const SourceTopic& source) {
  const bool follows =
      plan.state == wire::link_word::kMirroring || plan.state == wire::link_word::kDraining;
  if (!follows || is_in_transition(source.state.kind())) return;
  const LeaderEpochs own = leader_epochs_of(mirror);
  LeaderEpochs wanted = raised_to(
      own, source.leader_epochs.empty() ? copied_epochs_of(mirror) : source.leader_epochs);
  pass_rivals(wanted, source);
  const std::string& known = mirror.stored().history.term_epochs;
  // Another broker of the source may have told of a later term already.
  const bool takes_terms =
      source.state.history.term_epochs != known &&
      verdict_on(promotion_history_of(situation, mirror), promotion_history_of(source)).action !=
          Verdict::Action::kStandBy;
  if (wanted == own && !takes_terms) return;
  if (plan.changes.empty()) plan.changes.push_back(mirror.change());
  plan.changes.front().leader_epochs = std::move(wanted);
  plan.changes.front().term_epochs = takes_terms ? source.state.history.term_epochs : known;
}

std::optional<Change> epochs_alone(Change refused) {
  const bool has_more = !refused.settings.empty() || refused.partitions != 0;
  if (refused.leader_epochs.empty() || refused.topic_id.is_zero() || !has_more) return std::nullopt;
  refused.settings.clear();
  refused.partitions = 0;
  return refused;
}

}  // namespace moldau::links
