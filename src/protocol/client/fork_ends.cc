#include "client/fork_ends.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/result.h"
#include "client/attempts.h"
#include "client/internal/refusal.h"
#include "client/list_offsets.h"
#include "client/log_piece.h"
#include "record/control.h"
#include "wire/frame.h"
#include "wire/take_cut_request.h"
#include "wire/take_cut_response.h"

namespace moldau::client {
namespace {

// The markers of one transaction that Apache Kafka or 0.21.0 has written have their leaders' times.
constexpr std::int64_t kMarkerSkewMs = 1'000;
constexpr std::size_t kCommitMarkersMax = 1'000'000;

base::TopicPartition partition_of(const ForkSource& source, std::size_t index) {
  return {.topic = source.name,
          .partition = base::PartitionIndex(static_cast<std::int32_t>(index))};
}

// Reads the commit markers of one partition in their order.
class MarkerReader {
 public:
  MarkerReader(Cluster* cluster, const ForkSource* source, std::size_t partition, base::Offset from,
               base::Offset upto)
      : cluster_(cluster), source_(source), partition_(partition), next_(from), upto_(upto) {}

  [[nodiscard]] bool at_end() const { return next_ >= upto_; }
  // The log has at least come this far in time. One batch of a producer does not show that, since
  // its clock may be wrong.
  [[nodiscard]] base::Timestamp reached() const { return reached_; }

  rt::Task<ClientResult<std::vector<CommitMarker>>> read_some() {
    if (source_->token.stop_requested()) co_return std::unexpected(Cluster::stopped());
    const LogPiece piece = CO_TRY(co_await fetch_piece(
        cluster_,
        {.partition = partition_of(*source_, partition_), .topic_id = source_->id, .from = next_}));
    upto_ = std::min(upto_, piece.end);
    next_ = std::max(next_, piece.start);
    auto markers = markers_in(piece.records.flatten());
    if (markers) co_return std::move(*markers);
    co_return fail(wire::ErrorCode::kCorruptMessage,
                   partition_of(*source_, partition_).to_string() + ": " + markers.error().message);
  }

 private:
  record::Result<std::vector<CommitMarker>> markers_in(base::SharedBytes bytes) {
    std::vector<CommitMarker> markers;
    std::optional<base::Timestamp> oldest;
    record::BatchIterator batches(std::move(bytes));
    while (const std::optional<record::BatchView> batch = TRY(batches.next())) {
      const record::BatchHeader& header = batch->header();
      next_ = std::max(next_, header.next_offset());
      if (header.base_offset >= upto_) break;
      oldest = std::min(oldest.value_or(header.max_timestamp), header.max_timestamp);
      if (!header.attributes.transactional()) continue;
      if (!header.attributes.control()) {
        open_[header.producer_id] = header.producer_epoch;
        continue;
      }
      const auto ended = open_.extract(header.producer_id);
      const auto marker = TRY(record::read_end_txn(header, batch->body()));
      if (!marker || !marker->committed) continue;
      reached_ = std::max(reached_, header.max_timestamp);
      markers.push_back({.partition = partition_,
                         .offset = header.base_offset,
                         .producer_id = header.producer_id,
                         .producer_epoch = header.producer_epoch,
                         .time = header.max_timestamp,
                         .raises_epoch = ended && ended.mapped() < header.producer_epoch});
    }
    reached_ = std::max(reached_, oldest.value_or(reached_));
    return markers;
  }

