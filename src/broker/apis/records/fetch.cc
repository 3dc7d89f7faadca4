// Fetch by consumers: one call to each loop that may have something new, all at the same time
// (fetch_poll.h). Partitions that the consumer has read to their end are watched, and need no call
// until they ring its bell (watched_partitions.h). The first loop that returns without resting ends
// the poll; those that wait are then told to return what they have. On a loop, partitions are read
// in the order of the request or session.
#include <algorithm>
#include <list>
#include <memory>
#include <optional>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/on_partition.h"
#include "apis/records/fetch_poll.h"
#include "apis/records/follower_fetch.h"
#include "apis/records/leader_hint.h"
#include "apis/records/session_charge.h"
#include "apis/security/residency_gate.h"
#include "base/reused_memory.h"
#include "replication/read_policy.h"
#include "replication/route.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "rt/scope.h"

namespace moldau::broker {
namespace {

// KIP-951. The current leader has its place since version 12, and is told from here on.
constexpr std::int16_t kFetchHintVersion = 16;
// Older clients do not know KAFKA_STORAGE_ERROR, and would give up.
constexpr std::int16_t kFetchStorageErrorVersion = 6;
// KIP-392: from here on a consumer names its rack.
constexpr std::int16_t kFetchRackVersion = 11;
// A client that may not wait here hears of new records so much later at most.
constexpr base::Milliseconds32 kPauseMax(1000);
// Of a partition or a topic in a response, without its records or name.
constexpr std::size_t kFetchEntryBytes = 48;

using PartitionData = wire::FetchResponse::PartitionData;

// One partition of the fetch as the answer names it, with what came of it.
struct FetchAnswer {
  base::TopicName topic;
  base::TopicId topic_id;
  PartitionData data;
  // The rest is for a partition that a loop of this node holds.
  base::TopicIdPartition id;
  std::size_t loop = 0;
  WatchedPartitions::Entry* watched = nullptr;
  bool is_asked = false;  // it is due for a visit, or in one
  bool rang = false;      // since that visit began: the watch that it leaves may be over already
};

// The partitions of one visit to a loop.
struct Group {
  Group(std::size_t on, AnswerBudget& budget) : loop(on), hold(budget) {}

  std::size_t loop;
  base::ReusedVector<FetchItem> items;
  std::size_t bytes_asked = 0;
  AnswerBudget::Hold hold;
  FetchPoll::Visit visit;
  bool answered = false;
};
using Groups = std::list<Group, base::ReusedAllocator<Group>>;

// The memory that a fetch waits for, before it tries again: for the first of its partitions that
// has lacked some. If any loop could use it, the quickest would starve the others.
struct BatchWanted {
  std::size_t bytes = 0;  // 0: the size of the batch is not known
  std::size_t loop = 0;
  std::size_t position = 0;
};

rt::Task<> end_here(FetchPoll::Visit* visit) {
  if (visit->parked != nullptr) visit->parked->set();
  co_return;
}

ConsumerKind kind_of(ApiContext& shard, const RequestContext& context,
                     const wire::FetchRequest& request) {
  ConsumerKind kind{.committed = request.isolation_level == kReadCommitted,
                    .from_followers = context.api_version >= kFetchRackVersion &&
                                      shard.replicas().serves_from_followers(),
                    .debugging = request.replica_id == kDebuggingReplica ||
                                 request.replica_state.replica_id == kDebuggingReplica,
                    .for_link = shard.replicas().read_policy().copies_log(context.client_id)};
  if (kind.from_followers || !context.listener->routed) kind.rack = request.rack_id;
  return kind;
}

std::size_t bytes_within(std::int32_t asked, std::size_t most) {
  return std::min(static_cast<std::size_t>(std::max(asked, 0)), most);
}

class FetchOperation {
 public:
  FetchOperation(ApiContext& shard, const RequestContext& context,
                 const wire::FetchRequest& request, FetchPlan plan, base::Instant began)
      : shard_(shard),
        context_(context),
        token_(context.peer_gone),
        plan_(std::move(plan)),
        consumer_(kind_of(shard, context, request)),
        bytes_max_(bytes_within(request.max_bytes,
                                static_cast<std::size_t>(shard.broker().config().fetch.bytes_max))),
        poll_(bytes_within(request.min_bytes, bytes_max_)),
        returned_(shard.loop()) {
    resolved_by_ = shard.image();
    items_.reserve(plan_.targets.size());
    due_.reserve(plan_.targets.size());
    const bool failed = !resolve_new_targets();
    choose_watched();
    const auto wait = std::max(request.max_wait_ms, base::Milliseconds32(0));
    may_wait_ = !failed && !shard.parks_too_many();
    deadline_ = may_wait_ ? began + wait : shard.loop().now();
    if (!failed && !may_wait_) wait_refused_ = wait;
  }

