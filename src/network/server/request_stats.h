// The running totals of one loop: requests by API with where their time went, and the traffic of
// partitions. Written by their loop only, without atomics; /metrics asks each loop for a copy.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/histogram.h"
#include "base/time.h"
#include "wire/api_key.h"
#include "wire/error_counts.h"

namespace moldau::broker {

// What producers and consumers did to a topic, or to all that is on a loop.
struct Traffic {
  std::uint64_t appends = 0;  // batches that were taken or refused, the broker's own too
  std::uint64_t appended_bytes = 0;
  std::uint64_t appended_records = 0;
  std::uint64_t appends_refused = 0;
  std::uint64_t appends_failed = 0;  // of these: what Kafka counts as a failed request
  std::uint64_t rejected_bytes = 0;  // of batches that were too large
  std::uint64_t own_bytes = 0;       // this and the next: of coordinators and links, and markers
  std::uint64_t own_records = 0;
  std::uint64_t reads = 0;  // of followers too
  std::uint64_t read_bytes = 0;
  std::uint64_t reads_refused = 0;
  std::uint64_t reads_failed = 0;  // as appends_failed; of followers too
  std::uint64_t replicated_out_bytes = 0;
  // Counted by loop only.
  std::uint64_t replicated_in_bytes = 0;
  std::uint64_t isr_shrinks = 0;  // this and the next: that the partition's leader has asked for
  std::uint64_t isr_expands = 0;

  void count_append(std::size_t bytes, std::uint64_t records) {
    ++appends;
    appended_bytes += bytes;
    appended_records += records;
  }
  // `is_no_failed_append`: the error has come before the append, or from the batch's replication.
  void count_refused_append(wire::ErrorCode error, std::size_t bytes, bool is_no_failed_append);
  void count_read(std::size_t bytes, wire::ErrorCode error, bool of_follower) {
    ++reads;
    (of_follower ? replicated_out_bytes : read_bytes) += bytes;
    if (error != wire::ErrorCode::kNone) count_refused_read(error, of_follower);
  }
  void count_refused_read(wire::ErrorCode error, bool of_follower);
  Traffic& operator+=(const Traffic& other);
};

struct ListenerStats {
  std::uint64_t accepted = 0;  // connections
  std::uint64_t closed = 0;
  std::uint64_t failed_logins = 0;  // with SASL or a certificate
};
using StatsByListener = std::map<std::string, ListenerStats, std::less<>>;

// Where a request is, from the arrival of its last byte until its answer has left.
enum class Phase : std::uint8_t {
  kQueue,   // behind earlier requests of its connection
  kHandle,  // being served
  kWait,    // Produce: until it is on disk; others: for records, or for other members of a group
  kOrder,   // the answer behind earlier ones
  kSend,    // until the peer has taken the answer
};
inline constexpr std::size_t kPhases = 5;

// A quarter exact, from a microsecond to a minute.
using RequestTimes = base::Histogram<2, 25>;
using PhaseTimes = std::array<base::Duration, kPhases>;

struct ApiStats {
  wire::ApiKey key{};
  std::uint64_t slow = 0;       // longer than moldau.slow.request.ms
  std::uint64_t relayed = 0;    // by another broker, which counts them too
  std::uint64_t throttled = 0;  // after which the connection had to pause, and for how long
  base::Duration throttle_time{0};
  std::uint64_t charged_bytes = 0;  // before their handlers ran
  wire::ErrorCounts errors;         // in answers: several in one that is about several partitions
  RequestTimes total;
  std::array<RequestTimes, kPhases> phases;

  void count_throttled(base::Duration pause) {
    ++throttled;
    throttle_time += pause;
  }
  void count(const PhaseTimes& times) {
    base::Duration sum{0};
    for (std::size_t i = 0; i < kPhases; ++i) {
      phases[i].add(times[i]);
      sum += times[i];
    }
    total.add(sum);
  }
  ApiStats& operator+=(const ApiStats& other);
  void subtract_times(const ApiStats& part);
};

class RequestStats {
 public:
  Traffic traffic;
  std::uint64_t logins = 0;  // with SASL
  std::uint64_t failed_logins = 0;
  ApiStats follower_fetches;  // their times, which those of Fetch include; also of the quorum

  // Of the APIs that were asked for, in the order in which they first were.
  [[nodiscard]] std::span<const ApiStats> apis() const { return apis_; }
  [[nodiscard]] ApiStats& of(wire::ApiKey key) {
    std::uint8_t& place = places_[static_cast<std::size_t>(key) % places_.size()];
    if (place == 0) {
      apis_.push_back({.key = key, .total = {}, .phases = {}});
      place = static_cast<std::uint8_t>(apis_.size());
    }
    return apis_[place - 1U];
  }

  RequestStats& operator+=(const RequestStats& other);
  // Leaves the requests that came since `earlier`, a copy of this one.
  RequestStats& operator-=(const RequestStats& earlier);

 private:
  std::vector<ApiStats> apis_;
  std::array<std::uint8_t, 128> places_{};  // by key: position in apis_ and 1
};

}  // namespace moldau::broker
