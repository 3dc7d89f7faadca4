// The keys with their uncommitted changes, who waits for a commit, and the upkeep of the log.
#include "coord/share_coordinator.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "coord/internal/response_error.h"
#include "coord/internal/share_state_rules.h"
#include "coord/timeline.h"

namespace moldau::coord {
namespace {

constexpr std::size_t kShareKeyOverheadBytes = 320;
// What one Tick of a sweep looks at, and after how many bytes of records it ends.
constexpr std::size_t kKeysInSliceMax = 10'000;
constexpr std::size_t kSliceBytesMax = std::size_t{128} << 10;
// Topics that come and go in this time share a sweep.
constexpr base::Duration kSweepDelay = std::chrono::seconds(1);

std::size_t share_key_bytes(const SharePartitionKey& key, const StoredShareState* stored) {
  if (stored == nullptr) return 0;
  return kShareKeyOverheadBytes + key.group.view().size() +
         stored->state.batches.size() * sizeof(StateBatch);
}

ShareStateResult unstored(wire::ErrorCode error, std::string message = {}) {
  return {.error = error, .message = std::move(message), .state = {}};
}

}  // namespace

class ShareCoordinator::Keys {
 public:
  using Map = std::map<SharePartitionKey, Timeline<StoredShareState>>;
  struct Change {
    Map::iterator at;            // an unsettled timeline is not vacant, so this stays valid
    base::PoolOwner credited{};  // with the state that goes when the change is settled or undone
  };
  // A batch; or an answer alone, which waits for the batch before it.
  struct Waiting {
    std::uint64_t batch = 0;
    base::PoolOwner caller{};
    std::vector<Change> changed;
    base::Instant deadline = base::kNever;
    std::optional<ShareAnswer> answer;
  };
  // A walk over the keys, which deletes those of deleted topics.
  struct Sweep {
    SharePartitionKey next;
    bool snapshots = false;  // it also repeats old snapshots
  };

  explicit Keys(const ShareCoordinatorSettings& with) : settings(with) {}

  [[nodiscard]] const StoredShareState* latest(const SharePartitionKey& key) const {
    const auto found = map.find(key);
    return found == map.end() ? nullptr : found->second.latest();
  }

  // The state before stays charged until the change is settled. So a caller pays for the
  // difference, and a deleted key goes back to its owner, whoever deletes it.
  void change(const ShareStateRecord& record, std::optional<StoredShareState> next, Waiting& entry,
              ShareOutput& output) {
    if (!output.append) {
      entry.batch = next_batch++;
      output.append.emplace().batch = entry.batch;
    }
    output.append.value().records.push_back(encode_share_state(record));
    const auto at = map.try_emplace(record.key).first;
    const StoredShareState* before = at->second.latest();
    const base::PoolOwner owner = before == nullptr ? base::PoolOwner::kNobody : before->owner;
    entry.changed.push_back({.at = at, .credited = next ? entry.caller : owner});
    if (next) next->owner = owner == base::PoolOwner::kNobody ? entry.caller : owner;
    at->second.change(std::move(next));
    bytes += share_key_bytes(at->first, at->second.latest());
  }

  void release(base::PoolOwner owner, std::size_t amount, ShareOutput& output) {
    bytes -= amount;
    if (amount > 0) output.freed.push_back({.owner = owner, .bytes = amount});
  }

  void settle(Waiting& entry, ShareOutput& output) {
    for (const auto& [at, credited] : entry.changed) {
      release(credited, share_key_bytes(at->first, at->second.committed()), output);
      at->second.settle();
      if (at->second.vacant()) map.erase(at);
    }
  }

  void undo(Waiting& entry, ShareOutput& output) {
    for (const auto& [at, credited] : entry.changed) {
      release(credited, share_key_bytes(at->first, at->second.latest()), output);
      at->second.undo();
      if (at->second.vacant()) map.erase(at);
    }
  }

  static void fail(Waiting& entry, wire::ErrorCode error, ShareOutput& output) {
    if (const auto answer = std::exchange(entry.answer, std::nullopt)) {
      output.answers.push_back({.token = answer->token, .result = unstored(error)});
    }
  }

  // kNone when the key may have that state.
  [[nodiscard]] static ShareStateResult check_size(const SharePartitionKey& key,
                                                   const StoredShareState* before,
                                                   const StoredShareState& next,
                                                   const ShareMoment& moment) {
    const std::size_t batches = next.state.batches.size();
    if (before != nullptr &&
        batches <= std::max(before->state.batches.size(), kStateBatchesAlways)) {
      return {};
    }
    if (batches > kStateBatchesMax) {
      return unstored(wire::ErrorCode::kInvalidRequest, "A share partition may have " +
                                                            std::to_string(kStateBatchesMax) +
                                                            " ranges of offsets above its start.");
    }
    const std::size_t room = moment.bytes_left + (before == nullptr ? 0 : moment.reserve_bytes);
    if (share_key_bytes(key, &next) <= share_key_bytes(key, before) + room) return {};
    return unstored(
        wire::ErrorCode::kCoordinatorNotAvailable,
        "The groups of this broker have used up moldau.groups.bytes, or this user's share of it.");
  }

