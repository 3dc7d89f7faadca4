// Produce: split by partition, one call to each loop concerned, answer when each partition's batch
// is as safe as acks asks for. What is refused is refused per partition, in Kafka's order of
// checks.
#include <algorithm>
#include <memory>
#include <optional>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/on_partition.h"
#include "apis/records/leader_hint.h"
#include "apis/records/produce_versions.h"
#include "apis/security/residency_gate.h"
#include "apis/transactions/must_abort.h"
#include "apis/transactions/txn_verifier.h"
#include "base/endian.h"
#include "base/reused_memory.h"
#include "metadata/reserved_topics.h"
#include "record/batch.h"
#include "replication/route.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"
#include "rt/scope.h"
#include "wire/produce_request.h"
#include "wire/produce_response.h"

namespace moldau::broker {
namespace {

constexpr std::int16_t kZstdVersion = 7;
constexpr std::int16_t kRecordErrorsVersion = 8;
constexpr std::int16_t kProduceAbortableVersion = 11;
// From here on a transactional batch adds its partition to the transaction (KIP-890).
constexpr std::int16_t kProduceAddsVersion = 12;

struct ProduceItem {
  std::size_t position = 0;  // of the partition in the request, counted over all topics
  base::TopicIdPartition id;
  base::SharedBytes records;
  std::size_t bytes = records.size();  // which stay when the records are let go
  ProduceOutcome outcome;
  std::unique_ptr<TxnClaim> claim;  // of a transactional batch
};

// What one loop did for a request.
struct Produced {
  base::ReusedVector<ProduceItem> items;
  base::Duration busy{0};  // when it is counted
  base::Duration committing{0};
};

// The coordinator's errors would mean something else to a producer. NOT_ENOUGH_REPLICAS makes all
// clients send the batch again, without asking for metadata first.
void refuse_claim(wire::ErrorCode error, const TxnClaim& claim, const Partition& partition,
                  ProduceOutcome& outcome) {
  using wire::ErrorCode;
  outcome.error = error;
  outcome.by_transaction_check = true;
  if (error == ErrorCode::kNetworkException || error == ErrorCode::kCoordinatorLoadInProgress ||
      error == ErrorCode::kCoordinatorNotAvailable || error == ErrorCode::kNotCoordinator ||
      (error == ErrorCode::kConcurrentTransactions && !claim.add)) {
    outcome.error = ErrorCode::kNotEnoughReplicas;
    outcome.message = "The transaction's coordinator could not confirm the partition: " +
                      std::string(name(error));
    if (std::string why = partition.append_policy().why_closed(partition); !why.empty()) {
      outcome.message = std::move(why);
    }
  } else if (error == txn::kMustAbort) {
    outcome.message =
        "The producer comes from another cluster: abort the transaction, and repeat it.";
  } else if (error == ErrorCode::kInvalidTxnState) {
    outcome.message = "Partition was not added to the transaction";
  }
  if (const replica::Replica* replica = partition.replica(); replica != nullptr) {
    outcome.leader = replica->leader();
    outcome.leader_epoch = replica->leader_epoch();
  }
}

// The partitions of one request on one loop, from the tickets to the answers.
class LoopProduce {
 public:
  LoopProduce(ApiContext& shard, base::ReusedVector<ProduceItem>& items, const ProduceTerms& terms,
              rt::Bill* bill)
      : shard_(shard),
        bill_(bill),
        items_(items),
        terms_(terms),
        wait_(shard.loop()),
        parked_(items.size()),
        places_(items.size()),
        aside_(shard.loop()) {
    terms_.owner = rt::owner_of(bill);
    terms_.arrived = shard.loop().time_bounds().stamp;
  }

