#include "client/admin.h"

#include <algorithm>
#include <map>

#include "client/internal/refusal.h"
#include "client/list_offsets.h"
#include "wire/create_partitions_request.h"
#include "wire/create_partitions_response.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"
#include "wire/delete_records_request.h"
#include "wire/delete_records_response.h"
#include "wire/delete_topics_request.h"
#include "wire/delete_topics_response.h"
#include "wire/describe_cluster_request.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/describe_quorum_request.h"
#include "wire/metadata_request.h"

namespace moldau::client {
namespace {

constexpr auto kOperationTimeout = base::Milliseconds32(30'000);
// How long a broker that hangs may hold up await_metadata().
constexpr auto kMetadataProbeTimeout = std::chrono::seconds(1);
constexpr auto kMetadataProbeInterval = std::chrono::milliseconds(10);
constexpr std::string_view kMetadataTopic = "__cluster_metadata";

using internal::refusal;

template <class Result>
TopicOutcome outcome_of(base::TopicName name, const Result& said) {
  if (said.error_code == wire::ErrorCode::kNone) return {.name = name, .result = said.topic_id};
  return {.name = name,
          .result = std::unexpected(
              refusal("topic " + name.value(), said.error_code, said.error_message))};
}

// A node that just lost the controller says so for everything that was asked.
template <class Results>
bool lost_controller(const Results& results) {
  return std::any_of(results.begin(), results.end(), [](const auto& result) {
    return result.error_code == wire::ErrorCode::kNotController;
  });
}

// Any broker passes it on to the controller; again while that is changing.
template <class Response, class Request, class Results>
rt::Task<ClientResult<Response>> ask_controller(Cluster* cluster, Request request,
                                                Results Response::* results) {
  for (Attempts attempts(*cluster);;) {
    auto answer =
        CO_TRY(attempts.track(co_await cluster->call_any<Response>(request, attempts.deadline())));
    if (!lost_controller(answer.*results) || !co_await attempts.pause()) co_return answer;
    attempts.note(wire::to_string(wire::ErrorCode::kNotController));
  }
}

ClientResult<base::Offset> start_of(
    const base::TopicPartition& id,
    const wire::DeleteRecordsResponse::DeleteRecordsPartitionResult& said) {
  if (said.error_code == wire::ErrorCode::kNone) return said.low_watermark;
  if (said.error_code == wire::ErrorCode::kPolicyViolation) {
    return fail(said.error_code,
                id.to_string() +
                    ": the topic is protected, or is compacted and only that (see `moldau topic "
                    "describe`); records can be deleted when it has no hold and no minimum, and "
                    "its cleanup.policy is delete or compact,delete");
  }
  return std::unexpected(refusal(id.to_string(), said.error_code));
}

ClientResult<std::optional<base::Offset>> offset_of(const ClientResult<ListedOffset>& listed) {
  if (!listed) return std::unexpected(listed.error());
  return listed->offset.value() >= 0 ? std::optional(listed->offset) : std::nullopt;
}

// The leader that the metadata named is gone or not ready. A partition that is known to have no
// leader is not waited for.
template <class T>
bool leader_moved(const ClientResult<T>& result) {
  return !result && Cluster::worth_retrying(result.error()) &&
         result.error().code != wire::ErrorCode::kLeaderNotAvailable;
}

}  // namespace

rt::Task<ClientResult<std::vector<TopicOutcome>>> Admin::create_topics(std::vector<NewTopic> topics,
                                                                       bool validate_only) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = kOperationTimeout;
  request.validate_only = validate_only;
  for (const NewTopic& topic : topics) {
    request.topics.push_back({.name = topic.name,
                              .num_partitions = topic.partitions,
                              .replication_factor = topic.replication_factor});
    for (const auto& [name, value] : topic.configs) {
      request.topics.back().configs.push_back({.name = name, .value = value});
    }
  }
  const auto answer = CO_TRY(
      co_await ask_controller(cluster_, std::move(request), &wire::CreateTopicsResponse::topics));
  std::vector<TopicOutcome> outcomes;
  for (const auto& said : answer.topics) outcomes.push_back(outcome_of(said.name, said));
  co_return outcomes;
}

rt::Task<ClientResult<std::vector<TopicOutcome>>> Admin::create_partitions(
    std::vector<base::TopicName> names, std::int32_t count, bool validate_only) {
  wire::CreatePartitionsRequest request;
  request.timeout_ms = kOperationTimeout;
  request.validate_only = validate_only;
  for (const base::TopicName& name : names) {
    request.topics.push_back({.name = name, .count = count, .assignments = std::nullopt});
  }
  const auto answer = CO_TRY(co_await ask_controller(cluster_, std::move(request),
                                                     &wire::CreatePartitionsResponse::results));
  std::vector<TopicOutcome> outcomes;
  for (const auto& said : answer.results) {
    TopicOutcome& outcome = outcomes.emplace_back(said.name, base::TopicId());
    if (said.error_code == wire::ErrorCode::kNone) continue;
    outcome.result =
        std::unexpected(refusal("topic " + said.name.value(), said.error_code, said.error_message));
  }
  co_return outcomes;
}

rt::Task<ClientResult<std::vector<TopicOutcome>>> Admin::delete_topics(
    std::vector<base::TopicName> names) {
  wire::DeleteTopicsRequest request;
  request.timeout_ms = kOperationTimeout;
  // Version 6 names topics one way, the versions before it another.
  for (const base::TopicName& name : names) request.topics.push_back({.name = name});
  request.topic_names = names;
  const auto answer = CO_TRY(co_await ask_controller(cluster_, std::move(request),
                                                     &wire::DeleteTopicsResponse::responses));
  std::vector<TopicOutcome> outcomes;
  for (const auto& said : answer.responses) {
    outcomes.push_back(outcome_of(said.name.value_or(base::TopicName()), said));
  }
  co_return outcomes;
}

rt::Task<ClientResult<std::vector<TopicInfo>>> Admin::list_topics() {
  const auto answer = CO_TRY(
      co_await cluster_->refresh(std::vector<base::TopicName>(), cluster_->default_deadline()));
  std::vector<TopicInfo> topics;
  for (const auto& topic : answer.topics) {
    if (!topic.name) continue;
    const TopicInfo* info = cluster_->cached_topic(*topic.name);
    if (info != nullptr) topics.push_back(*info);
  }
  std::sort(topics.begin(), topics.end(),
            [](const TopicInfo& a, const TopicInfo& b) { return a.name < b.name; });
  co_return topics;
}

rt::Task<ClientResult<std::vector<TopicDescription>>> Admin::describe_topics(
    std::vector<base::TopicName> names) {
  const auto answer = CO_TRY(co_await cluster_->refresh(names, cluster_->default_deadline()));
  std::vector<TopicDescription> topics;
  for (const base::TopicName& name : names) {
    const TopicInfo* info = cluster_->cached_topic(name);
    if (info != nullptr) {
      topics.push_back({.name = name, .info = *info});
      continue;
    }
    const auto said = std::find_if(answer.topics.begin(), answer.topics.end(),
                                   [&](const auto& topic) { return topic.name == name; });
    const auto code =
        said == answer.topics.end() ? wire::ErrorCode::kUnknownTopicOrPartition : said->error_code;
    std::string why;
    if (code == wire::ErrorCode::kTopicAuthorizationFailed) {
      why = "the ACLs do not let this user describe it";
    } else if (code == wire::ErrorCode::kUnknownTopicOrPartition ||
               code == wire::ErrorCode::kInvalidTopicException) {
      why = "the cluster has no such topic";
    }
    topics.push_back(
        {.name = name, .info = std::unexpected(refusal("topic " + name.value(), code, why))});
  }
  co_return topics;
}

rt::Task<bool> Admin::await_metadata(std::vector<base::TopicName> names, MetadataTest test) {
  if (names.empty()) co_return true;
  rt::Loop& loop = cluster_->loop();
  const base::Instant deadline = loop.now() + cluster_->options().patience;
  if (!co_await cluster_->refresh(std::nullopt, deadline)) co_return false;
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  for (const base::TopicName& name : names) request.topics->push_back({.name = name});
  ChannelOptions options = cluster_->options().channel;
  options.connect_timeout = options.request_timeout = kMetadataProbeTimeout;
  bool in_time = true;
  for (const BrokerInfo& broker : cluster_->brokers()) {
    const auto channel =
        co_await Channel::connect(loop, broker.endpoint, options, cluster_->token());
    if (!channel) continue;
    while (in_time) {
      const auto metadata = co_await (*channel)->call<wire::MetadataResponse>(request);
      if (!metadata || std::ranges::all_of(metadata->topics, test)) break;
      in_time = co_await cluster_->pause(kMetadataProbeInterval, deadline);
    }
    co_await (*channel)->close_and_join();
  }
  co_return in_time;
}

rt::Task<bool> Admin::find_leaders_again(TopicInfo* topic, Attempts* attempts) {
  if (!co_await attempts->pause()) co_return false;
  std::vector<base::TopicName> names{topic->name};
  if (!co_await cluster_->refresh(std::move(names), attempts->deadline())) co_return false;
  const TopicInfo* now = cluster_->cached_topic(topic->name);
  if (now == nullptr || now->id != topic->id) co_return false;
  for (std::size_t i = 0; i < std::min(topic->partitions.size(), now->partitions.size()); ++i) {
    topic->partitions[i] = now->partitions[i];
  }
  co_return true;
}

rt::Task<std::vector<ClientResult<std::optional<base::Offset>>>> Admin::offsets_at(
    TopicInfo topic, base::Timestamp timestamp, bool read_committed) {
  for (Attempts attempts(*cluster_, cluster_->patience_deadline());;) {
    Offsets offsets = co_await offsets_once(topic, timestamp, read_committed);
    const bool again = std::ranges::any_of(offsets, &leader_moved<std::optional<base::Offset>>);
    if (!again || !co_await find_leaders_again(&topic, &attempts)) co_return offsets;
  }
}

rt::Task<Admin::Offsets> Admin::offsets_once(TopicInfo topic, base::Timestamp timestamp,
                                             bool read_committed) {
  using Result = ClientResult<std::optional<base::Offset>>;
  std::vector<Result> offsets(
      topic.partitions.size(),
      fail(ClientErrorKind::kMalformed, "ListOffsets: a partition is not in the answer"));
  QueriesByLeader queries;
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    const base::TopicPartition id{.topic = topic.name,
                                  .partition = base::PartitionIndex(static_cast<std::int32_t>(i))};
    const base::BrokerId leader = topic.partitions[i].leader;
    if (leader == base::kNoBroker) {
      offsets[i] = fail(wire::ErrorCode::kLeaderNotAvailable, id.to_string() + " has no leader");
      continue;
    }
    queries[leader].push_back({.partition = id, .timestamp = timestamp});
  }
  for (const auto& [leader, led] : queries) {
    const auto listed = co_await list_offsets(cluster_, leader, led, read_committed);
    for (const OffsetQuery& query : led) {
      Result& offset = offsets[static_cast<std::size_t>(query.partition.partition.value())];
      if (!listed) {
        offset = std::unexpected(listed.error());
      } else if (listed->contains(query.partition)) {
        offset = offset_of(listed->at(query.partition));
      }
    }
  }
  co_return offsets;
}

