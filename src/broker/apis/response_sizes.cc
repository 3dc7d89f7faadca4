// An estimate covers the response as a struct and as bytes. It may be far too high: that only lets
// fewer such requests run at a time. It has to be cheap, so it goes by counts and limits.
#include "apis/response_sizes.h"

#include <algorithm>
#include <array>

#include "apis/api.h"
#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "coordinator/transaction_host.h"
#include "metadata/schemas_topic.h"
#include "wire/metadata_request.h"
#include "wire/offset_fetch_request.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kListedTopicBytes = 768;  // with the longest name, twice
constexpr std::size_t kListedPartitionBytes = 320;
// Of an ACL, a quota, a credential or a token with the longest strings, or of the settings of one
// resource with their synonyms and documentation.
constexpr std::size_t kListedEntryBytes = std::size_t{128} << 10;
constexpr std::size_t kCreatedTopicBytes = std::size_t{8} << 10;   // its settings
constexpr std::size_t kSourceReadBytes = std::size_t{4} << 20;     // one fetch from a link's source
constexpr std::size_t kChangedSchemaBytes = std::size_t{2} << 20;  // a schema with its rules
// The least that names a resource, or a topic to create, in a request.
constexpr std::size_t kNamedResourceBytesMin = 5;
constexpr std::size_t kNamedTopicBytesMin = 11;
// A connection may hold so much in any case. Such a request never waits, and needs no closer look.
constexpr std::size_t kUnchargedBytesMax = kSmallFrameBytes;
constexpr std::size_t kPeekedBytesMax = std::size_t{64} << 10;

std::size_t metadata_bytes_max(const ApiContext& shard) {
  return static_cast<std::size_t>(shard.broker().config().controller.metadata_bytes_max);
}

class ResponseSizes {
 public:
  ResponseSizes(ApiContext& shard, const Request& request) : shard_(shard), request_(request) {}

  [[nodiscard]] std::size_t body() const { return request_.frame.size() - request_.body_from; }
  [[nodiscard]] std::size_t topics() const {
    const ImagePtr image = shard_.image();
    return (image->topics().size() * kListedTopicBytes) +
           (image->partition_count() * kListedPartitionBytes);
  }
  // Stored entries count several times their strings against moldau.metadata.bytes.
  [[nodiscard]] std::size_t entries(std::size_t count) const {
    return std::min(count * kListedEntryBytes, metadata_bytes_max(shard_) / 2);
  }
  [[nodiscard]] std::size_t groups() const { return shard_.groups().count().bytes(); }
  [[nodiscard]] std::size_t transactions() const { return shard_.transactions().node_bytes(); }
  // A request may name the same `state` once for each four of its bytes.
  [[nodiscard]] std::size_t with_repeats(std::size_t state) const {
    return state + std::min(state * (body() / 4), repeated_bytes_max(shard_));
  }

  // Producers and consumers name their topics, and must not wait like those who list all.
  [[nodiscard]] std::size_t metadata() const {
    const std::size_t all = topics();
    wire::MetadataRequest asked;
    if (all <= kUnchargedBytesMax || !peek(asked) || !asked.topics) return all;
    if (asked.topics->empty() && request_.context.api_version == 0) return all;
    const ImagePtr image = shard_.image();
    std::size_t bytes = 0;
    for (const auto& named : *asked.topics) {
      const metadata::Topic* topic = image->topic(named.topic_id);
      if (topic == nullptr && named.name) topic = image->topic(named.name->view());
      if (topic == nullptr) continue;
      bytes += kListedTopicBytes + (topic->partitions.size() * kListedPartitionBytes);
    }
    return std::min(bytes, all);
  }

  // The same for consumers, who name their partitions.
  [[nodiscard]] std::size_t offsets() const {
    const std::size_t all = with_repeats(groups());
    wire::OffsetFetchRequest asked;
    if (all <= kUnchargedBytesMax || !peek(asked) || !asked.topics) return all;
    if (std::ranges::any_of(asked.groups, [](const auto& group) { return !group.topics; })) {
      return all;
    }
    const auto note =
        static_cast<std::size_t>(std::max(shard_.broker().config().offsets.metadata_bytes_max, 0));
    return std::min(body() / sizeof(std::int32_t) * (kListedPartitionBytes + note), all);
  }

 private:
  // False for what is too large to decode twice, or malformed, which the handler will say.
  template <class Message>
  [[nodiscard]] bool peek(Message& message) const {
    if (body() > kPeekedBytesMax) return false;
    wire::Reader in(request_.frame.slice(request_.body_from), decoded_bytes_max(request_));
    return static_cast<bool>(decode(message, request_.context.api_version, in));
  }

  ApiContext& shard_;
  const Request& request_;
};

