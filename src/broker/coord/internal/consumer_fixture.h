// CoordinatorTest with topics, and with members of the consumer protocol that do as they are told.
// Only *_test.cc files include this.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "coord/internal/consumer_record.h"
#include "coord/internal/coordinator_fixture.h"
#include "pattern/pattern.h"
#include "wire/last_rebalance.h"

namespace moldau::coord {

using BeatSent = wire::ConsumerGroupHeartbeatRequest;
using BeatHeard = wire::ConsumerGroupHeartbeatResponse;
using Numbers = std::vector<int>;

class ConsumersTest : public CoordinatorTest {
 protected:
  struct Client {
    std::int32_t epoch = 0;
    Places owned;
    std::optional<std::string> instance_id;
  };

  // The topic t has the id 1 and six partitions.
  ConsumersTest() {
    settings_.consumers.assignment_interval.value = base::Milliseconds32(0);
    for (int i = 0; i < 6; ++i) add_partition(1, i);
    start();
  }

  // --- metadata ---
  void set_for_group(const std::string& key, const std::string& value) {
    wire::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kGroup);
    record.resource_name = "g";
    record.name = key;
    record.value = value;
    change_image(record);
  }
  [[nodiscard]] MatchedNames matched_names(const RegexMatch& match) const {
    const auto compiled = pattern::Pattern::compile(match.regex);
    if (!compiled) return std::unexpected(compiled.error());
    std::vector<TopicName> topics;
    for (const auto& [name, id] : match.image->topic_names()) {
      if (compiled->matches(name) && !hidden_.contains(name)) topics.emplace_back(name);
    }
    return topics;
  }

  // --- heartbeats ---
  static BeatSent first_beat(const std::string& id) {
    BeatSent request;
    request.group_id = GroupId("g");
    request.member_id = id;
    request.rebalance_timeout_ms = base::Milliseconds32(20'000);
    request.subscribed_topic_names = {{TopicName("t")}};
    request.topic_partitions.emplace();
    return request;
  }
  BeatSent next_beat(const std::string& id) {
    const Client& client = clients_[id];
    BeatSent request = first_beat(id);
    request.instance_id = client.instance_id;
    if (client.epoch == 0) return request;
    request.member_epoch = client.epoch;
    request.rebalance_timeout_ms = base::Milliseconds32(-1);
    request.subscribed_topic_names.reset();
    list_places(client.owned, request.topic_partitions.emplace());
    return request;
  }
  Token step_beat(const BeatSent& request, RegexMatch& match) {
    const Caller from = caller(1);
    take(coordinator_->step(from, request, &match, moment()));
    return from.token;
  }
  Token send_beat(const BeatSent& request) {
    RegexMatch match;
    const Token token = step_beat(request, match);
    if (match.image == nullptr) return token;
    match.topics = matched_names(match);
    return step_beat(request, match);
  }
  // The member does not hear the response.
  BeatHeard unheard(const BeatSent& request) { return answer<BeatHeard>(send_beat(request)); }
  void hear(const std::string& id, const BeatHeard& response) {
    if (response.error_code != ErrorCode::kNone) return;
    clients_[id].epoch = response.member_epoch;
    if (response.assignment) clients_[id].owned = places_in(response.assignment->topic_partitions);
  }
  BeatHeard say(const BeatSent& request) {
    BeatHeard response = unheard(request);
    clients_[request.member_id].instance_id = request.instance_id;
    hear(request.member_id, response);
    return response;
  }
  BeatHeard pulse(const std::string& id) { return say(next_beat(id)); }
  BeatHeard quit(const std::string& id, std::int32_t epoch = -1) {
    BeatSent request = next_beat(id);
    request.member_epoch = epoch;
    clients_.erase(id);
    return unheard(request);
  }
  // Enough heartbeats for each to have its target.
  void settle(const std::vector<std::string>& ids) {
    for (int round = 0; round < 4; ++round) {
      for (const std::string& id : ids) EXPECT_EQ(pulse(id).error_code, ErrorCode::kNone) << id;
    }
  }

  // --- what has come of it ---
  Numbers owned(const std::string& id, std::uint64_t topic = 1) {
    Numbers numbers;
    for (const auto& place : clients_[id].owned) {
      if (place.topic_id == topic_id(topic)) numbers.push_back(place.partition.value());
    }
    return numbers;
  }
  wire::ConsumerGroupDescribeResponse::DescribedGroup consumers() {
    wire::ConsumerGroupDescribeRequest request;
    request.group_ids = {GroupId("g")};
    request.unknown_tags = {wire::last_rebalance_wish()};
    return coordinator_->describe_consumer_groups(request).groups.at(0);
  }
  std::string last_reason() {
    const auto last = wire::last_rebalance_in(consumers().unknown_tags);
    return last ? last->reason : "none";
  }
  std::string group_type() { return coordinator_->list_groups({}).groups.at(0).group_type; }
  // The next coordinator knows all that this one did.
  void expect_same_after_load() {
    const std::uint64_t digest = coordinator_->digest();
    fail_over();
    EXPECT_EQ(coordinator_->digest(), digest);
  }

  std::map<std::string, Client> clients_;
  std::set<std::string> hidden_;  // topics that the members may not describe
};

}  // namespace moldau::coord
