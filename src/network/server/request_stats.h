// The running totals of one loop: requests by API with where their time went, and the traffic of
// partitions. Written by their loop only, without atomics; /metrics asks each loop for a copy.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/histogram.h"
#include "base/time.h"
#include "wire/api_key.h"
#include "wire/error_counts.h"

namespace moldau::broker {

// What producers and consumers did to a partition, a topic, or all that is on a loop.
struct Traffic {
  std::uint64_t appends = 0;  // batches taken
  std::uint64_t appended_bytes = 0;
  std::uint64_t appended_records = 0;
  std::uint64_t appends_refused = 0;
  std::uint64_t reads = 0;
  std::uint64_t read_bytes = 0;
  std::uint64_t reads_refused = 0;
  // Between replicas; counted by loop only.
  std::uint64_t replicated_in_bytes = 0;
  std::uint64_t replicated_out_bytes = 0;
  std::uint64_t isr_shrinks = 0;  // this and the next two: counted by the partition's leader
  std::uint64_t isr_expands = 0;
  std::uint64_t unclean_elections = 0;

  void count_append(std::size_t bytes, std::uint64_t records) {
    ++appends;
    appended_bytes += bytes;
    appended_records += records;
  }
  void count_read(std::size_t bytes, bool refused) {
    ++reads;
    read_bytes += bytes;
    reads_refused += refused ? 1 : 0;
  }
  Traffic& operator+=(const Traffic& other) {
    appends += other.appends;
    appended_bytes += other.appended_bytes;
    appended_records += other.appended_records;
    appends_refused += other.appends_refused;
    reads += other.reads;
    read_bytes += other.read_bytes;
    reads_refused += other.reads_refused;
    replicated_in_bytes += other.replicated_in_bytes;
    replicated_out_bytes += other.replicated_out_bytes;
    isr_shrinks += other.isr_shrinks;
    isr_expands += other.isr_expands;
    unclean_elections += other.unclean_elections;
    return *this;
  }
};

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
};

class RequestStats {
 public:
  Traffic traffic;
  std::uint64_t logins = 0;  // with SASL
  std::uint64_t failed_logins = 0;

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

  RequestStats& operator+=(const RequestStats& other) {
    for (const ApiStats& from : other.apis_) {
      ApiStats& to = of(from.key);
      to.slow += from.slow;
      to.throttled += from.throttled;
      to.throttle_time += from.throttle_time;
      to.charged_bytes += from.charged_bytes;
      to.errors += from.errors;
      to.total.merge(from.total);
      for (std::size_t i = 0; i < kPhases; ++i) to.phases[i].merge(from.phases[i]);
    }
    traffic += other.traffic;
    logins += other.logins;
    failed_logins += other.failed_logins;
    return *this;
  }
  // Leaves the requests that came since `earlier`, a copy of this one.
  RequestStats& operator-=(const RequestStats& earlier) {
    for (const ApiStats& before : earlier.apis_) {
      ApiStats& api = of(before.key);
      api.total.subtract(before.total);
      for (std::size_t i = 0; i < kPhases; ++i) api.phases[i].subtract(before.phases[i]);
    }
    return *this;
  }

 private:
  std::vector<ApiStats> apis_;
  std::array<std::uint8_t, 128> places_{};  // by key: position in apis_ and 1
};

}  // namespace moldau::broker
