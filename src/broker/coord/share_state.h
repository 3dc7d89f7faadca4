// The state of one partition in one share group, as its leader and its coordinators pass it to the
// share coordinator. Plain values and pure functions; any loop. Source: SharePartitionKey.java,
// PersisterStateBatchCombiner.java (4.4).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/pool_owner.h"
#include "wire/error_code.h"

namespace moldau::coord {

struct SharePartitionKey {
  base::GroupId group;
  base::TopicId topic;
  base::PartitionIndex partition;

  [[nodiscard]] base::TopicIdPartition place() const {
    return {.topic_id = topic, .partition = partition};
  }
  friend auto operator<=>(const SharePartitionKey&, const SharePartitionKey&) = default;
};

// Which partition of __share_group_state holds the key. Frozen. `partitions`: at least 1.
[[nodiscard]] base::PartitionIndex partition_of_share_key(const SharePartitionKey& key,
                                                          std::int32_t partitions);
// FindCoordinator's "group:topic id:partition" in the form that is hashed; empty if it is none.
[[nodiscard]] std::string canonical_share_key(std::string_view text);

// Offsets that have one state: 0 available, 2 acknowledged, 3 archiving, 4 archived.
struct StateBatch {
  base::Offset first;
  base::Offset last;  // inclusive
  std::int8_t delivery_state = 0;
  std::int16_t delivery_count = 0;

  [[nodiscard]] bool is_range() const {
    return first.value() >= 0 && first <= last && last.value() < INT64_MAX;
  }
  friend bool operator==(const StateBatch&, const StateBatch&) = default;
};

// Ascending, without overlaps, without offsets below `start`, and joined where neighbours are
// alike. Of batches that overlap, the higher delivery count wins, and then the higher state: so
// neither the order of writes nor a repeat matters. What is no range is dropped.
[[nodiscard]] std::vector<StateBatch> combine_batches(const std::vector<StateBatch>& batches,
                                                      base::Offset start);

// What a call carries, and what it gets.
struct ShareState {
  std::int32_t state_epoch = 0;
  base::LeaderEpoch leader_epoch{-1};
  base::Offset start_offset{-1};  // -1: not chosen yet, so share.auto.offset.reset applies
  std::int32_t delivery_complete_count = -1;
  std::vector<StateBatch> batches;

  friend bool operator==(const ShareState&, const ShareState&) = default;
};

// One partition of one of the requests 83 to 87.
struct ShareStateCall {
  enum class Kind : std::uint8_t { kInitialize, kRead, kWrite, kDelete, kSummarize };
  Kind kind = Kind::kRead;
  SharePartitionKey key;
  ShareState state;
  base::PoolOwner owner{};  // what the state grows by counts for this user
};

struct ShareStateResult {
  wire::ErrorCode error = wire::ErrorCode::kNone;
  std::string message;
  ShareState state;  // of a read or a summary
};

// Requests, responses and records each have some of a state's fields, under the same names.
template <class Message>
[[nodiscard]] ShareState state_in(const Message& from) {
  ShareState state;
  if constexpr (requires { from.state_epoch; }) state.state_epoch = from.state_epoch;
  if constexpr (requires { from.leader_epoch; }) state.leader_epoch = from.leader_epoch;
  if constexpr (requires { from.start_offset; }) state.start_offset = from.start_offset;
  if constexpr (requires { from.delivery_complete_count; }) {
    state.delivery_complete_count = from.delivery_complete_count;
  }
  if constexpr (requires { from.state_batches; }) {
    state.batches.reserve(from.state_batches.size());
    for (const auto& batch : from.state_batches) {
      state.batches.push_back({.first = batch.first_offset,
                               .last = batch.last_offset,
                               .delivery_state = batch.delivery_state,
                               .delivery_count = batch.delivery_count});
    }
  }
  return state;
}

template <class Message>
void put_state(const ShareState& state, Message& to) {
  if constexpr (requires { to.state_epoch; }) to.state_epoch = state.state_epoch;
  if constexpr (requires { to.leader_epoch; }) to.leader_epoch = state.leader_epoch;
  if constexpr (requires { to.start_offset; }) to.start_offset = state.start_offset;
  if constexpr (requires { to.delivery_complete_count; }) {
    to.delivery_complete_count = state.delivery_complete_count;
  }
  if constexpr (requires { to.state_batches; }) {
    to.state_batches.reserve(state.batches.size());
    for (const StateBatch& batch : state.batches) {
      auto& added = to.state_batches.emplace_back();
      added.first_offset = batch.first;
      added.last_offset = batch.last;
      added.delivery_state = batch.delivery_state;
      added.delivery_count = batch.delivery_count;
    }
  }
}

}  // namespace moldau::coord
