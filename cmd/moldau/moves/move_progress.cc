#include "cmd/moldau/moves/move_progress.h"

#include <algorithm>
#include <deque>
#include <iostream>
#include <unistd.h>

#include <fmt/core.h>

#include "base/result.h"
#include "client/reassignment_admin.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/moves/cluster_placement.h"
#include "rt/sleep.h"

namespace moldau::cmd {
namespace {

constexpr auto kMovePollInterval = std::chrono::milliseconds(500);
// Between two lines when standard error is a file.
constexpr auto kMoveLogInterval = std::chrono::seconds(5);
// Longer than the window of a throttle, which lets a copy go in bursts.
constexpr auto kMoveRateWindow = std::chrono::seconds(30);

class MoveProgress {
 public:
  MoveProgress() = default;
  MoveProgress(const MoveProgress&) = delete;
  MoveProgress& operator=(const MoveProgress&) = delete;
  ~MoveProgress() {
    if (terminal_ && !samples_.empty()) std::cerr << kErase << std::flush;
  }

  void show(const std::vector<OngoingMove>& moves, base::Instant now) {
    std::int64_t left = 0;
    for (const OngoingMove& ongoing : moves) left += ongoing.bytes_left;
    if (samples_.empty()) next_line_ = now + kMovePollInterval * 2;
    samples_.push_back({.at = now, .bytes_left = left});
    while (now - samples_.front().at > kMoveRateWindow) samples_.pop_front();
    const std::string line = fmt::format("partitions moving: {}, {} to copy{}", moves.size(),
                                         human_bytes(static_cast<double>(left)), estimate());
    if (terminal_) {
      std::cerr << kErase << line << std::flush;
    } else if (now >= next_line_) {
      std::cerr << line << "\n";
      next_line_ = now + kMoveLogInterval;
    }
  }

 private:
  static constexpr std::string_view kErase = "\r\x1b[K";
  struct SizeSample {
    base::Instant at;
    std::int64_t bytes_left = 0;
  };

  // The rate is net of what producers add meanwhile, which is what decides the time left.
  [[nodiscard]] std::string estimate() const {
    const SizeSample& first = samples_.front();
    const SizeSample& last = samples_.back();
    const std::chrono::duration<double> elapsed = last.at - first.at;
    if (first.bytes_left <= last.bytes_left) {
      return elapsed > kMoveRateWindow / 2 ? ", no progress; `moldau check` may say why" : "";
    }
    const double rate = static_cast<double>(first.bytes_left - last.bytes_left) / elapsed.count();
    constexpr double kSecondsMax = 1e9;  // fits base::Duration
    const double seconds = std::min(static_cast<double>(last.bytes_left) / rate, kSecondsMax);
    return fmt::format(", {}/s, {} left", human_bytes(rate),
                       human_duration(std::chrono::seconds(static_cast<int>(seconds) + 1)));
  }

  bool terminal_ = is_terminal(STDERR_FILENO);
  std::deque<SizeSample> samples_;
  base::Instant next_line_;
};

BrokerIds without(BrokerIds ids, const BrokerIds& removed) {
  for (const base::BrokerId id : removed) std::erase(ids, id);
  return ids;
}

}  // namespace

rt::Task<client::ClientResult<std::vector<OngoingMove>>> read_ongoing_moves(
    client::Cluster* cluster) {
  client::ReassignmentAdmin admin(cluster);
  const auto reassignments = CO_TRY(co_await admin.list());
  std::vector<OngoingMove> moves;
  if (reassignments.empty()) co_return moves;
  CO_TRY(co_await cluster->refresh(std::nullopt, cluster->default_deadline()));
  const ClusterDisks disks = co_await read_disks(cluster);
  for (const auto& [id, replicas, adding, removing] : reassignments) {
    OngoingMove ongoing{.move = {.id = id,
                                 .from = without(replicas, adding),
                                 .to = without(replicas, removing),
                                 .bytes = partition_bytes(disks, replicas, id)}};
    for (const base::BrokerId broker : adding) {
      ongoing.bytes_left += ongoing.move.bytes - stored_replica(disks, broker, id).bytes;
    }
    moves.push_back(std::move(ongoing));
  }
  co_return moves;
}

rt::Task<client::ClientResult<void>> wait_for_moves(client::Cluster* cluster,
                                                    rt::StopToken interrupted,
                                                    const MovePlan* only) {
  MoveProgress progress;
  for (;;) {
    auto moves = CO_TRY(co_await read_ongoing_moves(cluster));
    std::erase_if(moves, [only](const OngoingMove& one) {
      return only != nullptr &&
             !std::ranges::binary_search(*only, one.move.id, {}, &PartitionMove::id);
    });
    if (moves.empty()) co_return {};
    progress.show(moves, cluster->loop().now());
    if (!co_await rt::sleep_for(cluster->loop(), kMovePollInterval, interrupted)) {
      co_return std::unexpected(client::Cluster::stopped());
    }
  }
}

}  // namespace moldau::cmd
