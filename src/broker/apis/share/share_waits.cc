// Only loop 0 may ask the features.
#include "apis/share/share_waits.h"

#include "apis/api_context.h"
#include "apis/feature.h"
#include "rt/call.h"

namespace moldau::broker {
namespace {

rt::Task<> ask_for_share_waits(BrokerServices* broker, const base::GroupId* group,
                               ShareWaitTags* places) {
  for (const auto& feature : broker->features()) {
    auto* source = dynamic_cast<ShareWaitSource*>(&*feature);
    if (source != nullptr) co_await source->add_share_waits(group, places);
  }
}

}  // namespace

rt::Task<> find_share_waits(ApiContext* shard, base::GroupId group, ShareWaitTags* places) {
  if (places->empty()) co_return;
  BrokerServices& broker = shard->broker();
  co_await rt::call(shard->loop(), broker.loop0(), ask_for_share_waits(&broker, &group, places));
}

}  // namespace moldau::broker
