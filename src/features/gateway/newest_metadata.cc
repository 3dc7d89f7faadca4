// Asks the controller how far the metadata log is committed, and waits until this node has it.
#include "gateway/newest_metadata.h"

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/forward.h"
#include "rt/call.h"

namespace moldau::broker::gateway {

NewestMetadata::NewestMetadata(ApiContext& shard) : shard_(&shard), asking_(shard.loop()) {}

rt::Task<ImagePtr> NewestMetadata::image() {
  rt::Loop& loop = shard_->loop();
  BrokerServices& broker = shard_->broker();
  // A round that is under way may have asked before the change that the client has seen.
  const std::uint64_t needed = rounds_begun_ + 1;
  const auto turn = co_await asking_.lock();
  // Without the lease, the controller that would respond may be one that was itself deposed.
  if (!broker.session_lease().holds(loop.now())) co_return nullptr;
  if (rounds_begun_ < needed) {
    ++rounds_begun_;
    last_caught_up_ = co_await rt::call(loop, broker.loop0(), catch_up(&broker));
  }
  co_return last_caught_up_ ? broker.image() : nullptr;
}

bool still_leads(base::BrokerId node, const base::TopicIdPartition& id,
                 const metadata::Image& routed, const ImagePtr& newest) {
  const metadata::Partition* then = routed.partition(id);
  const metadata::Partition* now = newest == nullptr ? nullptr : newest->partition(id);
  return then != nullptr && now != nullptr && now->leader == node &&
         now->leader_epoch == then->leader_epoch;
}

}  // namespace moldau::broker::gateway
