#include "io/internal/visitor.h"

#include <utility>

#include "base/assert.h"
#include "io/internal/clock.h"
#include "io/internal/event_loop.h"

namespace moldau::io::internal {
namespace {

// Then the thread goes back to its own sockets or tasks.
constexpr int kVisitsMax = 4;

Visitor*& visitor_of_thread() {
  thread_local Visitor* visitor = nullptr;
  return visitor;
}

}  // namespace

Visitor::Visitor() {
  ASSERT(visitor_of_thread() == nullptr);
  visitor_of_thread() = this;
}

Visitor::~Visitor() {
  wake();
  visitor_of_thread() = nullptr;
}

bool Visitor::owe(EventLoop& loop) {
  Visitor* self = visitor_of_thread();
  if (self == nullptr || self->owed_ != nullptr || self->visits_ == kVisitsMax) return false;
  self->owed_ = &loop;
  self->owed_since_ = monotonic_now();
  return true;
}

void Visitor::wake_if_late() {
  Visitor* self = visitor_of_thread();
  if (self == nullptr || self->owed_ == nullptr) return;
  if (monotonic_now() - self->owed_since_ > kPatience) self->wake();
}

bool Visitor::visit() {
  const int before = visits_;
  while (owed_ != nullptr) {
    ++visits_;
    std::exchange(owed_, nullptr)->visit();
  }
  return visits_ > before;
}

void Visitor::wake() {
  if (owed_ != nullptr) std::exchange(owed_, nullptr)->poller().wake();
}

}  // namespace moldau::io::internal