  // All that needs not wait.
  void begin() {
    for (std::size_t i = 0; i < items_.size(); ++i) take_place(i);
    for (std::size_t i = 0; i < items_.size(); ++i) waits_ = !produce_now(i) || waits_;
  }
  rt::Task<> finish() {
    if (waits_) co_await produce_the_others();
    if (aside_.size() > 0) co_await aside_.join();
    if (wait_.parked == 0) co_return;
    const base::Instant appended = shard_.loop().now();
    while (wait_.parked > 0) {
      wait_.done.reset();
      co_await wait_.done.wait();
    }
    committing_ = shard_.loop().now() - appended;
  }
  // How long it took until all that was appended was as safe as acks asks for.
  [[nodiscard]] base::Duration committing() const { return committing_; }

 private:
  // Keeps the partition from being removed while its ticket is not used.
  struct Place {
    std::optional<Partition::Use> use;
    Partition* partition = nullptr;
    std::uint64_t ticket = 0;
    std::unique_ptr<ValidationAhead> ahead;
  };

  void take_place(std::size_t i) {
    Partition* partition = shard_.partitions().find(items_[i].id);
    if (partition == nullptr) {
      items_[i].outcome.error = wire::ErrorCode::kNotLeaderOrFollower;
      return;
    }
    parked_[i] = {.wait = &wait_, .outcome = &items_[i].outcome};
    places_[i].use.emplace(*partition);
    const TxnClaim* claim = items_[i].claim.get();
    if (claim != nullptr &&
        (partition->transactions().has_line(claim->producer_id) ||
         !partition->transactions().is_open(claim->producer_id, claim->producer_epoch))) {
      aside_.spawn(produce_when_admitted(i, partition,
                                         partition->transactions().join_line(claim->producer_id))
                       .billed_to(bill_));
      return;
    }
    places_[i].partition = partition;
    places_[i].ticket = partition->take_append_ticket();
  }

  rt::Task<> produce_when_admitted(std::size_t i, Partition* partition, std::uint64_t place) {
    ProduceItem& item = items_[i];
    const TxnClaim& claim = *item.claim;
    co_await partition->transactions().wait_in_line(claim.producer_id, place);
    const TxnAdmission admission = co_await admit_to_transaction(&shard_, claim);
    if (admission.error == wire::ErrorCode::kNone) {
      ProduceTerms terms = terms_;
      terms.arrived = shard_.loop().time_bounds().stamp;
      terms.guard = admission.guard;
      co_await partition->produce(partition->take_append_ticket(),
                                  {.records = std::move(item.records)}, terms, parked_[i]);
    } else {
      refuse_claim(admission.error, claim, *partition, item.outcome);
    }
    partition->transactions().leave_line(claim.producer_id);
    places_[i].use.reset();
  }

  void leave(Place& place) {
    place.use.reset();
    place.partition = nullptr;
  }

  // What needs not wait is done before anything waits, and what is packed begins to be unpacked,
  // all of it at the same time: it is appended in the order of the tickets whenever it is done.
  bool produce_now(std::size_t i) {
    Place& place = places_[i];
    if (place.partition == nullptr) return true;
    base::SharedBytes& records = items_[i].records;
    if (place.partition->try_produce(place.ticket, records, terms_, parked_[i])) {
      records = {};
      leave(place);
      return true;
    }
    if (place.partition->validates_off_loop(records)) {
      place.ahead = std::make_unique<ValidationAhead>(shard_.loop());
      aside_.spawn(
          place.partition->validate_ahead(records, terms_, place.ahead.get()).billed_to(bill_));
    }
    return false;
  }

  rt::Task<> produce_the_others() {
    for (std::size_t i = 0; i < items_.size(); ++i) {
      Place& place = places_[i];
      if (place.partition == nullptr) continue;
      co_await place.partition->produce(
          place.ticket, {.records = std::move(items_[i].records), .ahead = place.ahead.get()},
          terms_, parked_[i]);
      leave(place);
    }
  }