rt::Task<std::vector<ClientResult<OffsetRange>>> Admin::offsets(TopicInfo topic) {
  const auto earliest = co_await offsets_at(topic, wire::kEarliestTimestamp);
  const auto latest = co_await offsets_at(topic, wire::kLatestTimestamp);
  std::vector<ClientResult<OffsetRange>> ranges;
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    if (!earliest[i] || !latest[i]) {
      ranges.emplace_back(std::unexpected((earliest[i] ? latest[i] : earliest[i]).error()));
    } else if (!*earliest[i] || !*latest[i]) {
      ranges.emplace_back(
          fail(ClientErrorKind::kMalformed, "ListOffsets: a partition without an end"));
    } else {
      ranges.emplace_back(OffsetRange{.earliest = **earliest[i], .latest = **latest[i]});
    }
  }
  co_return ranges;
}

rt::Task<Admin::LogStarts> Admin::delete_records(
    TopicInfo topic, std::map<base::PartitionIndex, base::Offset> before) {
  Attempts attempts(*cluster_, cluster_->patience_deadline());
  LogStarts starts;
  do {
    for (auto& [partition, start] : co_await delete_records_once(topic, before)) {
      if (!leader_moved(start)) before.erase(partition);
      starts[partition] = std::move(start);
    }
  } while (!before.empty() && co_await find_leaders_again(&topic, &attempts));
  co_return starts;
}