  // With `granted` it has waited for memory already, and waits for nothing else.
  rt::Task<> run(std::optional<BatchWanted> granted, bool sends_files) {
    sends_files_ = sends_files && !consumer_.for_link;
    if (due_.empty() && watched_ == nullptr) co_return;
    granted_ = granted;
    if (granted) deadline_ = shard_.loop().now();
    over_ = complete_ = poll_.add(0);
    take_rings();
    auto fresh = group_due();
    if (watched_ == nullptr && groups_.size() == 1 && fresh->loop == shard_.loop().index()) {
      keep(*fresh, co_await fetch_here(shard_, std::move(fresh->items), terms_of(*fresh), &poll_,
                                       &fresh->visit, token_));
      co_return settle();
    }
    rt::Scope scope(shard_.loop());
    rt::Bill* bill = co_await rt::CurrentBill();
    for (;;) {
      for (; fresh != groups_.end(); ++fresh, ++visiting_) {
        scope.spawn(fetch_on(&*fresh, terms_of(*fresh)).billed_to(bill));
      }
      const bool listens = watched_ != nullptr && shard_.loop().now() < deadline_;
      if (over_ || (visiting_ == 0 && !listens)) break;
      if (!co_await wait_for_news(listens) || over_) break;
      groups_.remove_if([](const Group& group) { return group.answered; });
      if (listens) take_rings();
      fresh = group_due();
    }
    for (Group& group : groups_) {
      group.visit.ended = true;
      if (!group.answered && group.visit.parks) scope.spawn(end_on(&group));
    }
    co_await scope.join();
    settle();
    keep_within(bytes_max_);
  }

  // A fetch may have waited since before an ACL or a residency rule, for records written under it.
  void apply_new_rules(const RequestContext& context) {
    const ImagePtr image = shard_.image();
    if (image == resolved_by_.lock()) return;
    const ResidencyGate gate(shard_, context, *image);
    for (FetchAnswer& item : items_) {
      if (!item.data.records || item.data.records->empty()) continue;
      const FoundTopic found = find_topic(*image, item.topic, item.topic_id,
                                          context.api_version >= kFetchTopicIdVersion);
      if (found.topic == nullptr) continue;
      if (!shard_.authorizer().authorize(context, Operation::kRead, ResourceType::kTopic,
                                         found.name)) {
        set_error(item.data, wire::ErrorCode::kTopicAuthorizationFailed);
      } else if (!gate.check_read(found.name).empty()) {
        set_error(item.data, wire::ErrorCode::kPolicyViolation);
      }
    }
  }

  // Returns the plan of another try when there is nothing to respond with without more memory.
  [[nodiscard]] std::optional<FetchPlan> plan_of_next_try() {
    if (!wanted_ || token_.stop_requested()) return std::nullopt;
    // Errors, and records behind the wanted batch, do not count: they could keep it out for ever.
    for (std::size_t i = 0; i < wanted_->position; ++i) {
      const PartitionData& data = items_[i].data;
      if (data.records && !data.records->empty()) return std::nullopt;
    }
    return std::move(plan_);
  }

  // The client knows all of the item: the session's next fetches need not even look at it.
  void let_rest(FetchSession& session, std::size_t position) {
    WatchedPartitions::Entry* entry = items_[position].watched;
    const FetchTarget& target = plan_.targets[position];
    if (!plan_.leaves_out_quiet || session.watched() != watched_ || entry == nullptr ||
        !entry->is_quiet_at(target.position())) {
      return;
    }
    entry->place = session.key_of(target.topic, target.topic_id, target.partition);
    session.let_rest(entry->place);
  }

