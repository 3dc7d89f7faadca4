// Writes in rounds, with one batch for each partition.
#include "telemetry_host/push_writer.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "apis/internal_replicas.h"
#include "base/result.h"
#include "client/partitioner.h"
#include "config/memory_budget.h"
#include "record/builder.h"
#include "rt/sleep.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"

namespace moldau::broker {
namespace {

constexpr base::Milliseconds32 kPushWriteTimeout{10'000};
constexpr base::Duration kPushRetryPause = std::chrono::milliseconds(250);
constexpr base::Duration kPushFlushTime = std::chrono::seconds(2);
constexpr std::size_t kPushBatchBytes = std::size_t{1} << 20;
// A push needs no ACL and counts for no quota of bytes, so only retention bounds the topic.
constexpr std::int64_t kPushPartitionBytesMax = std::int64_t{1} << 30;

std::size_t queued_bytes_max(const config::BrokerConfig& config) {
  const std::int64_t share =
      config::limit_for(config.layers, config::MemoryUse::kSyslogMessages, kQueuedPushBytesMax);
  return static_cast<std::size_t>(
      std::max(share, std::int64_t{2} * config.intake.telemetry_bytes_max));
}

record::Result<base::SharedBytes> batch_of(const std::list<TakenPush>& pushes) {
  record::BatchBuilder builder({});
  for (const TakenPush& push : pushes) {
    std::vector<record::NewHeader> headers;
    headers.reserve(push.labels.size());
    for (const auto& [name, value] : push.labels) headers.push_back({name, base::as_bytes(value)});
    TRY(builder.add({.timestamp = push.timestamp,
                     .key = base::as_bytes(push.key),
                     .value = push.metrics.span(),
                     .headers = headers}));
  }
  record::CodecContexts contexts;
  return TRY(builder.finish(contexts)).flatten();
}

}  // namespace

std::size_t TakenPush::bytes() const {
  constexpr std::size_t kOverheadBytes = 1280;
  std::size_t sum = kOverheadBytes + metrics.size();
  for (const auto& [name, value] : labels) sum += value.size();
  return sum;
}

PushWriter::PushWriter(BrokerServices& broker)
    : broker_(&broker),
      loop_(&broker.loop0()),
      topic_(broker.config().intake.client_metrics_topic),
      level_{.max = queued_bytes_max(broker.config())},
      drained_(*loop_),
      log_(*loop_, "broker", 1),
      scope_(*loop_) {}

rt::Task<> PushWriter::add(TakenPush push) {
  if (scope_.stop_requested()) {
    ++dropped_;
    co_return;
  }
  if (!reserve_.try_take(push.owner, push.bytes(), level_)) {
    co_return note_loss(1, std::to_string(level_.used) +
                               " bytes already wait for the topic; check its partitions, or "
                               "subscribe to fewer metrics");
  }
  level_.used += push.bytes();
  queue_.push_back(std::move(push));
  if (!std::exchange(draining_, true)) scope_.spawn(drain());
}

rt::Task<> PushWriter::flush() {
  if (draining_) co_await drained_.wait(loop_->now() + kPushFlushTime);
}

void PushWriter::check_health(Health& health) const {
  if (last_loss_.empty() || loop_->now() - lost_at_ > kRefusalNotice) return;
  health.add(HealthKind::kClientMetricsLost, "topic " + topic_.value(), last_loss_);
}

rt::Task<> PushWriter::drain() {
  while (!queue_.empty() && !scope_.stop_requested()) {
    const ImagePtr image = broker_->image();
    const metadata::Topic* topic = image->topic(topic_.view());
    if (topic != nullptr && topic->partitions.size() > 0) {
      co_await write_round(topic);
    } else if (broker_->config().topics.auto_create) {
      co_await create_topic();
    } else {
      drop(std::exchange(queue_, {}),
           "the topic does not exist, and auto.create.topics.enable is false; create it");
    }
    if (std::exchange(retrying_, false)) {
      co_await rt::sleep_for(*loop_, kPushRetryPause, scope_.token());
    }
  }
  ASSERT(!queue_.empty() || level_.used == 0);
  draining_ = false;
  drained_.notify_all();
}

rt::Task<> PushWriter::create_topic() {
  if (!co_await await_default_replicas(broker_, broker_->loop0().now() + kPushWriteTimeout)) {
    retry(std::exchange(queue_, {}), "the topic waits for brokers that are starting");
    co_return;
  }
  wire::CreateTopicsRequest request;
  request.timeout_ms = kPushWriteTimeout;
  auto& topic = request.topics.emplace_back();
  topic.name = topic_;
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  auto& bound = topic.configs.emplace_back();
  bound.name = "retention.bytes";
  bound.value = std::to_string(kPushPartitionBytesMax);
  const auto response =
      co_await broker_->controller_channel().call<wire::CreateTopicsResponse>(std::move(request));
  std::string why = "this broker does not know the topic yet";
  if (!response || response->topics.empty()) {
    why = "no controller responds to the creation of the topic";
  } else if (const auto& created = response->topics.front();
             created.error_code != wire::ErrorCode::kNone &&
             created.error_code != wire::ErrorCode::kTopicAlreadyExists) {
    why = "this broker cannot create the topic (" +
          created.error_message.value_or(std::string(wire::name(created.error_code))) +
          "); create it";
  }
  retry(std::exchange(queue_, {}), why);
}

rt::Task<> PushWriter::write_round(const metadata::Topic* topic) {
  struct Batch {
    Pushes pushes;
    std::size_t offered_bytes = 0;  // also of those that stay, so that no later push passes them
  };
  const std::size_t bytes_max = std::min(
      kPushBatchBytes,
      static_cast<std::size_t>(broker_->publisher().topic_config(*topic)->message_bytes_max));
  std::map<base::PartitionIndex, Batch> batches;
  for (auto next = queue_.begin(); next != queue_.end();) {
    const auto push = next++;
    Batch& batch =
        batches[client::partition_of_key(base::as_bytes(push->key), topic->partitions.size())];
    batch.offered_bytes += push->bytes();
    if (batch.pushes.empty() || batch.offered_bytes <= bytes_max) {
      batch.pushes.splice(batch.pushes.end(), queue_, push);
    }
  }
  rt::Scope writes(*loop_);
  for (auto& [index, batch] : batches) {
    const metadata::Partition* partition = topic->partitions.find(index);
    if (partition == nullptr || !partition->has_leader()) {
      retry(std::move(batch.pushes),
            base::TopicPartition{topic_, index}.to_string() + " has no leader");
    } else {
      writes.spawn(
          write_batch({topic_, {topic->id, index}, partition->leader}, std::move(batch.pushes)));
    }
  }
  co_await writes.join();
}

rt::Task<> PushWriter::write_batch(LedPartition target, Pushes pushes) {
  using enum wire::ErrorCode;
  if (scope_.stop_requested()) co_return retry(std::move(pushes), "the broker stops");
  auto batch = batch_of(pushes);
  if (!batch) co_return drop(pushes, batch.error().message);
  const ProduceOutcome outcome =
      co_await produce_as_node(&broker_->shard(0), target, std::move(*batch), kPushWriteTimeout);
  if (outcome.error == kNone) {
    written_ += pushes.size();
    co_return release(pushes);
  }
  std::string why = base::TopicPartition{topic_, target.id.partition}.to_string() + " gives " +
                    std::string(wire::name(outcome.error));
  if (!outcome.message.empty()) why += " (" + outcome.message + ")";
  if (outcome.error == kMessageTooLarge) why += "; raise its max.message.bytes";
  if (outcome.error == kTopicAuthorizationFailed) why += "; allow the brokers to write it";
  if (wire::is_retriable(outcome.error)) co_return retry(std::move(pushes), why);
  drop(pushes, why);
}

void PushWriter::retry(Pushes pushes, const std::string& why) {
  const auto young = std::ranges::find_if(pushes, [now = loop_->now()](const TakenPush& push) {
    return now - push.came < kPushAgeMax;
  });
  queue_.splice(queue_.begin(), pushes, young, pushes.end());
  if (!pushes.empty()) drop(pushes, why);
  retrying_ = true;
}

void PushWriter::drop(const Pushes& pushes, const std::string& why) {
  note_loss(pushes.size(), why);
  release(pushes);
}

void PushWriter::note_loss(std::size_t count, const std::string& why) {
  dropped_ += count;
  last_loss_ = why;
  lost_at_ = loop_->now();
  log_.write(base::LogLevel::kWarn, "dropping client metrics for topic {}: {}",
             {topic_.value(), why});
}

void PushWriter::release(const Pushes& pushes) {
  for (const TakenPush& push : pushes) {
    reserve_.gave_back(push.owner, push.bytes());
    level_.used -= push.bytes();
  }
}

}  // namespace moldau::broker
