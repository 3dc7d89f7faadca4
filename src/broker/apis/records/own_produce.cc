#include "apis/records/own_produce.h"

#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "replication/route.h"
#include "rt/call.h"
#include "wire/produce_request.h"
#include "wire/produce_response.h"

namespace moldau::broker {
namespace {

// On the loop of the target.
rt::Task<ProduceOutcome> append_own_here(ApiContext* shard, base::TopicIdPartition id,
                                         base::SharedBytes batch, base::Milliseconds32 timeout) {
  ProduceOutcome outcome;
  Partition* partition = shard->partitions().find(id);
  if (partition == nullptr) {
    outcome.error = wire::ErrorCode::kNotLeaderOrFollower;
    co_return outcome;
  }
  ProduceWait wait(shard->loop());
  ParkedProduce parked{.wait = &wait, .outcome = &outcome};
  {
    const Partition::Use use(*partition);
    const ProduceTerms terms{.deadline = shard->loop().now() + timeout,
                             .arrived = shard->loop().time_bounds().stamp};
    co_await partition->produce(partition->take_append_ticket(), {.records = std::move(batch)},
                                terms, parked);
  }
  while (wait.parked > 0) {
    wait.done.reset();
    co_await wait.done.wait();
  }
  co_return outcome;
}

rt::Task<ProduceOutcome> append_own_there(ApiContext* shard, LedPartition target,
                                          base::SharedBytes batch, base::Milliseconds32 timeout) {
  wire::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = timeout;
  auto& topic = request.topic_data.emplace_back();
  topic.name = target.topic;
  topic.topic_id = target.id.topic_id;
  topic.partition_data.emplace_back().index = target.id.partition;
  topic.partition_data.back().records = base::ByteChain(std::move(batch));
  const auto response = co_await shard->replicas().brokers().call<wire::ProduceResponse>(
      target.leader, std::move(request));
  ProduceOutcome outcome;
  outcome.error = wire::ErrorCode::kNetworkException;
  if (!response) {
    outcome.message = response.error().message;
  } else if (!response->responses.empty() && !response->responses[0].partition_responses.empty()) {
    const auto& produced = response->responses[0].partition_responses[0];
    outcome.error = produced.error_code;
    outcome.message = produced.error_message.value_or("");
  }
  co_return outcome;
}

}  // namespace

rt::Task<ProduceOutcome> produce_as_node(ApiContext* shard, LedPartition target,
                                         base::SharedBytes batch, base::Milliseconds32 timeout) {
  if (target.leader != shard->node_id()) {
    co_return co_await append_own_there(shard, std::move(target), std::move(batch), timeout);
  }
  ApiContext& there = shard->broker().shard(loop_of(target.id, shard->broker().shard_count()));
  co_return co_await rt::call(shard->loop(), there.loop(),
                              append_own_here(&there, target.id, std::move(batch), timeout));
}

}  // namespace moldau::broker
