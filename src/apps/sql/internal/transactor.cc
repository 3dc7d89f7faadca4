// Joining, fencing, sending and committing.
#include "sql/internal/transactor.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/result.h"

namespace moldau::sql::internal {
namespace {

using client::ClientResult;

// So long a process that died with no successor holds back the readers of its output.
constexpr base::Milliseconds32 kTransactionTimeout{30'000};
constexpr base::Duration kHeartbeatInterval = std::chrono::milliseconds(500);
constexpr std::size_t kUnsentBytesMax = std::size_t{2} << 20;
constexpr int kFencesAtOnce = 8;
constexpr client::DeliveryTag kDeadLetterTag = 1;

}  // namespace

bool is_too_large(const client::ClientError& error) {
  return error.code == wire::ErrorCode::kMessageTooLarge ||
         error.code == wire::ErrorCode::kRecordListTooLarge;
}

Transactor::Transactor(client::Cluster& cluster, const EnrichmentOptions& options,
                       base::TopicName stream, EnrichmentCounts& committed)
    : cluster_(&cluster),
      options_(&options),
      stream_(std::move(stream)),
      committed_(&committed),
      producer_options_{.compression = options.compression,
                        .record_bytes_max = kUnsentBytesMax,
                        .buffer_bytes_max = kUnsentBytesMax,
                        .delivery_timeout = kTransactionTimeout},
      member_(cluster, {.group = options.group,
                        .topics = {stream_},
                        .session_timeout = options.session_timeout,
                        .heartbeat_interval = kHeartbeatInterval}) {}

rt::Task<ClientResult<Target>> Transactor::describe(base::TopicName topic) {
  const Target target = CO_TRY(
      co_await schema_client::ask_target(cluster_, std::move(topic), options_->other_registry));
  client::ProducerOptions& producer = producer_options_;
  // Half, because a codec can make a batch larger.
  producer.batch_bytes = std::min(producer.batch_bytes, target.batch_bytes_max / 2);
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
  refused_batch_.reset();
  refusal_.reset();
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
      *cluster_, id_of(own.front().partition), producer_options_,
      [this](const client::Delivery& delivery) { note_delivery(delivery); });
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

void Transactor::note_delivery(const client::Delivery& delivery) {
  if (delivery.base_offset || refused_batch_) return;
  const client::ClientError& error = delivery.base_offset.error();
  if (is_too_large(error) || error.code == wire::ErrorCode::kInvalidRecord ||
      error.code == wire::ErrorCode::kInvalidTimestamp) {
    refused_batch_ = RefusedBatch{.error = error,
                                  .records = delivery.tags.size(),
                                  .of_dead_letter = delivery.tags.front() == kDeadLetterTag};
  }
}

rt::Task<ClientResult<bool>> Transactor::write(const Piece* piece) {
  written_at_ = cluster_->loop().wall_now();
  if (producer_ == nullptr) co_return !member_.must_join();
  // The producer's buffer is small until a record needs more, which takes a new producer.
  if (const std::size_t needed = 2 * piece->output->bytes();
      needed > producer_options_.record_bytes_max) {
    producer_options_.record_bytes_max = producer_options_.buffer_bytes_max = 2 * needed;
    CO_TRY(co_await commit());
    co_return false;
  }
  ASSERT(piece->counts.read <= room());
  uncommitted_.add(piece->counts);
  const ClientResult<bool> stays = co_await send(piece);
  if (stays || !refused_batch_) co_return stays;
  const RefusedBatch& batch = *refused_batch_;
  // Without DescribeConfigs, batches may be too large for a topic that takes each of their records.
  const bool splits = is_too_large(batch.error) && batch.records > 1;
  if (splits) {
    producer_options_.batch_bytes /= 2;
  } else {
    search_.refused(uncommitted_.read);
  }
  refusal_ = Refusal{.error = batch.error,
                     .alone = !splits && uncommitted_.read == 1,
                     .of_dead_letter = batch.of_dead_letter};
  co_return stays;
}

rt::Task<ClientResult<bool>> Transactor::send(const Piece* piece) {
  bool first = true;
  for (const OutputRecord& one : piece->output->records()) {
    const base::TopicName& topic =
        one.dead && options_->dead_letter ? *options_->dead_letter : options_->into;
    const client::DeliveryTag tag = one.dead ? kDeadLetterTag : 0;
    // Only send() looks whether the topic has new partitions.
    if (!std::exchange(first, false) &&
        producer_->try_send(topic, one.record, one.partition, tag)) {
      continue;
    }
    CO_TRY(co_await producer_->send(topic, one.record, one.partition, tag));
  }
  for (const auto& [partition, offset] : piece->positions) {
    if (sent_[partition] != offset) pending_[partition] = offset;
  }
  const bool dealt_anew = member_.must_join();
  if (piece->commit_now || dealt_anew || room() == 0 || cluster_->loop().now() >= commit_at_) {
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
  search_.committed(uncommitted_.read);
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
