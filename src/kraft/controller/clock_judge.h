// ClockJudge finds the time on which most nodes agree. The active controller has it, but that
// node's wall clock is one voice among the others: reports are compared on its monotonic clock.
//
// A say have all nodes that report, and those that have registered with metadata::kExpiryFeature
// as a voter, an unfenced broker, or a broker with a replica. Those that are silent count against a
// majority, or the first node to start would be right whatever its clock says.
// Without a majority the verdict has the latest clock, which is not behind if any clock is right.
// Soft state; pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "metadata/image.h"
#include "wire/clock_tag.h"

namespace moldau::controller {

// Clocks agree when they are no further than this from the middle one.
inline constexpr base::Milliseconds64 kClockAgreement = std::chrono::seconds(30);
// So long a report counts, and so long it may have been on its way.
inline constexpr base::Milliseconds64 kClockReportLife = std::chrono::seconds(10);
inline constexpr std::size_t kJudgedClocksMax = 10'000;

// The middle one of `times`, if more than half of the `nodes` agree with it.
[[nodiscard]] std::optional<base::Timestamp> time_of_majority(std::vector<base::Timestamp> times,
                                                              std::size_t nodes);

class ClockJudge {
 public:
  [[nodiscard]] wire::ClockVerdict judge(const wire::ClockReport& report,
                                         const metadata::Image& image,
                                         std::span<const base::BrokerId> voters, base::Instant now);

 private:
  struct Heard {
    base::Instant at;
    // The node's wall clock less this monotonic one. Nothing when its report may have been late.
    std::optional<std::int64_t> offset_ms;
    bool wrong = false;
  };

  void hear(const wire::ClockReport& report, base::Instant now);
  [[nodiscard]] std::size_t count_silent(const metadata::Image& image,
                                         std::span<const base::BrokerId> voters);
  [[nodiscard]] bool has_heard_most(std::span<const base::BrokerId> voters,
                                    const metadata::Image& image) const;
  [[nodiscard]] std::vector<base::BrokerId> wrong_controllers(base::BrokerId asking,
                                                              const metadata::Image& image) const;

  std::map<base::BrokerId, Heard> heard_;
  // Of fenced brokers. To find out may take a walk through all partitions.
  std::map<base::BrokerId, bool> has_replica_;
  base::Instant has_replica_until_;
};

}  // namespace moldau::controller
