// What a decision sees: the latest state, this node's settings, and the brokers' sessions; with the
// questions that several decisions ask. Constant while a decision is made.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "config/layers.h"
#include "config/value.h"
#include "controller/controller.h"
#include "controller/internal/state.h"
#include "metadata/rack_rules.h"
#include "wire/error_code.h"

namespace moldau::controller {

// A Kafka error with the message that goes with it.
struct ApiError {
  wire::ErrorCode code = wire::ErrorCode::kNone;
  std::optional<std::string> message;

  [[nodiscard]] bool failed() const { return code != wire::ErrorCode::kNone; }
};

[[nodiscard]] inline std::unexpected<ApiError> refuse(wire::ErrorCode code, std::string message) {
  return std::unexpected(ApiError{.code = code, .message = std::move(message)});
}

// Kafka leaves out messages that only repeat the code.
[[nodiscard]] inline ApiError over_quota() {
  return {.code = wire::ErrorCode::kThrottlingQuotaExceeded, .message = std::nullopt};
}

// Topics, partitions and tokens leave an eighth of moldau.metadata.bytes. When clients have filled
// the rest, an administrator can still deny them and change settings.
enum class Claim : std::uint8_t { kBulk, kAdministration };

class View {
 public:
  View(const State& state_of, const Settings& settings_of, const Sessions& sessions_of,
       std::optional<CallersRoom> room = {}, FullLimits* full = nullptr)
      : state(state_of), settings(settings_of), sessions(sessions_of), room_(room), full_(full) {}

  const State& state;
  const Settings& settings;
  const Sessions& sessions;

  [[nodiscard]] const metadata::Image& image() const { return state.image; }
  [[nodiscard]] metadata::MetadataVersion version() const {
    return state.image.metadata_version().value_or(metadata::MetadataVersion());
  }
  [[nodiscard]] bool is_active(base::BrokerId broker) const;
  // Where a new replica on this broker goes, when the broker does not say.
  [[nodiscard]] base::DirectoryId default_directory(base::BrokerId broker) const;
  // Values that topics fall back to, dynamic ones of this controller and of the cluster included.
  [[nodiscard]] config::Layers layers() const;
  // Single values of a topic, without resolving all of them: these are asked for each partition,
  // mostly of one topic after the other.
  [[nodiscard]] metadata::Minimum minimum(const metadata::Topic& topic) const {
    return leader_rules(topic).minimum;
  }
  [[nodiscard]] bool unclean_election(const metadata::Topic& topic) const {
    return leader_rules(topic).unclean_election;
  }
  // kStaleBrokerEpoch unless this is the broker's registration.
  [[nodiscard]] ApiError check_broker_epoch(base::BrokerId broker, base::BrokerEpoch epoch) const;
  // A record in the version that the finalized metadata.version asks for.
  [[nodiscard]] metadata::Record record(wire::MetadataRecord record) const;
  // Appends what the links store together with the records from `first` on.
  void add_link_notes(std::vector<metadata::Record>& records, std::size_t first) const;
  // Takes room within moldau.metadata.bytes for the records from `first` on, which are one item of
  // a request. Without room it removes them and returns kPolicyViolation. What does not grow always
  // fits. Every decision that stores something for a client calls it.
  [[nodiscard]] ApiError admit(std::vector<metadata::Record>& records, std::size_t first,
                               Claim claim) const;
  // Up to which the caller may fill the cluster.
  [[nodiscard]] std::size_t partitions_max() const {
    const auto max = static_cast<std::size_t>(settings.topics.partitions_in_cluster_max);
    return room_ ? std::min(max, image().partition_count() + room_->partitions) : max;
  }
  void note_full(bool FullLimits::* limit) const {
    if (full_ != nullptr) full_->*limit = true;
  }
  // A request that only validates loses nothing at a limit, so it counts as no refusal.
  [[nodiscard]] View dry_run_if(bool validate_only) const {
    return {state, settings, sessions, room_, validate_only ? nullptr : full_};
  }
  // What one response may list beside what it must.
  [[nodiscard]] std::size_t response_bytes_max() const {
    return static_cast<std::size_t>(settings.controller.metadata_bytes_max / 4);
  }

 private:
  struct LeaderRules {
    base::TopicId topic;
    metadata::Minimum minimum;
    bool unclean_election = false;
  };
  [[nodiscard]] const LeaderRules& leader_rules(const metadata::Topic& topic) const;
  // The topic's override, else the broker's value of the same name; null if neither is set.
  [[nodiscard]] config::Value topic_value(const metadata::Topic& topic, std::string_view key) const;

  std::optional<CallersRoom> room_;
  FullLimits* full_;
  mutable std::optional<LeaderRules> last_rules_;  // of the topic that was asked for last
  mutable std::int64_t admitted_bytes_ = 0;        // of earlier items of this decision
};

}  // namespace moldau::controller