  ApiContext& shard_;
  rt::Bill* bill_;
  base::ReusedVector<ProduceItem>& items_;
  ProduceTerms terms_;
  ProduceWait wait_;
  base::ReusedVector<ParkedProduce> parked_;
  base::ReusedVector<Place> places_;
  bool waits_ = false;
  base::Duration committing_{0};
  rt::Scope aside_;  // validations and verifications; last: its frames use the members above
};

// A deposed leader lacks the batches that its successor took. Its sequence error would make the
// producer start its numbers anew, and so repeat records, or fail.
rt::Task<> doubt_sequence_error(ApiContext* shard, Partition* partition, ProduceOutcome* outcome) {
  const Partition::Use use(*partition);
  if (partition->is_leader()) {
    const bool deposed = co_await may_be_deposed(shard, partition);
    if (!deposed) co_return;
  }
  *outcome = {};
  outcome->error = wire::ErrorCode::kNotLeaderOrFollower;
}

rt::Task<Produced> produce_here(ApiContext& shard, base::ReusedVector<ProduceItem> items,
                                ProduceTerms terms, bool timed) {
  LoopProduce produce(shard, items, terms, co_await rt::CurrentBill());
  const base::Duration began = timed ? Quotas::clock(shard.loop()) : base::Duration(0);
  produce.begin();
  const base::Duration busy = timed ? Quotas::clock(shard.loop()) - began : base::Duration(0);
  co_await produce.finish();
  for (ProduceItem& item : items) {
    if (item.outcome.error == wire::ErrorCode::kNone) continue;
    Partition* partition = shard.partitions().find(item.id);
    if (partition == nullptr) continue;
    partition->count_refused_append(item.outcome, item.bytes);
    if (item.outcome.error != wire::ErrorCode::kOutOfOrderSequenceNumber) continue;
    co_await doubt_sequence_error(&shard, partition, &item.outcome);
  }
  co_return Produced{.items = std::move(items), .busy = busy, .committing = produce.committing()};
}

// The header of the batch if it says that it is part of a transaction.
std::optional<record::BatchHeader> transactional_header(const base::SharedBytes& bytes) {
  if (bytes.size() < record::kBatchHeaderBytes) return std::nullopt;
  const auto magic = std::to_integer<std::int8_t>(bytes.data()[record::kMagicPosition]);
  const auto bits = base::load_be<std::uint16_t>(bytes.data() + record::kAttributesPosition);
  if (magic != record::kMagic2 || !record::BatchAttributes{bits}.transactional()) {
    return std::nullopt;
  }
  const auto header = record::parse_header(bytes.span());
  return header ? std::optional(*header) : std::nullopt;
}

// What is wrong with the transactional batches of a request. As in Kafka, it fails all partitions.
wire::ErrorCode check_transaction(const ApiContext& shard, const RequestContext& context,
                                  const wire::ProduceRequest& request) {
  std::optional<std::pair<base::ProducerId, base::ProducerEpoch>> producer;
  bool several = false;
  for (const auto& topic : request.topic_data) {
    for (const auto& data : topic.partition_data) {
      if (!data.records) continue;
      const auto header = transactional_header(data.records->flatten());
      if (!header) continue;
      const std::pair own(header->producer_id, header->producer_epoch);
      several = several || producer.value_or(own) != own;
      producer = own;
    }
  }
  if (!producer) return wire::ErrorCode::kNone;
  if (!request.transactional_id ||
      !shard.authorizer().authorize(context, Operation::kWrite, ResourceType::kTransactionalId,
                                    request.transactional_id->view())) {
    return wire::ErrorCode::kTransactionalIdAuthorizationFailed;
  }
  return several ? wire::ErrorCode::kInvalidProducerIdMapping : wire::ErrorCode::kNone;
}

// Null for a batch that is not part of a transaction.
std::unique_ptr<TxnClaim> claim_of(const ProduceItem& item, const base::TopicName& topic,
                                   const base::TransactionalId& id, std::int16_t version) {
  const auto header = transactional_header(item.records);
  if (!header || !header->has_producer_id()) return nullptr;
  return std::make_unique<TxnClaim>(TxnClaim{.transactional_id = id,
                                             .producer_id = header->producer_id,
                                             .producer_epoch = header->producer_epoch,
                                             .id = item.id,
                                             .topic = topic,
                                             .add = version >= kProduceAddsVersion,
                                             .abortable_known = version >= kProduceAbortableVersion,
                                             .sequence = header->base_sequence});
}

// The checks that need no log; kNone sends the partition on its way.
ProduceOutcome check_topic(const ApiContext& shard, const RequestContext& context,
                           const FoundTopic& found) {
  ProduceOutcome outcome;
  outcome.error = found.error;
  if (!found.has_name()) return outcome;
  // Brokers write that topic unasked, so nobody has had a reason to give them an ACL for it.
  const bool by_broker = found.name == config::kDefaultLetterTopic &&
                         shard.authorizer().allows(context, Operation::kClusterAction,
                                                   ResourceType::kCluster, kClusterResource);
  if (!by_broker &&
      !shard.authorizer().authorize(context, Operation::kWrite, ResourceType::kTopic, found.name)) {
    outcome.error = wire::ErrorCode::kTopicAuthorizationFailed;
  } else if (passes_others(context) && found.topic != nullptr) {
    const ImagePtr image = shard.image();
    outcome.message = ResidencyGate(shard, context, *image).check_write(found.name);
    if (!outcome.message.empty()) outcome.error = wire::ErrorCode::kPolicyViolation;
  }
  return outcome;
}

// What is wrong with the request as a whole, told for partitions that exist.
ProduceOutcome check_request(const metadata::Image& image, const RequestContext& context,
                             const wire::ProduceRequest& request, std::string_view name) {
  ProduceOutcome outcome;
  if (auto error = metadata::check_reserved(
          image, name, {metadata::TopicUse::Kind::kWrite, context.client_id})) {
    outcome.error = error->code;
    outcome.message = std::move(error->message);
  } else if (request.acks < -1 || request.acks > 1) {
    outcome.error = wire::ErrorCode::kInvalidRequiredAcks;
  }
  return outcome;
}

class Plan {
 public:
  Plan(ApiContext& shard, const RequestContext& context, const wire::ProduceRequest& request)
      : shard_(shard), loops_(shard.broker().shard_count()) {
    const ImagePtr image = shard.image();
    std::size_t partitions = 0;
    for (const auto& topic : request.topic_data) partitions += topic.partition_data.size();
    outcomes_.reserve(partitions);
    if (const auto error = check_transaction(shard, context, request);
        error != wire::ErrorCode::kNone) {
      outcomes_.resize(partitions);
      for (ProduceOutcome& outcome : outcomes_) outcome.error = error;
      return;
    }
    for (const auto& topic : request.topic_data) {
      const FoundTopic found = find_topic(*image, topic.name, topic.topic_id,
                                          context.api_version >= kProduceByIdVersion);
      const ProduceOutcome topic_checked = check_topic(shard, context, found);
      const ProduceOutcome request_checked =
          check_request(*image, context, request,
                        found.topic == nullptr ? std::string_view() : found.topic->name.view());
      if (request_checked.error != wire::ErrorCode::kNone && found.name == kAuditTopic &&
          topic_checked.error == wire::ErrorCode::kNone) {
        shard.audit().topic_refusal(context, "write", kAuditTopic, request_checked.message);
      }
      for (const auto& data : topic.partition_data) {
        ProduceItem* item = add(found.topic, topic_checked, request_checked, data);
        if (item == nullptr || !request.transactional_id) continue;
        item->claim =
            claim_of(*item, found.topic->name, *request.transactional_id, context.api_version);
      }
    }
  }

