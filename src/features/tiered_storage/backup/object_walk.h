// Iterates over the objects of a partition, which may be millions, while holding only one page of
// its manifest and one page of a listing at a time. Loop 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backup/job.h"
#include "tiering/archive.h"

namespace moldau::backup {

// Returns the number of parts of a manifest: one for each page, and a last one for its newest
// segments.
[[nodiscard]] inline std::size_t parts_of(const tier::Manifest& manifest) {
  return manifest.pages.size() + 1;
}
// Returns the part's segments that have not expired, oldest first.
rt::Task<objects::Result<std::vector<tier::Segment>>> segments_of_part(
    const tiering::Archive* archive, const tier::Manifest* manifest, std::size_t part);
rt::Task<objects::Result<std::vector<tier::Segment>>> segments_of_page(
    const tiering::Archive* archive, tier::PageRef ref);

// Returns the offset at which the manifest starts once its segments from before `oldest` have
// expired. If a page cannot be read, the result is that page's start.
rt::Task<base::Offset> start_after_expiry(const tiering::Archive* archive,
                                          const tier::Manifest* manifest, base::Timestamp oldest);

// Reloads the manifest, and returns whether it uses the object. Only then does an absent object
// count as lost, since a leader may have replaced it.
rt::Task<objects::Result<bool>> is_in_use(const tiering::Archive* archive, tier::ObjectId id);

// Looks up the sizes of objects in listings, which takes a thousandth of the requests of asking for
// each object.
class ListedSizes {
 public:
  explicit ListedSizes(Job* job) : job_(job) {}

  // Returns the object's size, or nullopt if the listing lacks it. The keys of one folder must be
  // passed in ascending order, as a manifest's segments have them, with each index before its
  // batches.
  rt::Task<objects::Result<std::optional<std::uint64_t>>> of(std::string key);

 private:
  struct Listing {
    objects::Page page;
    std::size_t at = 0;
    bool begun = false;
  };

  Job* job_;
  // One listing for each folder. Each take-over of a partition adds a folder.
  std::map<std::string, Listing> folders_;
};

// Looks objects up in a manifest. It reads each page only once if the objects' base offsets rise.
class NamedObjects {
 public:
  enum class Use : std::uint8_t { kInUse, kExpired, kUnnamed };

  // The archive and the manifest must outlive this object.
  NamedObjects(const tiering::Archive* archive, const tier::Manifest* manifest);

  // Returns how the manifest uses the object. The segments of a page that is garbage are kUnnamed.
  rt::Task<objects::Result<Use>> use_of(tier::ObjectId id);

 private:
  const tiering::Archive* archive_;
  const tier::Manifest* manifest_;
  // The use of each object that the manifest names directly, by its nonce.
  std::map<std::uint64_t, Use> in_manifest_;
  const tier::PageRef* page_ = nullptr;
  std::map<std::uint64_t, Use> in_page_;
};

}  // namespace moldau::backup
