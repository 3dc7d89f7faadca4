// `moldau consume --share-group`: a record is accepted only once the reader of the output has it.
#include <algorithm>
#include <limits>
#include <utility>

#include "client/admin.h"
#include "client/group_admin.h"
#include "client/share_consumer.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/records/consume_run.h"

namespace moldau::cmd {
namespace {

// How soon a stop is noticed. With --count it is also how long a leader without records holds up
// the next one.
constexpr auto kShareWait = std::chrono::milliseconds(200);
// Kafka tells no start offset for a partition in which the group has acknowledged nothing. After so
// many empty fetches such a partition counts as having nothing for it.
constexpr std::uint64_t kEmptyFetchesOfEnd = 10;
// Far more than a usual fetch brings, because no lock is renewed during such a flush.
constexpr std::size_t kShareFlushBytes = std::size_t{16} << 20;

base::Duration renewal_interval(const client::RecordLock& lock) {
  return std::max<base::Duration>(lock.acquisition->lock_time / 3, kShareWait);
}

// A leader of Moldau stores the start offset once it has found it, which may need a slow store.
rt::Task<bool> is_led_by_kafka(client::Cluster* cluster, base::TopicPartition partition) {
  const auto topic = co_await cluster->topic(partition.topic);
  const auto index = static_cast<std::size_t>(partition.partition.value());
  if (!topic || index >= topic->partitions.size()) co_return false;
  const auto channel = co_await cluster->channel(topic->partitions[index].leader);
  co_return channel && !(*channel)->common_version(wire::ApiKey::kVisitSource, 0, 0).has_value();
}

}  // namespace

rt::Task<client::ClientResult<void>> ConsumeRun::read_shared() {
  if (plan_.until) CO_TRY(co_await find_share_ends());
  client::ShareConsumer consumer(
      cluster_->loop(), cluster_->options(),
      {.group = base::GroupId(plan_.share_group), .topics = plan_.topics, .wait_max = kShareWait});
  Result result = co_await follow_share(&consumer);
  // What the last fetches bring is printed too: given back, it would come nearer to its limit.
  co_await consumer.commit();
  if (result) result = co_await print_acquired(&consumer);
  co_await consumer.leave();
  note_unconfirmed(consumer);
  co_await consumer.close();
  if (result && unconfirmed_ > 0) {
    progress_.clear();
    print_error(human_count(unconfirmed_) +
                " printed records may be delivered again, since their acceptance was not "
                "confirmed: " +
                unconfirmed_why_);
  }
  co_return result;
}

rt::Task<client::ClientResult<void>> ConsumeRun::follow_share(client::ShareConsumer* consumer) {
  rt::Loop& loop = cluster_->loop();
  base::Instant look_at = loop.now();
  while (!enough()) {
    std::optional<std::int32_t> wanted;
    if (plan_.count) {
      wanted = static_cast<std::int32_t>(std::min<std::uint64_t>(
          *plan_.count - printed_, std::numeric_limits<std::int32_t>::max()));
    }
    CO_TRY(co_await consumer->fetch(loop.now() + kShareWait, wanted));
    const std::uint64_t before = printed_;
    CO_TRY(co_await print_acquired(consumer));
    note_unconfirmed(*consumer);
    if (printed_ == before) out_.check_reader();
    if (printed_ == 0 && consumer->empty_fetches() > 0) say_waiting();
    if (progress_.due()) progress_.show(read_, "");
    if (!plan_.until || loop.now() < look_at) continue;
    if (CO_TRY(co_await reached_share_ends(consumer->empty_fetches()))) break;
    look_at = loop.now() + kShareWait;
  }
  co_return {};
}

// A record that is not printed stays locked, and goes back to the group with the session.
rt::Task<client::ClientResult<void>> ConsumeRun::print_acquired(client::ShareConsumer* consumer) {
  std::vector<client::RecordLock> locks;
  Result printed = co_await append_acquired(consumer, &locks);
  if (locks.empty()) co_return printed;
  // A slow reader must not get the same records again and again.
  while (!co_await out_.finish_by(cluster_->loop().now() + renewal_interval(locks.front()))) {
    if (printed) printed = co_await append_acquired(consumer, &locks);
    for (const client::RecordLock& lock : locks)
      consumer->acknowledge(lock, client::Verdict::kRenew);
    co_await consumer->commit();
  }
  if (!co_await out_.deliver()) co_return printed;
  for (const client::RecordLock& lock : locks)
    consumer->acknowledge(lock, client::Verdict::kAccept);
  co_return printed;
}

rt::Task<client::ClientResult<void>> ConsumeRun::append_acquired(
    client::ShareConsumer* consumer, std::vector<client::RecordLock>* locks) {
  client::AcquiredRecord one;
  while (printed_ != plan_.count && CO_TRY(consumer->next(one))) {
    const base::TopicPartition& partition = one.lock.acquisition->partition;
    count_read(one.record);
    for (const RecordPart part : {RecordPart::kKey, RecordPart::kValue}) {
      if (try_decode(partition, part, one.record)) continue;
      CO_TRY(co_await decode(&partition, part, &one.record));
    }
    append(partition, one.record);
    ++printed_;
    locks->push_back(one.lock);
    if (out_.text().size() >= kShareFlushBytes) co_await out_.flush();
  }
  co_return {};
}

void ConsumeRun::note_unconfirmed(client::ShareConsumer& consumer) {
  for (const client::AcknowledgeOutcome& outcome : consumer.take_outcomes()) {
    if (outcome.result) continue;
    unconfirmed_ += static_cast<std::uint64_t>(std::ranges::count(
        outcome.acknowledgements, client::Verdict::kAccept, &client::Acknowledgement::verdict));
    unconfirmed_why_ = outcome.result.error().message;
  }
}

rt::Task<client::ClientResult<void>> ConsumeRun::find_share_ends() {
  for (const base::TopicName& name : plan_.topics) {
    const client::TopicInfo topic = CO_TRY(co_await cluster_->topic(name));
    std::int32_t index = 0;
    for (const auto& said : co_await client::Admin(*cluster_).offsets(topic)) {
      const client::OffsetRange range = CO_TRY(said);
      const base::TopicPartition id{.topic = name, .partition = base::PartitionIndex(index++)};
      if (range.earliest < range.latest) share_ends_[id] = range.latest;
    }
  }
  co_return {};
}

// Whether the group, by any of its members, has finished what was there at the start.
rt::Task<client::ClientResult<bool>> ConsumeRun::reached_share_ends(std::uint64_t empty_fetches) {
  const auto starts = co_await client::GroupAdmin(*cluster_).committed(
      base::GroupId(plan_.share_group), client::OffsetKind::kShareStart);
  if (!starts && starts.error().code == wire::ErrorCode::kGroupIdNotFound) co_return false;
  if (!starts) co_return std::unexpected(starts.error());
  for (const auto& [partition, end] : share_ends_) {
    const auto start =
        std::ranges::lower_bound(*starts, partition, {}, &client::CommittedOffset::partition);
    const bool told = start != starts->end() && start->partition == partition;
    if (told) {
      if (start->offset < end && start->unfinished != 0) co_return false;
    } else if (empty_fetches < kEmptyFetchesOfEnd) {
      co_return false;
    } else if (!co_await is_led_by_kafka(cluster_, partition)) {
      co_return false;
    }
  }
  // A new group begins in a partition with its first fetch, which also finds a truncation.
  co_return printed_ > 0 || empty_fetches > 0;
}

}  // namespace moldau::cmd