  [[nodiscard]] base::ReusedVector<ProduceOutcome>& outcomes() { return outcomes_; }
  [[nodiscard]] base::Duration committing() const { return committing_; }

  // Yields how long the loops were busy with it, if that is counted.
  rt::Task<base::Duration> run(ProduceTerms terms, bool timed) {
    rt::CallAll<Produced> calls(shard_.loop());
    for (Group& group : groups_) {
      ApiContext& target = shard_.broker().shard(group.loop);
      calls.add(target.loop(), produce_here(target, std::move(group.items), terms, timed));
    }
    base::Duration busy(0);
    for (Produced& produced : co_await calls) {
      for (ProduceItem& item : produced.items) outcomes_[item.position] = std::move(item.outcome);
      busy += produced.busy;
      committing_ = std::max(committing_, produced.committing);
    }
    co_return busy;
  }

 private:
  // The partitions of one loop.
  struct Group {
    std::size_t loop = 0;
    base::ReusedVector<ProduceItem> items;
  };

  base::ReusedVector<ProduceItem>& items_of(std::size_t loop) {
    const auto found = std::ranges::find(groups_, loop, &Group::loop);
    if (found != groups_.end()) return found->items;
    groups_.reserve(std::min(outcomes_.capacity(), loops_));
    Group& group = groups_.emplace_back(Group{.loop = loop});
    group.items.reserve(outcomes_.capacity() / loops_ + 1);
    return group.items;
  }

