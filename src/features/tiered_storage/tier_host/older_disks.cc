#include "tier_host/older_disks.h"

#include "base/result.h"
#include "metadata/era_of.h"
#include "rt/call.h"
#include "storage/storage.h"
#include "tier_host/era_chain.h"
#include "tier_host/loop_tier.h"

namespace moldau::broker {

rt::Task<objects::Result<void>> OlderDisks::may_be_current(rt::Loop* loop) {
  co_return co_await rt::call(*loop, broker_->loop0(), judge());
}

rt::Task<objects::Result<void>> OlderDisks::judge() {
  const ImagePtr image = broker_->image();
  const std::string_view doubt = metadata::doubt_of(*image);
  const bool only_disk =
      image->brokers().size() == 1 && broker_->storage().directories().size() == 1;
  const bool all_older = only_disk || doubt == metadata::kHeldDoubt ||
                         find_tier(broker_->shard(0).replicas())->ownership().is_copy;
  if (!all_older && doubt == metadata::kOpenDoubt) {
    co_return tiering::refusal("the store's owner is in doubt");
  }
  if (!all_older) co_return objects::Result<void>();
  const EraChain eras(*broker_, {.token = token_});
  const EraChain::Sides sides = CO_TRY(co_await eras.read());
  if (!sides.own) co_return objects::Result<void>();
  if (!sides.own->is_copy) CO_TRY(co_await eras.begin(sides, true));
  co_return tiering::refusal("the store has transactions that these disks lack");
}

}  // namespace moldau::broker
