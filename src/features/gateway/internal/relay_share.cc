// ShareFetch and ShareAcknowledge through a routed listener. The entry keeps the client's session
// and checks its epochs. Each leader keeps a session for the stream that it is asked on, takes its
// partitions from each fetch anew, and releases its locks when the stream closes with the client's
// connection. All leaders are polled at once, and the first with news ends the wait of the others.
#include <algorithm>
#include <deque>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "apis/api_context.h"
#include "apis/records/session_charge.h"
#include "apis/records/share_member.h"
#include "config/share_settings.h"
#include "gateway/internal/router.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "wire/share_acknowledge_request.h"
#include "wire/share_acknowledge_response.h"
#include "wire/share_fetch_request.h"
#include "wire/share_fetch_response.h"
#include "wire/topic_entry.h"

namespace moldau::broker::gateway {
namespace {

// Before the error for a leader that cannot be reached, and of a poll that leaves leaders out.
constexpr base::Milliseconds32 kSharePause(100);

template <class Message, class Response>
class RelayedShare {
 public:
  static constexpr bool kFetches = std::is_same_v<Message, wire::ShareFetchRequest>;

  RelayedShare(Router& router, const Request& request, Message message)
      : router_(&router),
        shard_(&router.shard()),
        request_(&request),
        image_(shard_->image()),
        places_(*image_, shard_->node_id()),
        topics_(std::exchange(message.topics, {})),
        head_(std::move(message)),
        hold_(shard_->answer_budget()),
        enough_(shard_->loop()) {}

  rt::Task<Answer> run() {
    const RequestContext& context = request_->context;
    const std::int32_t epoch = head_.share_session_epoch;
    ShareSessions& sessions = router_->share_sessions();
    const ShareSessions::key_type key{head_.group_id.value_or(base::GroupId()),
                                      head_.member_id.value_or("")};
    Response response;
    response.error_code = plan(sessions, key);
    if (response.error_code != wire::ErrorCode::kNone) {
      base::Milliseconds32 throttle(0);
      if (has_quotas(*shard_)) throttle = co_await pause_after_request(*shard_, context);
      co_return throttled_answer(*shard_, context, response, throttle);
    }
    if (kFetches && epoch != share::kFinalEpoch) {
      const std::size_t partitions = sessions.at(key).session.partitions().size();
      if (auto unfit = charge_share_session(*shard_, *request_, partitions)) {
        co_return std::move(*unfit);
      }
    }
    if (legs_.empty()) leg_of(shard_->node_id());
    if (legs_.size() == 1) {
      co_await poll(&legs_.front(), context.peer_gone);
    } else {
      rt::Scope polls(shard_->loop());
      for (Leg& leg : legs_) polls.spawn(poll(&leg, polls.token()));
      co_await enough_.wait(context.peer_gone);
      co_await polls.stop_and_join();
    }
    if (!why_.empty()) co_return router_->give_up(context, failed_, why_);
    merge(response);
    const bool refused = response.error_code != wire::ErrorCode::kNone;
    // What no leader has room for is not kept here either.
    const bool full = response.error_code == wire::ErrorCode::kShareSessionLimitReached;
    if (epoch == share::kFinalEpoch || full ||
        (kFetches && refused && epoch == share::kOpeningEpoch)) {
      sessions.erase(key);
    }
    co_return throttled_answer(*shard_, context, response, response.throttle_time_ms);
  }

 private:
  using Topics = decltype(Message::topics);
  using Named = decltype(Topics::value_type::partitions)::value_type;

  // The partitions of one leader.
  struct Leg {
    base::BrokerId node;
    Message request;
    Response response{};
    bool returned = false;
  };

