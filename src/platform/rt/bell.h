// A Bell carries small messages from any loop to one reader, which need not be waiting. The reader
// asks no loop whether it has something to say, so a loop without news costs it nothing. Only a
// ring that finds the reader waiting costs a post. Whoever rings must keep the bell alive
// meanwhile, and must bound its messages: they stay until they are taken.
#pragma once

#include <mutex>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/time.h"
#include "rt/job.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::rt {

template <class T>
class Bell {
 public:
  // Any loop. Ends the reader's wait.
  void ring(T message) {
    Listener* listener = nullptr;
    {
      const std::scoped_lock lock(mutex_);
      messages_.push_back(std::move(message));
      rung_ = true;
      listener = std::exchange(listener_, nullptr);
    }
    if (listener != nullptr) listener->loop->post(*listener);
  }
  // Any loop. The message waits for the reader's next take().
  void note(T message) {
    const std::scoped_lock lock(mutex_);
    messages_.push_back(std::move(message));
  }

  // For the reader: the messages since the last call, oldest first. Valid until the next call.
  [[nodiscard]] const std::vector<T>& take() {
    taken_.clear();
    const std::scoped_lock lock(mutex_);
    rung_ = false;
    taken_.swap(messages_);
    return taken_;
  }

  // For the reader: as Signal::wait() of `signal`, which belongs to `loop`. It also ends when the
  // bell has rung since the last take().
  Task<bool> wait(Loop* loop, Signal* signal, base::Instant deadline, StopToken token) {
    Listener listener(*this, *loop, *signal);
    if (!listen(listener)) co_return true;
    const bool woken = co_await signal->wait(deadline, token);
    if (listener.arrived || leave(listener)) co_return woken;
    // A ring has taken the job, which lives in this frame.
    while (!listener.arrived) co_await signal->wait();
    co_return woken;
  }

 private:
  struct Listener : Job {
    Listener(Bell& of, Loop& on, Signal& wakes)
        : Job(&Listener::arrive), bell(&of), loop(&on), signal(&wakes) {}
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;
    // Only a simulated crash destroys one that listens.
    ~Listener() {
      if (listens) static_cast<void>(bell->leave(*this));
      if (queue != nullptr) loop->withdraw(*this);
    }
    static void arrive(Job& job) {
      auto& listener = static_cast<Listener&>(job);
      listener.listens = false;
      listener.arrived = true;
      listener.signal->notify_all();
    }

    Bell* bell;
    Loop* loop;
    Signal* signal;
    bool listens = false;
    bool arrived = false;
  };

  // False when the bell has rung already.
  [[nodiscard]] bool listen(Listener& listener) {
    const std::scoped_lock lock(mutex_);
    ASSERT(listener_ == nullptr);
    if (rung_) return false;
    listener.listens = true;
    listener_ = &listener;
    return true;
  }
  // False when a ring came first.
  [[nodiscard]] bool leave(Listener& listener) {
    listener.listens = false;
    const std::scoped_lock lock(mutex_);
    return std::exchange(listener_, nullptr) != nullptr;
  }

  std::mutex mutex_;  // for the next three
  std::vector<T> messages_;
  bool rung_ = false;
  Listener* listener_ = nullptr;
  std::vector<T> taken_;
};

}  // namespace moldau::rt