  Cluster* cluster_;
  const ForkSource* source_;
  std::size_t partition_;
  base::Offset next_;
  base::Offset upto_;
  base::Timestamp reached_{0};
  std::map<base::ProducerId, base::ProducerEpoch> open_;
};

// Adds the markers that may belong to a transaction that had committed by `time`.
rt::Task<ClientResult<void>> gather(MarkerReader reader, base::Timestamp time, bool stops_behind,
                                    std::vector<CommitMarker>* markers) {
  while (!reader.at_end() &&
         !(stops_behind && reader.reached() - time > record::kMarkerLatenessMax.count())) {
    for (const CommitMarker& marker : CO_TRY(co_await reader.read_some())) {
      if (marker.time - time <= kMarkerSkewMs) markers->push_back(marker);
    }
    if (markers->size() > kCommitMarkersMax) {
      co_return fail(wire::ErrorCode::kInvalidRequest,
                     "over " + std::to_string(kCommitMarkersMax) +
                         " commit markers overlap around that time, so no end was found that "
                         "leaves each transaction whole; choose another time");
    }
  }
  co_return ClientResult<void>();
}

// No record below the result is as late as `time`.
rt::Task<ClientResult<base::Offset>> first_since(Cluster* cluster, const ForkSource* source,
                                                 std::size_t index, base::Timestamp time) {
  const TopicInfo topic = CO_TRY(co_await cluster->topic(source->name));
  const base::TopicPartition partition = partition_of(*source, index);
  if (index >= topic.partitions.size() || topic.partitions[index].leader == base::kNoBroker) {
    cluster->mark_stale(source->name);
    co_return fail(wire::ErrorCode::kLeaderNotAvailable, partition.to_string() + " has no leader");
  }
  const base::Offset found = CO_TRY(co_await list_offset(
      cluster, topic.partitions[index].leader, {.partition = partition, .timestamp = time}, false));
  co_return found == base::kNoOffset ? base::Offset(INT64_MAX) : found;
}

}  // namespace

ForkEnds lowered_to_whole_transactions(ForkEnds ends, std::vector<CommitMarker> markers) {
  using Producer = std::pair<base::ProducerId, base::ProducerEpoch>;
  std::set<Producer> single;
  for (const CommitMarker& marker : markers) {
    if (marker.raises_epoch) single.emplace(marker.producer_id, marker.producer_epoch);
  }
  const auto transaction_of = [&single](const CommitMarker& marker) {
    const Producer producer(marker.producer_id, marker.producer_epoch);
    return std::pair(producer, single.contains(producer) ? base::kNoTimestamp : marker.time);
  };
  std::ranges::sort(markers, {}, &CommitMarker::offset);
  std::map<std::pair<Producer, base::Timestamp>, std::vector<const CommitMarker*>> transactions;
  std::vector<std::vector<const CommitMarker*>> unjudged(ends.size());
  for (const CommitMarker& marker : markers) {
    transactions[transaction_of(marker)].push_back(&marker);
    unjudged[marker.partition].push_back(&marker);
  }
  std::set<std::size_t> lowered;
  for (std::size_t i = 0; i < ends.size(); ++i) lowered.insert(i);
  while (!lowered.empty()) {
    const std::size_t partition = lowered.extract(lowered.begin()).value();
    for (auto& rest = unjudged[partition]; !rest.empty() && rest.back()->offset >= ends[partition];
         rest.pop_back()) {
      for (const CommitMarker* sibling :
           std::exchange(transactions[transaction_of(*rest.back())], {})) {
        if (sibling->offset >= ends[sibling->partition]) continue;
        ends[sibling->partition] = sibling->offset;
        lowered.insert(sibling->partition);
      }
    }
  }
  return ends;
}

rt::Task<ClientResult<std::optional<wire::Cut>>> take_cut(Cluster* cluster,
                                                          std::vector<base::TopicId> topics,
                                                          std::string groups) {
  const wire::TakeCutRequest request{.topics = std::move(topics), .groups = std::move(groups)};
  for (Attempts attempts(*cluster);;) {
    const auto told = CO_TRY(attempts.track(
        co_await cluster->call_any<wire::TakeCutResponse>(request, attempts.deadline())));
    if (told.error_code == wire::ErrorCode::kUnsupportedVersion) co_return std::nullopt;
    auto cut = wire::decoded<wire::Cut>(told.cut, 0);
    std::string why = told.error_message;
    if (told.error_code == wire::ErrorCode::kNone) {
      const bool complete = cut && cut->topics.size() == request.topics.size() &&
                            std::ranges::all_of(cut->topics, [](const wire::Cut::Topic& topic) {
                              return topic.led_ends.empty();
                            });
      if (complete) co_return std::move(*cut);
      why = "a partition has no leader, or a topic is gone or may not be read from here";
    }
    const ClientError error =
        attempts.track(internal::refusal("the cluster cannot tell where all transactions are whole",
                                         wire::ErrorCode::kCoordinatorNotAvailable, why));
    if (!co_await attempts.pause()) co_return std::unexpected(error);
  }
}

rt::Task<ClientResult<base::Offset>> first_commit(Cluster* cluster, ForkSource source,
                                                  std::size_t partition, base::Offset from,
                                                  base::Offset upto) {
  for (MarkerReader reader(cluster, &source, partition, from, upto); !reader.at_end();) {
    const std::vector<CommitMarker> markers = CO_TRY(co_await reader.read_some());
    if (!markers.empty()) co_return markers.front().offset;
  }
  co_return upto;
}

rt::Task<ClientResult<ForkEnds>> whole_ends_at(Cluster* cluster, ForkSource source, ForkEnds ends,
                                               base::Timestamp time) {
  std::vector<CommitMarker> markers;
  for (std::size_t i = 0; i < ends.size(); ++i) {
    const MarkerReader ahead(cluster, &source, i, ends[i], base::Offset(INT64_MAX));
    CO_TRY(co_await gather(ahead, time, true, &markers));
  }
  ForkEnds read_from = ends;
  // Each marker that is left out may have siblings further back, which leave out more.
  for (base::Timestamp read_since(INT64_MAX);;) {
    base::Timestamp since = read_since;
    for (const CommitMarker& marker : markers) {
      if (marker.offset < ends[marker.partition]) continue;
      since = std::min(since, std::max(marker.time - kMarkerSkewMs, base::Timestamp(0)));
    }
    if (since == read_since) co_return ends;
    read_since = since;
    for (std::size_t i = 0; i < ends.size(); ++i) {
      const base::Offset from =
          std::min(CO_TRY(co_await first_since(cluster, &source, i, since)), read_from[i]);
      const MarkerReader back(cluster, &source, i, from, std::exchange(read_from[i], from));
      CO_TRY(co_await gather(back, time, false, &markers));
    }
    ends = lowered_to_whole_transactions(std::move(ends), markers);
  }
}

}  // namespace moldau::client
