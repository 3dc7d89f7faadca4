// The sessions of a ShareConsumer: ShareFetch and ShareAcknowledge, and what their responses mean.
#include <algorithm>
#include <limits>

#include "base/result.h"
#include "client/internal/refusal.h"
#include "client/share_consumer.h"
#include "wire/known_phrases.h"
#include "wire/share_acknowledge_request.h"
#include "wire/share_acknowledge_response.h"
#include "wire/share_fetch_request.h"
#include "wire/share_fetch_response.h"
#include "wire/topic_entry.h"

namespace moldau::client {
namespace {

constexpr std::int32_t kClosingSessionEpoch = -1;
constexpr std::int8_t kRecordLimitMode = 1;
constexpr std::int16_t kRecordLimitVersion = 2;

// Neighbours with one verdict make one batch.
template <class Batch>
std::vector<Batch> acknowledgement_batches(const std::map<base::Offset, Acknowledgement>& all) {
  std::vector<Batch> batches;
  for (const auto& [offset, one] : all) {
    const auto type = static_cast<std::int8_t>(one.verdict);
    if (batches.empty() || batches.back().last_offset + 1 != offset ||
        batches.back().acknowledge_types.front() != type) {
      batches.push_back({.first_offset = offset, .acknowledge_types = {type}});
    }
    batches.back().last_offset = offset;
  }
  return batches;
}

bool has_renewal(const std::map<base::Offset, Acknowledgement>& all) {
  return std::ranges::any_of(all,
                             [](const auto& one) { return one.second.verdict == Verdict::kRenew; });
}

std::int32_t session_epoch_after(std::int32_t epoch) {
  return epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
}

template <class Response>
ClientResult<Response> unless_session_refused(ClientResult<Response> response,
                                              base::BrokerId leader) {
  if (!response || response->error_code == wire::ErrorCode::kNone) return response;
  return std::unexpected(
      internal::refusal("the share session with broker " + std::to_string(leader.value()),
                        response->error_code, response->error_message));
}

bool may_fetch_again(const ClientError& error) {
  using enum wire::ErrorCode;
  // Records that the store has lost have the code that Kafka gives to passing faults.
  if (error.code == kUnknownServerError) return !error.message.contains(wire::kTierCheckCommand);
  return Cluster::worth_retrying(error) || error.code == kShareSessionNotFound ||
         error.code == kInvalidShareSessionEpoch || error.code == kShareSessionLimitReached ||
         error.code == kFencedStateEpoch || error.code == kGroupIdNotFound;
}

}  // namespace

bool ShareConsumer::any_busy() const {
  return std::ranges::any_of(sessions_, [](const auto& one) { return one.second.busy; });
}

base::Instant ShareConsumer::start_fetches(std::optional<std::int32_t> exactly_max) {
  base::Instant again = base::kNever;
  std::map<base::BrokerId, Partitions> wanted = assignment_by_leader();
  // A fetch carries the acknowledgements, so that one state write serves both, unless they would
  // wait for its leader's turn.
  const bool in_turn = exactly_max && wanted.size() > 1;
  for (auto& [leader, session] : sessions_) {
    if (session.busy || session.pending.empty() || (wanted.contains(leader) && !in_turn)) continue;
    session.busy = true;
    scope_.spawn(commit_to(&session, false));
  }
  auto at = wanted.upper_bound(asked_last_);
  for (std::size_t left = wanted.size(); left > 0; --left, ++at) {
    if (at == wanted.end()) at = wanted.begin();
    if (exactly_max && any_busy()) break;
    Session& session = sessions_[at->first];
    session.leader = at->first;
    if (session.busy) continue;
    if (session.not_before > loop_->now()) {
      again = std::min(again, session.not_before);
      continue;
    }
    session.busy = true;
    asked_last_ = session.leader;
    scope_.spawn(fetch_from(&session, std::move(at->second), exactly_max));
  }
  return again;
}

rt::Task<> ShareConsumer::fetch_from(Session* session, Partitions wanted,
                                     std::optional<std::int32_t> exactly_max) {
  // A fetch that renews acquires nothing, and one that names a partition acquires from it.
  const auto goes_apart = [&wanted](const auto& one) {
    return !wanted.contains(one.first) || has_renewal(one.second);
  };
  while (std::ranges::any_of(session->pending, goes_apart)) {
    co_await exchange_acknowledge(session, false);
  }
  const auto fetched = co_await exchange_fetch(session, std::move(wanted), exactly_max);
  if (!fetched) empty_fetches_ = 0;
  if (fetched) {
    session->backoff.reset();
  } else if (may_fetch_again(fetched.error())) {
    Backoff delays = session->backoff.value_or(cluster_.backoff());
    session->not_before = loop_->now() + delays.next(loop_->rng());
    session->backoff = delays;
    doubt_metadata();
  } else {
    failure_ = fetched.error();
  }
  session->busy = false;
  changed_.notify_all();
}

wire::ShareFetchRequest ShareConsumer::fetch_request(const Session& session,
                                                     const Partitions& wanted) const {
  wire::ShareFetchRequest request;
  request.group_id = options_.group;
  request.member_id = member_id_;
  request.share_session_epoch = session.epoch;
  request.max_wait_ms = std::chrono::duration_cast<base::Milliseconds32>(options_.wait_max);
  request.min_bytes = 1;
  request.max_bytes = options_.bytes_max;
  request.max_records = request.batch_size = options_.records_max;
  for (const base::TopicIdPartition& id : wanted) {
    const auto pending = session.pending.find(id);
    if (pending == session.pending.end() && session.partitions.contains(id)) continue;
    auto& partition = wire::entry_of_topic(request.topics, id.topic_id).partitions.emplace_back();
    partition.partition_index = id.partition;
    if (pending == session.pending.end()) continue;
    partition.acknowledgement_batches =
        acknowledgement_batches<wire::ShareFetchRequest::AcknowledgementBatch>(pending->second);
  }
  for (const base::TopicIdPartition& id : session.partitions) {
    if (wanted.contains(id)) continue;
    wire::entry_of_topic(request.forgotten_topics_data, id.topic_id)
        .partitions.push_back(id.partition);
  }
  return request;
}

rt::Task<ClientResult<void>> ShareConsumer::exchange_fetch(
    Session* session, Partitions wanted, std::optional<std::int32_t> exactly_max) {
  if (session->channel == nullptr) {
    session->channel = CO_TRY(co_await cluster_.channel(session->leader));
  }
  const std::shared_ptr<Channel> channel = session->channel;
  wire::ShareFetchRequest request = fetch_request(*session, wanted);
  if (exactly_max) {
    if (!channel->common_version(wire::ApiKey::kShareFetch, kRecordLimitVersion,
                                 wire::ShareFetchRequest::kStableVersion)) {
      co_return fail(ClientErrorKind::kUnsupported,
                     "broker " + std::to_string(session->leader.value()) +
                         " cannot limit how many records a share consumer acquires");
    }
    request.share_acquire_mode = kRecordLimitMode;
    request.max_records = request.batch_size = std::min(*exactly_max, options_.records_max);
  }
  const Pending sent = std::exchange(session->pending, {});
  const base::Instant asked = loop_->now();
  const auto response = unless_session_refused(
      co_await channel->call<wire::ShareFetchResponse>(std::move(request)), session->leader);
  report_all(sent, asked, response,
             &wire::ShareFetchResponse::PartitionData::acknowledge_error_code);
  if (!response) {
    ++failed_fetches_;
    lose(*session, response.error());
    co_return std::unexpected(response.error());
  }
  session->epoch = session_epoch_after(session->epoch);
  session->partitions = std::move(wanted);
  co_return take_records(*session, *response, asked);
}

// Takes those of all partitions, also when one has failed.
ClientResult<void> ShareConsumer::take_records(const Session& session,
                                               const wire::ShareFetchResponse& response,
                                               base::Instant asked) {
  ClientResult<void> result;
  const std::size_t before = arrived_.size();
  for (const auto& topic : response.responses) {
    const TopicInfo* info = topic_of(topic.topic_id);
    if (info == nullptr) continue;  // deleted since
    for (const auto& said : topic.partitions) {
      const base::TopicPartition id{.topic = info->name, .partition = said.partition_index};
      if (said.error_code != wire::ErrorCode::kNone &&
          (result || may_fetch_again(result.error()))) {
        result =
            std::unexpected(internal::refusal(id.to_string(), said.error_code, said.error_message));
      }
      if (said.acquired_records.empty() || !said.records) continue;
      std::vector<AcquiredRecords::Range> ranges;
      ranges.reserve(said.acquired_records.size());
      for (const auto& range : said.acquired_records) {
        ranges.push_back({.first = range.first_offset,
                          .last = range.last_offset,
                          .delivery_count = range.delivery_count});
      }
      arrived_.push_back(
          TRY(AcquiredRecords::of({.partition = id,
                                   .topic_id = topic.topic_id,
                                   .leader = session.leader,
                                   .session = session.number,
                                   .asked = asked,
                                   .received = loop_->now(),
                                   .lock_time = response.acquisition_lock_timeout_ms},
                                  said.records->flatten(), std::move(ranges))));
    }
  }
  if (!result) ++failed_fetches_;
  empty_fetches_ = arrived_.size() == before ? empty_fetches_ + 1 : 0;
  return result;
}

void ShareConsumer::acknowledge(const RecordLock& lock, Verdict verdict) {
  const Acquisition& from = *lock.acquisition;
  Session& session = sessions_.at(from.leader);
  const Acknowledgement one{.lock = lock, .verdict = verdict};
  if (session.number == from.session) {
    session.pending[{.topic_id = from.topic_id, .partition = from.partition.partition}]
        .insert_or_assign(lock.offset, one);
    return;
  }
  report({{lock.offset, one}}, loop_->now(),
         fail(ClientErrorKind::kConnection,
              from.partition.to_string() + ": the locks have ended with their share session"));
}

rt::Task<> ShareConsumer::commit() {
  for (;;) {
    for (auto& [leader, session] : sessions_) {
      if (session.busy || session.pending.empty()) continue;
      session.busy = true;
      scope_.spawn(commit_to(&session, false));
    }
    if (!any_busy()) co_return;
    co_await changed_.wait();
  }
}

rt::Task<> ShareConsumer::commit_to(Session* session, bool last) {
  co_await exchange_acknowledge(session, last);
  session->busy = false;
  changed_.notify_all();
}

rt::Task<> ShareConsumer::exchange_acknowledge(Session* session, bool last) {
  wire::ShareAcknowledgeRequest request;
  request.group_id = options_.group;
  request.member_id = member_id_;
  request.share_session_epoch = last ? kClosingSessionEpoch : session->epoch;
  const Pending sent = std::exchange(session->pending, {});
  for (const auto& [id, all] : sent) {
    auto& partition = wire::entry_of_topic(request.topics, id.topic_id).partitions.emplace_back();
    partition.partition_index = id.partition;
    partition.acknowledgement_batches =
        acknowledgement_batches<wire::ShareAcknowledgeRequest::AcknowledgementBatch>(all);
    request.is_renew_ack = request.is_renew_ack || has_renewal(all);
  }
  const std::shared_ptr<Channel> channel = session->channel;
  const base::Instant at = loop_->now();
  const auto response = unless_session_refused(
      co_await channel->call<wire::ShareAcknowledgeResponse>(std::move(request)), session->leader);
  report_all(sent, at, response, &wire::ShareAcknowledgeResponse::PartitionData::error_code);
  session->epoch = session_epoch_after(session->epoch);
  if (last || !response) lose(*session, response ? Cluster::stopped() : response.error());
}

void ShareConsumer::report(const std::map<base::Offset, Acknowledgement>& sent, base::Instant at,
                           const ClientResult<void>& result) {
  AcknowledgeOutcome outcome{.sent = at, .ended = loop_->now(), .result = result};
  outcome.acknowledgements.reserve(sent.size());
  for (const auto& [offset, one] : sent) outcome.acknowledgements.push_back(one);
  outcomes_.push_back(std::move(outcome));
}

template <class Response, class Code>
void ShareConsumer::report_all(const Pending& sent, base::Instant at,
                               const ClientResult<Response>& response, Code code) {
  if (!response) {
    for (const auto& [id, all] : sent) report(all, at, std::unexpected(response.error()));
    return;
  }
  std::map<base::TopicIdPartition, wire::ErrorCode> codes;
  for (const auto& topic : response->responses) {
    for (const auto& said : topic.partitions) {
      codes[{.topic_id = topic.topic_id, .partition = said.partition_index}] = said.*code;
    }
  }
  for (const auto& [id, all] : sent) {
    const std::string name = all.begin()->second.lock.acquisition->partition.to_string();
    const auto said = codes.find(id);
    if (said == codes.end()) {
      report(all, at, fail(ClientErrorKind::kMalformed, name + ": the response leaves it out"));
    } else if (said->second != wire::ErrorCode::kNone) {
      report(all, at, std::unexpected(internal::refusal(name, said->second)));
    } else {
      report(all, at, {});
    }
  }
}

// The leader gives back what was locked in a session when it closes, or its connection does.
void ShareConsumer::lose(Session& session, const ClientError& why) {
  for (const auto& [id, all] : std::exchange(session.pending, {})) {
    report(all, loop_->now(), std::unexpected(why));
  }
  session.channel.reset();
  session.partitions.clear();
  session.epoch = 0;
  ++session.number;
}

}  // namespace moldau::client
