#include "eraser/eraser.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "base/endian.h"
#include "base/key_hashes.h"
#include "base/result.h"
#include "base/text.h"
#include "client/attempts.h"
#include "client/producer.h"
#include "eraser/copy_search.h"
#include "eraser/key_search.h"
#include "rt/random.h"
#include "rt/scope.h"
#include "serde/framing.h"
#include "wire/compact_logs_request.h"

namespace moldau::eraser {
namespace {

using client::ClientErrorKind;
using client::ClientResult;
using erasure::Remaining;
using Response = wire::CompactLogsResponse;
using Step = erasure::Verdict::Step;

// The pause between two surveys is a part of the time that the erasure has taken, within bounds.
constexpr int kPauseShare = 20;
constexpr base::Duration kSurveyPauseMin = std::chrono::milliseconds(50);
constexpr base::Duration kSurveyPauseMax = std::chrono::seconds(1);
constexpr std::size_t kNamedKeysMax = 10;

bool is_refusal(const client::ClientError& error) {
  return error.kind == ClientErrorKind::kUnsupported ||
         error.code == wire::ErrorCode::kPolicyViolation ||
         error.code == wire::ErrorCode::kTopicAuthorizationFailed;
}

Remaining failure_at(base::BrokerId broker, std::string reason, bool lasting) {
  return {std::string(erasure::kInReplica), broker, std::move(reason), lasting};
}

ClientResult<void> check_known(const Order& order, const std::vector<Key>& keys) {
  std::vector<std::string_view> unknown;
  for (const Key& key : keys) {
    if (key.known) continue;
    unknown.push_back(key.label);
    if (key.oddity.empty()) continue;
    return client::fail(
        wire::ErrorCode::kResourceNotFound,
        fmt::format(
            "{} has no record with the key {}, so nothing was erased. That key {}, which "
            "may have come from a file. Remove all such characters; --keys-file removes only line "
            "ends and a byte order mark at the start. If they belong to the key, give the key "
            "with --hex",
            order.topic.view(), key.label, key.oddity));
  }
  if (unknown.empty() || order.if_exists) return {};
  const std::string named = base::join_some(unknown, kNamedKeysMax);
  return client::fail(
      wire::ErrorCode::kResourceNotFound,
      fmt::format("{} has no record with the {} {}, so nothing was erased. Keys are compared as "
                  "bytes: give one that is encoded otherwise with --hex. If a key may be gone "
                  "already, as after an earlier run, add --if-exists",
                  order.topic.view(), base::plural(unknown.size(), "key"), named));
}

// The lag promises readers the history of all keys, so an erasure does not override it. Each run
// compacts records that are new, so a repeated one would wait just as long.
ClientResult<void> check_lag(const Order& order, base::Milliseconds64 lag, bool is_mirror) {
  if (lag.count() <= 0 || lag < std::chrono::ceil<base::Milliseconds64>(order.wait)) return {};
  const std::int64_t needed = lag.count() / 1000 + kDefaultWait.count();
  return client::fail(
      wire::ErrorCode::kPolicyViolation,
      fmt::format(
          "{0} has min.compaction.lag.ms={1}, which outlasts --wait, so nothing was erased. "
          "{2} `moldau config set topic {0} min.compaction.lag.ms=0`{3}, and set it back once the "
          "topic and its mirrors are erased. Then all other keys lose their older values too",
          order.topic.view(), lag.count(),
          needed <= kWaitMax.count() ? fmt::format("Give --wait {}. Or run", needed) : "Run",
          is_mirror ? " at the source" : ""));
}

// A well-formed tombstone with a key is invalid only for the topic's check of schemas.
std::string why_unwritten(const base::TopicName& topic, const client::ClientError& error) {
  if (error.code != wire::ErrorCode::kInvalidRecord) return error.message;
  return fmt::format(
      "moldau.schema.key refuses a key as it is stored. Run `moldau config set topic {} "
      "moldau.schema.key=none`, repeat the erasure, and set it back",
      topic.view());
}

std::string_view why_readable(const Receipt& receipt) {
  if (receipt.fenced) {
    return "Another cluster has taken the topic over, and no link copies its tombstones. Erase it "
           "there and mirror the topic back (docs/operating/failover.md), or delete this topic";
  }
  return receipt.read_only ? "Erase it at the source, and let the link copy the tombstone. If that "
                             "is done, see `moldau link describe`"
                           : "It was written again: stop its producer, and repeat this";
}

class Eraser {
 public:
  Eraser(client::Cluster& cluster, Order order) : cluster_(&cluster), order_(std::move(order)) {}