  [[nodiscard]] const FetchPlan& plan() const { return plan_; }
  [[nodiscard]] base::ReusedVector<FetchAnswer>& items() { return items_; }
  [[nodiscard]] std::optional<BatchWanted> wanted() const { return wanted_; }
  // For records to come.
  [[nodiscard]] base::Duration waited() const { return waited_; }
  // Of the client, in place of a wait that was refused: so it asks no more often than if it had
  // waited.
  [[nodiscard]] base::Milliseconds32 pause() const { return pause_; }

 private:
  // Gives each target its item. False when one of them has an error already.
  [[nodiscard]] bool resolve_new_targets() {
    const ImagePtr image = shard_.image();
    const ResidencyGate gate(shard_, context_, *image);
    bool resolved = true;
    while (items_.size() < plan_.targets.size()) {
      resolved = resolve(*image, context_, gate, plan_.targets[items_.size()]) && resolved;
    }
    return resolved;
  }

  bool resolve(const metadata::Image& image, const RequestContext& context,
               const ResidencyGate& gate, const FetchTarget& target) {
    FetchAnswer& item = items_.emplace_back();
    item.topic = target.topic;
    item.topic_id = target.topic_id;
    item.data.partition_index = target.partition;
    const auto refuse = [&item](wire::ErrorCode error) {
      set_error(item.data, error);
      // What never came to a log has none, what a log refused has null: as Kafka.
      if (error != wire::ErrorCode::kNotLeaderOrFollower) item.data.aborted_transactions.emplace();
      return false;
    };
    const FoundTopic found = find_topic(image, target.topic, target.topic_id,
                                        context.api_version >= kFetchTopicIdVersion);
    if (found.has_name() && !shard_.authorizer().authorize(context, Operation::kRead,
                                                           ResourceType::kTopic, found.name)) {
      return refuse(wire::ErrorCode::kTopicAuthorizationFailed);
    }
    if (found.topic == nullptr) return refuse(found.error);
    if (const std::string why = gate.check_read(found.name); !why.empty()) {
      // The response has no place for a message.
      shard_.peer_log().write(base::LogLevel::kWarn, "refusing a fetch of {} from {}: {}",
                              {context.principal.to_string(), context.peer.to_string(), why});
      return refuse(wire::ErrorCode::kPolicyViolation);
    }
    const metadata::Partition* partition = found.topic->partitions.find(target.partition);
    if (partition == nullptr) return refuse(wire::ErrorCode::kUnknownTopicOrPartition);
    const base::TopicIdPartition id{.topic_id = found.topic->id, .partition = target.partition};
    const Route route = route_of(*partition, id, shard_.node_id(), shard_.broker().shard_count());
    if (const auto* here = std::get_if<LoopRoute>(&route)) {
      item.id = id;
      item.loop = here->loop;
      make_due(items_.size() - 1);
      return true;
    }
    item.data.current_leader.leader_id = partition->leader;
    item.data.current_leader.leader_epoch = partition->leader_epoch;
    return refuse(wire::ErrorCode::kNotLeaderOrFollower);
  }

  void make_due(std::size_t position) {
    items_[position].is_asked = true;
    due_.push_back(position);
  }

  // A few partitions on one loop hear sooner of a record if the fetch waits on that loop.
  void choose_watched() {
    const auto is_elsewhere = [this](std::size_t position) {
      return items_[position].loop != items_[due_.front()].loop;
    };
    const bool is_large = plan_.leaves_out_quiet || due_.size() >= kQuietSessionPartitionsMin;
    if (!is_large && std::ranges::none_of(due_, is_elsewhere)) return;
    if (plan_.watched == nullptr) {
      plan_.watched =
          shard_.fetch_sessions().watched_for(context_.peer, due_.size(), shard_.loop().now());
    }
    if (plan_.watched == nullptr) return;
    watched_ = plan_.watched.get();
    number_ = watched_->begin_fetch(consumer_);
    if (std::ranges::all_of(due_, [this](std::size_t position) { return enter(position); })) return;
    // Only a full fetch can name a partition twice.
    ASSERT(!plan_.leaves_out_quiet);
    take_rings();  // Else those of begin_fetch() would pile up.
    watched_ = nullptr;
    for (FetchAnswer& item : items_) item.watched = nullptr;
  }

  // False when the fetch has that partition already.
  bool enter(std::size_t position) {
    WatchedPartitions::Entry& entry = watched_->entry_of(items_[position].id);
    if (std::exchange(entry.fetch, number_) == number_) return false;
    entry.position = position;
    items_[position].watched = &entry;
    return true;
  }

