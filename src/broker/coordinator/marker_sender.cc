// A transaction's partitions are split by leader; what fails is split anew after a pause.
#include "coordinator/marker_sender.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "replication/replica_manager.h"
#include "rt/sleep.h"
#include "wire/replication_tags.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

// To one leader, from one loop. With one only, a marker would wait for the disks twice.
constexpr std::size_t kMarkerRequestsMax = 4;
// With a topic of the longest name for each, a request still fits a leader in a small container.
constexpr std::size_t kPartitionsInMarkerRequestMax = 2'500;
// The log tells of markers that are not written after this: an election takes less.
constexpr base::Duration kMarkerPatience = std::chrono::seconds(30);
constexpr std::uint32_t kMarkerLinesMax = 5;

void add_marker(wire::WriteTxnMarkersRequest& request, const txn::Markers& markers,
                const std::vector<base::TopicPartition>& partitions, std::int32_t epoch) {
  auto& marker = request.markers.emplace_back();
  marker.producer_id = markers.producer.id;
  marker.producer_epoch = markers.producer.epoch;
  marker.transaction_result = markers.commit;
  marker.coordinator_epoch = epoch;
  marker.transaction_version = static_cast<std::int8_t>(markers.version);
  marker.unknown_tags.push_back(wire::decision_tag({.time = markers.decided}));
  for (const base::TopicPartition& each : partitions) {
    wire::entry_of_topic(marker.topics, each.topic).partition_indexes.push_back(each.partition);
  }
}

}  // namespace

MarkerSender::MarkerSender(ReplicaManager& replicas, TransactionServices& services)
    : replicas_(&replicas),
      services_(&services),
      log_(replicas.loop(), "transactions", kMarkerLinesMax),
      gate_(replicas.loop(), [this](const std::shared_ptr<Job>& job) { begin(job); }),
      scope_(replicas.loop()) {}

void MarkerSender::stop() {
  scope_.stop();
  gate_.stop();
}

rt::Task<> MarkerSender::join() {
  co_await gate_.join();
  co_await scope_.join();
}

void MarkerSender::send(const std::shared_ptr<MarkerTerm>& term, txn::Markers markers) {
  const auto job = std::make_shared<Job>(term, std::move(markers), scope_.loop().now());
  // What is open at a cut gets aborted, so an abort may lie on both sides of it.
  if (job->markers.commit) {
    gate_.pass(job);
  } else {
    begin(job);
  }
}

void MarkerSender::begin(const std::shared_ptr<Job>& job) {
  const txn::Partitions& all = job->markers.partitions;
  route({.job = job, .partitions = {all.begin(), all.end()}});
}

void MarkerSender::route(const Part& part) {
  if (scope_.stop_requested() || part.job->term.expired()) return;
  const ImagePtr image = replicas_->image();
  std::map<base::BrokerId, std::vector<base::TopicPartition>> by_leader;
  for (const base::TopicPartition& each : part.partitions) {
    const metadata::Topic* topic = image->topic(each.topic.view());
    const auto* partition = topic == nullptr ? nullptr : topic->partitions.find(each.partition);
    if (partition == nullptr) {
      written(*part.job, each);  // It was deleted, and the transaction's records with it.
    } else {
      by_leader[partition->leader].push_back(each);
    }
  }
  for (auto& [leader, partitions] : by_leader) {
    Part theirs{.job = part.job, .partitions = std::move(partitions), .backoff = part.backoff};
    if (leader == base::kNoBroker) {
      retry(std::move(theirs), wire::ErrorCode::kLeaderNotAvailable);
    } else {
      enqueue(leader, std::move(theirs));
    }
  }
}

void MarkerSender::enqueue(base::BrokerId leader, Part part) {
  Lane& lane = lanes_[leader];
  ASSERT(lane.senders <= kMarkerRequestsMax);
  lane.queued.push_back(std::move(part));
  // A sender starts on the next turn of the loop, and takes all that has come until then.
  if (lane.sender_starting || lane.senders == kMarkerRequestsMax) return;
  lane.sender_starting = true;
  ++lane.senders;
  scope_.spawn(drain(leader));
}

