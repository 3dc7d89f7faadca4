#include "server/request_stats.h"

namespace moldau::broker {
namespace {

// Kafka counts a request as failed only for an error that its broker does not expect.
bool is_failed_append(wire::ErrorCode error) {
  using enum wire::ErrorCode;
  return error != kUnknownTopicOrPartition && error != kNotLeaderOrFollower &&
         error != kMessageTooLarge && error != kRecordListTooLarge && error != kCorruptMessage &&
         error != kKafkaStorageError && error != kRequestTimedOut;
}

bool is_failed_read(wire::ErrorCode error) {
  using enum wire::ErrorCode;
  return error != kUnknownTopicOrPartition && error != kNotLeaderOrFollower &&
         error != kUnknownLeaderEpoch && error != kFencedLeaderEpoch &&
         error != kReplicaNotAvailable && error != kKafkaStorageError &&
         error != kOffsetOutOfRange && error != kOffsetMovedToTieredStorage &&
         error != kOffsetNotAvailable;
}

}  // namespace

void Traffic::count_refused_append(wire::ErrorCode error, std::size_t bytes,
                                   bool is_no_failed_append) {
  ++appends_refused;
  if (is_no_failed_append) return;
  ++appends;
  if (is_failed_append(error)) ++appends_failed;
  if (error == wire::ErrorCode::kMessageTooLarge) rejected_bytes += bytes;
}

void Traffic::count_refused_read(wire::ErrorCode error, bool of_follower) {
  if (!of_follower) ++reads_refused;
  if (is_failed_read(error)) ++reads_failed;
}

Traffic& Traffic::operator+=(const Traffic& other) {
  for (const auto field :
       {&Traffic::appends, &Traffic::appended_bytes, &Traffic::appended_records,
        &Traffic::appends_refused, &Traffic::appends_failed, &Traffic::rejected_bytes,
        &Traffic::own_bytes, &Traffic::own_records, &Traffic::reads, &Traffic::read_bytes,
        &Traffic::reads_refused, &Traffic::reads_failed, &Traffic::replicated_in_bytes,
        &Traffic::replicated_out_bytes, &Traffic::isr_shrinks, &Traffic::isr_expands}) {
    this->*field += other.*field;
  }
  return *this;
}

ApiStats& ApiStats::operator+=(const ApiStats& other) {
  slow += other.slow;
  relayed += other.relayed;
  throttled += other.throttled;
  throttle_time += other.throttle_time;
  charged_bytes += other.charged_bytes;
  errors += other.errors;
  total.merge(other.total);
  for (std::size_t i = 0; i < kPhases; ++i) phases[i].merge(other.phases[i]);
  return *this;
}

void ApiStats::subtract_times(const ApiStats& part) {
  total.subtract(part.total);
  for (std::size_t i = 0; i < kPhases; ++i) phases[i].subtract(part.phases[i]);
}

RequestStats& RequestStats::operator+=(const RequestStats& other) {
  for (const ApiStats& from : other.apis_) of(from.key) += from;
  follower_fetches += other.follower_fetches;
  traffic += other.traffic;
  logins += other.logins;
  failed_logins += other.failed_logins;
  return *this;
}

RequestStats& RequestStats::operator-=(const RequestStats& earlier) {
  for (const ApiStats& before : earlier.apis_) of(before.key).subtract_times(before);
  follower_fetches.subtract_times(earlier.follower_fetches);
  return *this;
}

}  // namespace moldau::broker