  wire::ErrorCode plan(ShareSessions& sessions, const ShareSessions::key_type& key) {
    using enum wire::ErrorCode;
    const wire::ErrorCode error =
        check_share_member(*shard_, request_->context, head_.group_id, key.second);
    if (error != kNone) return error;
    const std::int32_t epoch = std::exchange(head_.share_session_epoch, share::kRelayedEpoch);
    auto found = sessions.find(key);
    if (epoch == share::kOpeningEpoch) {
      if (!kFetches) return kInvalidShareSessionEpoch;
      if (acknowledges()) return kInvalidRequest;
      if (found == sessions.end() && sessions.size() >= kShareSessionsOfConnectionMax) {
        return kShareSessionLimitReached;
      }
      found = sessions.try_emplace(key).first;
      found->second.session = {};
    } else if (found == sessions.end()) {
      return kShareSessionNotFound;
    } else if (epoch == share::kFinalEpoch) {
      head_.share_session_epoch = epoch;
    } else if (!found->second.session.advance(epoch)) {
      return kInvalidShareSessionEpoch;
    }
    RelayedSession& kept = found->second;
    if constexpr (kFetches) {
      if (epoch != share::kFinalEpoch && !plan_fetch(kept)) return kShareSessionLimitReached;
    }
    for (auto& topic : topics_) {
      for (Named& named : topic.partitions) {
        if (!kFetches || !named.acknowledgement_batches.empty()) add(topic.topic_id, named, kept);
      }
    }
    for (const Leg& leg : legs_) kept.leaders.insert(leg.node);
    if (epoch == share::kFinalEpoch) {
      for (const base::BrokerId node : kept.leaders) {
        if (places_.is_live(node)) leg_of(node);
      }
    }
    return kNone;
  }

  [[nodiscard]] bool acknowledges() const {
    return std::ranges::any_of(topics_, [](const auto& topic) {
      return std::ranges::any_of(topic.partitions, [](const Named& named) {
        return !named.acknowledgement_batches.empty();
      });
    });
  }

  // False when the session would have too many partitions.
  bool plan_fetch(RelayedSession& kept) {
    share::Partitions named;
    share::Partitions forgotten;
    for (const auto& topic : topics_) {
      for (const Named& one : topic.partitions)
        named.push_back({topic.topic_id, one.partition_index});
    }
    for (const auto& topic : std::exchange(head_.forgotten_topics_data, {})) {
      for (const auto index : topic.partitions) forgotten.push_back({topic.topic_id, index});
    }
    share::Session next = kept.session;
    if (!next.update(std::move(named), std::move(forgotten)).empty()) {
      head_.share_session_epoch = share::kRelayedAnewEpoch;
    }
    if (next.partitions().size() > share::kSessionPartitionsMax) return false;
    kept.session = std::move(next);
    for (const base::TopicIdPartition& id : kept.session.partitions()) {
      Named one;
      one.partition_index = id.partition;
      add(id.topic_id, one, kept);
    }
    share_limits();
    return true;
  }

  // Records that were acquired cannot be dropped here, so each leader gets its part of the limits.
  // In the mode batch_optimized max_records is no hard limit.
  void share_limits() {
    const auto legs = static_cast<std::int32_t>(legs_.size());
    if (legs == 0 || head_.max_bytes <= 0 || head_.max_records <= 0) return;
    std::int32_t bytes = head_.max_bytes;
    if (shard_->limits().in_container) {
      const std::size_t room = shard_->answer_budget().fetch_bytes_max();
      if (std::cmp_less(room, bytes)) bytes = static_cast<std::int32_t>(room);
    }
    const bool strict = head_.share_acquire_mode == kShareRecordLimitMode;
    auto turn = static_cast<std::int32_t>(shard_->loop().rng().between(0, legs - 1));
    for (Leg& leg : legs_) {
      leg.request.max_bytes = std::max(bytes / legs, 1);
      if (strict) {
        leg.request.max_records =
            head_.max_records / legs + (turn++ % legs < head_.max_records % legs ? 1 : 0);
      }
      if ((strict && head_.max_records < legs) || shard_->frame_budget().parked_too_much()) {
        leg.request.max_wait_ms = std::min(leg.request.max_wait_ms, kSharePause);
      }
    }
  }

