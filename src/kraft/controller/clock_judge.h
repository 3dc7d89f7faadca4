// ClockJudge finds the time on which most nodes agree. The active controller has it, but that
// node's wall clock is one voice among the others: reports are compared on its monotonic clock.
//
// All nodes that report have a say, and so have the voters and brokers that have registered with
// metadata::kExpiryFeature. Otherwise the first node to start would be right whatever its clock
// says. Without a majority the verdict has bounds. The lower one rests on the last agreed time,
// which NoOpRecords carry to the next controller and over a restart. Pure.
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

// Clocks agree when they are no further than this from the middle one.
inline constexpr base::Milliseconds64 kClockAgreement = std::chrono::seconds(30);
// So long a report counts, and so long it may have been on its way.
inline constexpr base::Milliseconds64 kClockReportLife = std::chrono::seconds(10);
// A clock that is further than this from the last agreed time has more likely leapt than slept.
inline constexpr base::Milliseconds64 kClockOutageMax = std::chrono::days(180);
inline constexpr std::size_t kJudgedClocksMax = 10'000;

// The middle one of `times`, if more than half of the `nodes` agree with it.
[[nodiscard]] std::optional<base::Timestamp> time_of_majority(std::vector<base::Timestamp> times,
                                                              std::size_t nodes);

class ClockJudge {
 public:
  [[nodiscard]] wire::ClockVerdict judge(const wire::ClockReport& report,
                                         const metadata::Image& image,
                                         std::span<const base::BrokerId> voters, base::Instant now);
  // These two act on a batch that ends in a NoOpRecord.
  void write_to(std::span<metadata::Record> batch, base::Instant now) const;
  void replay(std::span<const metadata::Record> batch, base::Instant now);

 private:
  struct Heard {
    base::Instant at;
    // The node's wall clock less this monotonic one. Nothing when its report may have been late.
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
  // The last agreed time less this monotonic clock. It lags by as long as no controller has run.
  std::optional<std::int64_t> agreed_offset_ms_;
};

}  // namespace moldau::controller