  // Makes the partitions due that have changed.
  void take_rings() {
    if (watched_ == nullptr) return;
    for (const base::TopicIdPartition& id : watched_->bell()->take()) {
      WatchedPartitions::Entry& entry = watched_->entry_of(id);
      const bool was_quiet = std::exchange(entry.quiet, false);
      if (entry.fetch != number_) {
        if (was_quiet && plan_.leaves_out_quiet) wake(entry.place);
      } else if (items_[entry.position].is_asked) {
        items_[entry.position].rang = true;
      } else {
        make_due(entry.position);
      }
    }
    if (items_.size() == plan_.targets.size()) return;
    const std::size_t known = due_.size();
    if (!resolve_new_targets()) over_ = complete_ = true;
    for (std::size_t i = known; i < due_.size(); ++i) enter(due_[i]);
  }

  void wake(const SessionPlace& place) {
    FetchSession* session = shard_.fetch_sessions().find(plan_.incremental);
    if (session == nullptr || session->watched() != watched_) {
      over_ = true;  // The client's next fetch hears of it.
    } else if (const FetchTarget* target = session->wake(place)) {
      plan_.targets.push_back(*target);
    }
  }

  // Answers the due items that are quiet, and puts the others into new groups. Returns the first.
  [[nodiscard]] Groups::iterator group_due() {
    Groups fresh;
    bytes_asked_ = 0;
    std::ranges::sort(due_);
    for (const std::size_t position : due_) {
      FetchAnswer& item = items_[position];
      const FetchTarget& target = plan_.targets[position];
      item.rang = false;
      if (item.watched != nullptr && item.watched->is_quiet_at(target.position())) {
        answer_quiet(item);
        continue;
      }
      if (item.watched != nullptr) item.watched->quiet = false;
      const auto found = std::ranges::find(fresh, item.loop, &Group::loop);
      add_to(found != fresh.end() ? *found : fresh.emplace_back(item.loop, shard_.answer_budget()),
             position);
    }
    due_.clear();
    bytes_left_ = bytes_max_ - std::min(bytes_max_, poll_.bytes());
    const auto first = fresh.empty() ? groups_.end() : fresh.begin();
    groups_.splice(groups_.end(), fresh);
    return first;
  }

  void answer_quiet(FetchAnswer& item) const {
    item.is_asked = false;
    item.data.high_watermark = item.watched->high_watermark;
    item.data.last_stable_offset = item.watched->last_stable_offset;
    item.data.log_start_offset = item.watched->log_start_offset;
    item.data.aborted_transactions.reset();
    if (consumer_.committed) item.data.aborted_transactions.emplace();
    item.data.records.emplace();
  }

  void add_to(Group& group, std::size_t position) {
    const FetchTarget& target = plan_.targets[position];
    const auto asked = static_cast<std::size_t>(std::max(target.bytes_max, 0));
    group.bytes_asked += asked;
    bytes_asked_ += asked;
    group.items.reserve(due_.size() / shard_.broker().shard_count() + 1);
    group.items.push_back({.position = position,
                           .id = items_[position].id,
                           .current_leader_epoch = target.current_leader_epoch,
                           .last_fetched_epoch = target.last_fetched_epoch,
                           .next_offset = target.fetch_offset,
                           .bytes_left = asked});
  }

  // The new groups read at the same time. When the limit of the whole answer is less than what
  // their partitions may bring together, each gets its part of it.
  [[nodiscard]] FetchTerms terms_of(Group& group) const {
    std::size_t bytes_max = bytes_left_;
    if (bytes_asked_ > bytes_left_) {
      const double part =
          static_cast<double>(group.bytes_asked) / static_cast<double>(bytes_asked_);
      bytes_max = static_cast<std::size_t>(static_cast<double>(bytes_left_) * part);
    }
    return {.deadline = deadline_,
            .may_wait = may_wait_ && !granted_,
            .bytes_max = bytes_max,
            .hold = &group.hold,
            .granted_bytes = granted_ && granted_->loop == group.loop ? granted_->bytes : 0,
            .consumer = &consumer_,
            .sends_files = sends_files_,
            .bell = watched_ == nullptr ? nullptr : &watched_->bell()};
  }

