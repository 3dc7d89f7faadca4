// PushWriter queues the metrics that clients push, and appends them to the client metrics topic
// with the node's own rights. It drops a push that finds no room in the queue or cannot be written
// in time, so no client waits for the topic. Loop 0.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <string>

#include "apis/broker_services.h"
#include "apis/records/own_produce.h"
#include "base/pool_reserve.h"
#include "rt/scope.h"
#include "server/paced_log.h"
#include "telemetry/subscriptions.h"

namespace moldau::broker {

inline constexpr std::int64_t kQueuedPushBytesMax = std::int64_t{32} << 20;
// A push whose write fails is retried only while it is younger than this, which is longer than a
// change of leader takes.
inline constexpr base::Duration kPushAgeMax = std::chrono::seconds(30);

struct TakenPush {
  std::string key;
  base::SharedBytes metrics;
  telemetry::Labels labels;
  base::PoolOwner owner{};
  base::Instant came;
  base::Timestamp timestamp;

  // Returns an upper bound of the push's size, in memory or in a batch.
  [[nodiscard]] std::size_t bytes() const;
};

class PushWriter {
 public:
  explicit PushWriter(BrokerServices& broker);

  // Queues a push, and never waits. It returns a task only so that rt::call() can run it.
  rt::Task<> add(TakenPush push);
  // Waits a short time for the queue to empty.
  rt::Task<> flush();
  void stop() { scope_.stop(); }
  rt::Task<> join() { co_await scope_.join(); }

  void check_health(Health& health) const;
  [[nodiscard]] std::uint64_t written() const { return written_; }
  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }

 private:
  using Pushes = std::list<TakenPush>;

  rt::Task<> drain();
  rt::Task<> create_topic();
  rt::Task<> write_round(const metadata::Topic* topic);
  rt::Task<> write_batch(LedPartition target, Pushes pushes);
  void retry(Pushes pushes, const std::string& why);
  void drop(const Pushes& pushes, const std::string& why);
  void note_loss(std::size_t count, const std::string& why);
  void release(const Pushes& pushes);

  BrokerServices* broker_;
  rt::Loop* loop_;
  base::TopicName topic_;
  Pushes queue_;
  // The bytes in use by `queue_` and by the batches that are being written, and their limit.
  base::PoolLevel level_;
  base::PoolReserve reserve_;
  bool draining_ = false;
  bool retrying_ = false;
  rt::Signal drained_;
  std::uint64_t written_ = 0;
  std::uint64_t dropped_ = 0;
  std::string last_loss_;
  base::Instant lost_at_;
  PacedLog log_;
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

}  // namespace moldau::broker