  Leg& leg_of(base::BrokerId node) {
    const auto known = std::ranges::find(legs_, node, &Leg::node);
    return known != legs_.end() ? *known : legs_.emplace_back(Leg{node, head_});
  }

  void add(const base::TopicId& topic, Named& named, const RelayedSession& kept) {
    const base::TopicIdPartition id{topic, named.partition_index};
    Message& request = leg_of(places_.leader(image_->topic(topic), id.partition)).request;
    wire::entry_of_topic(request.topics, topic).partitions.push_back(std::move(named));
    if constexpr (kFetches) {
      if (std::ranges::binary_search(kept.session.partitions(), id)) return;
      auto& forgotten = request.forgotten_topics_data.emplace_back();
      forgotten.topic_id = topic;
      forgotten.partitions.push_back(id.partition);
    }
  }

  rt::Task<> poll(Leg* leg, rt::StopToken enough) {
    const RequestContext& context = request_->context;
    const auto frame = frame_of(*request_, leg->request);
    const base::Instant began = shard_->loop().now();
    std::optional<base::SharedBytes> served;
    if (!frame) {
      fail(leg->node, kPartUnwritable);
    } else if (leg->node == shard_->node_id()) {
      Request part = request_of(*request_, *frame);
      part.context.peer_gone = enough;
      const Answer own = co_await shard_->serve_request(std::move(part));
      served = own.frame.value_or(base::ByteChain()).flatten();
    } else {
      Targets& targets = router_->targets();
      Targets::Sent sent = targets.send(leg->node, context, *frame);
      // A leader that was only woken would count a delivery to a client that has left.
      const rt::OnStop left(context.next_request, [&] {
        if (kFetches && context.peer_gone.stop_requested()) targets.finish(leg->node);
      });
      Reply reply = co_await targets.receive(
          std::move(sent), kFetches ? Impatience::kWake : Impatience::kWait, enough);
      if (reply.outcome == Reply::Outcome::kServed) served = std::move(reply.frame);
    }
    if (served) {
      hold_.set(hold_.bytes() + served->size());
      if (!read_response(context, *served, leg->response)) fail(leg->node, kPartUnreadable);
    } else {
      co_await rt::sleep_for(shard_->loop(), kSharePause, enough);
      fail_partitions(*leg, wire::ErrorCode::kNotLeaderOrFollower);
    }
    leg->returned = true;
    if (has_news(leg->response) || std::ranges::all_of(legs_, &Leg::returned) ||
        awaits_acknowledgements(*leg, shard_->loop().now() - began)) {
      enough_.set();
    }
  }

  // In an ordered group a leader ends its wait early when the member holds up a key, because the
  // member's acknowledgements may be queued behind this fetch.
  [[nodiscard]] bool awaits_acknowledgements(const Leg& leg, base::Duration waited) const {
    if constexpr (kFetches) {
      if (leg.request.max_records <= 0 || waited >= leg.request.max_wait_ms ||
          leg.response.error_code != wire::ErrorCode::kNone ||
          leg.response.throttle_time_ms.count() > 0) {
        return false;
      }
      const base::GroupId group = head_.group_id.value_or(base::GroupId());
      const auto& own = image_->configs(metadata::ResourceType::kGroup, group.view());
      return !own.empty() && config::resolve_share_group({}, own).orders_by_key;
    }
    return false;
  }

  static bool has_news(const Response& response) {
    for (const auto& topic : response.responses) {
      for (const auto& data : topic.partitions) {
        if (data.error_code != wire::ErrorCode::kNone) return true;
        if constexpr (kFetches) {
          if (!data.acquired_records.empty()) return true;
        }
      }
    }
    return false;
  }

  void fail(base::BrokerId node, std::string_view why) {
    failed_ = node;
    why_ = why;
  }

