// The checks of both requests in Kafka's order, and their responses. Source: KafkaApis.scala (4.4).
#include "share_leader/share_requests.h"

#include <algorithm>
#include <map>
#include <utility>

#include "apis/may.h"
#include "apis/on_partition.h"
#include "apis/records/leader_hint.h"
#include "apis/records/session_charge.h"
#include "apis/records/share_member.h"
#include "apis/security/residency_gate.h"
#include "rt/sleep.h"
#include "share_leader/share_work.h"
#include "wire/share_acknowledge_request.h"
#include "wire/share_acknowledge_response.h"
#include "wire/share_fetch_request.h"
#include "wire/share_fetch_response.h"
#include "wire/topic_entry.h"

namespace moldau::broker::share_leader {
namespace {

using wire::ErrorCode;
using ShareItems = std::map<base::TopicIdPartition, ShareItem>;

// Of a client whose fetch may not wait here.
constexpr base::Milliseconds32 kRefusedWaitPause(1000);
// Records that wait in a gateway for this leader's response lose at most that part of their lock.
constexpr int kLockTimeToGrace = 10;

template <class Message>
std::expected<SessionStep, ErrorCode> step_of(const ApiContext& shard,
                                              const RequestContext& context,
                                              const Message& message) {
  std::string member = message.member_id.value_or("");
  const ErrorCode error = check_share_member(shard, context, message.group_id, member);
  if (error != ErrorCode::kNone) return std::unexpected(error);
  return SessionStep{
      .group = message.group_id.value_or(base::GroupId()),
      .member = std::move(member),
      .owner = shard.owner_of(context.principal),
      .epoch = message.share_session_epoch,
      .routed = context.listener->routed || context.listener->entry != base::kNoBroker,
      .closed = context.closed};
}

// An item for each partition that the request names.
template <class Message>
ShareItems items_of(const Message& message) {
  ShareItems items;
  for (const auto& topic : message.topics) {
    for (const auto& named : topic.partitions) {
      const base::TopicIdPartition id{topic.topic_id, named.partition_index};
      ShareItem& item = items.try_emplace(id, ShareItem{id}).first->second;
      for (const auto& batch : named.acknowledgement_batches) {
        item.acknowledges = true;
        item.batches.push_back(
            {batch.first_offset, batch.last_offset, batch.acknowledge_types, message.is_renew_ack});
      }
    }
  }
  for (auto& [id, item] : items) {
    if (share::runs_of(item.batches)) continue;
    item.acknowledge_problem = {ErrorCode::kInvalidRequest};
    item.batches.clear();
  }
  return items;
}

// A fetch may have waited since before an ACL or a residency rule. The next one gets the error.
bool is_refused_by_now(ApiContext& shard, const RequestContext& context, const base::GroupId& group,
                       const ShareItems& items) {
  const ImagePtr image = shard.image();
  const ResidencyGate gate(shard, context, *image);
  const auto is_refused = [&](const auto& entry) {
    if (entry.second.acquired.empty()) return false;
    const metadata::Topic* topic = image->topic(entry.first.topic_id);
    return topic != nullptr && (!may(shard, context, Operation::kRead, topic->name) ||
                                !gate.check_read(topic->name.view()).empty());
  };
  return !may(shard, context, Operation::kRead, group) || std::ranges::any_of(items, is_refused);
}

// Gives the work the items that this broker may serve, and the others their problems.
void admit(ApiContext& shard, const RequestContext& context, ShareItems& items, ShareWork& work) {
  const ImagePtr image = shard.image();
  const ResidencyGate gate(shard, context, *image);
  std::vector<ShareItem*> admitted;
  const metadata::Topic* checked = nullptr;
  bool allowed = false;
  std::string kept_out;
  for (auto& [id, item] : items) {
    const metadata::Topic* topic = image->topic(id.topic_id);
    if (topic != nullptr && std::exchange(checked, topic) != topic) {
      allowed = may(shard, context, Operation::kRead, topic->name);
      kept_out = allowed ? gate.check_read(topic->name.view()) : "";
    }
    const auto located = locate(shard, topic, ErrorCode::kUnknownTopicId, id.partition);
    ErrorCode error = located ? ErrorCode::kNone : located.error();
    if (topic != nullptr && !allowed) error = ErrorCode::kTopicAuthorizationFailed;
    if (error != ErrorCode::kNone) {
      if (item.fetches) item.fetch_problem = {error};
      const bool first = !item.acknowledge_problem || topic == nullptr;
      if (item.acknowledges && first) item.acknowledge_problem = {error};
      continue;
    }
    if (item.fetches && !kept_out.empty()) {
      item.fetch_problem = {ErrorCode::kPolicyViolation, kept_out};
      item.fetches = false;
    }
    admitted.push_back(&item);
  }
  if (admitted.empty()) return;
  // The first partitions may fill the response, so each has to be first sometimes.
  const std::int64_t first = shard.loop().rng().between(0, std::ssize(admitted) - 1);
  std::ranges::rotate(admitted, admitted.begin() + first);
  for (ShareItem* item : admitted) work.add(*item);
}

// Appends the entry of a partition. The items come in order, so each topic has one entry.
template <class Response>
auto& add_entry(Response& response, const metadata::Image& image, LeaderHints& hints,
                const ShareItem& item) {
  auto& entry =
      wire::entry_of_topic(response.responses, item.id.topic_id).partitions.emplace_back();
  entry.partition_index = item.id.partition;
  if (!item.fetch_problem && !item.acknowledge_problem) return entry;
  // The field's default names broker 0. franz-go follows it after any error, and stays there.
  const bool moved = item.fetch_problem.error == ErrorCode::kNotLeaderOrFollower ||
                     item.acknowledge_problem.error == ErrorCode::kNotLeaderOrFollower;
  const metadata::Partition* partition = moved ? image.partition(item.id) : nullptr;
  entry.current_leader.leader_id = partition == nullptr ? base::kNoBroker : partition->leader;
  entry.current_leader.leader_epoch =
      partition == nullptr ? base::kNoLeaderEpoch : partition->leader_epoch;
  hints.add(entry.current_leader.leader_id);
  return entry;
}

void tell(const Problem& problem, ErrorCode& code, std::optional<std::string>& message) {
  code = problem.error;
  if (!problem.message.empty()) message = problem.message;
}

base::Milliseconds32 lock_timeout_of(LoopShares& shares, const base::GroupId& group) {
  return std::chrono::duration_cast<base::Milliseconds32>(
      shares.settings(group)->own.lock_duration);
}

wire::ShareFetchResponse fetch_response_of(LoopShares& shares, const RequestContext& context,
                                           const base::GroupId& group, ShareItems& items) {
  wire::ShareFetchResponse response;
  response.acquisition_lock_timeout_ms = lock_timeout_of(shares, group);
  const ImagePtr image = shares.shard().image();
  LeaderHints hints(*image, context.listener->name);
  for (auto& [id, item] : items) {
    const bool news = item.fetch_problem || item.acknowledge_problem || !item.acquired.empty();
    if (!news && !item.acknowledges && !(item.joins && item.fetches)) continue;
    auto& entry = add_entry(response, *image, hints, item);
    tell(item.fetch_problem, entry.error_code, entry.error_message);
    tell(item.acknowledge_problem, entry.acknowledge_error_code, entry.acknowledge_error_message);
    entry.records = std::move(item.records);
    for (const share::Acquired& acquired : item.acquired) {
      auto& range = entry.acquired_records.emplace_back();
      range.first_offset = acquired.offsets.first;
      range.last_offset = acquired.offsets.end - 1;
      range.delivery_count = acquired.count;
    }
  }
  hints.fill(response.node_endpoints);
  return response;
}

// Fills `items`, but only for a member who may read the group.
std::expected<SessionStep, ErrorCode> fetch_step_of(const ApiContext& shard,
                                                    const RequestContext& context,
                                                    const wire::ShareFetchRequest& message,
                                                    ShareItems& items) {
  SessionStep step = TRY(step_of(shard, context, message));
  items = items_of(message);
  const bool asks = message.max_bytes != 0 || message.min_bytes != 0 || message.max_records != 0 ||
                    message.max_wait_ms.count() != 0;
  const bool acknowledges =
      std::ranges::any_of(items, [](const auto& item) { return item.second.acknowledges; });
  if ((message.is_renew_ack && asks) || (step.epoch == share::kOpeningEpoch && acknowledges) ||
      message.share_acquire_mode < 0 || message.share_acquire_mode > kShareRecordLimitMode) {
    return std::unexpected(ErrorCode::kInvalidRequest);
  }
  step.fetches = true;
  const ImagePtr image = shard.image();
  for (const auto& [id, item] : items) {
    step.named.push_back(id);
    const bool readable = image->partition(id) != nullptr &&
                          shard.authorizer().allows(context, Operation::kRead, ResourceType::kTopic,
                                                    image->topic(id.topic_id)->name.view());
    if (!readable) step.strays.push_back(id);
  }
  if (step.epoch == share::kOpeningEpoch) return step;
  for (const auto& topic : message.forgotten_topics_data) {
    for (const auto index : topic.partitions) step.forgotten.push_back({topic.topic_id, index});
  }
  return step;
}

ShareTerms terms_of(const SessionStep& step, const SessionView& session) {
  return {.group = step.group,
          .owner = step.owner,
          .acquire = {.holder = std::make_shared<const share::Holder>(
                          share::Holder{step.member, session.id})}};
}

ShareTerms fetch_terms_of(ApiContext& shard, const RequestContext& context,
                          const wire::ShareFetchRequest& message, ShareTerms terms) {
  std::int32_t bytes = std::clamp(message.max_bytes, 0, shard.broker().config().fetch.bytes_max);
  if (bytes == 0 || message.max_records <= 0) return terms;
  if (shard.quotas().enabled()) {
    bytes = std::min(bytes, shard.quotas().fetch_bytes_max(context).value_or(bytes));
  }
  terms.acquire.records_max = message.max_records;
  terms.acquire.batch_size = message.batch_size;
  terms.acquire.strict = message.share_acquire_mode == kShareRecordLimitMode;
  terms.acquire.bytes_max = std::min(static_cast<std::size_t>(std::max(bytes, 1)),
                                     shard.answer_budget().fetch_bytes_max());
  terms.bytes_min =
      std::min(static_cast<std::size_t>(std::max(message.min_bytes, 0)), terms.acquire.bytes_max);
  terms.deadline = shard.loop().now();
  if (!shard.parks_too_many()) terms.deadline = terms.deadline + message.max_wait_ms;
  return terms;
}

void add_session(ShareItems& items, const SessionView& session, bool fetches) {
  for (const base::TopicIdPartition& id : session.partitions) {
    const bool joins = std::ranges::binary_search(session.added, id);
    if (!fetches && !joins) continue;
    ShareItem& item = items.try_emplace(id, ShareItem{id}).first->second;
    item.fetches = fetches;
    item.joins = joins;
  }
}

template <class Response>
rt::Task<Answer> refuse_share(ApiContext* shard, RequestContext context, ErrorCode error) {
  Response response;
  response.error_code = error;
  base::Milliseconds32 throttle(0);
  if (has_quotas(*shard)) throttle = co_await pause_after_request(*shard, context);
  co_return throttled_answer(*shard, context, response, throttle);
}

// The session ends with the connection, so a client that has closed its side could acknowledge
// nothing. A gateway also stops `peer_gone` to get a response sooner.
bool has_left(const RequestContext& context, const SessionStep& step) {
  return context.closed.stop_requested() ||
         (context.peer_gone.stop_requested() &&
          (!step.routed || context.next_request.stop_requested()));
}

std::size_t record_bytes_of(const ShareItems& items) {
  std::size_t bytes = 0;
  for (const auto& [id, item] : items) bytes += item.records.size();
  return bytes;
}

}  // namespace

rt::Task<Answer> serve_share_fetch(NodeShares* node, ApiContext* shard, Request request) {
  using Response = wire::ShareFetchResponse;
  const RequestContext& context = request.context;
  LoopShares& shares = node->of(*shard);
  wire::ShareFetchRequest message;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  ShareItems items;
  const auto step = fetch_step_of(*shard, context, message, items);
  if (!step) co_return co_await refuse_share<Response>(shard, context, step.error());
  Sessions::Result session = co_await shares.sessions().take_step(&*step);
  if (!session) {
    // Clients ask again at once.
    if (session.error() == ErrorCode::kShareSessionLimitReached) {
      const base::Milliseconds32 most =
          shard->parks_too_many() ? kRefusedWaitPause : message.max_wait_ms;
      co_await rt::sleep_for(shard->loop(), std::min(message.max_wait_ms, most), context.peer_gone);
    }
    co_return co_await refuse_share<Response>(shard, context, session.error());
  }
  const bool ends = step->epoch == share::kFinalEpoch;
  if (auto unfit = charge_share_session(*shard, request, ends ? 0 : session->partitions.size())) {
    co_return std::move(*unfit);
  }
  ShareTerms terms = terms_of(*step, *session);
  if (!ends) terms = fetch_terms_of(*shard, context, message, std::move(terms));
  if (step->routed) terms.confirm_grace = lock_timeout_of(shares, step->group) / kLockTimeToGrace;
  const bool fetches = terms.acquire.records_max > 0;
  const bool wait_refused = fetches && message.max_wait_ms.count() > 0 && shard->parks_too_many();
  add_session(items, *session, fetches);
  ShareWork work(shares, std::move(terms));
  admit(*shard, context, items, work);
  co_await work.run(context.peer_gone);
  if (ends) co_await shares.release(step->group, session->id, std::move(session->partitions));
  const std::size_t bytes = record_bytes_of(items);
  base::Milliseconds32 throttle(0);
  if (has_quotas(*shard)) throttle = co_await shard->quotas().pause_after_fetch(context, bytes);
  if (bytes > 0 && (throttle.count() > 0 || has_left(context, *step) ||
                    is_refused_by_now(*shard, context, step->group, items))) {
    co_await work.give_back();
  } else if (bytes > 0) {
    co_await work.deliver();
  }
  if (wait_refused && bytes == 0) {
    throttle = std::max(throttle, std::min(message.max_wait_ms, kRefusedWaitPause));
    shard->tell_parks_too_many();
  }
  Response response = fetch_response_of(shares, context, step->group, items);
  co_return throttled_answer(*shard, context, response, throttle);
}

rt::Task<Answer> serve_share_acknowledge(NodeShares* node, ApiContext* shard, Request request) {
  using Response = wire::ShareAcknowledgeResponse;
  const RequestContext& context = request.context;
  LoopShares& shares = node->of(*shard);
  wire::ShareAcknowledgeRequest message;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  const auto step = step_of(*shard, context, message);
  if (!step) co_return co_await refuse_share<Response>(shard, context, step.error());
  Sessions::Result session = co_await shares.sessions().take_step(&*step);
  if (!session) co_return co_await refuse_share<Response>(shard, context, session.error());
  ShareItems items = items_of(message);
  for (auto& [id, item] : items) item.acknowledges = true;
  ShareWork work(shares, terms_of(*step, *session));
  admit(*shard, context, items, work);
  const base::Instant began = shard->loop().now();
  co_await work.run({});
  const base::Duration committing = shard->loop().now() - began;
  if (step->epoch == share::kFinalEpoch) {
    co_await shares.release(step->group, session->id, std::move(session->partitions));
  }
  Response response;
  response.acquisition_lock_timeout_ms = lock_timeout_of(shares, step->group);
  const ImagePtr image = shard->image();
  LeaderHints hints(*image, context.listener->name);
  for (const auto& [id, item] : items) {
    auto& entry = add_entry(response, *image, hints, item);
    tell(item.acknowledge_problem, entry.error_code, entry.error_message);
  }
  hints.fill(response.node_endpoints);
  base::Milliseconds32 throttle(0);
  if (has_quotas(*shard)) throttle = co_await pause_after_request(*shard, context);
  Answer answered = throttled_answer(*shard, context, response, throttle);
  answered.committing = committing;
  co_return answered;
}

}  // namespace moldau::broker::share_leader