rt::Task<Admin::LogStarts> Admin::delete_records_once(
    TopicInfo topic, std::map<base::PartitionIndex, base::Offset> before) {
  LogStarts starts;
  std::map<base::BrokerId, wire::DeleteRecordsRequest> requests;  // by leader
  for (const auto& [partition, offset] : before) {
    const base::TopicPartition id{.topic = topic.name, .partition = partition};
    const base::BrokerId leader =
        topic.partitions.at(static_cast<std::size_t>(partition.value())).leader;
    starts[partition] =
        fail(ClientErrorKind::kMalformed, id.to_string() + ": the broker's answer leaves it out");
    if (leader == base::kNoBroker) {
      starts[partition] =
          fail(wire::ErrorCode::kLeaderNotAvailable, id.to_string() + " has no leader");
      continue;
    }
    wire::DeleteRecordsRequest& request = requests[leader];
    request.timeout_ms = kOperationTimeout;
    if (request.topics.empty()) request.topics.push_back({.name = topic.name});
    request.topics[0].partitions.push_back({.partition_index = partition, .offset = offset});
  }
  for (const auto& [leader, request] : requests) {
    const auto answer =
        co_await cluster_->call_broker<wire::DeleteRecordsResponse>(leader, request);
    if (!answer) {
      for (const auto& asked : request.topics[0].partitions) {
        starts[asked.partition_index] = std::unexpected(answer.error());
      }
      continue;
    }
    for (const auto& said : answer->topics) {
      for (const auto& partition : said.partitions) {
        const auto asked = starts.find(partition.partition_index);
        if (asked == starts.end()) continue;
        asked->second = start_of({.topic = topic.name, .partition = asked->first}, partition);
      }
    }
  }
  co_return starts;
}