  // A slice waits for the one before, so that they do not pile up while the log stands still.
  [[nodiscard]] bool may_sweep() const {
    return waiting.empty() || waiting.front().batch > sweep_batch;
  }

  void begin_sweep_if_due(base::Instant now) {
    if (sweep || now < std::min(next_sweep, next_snapshots)) return;
    sweep = Sweep{.next = {.group = {}, .topic = {}, .partition = base::PartitionIndex(INT32_MIN)}};
    next_sweep = base::kNever;
    if (now < next_snapshots) return;
    next_snapshots = now + settings.cold_snapshot_interval;
    // While nothing is written, the log does not grow, and needs no snapshots.
    sweep->snapshots = std::exchange(written, false);
  }

  void sweep_slice(const ShareMoment& moment, ShareOutput& output) {
    if (!sweep) return;
    const bool snapshots = sweep->snapshots;
    const base::Timestamp wall = moment.time.wall;
    const base::Timestamp old = wall - settings.cold_snapshot_interval.count();
    Waiting entry;
    std::size_t slice_bytes = 0;
    auto at = map.lower_bound(sweep->next);
    for (std::size_t i = 0; at != map.end() && i < kKeysInSliceMax; ++i, ++at) {
      const StoredShareState* stored = at->second.latest();
      if (stored == nullptr) continue;
      const bool deleted = image->topic(at->first.topic) == nullptr;
      const bool cold = snapshots && (stored->written <= old || stored->written > wall);
      if (!deleted && !cold) continue;
      slice_bytes += share_key_bytes(at->first, stored);
      if (slice_bytes > kSliceBytesMax && !entry.changed.empty()) break;
      ShareStateRecord record = repeated_snapshot(at->first, *stored, wall);
      if (deleted) record.kind = ShareStateRecord::Kind::kTombstone;
      change(record, state_after(stored, record, moment.committed_end), entry, output);
    }
    sweep.reset();
    if (at != map.end()) sweep = Sweep{.next = at->first, .snapshots = snapshots};
    if (entry.changed.empty()) return;
    sweep_batch = entry.batch;
    entry.deadline = moment.time.now + settings.write_timeout;
    waiting.push_back(std::move(entry));
  }

  // A snapshot or tombstone that is not committed may yet be lost, so the one before it counts.
  [[nodiscard]] base::Offset needed_from(base::Offset committed_end) const {
    base::Offset from = committed_end;
    for (const auto& [key, timeline] : map) {
      for (const StoredShareState* stored : {timeline.committed(), timeline.latest()}) {
        if (stored != nullptr) from = std::min(from, stored->needed_from);
      }
    }
    return from;
  }

  ShareCoordinatorSettings settings;
  std::shared_ptr<const metadata::Image> image;
  Map map;
  std::size_t bytes = 0;
  std::deque<Waiting> waiting;
  std::size_t expired = 0;  // entries at the front whose deadline has passed
  std::uint64_t next_batch = kLoadedBatch + 1;
  bool active = false;

