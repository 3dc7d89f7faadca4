// A coordinator with a log of its own, in virtual time, and members that join, sync and beat: what
// the tests of the flows stand on. It checks that each request is answered once, and that the log
// says what the coordinator knows. Only *_test.cc files include this.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "coord/group_coordinator.h"
#include "metadata/delta.h"
#include "metadata/image.h"
#include "wire/consumer_protocol_subscription.h"
#include "wire/writer.h"

namespace moldau::coord {

using base::GroupId;
using base::Offset;
using base::PartitionIndex;
using base::TopicName;
using std::chrono::milliseconds;
using std::chrono::seconds;
using wire::ErrorCode;

inline base::SharedBytes bytes(std::string_view text) { return base::SharedBytes::copy_of(text); }

// A record's key, whose prefix is its type, or its value, whose prefix is its version.
template <class Message>
base::SharedBytes framed(std::int16_t prefix, const Message& message, std::int16_t version) {
  wire::Writer out;
  out.i16(prefix);
  encode(message, version, out);
  return out.finish()->flatten();
}

// What a consumer joins with.
inline base::SharedBytes subscription(const std::vector<std::string>& topics) {
  wire::ConsumerProtocolSubscription message;
  for (const std::string& topic : topics) message.topics.emplace_back(topic);
  return framed(3, message, 3);
}

inline base::TopicId topic_id(std::uint64_t number) {
  return base::TopicId(base::Uuid{.msb = 1, .lsb = number});
}

struct JoinOptions {
  std::string group = "g";
  std::string member_id;
  std::optional<std::string> instance_id;
  std::int16_t version = 9;
  std::string protocol_type = "consumer";
  std::vector<std::pair<std::string, std::string>> protocols = {{"range", "meta"}};
  int session_ms = 10'000;
  int rebalance_ms = 60'000;
};

class CoordinatorTest : public testing::Test {
 protected:
  CoordinatorTest() {
    add_topic("t", 1, 0);
    start();
  }
  ~CoordinatorTest() override { EXPECT_EQ(open_.size(), expected_open_) << "requests unanswered"; }

  // --- the driver ---
  // A new coordinator that loads the log.
  void start() {
    coordinator_ = std::make_unique<GroupCoordinator>(settings_, base::Rng(seed_++));
    auto marker = markers_.begin();
    for (std::size_t i = 0; i <= log_.size(); ++i) {
      for (; marker != markers_.end() && marker->first == i; ++marker) {
        coordinator_->replay_marker(marker->second.producer_id, marker->second.commit);
      }
      if (i == log_.size()) break;
      const auto replayed = coordinator_->replay(log_[i]);
      ASSERT_TRUE(replayed.has_value()) << replayed.error();
    }
    coordinator_->set_image(image_);
    coordinator_->activate(moment());
  }
  // The leadership moves: what waits is refused, what was not committed is lost.
  void fail_over() {
    take(coordinator_->resign());
    waiting_.clear();
    start();
  }
  Moment moment() const {
    const base::Timestamp wall(1'000'000 + now_.since_start / milliseconds(1));
    if (clock_is_behind_)
      return {
          .now = now_, .wall = base::Timestamp(1), .doubt = milliseconds(1), .confirmed = false};
    return {.now = now_, .wall = wall, .doubt = doubt_, .confirmed = has_majority_};
  }
  void take(Output output) {
    for (Answer& answer : output.answers) {
      EXPECT_EQ(open_.erase(answer.token), 1u) << "token " << answer.token << " answered again";
      answers_.insert_or_assign(answer.token, std::move(answer.response));
      heard_.push_back(answer.token);
    }
    if (output.group_refused) ++groups_refused_;
    if (!output.append) return;
    records_ += output.append->records.size();
    waiting_.push_back(std::move(*output.append));
    if (commits_) commit();
  }
  void write(Append& append) {
    if (append.marker) markers_.emplace_back(log_.size(), *append.marker);
    const base::ProducerId producer_id = append.producer.value_or(TxnProducer{}).id;
    for (RecordBytes& record : append.records) {
      log_.push_back({.record = std::move(record), .producer_id = producer_id});
    }
  }
  // All appends under way, or the first `count`.
  void commit(std::size_t count = 1'000) {
    while (!waiting_.empty() && count-- > 0) {
      Append append = std::move(waiting_.front());
      waiting_.pop_front();
      write(append);
      take(coordinator_->committed(append.batch, moment()));
    }
  }
  // The first append under way is not written, nor are those after it.
  void refuse(ErrorCode error) {
    const std::uint64_t batch = waiting_.front().batch;
    waiting_.clear();
    take(coordinator_->append_refused(batch, error, moment()));
  }
  void advance(base::Duration by) {
    const base::Instant until = now_ + by;
    while (coordinator_->wake_at() <= until) {
      now_ = std::max(now_, coordinator_->wake_at());
      take(coordinator_->step(Tick{}, moment()));
    }
    now_ = until;
  }

