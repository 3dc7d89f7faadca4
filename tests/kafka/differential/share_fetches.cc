// ShareFetch and ShareAcknowledge: two members acquire and acknowledge the batches of one
// partition, now and then with a wrong session, range or type. A model says when records are due,
// because only then may a fetch wait long enough for Apache Kafka to load the state.
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "record/builder.h"
#include "tests/kafka/differential/scripts.h"
#include "wire/fields/alter_share_group_offsets_request.h"
#include "wire/fields/alter_share_group_offsets_response.h"
#include "wire/fields/create_topics_request.h"
#include "wire/fields/create_topics_response.h"
#include "wire/fields/delete_groups_request.h"
#include "wire/fields/delete_groups_response.h"
#include "wire/fields/produce_request.h"
#include "wire/fields/produce_response.h"
#include "wire/fields/share_acknowledge_request.h"
#include "wire/fields/share_acknowledge_response.h"
#include "wire/fields/share_fetch_request.h"
#include "wire/fields/share_fetch_response.h"

namespace moldau::differential {
namespace {

using ShareFetch = wire::ShareFetchRequest;
using ShareAck = wire::ShareAcknowledgeRequest;

constexpr int kShareRounds = 8;
constexpr std::int8_t kAccept = 1;
constexpr std::int8_t kRelease = 2;
constexpr std::int8_t kReject = 3;
constexpr std::int8_t kRenew = 4;

struct Sharer {
  std::string id;
  std::size_t line = 0;
  std::int32_t epoch = 0;
  std::vector<wire::ShareFetchResponse::AcquiredRecords> held{};
};

struct SharedQueue {
  base::GroupId group;
  Topic topic;
};

template <class Request>
Request share_request(const SharedQueue& queue, const Sharer& member) {
  Request request;
  request.group_id = queue.group;
  request.member_id = member.id;
  request.share_session_epoch = member.epoch;
  request.topics.emplace_back().topic_id = queue.topic.id;
  request.topics[0].partitions.emplace_back();
  return request;
}

template <class Request>
void add_acknowledgement(Request& request, base::Offset first, base::Offset last,
                         std::vector<std::int8_t> types) {
  auto& batch = request.topics[0].partitions[0].acknowledgement_batches.emplace_back();
  batch.first_offset = first;
  batch.last_offset = last;
  batch.acknowledge_types = std::move(types);
}

template <class Response, class Request>
rt::Task<> ask_as(World* world, Sharer* member, Request request, std::int16_t version = -1) {
  if (version < 0) version = world->both.draw_version<Request>(world->rng);
  const auto response = co_await world->both.ask<Response>(request, version, member->line);
  if (!response || response->error_code != wire::ErrorCode::kNone) co_return;
  member->epoch = request.share_session_epoch + 1;
  if constexpr (std::is_same_v<Request, ShareFetch>) {
    for (const auto& topic : response->responses) {
      for (const auto& data : topic.partitions) {
        for (const auto& range : data.acquired_records) member->held.push_back(range);
      }
    }
  }
}

rt::Task<> produce_shared(World* world, const SharedQueue* queue) {
  record::BatchBuilder builder({});
  for (std::int64_t count = world->rng.between(3, 6); count > 0; --count) {
    const auto added = builder.add({.timestamp = base::Timestamp(1'000),
                                    .key = {},
                                    .value = base::as_bytes("work"),
                                    .headers = {}});
    ASSERT(added.has_value());
  }
  record::CodecContexts contexts;
  wire::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = kPatience;
  request.topic_data.emplace_back().name = queue->topic.name;
  request.topic_data[0].partition_data.emplace_back().records =
      base::ByteChain(builder.finish(contexts)->flatten());
  co_await world->both.ask<wire::ProduceResponse>(request, std::int16_t{12});
}

// Records must be due.
rt::Task<> fetch_shared(World* world, const SharedQueue* queue, Sharer* member,
                        std::int32_t records, bool strict) {
  auto request = share_request<ShareFetch>(*queue, *member);
  request.max_wait_ms = kPatience;
  request.min_bytes = 1;
  request.max_records = records;
  request.batch_size = records;
  request.share_acquire_mode = strict ? 1 : 0;
  co_await ask_as<wire::ShareFetchResponse>(world, member, request, strict ? 2 : -1);
}

// The member holds records, and this changes none of them.
template <class Response, class Request>
rt::Task<> ask_wrongly(World* world, const SharedQueue* queue, Sharer* member, Sharer* other) {
  const auto held = member->held.front();
  Sharer* sender = member;
  auto request = share_request<Request>(*queue, *member);
  base::Offset last = held.last_offset;
  std::vector<std::int8_t> types{kAccept};
  switch (world->rng.below(11)) {
    case 0:
      request.group_id.reset();
      break;
    case 1:
      request.member_id = world->pick<std::string>({"", std::string(37, 'm'), "stranger"});
      break;
    case 2:
      request.share_session_epoch = world->pick({0, member->epoch + 1, -2});
      break;
    case 3:
      request.topics[0].topic_id = base::TopicId{kUnknownId};
      break;
    case 4:
      request.topics[0].partitions[0].partition_index = base::PartitionIndex(7);
      break;
    case 5:
      last = held.first_offset - 1;
      break;
    case 6:
      last += 1000;
      break;
    case 7:
      types = world->pick<std::vector<std::int8_t>>({{}, {9}, {-1}, {kRenew}});
      break;
    case 8:
      types.assign(20, kAccept);
      break;
    default:
      sender = other;
      request = share_request<Request>(*queue, *other);
  }
  add_acknowledgement(request, held.first_offset, last, types);
  if constexpr (std::is_same_v<Request, ShareFetch>) {
    // So that the session does not keep a partition that is not there.
    const auto& named = request.topics[0];
    if (named.topic_id != queue->topic.id || named.partitions[0].partition_index.value() != 0) {
      request.forgotten_topics_data.emplace_back().topic_id = named.topic_id;
      request.forgotten_topics_data[0].partitions = {named.partitions[0].partition_index};
    }
  }
  co_await ask_as<Response>(world, sender, request);
}

// Settles all that the member holds. True when it has released something.
template <class Response, class Request>
rt::Task<bool> settle_shared(World* world, const SharedQueue* queue, Sharer* member) {
  auto request = share_request<Request>(*queue, *member);
  bool released = false;
  for (const auto& range : std::exchange(member->held, {})) {
    const bool one_type = world->rng.chance(1, 2);
    std::vector<std::int8_t> types(
        one_type ? 1 : static_cast<std::size_t>(range.last_offset - range.first_offset + 1));
    for (std::int8_t& type : types) {
      type = world->pick<std::int8_t>({0, kAccept, kReject, kRelease});
      if (type == kRelease && range.delivery_count > 2) type = kAccept;
      released = released || type == kRelease;
    }
    add_acknowledgement(request, range.first_offset, range.last_offset, std::move(types));
  }
  co_await ask_as<Response>(world, member, request);
  co_return released;
}

rt::Task<> share_round(World* world, const SharedQueue* queue, Sharer* member, Sharer* other) {
  co_await produce_shared(world, queue);
  co_await fetch_shared(world, queue, member, 2, true);
  co_await fetch_shared(world, queue, other, 1, false);
  if (member->held.empty() || other->held.empty()) co_return;
  co_await ask_wrongly<wire::ShareAcknowledgeResponse, ShareAck>(world, queue, member, other);
  co_await ask_wrongly<wire::ShareFetchResponse, ShareFetch>(world, queue, member, other);
  auto renew = share_request<ShareFetch>(*queue, *member);
  renew.is_renew_ack = true;
  renew.max_bytes = world->pick({0, 0, 1});
  add_acknowledgement(renew, member->held[0].first_offset, member->held[0].last_offset, {kRenew});
  co_await ask_as<wire::ShareFetchResponse>(world, member, renew, 2);
  bool due = co_await settle_shared<wire::ShareFetchResponse, ShareFetch>(world, queue, other);
  for (;; due = false) {
    const bool released =
        co_await settle_shared<wire::ShareAcknowledgeResponse, ShareAck>(world, queue, member);
    if (!released && !due) co_return;
    co_await fetch_shared(world, queue, member, 100, false);
  }
}

}  // namespace

rt::Task<> run_share_fetches(World* world) {
  wire::CreateTopicsRequest create;
  auto& topic = create.topics.emplace_back();
  topic.name = base::TopicName(world->new_name("queue-"));
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  create.timeout_ms = kPatience;
  const auto made = co_await world->both.ask<wire::CreateTopicsResponse>(create, std::int16_t{7});
  co_await world->both.settle();
  if (!made || made->topics.empty()) co_return;
  const SharedQueue queue{base::GroupId(world->new_name("sharers-")),
                          {topic.name, made->topics[0].topic_id}};
  wire::AlterShareGroupOffsetsRequest begin;
  begin.group_id = queue.group;
  begin.topics.emplace_back().topic_name = topic.name;
  begin.topics[0].partitions.emplace_back();
  co_await world->both.ask<wire::AlterShareGroupOffsetsResponse>(begin, std::int16_t{0});
  Sharer one{.id = "one", .line = 1};
  Sharer two{.id = "two", .line = 2};
  for (int round = 0; round < kShareRounds; ++round) {
    const bool swapped = world->rng.chance(1, 2);
    co_await share_round(world, &queue, swapped ? &two : &one, swapped ? &one : &two);
  }
  one.epoch = two.epoch = -1;
  co_await ask_as<wire::ShareFetchResponse>(world, &one, share_request<ShareFetch>(queue, one));
  for (int time = 0; time < 2; ++time) {
    auto close = share_request<ShareAck>(queue, two);
    close.share_session_epoch = -1;
    close.topics.clear();
    co_await ask_as<wire::ShareAcknowledgeResponse>(world, &two, close);
  }
  wire::DeleteGroupsRequest remove;
  remove.groups_names = {queue.group};
  co_await world->both.ask<wire::DeleteGroupsResponse>(remove, std::int16_t{2});
}

}  // namespace moldau::differential
