// Decides whether an erasure is done, and what remains. The driver asks every broker (a survey) and
// reads the topic, as Verdict::next() says, and hands in what it has seen. Pure; any loop.
//
// An erasure is done after three steps in a row: a survey finds nothing, a read finds no value up
// to the log ends of that survey, and a second survey finds nothing. A survey is no snapshot, and
// a replica may copy values from one that is compacted a moment later, or drop records that no read
// has seen. The second survey begins when no such source is left.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "wire/compact_logs_response.h"

namespace moldau::erasure {

// The words for Remaining::place, which responses and receipts have (frozen).
inline constexpr std::string_view kInReplica = "replica";
inline constexpr std::string_view kInFile = "file";
inline constexpr std::string_view kInStore = "store";
inline constexpr std::string_view kInTopic = "topic";  // also the kind of such a copy
inline constexpr std::string_view kWrittenAgain = "key";

struct Remaining {
  std::string place;
  base::BrokerId broker = base::kNoBroker;
  std::string reason;
  bool lasting = false;  // waiting does not help

  friend bool operator==(const Remaining&, const Remaining&) = default;
};

using Offsets = std::map<base::PartitionIndex, base::Offset>;

// What all brokers have said to one round of CompactLogs.
struct Survey {
  std::vector<wire::CompactLogsResponse> responses;  // those without an error
  std::vector<Remaining> failures;                   // of the other brokers that were asked
};

// A read of all partitions, aborted records included.
struct Reading {
  Offsets ends;                    // it has seen all records below these
  std::vector<Remaining> remains;  // values of the keys, or why it has ended early
};

[[nodiscard]] std::vector<Remaining> remaining_in(const Survey& survey, std::string_view topic);

class Verdict {
 public:
  enum class Step : std::uint8_t {
    kSurvey,
    kReadAll,
    kReadOn,  // from where the last read has ended
    kErased,
    kGiveUp,
  };

  explicit Verdict(std::string topic) : topic_(std::move(topic)) {}

  [[nodiscard]] Step next() const { return next_; }
  // Empty when the erasure is done, and during its last two steps.
  [[nodiscard]] const std::vector<Remaining>& remaining() const { return remaining_; }

  void surveyed(const Survey& survey);
  void read(const Reading& reading);

  friend bool operator==(const Verdict&, const Verdict&) = default;

 private:
  std::string topic_;
  Step next_ = Step::kSurvey;
  std::vector<Remaining> remaining_;
  // While surveys find nothing: how far the logs reached in the first of them.
  std::optional<Offsets> log_ends_;
  bool has_read_ = false;  // everything, since all replicas are compacted
  bool has_read_ends_ = false;
};

}  // namespace moldau::erasure