  // --- metadata ---
  template <class Change>
  void change_image(const Change& change) {
    metadata::Delta delta(*image_);
    const auto applied = delta.apply({.record = change, .version = 0});
    ASSERT_TRUE(applied.has_value()) << applied.error().message;
    image_ = std::make_shared<const metadata::Image>(delta.take_image());
    if (coordinator_ != nullptr) coordinator_->set_image(image_);
  }
  void add_partition(std::uint64_t topic, int index) {
    wire::PartitionRecord record;
    record.topic_id = topic_id(topic);
    record.partition_id = PartitionIndex(index);
    record.replicas = record.isr = {base::BrokerId(1)};
    change_image(record);
  }
  void add_topic(const std::string& name, std::uint64_t id, int partitions) {
    wire::TopicRecord record;
    record.name = TopicName(name);
    record.topic_id = topic_id(id);
    change_image(record);
    for (int i = 0; i < partitions; ++i) add_partition(id, i);
  }
  // Changes only the image, like a deletion of which a coordinator is never told.
  void remove_topic(std::uint64_t id) {
    wire::RemoveTopicRecord removal;
    removal.topic_id = topic_id(id);
    change_image(removal);
  }
  // Creates the topic if need be.
  base::TopicId id_of_topic(const std::string& name) {
    if (image_->topic(name) == nullptr) add_topic(name, next_topic_++, 1);
    return image_->topic(name)->id;
  }

  // --- requests ---
  Caller caller(std::int16_t version) {
    open_.insert(next_token_);
    return {.token = next_token_++,
            .version = version,
            .client_id = "client",
            .client_host = "/127.0.0.1",
            .groups_full = groups_full_,
            .bytes_left = bytes_left_,
            .reserve_bytes = reserve_bytes_};
  }
  template <class Request>
  Token send(const Request& request, std::int16_t version = Request::kMaxVersion) {
    const Caller from = caller(version);
    take(coordinator_->step(from, request, moment()));
    return from.token;
  }
  bool answered(Token token) const { return answers_.contains(token); }
  template <class Response>
  const Response& answer(Token token) {
    static const Response kNothing;
    const auto found = answers_.find(token);
    EXPECT_TRUE(found != answers_.end()) << "token " << token << " is not answered";
    return found == answers_.end() ? kNothing : std::get<Response>(found->second);
  }

  Token join(const JoinOptions& options) {
    wire::JoinGroupRequest request;
    request.group_id = GroupId(options.group);
    request.member_id = options.member_id;
    request.group_instance_id = options.instance_id;
    request.session_timeout_ms = base::Milliseconds32(options.session_ms);
    request.rebalance_timeout_ms = base::Milliseconds32(options.rebalance_ms);
    request.protocol_type = options.protocol_type;
    for (const auto& [name, metadata] : options.protocols) {
      request.protocols.push_back({.name = name, .metadata = bytes(metadata), .unknown_tags = {}});
    }
    return send(request, options.version);
  }
  const wire::JoinGroupResponse& joined(Token token) {
    return answer<wire::JoinGroupResponse>(token);
  }
  ErrorCode join_error(const JoinOptions& options) { return joined(join(options)).error_code; }
  // The id that a new dynamic member is to join with.
  std::string new_id(JoinOptions options = {}) {
    options.member_id.clear();
    const auto& response = joined(join(options));
    EXPECT_EQ(response.error_code, ErrorCode::kMemberIdRequired);
    return response.member_id;
  }
  Token join_new(JoinOptions options = {}) {
    options.member_id = new_id(options);
    return join(options);
  }

  Token sync(const std::string& member_id, int generation,
             const std::map<std::string, std::string>& assignments = {},
             const std::string& group = "g") {
    wire::SyncGroupRequest request;
    request.group_id = GroupId(group);
    request.member_id = member_id;
    request.generation_id = generation;
    request.protocol_type = "consumer";
    request.protocol_name = "range";
    for (const auto& [id, assignment] : assignments) {
      request.assignments.push_back(
          {.member_id = id, .assignment = bytes(assignment), .unknown_tags = {}});
    }
    return send(request);
  }
  const wire::SyncGroupResponse& synced(Token token) {
    return answer<wire::SyncGroupResponse>(token);
  }
  ErrorCode beat(const std::string& member_id, int generation, const std::string& group = "g",
                 std::optional<std::string> instance_id = {}) {
    wire::HeartbeatRequest request;
    request.group_id = GroupId(group);
    request.member_id = member_id;
    request.generation_id = generation;
    request.group_instance_id = std::move(instance_id);
    return answer<wire::HeartbeatResponse>(send(request)).error_code;
  }
  Token leave(const std::vector<std::pair<std::string, std::optional<std::string>>>& members) {
    wire::LeaveGroupRequest request;
    request.group_id = GroupId("g");
    for (const auto& [id, instance] : members) {
      request.members.push_back(
          {.member_id = id, .group_instance_id = instance, .reason = {}, .unknown_tags = {}});
    }
    return send(request);
  }

