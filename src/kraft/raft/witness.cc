#include "raft/witness.h"

#include <algorithm>
#include <cstdint>

#include "wire/quorum_tags.h"

namespace moldau::raft {
namespace {

constexpr unsigned kRestoredFlag = 1;
constexpr unsigned kJustStartedFlag = 2;
constexpr unsigned kAcceptsLossFlag = 4;

}  // namespace

void VoterProgress::raise(base::BrokerId voter, OffsetAndEpoch reached) {
  // No record has epoch 0. It stands for an epoch that the log no longer knows.
  if (reached.epoch.value() <= 0 || reached <= of(voter)) return;
  if (progress.size() < kWitnessedVotersMax || progress.contains(voter)) progress[voter] = reached;
}

OffsetAndEpoch VoterProgress::of(base::BrokerId voter) const {
  const auto found = progress.find(voter);
  return found == progress.end() ? OffsetAndEpoch{} : found->second;
}

OffsetAndEpoch VoterProgress::furthest() const {
  OffsetAndEpoch found;
  for (const auto& [voter, reached] : progress) found = std::max(found, reached);
  return found;
}

std::vector<std::byte> encode_progress_report(const ProgressReport& testimony) {
  const unsigned flags = (testimony.witnessed.restored ? kRestoredFlag : 0U) |
                         (testimony.just_started ? kJustStartedFlag : 0U) |
                         (testimony.accepts_loss ? kAcceptsLossFlag : 0U);
  wire::ProgressReportBody body{.flags = static_cast<std::uint8_t>(flags)};
  body.voters.reserve(testimony.witnessed.progress.size());
  for (const auto& [voter, reached] : testimony.witnessed.progress) {
    body.voters.push_back({.voter = voter, .epoch = reached.epoch, .end = reached.offset});
  }
  const base::SharedBytes encoded = wire::progress_report_body_tag(body).bytes;
  return {encoded.span().begin(), encoded.span().end()};
}

std::optional<ProgressReport> decode_progress_report(base::Bytes bytes) {
  const auto body = wire::progress_report_body_in(
      {{.tag = wire::kProgressReportTag, .bytes = base::SharedBytes::copy_of(bytes)}});
  if (!body) return std::nullopt;
  const unsigned flags = body->flags;
  ProgressReport testimony{.witnessed = {.restored = (flags & kRestoredFlag) != 0},
                           .just_started = (flags & kJustStartedFlag) != 0,
                           .accepts_loss = (flags & kAcceptsLossFlag) != 0};
  for (const auto& [voter, epoch, end] : body->voters) {
    testimony.witnessed.raise(voter, {.offset = end, .epoch = epoch});
  }
  return testimony;
}

}  // namespace moldau::raft
