// From the topics' states and their leaders' reports.
#include "links/producer_view.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "links/restored_term.h"
#include "links/stored_cut.h"
#include "logstate/producer_state.h"
#include "wire/committers.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

// A restored topic had no earlier term here, so whatever this cluster's producers did counts as
// later.
constexpr base::Timestamp kTimeOfRestore(1);

// When a link's promotion, or a restore, began the term that this cluster writes, by its clock.
std::optional<base::Timestamp> time_of_promotion(const LocalTopic& topic) {
  const TopicState& state = topic.stored();
  const bool written = state.in<Open>() != nullptr || state.in<Fenced>() != nullptr;
  if (written && state.history.term.empty() && has_restored_producers(topic)) return kTimeOfRestore;
  if (!written || !state.history.promotion || state.history.promotion->term != state.history.parent)
    return std::nullopt;
  return state.history.promotion->own_time.value_or(
      PromotionHistory::of(topic.id(), state, "").last().began);
}

bool has_had_other_writer(const LocalTopic& topic) {
  return !tail_of(topic.settings()) &&
         (topic.state() != config::LinkState::kOpen || time_of_promotion(topic));
}

bool was_switched_over(const LocalTopic& topic) {
  const TopicState& state = topic.stored();
  return state.history.promotion && state.history.promotion->term == state.history.parent &&
         state.history.promotion->command == std::to_underlying(wire::LinkCommand::kSwitchover);
}

// A switchover that is under way counts before the last promotion.
void choose_link(txn::Past& past, const std::vector<LocalTopic>& topics) {
  for (const LocalTopic& topic : topics) {
    past.draining = topic.state() == config::LinkState::kDraining;
    const bool last = past.promoted && time_of_promotion(topic) == past.promoted;
    if (past.draining || (last && was_switched_over(topic))) past.link = topic.link();
    if (past.draining) return;
  }
}

void add_inherited(txn::Past& past, const PartitionReport& report) {
  if (report.producer_epoch < past.epoch) return;
  if (report.producer_epoch > past.epoch) past.committed = past.aborted = past.unknown = false;
  past.epoch = report.producer_epoch;
  const logstate::TxnEnding ending{report.producer_ending};
  if (ending == logstate::TxnEnding::kCommitted) {
    past.committed = true;
  } else if (ending == logstate::TxnEnding::kAborted) {
    past.aborted = true;
  } else {
    past.unknown = true;
  }
}

}  // namespace

WriterState::WriterState(const LocalTopic& topic)
    : state_(topic.state()),
      mirror_since_(topic.stored().mirror.since),
      promoted_(time_of_promotion(topic)) {
  const auto* fenced = topic.stored().in<Fenced>();
  replaced_ = fenced != nullptr && fenced->by.attempt == std::numeric_limits<std::int64_t>::max();
}

bool WriterState::is_moving(base::Timestamp now) const {
  if (state_ != config::LinkState::kMirror) return state_ != config::LinkState::kOpen;
  return mirror_since_ && now - kRedirectMsMax < *mirror_since_;
}

bool WriterState::has_overtaken(base::Timestamp transaction_began, base::Timestamp now) const {
  if (replaced_ || (state_ != config::LinkState::kOpen && state_ != config::LinkState::kFenced))
    return true;
  // A term whose time lies ahead, by some cluster's wrong clock, must not abort all transactions.
  return promoted_ && transaction_began < *promoted_ && *promoted_ <= now;
}

bool may_inherit_producers(const metadata::Image& image) {
  return std::ranges::any_of(linked_topics(image), has_had_other_writer);
}

std::optional<txn::Past> past_in(const metadata::Image& image, const Reports& reports) {
  txn::Past past;
  std::optional<base::Timestamp> any_promoted;
  const std::vector<LocalTopic> topics = linked_topics(image);
  std::vector<LocalTopic> written;
  for (const LocalTopic& topic : topics) {
    if (!has_had_other_writer(topic)) continue;
    const bool open = topic.state() == config::LinkState::kOpen;
    const auto promoted = open ? time_of_promotion(topic) : std::nullopt;
    past.mirrors = past.mirrors || !open;
    any_promoted = std::max(any_promoted, promoted);
    for (std::size_t i = 0; i < topic.partitions(); ++i) {
      const PartitionReport* report = reports.of(topic, i);
      if (report == nullptr || report->producer_ending < 0) past.complete = false;
      if (report == nullptr || report->producer_epoch == base::kNoProducerEpoch) continue;
      if (written.empty() || written.back().id() != topic.id()) written.push_back(topic);
      past.in_mirrors = past.in_mirrors || !open;
      if (!open) continue;
      if (!report->producer_inherited) return std::nullopt;
      past.promoted = std::max(past.promoted, promoted);
      add_inherited(past, *report);
    }
  }
  if (!past.promoted) past.promoted = any_promoted;
  choose_link(past, written.empty() ? topics : written);
  return past;
}

void add_offsets(txn::Past& past, const metadata::Image& image, const txn::Producer& producer) {
  const std::string wanted = wire::committer_text(producer.id, producer.epoch);
  for (const LocalTopic& topic : linked_topics(image)) {
    // The input of a job may open a moment after its output.
    const std::optional<TopicCut> cut =
        topic.state() == config::LinkState::kSealing ? cut_of(image, topic) : std::nullopt;
    const std::string& committers = cut ? cut->committers : topic.stored().history.committers;
    if (committers.contains(wanted)) past.has_offsets = true;
    if (committers.ends_with(wire::kMoreCommitters)) past.may_have_offsets = true;
  }
}

std::optional<RemoteWriterPeriod> last_remote_writer_period(const metadata::Image& image) {
  std::optional<RemoteWriterPeriod> last;
  for (const LocalTopic& topic : linked_topics(image)) {
    if (topic.state() != config::LinkState::kOpen) continue;
    const TopicState& state = topic.stored();
    if (!state.mirror.since || !was_switched_over(topic)) continue;
    const std::vector<Term> terms = PromotionHistory::of(topic.id(), state, "").terms();
    if (terms.size() < 2 || (last && last->left >= *state.mirror.since)) continue;
    const base::Timestamp arrived = terms[terms.size() - 2].began;
    if (arrived > base::Timestamp(0))
      last = {.link = state.link, .left = *state.mirror.since, .arrived = arrived};
  }
  return last;
}

}  // namespace moldau::links