  // Until a visit returns or the bell rings. False when the client has left. A loop that is visited
  // keeps the deadline itself.
  rt::Task<bool> wait_for_news(bool listens) {
    if (!listens) co_return co_await returned_.wait(token_);
    rt::Loop& loop = shard_.loop();
    const bool is_idle = visiting_ == 0;
    const base::Instant since = loop.now();
    const bool woken = co_await watched_->bell()->wait(&loop, &returned_,
                                                       is_idle ? deadline_ : base::kNever, token_);
    if (is_idle) waited_ += loop.now() - since;
    co_return woken;
  }

  rt::Task<> fetch_on(Group* group, FetchTerms terms) {
    ApiContext& target = shard_.broker().shard(group->loop);
    keep(*group, co_await rt::call(shard_.loop(), target.loop(),
                                   fetch_here(target, std::move(group->items), terms, &poll_,
                                              &group->visit, {})));
    group->answered = true;
    --visiting_;
    over_ = over_ || !group->visit.rests;
    returned_.notify_all();
  }

  rt::Task<> end_on(Group* group) {
    ApiContext& target = shard_.broker().shard(group->loop);
    co_await rt::call(shard_.loop(), target.loop(), end_here(&group->visit));
  }

  // Each loop may have brought one batch beyond the limit. Clients have room for one in all
  // (librdkafka closes the connection): what is too much is left for the next fetch, but never all.
  void keep_within(std::size_t bytes) {
    bool first = true;
    for (FetchAnswer& item : items_) {
      const std::size_t size = item.data.records ? item.data.records->size() : 0;
      if (size == 0) continue;
      if (!first && size > bytes) item.data.records.emplace();
      bytes -= std::min(bytes, size);
      first = false;
    }
  }

  // When all loops have returned.
  void settle() {
    if (complete_ && waited_ > base::Duration::zero()) shard_.loop().count_reader_woken();
    if (complete_ || wait_refused_.count() == 0) return;
    pause_ = std::min(wait_refused_, kPauseMax);
    shard_.tell_parks_too_many();
  }

  void keep(const Group& group, base::ReusedVector<FetchItem> items) {
    waited_ = std::max(waited_, group.visit.waited);
    complete_ = complete_ || group.visit.complete;
    const bool starved = group.visit.starved && !granted_;
    for (FetchItem& item : items) {
      const bool read_nothing = !item.data.records || item.data.records->empty();
      const bool lacks = item.withheld_bytes > 0 || (starved && read_nothing && item.full);
      if (lacks && (!wanted_ || item.position < wanted_->position)) {
        wanted_ = {.bytes = item.withheld_bytes, .loop = group.loop, .position = item.position};
      }
      FetchAnswer& answer = items_[item.position];
      answer.is_asked = false;
      if (answer.rang) {
        make_due(item.position);
      } else if (item.watched_at && answer.watched != nullptr) {
        answer.watched->quiet = true;
        answer.watched->end = *item.watched_at;
        answer.watched->high_watermark = item.data.high_watermark;
        answer.watched->last_stable_offset = item.data.last_stable_offset;
        answer.watched->log_start_offset = item.data.log_start_offset;
      }
      item.data.partition_index = item.id.partition;
      answer.data = std::move(item.data);
    }
  }