  // Null when the partition is refused.
  ProduceItem* add(const metadata::Topic* topic, const ProduceOutcome& topic_checked,
                   const ProduceOutcome& request_checked,
                   const wire::ProduceRequest::PartitionProduceData& data) {
    ProduceOutcome& outcome = outcomes_.emplace_back(topic_checked);
    if (outcome.error != wire::ErrorCode::kNone) return nullptr;
    const metadata::Partition* partition = topic->partitions.find(data.index);
    if (partition == nullptr) {
      outcome.error = wire::ErrorCode::kUnknownTopicOrPartition;
      return nullptr;
    }
    if (request_checked.error != wire::ErrorCode::kNone) {
      outcome = request_checked;
      return nullptr;
    }
    const base::TopicIdPartition id{.topic_id = topic->id, .partition = data.index};
    const Route route = route_of(*partition, id, shard_.node_id(), loops_);
    const auto* here = std::get_if<LoopRoute>(&route);
    if (here == nullptr) {
      outcome.error = wire::ErrorCode::kNotLeaderOrFollower;
      outcome.leader = partition->leader;
      outcome.leader_epoch = partition->leader_epoch;
      return nullptr;
    }
    base::ReusedVector<ProduceItem>& items = items_of(here->loop);
    items.push_back({.position = outcomes_.size() - 1,
                     .id = id,
                     .records = data.records ? data.records->flatten() : base::SharedBytes{},
                     .outcome = {},
                     .claim = nullptr});
    return &items.back();
  }

