// Fetch through a routed listener. The entry keeps the client's session, because an incremental
// fetch may name no partition and so no leader; each leader gets a full fetch without a session.
// All leaders are polled at once, and the first that responds ends the wait of the others.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/records/follower_fetch.h"
#include "apis/records/session_charge.h"
#include "gateway/internal/router.h"
#include "replication/topic_lookup.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "wire/topic_entry.h"

namespace moldau::broker::gateway {
namespace {

// Before the error for a leader that cannot be reached: some clients fetch again at once.
constexpr base::Milliseconds32 kUnreachablePause(100);
// Of a poll while those that wait take too much memory.
constexpr base::Milliseconds32 kShortWait(500);

using FetchData = wire::FetchResponse::PartitionData;

std::size_t record_bytes(const FetchData& data) { return data.records ? data.records->size() : 0; }

class RelayedFetch {
 public:
  RelayedFetch(Router& router, const Request& request, const wire::FetchRequest& message,
               FetchPlan plan)
      : router_(&router),
        shard_(&router.shard()),
        request_(&request),
        image_(shard_->image()),
        plan_(std::move(plan)),
        hold_(shard_->answer_budget()),
        first_(shard_->loop()) {
    bytes_max_ = static_cast<std::size_t>(
        std::clamp(message.max_bytes, 0, shard_->broker().config().fetch.bytes_max));
    const Places places(*image_, shard_->node_id());
    for (std::size_t i = 0; i < plan_.targets.size(); ++i) {
      const FetchTarget& target = plan_.targets[i];
      add(leg_of(places.leader(topic_of(target), target.partition), message), i);
    }
    share_bytes();
  }

  rt::Task<Answer> run() {
    const RequestContext& context = request_->context;
    const base::Instant began = shard_->loop().now();
    if (legs_.size() == 1) {
      co_await poll(&legs_.front(), context.peer_gone);
    } else if (!legs_.empty()) {
      rt::Scope polls(shard_->loop());
      for (Leg& leg : legs_) polls.spawn(poll(&leg, polls.token()));
      co_await first_.wait(context.peer_gone);
      co_await polls.stop_and_join();
    }
    if (!why_.empty()) co_return router_->give_up(context, failed_, why_);
    if (!out_of_range_.empty()) co_await confirm_ranges();
    wire::FetchResponse response = whole_response();
    Answer whole = throttled_answer(*shard_, context, response, throttle_);
    whole.waiting = shard_->loop().now() - began;
    co_return whole;
  }

 private:
  // The partitions of one leader.
  struct Leg {
    base::BrokerId node;
    wire::FetchRequest request{};
    std::vector<std::size_t> positions{};  // in the plan
    std::size_t bytes_asked = 0;
  };

  // A partition for which a node has responded OFFSET_OUT_OF_RANGE, or that the client's log
  // diverges. A replica that is merely behind says the same.
  struct OutOfRange {
    std::size_t position = 0;  // in the plan
    base::BrokerId node;
  };

  [[nodiscard]] const metadata::Topic* topic_of(const FetchTarget& target) const {
    const bool by_id = request_->context.api_version >= kFetchTopicIdVersion;
    return find_topic(*image_, target.topic, target.topic_id, by_id).topic;
  }

  // The rack is left out. With it a leader would name a replica to read from, and the client's next
  // fetch would reach the leader again, for ever.
  Leg& leg_of(base::BrokerId node, const wire::FetchRequest& message) {
    const auto known = std::ranges::find(legs_, node, &Leg::node);
    if (known != legs_.end()) return *known;
    Leg& leg = legs_.emplace_back(Leg{.node = node});
    leg.request.max_wait_ms = message.max_wait_ms;
    leg.request.min_bytes = message.min_bytes;
    leg.request.isolation_level = message.isolation_level;
    return leg;
  }

  void add(Leg& leg, std::size_t position) {
    const FetchTarget& target = plan_.targets[position];
    auto& topics = leg.request.topics;
    auto& partition =
        wire::entry_of_topic(topics, target.topic, target.topic_id).partitions.emplace_back();
    partition.partition = target.partition;
    partition.current_leader_epoch = target.current_leader_epoch;
    partition.fetch_offset = target.fetch_offset;
    partition.last_fetched_epoch = target.last_fetched_epoch;
    partition.partition_max_bytes = target.bytes_max;
    leg.positions.push_back(position);
    leg.bytes_asked += static_cast<std::size_t>(std::max(target.bytes_max, 0));
  }

