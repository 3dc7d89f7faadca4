// Which node serves a partition, a group or a transactional id, as an image has it. Where the image
// names none, the entry serves the request, and its handler responds with the fitting error. Any
// loop.
#pragma once

#include "base/ids.h"
#include "metadata/image.h"

namespace moldau::broker::gateway {

class Places {
 public:
  Places(const metadata::Image& image, base::BrokerId entry) : image_(&image), entry_(entry) {}

  [[nodiscard]] base::BrokerId entry() const { return entry_; }
  // `topic` may be null.
  [[nodiscard]] base::BrokerId leader(const metadata::Topic* topic,
                                      base::PartitionIndex index) const;
  [[nodiscard]] base::BrokerId leader(const base::TopicName& topic,
                                      base::PartitionIndex index) const {
    return leader(image_->topic(topic.view()), index);
  }
  [[nodiscard]] base::BrokerId coordinator(const base::GroupId& group) const;
  [[nodiscard]] base::BrokerId coordinator(const base::TransactionalId& id) const;
  // Whether it is a broker, and not fenced.
  [[nodiscard]] bool is_live(base::BrokerId node) const;
  [[nodiscard]] const metadata::Image& image() const { return *image_; }

 private:
  const metadata::Image* image_;
  base::BrokerId entry_;
};

}  // namespace moldau::broker::gateway
