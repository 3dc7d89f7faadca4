// Failback is a topic of the swarm's cluster that fails over to the standby. The old writer takes
// more records, its divergent tail, and fails back while the swarm strikes. From then on it must
// never serve that tail again, and has to keep it in a side topic. What yields false has found a
// problem. Called from outside the loops.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "rt/scope.h"
#include "sim/scenario/region_writer.h"
#include "sim/scenario/served_topic.h"
#include "sim/scenario/standby.h"
#include "tiering/status.h"

namespace moldau::sim {

inline constexpr std::string_view kFailbackTopic = "orders";

class Failback {
 public:
  // Both outlive it.
  Failback(ClusterWorld& world, Standby& standby, base::Rng rng);
  Failback(const Failback&) = delete;
  Failback& operator=(const Failback&) = delete;
  ~Failback();

  // Creates the topic, and writes to it.
  [[nodiscard]] bool begin(RegionSettings configs);
  // Of a whole cluster. The two clusters meet again some seconds later.
  [[nodiscard]] bool fail_over();
  // Stops the clients.
  [[nodiscard]] bool finish();
  // After finish(), of a whole cluster.
  [[nodiscard]] bool verify();

 private:
  enum Writer : std::size_t { kBefore, kTail, kAfter };

  void start(Writer writer, Site site);
  [[nodiscard]] bool stop(Writer writer);
  [[nodiscard]] bool await_records(Writer writer);
  [[nodiscard]] bool is_of(Writer writer, const LoggedRecord& record) const;
  // Of the first partition's leader in the swarm's cluster, if the topic is tiered.
  [[nodiscard]] std::optional<tiering::Status> tier_status() const;
  [[nodiscard]] bool store_tail();
  rt::Task<> follow(base::Rng rng);
  void check_served(const ServedTopic& served);
  void check_once(Writer writer, const ServedTopic& served, const std::string& topic);

  ClusterWorld* world_;
  Standby* standby_;
  base::Rng rng_;
  std::string topic_{kFailbackTopic};
  Node* clients_;
  std::array<RegionWriter, 3> writers_;
  base::Offset cut_{0};  // where the tail of the first partition begins
  bool tail_stored_ = false;
  std::set<std::size_t> failed_back_;  // partitions that have served the new writer's records
  std::optional<EventQueue::Ticket> meeting_;
  bool following_ = false;
  bool finishing_ = false;
  rt::Scope scope_;
};

}  // namespace moldau::sim
