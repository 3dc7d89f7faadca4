#include "apis/metadata_barrier.h"

#include "apis/broker_services.h"
#include "rt/sleep.h"
#include "wire/allocate_producer_ids_request.h"
#include "wire/allocate_producer_ids_response.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kBarrierPollInterval = std::chrono::milliseconds(2);

}  // namespace

// AllocateProducerIds always commits a record, and costs only a block of 63-bit ids.
rt::Task<bool> pass_metadata_barrier(BrokerServices* broker) {
  rt::Loop& loop = broker->loop0();
  const base::Instant deadline = loop.now() + kMetadataBarrierTimeout;
  wire::AllocateProducerIdsRequest request;
  request.broker_id = broker->node_id();
  request.broker_epoch = broker->broker_epoch();
  const auto block =
      co_await broker->controller_channel().call<wire::AllocateProducerIdsResponse>(request);
  if (!block || block->error_code != wire::ErrorCode::kNone) co_return false;
  while (broker->image()->producer_ids().next <= block->producer_id_start) {
    if (loop.now() >= deadline) co_return false;
    co_await rt::sleep_for(loop, kBarrierPollInterval);
  }
  co_return true;
}

}  // namespace moldau::broker
