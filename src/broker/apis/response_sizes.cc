// An estimate covers the response as a struct and as bytes. It may be far too high: that only lets
// fewer such requests run at a time. It has to be cheap, so it goes by counts and limits.
#include "apis/response_sizes.h"

#include <algorithm>

#include "apis/api.h"
#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "coordinator/transaction_host.h"
#include "wire/list_transactions_request.h"
#include "wire/metadata_request.h"
#include "wire/offset_fetch_request.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kListedTopicBytes = 768;  // with the longest name, twice
constexpr std::size_t kListedPartitionBytes = 320;
// Of an ACL, a quota, a credential or a token with the longest strings, or of the settings of one
// resource with their synonyms and documentation.
constexpr std::size_t kListedEntryBytes = std::size_t{128} << 10;
constexpr std::size_t kCreatedTopicBytes = std::size_t{8} << 10;  // its settings
// The least that names a resource, or a topic to create, in a request.
constexpr std::size_t kNamedResourceBytesMin = 5;
constexpr std::size_t kNamedTopicBytesMin = 11;
constexpr std::size_t kPeekedBytesMax = std::size_t{64} << 10;

std::size_t metadata_bytes_max(const ApiContext& shard) {
  return static_cast<std::size_t>(shard.broker().config().controller.metadata_bytes_max);
}

std::size_t body_bytes(const Request& request) { return request.frame.size() - request.body_from; }

// Stored entries count several times their strings against moldau.metadata.bytes.
std::size_t listed_bytes(const ApiContext& shard, std::size_t count) {
  return std::min(count * kListedEntryBytes, metadata_bytes_max(shard) / 2);
}

// A request may name the same `state` once for each four of its bytes.
std::size_t with_repeats(const ApiContext& shard, const Request& request, std::size_t state) {
  return state + std::min(state * (body_bytes(request) / 4), repeated_bytes_max(shard));
}

// False for what is too large to decode twice, or malformed, which the handler will say.
template <class Message>
bool peek_body(const Request& request, Message& message) {
  if (body_bytes(request) > kPeekedBytesMax) return false;
  wire::Reader in(request.frame.slice(request.body_from), decoded_bytes_max(request));
  return static_cast<bool>(decode(message, request.context.api_version, in));
}

}  // namespace

namespace sizes {

std::size_t of_topics(ApiContext& shard, const Request& /*request*/) {
  const ImagePtr image = shard.image();
  return (image->topics().size() * kListedTopicBytes) +
         (image->partition_count() * kListedPartitionBytes);
}

std::size_t of_config_resources(ApiContext& shard, const Request& request) {
  return of_topics(shard, request) + (shard.image()->configs().size() * kListedTopicBytes);
}

std::size_t of_configs(ApiContext& shard, const Request& request) {
  return std::min(body_bytes(request) / kNamedResourceBytesMin * kListedEntryBytes,
                  described_bytes_max(shard));
}

std::size_t of_created_topics(ApiContext& shard, const Request& request) {
  return std::min(body_bytes(request) / kNamedTopicBytesMin * kCreatedTopicBytes,
                  metadata_bytes_max(shard) / 4);
}

std::size_t of_acls(ApiContext& shard, const Request& /*request*/) {
  return listed_bytes(shard, shard.image()->acls().size());
}

std::size_t of_deleted_acls(ApiContext& shard, const Request& request) {
  return listed_bytes(shard, shard.image()->acls().size() * body_bytes(request));
}

std::size_t of_quotas(ApiContext& shard, const Request& /*request*/) {
  return listed_bytes(shard, shard.image()->quotas().size());
}

std::size_t of_tokens(ApiContext& shard, const Request& /*request*/) {
  return listed_bytes(shard, shard.image()->tokens().size());
}

std::size_t of_users(ApiContext& shard, const Request& /*request*/) {
  return listed_bytes(shard, shard.image()->scram().size());
}

std::size_t of_groups(ApiContext& shard, const Request& /*request*/) {
  return shard.groups().count().bytes();
}

// Nobody knows how long the stored ids are, but only a list of finished ids has them.
std::size_t of_transactions(ApiContext& shard, const Request& request) {
  const TransactionMemory& memory = shard.transactions().memory();
  const auto is_open = [](const std::string& state) {
    return state == "Ongoing" || state.starts_with("Prepare");
  };
  wire::ListTransactionsRequest asked;
  if (peek_body(request, asked) && !asked.state_filters.empty() &&
      std::ranges::all_of(asked.state_filters, is_open)) {
    return memory.busy_bytes;
  }
  if (memory.stored_ids > 0) return shard.transactions().listed_bytes_max();
  return memory.busy_bytes + memory.cached_bytes;
}

std::size_t of_named_transactions(ApiContext& shard, const Request& request) {
  const TransactionMemory& memory = shard.transactions().memory();
  return with_repeats(shard, request, memory.busy_bytes + memory.cached_bytes);
}

std::size_t of_producers(ApiContext& shard, const Request& request) {
  return with_repeats(shard, request,
                      static_cast<std::size_t>(shard.broker().config().log.producer_bytes));
}

std::size_t of_records(ApiContext& shard, const Request& /*request*/) {
  return record_bytes_max(shard);
}

std::size_t of_share_offsets(ApiContext& shard, const Request& request) {
  // A partition that a group has counts 8 bytes.
  return std::min(of_groups(shard, request) / 8 * kListedPartitionBytes,
                  with_repeats(shard, request, of_topics(shard, request)));
}

// Producers and consumers name their topics, and must not wait like those who list all.
std::size_t of_metadata(ApiContext& shard, const Request& request) {
  const std::size_t all = of_topics(shard, request);
  wire::MetadataRequest asked;
  if (all <= kUnchargedBytesMax || !peek_body(request, asked) || !asked.topics) return all;
  if (asked.topics->empty() && request.context.api_version == 0) return all;
  const ImagePtr image = shard.image();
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
std::size_t of_offsets(ApiContext& shard, const Request& request) {
  const std::size_t all = with_repeats(shard, request, of_groups(shard, request));
  wire::OffsetFetchRequest asked;
  if (all <= kUnchargedBytesMax || !peek_body(request, asked) || !asked.topics) return all;
  if (std::ranges::any_of(asked.groups, [](const auto& group) { return !group.topics; })) {
    return all;
  }
  const auto note =
      static_cast<std::size_t>(std::max(shard.broker().config().offsets.metadata_bytes_max, 0));
  return std::min(body_bytes(request) / sizeof(std::int32_t) * (kListedPartitionBytes + note), all);
}

}  // namespace sizes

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