  ApiContext& shard_;
  std::size_t loops_;
  base::ReusedVector<ProduceOutcome> outcomes_;
  base::ReusedVector<Group> groups_;
  base::Duration committing_{0};
};

void fill(wire::ProduceResponse::PartitionProduceResponse& data, ProduceOutcome& outcome,
          std::int16_t version) {
  data.error_code = outcome.error;
  const bool failed = outcome.error != wire::ErrorCode::kNone;
  data.base_offset = failed ? base::kNoOffset : outcome.base_offset;
  data.log_append_time_ms = failed ? base::kNoTimestamp : outcome.log_append_time;
  data.log_start_offset = outcome.log_start_offset;
  if (version >= kRecordErrorsVersion) {
    if (!outcome.message.empty()) data.error_message = std::move(outcome.message);
    for (record::RecordError& error : outcome.record_errors) {
      auto& entry = data.record_errors.emplace_back();
      entry.batch_index = error.batch_index;
      entry.batch_index_error_message = std::move(error.message);
    }
  }
  const bool moved = outcome.error == wire::ErrorCode::kNotLeaderOrFollower ||
                     outcome.error == wire::ErrorCode::kFencedLeaderEpoch;
  if (version >= kProduceHintVersion && moved) {
    data.current_leader.leader_id = outcome.leader;
    data.current_leader.leader_epoch = outcome.leader_epoch;
  }
}

wire::ProduceResponse response_of(const ApiContext& shard, const RequestContext& context,
                                  const wire::ProduceRequest& request,
                                  base::ReusedVector<ProduceOutcome>& outcomes) {
  wire::ProduceResponse response;
  const ImagePtr image = shard.image();
  LeaderHints hints(*image, context.listener->name);
  std::size_t position = 0;
  response.responses.reserve(request.topic_data.size());
  for (const auto& topic : request.topic_data) {
    auto& answered = response.responses.emplace_back();
    answered.name = topic.name;
    answered.topic_id = topic.topic_id;
    answered.partition_responses.reserve(topic.partition_data.size());
    for (const auto& data : topic.partition_data) {
      auto& entry = answered.partition_responses.emplace_back();
      entry.index = data.index;
      fill(entry, outcomes[position], context.api_version);
      entry.error_code = abort_error_for(context, entry.error_code,
                                         context.api_version >= kProduceAbortableVersion
                                             ? wire::ErrorCode::kTransactionAbortable
                                             : wire::ErrorCode::kInvalidTxnState);
      hints.add(entry.current_leader.leader_id);
      ++position;
    }
  }
  if (context.api_version >= kProduceHintVersion) hints.fill(response.node_endpoints);
  return response;
}

// Of a response without errors.
std::size_t usual_bytes(const wire::ProduceResponse& response) {
  constexpr std::size_t kProduceEntryBytes = 36;
  std::size_t bytes = 0;
  for (const auto& topic : response.responses) {
    bytes += topic.name.view().size() + (topic.partition_responses.size() + 1) * kProduceEntryBytes;
  }
  return bytes;
}

}  // namespace

rt::Task<Answer> serve_produce(ApiContext& shard, Request request) {
  wire::ProduceRequest message;
  if (auto refused = read_body(shard, request, message)) co_return std::move(*refused);
  const std::size_t request_bytes = request.frame.size();
  request.frame = {};  // From here on only the records hold on to it.
  Plan plan(shard, request.context, message);
  for (auto& topic : message.topic_data) {
    for (auto& data : topic.partition_data) data.records.reset();
  }
  Quotas& quotas = shard.quotas();
  const auto timed = quotas.enabled() ? quotas.owner_of_time(request.context) : std::nullopt;
  const base::Duration busy =
      co_await plan.run({.acks = message.acks,
                         .deadline = shard.loop().now() + message.timeout_ms,
                         .zstd_allowed = request.context.api_version >= kZstdVersion},
                        timed.has_value());
  if (timed) quotas.add_time(*timed, busy);
  const bool answered = message.acks != 0;
  base::Milliseconds32 throttle(0);
  if (quotas.enabled()) {
    throttle = co_await quotas.pause_after_produce(request.context, request_bytes, answered);
  }
  if (!answered) {
    // Without an answer the only way to report an error is to hang up, as Kafka does.
    wire::ErrorCounts errors;
    for (const ProduceOutcome& outcome : plan.outcomes()) errors.add(outcome.error);
    const bool failed = !errors.empty();
    co_return Answer{
        .frame = std::nullopt, .close = failed, .throttle = throttle, .errors = std::move(errors)};
  }
  wire::ProduceResponse response = response_of(shard, request.context, message, plan.outcomes());
  response.throttle_time_ms = throttle;
  Answer answer = sized_answer(shard, request.context, response, usual_bytes(response));
  answer.throttle = throttle;
  answer.committing = plan.committing();
  co_return answer;
}

}  // namespace moldau::broker
