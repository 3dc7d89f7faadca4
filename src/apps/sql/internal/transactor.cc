// Joining, fencing, sending and committing.
#include "sql/internal/transactor.h"

#include <algorithm>
#include <charconv>

#include <fmt/core.h>

#include "base/result.h"
#include "client/settings_admin.h"

namespace moldau::sql::internal {
namespace {

using client::ClientResult;

// So long a process that died with no successor holds back the readers of its output.
constexpr base::Milliseconds32 kTransactionTimeout{30'000};
constexpr base::Duration kHeartbeatInterval = std::chrono::milliseconds(500);
constexpr std::size_t kUnsentBytesMax = std::size_t{2} << 20;
constexpr int kFencesAtOnce = 8;

}  // namespace

Transactor::Transactor(client::Cluster& cluster, const EnrichmentOptions& options,
                       base::TopicName stream, EnrichmentCounts& committed)
    : cluster_(&cluster),
      options_(&options),
      stream_(std::move(stream)),
      committed_(&committed),
      producer_options_{.compression = options.compression,
                        .buffer_bytes_max = kUnsentBytesMax,
                        .delivery_timeout = kTransactionTimeout},
      member_(cluster, {.group = options.group,
                        .topics = {stream_},
                        .session_timeout = options.session_timeout,
                        .heartbeat_interval = kHeartbeatInterval}) {}

rt::Task<ClientResult<Target>> Transactor::describe(base::TopicName topic) {
  const client::TopicInfo info = CO_TRY(co_await cluster_->topic(topic));
  Target target{.topic = topic,
                .partitions = std::max(1, static_cast<std::int32_t>(info.partitions.size()))};
  client::SettingsAdmin admin(*cluster_);
  // Without the right to see them, Kafka's defaults are the best guess.
  const auto settings = co_await admin.describe_one(client::ConfigResource::kTopic, topic.value());
  for (std::size_t i = 0; settings && i < settings->configs.size(); ++i) {
    const auto& config = settings->configs[i];
    const std::string value = config.value.value_or("");
    if (config.name == "cleanup.policy") target.compacted = value.contains("compact");
    if (config.name != "max.message.bytes") continue;
    std::from_chars(value.data(), value.data() + value.size(), target.batch_bytes_max);
  }
  client::ProducerOptions& producer = producer_options_;
  // Half, because a codec can make a batch larger.
  producer.batch_bytes = std::min(producer.batch_bytes, target.batch_bytes_max / 2);
  producer.record_bytes_max = std::max(producer.record_bytes_max, 2 * target.batch_bytes_max);
  producer.buffer_bytes_max = std::max(producer.buffer_bytes_max, producer.record_bytes_max);
  co_return target;
}

// A member uses the id of its lowest partition. Whoever gets that partition next knows the id, and
// so need not wait until the open transaction of a dead member times out.
client::TransactionOptions Transactor::id_of(base::PartitionIndex partition) const {
  return {.id = base::TransactionalId(
              fmt::format("{}-{}-{}", options_->group.view(), stream_.view(), partition.value())),
          .timeout = kTransactionTimeout};
}

rt::Task<> Transactor::fence(std::vector<base::PartitionIndex>* partitions) {
  while (!partitions->empty()) {
    client::TransactionalProducer successor(*cluster_, id_of(partitions->back()));
    partitions->pop_back();
    // The timeout does the same, later.
    if (!co_await successor.init()) partitions->clear();
    co_await successor.close();
  }
}

rt::Task<ClientResult<Transactor::Positions>> Transactor::begin_term(rt::StopToken cancelled) {
  const bool joins = member_.must_join();
  while (member_.must_join()) CO_TRY(co_await member_.join(cancelled));
  // Kept: a member that has lost its place has no generation, and a commit without one is taken.
  place_ = {.group = options_->group,
            .member_id = member_.member_id(),
            .generation = member_.generation()};
  const std::vector<base::TopicPartition> own = member_.partitions();
  sent_.clear();
  if (own.empty()) co_return sent_;
  producer_ = std::make_unique<client::TransactionalProducer>(
      *cluster_, id_of(own.front().partition), producer_options_);
  CO_TRY(co_await producer_->init());
  std::vector<base::PartitionIndex> others;
  for (std::size_t i = 1; joins && i < own.size(); ++i) others.push_back(own[i].partition);
  rt::Scope fences(cluster_->loop());
  for (int i = 0; i < kFencesAtOnce; ++i) fences.spawn(fence(&others));
  co_await fences.join();
  for (const auto& one : CO_TRY(co_await producer_->committed(options_->group, own))) {
    sent_[one.partition.partition] = one.offset;
  }
  if (sent_.size() == own.size()) co_return sent_;
  co_return client::fail(client::ClientErrorKind::kMalformed,
                         "OffsetFetch: a partition is not in the response");
}

rt::Task<ClientResult<bool>> Transactor::write(const Piece* piece) {
  if (producer_ == nullptr) co_return !member_.must_join();
  bool first = true;
  for (const OutputRecord& one : piece->output->records()) {
    const base::TopicName& topic =
        one.dead && options_->dead_letter ? *options_->dead_letter : options_->into;
    // Only send() looks whether the topic has new partitions.
    if (!std::exchange(first, false) && producer_->try_send(topic, one.record, one.partition)) {
      continue;
    }
    CO_TRY(co_await producer_->send(topic, one.record, one.partition));
  }
  for (const auto& [partition, offset] : piece->positions) {
    if (sent_[partition] != offset) pending_[partition] = offset;
  }
  uncommitted_.add(piece->counts);
  const bool dealt_anew = member_.must_join();
  if (piece->commit_now || dealt_anew || cluster_->loop().now() >= commit_at_) {
    CO_TRY(co_await commit());
  }
  co_return !dealt_anew;
}

rt::Task<Transactor::Done> Transactor::commit() {
  if (pending_.empty()) co_return {};
  std::vector<client::GroupOffset> offsets;
  for (const auto& [partition, offset] : pending_) {
    offsets.push_back({.partition = {.topic = stream_, .partition = partition}, .offset = offset});
  }
  CO_TRY(co_await producer_->send_offsets(place_, std::move(offsets)));
  CO_TRY(co_await producer_->commit());
  for (const auto& [partition, offset] : pending_) sent_[partition] = offset;
  pending_.clear();
  committed_->add(std::exchange(uncommitted_, {}));
  commit_at_ = cluster_->loop().now() + options_->commit_interval;
  co_return {};
}

rt::Task<> Transactor::end_term(bool last) {
  pending_.clear();
  uncommitted_ = {};
  if (producer_ == nullptr) co_return;
  // If it fails, the next term or the timeout ends the transaction.
  const Done aborted = co_await producer_->abort();
  // A commit is confirmed before its markers are written, and init() only after.
  if (aborted && last) static_cast<void>(co_await producer_->init());
  co_await producer_->close();
  producer_.reset();
}

rt::Task<> Transactor::leave() {
  // A coordinator that does not hear it learns it when the session ends.
  static_cast<void>(co_await member_.leave());
  co_await member_.close();
}

}  // namespace moldau::sql::internal
