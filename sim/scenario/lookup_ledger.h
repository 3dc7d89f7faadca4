// LookupLedger is the model of a topic's keys: each has one writer, whose versions follow each
// other. A lookup must give a version that was committed, and none older than the newest that was
// known to be committed when it began.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::sim {

class LookupLedger {
 public:
  enum class Fate : std::uint8_t {
    kOpen,     // in a transaction whose commit nobody has asked for
    kUnknown,  // it may be committed
    kCommitted,
    kAborted,
  };
  struct Version {
    base::Timestamp time{0};
    bool tombstone = false;
    Fate fate = Fate::kUnknown;
    base::Offset offset{-1};        // when its writer was told
    std::uint64_t known_since = 0;  // the tick at which it became kCommitted
  };
  // What was asked, and when.
  struct Question {
    std::uint64_t tick = 0;
    std::optional<base::Timestamp> at = std::nullopt;
    // Of a fork: the source's offsets from here on are not in it.
    std::optional<base::Offset> below = std::nullopt;
  };
  struct Seen {
    std::size_t number = 0;  // as its header says
    base::Offset offset{0};
    std::optional<std::string> value;
  };

  explicit LookupLedger(std::size_t keys) : keys_(keys) {}

  // Yields its number among the key's versions.
  std::size_t write(std::size_t key, Version version);
  [[nodiscard]] Version& version(std::size_t key, std::size_t number) { return keys_[key][number]; }
  void commit(std::size_t key, std::size_t number);
  [[nodiscard]] static std::string value_of(std::size_t key, std::size_t number);
  [[nodiscard]] std::uint64_t now() const { return tick_; }

  // What is wrong with the answer; empty when nothing is. What it shows counts as committed from
  // then on. `may_lack`: the cluster has said that this past is gone.
  [[nodiscard]] std::string check(std::size_t key, const Question& question,
                                  const std::optional<Seen>& seen, bool may_lack);

 private:
  std::vector<std::vector<Version>> keys_;
  std::uint64_t tick_ = 0;
};

}  // namespace moldau::sim
