// Frames in and out of a lane.
#include "tunnel/stream.h"

#include <array>
#include <utility>

#include "base/endian.h"
#include "tunnel/internal/lane.h"
#include "tunnel/tunnel.h"

namespace moldau::tunnel {

Stream::Stream(std::shared_ptr<Lane> lane, Opening opening)
    : lane_(std::move(lane)), opening_(std::move(opening)) {}

Stream::~Stream() {
  if (!lane_->finishing) close_because({});
}

bool Stream::ended() const { return lane_->tunnel == nullptr || lane_->finishing; }
const std::string& Stream::failure() const { return lane_->failure; }
std::uint64_t Stream::frames_sent() const { return lane_->frames_sent; }
std::uint64_t Stream::bytes_sent() const { return lane_->bytes_sent; }

bool Stream::reads_frames() const { return !ended() && lane_->tunnel->sends_repeats(); }

std::uint64_t Stream::send_frame(const base::ByteChain& frame) {
  Lane& lane = *lane_;
  if (ended()) return ++lane.frames_queued;
  std::array<std::byte, sizeof(std::int32_t)> size{};
  base::store_be(size.data(), static_cast<std::int32_t>(frame.size()));
  lane.out.push_back({.piece = {.bytes = base::SharedBytes::copy_of(size)}});
  if (reads_frames()) {
    for (Piece& piece : cut_at_batches(frame.flatten())) {
      lane.out.push_back({.piece = std::move(piece)});
    }
  } else {
    for (const base::SharedBytes& part : frame.parts()) {
      lane.out.push_back({.piece = {.bytes = part}});
    }
  }
  lane.out.back().ends_frame = true;
  lane.tunnel->give_turn(lane);
  return ++lane.frames_queued;
}

rt::Task<bool> Stream::drained() {
  while (!lane_->out.empty()) co_await lane_->changed.wait();
  co_return lane_->frames_sent == lane_->frames_queued && (!ended() || lane_->failure.empty());
}

rt::Task<bool> Stream::read_all(base::MutableBytes into) {
  for (;;) {
    into = into.subspan(lane_->read(into));
    if (into.empty() || ended()) co_return into.empty();
    co_await lane_->changed.wait();
  }
}

rt::Task<std::optional<base::SharedBytes>> Stream::next_frame(
    std::function<bool(std::size_t)> fits) {
  std::array<std::byte, sizeof(std::uint32_t)> prefix{};
  if (!co_await read_all(prefix)) co_return std::nullopt;
  const std::size_t size = base::load_be<std::uint32_t>(prefix.data());
  if (size > kStreamFrameBytesMax) {
    close_because("a frame of " + std::to_string(size) + " bytes is too large for a link");
    co_return std::nullopt;
  }
  if (fits != nullptr && !fits(size)) {
    close_because("there is no memory for its response now (moldau.answer.bytes)");
    co_return std::nullopt;
  }
  if (size == 0) co_return base::SharedBytes();
  if (!lane_->in.empty() && lane_->in.front().size() >= size) {
    co_return lane_->take_incoming(size).compacted();
  }
  base::ByteBuffer frame(size);
  if (!co_await read_all(frame.extend(size))) co_return std::nullopt;
  co_return frame.freeze();
}

void Stream::wake() {
  if (ended() || lane_->woken == lane_->frames_queued) return;
  lane_->woken = lane_->frames_queued;
  lane_->tunnel->send_wake(*lane_);
}

rt::StopToken Stream::patience(std::uint64_t request) {
  rt::StopSource& source = lane_->patience.emplace();
  lane_->patient = request;
  if (ended() || request <= lane_->woken) source.request_stop();
  return rt::StopToken(source);
}

void Stream::close_because(std::string_view why) {
  lane_->drop_incoming();
  if (lane_->tunnel != nullptr) lane_->tunnel->close(*lane_, why);
}

void Stream::finish() {
  if (ended() || lane_->out.empty()) return close();
  lane_->finishing = true;
  lane_->drop_incoming();
  lane_->notify();
}

bool Stream::submit(rt::NetOperation& operation) {
  ASSERT(operation.kind == rt::NetOperation::Kind::kReceive);
  if (lane_->try_receive(operation)) return true;
  lane_->receiving = &operation;
  return false;
}

void Stream::abandon(rt::NetOperation&) { lane_->receiving = nullptr; }

}  // namespace moldau::tunnel
