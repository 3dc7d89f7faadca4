// ClockJudge finds the time on which most nodes' clocks agree, from the nodes' reports. It runs on
// the active controller, but that node's wall clock counts no more than any other: the reports are
// compared by way of its monotonic clock.
//
// The majority is counted among all nodes that report, and also the voters and brokers that have
// registered with metadata::kExpiryFeature. Otherwise the first node to start would be right
// whatever its clock says. Without a majority, the verdict gives only bounds for the time. The
// lower bound rests on the last agreed time, which is stored in NoOpRecords so that it survives a
// change of controller and a restart. Pure.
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
#include "metadata/record.h"
#include "wire/clock_tag.h"

namespace moldau::controller {

// A clock agrees with the others if it is no further than this from their median.
inline constexpr base::Milliseconds64 kClockAgreement = std::chrono::seconds(30);
// A node's report of its clock counts for this long. It is also the longest that a report may have
// been on its way.
inline constexpr base::Milliseconds64 kClockReportLife = std::chrono::seconds(10);
// The longest credible outage of the cluster. If a clock is further than this from the last agreed
// time, it is more likely that the clock has jumped than that so much time has passed.
inline constexpr base::Milliseconds64 kClockOutageMax = std::chrono::days(180);
inline constexpr std::size_t kJudgedClocksMax = 10'000;

// Returns the median of `times` if more than half of all nodes agree with it, and otherwise
// nullopt. `nodes` is the number of nodes, including those without a time.
[[nodiscard]] std::optional<base::Timestamp> time_of_majority(std::vector<base::Timestamp> times,
                                                              std::size_t nodes);

class ClockJudge {
 public:
  [[nodiscard]] wire::ClockVerdict judge(const wire::ClockReport& report,
                                         const metadata::Image& image,
                                         std::span<const base::BrokerId> voters, base::Instant now);
  // write_to() adds the agreed time, if there is one, as a tagged field to the NoOpRecord at the
  // end of `batch`. replay() reads it from there as the last agreed time. Both do nothing if the
  // batch does not end in a NoOpRecord.
  void write_to(std::span<metadata::Record> batch, base::Instant now) const;
  void replay(std::span<const metadata::Record> batch, base::Instant now);

 private:
  struct Heard {
    base::Instant at;
    // The node's wall clock minus the controller's monotonic clock. Nullopt if the node's report
    // may have been delayed.
    std::optional<std::int64_t> offset_ms;
    bool wrong = false;
  };

  void hear(const wire::ClockReport& report, base::Instant now);
  void set_bounds(wire::ClockVerdict& verdict, std::vector<base::Timestamp> times, bool of_most);
  [[nodiscard]] bool has_heard_most(std::span<const base::BrokerId> voters,
                                    const metadata::Image& image) const;
  [[nodiscard]] std::vector<base::BrokerId> wrong_controllers(base::BrokerId asking,
                                                              const metadata::Image& image) const;

  std::map<base::BrokerId, Heard> heard_;
  // The last agreed time minus the controller's monotonic clock. After a time without an active
  // controller, it is too low by the length of that time.
  std::optional<std::int64_t> agreed_offset_ms_;
};

}  // namespace moldau::controller
