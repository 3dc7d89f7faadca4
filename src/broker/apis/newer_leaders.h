// NewerLeaders sends clients on from a broker that was fenced and cannot learn it, because it does
// not reach the active controller or its metadata disk hangs. Its image still names it as leader
// and coordinator, and a client that asks only this broker would wait until the fault ends.
//
// While the broker has no lease, it asks other brokers for their Metadata. No request waits for
// that. Only a higher leader epoch counts, so a broker that is further behind does no harm. The
// result goes to clients alone: replicas take their roles from the image. Clients ask only after an
// error, and the other brokers may be out of reach, so the broker also lets its clients go. One
// loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <set>

#include "base/ids.h"
#include "base/time.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "wire/metadata_response.h"

namespace moldau::broker {

class ApiContext;

class NewerLeaders {
 public:
  explicit NewerLeaders(ApiContext& shard) : shard_(&shard) {}

  [[nodiscard]] base::BrokerId leader_of(const base::TopicIdPartition& id, base::BrokerId in_image);
  // `response` was made from the image in this turn of the loop.
  void correct(wire::MetadataResponse& response);

  // Decides lets_clients_go() for the whole node. Loop 0.
  rt::Task<> watch(rt::StopToken token);
  // Any loop.
  [[nodiscard]] bool lets_clients_go() const { return lets_go_.load(std::memory_order_relaxed); }

 private:
  // The broker has no lease, and for some seconds another broker has been silent or has not listed
  // it. False while only the controllers are away: then no leader changes.
  [[nodiscard]] bool may_be_replaced();
  void refresh();
  void forget_if_outdated();
  rt::Task<> ask(base::BrokerId peer);
  void learn(const wire::MetadataResponse& response);

  ApiContext* shard_;
  // Only partitions of the image at image_offset_.
  std::map<base::TopicIdPartition, wire::MetadataResponse::MetadataResponsePartition> newer_;
  base::Offset image_offset_;
  std::set<base::BrokerId> asking_;
  // When each peer was first asked, since it last listed this broker.
  std::map<base::BrokerId, base::Instant> unconfirmed_since_;
  std::size_t next_peer_ = 0;
  base::Instant ask_at_;
  base::Instant read_topics_at_;
  std::atomic<bool> lets_go_ = false;
};

}  // namespace moldau::broker