  rt::Task<ClientResult<Receipt>> run();

 private:
  rt::Task<ClientResult<Response>> ask(base::BrokerId broker);
  rt::Task<> ask_into(base::BrokerId broker, erasure::Survey* survey);
  rt::Task<erasure::Survey> survey();
  void learn(const Response& response);
  rt::Task<ClientResult<void>> check_brokers();
  rt::Task<ClientResult<void>> set_goals(erasure::Offsets ends);
  rt::Task<ClientResult<void>> write_tombstones();
  rt::Task<erasure::Reading> read_again(bool all);
  rt::Task<> await_verdict();

  client::Cluster* cluster_;
  Order order_;
  wire::CompactLogsRequest request_;  // its partitions are in the order of their indexes
  std::vector<base::BrokerId> brokers_;
  erasure::Offsets read_upto_;
  std::size_t batch_bytes_max_ = 0;
  base::Milliseconds64 min_compaction_lag_{0};
  std::vector<Response::Suspect> suspects_;
  RecordSample sample_;
  Receipt receipt_;
};

rt::Task<ClientResult<Response>> Eraser::ask(base::BrokerId broker) {
  const bool seen = cluster_->knows(broker);
  wire::CompactLogsRequest request = request_;
  request.broker_id = broker;
  auto response = co_await cluster_->call_named<Response>(std::move(request));
  if (!response && response.error().kind == ClientErrorKind::kUnsupported) {
    response.error().message =
        fmt::format("{} cannot erase: it is Apache Kafka. Replace all brokers with Moldau first",
                    seen ? "broker " + std::to_string(broker.value()) : "a broker");
  }
  if (!response || response->error_code == wire::ErrorCode::kNone) co_return response;
  co_return client::fail(response->error_code, response->error_message);
}

rt::Task<> Eraser::ask_into(base::BrokerId broker, erasure::Survey* survey) {
  auto response = co_await ask(broker);
  if (response) {
    survey->responses.push_back(std::move(*response));
  } else {
    survey->failures.push_back(
        failure_at(broker, response.error().message, is_refusal(response.error())));
  }
}

void Eraser::learn(const Response& response) {
  receipt_.cluster_id = response.cluster_id;
  receipt_.read_only = response.read_only;
  receipt_.fenced = response.fenced;
  // Brokers differ in what they know: by their release, and since only one of them asks the store.
  for (const Response::Copy& copy : response.copies) {
    std::erase_if(receipt_.copies,
                  [&](const auto& one) { return one.kind == copy.kind && one.name == copy.name; });
    receipt_.copies.push_back(copy);
  }
  if (!response.suspects.empty()) suspects_ = response.suspects;
  batch_bytes_max_ = static_cast<std::size_t>(std::max(response.batch_bytes_max, 0));
  min_compaction_lag_ = base::Milliseconds64(response.min_compaction_lag_ms);
  for (const Response::Replica& replica : response.replicas) {
    const auto index = static_cast<std::size_t>(replica.partition_index.value());
    if (index >= request_.partitions.size()) continue;
    auto& goal = request_.partitions[index];
    goal.leader_offset = std::max({goal.leader_offset, goal.end_offset,
                                   replica.leads ? base::kNoOffset : replica.segment_end});
  }
}

rt::Task<erasure::Survey> Eraser::survey() {
  erasure::Survey survey;
  rt::Scope asking(cluster_->loop());
  for (const base::BrokerId broker : brokers_) asking.spawn(ask_into(broker, &survey));
  co_await asking.join();
  std::ranges::sort(survey.responses, {}, &Response::broker_id);
  std::ranges::sort(survey.failures, {}, &Remaining::broker);
  std::set<base::BrokerId> registered;
  for (const Response& response : survey.responses) {
    registered.insert(response.brokers.begin(), response.brokers.end());
    learn(response);
  }
  if (!registered.empty()) brokers_.assign(registered.begin(), registered.end());
  // A broker that is back may have another address.
  if (!survey.failures.empty()) {
    std::ignore =
        co_await cluster_->refresh(std::nullopt, cluster_->loop().now() + kSurveyPauseMax);
  }
  co_return survey;
}

// One broker's refusal ends the run before it has written anything. One that is away does not.
rt::Task<ClientResult<void>> Eraser::check_brokers() {
  client::Attempts attempts(*cluster_);
  auto first = co_await ask(base::kNoBroker);
  while (!first && !is_refusal(first.error()) && co_await attempts.pause()) {
    first = co_await ask(base::kNoBroker);
  }
  learn(CO_TRY(first));
  brokers_ = first->brokers;
  const erasure::Survey all = co_await survey();
  const auto refusal = std::ranges::find(all.failures, true, &Remaining::lasting);
  if (refusal == all.failures.end())
    co_return check_lag(order_, min_compaction_lag_, receipt_.read_only);
  co_return client::fail(wire::ErrorCode::kPolicyViolation, refusal->reason);
}

// The starts are newer than the read, so each record that it has missed lies below them.
rt::Task<ClientResult<void>> Eraser::set_goals(erasure::Offsets ends) {
  const auto ranges = CO_TRY(co_await ranges_of(cluster_, order_.topic));
  for (const auto& [index, end] : ends) {
    const auto at = static_cast<std::size_t>(index.value());
    const base::Offset start = at < ranges.size() ? ranges[at].earliest : base::Offset(0);
    request_.partitions.push_back(
        {.partition_index = index, .start_offset = start, .end_offset = std::max(start, end)});
  }
  co_return ClientResult<void>();
}

// A tombstone that the topic has already may be aborted, so each value gets a new one.
rt::Task<ClientResult<void>> Eraser::write_tombstones() {
  const auto raise_goal = [this](const client::Delivery& delivery) {
    if (!delivery.base_offset) return;
    auto& goal = request_.partitions.at(static_cast<std::size_t>(delivery.partition.value()));
    goal.end_offset = std::max(goal.end_offset, *delivery.base_offset + std::ssize(delivery.tags));
  };
  // A repeated tombstone does no harm, and only without idempotence has each response an offset.
  client::ProducerOptions options{.idempotent = false,
                                  .delivery_timeout = cluster_->options().call_timeout};
  // The topic's codec may make a batch larger.
  options.batch_bytes =
      std::clamp(batch_bytes_max_ / 2, record::kBatchHeaderBytes + 1, options.batch_bytes);
  client::Producer producer(*cluster_, options, raise_goal);
  ClientResult<void> sent;
  for (const Key& key : receipt_.keys) {
    const record::NewHeader schema{serde::kKeySchemaHeader, base::as_bytes(key.schema_header)};
    for (const base::PartitionIndex partition : key.partitions) {
      if (!sent) break;
      const record::NewRecord tombstone{
          .timestamp = cluster_->loop().wall_now(),
          .key = base::as_bytes(key.bytes),
          .headers = std::span(&schema, key.schema_header.empty() ? 0 : 1)};
      sent = co_await producer.send(order_.topic, tombstone, partition);
    }
  }
  if (sent) sent = co_await producer.flush();
  co_await producer.close();
  co_return sent;
}

rt::Task<erasure::Reading> Eraser::read_again(bool all) {
  std::vector<Key> keys = order_.keys;
  const auto ends = co_await search_keys(cluster_, order_.topic,
                                         all ? erasure::Offsets() : read_upto_, &keys, &note_key);
  erasure::Reading reading;
  if (ends) reading.ends = read_upto_ = *ends;
  if (!ends) {
    reading.remains.push_back(failure_at(base::kNoBroker,
                                         "the topic cannot be read: " + ends.error().message,
                                         is_refusal(ends.error())));
  }
  for (const Key& key : keys) {
    for (const base::PartitionIndex partition : key.partitions) {
      reading.remains.push_back(
          {.place = std::string(erasure::kWrittenAgain),
           .reason = fmt::format("{} has a value in {}-{}. {}", key.label, order_.topic.view(),
                                 partition.value(), why_readable(receipt_)),
           .lasting = true});
    }
  }
  co_return reading;
}

rt::Task<> Eraser::await_verdict() {
  rt::Loop& loop = cluster_->loop();
  const base::Instant began = loop.now();
  request_.run = rt::random_secret(loop);
  request_.run.msb |= 1U;  // never zero
  std::string hashes;
  for (const Key& key : order_.keys)
    base::KeyHashes::append(request_.run, base::as_bytes(key.bytes), hashes);
  request_.key_hashes = base::SharedBytes::copy_of(hashes);
  // The followers roll. Then their leaders know how far to compact.
  std::ignore = co_await survey();
  erasure::Verdict verdict(order_.topic.value());
  while (verdict.next() != Step::kErased && verdict.next() != Step::kGiveUp) {
    if (verdict.next() == Step::kSurvey) {
      verdict.surveyed(co_await survey());
    } else {
      verdict.read(co_await read_again(verdict.next() == Step::kReadAll));
    }
    if (verdict.next() != Step::kSurvey || verdict.remaining().empty()) continue;
    if (order_.progress) order_.progress(verdict.remaining());
    const base::Duration pause =
        std::clamp((loop.now() - began) / kPauseShare, kSurveyPauseMin, kSurveyPauseMax);
    if (!co_await cluster_->pause(pause, began + order_.wait)) break;
  }
  receipt_.remaining = verdict.remaining();
  ASSERT((verdict.next() == Step::kErased) == receipt_.remaining.empty());
}

rt::Task<ClientResult<Receipt>> Eraser::run() {
  request_.topic = order_.topic;
  const client::TopicInfo topic = CO_TRY(co_await cluster_->topic(order_.topic));
  request_.topic_id = receipt_.topic_id = topic.id;
  CO_TRY(co_await check_brokers());
  receipt_.keys = order_.keys;
  if (!suspects_.empty()) sample_ = RecordSample(topic.partitions.size());
  const auto visit = [this](const client::ConsumedBatch& batch, const record::RecordView& record,
                            Key* key) {
    sample_.add(batch.partition().partition, record);
    note_key(batch, record, key);
  };
  auto ends = CO_TRY(co_await search_keys(cluster_, order_.topic, {}, &receipt_.keys, visit));
  CO_TRY(check_known(order_, receipt_.keys));
  if (order_.execute) {
    // The read may have taken long, and no tombstone may follow a new hold.
    CO_TRY(co_await check_brokers());
    CO_TRY(co_await set_goals(std::move(ends)));
    ClientResult<void> written;
    if (!receipt_.read_only) written = co_await write_tombstones();
    if (written) {
      co_await await_verdict();
    } else {
      receipt_.remaining.push_back(failure_at(
          base::kNoBroker,
          "not all tombstones were written: " + why_unwritten(order_.topic, written.error()),
          true));
    }
  }
  // Last, since a fork that is made before the values are gone still gets them.
  co_await search_copies(cluster_, {.order = &order_, .suspects = suspects_, .sample = &sample_},
                         &receipt_);
  receipt_.erased = order_.execute && receipt_.remaining.empty();
  receipt_.time = cluster_->loop().wall_now();
  co_return std::move(receipt_);
}

}  // namespace

rt::Task<ClientResult<Receipt>> erase(client::Cluster* cluster, Order order) {
  Eraser eraser(*cluster, std::move(order));
  co_return co_await eraser.run();
}

}  // namespace moldau::eraser
