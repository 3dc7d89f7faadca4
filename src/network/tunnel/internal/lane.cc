// The queues of one stream.
#include "tunnel/internal/lane.h"

#include <algorithm>
#include <utility>

#include "tunnel/tunnel.h"

namespace moldau::tunnel {

Lane::~Lane() {
  if (delivery.queue != nullptr) loop->withdraw(delivery);
}

void Lane::Delivery::deliver(Job& job) {
  Lane& lane = *static_cast<Delivery&>(job).lane;
  if (lane.receiving == nullptr || !lane.try_receive(*lane.receiving)) return;
  std::exchange(lane.receiving, nullptr)->waiter.resume();
}

bool Lane::may_send() const {
  if (out.empty()) return false;
  const Piece& next = out.front().piece;
  return credit >= (next.repeatable ? next.bytes.size() : 1);
}

base::SharedBytes Lane::take_outgoing(std::size_t size) {
  base::SharedBytes& first = out.front().piece.bytes;
  base::SharedBytes taken = first.slice(0, size);
  credit -= size;
  bytes_sent += size;
  if (size < first.size()) {
    first = first.slice(size);
    return taken;
  }
  if (out.front().ends_frame) ++frames_sent;
  out.pop_front();
  if (out.empty()) changed.notify_all();
  return taken;
}

void Lane::arrive(const base::SharedBytes& bytes) {
  // What may lie here for long must not keep the whole block that it was received in.
  const bool awaited = receiving != nullptr || changed.has_waiters();
  in.push_back(awaited ? bytes : bytes.compacted());
  unread += bytes.size();
  notify();
}

base::SharedBytes Lane::take_incoming(std::size_t size) {
  base::SharedBytes taken = in.front().slice(0, size);
  if (size < in.front().size()) {
    in.front() = in.front().slice(size);
  } else {
    in.pop_front();
  }
  unread -= size;
  if (tunnel != nullptr) tunnel->was_read(*this, size);
  return taken;
}

std::size_t Lane::read(base::MutableBytes into) {
  std::size_t count = 0;
  while (count < into.size() && !in.empty()) {
    const base::SharedBytes part = take_incoming(std::min(into.size() - count, in.front().size()));
    std::ranges::copy(part.span(), into.subspan(count).begin());
    count += part.size();
  }
  return count;
}

bool Lane::try_receive(rt::NetOperation& operation) {
  if (!in.empty()) {
    operation.result = read(operation.into);
    return true;
  }
  if (tunnel != nullptr && !finishing) return false;
  operation.result = std::unexpected(rt::IoError{.code = rt::IoErrorCode::kClosed});
  return true;
}

void Lane::drop_incoming() {
  while (!in.empty()) take_incoming(in.front().size());
}

void Lane::wake(std::uint64_t request) {
  woken = std::max(woken, request);
  if (patience && patient <= woken) patience->request_stop();
}

void Lane::end(std::string_view why) {
  tunnel = nullptr;
  failure = why;
  out.clear();
  if (patience) patience->request_stop();
  notify();
}

void Lane::notify() {
  changed.notify_all();
  if (receiving != nullptr && delivery.queue == nullptr) loop->post(delivery);
}

}  // namespace moldau::tunnel