  // Each leader gets its part of max_bytes: what it sent beyond that would cross the tunnel, count
  // against the client's quota, and be dropped here.
  void share_bytes() {
    std::size_t asked = 0;
    for (const Leg& leg : legs_) asked += leg.bytes_asked;
    std::size_t most = bytes_max_;
    // A leader knows nothing of the memory here.
    if (shard_->limits().in_container) {
      most = std::min(most, shard_->answer_budget().fetch_bytes_max());
    }
    for (Leg& leg : legs_) {
      const double part =
          asked > most ? static_cast<double>(leg.bytes_asked) / static_cast<double>(asked) : 1.0;
      leg.request.max_bytes = static_cast<std::int32_t>(static_cast<double>(most) * part);
      leg.request.min_bytes = std::min(leg.request.min_bytes, static_cast<std::int32_t>(most));
      if (shard_->frame_budget().parked_too_much()) {
        leg.request.max_wait_ms = std::min(leg.request.max_wait_ms, kShortWait);
      }
    }
  }

  rt::Task<> poll(Leg* leg, rt::StopToken enough) {
    std::optional<wire::FetchResponse> response;
    if (leg->node != shard_->node_id()) response = co_await poll_remote(leg, enough);
    if (!response) {
      leg->node = shard_->node_id();
      RequestContext context = request_->context;
      context.peer_gone = enough;
      response = co_await handle_fetch(*shard_, context, std::move(leg->request), nullptr,
                                       request_->overdrawn, request_->recipient);
    }
    take(*leg, *response);
    first_.set();
  }

  // Nothing when the leader cannot be reached. The entry's own handler then has the error to give,
  // and it is safe to ask that one: a fetch changes nothing.
  rt::Task<std::optional<wire::FetchResponse>> poll_remote(Leg* leg, rt::StopToken enough) {
    const RequestContext& context = request_->context;
    Targets& targets = router_->targets();
    wire::FetchResponse response;
    const auto frame = frame_of(*request_, leg->request);
    if (!frame) {
      fail(leg->node, "its session was made with fields that this version lacks");
      co_return response;
    }
    const Reply reply = co_await targets.receive(targets.send(leg->node, context, *frame),
                                                 Impatience::kWake, enough);
    if (reply.outcome == Reply::Outcome::kServed) {
      if (!read_response(context, reply.frame, response)) fail(leg->node, kPartUnreadable);
      co_return response;
    }
    const auto wait = std::exchange(leg->request.max_wait_ms, base::Milliseconds32(0));
    co_await rt::sleep_for(shard_->loop(), std::min(wait, kUnreachablePause), enough);
    co_return std::nullopt;
  }

  void fail(base::BrokerId node, std::string_view why) {
    failed_ = node;
    why_ = why;
  }

  // A full response has the partitions in the order of its request; a throttled one has none.
  void take(const Leg& leg, wire::FetchResponse& response) {
    throttle_ = std::max(throttle_, response.throttle_time_ms);
    data_.resize(plan_.targets.size());
    auto position = leg.positions.begin();
    for (auto& topic : response.responses) {
      for (FetchData& data : topic.partitions) {
        if (position == leg.positions.end() ||
            plan_.targets[*position].partition != data.partition_index) {
          return fail(leg.node, kPartUnreadable);
        }
        if (data.error_code == wire::ErrorCode::kOffsetOutOfRange ||
            data.diverging_epoch.end_offset != base::kNoOffset) {
          out_of_range_.push_back({.position = *position, .node = leg.node});
        }
        hold_.set(hold_.bytes() + record_bytes(data));
        data_[*position++] = std::move(data);
      }
    }
  }

  rt::Task<> confirm_ranges() {
    const ImagePtr newest = co_await router_->newest_metadata().image();
    bool held_back = false;
    for (const OutOfRange& refused : out_of_range_) {
      const FetchTarget& target = plan_.targets[refused.position];
      const metadata::Topic* topic = topic_of(target);
      if (topic != nullptr &&
          still_leads(refused.node, {.topic_id = topic->id, .partition = target.partition}, *image_,
                      newest)) {
        continue;
      }
      if (std::optional<FetchData>& data = data_[refused.position]) {
        data->error_code = wire::ErrorCode::kNotLeaderOrFollower;
        data->diverging_epoch = {};
      }
      held_back = true;
    }
    if (!held_back) co_return;
    shard_->loop().mark("range error of a deposed leader held back");
    co_await rt::sleep_for(shard_->loop(), kUnreachablePause, request_->context.peer_gone);
  }