  std::optional<Sweep> sweep;
  std::uint64_t sweep_batch = kLoadedBatch;
  bool written = true;  // by a call, since the last sweep with snapshots
  base::Instant next_sweep = base::kNever;
  base::Instant next_snapshots = base::kNever;
  base::Instant next_prune = base::kNever;
};

ShareCoordinator::ShareCoordinator(const ShareCoordinatorSettings& settings)
    : keys_(std::make_unique<Keys>(settings)) {}

ShareCoordinator::~ShareCoordinator() = default;

std::expected<void, std::string> ShareCoordinator::replay(const LoadedRecord& loaded) {
  Keys& keys = *keys_;
  ASSERT(!keys.active);
  const std::optional<ShareStateRecord> record = TRY(decode_share_state(loaded.record));
  if (!record) return {};
  const auto at = keys.map.try_emplace(record->key).first;
  keys.bytes -= share_key_bytes(at->first, at->second.latest());
  at->second.load(state_after(at->second.latest(), *record, loaded.offset));
  keys.bytes += share_key_bytes(at->first, at->second.latest());
  if (at->second.vacant()) keys.map.erase(at);
  return {};
}

void ShareCoordinator::activate(const Moment& moment) {
  Keys& keys = *keys_;
  ASSERT(!keys.active);
  keys.active = true;
  keys.next_snapshots = moment.now + keys.settings.cold_snapshot_interval;
  keys.next_prune = moment.now + keys.settings.prune_interval;
}

void ShareCoordinator::set_image(std::shared_ptr<const metadata::Image> image,
                                 const Moment& moment) {
  Keys& keys = *keys_;
  const bool same =
      keys.image != nullptr && image->topic_names().same_as(keys.image->topic_names());
  if (!same && !keys.map.empty()) {
    keys.next_sweep = std::min(keys.next_sweep, moment.now + kSweepDelay);
  }
  keys.image = std::move(image);
}

ShareOutput ShareCoordinator::resign() {
  ShareOutput output;
  for (Keys::Waiting& entry : keys_->waiting) {
    Keys::fail(entry, wire::ErrorCode::kNotCoordinator, output);
  }
  std::map<base::PoolOwner, std::size_t> owned;
  for (const auto& [key, timeline] : keys_->map) {
    const StoredShareState* stored = timeline.committed();
    if (stored != nullptr) owned[stored->owner] += share_key_bytes(key, stored);
  }
  for (const auto& [owner, bytes] : owned) output.freed.push_back({.owner = owner, .bytes = bytes});
  keys_->active = false;
  return output;
}

ShareOutput ShareCoordinator::step(Token token, const ShareStateCall& call,
                                   const ShareMoment& moment) {
  Keys& keys = *keys_;
  ASSERT(keys.active);
  ShareOutput output;
  if (keys.waiting.size() >= kShareCallsWaitingMax) {
    output.answers.push_back(
        {.token = token, .result = unstored(wire::ErrorCode::kCoordinatorNotAvailable)});
    return output;
  }
  const StoredShareState* stored = keys.latest(call.key);
  ShareDecision decision = decide_share_call(call, stored, *keys.image,
                                             keys.settings.updates_per_snapshot, moment.time.wall);
  Keys::Waiting entry;
  entry.caller = call.owner;
  if (const auto& record = decision.record) {
    auto next = state_after(stored, *record, moment.committed_end);
    ShareStateResult refused;
    if (next) refused = Keys::check_size(call.key, stored, *next, moment);
    if (refused.error == wire::ErrorCode::kNone) {
      keys.change(*record, std::move(next), entry, output);
      keys.written = true;
    } else {
      output.lacked_memory = refused.error == wire::ErrorCode::kCoordinatorNotAvailable;
      decision.result = std::move(refused);
    }
  }
  ShareAnswer answer{.token = token, .result = std::move(decision.result)};
  if (!output.append && keys.waiting.empty()) {
    output.answers.push_back(std::move(answer));
    return output;
  }
  if (!output.append) entry.batch = keys.waiting.back().batch;
  entry.deadline = moment.time.now + keys.settings.write_timeout;
  entry.answer = std::move(answer);
  keys.waiting.push_back(std::move(entry));
  return output;
}

ShareOutput ShareCoordinator::committed(std::uint64_t batch) {
  Keys& keys = *keys_;
  ShareOutput output;
  while (!keys.waiting.empty() && keys.waiting.front().batch <= batch) {
    Keys::Waiting& entry = keys.waiting.front();
    keys.settle(entry, output);
    if (entry.answer) output.answers.push_back(std::move(*entry.answer));
    keys.waiting.pop_front();
    if (keys.expired > 0) --keys.expired;
  }
  return output;
}

ShareOutput ShareCoordinator::append_refused(std::uint64_t batch, wire::ErrorCode error) {
  ASSERT(batch != kLoadedBatch);
  Keys& keys = *keys_;
  ShareOutput output;
  while (!keys.waiting.empty() && keys.waiting.back().batch >= batch) {
    keys.undo(keys.waiting.back(), output);
    Keys::fail(keys.waiting.back(), response_error(error), output);
    keys.waiting.pop_back();
  }
  keys.expired = std::min(keys.expired, keys.waiting.size());
  // The next sweep with snapshots does what this one could not.
  if (keys.sweep_batch >= batch) {
    keys.sweep.reset();
    keys.written = true;
  }
  return output;
}

ShareOutput ShareCoordinator::step(Tick, const ShareMoment& moment) {
  Keys& keys = *keys_;
  ASSERT(keys.active);
  const base::Instant now = moment.time.now;
  ShareOutput output;
  for (; keys.expired < keys.waiting.size() && keys.waiting[keys.expired].deadline <= now;
       ++keys.expired) {
    Keys::fail(keys.waiting[keys.expired], wire::ErrorCode::kCoordinatorNotAvailable, output);
  }
  if (keys.next_prune <= now) {
    keys.next_prune = now + keys.settings.prune_interval;
    output.prune_to = keys.needed_from(moment.committed_end);
  }
  if (!keys.may_sweep()) return output;
  keys.begin_sweep_if_due(now);
  keys.sweep_slice(moment, output);
  return output;
}

base::Instant ShareCoordinator::wake_at() const {
  const Keys& keys = *keys_;
  if (!keys.active) return base::kNever;
  base::Instant at = keys.next_prune;
  if (keys.expired < keys.waiting.size()) at = std::min(at, keys.waiting[keys.expired].deadline);
  if (!keys.may_sweep()) return at;
  return keys.sweep ? base::Instant{} : std::min({at, keys.next_sweep, keys.next_snapshots});
}

std::size_t ShareCoordinator::key_count() const { return keys_->map.size(); }

std::size_t ShareCoordinator::memory_bytes() const { return keys_->bytes; }

}  // namespace moldau::coord