rt::Task<ClientResult<wire::DescribeClusterResponse>> Admin::cluster() {
  wire::DescribeClusterRequest request{.include_fenced_brokers = true};
  auto answer = co_await cluster_->call_any<wire::DescribeClusterResponse>(
      request, cluster_->default_deadline());
  if (!answer && answer.error().kind == ClientErrorKind::kMalformed) {
    request.include_fenced_brokers = false;  // older brokers have no such field
    answer = co_await cluster_->call_any<wire::DescribeClusterResponse>(
        request, cluster_->default_deadline());
  }
  if (!answer) co_return std::unexpected(answer.error());
  if (answer->error_code == wire::ErrorCode::kNone) co_return std::move(*answer);
  co_return std::unexpected(refusal("the cluster", answer->error_code, answer->error_message));
}

rt::Task<ClientResult<std::vector<FeatureLevel>>> Admin::features() {
  CO_TRY(co_await cluster_->refresh(std::nullopt, cluster_->default_deadline()));
  const auto channel = CO_TRY(co_await cluster_->any_channel());
  const wire::ApiVersionsResponse& said = channel->api_versions();
  std::map<std::string, FeatureLevel> by_name;
  for (const auto& supported : said.supported_features) {
    by_name[supported.name].supported_max = supported.max_version;
  }
  for (const auto& finalized : said.finalized_features) {
    by_name[finalized.name].finalized = finalized.max_version_level;
  }
  std::vector<FeatureLevel> features;
  for (auto& [name, feature] : by_name) {
    feature.name = name;
    features.push_back(std::move(feature));
  }
  co_return features;
}

rt::Task<ClientResult<std::vector<Admin::LogDir>>> Admin::log_dirs(base::BrokerId broker) {
  wire::DescribeLogDirsRequest request{.topics = std::nullopt};
  auto answer = CO_TRY(
      co_await cluster_->call_broker<wire::DescribeLogDirsResponse>(broker, std::move(request)));
  if (answer.error_code == wire::ErrorCode::kNone) co_return std::move(answer.results);
  co_return std::unexpected(refusal(
      "the data directories of broker " + std::to_string(broker.value()), answer.error_code));
}

rt::Task<ClientResult<wire::DescribeQuorumResponse>> Admin::quorum() {
  wire::DescribeQuorumRequest request;
  request.topics.push_back({.topic_name = base::TopicName(kMetadataTopic)});
  request.topics[0].partitions.push_back({.partition_index = base::PartitionIndex(0)});
  auto answer = CO_TRY(co_await cluster_->call_any<wire::DescribeQuorumResponse>(
      std::move(request), cluster_->default_deadline()));
  constexpr const char* kWhat = "the metadata quorum";
  if (answer.error_code != wire::ErrorCode::kNone) {
    co_return std::unexpected(refusal(kWhat, answer.error_code, answer.error_message));
  }
  if (answer.topics.empty() || answer.topics[0].partitions.empty()) {
    co_return fail(ClientErrorKind::kMalformed, "DescribeQuorum: the answer has no quorum");
  }
  const auto& said = answer.topics[0].partitions[0];
  if (said.error_code == wire::ErrorCode::kNone) co_return std::move(answer);
  co_return std::unexpected(refusal(kWhat, said.error_code, said.error_message));
}

}  // namespace moldau::client