  ApiContext& shard_;
  const RequestContext& context_;
  rt::StopToken token_;  // the client has left
  FetchPlan plan_;
  ConsumerKind consumer_;
  std::size_t bytes_max_;
  FetchPoll poll_;
  std::weak_ptr<const metadata::Image> resolved_by_;
  WatchedPartitions* watched_ = nullptr;  // the plan's, if this fetch uses them
  std::uint64_t number_ = 0;              // of this fetch, for them
  base::Instant deadline_;
  // For the newest groups together.
  std::size_t bytes_left_ = 0;
  std::size_t bytes_asked_ = 0;
  bool may_wait_ = false;
  bool sends_files_ = false;
  bool over_ = false;                      // nothing more is waited for
  bool complete_ = false;                  // and that is not for lack of time
  base::ReusedVector<FetchAnswer> items_;  // one for each of the plan's targets
  base::ReusedVector<std::size_t> due_;    // positions in them
  Groups groups_;
  std::size_t visiting_ = 0;  // groups that have not answered
  std::optional<BatchWanted> granted_;
  std::optional<BatchWanted> wanted_;
  rt::Signal returned_;  // a group has answered
  base::Duration waited_{0};
  base::Milliseconds32 wait_refused_{0};
  base::Milliseconds32 pause_{0};
};

// Consecutive partitions of one topic share an entry.
void add_to(wire::FetchResponse& response, const FetchAnswer& item, PartitionData data) {
  auto* last = response.responses.empty() ? nullptr : &response.responses.back();
  if (last == nullptr || last->topic != item.topic || last->topic_id != item.topic_id) {
    last = &response.responses.emplace_back();
    last->topic = item.topic;
    last->topic_id = item.topic_id;
  }
  last->partitions.push_back(std::move(data));
}

wire::FetchResponse response_of(ApiContext& shard, const RequestContext& context,
                                FetchOperation& operation) {
  wire::FetchResponse response;
  const ImagePtr image = shard.image();
  operation.apply_new_rules(context);
  LeaderHints hints(*image, context.listener->name);
  const std::int32_t incremental = operation.plan().incremental;
  FetchSession* session = incremental == 0 ? nullptr : shard.fetch_sessions().find(incremental);
  for (std::size_t position = 0; position < operation.items().size(); ++position) {
    FetchAnswer& item = operation.items()[position];
    if (context.api_version < kFetchStorageErrorVersion &&
        item.data.error_code == wire::ErrorCode::kKafkaStorageError) {
      item.data.error_code = wire::ErrorCode::kNotLeaderOrFollower;
    }
    // librdkafka takes random bytes for a hint without a leader, and may stop reading for good.
    if (context.api_version < kFetchHintVersion ||
        item.data.current_leader.leader_id == base::kNoBroker) {
      item.data.current_leader = {};
    }
    hints.add(item.data.current_leader.leader_id);
    const bool news = session == nullptr || session->is_news(item.topic, item.topic_id, item.data);
    if (news) {
      add_to(response, item, std::move(item.data));
    } else {
      operation.let_rest(*session, position);
    }
  }
  response.session_id = incremental;
  if (operation.plan().wants_session) {
    response.session_id =
        shard.fetch_sessions().create(operation.plan(), response, context.api_version,
                                      shard.loop().now(), shard.owner_of(context.principal));
  }
  if (context.api_version >= kFetchHintVersion) hints.fill(response.node_endpoints);
  return response;
}

// Of the answer that response_of() would make, with its size.
std::size_t response_bytes(ApiContext& shard, const RequestContext& context,
                           FetchOperation& operation) {
  wire::FetchResponse response;
  const FetchSession* session = shard.fetch_sessions().find(operation.plan().incremental);
  for (const FetchAnswer& item : operation.items()) {
    const bool news =
        session == nullptr || session->would_be_news(item.topic, item.topic_id, item.data);
    if (news) add_to(response, item, item.data);
  }
  return encoded_size(response, context.api_version) + sizeof(std::int32_t);
}

// A fetch first tries the reserve, and waits behind the large ones only if its batch is large.
rt::Task<bool> wait_for_turn(AnswerBudget* budget, BatchWanted* wanted, AnswerBudget::Hold* turn,
                             Allowance::Charge* overdrawn, Recipient* recipient,
                             rt::StopToken token) {
  std::size_t& bytes = wanted->bytes;
  if (bytes == 0 && !budget->has_room()) {
    bytes = budget->small_fetch_bytes();
  } else if (bytes == 0 || bytes > AnswerBudget::kSmallRecordBytes) {
    bytes = std::max(bytes, AnswerBudget::kBatchBytesUsual);
  }
  if (overdrawn != nullptr && !co_await budget->overdraw(bytes, overdrawn, token)) co_return false;
  co_return co_await budget->wait_for_batch(turn, bytes, token, recipient);
}

// Whether the response without its records is a small one. Records get memory when they are read.
bool may_use_reserve(const wire::FetchRequest& request) {
  std::size_t bytes = 0;
  for (const auto& topic : request.topics) {
    bytes += topic.topic.view().size() + (topic.partitions.size() + 1) * kFetchEntryBytes;
  }
  return bytes <= AnswerBudget::kSmallBytes - AnswerBudget::kSmallRecordBytes;
}

// An estimate of the response without the slices of records that it shares with the log.
std::size_t copied_bytes(const wire::FetchResponse& response) {
  constexpr std::size_t kAbortedEntryBytes = 17;
  std::size_t bytes = kFetchEntryBytes;
  for (const auto& topic : response.responses) {
    bytes += topic.topic.view().size() + (topic.partitions.size() + 1) * kFetchEntryBytes;
    for (const PartitionData& data : topic.partitions) {
      if (data.aborted_transactions) {
        bytes += data.aborted_transactions->size() * kAbortedEntryBytes;
      }
      if (!data.records) continue;
      for (const base::SharedBytes& part : data.records->parts()) {
        if (part.size() < wire::kSplicedBytesMin) bytes += part.size();
      }
    }
  }
  return bytes;
}

}  // namespace

rt::Task<wire::FetchResponse> handle_fetch(ApiContext& shard, RequestContext context,
                                           wire::FetchRequest request, base::Duration* waited,
                                           Allowance::Charge* overdrawn, Recipient* recipient) {
  wire::FetchResponse response;
  auto plan = shard.fetch_sessions().plan(request, context.api_version, shard.loop().now());
  Quotas& quotas = shard.quotas();
  if (!plan) {
    response.error_code = plan.error();
    if (quotas.enabled()) response.throttle_time_ms = co_await quotas.pause_after_request(context);
    co_return response;
  }
  request.topics.clear();  // The plan has them.
  const std::optional<std::int32_t> allowed =
      quotas.enabled() ? quotas.fetch_bytes_max(context) : std::nullopt;
  if (allowed) request.max_bytes = std::min(request.max_bytes, *allowed);
  const base::Instant began = shard.loop().now();
  // A tunnel may copy the records, and a slow consumer could time out on a larger response.
  const bool sends_files = context.relayed == nullptr && recipient != nullptr &&
                           recipient->pace == Recipient::Pace::kPrompt;
  std::optional<FetchOperation> last;
  for (std::optional next = std::move(*plan); next; next = last->plan_of_next_try()) {
    AnswerBudget::Hold turn(shard.answer_budget());
    std::optional<BatchWanted> wanted = last ? last->wanted() : std::nullopt;
    last.reset();  // Nobody may hold memory while waiting for more.
    if (wanted && !co_await wait_for_turn(&shard.answer_budget(), &*wanted, &turn, overdrawn,
                                          recipient, context.peer_gone)) {
      wanted.reset();
    }
    co_await last.emplace(shard, context, request, std::move(*next), began)
        .run(wanted, sends_files);
    if (waited != nullptr) *waited += last->waited();
  }
  FetchOperation& operation = *last;
  if (quotas.enabled()) {
    const std::size_t bytes = allowed ? response_bytes(shard, context, operation) : 0;
    response.throttle_time_ms = co_await quotas.pause_after_fetch(context, bytes);
    // Without records, and for the session as if it had not been asked.
    response.session_id = operation.plan().incremental;
    if (response.throttle_time_ms.count() > 0) {
      response.throttle_time_ms = std::max(response.throttle_time_ms, operation.pause());
      co_return response;
    }
  }
  response = response_of(shard, context, operation);
  response.throttle_time_ms = operation.pause();
  co_return response;
}

rt::Task<Answer> serve_fetch(ApiContext& shard, Request request) {
  wire::FetchRequest message;
  if (auto refused = read_body(shard, request, message)) co_return std::move(*refused);
  base::Duration waited(0);
  const bool from_broker = is_from_broker(shard, request.context, message);
  AnswerBudget& budget = shard.answer_budget();
  while (!from_broker && budget.full() && !(budget.has_reserve() && may_use_reserve(message))) {
    if (!co_await budget.returned(request.context.peer_gone)) break;
  }
  wire::FetchResponse response;
  if (follower_of(message) >= base::BrokerId(0)) {
    response =
        co_await handle_follower_fetch(&shard, &request.context, std::move(message), &waited);
  } else {
    if (auto refused = charge_fetch_session(shard, request, message.session_id)) {
      co_return std::move(*refused);
    }
    response = co_await handle_fetch(shard, request.context, std::move(message), &waited,
                                     request.overdrawn, request.recipient);
  }
  Answer answered = sized_answer(shard, request.context, response, copied_bytes(response));
  answered.throttle = response.throttle_time_ms;
  answered.waiting = waited;
  answered.to_follower = from_broker;
  co_return answered;
}

}  // namespace moldau::broker
