#include "storage/internal/log/producer_room.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

// In 32nds of the limit. A search reads all entries, so it frees many, and one that frees too few
// is not repeated at once. It begins below the level of the alert, which finished producers
// therefore never reach.
constexpr std::size_t kProducerParts = 32;
constexpr std::size_t kSearchFromParts = 22;
constexpr std::size_t kEndedGoDownToParts = 18;
constexpr std::size_t kIdleGoDownToParts = 20;
constexpr std::size_t kEndedKeptParts = 2;
// Searches for refused producers take about a hundredth of the loop's time at most.
constexpr base::Duration kSearchPauseAnEntry = std::chrono::microseconds(10);

struct FinishedProducer {
  std::pair<std::int64_t, std::int64_t> order;  // the lowest goes first
  base::ProducerId id;
  logstate::ProducerState* of;
};

struct FinishedProducers {
  std::vector<FinishedProducer> ended;
  std::vector<FinishedProducer> idle;
  // Their partition has been idle too, perhaps offline, so a retry may not have got through.
  std::vector<FinishedProducer> last_writers;
  std::vector<FinishedProducer> replayed;
};

std::size_t producers_in_parts(const StoreState& store, std::size_t parts) {
  return store.options.producer_bytes_max * parts / kProducerParts /
         logstate::ProducerState::entry_bytes();
}

void find_finished(LogState& log, FinishedProducers& found) {
  rt::Loop& loop = *log.store->loop;
  const base::Timestamp old = loop.time_bounds().earliest - kRetriesEndAfter.count();
  const bool flooded = loop.now() < log.store->producers_flooded_until;
  logstate::ProducerState* state = log.producers.get();
  const base::Offset end = state->end_offset();
  const base::Offset committed = log.prepared ? log.high_watermark : end;
  const base::Offset replayed = log.prepared && !log.follows ? log.recovered_end : end;
  const auto others = std::ssize(found.ended);
  std::vector<FinishedProducer> idle;
  base::Timestamp written(0);
  for (const auto& [id, entry] : state->producers()) {
    written = std::max(written, entry.idle_since);
    if (!entry.may_be_forgotten()) continue;
    const std::int64_t time = entry.last_timestamp.value();
    const logstate::BatchMetadata* batch = entry.last_batch();
    const base::Offset last = batch == nullptr ? end - 1 : batch->last_offset;
    if (entry.has_ended()) {
      found.ended.push_back({{time, id.value()}, id, state});
    } else if (last >= committed) {
      continue;
    } else if (entry.idle_since >= base::Timestamp(0) && entry.idle_since <= old) {
      idle.push_back({{entry.idle_since.value(), time}, id, state});
    } else if (flooded && last < replayed && entry.last_timestamp <= old) {
      // A live producer may send old timestamps, but what it sends again is near the log's end.
      found.replayed.push_back({{last - end, time}, id, state});
    }
  }
  for (const FinishedProducer& one : idle) {
    const bool outlived = written.value() - one.order.first >= kRetriesEndAfter.count();
    (outlived ? found.idle : found.last_writers).push_back(one);
  }
  // One stays: it alone shows a truncation and the next start that the log has transactions.
  const auto newest = std::ranges::max_element(found.ended.begin() + others, found.ended.end(), {},
                                               &FinishedProducer::order);
  if (newest != found.ended.end()) found.ended.erase(newest);
}

// Returns how many it has forgotten.
std::size_t forget_oldest(std::vector<FinishedProducer>& finished, std::size_t wanted,
                          std::size_t kept = 0) {
  const std::size_t count = std::min(wanted, std::max(finished.size(), kept) - kept);
  const auto end = finished.begin() + static_cast<std::ptrdiff_t>(count);
  std::ranges::nth_element(finished, end, {}, &FinishedProducer::order);
  for (auto at = finished.begin(); at != end; ++at) at->of->forget(at->id);
  return count;
}

}  // namespace

void make_room_for_producers(StoreState& store) {
  const std::vector<LogState*> logs = store.logs_with_producers();
  const base::Instant now = store.loop->now();
  std::size_t count = 0;
  for (const LogState* log : logs) count += log->producers->producers().size();
  if (count > producers_in_parts(store, kProducerParts)) {
    store.producers_flooded_until = now + kRetriesEndAfter;
  }
  const std::size_t search_from = producers_in_parts(store, kSearchFromParts);
  if (count > search_from) {
    FinishedProducers found;
    for (LogState* log : logs) find_finished(*log, found);
    count -= forget_oldest(found.ended, count - producers_in_parts(store, kEndedGoDownToParts),
                           producers_in_parts(store, kEndedKeptParts));
    // A client may retry without end, so each of these goes only if those before were too few.
    for (auto* finished : {&found.idle, &found.last_writers, &found.replayed}) {
      if (count <= search_from) break;
      count -= forget_oldest(*finished, count - producers_in_parts(store, kIdleGoDownToParts));
    }
  }
  const std::size_t bytes = logstate::ProducerState::entry_bytes();
  store.stats.producer_bytes = count * bytes;
  store.producer_search_above = std::max(search_from, count + (count / kProducerParts)) * bytes;
  store.producer_search_at = now + (kSearchPauseAnEntry * static_cast<std::int64_t>(count));
}

void count_producers(LogState& log, std::size_t bytes_before) {
  const std::size_t bytes = log.producers->memory_bytes();
  if (bytes <= bytes_before) return;
  StoreState& store = *log.store;
  store.stats.producer_bytes += bytes - bytes_before;
  if (store.stats.producer_bytes > store.producer_search_above) make_room_for_producers(store);
}

Result<void> check_room_for_producer(LogState& log, const record::BatchHeader& header,
                                     base::PoolOwner owner) {
  StoreState& store = *log.store;
  const auto fits = [&] {
    return logstate::ProducerState::entry_bytes() <=
           store.producer_reserve.room(owner, store.producer_level());
  };
  if (fits() || !header.has_producer_id()) return {};
  if (log.producer_state().find(header.producer_id) != nullptr) return {};
  if (store.loop->now() >= store.producer_search_at) make_room_for_producers(store);
  if (fits()) return {};
  store.producer_reserve.note_refusal(store.loop->now());
  auto refusal = error(
      ErrorCode::kThrottlingQuotaExceeded,
      "producer " + std::to_string(header.producer_id.value()) + " is new to " +
          log.partition.to_string() +
          ", and the node has no room for more producers until others end their transactions "
          "or are idle for 15 minutes. Reuse producers, or raise moldau.producer.state.bytes");
  if (!std::exchange(store.told_producers_full, true))
    LOG_WARN(store.loop->log(), "storage", "{}", refusal.error().message);
  return refusal;
}

}  // namespace moldau::storage::internal
