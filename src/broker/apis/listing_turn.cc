#include "apis/listing_turn.h"

#include <algorithm>

#include "apis/api_context.h"
#include "apis/broker_services.h"

namespace moldau::broker {

rt::Task<rt::Mutex::Guard> listing_turn(ApiContext* shard, rt::StopToken peer_gone,
                                        rt::Mutex* turns) {
  auto turn = co_await (turns == nullptr ? shard->long_answers() : *turns).lock();
  while (shard->answer_budget().full()) {
    if (!co_await shard->answer_budget().returned(peer_gone)) break;
  }
  co_return turn;
}

std::size_t repeated_bytes_max(const ApiContext& shard) {
  constexpr std::int64_t kRepeatedBytesMax = std::int64_t{16} << 20;
  return static_cast<std::size_t>(
      std::min(kRepeatedBytesMax, shard.broker().config().controller.metadata_bytes_max / 8));
}

}  // namespace moldau::broker
