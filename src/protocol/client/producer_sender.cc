// Sending batches and settling them: who may be sent, under which sequence, what an answer means.
#include <algorithm>
#include <limits>

#include "base/assert.h"
#include "client/attempts.h"
#include "client/internal/producer_state.h"
#include "client/internal/txn_session.h"
#include "wire/init_producer_id_request.h"
#include "wire/init_producer_id_response.h"
#include "wire/produce_request.h"
#include "wire/produce_response.h"

namespace moldau::client {
namespace {

constexpr std::int16_t kProduceVersionWithNames = 12;
// From the next version on a batch adds its partition to the transaction.
constexpr std::int16_t kProduceVersionWithoutAdding = 11;
// A broker forgets a producer that is idle.
constexpr base::Duration kEstablishedFor = std::chrono::minutes(1);

// The broker will not take the batch under the sequence it has, now or later.
bool needs_new_number(wire::ErrorCode code) {
  switch (code) {
    case wire::ErrorCode::kOutOfOrderSequenceNumber:
    case wire::ErrorCode::kUnknownProducerId:
    case wire::ErrorCode::kInvalidProducerEpoch:
    case wire::ErrorCode::kInvalidProducerIdMapping:
      return true;
    default:
      return false;
  }
}

// Even NOT_LEADER_OR_FOLLOWER can.
bool may_follow_append(const ClientError& error) {
  if (error.kind != ClientErrorKind::kBroker) {
    return error.kind == ClientErrorKind::kMalformed || error.kind == ClientErrorKind::kStopped ||
           Cluster::worth_retrying(error);
  }
  return error.code == wire::ErrorCode::kUnknownServerError ||
         (wire::is_retriable(error.code) && error.code != wire::ErrorCode::kNotEnoughReplicas);
}

// Every other attempt of the batch gets this error too.
bool refuses_content(wire::ErrorCode code) {
  return code == wire::ErrorCode::kMessageTooLarge ||
         code == wire::ErrorCode::kRecordListTooLarge || code == wire::ErrorCode::kInvalidRecord;
}

}  // namespace

void Producer::wake() {
  woken_ = true;
  sleeping_.notify_all();
}

void Producer::mark_ready(Partition& partition) {
  if (partition.listed) return;
  partition.listed = true;
  ready_.push_back(&partition);
  wake();
}

void Producer::postpone(Partition& partition) {
  if (!partition.backoff) partition.backoff = cluster_->backoff();
  partition.not_before = loop_->now() + partition.backoff->next(loop_->rng());
  if (partition.listed) return;
  partition.listed = true;
  postponed_.push_back(&partition);
}

rt::Task<> Producer::run() {
  while (!scope_.stop_requested()) {
    woken_ = false;
    collect_due(loop_->now());
    if (session_ != nullptr) {
      if (co_await join_transaction()) send_ready();
    } else if (!ready_.empty() && co_await ensure_identity()) {
      send_ready();
    }
    if (woken_ || scope_.stop_requested()) continue;
    co_await sleeping_.wait(next_wake(), scope_.token());
  }
}

// Batches that lingered long enough and partitions whose pause is over.
void Producer::collect_due(base::Instant now) {
  while (!lingering_.empty() && lingering_.front().first <= now) {
    Partition& partition = *lingering_.front().second;
    lingering_.pop_front();
    // The batch that started this entry may have left full; a later one has its own entry.
    if (partition.open == nullptr || partition.open->opened + options_.linger > now) continue;
    partition.open_due = true;
    mark_ready(partition);
  }
  std::erase_if(postponed_, [&](Partition* partition) {
    if (partition->not_before > now) return false;
    ready_.push_back(partition);
    return true;
  });
}

base::Instant Producer::next_wake() const {
  base::Instant next = lingering_.empty() ? base::kNever : lingering_.front().first;
  for (const Partition* partition : postponed_) next = std::min(next, partition->not_before);
  return next;
}

// Adds the partitions that have something to send. False when the transaction has failed.
rt::Task<bool> Producer::join_transaction() {
  std::vector<base::TopicPartition> missing;
  for (const Partition* partition : ready_) {
    if (session_->implicit() || (partition->open == nullptr && partition->closed.empty())) continue;
    base::TopicPartition id{.topic = partition->topic->name, .partition = partition->index};
    if (!session_->has(id)) missing.push_back(std::move(id));
  }
  if (!missing.empty() && !session_->doomed_by()) {
    const auto added = co_await session_->add(std::move(missing));
    if (!added) session_->doom(added.error());
  }
  identity_ = {.id = session_->producer_id(), .epoch = session_->epoch()};
  const std::optional<ClientError>& reason = session_->doomed_by();
  if (reason) drop_unsent(*reason);
  co_return !reason;
}

rt::Task<bool> Producer::ensure_identity() {
  const auto lacks_id = [](const Partition* partition) {
    return !partition->identity.known() &&
           (partition->open != nullptr || !partition->closed.empty());
  };
  if (!options_.idempotent || identity_.known() || std::ranges::none_of(ready_, lacks_id)) {
    co_return true;
  }
  wire::InitProducerIdRequest request;
  request.transactional_id.reset();
  request.transaction_timeout_ms = base::Milliseconds32::max();
  Attempts attempts(*cluster_, base::kNever);
  const base::Instant began = loop_->now();
  while (!scope_.stop_requested()) {
    const auto answer = co_await cluster_->call_any<wire::InitProducerIdResponse>(
        request, loop_->now() + options_.request_timeout);
    if (answer && answer->error_code == wire::ErrorCode::kNone) {
      identity_ = {.id = answer->producer_id, .epoch = answer->producer_epoch};
      co_return true;
    }
    const ClientError error = attempts.track(
        answer ? ClientError{.kind = ClientErrorKind::kBroker,
                             .code = answer->error_code,
                             .message = "no producer id: " + wire::to_string(answer->error_code)}
               : answer.error());
    // Without an id nothing can be sent: what waits fails now, or at its delivery timeout.
    const bool hopeless = !Cluster::worth_retrying(error);
    const auto late = [&](const Batch& batch) {
      return std::max(batch.opened, began) + options_.delivery_timeout <= loop_->now();
    };
    for (Partition* partition : std::deque(ready_)) {
      if (!lacks_id(partition)) continue;
      if (partition->open != nullptr) close_batch(*partition);
      while (!partition->closed.empty() && (hopeless || late(*partition->closed.front()))) {
        complete(*partition, *partition->closed.front(), std::unexpected(error));
      }
    }
    if (std::ranges::none_of(ready_, lacks_id)) co_return true;
    if (!co_await attempts.pause()) co_return false;
  }
  co_return false;
}

std::optional<base::BrokerId> Producer::leader_of(Partition& partition) {
  const TopicInfo* info = cluster_->cached_topic(partition.topic->name);
  const auto index = static_cast<std::size_t>(partition.index.value());
  if (info == nullptr || index >= info->partitions.size()) return std::nullopt;
  const base::BrokerId leader = info->partitions[index].leader;
  return leader == base::kNoBroker ? std::nullopt : std::optional(leader);
}

void Producer::ask_metadata(const base::TopicName& topic) {
  cluster_->mark_stale(topic);
  const auto found = topics_.find(topic);
  if (found == topics_.end() || found->second->refreshing || scope_.stop_requested()) return;
  found->second->refreshing = true;
  scope_.spawn(refresh_topic(topic));
}

// A failure shows at the batches: they stay without leader until their delivery timeout.
rt::Task<> Producer::refresh_topic(base::TopicName topic) {
  const auto info = co_await cluster_->topic(topic);
  if (info) topic_state(*info);
  const auto found = topics_.find(topic);
  if (found != topics_.end()) found->second->refreshing = false;
  wake();
}

// Bytes that the request to come may still take, of which it has `taken`.
std::size_t Producer::room_at(base::BrokerId leader, std::size_t taken) const {
  const auto requests = in_flight_.find(leader);
  if (requests != in_flight_.end() && requests->second >= options_.in_flight_max) return 0;
  // A batch larger than a request goes alone.
  if (taken == 0) return std::numeric_limits<std::size_t>::max();
  return options_.request_bytes_max - std::min(taken, options_.request_bytes_max);
}

// The first batch that is not on its way, if it may go now. A batch that goes again waits until
// those behind it have come back, so that order is kept. The open batch is closed only when there
// is room for it: what waits anyway may grow.
Producer::Batch* Producer::sendable(Partition& partition, std::size_t room) {
  const bool goes_alone =
      options_.idempotent ? partition.established_until <= loop_->now() : options_.keeps_order;
  // Further batches would push one that is overtaken out of the five that the broker remembers.
  if (partition.in_flight > 0 && (goes_alone || partition.closed.front()->overtaken))
    return nullptr;
  const auto waits = std::find_if(partition.closed.begin(), partition.closed.end(),
                                  [](const auto& batch) { return !batch->in_flight; });
  if (waits != partition.closed.end()) {
    if ((*waits)->numbered && partition.in_flight > 0) return nullptr;
    // renumber() waits to learn the fate of that one.
    Batch* in_doubt = (*waits)->out_of_sequence ? partition.first_in_doubt() : nullptr;
    return in_doubt != nullptr ? in_doubt : waits->get();
  }
  if (partition.open == nullptr || !partition.open_due) return nullptr;
  if (partition.open->builder.size() > room) return nullptr;
  close_batch(partition);
  return partition.closed.empty() || partition.closed.back()->in_flight
             ? nullptr
             : partition.closed.back().get();
}

// Gives the batch its sequence. False while the producer id for it is missing.
bool Producer::number(Partition& partition, Batch& batch) {
  if (!options_.idempotent || batch.numbered) return true;
  if (session_ != nullptr) {
    if (!session_->has({.topic = partition.topic->name, .partition = partition.index}))
      return false;
    session_->start();
  }
  // Outside of transactions a partition keeps its id when another needs a new one: only its own
  // sequences protect its order.
  if (!partition.identity.known() || (session_ != nullptr && partition.identity != identity_)) {
    if (!identity_.known() || partition.in_flight > 0) return false;
    partition.identity = identity_;
    partition.next_sequence = base::Sequence(0);
    partition.established_until = {};
  }
  record::BatchHeader& header = batch.stored.header;
  header.producer_id = partition.identity.id;
  header.producer_epoch = partition.identity.epoch;
  header.base_sequence = partition.next_sequence;
  header.crc = record::checksum(header, batch.stored.body.span());
  partition.next_sequence = record::next_sequence(partition.next_sequence, header.record_count);
  return true;
}

// A batch may wait for long behind others that its leader takes. Once its own partition fails, it
// does not matter any more what the others do.
bool Producer::expired(Partition& partition, const Batch& batch,
                       std::optional<base::BrokerId> leader) {
  const base::Instant now = loop_->now();
  const base::Instant took = leader ? took_.try_emplace(*leader, now).first->second : now;
  if (!leader && !partition.stalled_since) partition.stalled_since = now;
  const base::Instant since = std::max(batch.opened, partition.stalled_since.value_or(took));
  return since + options_.delivery_timeout <= now;
}

void Producer::send_ready() {
  std::map<base::BrokerId, Items> requests;
  std::map<base::BrokerId, std::size_t> bytes;
  std::deque<Partition*> later;
  std::vector<Partition*> served;
  // Each stays listed while it is looked at, so that it is in one list only.
  for (Partition* partition : std::exchange(ready_, {})) {
    // It was still listed as ready when its last attempt failed.
    if (partition->not_before > loop_->now()) {
      postponed_.push_back(partition);
      continue;
    }
    const auto leader = leader_of(*partition);
    const std::size_t room =
        leader ? room_at(*leader, bytes[*leader]) : std::numeric_limits<std::size_t>::max();
    // A leader remembers a producer's last five batches. If later ones went on at the new leader, a
    // batch that still waits at the old one would not be recognised when it is sent again.
    const bool moved = partition->in_flight > 0 && leader != partition->sent_to;
    Batch* batch = moved ? nullptr : sendable(*partition, room);
    if (batch == nullptr) {
      // Otherwise an answer, or more records, list it again.
      partition->listed = partition->open != nullptr && partition->open_due;
      if (partition->listed) later.push_back(partition);
      continue;
    }
    if (expired(*partition, *batch, leader)) {
      complete(*partition, *batch,
               partition->expiry({.kind = ClientErrorKind::kTimeout,
                                  .message = "not acknowledged within the delivery timeout"}));
      later.push_back(partition);
      woken_ = true;
      continue;
    }
    if (!leader) {
      ask_metadata(partition->topic->name);
      partition->listed = false;
      postpone(*partition);
      continue;
    }
    const std::size_t size = batch->stored.size();
    if (size > room || !number(*partition, *batch)) {
      later.push_back(partition);
      continue;
    }
    served.push_back(partition);  // Its next batch goes with a later request, behind the others.
    bytes[*leader] += size;
    batch->in_flight = true;
    batch->numbered = true;
    ++partition->in_flight;
    partition->sent_to = *leader;
    requests[*leader].push_back({.partition = partition, .batch = batch, .leader = *leader});
  }
  ready_.insert(ready_.begin(), served.begin(), served.end());
  ready_.insert(ready_.begin(), later.begin(), later.end());
  for (auto& [leader, items] : requests) {
    if (++in_flight_[leader] < options_.in_flight_max) woken_ = true;
    scope_.spawn(send_request(leader, std::move(items)));
  }
}

// The request's topics by name and, from version 13 on, by id.
class Producer::Asked {
 public:
  void add(Item& item, const TopicInfo* info, wire::ProduceRequest& request) {
    const base::TopicName& name = item.partition->topic->name;
    const auto [place, fresh] = by_name_.try_emplace(name, request.topic_data.size());
    if (fresh) {
      const base::TopicId id = info == nullptr ? base::TopicId{} : info->id;
      request.topic_data.push_back({.name = name, .topic_id = id});
      have_ids_ = have_ids_ && !id.is_zero();
      by_id_.emplace(id, place->second);
    }
    base::ByteChain records;
    item.batch->stored.append_to(records);
    request.topic_data[place->second].partition_data.push_back(
        {.index = item.partition->index, .records = std::move(records)});
    items_.emplace(std::pair(place->second, item.partition->index), &item);
  }

