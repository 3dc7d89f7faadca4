#include "linker/redirected_consumers.h"

#include <algorithm>
#include <chrono>
#include <memory>

#include "base/number_text.h"
#include "config/lineage_settings.h"
#include "config/residency.h"
#include "config/term_epochs.h"
#include "link_state/topic_state.h"
#include "linker/awaited_positions.h"
#include "links/term_ends.h"

namespace moldau::linker {
namespace {

// A new leader of the source may tell a lower end for a moment.
constexpr base::Duration kPatienceWithWriter = std::chrono::seconds(2);
// The source may lag too, or have a successor of which it has not heard.
constexpr base::Duration kPatienceWithCopy = std::chrono::minutes(5);

// The difference is for a mirror's elections while it cannot reach its source.
static_assert(config::kMirrorEpochsAheadMax < links::kEpochsAboveWriterMax);

const config::Values& link_settings_of(const metadata::Image& image,
                                       const broker::Partition& partition) {
  return image.configs(metadata::ResourceType::kTopic, partition.topic().view());
}

bool has_last_term(config::LinkState state) {
  return state == config::LinkState::kOpen || state == config::LinkState::kFenced;
}

// Nothing for a topic whose offsets no other cluster shares.
std::optional<config::LinkState> shared_state_of(const config::Values& settings) {
  if (!links::has_state(settings)) return std::nullopt;
  const config::LinkState state = config::topic_link_of(settings).state;
  const bool shares =
      state != config::LinkState::kOpen || settings.contains(config::kTermEpochsKey) ||
      !std::ranges::all_of(config::link_readers_of(settings), &config::LinkReader::merges);
  return shares ? std::optional(state) : std::nullopt;
}

base::LeaderEpoch rewound_epoch_of(const config::Values& settings) {
  // A release before 0.9.0 has noted only that there was a truncation.
  const std::int64_t epoch =
      base::parse_integer(config::text_at(settings, config::kRewoundEpochKey))
          .value_or(settings.contains(config::kLineageRewoundKey) ? INT32_MAX : -1);
  return base::LeaderEpoch(
      static_cast<std::int32_t>(std::clamp<std::int64_t>(epoch, -1, INT32_MAX)));
}

bool may_yet_come(broker::ReplicaManager& replicas, broker::Partition& partition,
                  AwaitedPositions::Position position, base::Duration patience) {
  // From a follower the consumer goes back to the leader.
  if (!partition.is_leader()) return false;
  if (partition.attached<AwaitedPositions>() == nullptr) {
    partition.attach(std::make_unique<AwaitedPositions>());
  }
  return partition.attached<AwaitedPositions>()->may_come(position, replicas.loop().now(),
                                                          patience);
}

// Only a consumer that names the leader's epoch would notice a promotion while it waits.
bool waits_for_copy(broker::ReplicaManager& replicas, broker::Partition& partition,
                    const replica::FetchPosition& position) {
  if (position.fetch_offset <= partition.replica()->log_end() ||
      position.current_leader_epoch == base::kNoLeaderEpoch) {
    return false;
  }
  const broker::ImagePtr image = replicas.image();
  const config::Values& settings = link_settings_of(*image, partition);
  const bool chained = settings.contains(config::kLineageChainKey);
  return !has_last_term(config::topic_link_of(settings).state) &&
         may_yet_come(replicas, partition, position.fetch_offset,
                      chained ? kPatienceWithCopy : kPatienceWithWriter);
}

}  // namespace

bool RedirectedConsumers::copies_log(std::string_view client_id) const {
  return config::LinkCaller::of(client_id) ||
         (client_id.starts_with("broker-") && client_id.ends_with("-linker"));
}

std::expected<std::optional<base::Offset>, wire::ErrorCode> RedirectedConsumers::end_of_epoch(
    broker::Partition& partition, base::LeaderEpoch requested) {
  const broker::ImagePtr image = replicas_->image();
  const config::Values& settings = link_settings_of(*image, partition);
  const std::optional<config::LinkState> state = shared_state_of(settings);
  if (requested < base::LeaderEpoch(0) || !state) return std::nullopt;
  const replica::Replica& core = *partition.replica();
  if (config::is_of_later_term(requested, core.leader_epoch())) {
    if (state == config::LinkState::kOpen ||
        !may_yet_come(*replicas_, partition, requested, kPatienceWithCopy)) {
      return std::nullopt;
    }
    return std::unexpected(wire::ErrorCode::kOffsetNotAvailable);
  }
  links::TermFacts facts{.leader_epoch = core.leader_epoch(),
                         .log_end = core.log_end(),
                         .writes = has_last_term(*state)};
  // This log may end too early, so only the end of an earlier term is certain.
  const bool doubted = facts.writes && (!core.is_leader() || core.may_lack_records());
  if (doubted) facts.writes = false;
  if (config::is_copying(*state)) facts.rewound_epoch = rewound_epoch_of(settings);
  for (const config::TermStart& term : config::term_starts_of(settings, partition.id().partition)) {
    facts.terms.push_back({.epoch = term.first_epoch, .start_offset = term.offset});
    if (term.first_epoch <= requested) {
      facts.above_rivals = config::epoch_above_rivals(term.first_epoch);
    }
  }
  const auto end = links::end_by_terms(requested, facts, partition.log()->epochs());
  if (!doubted || end != links::kOpenTermEnd || requested > core.leader_epoch()) return end;
  return std::nullopt;
}

bool RedirectedConsumers::decides(const broker::Partition& partition,
                                  const replica::FetchPosition& position) const {
  const replica::Replica* core = partition.replica();
  const bool plain = core != nullptr && position.fetch_offset <= core->log_end() &&
                     (position.last_fetched_epoch == base::kNoLeaderEpoch ||
                      position.last_fetched_epoch == core->leader_epoch());
  return !plain && shared_state_of(link_settings_of(*replicas_->image(), partition)).has_value();
}

rt::Task<broker::ReadOutcome> RedirectedConsumers::read(broker::Partition* partition,
                                                        broker::ReadTerms* terms) {
  using enum wire::ErrorCode;
  const broker::Partition::Use use(*partition);
  replica::FetchPosition& position = terms->position;
  // This read of no records opens and prepares the log, and checks the role.
  broker::ReadOutcome probe = co_await partition->read({.position = position});
  if (probe.error != kNone && probe.error != kOffsetOutOfRange &&
      probe.error != kOffsetNotAvailable) {
    co_return probe;
  }
  if (!partition->live()) co_return broker::ReadOutcome{.error = kNotLeaderOrFollower};
  const auto told = end_of_epoch(*partition, position.last_fetched_epoch);
  if (!told) co_return broker::ReadOutcome{.error = told.error()};
  const std::optional<base::Offset> end = *told;
  if (end && *end < position.fetch_offset) {
    probe.error = kNone;
    probe.decision.diverging = {.epoch = position.last_fetched_epoch, .end_offset = *end};
    co_return probe;
  }
  if (!end && probe.decision.diverging) co_return probe;
  if (waits_for_copy(*replicas_, *partition, position)) {
    co_return broker::ReadOutcome{.error = kOffsetNotAvailable};
  }
  if (end) position.last_fetched_epoch = base::kNoLeaderEpoch;
  co_return co_await partition->read(*terms);
}

}  // namespace moldau::linker