// Responses that need no charge of their own.
bool is_charged_elsewhere(wire::ApiKey key) {
  using enum wire::ApiKey;
  static constexpr std::array kKeys{
      // Each batch is charged to the AnswerBudget before it is read.
      kFetch, kShareFetch,
      // A part for each entry of the request, which FrameBudget charges with the decoded request.
      kProduce, kListOffsets, kOffsetCommit, kFindCoordinator, kHeartbeat, kLeaveGroup,
      kSaslHandshake, kApiVersions, kDeleteTopics, kDeleteRecords, kInitProducerId,
      kOffsetForLeaderEpoch, kAddPartitionsToTxn, kAddOffsetsToTxn, kEndTxn, kWriteTxnMarkers,
      kTxnOffsetCommit, kCreateAcls, kAlterConfigs, kAlterReplicaLogDirs, kSaslAuthenticate,
      kCreatePartitions, kCreateDelegationToken, kRenewDelegationToken, kExpireDelegationToken,
      kDeleteGroups, kIncrementalAlterConfigs, kAlterPartitionReassignments, kOffsetDelete,
      kAlterClientQuotas, kAlterUserScramCredentials, kDescribeQuorum, kUpdateFeatures,
      kDescribeCluster, kUnregisterBroker, kUnregisterController, kAddRaftVoter, kRemoveRaftVoter,
      kPlanFork, kStageFork, kManageLink, kStreamsGroupTopologyDescriptionUpdate, kShareAcknowledge,
      kAlterShareGroupOffsets, kDeleteShareGroupOffsets,
      // What the member has stored, which counts against moldau.groups.bytes. A group cannot settle
      // while its members wait for each other's memory.
      kJoinGroup, kSyncGroup, kConsumerGroupHeartbeat, kStreamsGroupHeartbeat, kShareGroupHeartbeat,
      // Only nodes send these, and they never wait. The broker has charged what an Envelope holds.
      kVote, kBeginQuorumEpoch, kEndQuorumEpoch, kAlterPartition, kEnvelope, kFetchSnapshot,
      kBrokerRegistration, kBrokerHeartbeat, kAllocateProducerIds, kControllerRegistration,
      kAssignReplicasToDirs, kUpdateRaftVoter, kInitializeShareGroupState, kReadShareGroupState,
      kWriteShareGroupState, kDeleteShareGroupState, kReadShareGroupStateSummary, kChangeLinks,
      kReportLinks, kReportTier, kStepCut};
  return std::ranges::find(kKeys, key) != kKeys.end();
}

// Of a handler that needs no other node.
std::optional<std::size_t> bytes_from_here(ApiContext& shard, const Request& request) {
  using enum wire::ApiKey;
  const ResponseSizes sizes(shard, request);
  switch (request.context.api_key) {
    case kMetadata:
      return sizes.metadata();
    case kDescribeTopicPartitions:
    case kDescribeLogDirs:
    case kDescribeResidency:
      return sizes.topics();
    case kVisitSource:
    case kListConfigResources:
      return sizes.topics() + (shard.image()->configs().size() * kListedTopicBytes);
    case kDescribeConfigs:
      return std::min(sizes.body() / kNamedResourceBytesMin * kListedEntryBytes,
                      described_bytes_max(shard));
    case kDescribeAcls:
      return sizes.entries(shard.image()->acls().size());
    case kDescribeClientQuotas:
      return sizes.entries(shard.image()->quotas().size());
    case kDescribeDelegationToken:
      return sizes.entries(shard.image()->tokens().size());
    case kDescribeUserScramCredentials:
    case kExportUsers:
      return sizes.entries(shard.image()->scram().size());
    case kOffsetFetch:
      return sizes.offsets();
    case kListGroups:
    case kDescribeGroups:
    case kConsumerGroupDescribe:
    case kStreamsGroupDescribe:
    case kShareGroupDescribe:
      return sizes.groups();
    case kListTransactions:
      return sizes.transactions();
    case kDescribeTransactions:
      return sizes.with_repeats(sizes.transactions());
    case kDescribeProducers:
      return sizes.with_repeats(
          static_cast<std::size_t>(shard.broker().config().log.producer_bytes));
    case kLookUpKeys:
      return record_bytes_max(shard);
    default:
      return std::nullopt;
  }
}

std::optional<std::size_t> bytes_from_others(ApiContext& shard, const Request& request) {
  using enum wire::ApiKey;
  const ResponseSizes sizes(shard, request);
  switch (request.context.api_key) {
    case kCreateTopics:
      return std::min(sizes.body() / kNamedTopicBytesMin * kCreatedTopicBytes,
                      metadata_bytes_max(shard) / 4);
    case kDeleteAcls:
      return sizes.entries(shard.image()->acls().size() * sizes.body());
    case kElectLeaders:
    case kListPartitionReassignments:
    case kDescribeLinks:
    case kManageTier:
      return sizes.topics();
    case kDescribeShareGroupOffsets:
      // A partition that a group has counts 8 bytes, and one that is named takes 4 in the request.
      return std::min(sizes.groups() / 8 * kListedPartitionBytes,
                      sizes.with_repeats(sizes.topics())) +
             (sizes.body() / 4 * kListedPartitionBytes);
    case kTakeCut:
      return sizes.topics() + sizes.groups();
    case kReadSource:
      return kSourceReadBytes;
    case kReadSchemas:
      return metadata::kRegistryResponseBytesMax;
    case kChangeSchemas:
      return kChangedSchemaBytes;
    default:
      return std::nullopt;
  }
}

}  // namespace

std::optional<ResponseEstimate> estimate_of(ApiContext& shard, const Request& request) {
  if (is_charged_elsewhere(request.context.api_key)) return ResponseEstimate{};
  const auto here = bytes_from_here(shard, request);
  const auto bytes = here ? here : bytes_from_others(shard, request);
  if (!bytes) return std::nullopt;
  return ResponseEstimate{.bytes = *bytes <= kUnchargedBytesMax ? 0 : *bytes,
                          .awaits_nodes = !here};
}

std::size_t repeated_bytes_max(const ApiContext& shard) {
  return std::min(std::size_t{16} << 20, metadata_bytes_max(shard) / 8);
}

// Enough for all topics without synonyms and documentation: then each takes less than 2 KiB, and
// on a single broker it counts 5 KiB as metadata. 1 GiB is half of what a frame's size can say.
std::size_t described_bytes_max(const ApiContext& shard) {
  return std::min(std::size_t{1} << 30, metadata_bytes_max(shard) / 2);
}

std::size_t record_bytes_max(ApiContext& shard) {
  return std::clamp(shard.answer_budget().bytes_max() / 8, AnswerBudget::kFetchBytesMin,
                    std::size_t{8} << 20);
}

}  // namespace moldau::broker
