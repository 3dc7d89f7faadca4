// Numbers the metadata images that the search meets. The real controller decides each change, so
// stale changes fail, and deletions leave their notes, as in a cluster. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "link_state/linked_topic.h"
#include "sim/search/memo.h"

namespace moldau::controller {
class Controller;
}

namespace moldau::sim::search {

inline constexpr std::string_view kTopic = "orders";

using Cluster = std::uint8_t;
using ImageId = std::uint32_t;
using ChangesId = std::uint32_t;
inline constexpr ChangesId kNoChanges = 0;

// The id of the cluster, and the name of each link from it.
[[nodiscard]] std::string name_of(Cluster cluster);

class Images {
 public:
  struct Entry {
    metadata::Image image;
    Cluster cluster = 0;
    std::uint64_t deletions = 0;
    std::optional<links::LocalTopic> topic;
    std::vector<ChangesId> planned;
  };

  Images();
  ~Images();

  [[nodiscard]] const Entry& operator[](ImageId id) const { return entries_[id]; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

  // The cluster has one broker, and neither topics nor links.
  [[nodiscard]] ImageId first(Cluster cluster);
  // Equal changes that were planned on one image get one number.
  [[nodiscard]] ChangesId number(ImageId planned_on, std::vector<links::Change> changes);

  // Each returns `id` if the controller refuses.
  [[nodiscard]] ImageId store(ImageId id, ChangesId changes);
  [[nodiscard]] ImageId store(ImageId id, std::vector<links::Change> changes);
  [[nodiscard]] ImageId create_topic(ImageId id);
  [[nodiscard]] ImageId delete_topic(ImageId id);

 private:
  template <class Request>
  ImageId decide(ImageId id, const Request& request);
  ImageId add(Entry entry);

  std::unique_ptr<controller::Controller> controller_;
  std::deque<Entry> entries_;
  std::unordered_map<std::string, ImageId> ids_;
  std::deque<wire::ChangeLinksRequest> changes_{1};
  Memo<std::array<std::uint32_t, 2>, ImageId> stored_;
};

}  // namespace moldau::sim::search