  [[nodiscard]] bool have_ids() const { return have_ids_; }

  void take(const wire::ProduceResponse& answer) {
    for (const auto& topic : answer.responses) {
      const std::optional<std::size_t> place = find(topic);
      if (!place) continue;
      for (const auto& said : topic.partition_responses) {
        const auto item = items_.find(std::pair(*place, said.index));
        if (item != items_.end()) take(said, *item->second);
      }
    }
  }

 private:
  [[nodiscard]] std::optional<std::size_t> find(
      const wire::ProduceResponse::TopicProduceResponse& topic) const {
    if (topic.topic_id.is_zero()) {
      const auto named = by_name_.find(topic.name);
      return named == by_name_.end() ? std::nullopt : std::optional(named->second);
    }
    const auto known = by_id_.find(topic.topic_id);
    return known == by_id_.end() ? std::nullopt : std::optional(known->second);
  }
  static void take(const wire::ProduceResponse::PartitionProduceResponse& said, Item& item) {
    Outcome& outcome = item.outcome;
    outcome = {.error = std::nullopt, .base_offset = said.base_offset};
    if (said.error_code == wire::ErrorCode::kNone) return;
    std::string message = wire::to_string(said.error_code);
    if (said.error_message) message += ": " + *said.error_message;
    outcome.error = {.kind = ClientErrorKind::kBroker, .code = said.error_code, .message = message};
    for (const auto& record : said.record_errors) {
      const auto index = static_cast<std::size_t>(record.batch_index);
      if (index >= item.batch->tags.size()) continue;
      outcome.refused.push_back({.tag = item.batch->tags[index],
                                 .reason = record.batch_index_error_message.value_or("")});
    }
  }

