// Going through the objects of a partition, which may be millions, with one page of its manifest
// and one page of a listing at a time. Loop 0.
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

// The parts of a manifest are its pages, and then its newest segments.
[[nodiscard]] inline std::size_t parts_of(const tier::Manifest& manifest) {
  return manifest.pages.size() + 1;
}
// Those that have not expired, oldest first.
rt::Task<objects::Result<std::vector<tier::Segment>>> segments_of_part(
    const tiering::Archive* archive, const tier::Manifest* manifest, std::size_t part);
rt::Task<objects::Result<std::vector<tier::Segment>>> segments_of_page(
    const tiering::Archive* archive, tier::PageRef ref);

// By the manifest as it is now. An absent object is lost only then: a leader may have replaced it.
rt::Task<objects::Result<bool>> is_in_use(const tiering::Archive* archive, tier::ObjectId id);

// The sizes of objects by listings, which cost a thousandth of asking for each.
class ListedSizes {
 public:
  explicit ListedSizes(Job* job) : job_(job) {}

  // Nothing when the listing lacks it. The keys of one folder must come in their order, as those
  // of a manifest's segments do, with the index before the batches.
  rt::Task<objects::Result<std::optional<std::uint64_t>>> of(std::string key);

 private:
  struct Listing {
    objects::Page page;
    std::size_t at = 0;
    bool begun = false;
  };

  Job* job_;
  std::map<std::string, Listing> folders_;  // one more for each take-over
};

// Looks objects up in a manifest. It reads each page once if their base offsets rise.
class NamedObjects {
 public:
  enum class Use : std::uint8_t { kInUse, kExpired, kUnnamed };

  // Both outlive it.
  NamedObjects(const tiering::Archive* archive, const tier::Manifest* manifest);

  // The segments of a page that is garbage are kUnnamed.
  rt::Task<objects::Result<Use>> use_of(tier::ObjectId id);

 private:
  const tiering::Archive* archive_;
  const tier::Manifest* manifest_;
  std::map<std::uint64_t, Use> in_manifest_;  // by nonce
  const tier::PageRef* page_ = nullptr;
  std::map<std::uint64_t, Use> in_page_;
};

}  // namespace moldau::backup
