// Produce through a routed listener. Every part is queued before anything waits, so the requests of
// a connection reach each leader in their order. Batches travel as slices of the client's frame.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "apis/api_context.h"
#include "apis/records/produce_versions.h"
#include "gateway/internal/router.h"
#include "replication/topic_lookup.h"
#include "wire/produce_request.h"
#include "wire/produce_response.h"

namespace moldau::broker::gateway {
namespace {

using ProduceResult = wire::ProduceResponse::PartitionProduceResponse;

base::Bytes batch_of(const wire::ProduceRequest::PartitionProduceData& data) {
  return data.records && !data.records->empty() ? data.records->parts().front().span()
                                                : base::Bytes();
}

class RelayedProduce {
 public:
  RelayedProduce(Router& router, const Request& request, const wire::ProduceRequest& message)
      : router_(&router),
        shard_(&router.shard()),
        request_(&request),
        message_(&message),
        image_(shard_->image()),
        in_flight_(router.produce_order(), image_) {
    const bool by_id = request.context.api_version >= kProduceByIdVersion;
    for (const auto& topic : message.topic_data) {
      const metadata::Topic* found = find_topic(*image_, topic.name, topic.topic_id, by_id).topic;
      for (const auto& data : topic.partition_data) add(found, data);
    }
    if (items_.empty()) legs_.push_back({.node = shard_->node_id()});
  }

  rt::Task<Answer> run() {
    const RequestContext& context = request_->context;
    const bool acknowledged = message_->acks != 0;
    if (legs_.size() > 1) shard_->loop().mark("produce split by leader");
    std::optional<Request> own;
    bool large = false;
    for (Leg& leg : legs_) {
      const auto frame = frame_for(leg.node);
      if (!frame) co_return router_->give_up(context, leg.node, kPartUnwritable);
      if (leg.node == shard_->node_id()) {
        own = request_of(*request_, *frame);
        continue;
      }
      leg.sent.emplace(router_->targets().send(leg.node, context, *frame, acknowledged));
      large = large || frame->size() > kFollowerFrameBytes;
    }
    // A target takes smaller frames without waiting for memory. For a large one it may wait, while
    // its own requests wait for this node.
    if (large && request_->share != nullptr) request_->share->park();
    Answer here;
    if (own) here = co_await shard_->serve_request(std::move(*own));
    const bool all_here = !refused_ && legs_.size() == 1 && !legs_.front().sent;
    if (all_here && here.errors.empty()) co_return here;
    const base::Instant began = shard_->loop().now();
    for (Leg& leg : legs_) {
      if (leg.sent) {
        leg.reply = co_await router_->targets().receive(std::move(*leg.sent));
      } else if (here.frame) {
        leg.reply.frame = here.frame->flatten();
      }
      if (!take(leg, acknowledged)) co_return router_->give_up(context, leg.node, why_);
    }
    if (!acknowledged || here.close) {
      // Without a response the only way to report an error is to hang up.
      here.close = here.close || refused_;
      co_return here;
    }
    if (std::ranges::any_of(items_, &Item::is_out_of_order)) co_await confirm_sequences();
    for (const Item& item : items_) {
      if (item.topic == nullptr || item.result.error_code == wire::ErrorCode::kNone) continue;
      router_->moved_topics().tried_to_write(item.topic->name);
    }
    wire::ProduceResponse response = whole_response();
    Answer whole = throttled_answer(*shard_, context, response, throttle_);
    whole.committing = here.committing + (shard_->loop().now() - began);
    co_return whole;
  }

 private:
  // One partition of the request.
  struct Item {
    const metadata::Topic* topic = nullptr;
    const wire::ProduceRequest::PartitionProduceData* data = nullptr;
    base::BrokerId node = base::kNoBroker;  // none: the entry refuses it
    ProduceResult result{};

    [[nodiscard]] bool is_out_of_order() const {
      return topic != nullptr && result.error_code == wire::ErrorCode::kOutOfOrderSequenceNumber;
    }
  };
  // The items of one node.
  struct Leg {
    base::BrokerId node;
    std::optional<Targets::Sent> sent{};
    Reply reply{};
  };

  void add(const metadata::Topic* topic, const wire::ProduceRequest::PartitionProduceData& data) {
    Item& item = items_.emplace_back(Item{.topic = topic, .data = &data});
    const auto* partition = topic == nullptr ? nullptr : topic->partitions.find(data.index);
    if (partition == nullptr) {
      item.node = shard_->node_id();  // Its handler knows what to say.
    } else {
      const base::TopicIdPartition id{.topic_id = topic->id, .partition = data.index};
      ProduceOrder& order = router_->produce_order();
      if (!partition->has_leader() || order.has_moved(*image_, id, partition->leader) ||
          order.is_behind_gap(id, batch_of(data), shard_->loop().now())) {
        return refuse(item);
      }
      item.node = partition->leader;
    }
    if (std::ranges::count(legs_, item.node, &Leg::node) == 0) legs_.push_back({.node = item.node});
  }

