#include "io/internal/resolver.h"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <pthread.h>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "io/internal/clock.h"
#include "io/internal/threads.h"
#include "rt/timed_event.h"

namespace moldau::io::internal {

struct Resolver::Waiter : rt::Job {
  explicit Waiter(rt::Loop& owner)
      : rt::Job([](rt::Job& job) { static_cast<Waiter&>(job).finished->set(); }), loop(&owner) {}
  rt::Loop* loop;
  rt::TimedEvent* finished = nullptr;
};

// Under the lock of State.
struct Resolver::Name {
  enum class Stage : std::uint8_t { kIdle, kQueued, kRunning };

  std::string host;
  Stage stage = Stage::kIdle;
  base::Instant began;         // the latest lookup
  std::vector<Address> known;  // from the last lookup that succeeded
  rt::IoError error;           // of the last one that failed
  base::Instant unknown_since = base::kNever;
  bool needed = false;  // a caller has waited for the latest lookup
  std::vector<Waiter*> waiters;
};

struct Resolver::State : std::enable_shared_from_this<State> {
  using NamePtr = std::shared_ptr<Name>;
  struct Joined {
    NamePtr name;
    base::Instant fall_back_at;
  };

  Lookup lookup = &resolve_blocking;
  base::Duration slow_lookup = kSlowLookup;
  base::Duration unknown_name_time = kUnknownNameTime;
  std::mutex mutex;
  std::condition_variable work;
  std::map<std::string, NamePtr> names;
  std::deque<NamePtr> waiting;
  std::size_t threads = 0;
  std::size_t idle = 0;  // also threads that are still starting
  bool closed = false;

  // Begins a lookup unless one is under way. Under the lock.
  rt::IoResult<NamePtr> begin(const std::string& host) {
    const NamePtr name = find_or_add(host);
    if (name->stage == Name::Stage::kIdle) {
      TRY(add_thread_if_needed());
      name->stage = Name::Stage::kQueued;
      name->began = monotonic_now();
      name->needed = false;
      waiting.push_back(name);
      work.notify_one();
    }
    return name;
  }

  // The waiter is posted when the lookup ends.
  rt::IoResult<Joined> join(const std::string& host, Waiter& waiter) {
    const std::lock_guard lock(mutex);
    const NamePtr name = TRY(begin(host));
    name->needed = true;
    name->waiters.push_back(&waiter);
    return Joined{.name = name,
                  .fall_back_at = name->known.empty() ? base::kNever : name->began + slow_lookup};
  }

  // No thread touches the waiter or its loop afterwards.
  Addresses leave(Name& name, Waiter& waiter) {
    const std::lock_guard lock(mutex);
    const bool pending = std::erase(name.waiters, &waiter) > 0;
    if (!name.known.empty()) return name.known;
    return std::unexpected(pending ? rt::IoError{.code = rt::IoErrorCode::kTimedOut} : name.error);
  }

  NamePtr find_or_add(const std::string& host) {
    if (const auto found = names.find(host); found != names.end()) return found->second;
    if (names.size() >= kNamesMax) forget_oldest();
    return names.emplace(host, std::make_shared<Name>(Name{.host = host})).first->second;
  }

  void forget_oldest() {
    NamePtr oldest;
    for (const auto& [host, name] : names) {
      if (name->stage == Name::Stage::kRunning || !name->waiters.empty()) continue;
      if (oldest == nullptr || name->began < oldest->began) oldest = name;
    }
    if (oldest == nullptr) return;
    std::erase(waiting, oldest);
    names.erase(oldest->host);
  }

  rt::IoResult<void> add_thread_if_needed() {
    if (idle > waiting.size() || threads == kThreadsMax) return {};
    auto self = std::make_unique<std::shared_ptr<State>>(shared_from_this());
    const auto started = start_thread_named("io-resolve", kPoolStackBytes, &enter, self.get());
    if (!started && threads == 0) return std::unexpected(started.error());
    if (!started) return {};
    self.release();
    ::pthread_detach(*started);
    ++threads;
    ++idle;
    return {};
  }

  void finish(Name& name, Addresses result) const {
    name.stage = Name::Stage::kIdle;
    if (result) {
      name.known = std::move(*result);
      name.unknown_since = base::kNever;
    } else {
      name.error = result.error();
      if (name.needed && name.error.code == rt::IoErrorCode::kUnknownHost) {
        const base::Instant now = monotonic_now();
        name.unknown_since = std::min(name.unknown_since, now);
        if (now - name.unknown_since >= unknown_name_time) name.known.clear();
      }
    }
    for (Waiter* waiter : std::exchange(name.waiters, {})) waiter->loop->post(*waiter);
  }

  static void* enter(void* state) {
    const std::unique_ptr<std::shared_ptr<State>> self(static_cast<std::shared_ptr<State>*>(state));
    (*self)->run();
    return nullptr;
  }

  void run() {
    std::unique_lock lock(mutex);
    for (;;) {
      work.wait(lock, [this] { return closed || !waiting.empty(); });
      if (closed) return;
      const NamePtr name = std::move(waiting.front());
      waiting.pop_front();
      name->stage = Name::Stage::kRunning;
      --idle;
      lock.unlock();
      Addresses result = lookup({.host = name->host, .port = 0});
      lock.lock();
      ++idle;
      finish(*name, std::move(result));
    }
  }
};

Resolver::Resolver() : state_(std::make_shared<State>()) {}

void Resolver::set_lookup(Lookup lookup, base::Duration slow_lookup,
                          base::Duration unknown_name_time) {
  const std::lock_guard lock(state_->mutex);
  ASSERT(state_->threads == 0);
  state_->lookup = lookup;
  state_->slow_lookup = slow_lookup;
  state_->unknown_name_time = unknown_name_time;
}

void Resolver::refresh(const std::string& host) {
  const std::lock_guard lock(state_->mutex);
  static_cast<void>(state_->begin(host));  // Without a thread, the next caller gets the error.
}

Resolver::~Resolver() {
  {
    const std::lock_guard lock(state_->mutex);
    state_->closed = true;
    state_->waiting.clear();
  }
  state_->work.notify_all();
}

rt::Task<Resolver::Addresses> Resolver::resolve(rt::Loop& loop, rt::Endpoint endpoint,
                                                base::Instant deadline, rt::StopToken token) {
  Waiter waiter(loop);
  const State::Joined joined = CO_TRY(state_->join(endpoint.host, waiter));
  if (joined.fall_back_at != base::kNever) {
    // The caller needs some of its time to connect.
    const base::Instant now = loop.now();
    deadline = std::min(joined.fall_back_at, now + (deadline - now) / 2);
  }
  rt::TimedEvent finished(loop, deadline);
  waiter.finished = &finished;
  const bool waited = co_await finished.wait(token);
  Addresses addresses = state_->leave(*joined.name, waiter);
  if (waiter.queue != nullptr) loop.withdraw(waiter);
  if (!waited) co_return std::unexpected(rt::IoError{.code = rt::IoErrorCode::kStopped});
  if (addresses) {
    for (Address& address : *addresses) address.set_port(endpoint.port);
  }
  co_return addresses;
}

}  // namespace moldau::io::internal
