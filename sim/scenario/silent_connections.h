// SilentConnections makes single connections between servers go silent while it lives. It draws a
// few kinds of request, and strikes when one of them is sent: a moment drawn by the clock would
// nearly always hit a fetch, and never a rare request. Made outside the loops.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/rng.h"
#include "sim/scenario/servers.h"
#include "sim_runtime/simulation.h"
#include "wire/api_key.h"

namespace moldau::sim {

[[nodiscard]] std::optional<wire::ApiKey> api_key_of_frame(base::Bytes frame);

class SilentConnections {
 public:
  SilentConnections(const Servers& servers, base::Rng rng);
  SilentConnections(const SilentConnections&) = delete;
  SilentConnections& operator=(const SilentConnections&) = delete;
  ~SilentConnections();

  // Resets the connections between all servers that had a silent one, so their requests are
  // retried.
  void reset_all();

 private:
  [[nodiscard]] std::optional<Silence> decide(const Node& from, const Node& to, base::Bytes bytes);

  const Servers* servers_;
  base::Rng rng_;
  std::map<wire::ApiKey, std::uint64_t> once_in_;  // so many requests of a kind
  std::vector<std::pair<const Node*, const Node*>> struck_;
  base::Instant calm_until_;  // the retries after a reset get through
};

}  // namespace moldau::sim
