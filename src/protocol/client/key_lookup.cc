// Sends LookUpKeys to all leaders at once, in rounds until every partition has told of every key.
#include "client/key_lookup.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "client/attempts.h"
#include "client/internal/refusal.h"
#include "wire/look_up_keys_request.h"
#include "wire/look_up_keys_response.h"

namespace moldau::client {
namespace {

constexpr std::size_t kKeysInRequestMax = 1000;
constexpr std::size_t kKeyBytesInRequestMax = std::size_t{1} << 20;
constexpr base::Duration kLookupWaitInBroker = std::chrono::seconds(2);
// After it a silent leader is given up, so that the one who follows it is asked in time.
constexpr base::Duration kLookupTimeOnTheWay = std::chrono::seconds(5);
// A leader may not have heard yet that the index was turned on.
constexpr base::Duration kIndexSettingWait = std::chrono::milliseconds(200);

class KeyLookup {
 public:
  KeyLookup(Cluster* cluster, KeyQuery query)
      : cluster_(cluster),
        query_(std::move(query)),
        began_(cluster->loop().now()),
        attempts_(*cluster, query_.deadline.value_or(cluster->default_deadline())),
        answers_(query_.keys.size()) {}

  rt::Task<ClientResult<std::vector<KeyAnswer>>> run();

 private:
  // Partitions of one leader that have got equally far.
  using Parts = std::map<std::pair<base::BrokerId, std::size_t>, wire::LookUpKeysRequest>;

  rt::Task<ClientResult<void>> learn_topic();
  [[nodiscard]] Parts next_parts(const TopicInfo& topic);
  rt::Task<> ask(base::BrokerId leader, std::size_t first, wire::LookUpKeysRequest request);
  void take(wire::LookUpKeysResponse::Partition& said, std::size_t first);
  void note(ClientError error);
  [[nodiscard]] std::string subject() const { return "topic " + query_.topic.value(); }

