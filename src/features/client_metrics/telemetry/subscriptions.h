// Which metrics the stored subscriptions ask of one client, and how often (KIP-714). Pure; any
// thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "metadata/image.h"

namespace moldau::telemetry {

// The default push interval. As in Kafka, a longer interval.ms is capped at this value.
inline constexpr base::Milliseconds32 kIntervalDefault{300'000};
// The work limit for matching one label against a pattern. A label that could take more steps
// counts as not matching. A client id may have 32 KB.
inline constexpr std::uint64_t kMatchStepsMax = 20'000'000;

// The attributes of a client, by the names of KIP-714. Subscriptions match these labels, and the
// records of pushed metrics have them as headers. The keys are string constants.
using Labels = std::map<std::string_view, std::string>;

struct Subscription {
  std::string name;
  std::vector<std::string> metrics;
  base::Milliseconds32 interval = kIntervalDefault;
  std::map<std::string, std::string> patterns;  // the pattern that each label must match

  friend bool operator==(const Subscription&, const Subscription&) = default;
};

[[nodiscard]] Subscription read_subscription(std::string name,
                                             const metadata::ConfigValues& values);
[[nodiscard]] std::vector<Subscription> subscriptions_in(const metadata::Image& image);
// Returns why the subscription's patterns cannot be used, or an empty string if they can. The
// controller accepts Java's regular expressions, as Kafka does, and RE2 lacks some of their syntax.
[[nodiscard]] std::string why_unusable(const Subscription& subscription);

// The combination of all subscriptions that match a client: the union of their metrics, and the
// shortest of their push intervals.
struct Terms {
  std::set<std::string> metrics;
  base::Milliseconds32 interval = kIntervalDefault;

  // Returns the subscription id. It is the same on every broker, so a client may push to another
  // broker than the one that it asked.
  [[nodiscard]] std::int32_t id() const;
};

// Combines the subscriptions that match a client. It compiles the patterns, so call it on a worker
// thread.
[[nodiscard]] Terms terms_for(std::span<const Subscription> subscriptions, const Labels& client);

}  // namespace moldau::telemetry