  // Each leader may have sent one batch beyond its part. Clients have room for one in all.
  void keep_within_bytes() {
    std::size_t left = bytes_max_;
    bool first = true;
    for (std::optional<FetchData>& data : data_) {
      if (!data || record_bytes(*data) == 0) continue;
      const std::size_t size = record_bytes(*data);
      if (!first && size > left) data->records.emplace();
      left -= std::min(left, size);
      first = false;
    }
  }

  // A client that wants a session drops a response that lacks some partitions. So those of a leader
  // that throttles are there, and say nothing.
  void fill_in_throttled() {
    for (std::size_t i = 0; i < data_.size(); ++i) {
      if (data_[i]) continue;
      FetchData& data = data_[i].emplace();
      data.partition_index = plan_.targets[i].partition;
      data.high_watermark = base::kNoOffset;
      data.records.emplace();
    }
  }

  wire::FetchResponse whole_response() {
    wire::FetchResponse response;
    response.session_id = plan_.incremental;
    const bool silent = std::ranges::none_of(data_, &std::optional<FetchData>::has_value);
    if (silent && throttle_.count() > 0) return response;
    if (plan_.wants_session) fill_in_throttled();
    if (legs_.size() > 1) keep_within_bytes();
    const ImagePtr image = shard_->image();
    const View view = router_->view(request_->context);
    FetchSessionCache& sessions = shard_->fetch_sessions();
    FetchSession* session = sessions.find(plan_.incremental);
    for (std::size_t i = 0; i < data_.size(); ++i) {
      std::optional<FetchData>& data = data_[i];
      const FetchTarget& target = plan_.targets[i];
      if (!data) continue;
      if (session != nullptr && !session->is_news(target.topic, target.topic_id, *data)) continue;
      view.show_hint(*image, data->current_leader.leader_id, response.node_endpoints);
      auto& topics = response.responses;
      wire::entry_of_topic(topics, target.topic, target.topic_id)
          .partitions.push_back(std::move(*data));
    }
    if (plan_.wants_session) {
      response.session_id =
          sessions.create(plan_, response, request_->context.api_version, shard_->loop().now(),
                          shard_->owner_of(request_->context.principal));
    }
    return response;
  }

  Router* router_;
  ApiContext* shard_;
  const Request* request_;
  ImagePtr image_;  // by which it is routed
  FetchPlan plan_;
  std::vector<std::optional<FetchData>> data_;  // for each target, once a leader has responded
  std::vector<Leg> legs_;
  std::vector<OutOfRange> out_of_range_;
  std::size_t bytes_max_ = 0;
  base::Milliseconds32 throttle_{0};
  AnswerBudget::Hold hold_;  // of data_
  rt::Event first_;          // a leader has responded
  base::BrokerId failed_ = base::kNoBroker;
  std::string_view why_;  // the connection has to close
};

}  // namespace

rt::Task<Answer> relay_fetch(Router* router, Request request) {
  ApiContext& shard = router->shard();
  const RequestContext& context = request.context;
  wire::FetchRequest message;
  if (auto refused = read_body(shard, request, message)) co_return std::move(*refused);
  if (follower_of(message) >= base::BrokerId(0)) co_return refuse_of_nodes(shard, context);
  if (auto refused = charge_fetch_session(shard, request, message.session_id)) {
    co_return std::move(*refused);
  }
  auto plan = shard.fetch_sessions().plan(message, context.api_version, shard.loop().now());
  if (!plan) {
    wire::FetchResponse response;
    response.error_code = plan.error();
    base::Milliseconds32 throttle(0);
    if (has_quotas(shard)) throttle = co_await pause_after_request(shard, context);
    co_return throttled_answer(shard, context, response, throttle);
  }
  message.topics.clear();  // The plan has them.
  RelayedFetch fetch(*router, request, message, std::move(*plan));
  co_return co_await fetch.run();
}

}  // namespace moldau::broker::gateway