  Cluster* cluster_;
  KeyQuery query_;
  base::Instant began_;
  Attempts attempts_;
  std::vector<KeyAnswer> answers_;
  base::TopicId topic_id_;
  std::vector<std::size_t> done_;  // keys, by partition
  // Of the round under way.
  bool got_on_ = false;
  std::optional<ClientError> failure_;
};

// Unlike Cluster::topic(), it does not wait for a topic that is not there.
rt::Task<ClientResult<void>> KeyLookup::learn_topic() {
  const auto metadata =
      CO_TRY(co_await cluster_->refresh(std::vector(1, query_.topic), attempts_.deadline()));
  if (cluster_->cached_topic(query_.topic) != nullptr) co_return ClientResult<void>();
  co_return std::unexpected(internal::refusal(
      subject(), metadata.topics.empty() ? wire::ErrorCode::kUnknownTopicOrPartition
                                         : metadata.topics.front().error_code));
}

KeyLookup::Parts KeyLookup::next_parts(const TopicInfo& topic) {
  if (std::exchange(topic_id_, topic.id) != topic.id) {
    done_.clear();
    answers_.assign(query_.keys.size(), {});
  }
  done_.resize(std::max(done_.size(), topic.partitions.size()), 0);
  Parts parts;
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    const base::PartitionIndex index(static_cast<std::int32_t>(i));
    if (done_[i] == query_.keys.size() || (query_.below && !query_.below->contains(index)))
      continue;
    parts[{topic.partitions[i].leader, done_[i]}].partitions.push_back(
        {.partition_index = index,
         .below = query_.below ? query_.below->at(index) : base::kNoOffset});
  }
  return parts;
}

void KeyLookup::note(ClientError error) {
  if (!failure_ || Cluster::worth_retrying(*failure_)) failure_ = attempts_.track(std::move(error));
}

void KeyLookup::take(wire::LookUpKeysResponse::Partition& said, std::size_t first) {
  const auto index = static_cast<std::size_t>(said.partition_index.value());
  if (said.error_code == wire::ErrorCode::kInvalidConfig) {
    return note(fail(said.error_code, subject() + " has no key index; turn it on with: moldau " +
                                          "config set topic " + query_.topic.value() +
                                          " moldau.lookup=true")
                    .error());
  }
  if (said.error_code != wire::ErrorCode::kNone) {
    return note(internal::refusal(subject() + ", partition " + std::to_string(index),
                                  said.error_code, said.error_message));
  }
  if (index >= done_.size() || done_[index] != first) return;
  const std::size_t count =
      std::min(static_cast<std::size_t>(std::max(said.keys_done, 0)), answers_.size() - first);
  auto record = said.records.begin();
  for (std::size_t i = 0; i < count; ++i) {
    KeyAnswer& answer = answers_[first + i];
    if (record == said.records.end() || std::cmp_not_equal(record->key_index, i)) {
      answer.past_removed = answer.past_removed || said.past_removed;
      continue;
    }
    KeyVersion& version = answer.versions.emplace_back();
    version = {.partition = said.partition_index,
               .offset = record->offset,
               .timestamp = record->timestamp,
               .value = std::move(record->value),
               .headers = {}};
    for (auto& header : record->headers) {
      version.headers.push_back({.key = std::move(header.key), .value = std::move(header.value)});
    }
    ++record;
  }
  done_[index] += count;
  got_on_ = got_on_ || count > 0;
}

rt::Task<> KeyLookup::ask(base::BrokerId leader, std::size_t first,
                          wire::LookUpKeysRequest request) {
  if (leader == base::kNoBroker) {
    co_return note(
        internal::refusal(subject() + ", partition " +
                              std::to_string(request.partitions.front().partition_index.value()),
                          wire::ErrorCode::kLeaderNotAvailable));
  }
  request.topic = query_.topic;
  request.at = query_.at.value_or(base::kNoTimestamp);
  request.timeout_ms = std::chrono::duration_cast<base::Milliseconds32>(std::clamp(
      (attempts_.deadline() - cluster_->loop().now()) / 2, base::Duration(0), kLookupWaitInBroker));
  std::size_t bytes = 0;
  for (const base::SharedBytes& key : std::span(query_.keys).subspan(first)) {
    if (request.keys.size() == kKeysInRequestMax || bytes > kKeyBytesInRequestMax) break;
    request.keys.push_back({.key = key});
    bytes += key.size();
  }
  const auto channel = co_await cluster_->channel(leader);
  if (!channel) co_return note(channel.error());
  const base::Instant until = std::min(
      attempts_.deadline(), cluster_->loop().now() + request.timeout_ms + kLookupTimeOnTheWay);
  auto response = co_await (*channel)->call<wire::LookUpKeysResponse>(
      std::move(request), wire::LookUpKeysRequest::kStableVersion, until);
  if (!response && response.error().kind == ClientErrorKind::kUnsupported) {
    response.error().message =
        "broker " + std::to_string(leader.value()) + " cannot look keys up: it is Apache Kafka";
  }
  if (!response) co_return note(std::move(response).error());
  for (auto& partition : response->partitions) take(partition, first);
  if (std::cmp_greater(response->partition_count, done_.size())) {
    note(fail(wire::ErrorCode::kUnknownTopicOrPartition, subject() + " has got more partitions")
             .error());
  }
}

rt::Task<ClientResult<std::vector<KeyAnswer>>> KeyLookup::run() {
  for (;;) {
    if (cluster_->fresh_topic(query_.topic) == nullptr)
      CO_TRY(attempts_.track(co_await learn_topic()));
    Parts parts = next_parts(*cluster_->cached_topic(query_.topic));
    if (parts.empty()) break;
    got_on_ = false;
    failure_.reset();
    rt::Scope calls(cluster_->loop());
    for (auto& [to, request] : parts) calls.spawn(ask(to.first, to.second, std::move(request)));
    co_await calls.join();
    if (!failure_ && got_on_) continue;
    ClientError error =
        failure_.value_or(internal::refusal(subject(), wire::ErrorCode::kThrottlingQuotaExceeded));
    const bool early = error.code == wire::ErrorCode::kInvalidConfig &&
                       cluster_->loop().now() < began_ + kIndexSettingWait;
    if (failure_) cluster_->mark_stale(query_.topic);
    if ((!early && !Cluster::worth_retrying(error)) || !co_await attempts_.pause()) {
      co_return std::unexpected(std::move(error));
    }
  }
  for (KeyAnswer& answer : answers_) std::ranges::sort(answer.versions, {}, &KeyVersion::partition);
  co_return std::move(answers_);
}

}  // namespace

const KeyVersion* KeyAnswer::newest() const {
  const auto found = std::ranges::max_element(versions, {}, [](const KeyVersion& version) {
    return std::tuple(version.timestamp, version.partition);
  });
  return found == versions.end() ? nullptr : &*found;
}

rt::Task<ClientResult<std::vector<KeyAnswer>>> look_up(Cluster* cluster, KeyQuery query) {
  KeyLookup lookup(cluster, std::move(query));
  co_return co_await lookup.run();
}

}  // namespace moldau::client
