// Writer is the idempotent producer that stays with a pooled client from holder to holder, so that
// a request or a short connection does not cost a producer id. One loop.
#pragma once

#include <cstddef>
#include <memory>
#include <set>

#include "client/producer.h"
#include "http/client_pool.h"

namespace moldau::intake {

// What a batch needs beside the key, value and headers of its only record.
inline constexpr std::size_t kLoneRecordOverheadBytes = 96;

class Writer final : public console::PooledClient::Kept {
 public:
  // The one that `pooled` has, or a new one. `batch_bytes_max` is the topic's limit.
  static rt::Task<std::shared_ptr<Writer>> of(console::PooledClient* pooled, base::TopicName topic,
                                              std::size_t batch_bytes_max,
                                              client::ProducerOptions options);

  Writer(client::Cluster& cluster, const client::ProducerOptions& options);

  [[nodiscard]] client::Producer& producer() { return producer_; }
  // The holder sets it, and takes it back once it has flushed.
  void deliver_to(client::OnDelivery receiver) { receiver_ = std::move(receiver); }
  rt::Task<> close() override { co_await producer_.close(); }

 private:
  std::size_t batch_bytes_;
  std::set<base::TopicName> topics_;
  client::OnDelivery receiver_;
  client::Producer producer_;
};

// As Cluster::topic(), and creates the topic if auto.create.topics.enable and the ACLs allow it.
[[nodiscard]] rt::Task<client::ClientResult<std::size_t>> count_partitions(client::Cluster* cluster,
                                                                           base::TopicName topic);

}  // namespace moldau::intake