// A response names markers by their producer, so a request has one of each.
std::vector<MarkerSender::Part> MarkerSender::fill(Lane& lane,
                                                   wire::WriteTxnMarkersRequest& request) {
  std::vector<Part> parts;
  std::set<base::ProducerId> producers;
  std::size_t partitions = 0;
  while (!lane.queued.empty() && partitions < kPartitionsInMarkerRequestMax &&
         producers.insert(lane.queued.front().job->markers.producer.id).second) {
    Part part = std::move(lane.queued.front());
    lane.queued.pop_front();
    const std::shared_ptr<MarkerTerm> term = part.job->term.lock();
    if (term == nullptr) continue;
    const std::optional<std::int32_t> epoch = term->owner->coordinator_epoch();
    if (!epoch) {
      retry(std::move(part), wire::ErrorCode::kNotCoordinator);
      continue;
    }
    add_marker(request, part.job->markers, part.partitions, *epoch);
    partitions += part.partitions.size();
    parts.push_back(std::move(part));
  }
  return parts;
}

rt::Task<> MarkerSender::drain(base::BrokerId leader) {
  Lane& lane = lanes_[leader];
  ASSERT(lane.sender_starting);
  lane.sender_starting = false;
  while (!lane.queued.empty() && !scope_.stop_requested()) {
    wire::WriteTxnMarkersRequest request;
    const std::vector<Part> parts = fill(lane, request);
    if (parts.empty()) continue;
    const auto response = co_await services_->deliver_markers(leader, std::move(request));
    std::map<base::ProducerId, const wire::WriteTxnMarkersResponse::WritableTxnMarkerResult*>
        results;
    if (response) {
      for (const auto& result : response->markers) results[result.producer_id] = &result;
    }
    for (const Part& part : parts) settle(part, results[part.job->markers.producer.id]);
  }
  ASSERT(lane.senders > 0);
  --lane.senders;
}

void MarkerSender::settle(const Part& part,
                          const wire::WriteTxnMarkersResponse::WritableTxnMarkerResult* result) {
  if (result == nullptr) return retry(part, wire::ErrorCode::kNetworkException);
  std::map<std::pair<std::string_view, base::PartitionIndex>, wire::ErrorCode> errors;
  for (const auto& topic : result->topics) {
    for (const auto& each : topic.partitions) {
      errors[{topic.name.view(), each.partition_index}] = each.error_code;
    }
  }
  Part failed{.job = part.job, .partitions = {}, .backoff = part.backoff};
  wire::ErrorCode why = wire::ErrorCode::kNone;
  for (const base::TopicPartition& each : part.partitions) {
    const auto found = errors.find({each.topic.view(), each.partition});
    wire::ErrorCode error =
        found == errors.end() ? wire::ErrorCode::kUnknownServerError : found->second;
    // The partition is ahead of the coordinator, which has lost records in an unclean election. It
    // will never take this marker, and the id would be of no use for ever.
    if (error == wire::ErrorCode::kInvalidProducerEpoch &&
        !base::planted(base::PlantedBug::kOutdatedMarkerRetried)) {
      log_.write(base::LogLevel::kWarn,
                 "{} gets no marker for the transaction of {}: it knows a later epoch of producer "
                 "{} than {}; look for a hanging transaction with: moldau txn list",
                 {each.to_string(), part.job->markers.id, part.job->markers.producer.id,
                  part.job->markers.producer.epoch});
      error = wire::ErrorCode::kNone;
    }
    if (error == wire::ErrorCode::kNone) {
      written(*part.job, each);
    } else {
      why = error;
      failed.partitions.push_back(each);
    }
  }
  if (!failed.partitions.empty()) retry(std::move(failed), why);
}

void MarkerSender::written(Job& job, const base::TopicPartition& partition) {
  // A partition is in one part at a time, so a transaction completes once.
  ASSERT(job.markers.partitions.contains(partition));
  job.markers.partitions.erase(partition);
  gate_.marker_written();
  if (!job.markers.partitions.empty()) return;
  if (const std::shared_ptr<MarkerTerm> term = job.term.lock()) {
    term->owner->markers_written(job.markers.id);
  }
}

void MarkerSender::retry(Part part, wire::ErrorCode why) {
  ASSERT(!part.partitions.empty());
  ASSERT(why != wire::ErrorCode::kNone);
  if (scope_.stop_requested() || part.job->term.expired()) return;
  part.job->retried = true;
  retries_ += part.partitions.size();
  if (scope_.loop().now() - part.job->began > kMarkerPatience) {
    part.job->began = scope_.loop().now();
    log_.write(base::LogLevel::kWarn,
               "the transaction of {} has ended, and its marker cannot be written to {}: {}; "
               "its producer and read_committed consumers wait until it can",
               {part.job->markers.id, part.partitions.front().to_string(), name(why)});
  }
  scope_.spawn(route_later(std::move(part)));
}

rt::Task<> MarkerSender::route_later(Part part) {
  co_await rt::sleep_for(scope_.loop(), part.backoff.next(), scope_.token());
  route(part);
}

}  // namespace moldau::broker
