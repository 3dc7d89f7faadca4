// ProduceOrder keeps a connection's batches for one partition from overtaking each other, which a
// direct connection cannot do: it reaches one broker, and this one reaches whichever leads. One for
// each connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <map>
#include <memory>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "metadata/image.h"

namespace moldau::broker::gateway {

// Batches that the client had sent before it heard of a refusal arrive within this time.
inline constexpr base::Duration kGapTime = std::chrono::seconds(1);
inline constexpr std::size_t kGapsMax = 10'000;

class ProduceOrder {
  using Images = std::list<std::shared_ptr<const metadata::Image>>;

 public:
  // Lasts from when a request is routed by the image until it has its response.
  class InFlight {
   public:
    InFlight(ProduceOrder& order, std::shared_ptr<const metadata::Image> image)
        : images_(&order.images_), place_(images_->insert(images_->end(), std::move(image))) {}
    InFlight(const InFlight&) = delete;
    InFlight& operator=(const InFlight&) = delete;
    ~InFlight() { images_->erase(place_); }

   private:
    Images* images_;
    Images::iterator place_;
  };

  // Whether a request in flight was routed when the partition had another leader.
  [[nodiscard]] bool has_moved(const metadata::Image& image, const base::TopicIdPartition& id,
                               base::BrokerId leader) const;

  // The entry has refused this batch. A leader that does not know the producer would take the next
  // one, whatever its sequence, and then refuse the retry of this one.
  void note_gap(const base::TopicIdPartition& id, base::Bytes batch, base::Instant now);
  // Whether the batch follows one that was refused and has not come again.
  [[nodiscard]] bool is_behind_gap(const base::TopicIdPartition& id, base::Bytes batch,
                                   base::Instant now);

 private:
  struct Gap {
    base::ProducerId producer_id;
    base::ProducerEpoch producer_epoch;
    base::Sequence sequence;
    base::Instant until;
  };

  Images images_;
  std::map<base::TopicIdPartition, Gap> gaps_;
};

}  // namespace moldau::broker::gateway
