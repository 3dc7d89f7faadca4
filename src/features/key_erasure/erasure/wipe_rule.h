// Decides when a broker has its journals wiped for an erasure. A journal gets values whenever a
// replica copies them, so only a wipe counts that began after the last such copy. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

namespace moldau::erasure {

// What one request has seen of the topic on this broker. Between two requests a replica may come
// and go, or copy its log again. That changes one of these numbers.
struct BrokerLook {
  bool compacted = false;  // all its replicas are
  std::int64_t placement = 0;
  std::uint64_t past_changes = 0;  // the sum over its logs
  std::size_t left_files = 0;

  friend bool operator==(const BrokerLook&, const BrokerLook&) = default;
};

class WipeRule {
 public:
  enum class Wipe : std::uint8_t {
    kTooEarly,
    kBegin,  // no earlier wipe counts
    kBegun,  // the last one that was begun counts
  };

  [[nodiscard]] Wipe decide(const BrokerLook& look) {
    const bool same = last_ == look;
    last_ = look;
    if (!look.compacted) return Wipe::kTooEarly;
    return same ? Wipe::kBegun : Wipe::kBegin;
  }

  friend bool operator==(const WipeRule&, const WipeRule&) = default;

 private:
  std::optional<BrokerLook> last_;
};

}  // namespace moldau::erasure
