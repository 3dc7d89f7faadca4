#include "raft/witness.h"

#include <algorithm>
#include <cstdint>

#include "base/endian.h"

namespace moldau::raft {
namespace {

constexpr unsigned kRestoredFlag = 1;
constexpr unsigned kJustStartedFlag = 2;
constexpr unsigned kAcceptsLossFlag = 4;

// Where the fields of a voter start, after its id.
constexpr std::size_t kProgressEpoch = 4;
constexpr std::size_t kProgressOffset = 8;

}  // namespace

void Witnessed::raise(base::BrokerId voter, OffsetAndEpoch reached) {
  // No record has epoch 0. It stands for an epoch that the log no longer knows.
  if (reached.epoch.value() <= 0 || reached <= of(voter)) return;
  if (progress.size() < kWitnessedVotersMax || progress.contains(voter)) progress[voter] = reached;
}

OffsetAndEpoch Witnessed::of(base::BrokerId voter) const {
  const auto found = progress.find(voter);
  return found == progress.end() ? OffsetAndEpoch{} : found->second;
}

OffsetAndEpoch Witnessed::furthest() const {
  OffsetAndEpoch found;
  for (const auto& [voter, reached] : progress) found = std::max(found, reached);
  return found;
}

std::vector<std::byte> encode_testimony(const Testimony& testimony) {
  const auto& progress = testimony.witnessed.progress;
  std::vector<std::byte> bytes(kTestimonyHeadBytes + (progress.size() * kTestimonyVoterBytes));
  bytes[0] = static_cast<std::byte>((testimony.witnessed.restored ? kRestoredFlag : 0U) |
                                    (testimony.just_started ? kJustStartedFlag : 0U) |
                                    (testimony.accepts_loss ? kAcceptsLossFlag : 0U));
  bytes[1] = static_cast<std::byte>(progress.size());
  std::byte* out = bytes.data() + kTestimonyHeadBytes;
  for (const auto& [voter, reached] : progress) {
    base::store_be(out, voter.value());
    base::store_be(out + kProgressEpoch, reached.epoch.value());
    base::store_be(out + kProgressOffset, reached.offset.value());
    out += kTestimonyVoterBytes;
  }
  return bytes;
}

std::optional<Testimony> decode_testimony(base::Bytes bytes) {
  if (bytes.size() < kTestimonyHeadBytes) return std::nullopt;
  const auto flags = std::to_integer<unsigned>(bytes[0]);
  const auto count = std::to_integer<std::size_t>(bytes[1]);
  if (bytes.size() < kTestimonyHeadBytes + (count * kTestimonyVoterBytes)) return std::nullopt;
  Testimony testimony{.witnessed = {.restored = (flags & kRestoredFlag) != 0},
                      .just_started = (flags & kJustStartedFlag) != 0,
                      .accepts_loss = (flags & kAcceptsLossFlag) != 0};
  for (std::size_t i = 0; i < count; ++i) {
    const std::byte* const in = bytes.data() + kTestimonyHeadBytes + (i * kTestimonyVoterBytes);
    testimony.witnessed.raise(
        base::BrokerId(base::load_be<std::int32_t>(in)),
        {.offset = base::Offset(base::load_be<std::int64_t>(in + kProgressOffset)),
         .epoch = base::LeaderEpoch(base::load_be<std::int32_t>(in + kProgressEpoch))});
  }
  return testimony;
}

}  // namespace moldau::raft
