// Waits for the metadata log on behalf of the authorizer.
#include "node/load_acls.h"

#include <chrono>

#include "rt/sleep.h"

namespace moldau::broker {

rt::Task<> load_acls(BrokerServices* broker, std::atomic<bool>* loaded, rt::StopToken token) {
  constexpr base::Duration kLook = std::chrono::milliseconds(10);
  rt::Loop& loop = broker->loop0();
  while (co_await rt::sleep_for(loop, kLook, token)) {
    const auto end = broker->raft().high_watermark();
    if (!end || *end <= base::Offset(0)) continue;
    co_await broker->publisher().wait_read(*end, base::kNever);
    if (token.stop_requested()) co_return;
    loaded->store(true, std::memory_order_release);
    LOG_INFO(loop.log(), "authorizer", "loaded {acls} ACLs", broker->image()->acls().size());
    co_return;
  }
}

}  // namespace moldau::broker
