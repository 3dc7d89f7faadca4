// Asks the real controller, and remembers its decisions, since many states share one image.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "metadata/image.h"
#include "replica/replica.h"
#include "sim/commits/search.h"

namespace moldau::sim::commits {

enum class Event : std::uint8_t { kFence, kUnfence, kRestart, kPrefer, kMove, kCancel, kSet };

// The metadata after some decisions. Equal ones have one address.
struct Metadata {
  metadata::Image image;
  base::TopicIdPartition id;
  metadata::Minimum minimum;  // as it was asked for
  int changes = 0;            // of the minimum
  std::string text{};

  [[nodiscard]] const metadata::Partition& partition() const { return *image.partition(id); }
};

struct Request {
  base::BrokerId sender;
  replica::AlterPartition change;  // with the sender's own broker epoch, and without an id
};

struct Decided {
  const Metadata* next = nullptr;
  replica::AlterPartitionAnswer response{};
};

class Decisions {
 public:
  explicit Decisions(Bounds bounds) : bounds_(std::move(bounds)) {}

  [[nodiscard]] const Metadata* first();
  // `argument` is a broker, or an index into the bounds. A refusal returns `from`.
  [[nodiscard]] const Metadata* after(const Metadata* from, Event event, int argument);
  [[nodiscard]] const Decided* after(const Metadata* from, const Request* request);
  // Equal requests have one address.
  [[nodiscard]] const Request* shared(Request request);

 private:
  [[nodiscard]] const Metadata* shared(Metadata next);

  Bounds bounds_;
  std::map<std::string, Metadata> images_;
  std::map<std::string, Request> requests_;
  std::map<std::pair<const Metadata*, std::pair<Event, int>>, const Metadata*> events_;
  std::map<std::pair<const Metadata*, const Request*>, Decided> decided_;
};

}  // namespace moldau::sim::commits