  rt::Task<> confirm_sequences() {
    const ImagePtr newest = co_await router_->newest_metadata().image();
    for (Item& item : items_) {
      if (!item.is_out_of_order()) continue;
      const base::TopicIdPartition id{.topic_id = item.topic->id, .partition = item.data->index};
      if (still_leads(item.node, id, *image_, newest)) continue;
      shard_->loop().mark("sequence error of a deposed leader held back");
      item.result.error_code = wire::ErrorCode::kNotLeaderOrFollower;
      item.result.error_message.reset();
    }
  }

  // Only for a partition that exists, and a batch that no leader has seen.
  void refuse(Item& item) {
    refused_ = true;
    ProduceResult& result = item.result;
    result.index = item.data->index;
    result.base_offset = base::kNoOffset;
    if (!shard_->authorizer().authorize(request_->context, Operation::kWrite, ResourceType::kTopic,
                                        item.topic->name.view())) {
      result.error_code = wire::ErrorCode::kTopicAuthorizationFailed;
      return;
    }
    result.error_code = wire::ErrorCode::kNotLeaderOrFollower;
    const base::TopicIdPartition id{.topic_id = item.topic->id, .partition = result.index};
    router_->produce_order().note_gap(id, batch_of(*item.data), shard_->loop().now());
    if (request_->context.api_version < kProduceHintVersion) return;
    const metadata::Partition* partition = image_->partition(id);
    result.current_leader.leader_id = partition->leader;
    result.current_leader.leader_epoch = partition->leader_epoch;
  }

  [[nodiscard]] std::optional<base::ByteChain> frame_for(base::BrokerId node) const {
    if (legs_.size() == 1 && !refused_) return base::ByteChain(request_->frame);
    wire::ProduceRequest part;
    part.transactional_id = message_->transactional_id;
    part.acks = message_->acks;
    part.timeout_ms = message_->timeout_ms;
    auto item = items_.begin();
    for (const auto& topic : message_->topic_data) {
      wire::ProduceRequest::TopicProduceData* entry = nullptr;
      for (const auto& data : topic.partition_data) {
        if ((item++)->node != node) continue;
        if (entry == nullptr) {
          entry = &part.topic_data.emplace_back();
          entry->name = topic.name;
          entry->topic_id = topic.topic_id;
        }
        entry->partition_data.push_back(data);
      }
    }
    return frame_of(*request_, part);
  }

  // False when the connection has to close; `why_` says why.
  bool take(const Leg& leg, bool acknowledged) {
    if (leg.reply.outcome == Reply::Outcome::kUnknown) {
      why_ = router_->targets().failure();
      return false;
    }
    if (leg.reply.outcome == Reply::Outcome::kNotSent) {
      for (Item& item : items_) {
        if (item.node == leg.node) refuse(item);
      }
      return true;
    }
    return !acknowledged || take_results(leg);
  }

  // A Produce response has the partitions in the order of its request.
  bool take_results(const Leg& leg) {
    wire::ProduceResponse response;
    if (!read_response(request_->context, leg.reply.frame, response)) return false;
    throttle_ = std::max(throttle_, response.throttle_time_ms);
    auto item = items_.begin();
    for (auto& topic : response.responses) {
      for (ProduceResult& result : topic.partition_responses) {
        item = std::ranges::find(item, items_.end(), leg.node, &Item::node);
        if (item == items_.end() || item->data->index != result.index) return false;
        (item++)->result = std::move(result);
      }
    }
    return std::ranges::find(item, items_.end(), leg.node, &Item::node) == items_.end();
  }

  wire::ProduceResponse whole_response() {
    const View view = router_->view(request_->context);
    wire::ProduceResponse response;
    auto item = items_.begin();
    for (const auto& topic : message_->topic_data) {
      auto& entry = response.responses.emplace_back();
      entry.name = topic.name;
      entry.topic_id = topic.topic_id;
      for (std::size_t i = 0; i < topic.partition_data.size(); ++i) {
        ProduceResult& result = entry.partition_responses.emplace_back(std::move((item++)->result));
        view.show_hint(*image_, result.current_leader.leader_id, response.node_endpoints);
      }
    }
    return response;
  }

  Router* router_;
  ApiContext* shard_;
  const Request* request_;
  const wire::ProduceRequest* message_;
  ImagePtr image_;
  ProduceOrder::InFlight in_flight_;
  std::vector<Item> items_;
  std::vector<Leg> legs_;
  bool refused_ = false;  // some item, by the entry
  base::Milliseconds32 throttle_{0};
  std::string_view why_ = kPartUnreadable;
};

}  // namespace

rt::Task<Answer> relay_produce(Router* router, Request request) {
  wire::ProduceRequest message;
  if (auto refused = read_body(router->shard(), request, message)) co_return std::move(*refused);
  RelayedProduce produce(*router, request, message);
  co_return co_await produce.run();
}

}  // namespace moldau::broker::gateway
