// ResponseRoom counts the responses that one loop's handlers are building, by their estimates.
// Each API has a line of its own, and one request of it may always run: so a handler that waits for
// a disk or a node holds up no other API. Units are bytes. One loop.
#pragma once

#include <cstddef>
#include <map>

#include "rt/sync.h"
#include "rt/task.h"
#include "wire/api_key.h"

namespace moldau::broker {

class ResponseRoom {
  struct Line;

 public:
  ResponseRoom(rt::Loop& loop, std::size_t bytes_max)
      : loop_(&loop), bytes_max_(bytes_max), returned_(loop) {}

  // Gives its bytes back when it is destroyed.
  class Share {
   public:
    Share() = default;
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share();

   private:
    friend class ResponseRoom;
    ResponseRoom* room_ = nullptr;
    Line* line_ = nullptr;
    std::size_t bytes_ = 0;
  };

  // False when the token stopped the wait.
  rt::Task<bool> take(wire::ApiKey key, std::size_t bytes, Share* share, rt::StopToken token);
  [[nodiscard]] std::size_t used() const { return used_; }
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }

 private:
  struct Line {
    explicit Line(rt::Loop& loop) : turn(loop, 1) {}
    rt::Semaphore turn;  // of the one that waits for returned bytes
    std::size_t running = 0;
  };

  rt::Loop* loop_;
  std::size_t bytes_max_;
  std::size_t used_ = 0;
  std::map<wire::ApiKey, Line> lines_;
  rt::Signal returned_;
};

}  // namespace moldau::broker
