// Resolver turns host names into addresses on threads of its own. A lookup takes as long as the
// name servers like, so whoever waits brings a deadline and a token and may leave a lookup behind;
// the threads are not waited for at the end either, and touch no loop that has left. Any loop.
//
// Callers share the lookup of a name. Its result is kept, also when it comes too late for them, and
// serves when a later lookup is slow or fails. A prompt name server always has the last word.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "io/internal/address.h"
#include "rt/io_error.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::io::internal {

class Resolver {
 public:
  using Addresses = rt::IoResult<std::vector<Address>>;
  using Lookup = Addresses (*)(const rt::Endpoint&);

  Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;
  ~Resolver();

  // kTimedOut at the deadline, kStopped when the token stopped.
  [[nodiscard]] rt::Task<Addresses> resolve(rt::Loop& loop, rt::Endpoint endpoint,
                                            base::Instant deadline, rt::StopToken token);
  // Begins a lookup for which nobody waits. It can renew the last addresses, and never ends them.
  void refresh(const std::string& host);

  // For tests, before the first lookup: what is called in place of resolve_blocking().
  void set_lookup(Lookup lookup, base::Duration slow_lookup = kSlowLookup,
                  base::Duration unknown_name_time = kUnknownNameTime);

  // Names that are looked up at a time; the others wait.
  static constexpr std::size_t kThreadsMax = 64;
  // Beyond it, the name that was asked for longest ago is forgotten, unless it is in use.
  static constexpr std::size_t kNamesMax = 1024;
  // A lookup is slow after this time. Well below the timeouts of heartbeats and elections.
  static constexpr base::Duration kSlowLookup = std::chrono::milliseconds(200);
  // For so long the last addresses outlive the word that a name does not exist. Kubernetes says
  // that of a pod that is not ready, but the address of a retired name may go to a stranger.
  static constexpr base::Duration kUnknownNameTime = std::chrono::minutes(1);

 private:
  struct Waiter;
  struct Name;
  struct State;  // also held by the threads, which may outlive the resolver

  std::shared_ptr<State> state_;
};

}  // namespace moldau::io::internal