  std::map<base::TopicName, std::size_t> by_name_;
  std::map<base::TopicId, std::size_t> by_id_;
  std::map<std::pair<std::size_t, base::PartitionIndex>, Item*> items_;
  bool have_ids_ = true;
};

rt::Task<ClientResult<void>> Producer::exchange(base::BrokerId leader, Items& items) {
  wire::ProduceRequest request;
  request.acks = options_.acks;
  request.timeout_ms = std::chrono::duration_cast<base::Milliseconds32>(options_.request_timeout);
  Asked asked;
  for (Item& item : items) {
    asked.add(item, cluster_->cached_topic(item.partition->topic->name), request);
    item.outcome.error = {.kind = ClientErrorKind::kMalformed,
                          .message = "the answer leaves out a partition that was sent"};
  }
  std::int16_t version_max =
      asked.have_ids() ? wire::ProduceRequest::kStableVersion : kProduceVersionWithNames;
  if (session_ != nullptr) {
    request.transactional_id = session_->id();
    if (!session_->implicit()) version_max = kProduceVersionWithoutAdding;
  }
  const auto channel = CO_TRY(co_await cluster_->channel(leader));
  if (options_.acks == 0) {
    CO_TRY(co_await channel->send_only(std::move(request), version_max));
    for (Item& item : items) item.outcome.error.reset();
    co_return {};
  }
  asked.take(
      CO_TRY(co_await channel->call<wire::ProduceResponse>(std::move(request), version_max)));
  co_return {};
}

rt::Task<> Producer::send_request(base::BrokerId leader, Items items) {
  const auto exchanged = co_await exchange(leader, items);
  --in_flight_[leader];
  for (Item& item : items) {
    if (!exchanged) item.outcome.error = exchanged.error();
    item.batch->in_flight = false;
    --item.partition->in_flight;
    settle(item);
  }
  wake();
}

void Producer::settle(Item& item) {
  std::optional<ClientError>& error = item.outcome.error;
  if (error) {
    const base::TopicPartition id{.topic = item.partition->topic->name,
                                  .partition = item.partition->index};
    error->message.insert(0, id.to_string() + ": ");
    if (may_follow_append(*error)) item.batch->may_be_stored = true;
  }
  item.batch->out_of_sequence.reset();
  if (!error || error->code == wire::ErrorCode::kDuplicateSequenceNumber) {
    took_[item.leader] = loop_->now();
    item.partition->stalled_since.reset();
    item.partition->reason = {};
  }
  if (!error) {
    item.partition->backoff.reset();
    item.partition->established_until = loop_->now() + kEstablishedFor;
    complete(*item.partition, *item.batch, item.outcome.base_offset);
  } else if (error->code == wire::ErrorCode::kDuplicateSequenceNumber) {
    complete(*item.partition, *item.batch, base::kNoOffset);
  } else if (restamp(*item.batch, error->code) || Cluster::worth_retrying(*error) ||
             error->code == wire::ErrorCode::kConcurrentTransactions ||
             (options_.idempotent && needs_new_number(error->code))) {
    retry(item);
  } else {
    complete(*item.partition, *item.batch, std::unexpected(*error), item.outcome.refused);
  }
  renumber(*item.partition);
  if (!item.partition->closed.empty() || item.partition->open_due) mark_ready(*item.partition);
}

void Producer::retry(Item& item) {
  Partition& partition = *item.partition;
  Batch& batch = *item.batch;
  const ClientError& error = *item.outcome.error;
  if (!partition.stalled_since) partition.stalled_since = took_.at(item.leader);
  if (error.kind == ClientErrorKind::kBroker) partition.reason.note(error.message);
  if (expired(partition, batch, item.leader)) {
    complete(partition, batch, partition.expiry(error));
    return;
  }
  if (needs_new_number(error.code)) {
    batch.out_of_sequence = error;
    return;
  }
  ask_metadata(partition.topic->name);
  postpone(partition);
  // The time runs out during the pause, and a timeout would lack the leader's error code.
  if (error.code == wire::ErrorCode::kNotEnoughReplicas &&
      std::max(batch.opened, partition.stalled_since.value_or(batch.opened)) +
              options_.delivery_timeout <=
          partition.not_before) {
    complete(partition, batch, partition.expiry(error));
  }
}

// A refusal of the oldest batch for its sequence is final, since all before it are settled. One
// behind it may be refused only because the oldest is missing.
void Producer::renumber(Partition& partition) {
  if (partition.in_flight > 0 || partition.closed.empty()) return;
  Batch& oldest = *partition.closed.front();
  if (!oldest.out_of_sequence) return;
  const ClientError error = *oldest.out_of_sequence;
  // Under another number it would be stored behind a later batch, or twice.
  if (session_ != nullptr || oldest.overtaken ||
      (partition.gap_may_close && oldest.may_be_stored)) {
    complete(partition, oldest, std::unexpected(error));
    return;
  }
  if (partition.first_in_doubt() != nullptr) return;
  LOG_WARN(loop_->log(), "client", "{}; numbering its batches anew", error.message);
  ++renumberings_;
  // A new epoch makes the broker refuse the requests of the old one that are still on their way. It
  // does not help where the broker refuses the id itself.
  Identity& identity = partition.identity;
  const bool keeps_id = (error.code == wire::ErrorCode::kOutOfOrderSequenceNumber ||
                         error.code == wire::ErrorCode::kUnknownProducerId) &&
                        oldest.stored.header.base_sequence != base::Sequence(0) &&
                        identity.epoch.value() < std::numeric_limits<std::int16_t>::max() - 1;
  if (keeps_id) {
    identity.epoch = base::ProducerEpoch(static_cast<std::int16_t>(identity.epoch.value() + 1));
  } else {
    if (identity.id == identity_.id) identity_ = {};
    identity = {};
  }
  partition.next_sequence = base::Sequence(0);
  partition.established_until = {};
  partition.gap_may_close = false;
  for (const auto& batch : partition.closed) {
    batch->numbered = batch->may_be_stored = false;
    batch->out_of_sequence.reset();
  }
}

void Producer::complete(Partition& partition, Batch& batch, ClientResult<base::Offset> result,
                        std::span<const RefusedRecord> refused) {
  const bool in_doubt = !result && batch.may_be_stored && !refuses_content(result.error().code);
  if (in_doubt || (result && !batch.overtaken)) partition.gap_may_close = in_doubt;
  bool is_earlier = result || in_doubt;
  for (const auto& each : partition.closed) {
    if (!each->numbered) break;
    is_earlier = is_earlier && each.get() != &batch;
    each->overtaken = each->overtaken || is_earlier;
    each->out_of_sequence.reset();
  }
  if (!result && batch.may_be_stored) {
    std::string& message = result.error().message;
    if (message.ends_with('.')) message.pop_back();
    message += "; the records may have been stored";
  }
  if (!result && !failure_) failure_ = result.error();
  if (!result && session_ != nullptr) {
    session_->doom(result.error());
    wake();
  }
  for (const auto& [index, waiter] : batch.waiters) {
    waiter->result = result;
    if (result && *result >= base::Offset(0)) waiter->result = *result + index;
    waiter->done.set();
  }
  if (on_delivery_) {
    on_delivery_({.topic = partition.topic->name,
                  .partition = partition.index,
                  .base_offset = result,
                  .tags = batch.tags,
                  .refused = refused});
  }
  ASSERT(outstanding_ >= batch.tags.size());
  outstanding_ -= batch.tags.size();
  memory_.release(batch.memory);
  delivered_.notify_all();
  // The last act: the batch goes with its place in the queue.
  const auto held = std::find_if(partition.closed.begin(), partition.closed.end(),
                                 [&](const auto& each) { return each.get() == &batch; });
  if (held != partition.closed.end()) partition.closed.erase(held);
}

}  // namespace moldau::client