  // A stable group of `count` dynamic members, the leader first; each has its own id as assignment.
  std::vector<std::string> stable_group(int count, JoinOptions options = {}) {
    std::vector<Token> joins;
    for (int i = 0; i < count; ++i) joins.push_back(join_new(options));
    advance(seconds(3) * (count + 1));
    return sync_all(joins, options.group);
  }
  // Syncs those who have joined; their ids, the leader first.
  std::vector<std::string> sync_all(const std::vector<Token>& joins,
                                    const std::string& group = "g") {
    std::vector<std::string> ids;
    std::map<std::string, std::string> assignments;
    for (const Token token : joins) {
      const wire::JoinGroupResponse response = joined(token);
      EXPECT_EQ(response.error_code, ErrorCode::kNone);
      const bool leads = response.member_id == response.leader;
      ids.insert(leads ? ids.begin() : ids.end(), response.member_id);
      assignments[response.member_id] = "to " + response.member_id;
      generation_ = response.generation_id;
    }
    std::vector<Token> syncs;
    for (const std::string& id : ids) {
      syncs.push_back(sync(id, generation_, id == ids.front() ? assignments : kNone, group));
    }
    for (std::size_t i = 0; i < ids.size(); ++i) {
      EXPECT_EQ(synced(syncs[i]).assignment, bytes("to " + ids[i]));
    }
    return ids;
  }

  Token commit_offset(const std::string& member_id, int generation, std::int64_t offset,
                      const std::string& topic = "t", const std::string& group = "g") {
    wire::OffsetCommitRequest request;
    request.group_id = GroupId(group);
    request.member_id = member_id;
    request.generation_id_or_member_epoch = generation;
    auto& of = request.topics.emplace_back();
    of.name = TopicName(topic);
    of.topic_id = id_of_topic(topic);
    of.partitions.emplace_back().committed_offset = Offset(offset);
    return send(request);
  }
  ErrorCode committed(Token token) {
    return answer<wire::OffsetCommitResponse>(token).topics.at(0).partitions.at(0).error_code;
  }
  // -1 when there is none.
  std::int64_t offset(const std::string& topic = "t", const std::string& group = "g") {
    OffsetFetchRequestGroup request;
    request.group_id = GroupId(group);
    auto& of = request.topics->emplace_back();
    of.name = TopicName(topic);
    of.partition_indexes = {PartitionIndex(0)};
    const auto response = coordinator_->committed_offsets(request);
    return response.topics.at(0).partitions.at(0).committed_offset.value();
  }

  wire::DescribeGroupsResponse::DescribedGroup describe(const std::string& group = "g") {
    wire::DescribeGroupsRequest request;
    request.groups = {GroupId(group)};
    return coordinator_->describe_groups(request, 6).groups.at(0);
  }
  std::string state(const std::string& group = "g") { return describe(group).group_state; }

  inline static const std::map<std::string, std::string> kNone;

  GroupSettings settings_;
  base::Instant now_{seconds(1'000)};
  bool clock_is_behind_ = false;  // and no majority has agreed on a time
  bool has_majority_ = true;
  milliseconds doubt_{0};  // by how much another clock is behind
  std::unique_ptr<GroupCoordinator> coordinator_;
  std::vector<LoadedRecord> log_;
  std::vector<std::pair<std::size_t, TxnMarker>> markers_;  // each before that record of the log
  std::shared_ptr<const metadata::Image> image_ = std::make_shared<const metadata::Image>();
  bool commits_ = true;  // appends commit at once
  bool groups_full_ = false;
  std::size_t bytes_left_ = std::size_t{1} << 40;
  std::size_t reserve_bytes_ = 0;
  int groups_refused_ = 0;  // for that
  std::deque<Append> waiting_;
  std::size_t records_ = 0;  // appended so far
  std::set<Token> open_;
  std::size_t expected_open_ = 0;
  std::map<Token, Response> answers_;
  std::vector<Token> heard_;  // in the order of the answers
  int generation_ = 0;

 private:
  Token next_token_ = 1;
  std::uint64_t next_topic_ = 100;
  std::uint64_t seed_ = 7;
};

}  // namespace moldau::coord