  // The other leaders may have acknowledged and acquired, so the response as a whole must succeed.
  void fail_partitions(Leg& leg, wire::ErrorCode error) {
    share::Partitions acknowledged;
    share::Session all;
    share::Partitions named;
    for (const auto& topic : leg.request.topics) {
      for (const Named& one : topic.partitions) {
        named.push_back({topic.topic_id, one.partition_index});
        if (!one.acknowledgement_batches.empty()) acknowledged.push_back(named.back());
      }
    }
    std::ranges::sort(acknowledged);
    auto& topics = leg.response.responses;
    for (const base::TopicIdPartition& id : all.replace(std::move(named))) {
      auto& data = wire::entry_of_topic(topics, id.topic_id).partitions.emplace_back();
      data.partition_index = id.partition;
      data.current_leader.leader_id = base::kNoBroker;
      data.current_leader.leader_epoch = base::kNoLeaderEpoch;
      data.error_code = error;
      if constexpr (kFetches) {
        // Clients take few codes of a partition's fetch as a reason to try again.
        data.error_code = wire::ErrorCode::kNotLeaderOrFollower;
        data.records.emplace();
        if (std::ranges::binary_search(acknowledged, id)) data.acknowledge_error_code = error;
      }
    }
  }

  void merge(Response& whole) {
    const ImagePtr image = shard_->image();
    const View view = router_->view(request_->context);
    const bool all_refused = std::ranges::none_of(
        legs_, [](const Leg& leg) { return leg.response.error_code == wire::ErrorCode::kNone; });
    if (all_refused) whole.error_code = legs_.front().response.error_code;
    for (Leg& leg : legs_) {
      Response& part = leg.response;
      whole.throttle_time_ms = std::max(whole.throttle_time_ms, part.throttle_time_ms);
      if (whole.error_code != wire::ErrorCode::kNone) continue;
      if (part.error_code != wire::ErrorCode::kNone) fail_partitions(leg, part.error_code);
      whole.acquisition_lock_timeout_ms =
          std::max(whole.acquisition_lock_timeout_ms, part.acquisition_lock_timeout_ms);
      for (auto& topic : part.responses) {
        for (auto& data : topic.partitions) {
          bool moved = data.error_code == wire::ErrorCode::kNotLeaderOrFollower;
          if constexpr (kFetches) {
            moved = moved || data.acknowledge_error_code == wire::ErrorCode::kNotLeaderOrFollower;
          }
          if (moved) view.show_hint(*image, data.current_leader.leader_id, whole.node_endpoints);
        }
      }
      move_topics(whole.responses, part.responses,
                  &decltype(Response::responses)::value_type::topic_id);
    }
  }

  Router* router_;
  ApiContext* shard_;
  const Request* request_;
  ImagePtr image_;  // by which it is routed
  Places places_;
  Topics topics_;
  Message head_;  // the request without its partitions
  std::deque<Leg> legs_;
  AnswerBudget::Hold hold_;  // of the legs' responses
  rt::Event enough_;
  base::BrokerId failed_ = base::kNoBroker;
  std::string_view why_;  // the connection has to close
};

template <class Message, class Response>
rt::Task<Answer> relay_share(Router* router, Request request) {
  Message message;
  if (auto refused = read_body(router->shard(), request, message)) co_return std::move(*refused);
  RelayedShare<Message, Response> relayed(*router, request, std::move(message));
  co_return co_await relayed.run();
}

}  // namespace

[[clang::coro_wrapper]] rt::Task<Answer> relay_share_fetch(Router* router, Request request) {
  return relay_share<wire::ShareFetchRequest, wire::ShareFetchResponse>(router, std::move(request));
}

[[clang::coro_wrapper]] rt::Task<Answer> relay_share_acknowledge(Router* router, Request request) {
  return relay_share<wire::ShareAcknowledgeRequest, wire::ShareAcknowledgeResponse>(
      router, std::move(request));
}

}  // namespace moldau::broker::gateway
