#include "server/response_room.h"

namespace moldau::broker {

ResponseRoom::Share::~Share() {
  if (room_ == nullptr) return;
  room_->used_ -= bytes_;
  --line_->running;
  room_->returned_.notify_all();
}

rt::Task<bool> ResponseRoom::take(wire::ApiKey key, std::size_t bytes, Share* share,
                                  rt::StopToken token) {
  Line& line = lines_.try_emplace(key, *loop_).first->second;
  if (!co_await line.turn.acquire(1, token)) co_return false;
  bool wanted = true;
  while (wanted && line.running > 0 && used_ + bytes > bytes_max_) {
    wanted = co_await returned_.wait(token);
  }
  if (wanted) {
    used_ += bytes;
    ++line.running;
    share->room_ = this;
    share->line_ = &line;
    share->bytes_ = bytes;
  }
  line.turn.release(1);
  co_return wanted;
}

}  // namespace moldau::broker
