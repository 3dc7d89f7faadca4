#include "backup/object_walk.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "tier/names.h"

namespace moldau::backup {

rt::Task<objects::Result<std::vector<tier::Segment>>> segments_of_part(
    const tiering::Archive* archive, const tier::Manifest* manifest, std::size_t part) {
  if (part == manifest->pages.size()) co_return manifest->segments;
  co_return co_await segments_of_page(archive, manifest->pages.at(part));
}

rt::Task<objects::Result<std::vector<tier::Segment>>> segments_of_page(
    const tiering::Archive* archive, tier::PageRef ref) {
  tier::Page page = CO_TRY(co_await archive->read_page(ref));
  page.segments.erase(page.segments.begin(), page.segments.begin() + ref.dropped);
  co_return std::move(page.segments);
}

rt::Task<base::Offset> start_after_expiry(const tiering::Archive* archive,
                                          const tier::Manifest* manifest, base::Timestamp oldest) {
  base::Offset start = manifest->start;
  for (std::size_t part = 0; part < parts_of(*manifest); ++part) {
    if (part < manifest->pages.size()) {
      const tier::PageRef& page = manifest->pages[part];
      if (page.oldest.time >= oldest) break;
      if (page.max_timestamp < oldest) {
        start = std::max(start, page.end);
        continue;
      }
    }
    const auto segments = co_await segments_of_part(archive, manifest, part);
    if (!segments) break;
    for (const tier::Segment& segment : *segments) {
      if (tier::extent_of(segment).time >= oldest) co_return start;
      start = std::max(start, segment.end());
    }
  }
  co_return start;
}

rt::Task<objects::Result<bool>> is_in_use(const tiering::Archive* archive, tier::ObjectId id) {
  const tiering::Stored stored = CO_TRY(co_await archive->load());
  if (!stored.version) {
    co_return tiering::refusal(tier::manifest_key(archive->prefix()) + " is not in the store");
  }
  NamedObjects named(archive, &stored.manifest);
  co_return CO_TRY(co_await named.use_of(std::move(id))) == NamedObjects::Use::kInUse;
}

rt::Task<objects::Result<std::optional<std::uint64_t>>> ListedSizes::of(std::string key) {
  const std::string folder = key.substr(0, key.rfind('/') + 1);
  Listing& listing = folders_[folder];
  for (;;) {
    const std::vector<objects::Entry>& entries = listing.page.entries;
    while (listing.at < entries.size() && entries[listing.at].key < key) ++listing.at;
    if (listing.at < entries.size()) {
      if (entries[listing.at].key != key) co_return std::nullopt;
      if (!entries[listing.at].is_archived) co_return entries[listing.at].size;
      // Only a read shows whether the object has been retrieved, and its error names the cause.
      co_return CO_TRY(co_await job_->store()->size(key, job_->limit()));
    }
    if (listing.begun && listing.page.next.empty()) co_return std::nullopt;
    objects::Page page = CO_TRY(co_await job_->store()->list(
        {.prefix = folder, .shallow = true, .from = listing.page.next}, job_->limit()));
    listing = {.page = std::move(page), .begun = true};
  }
}

NamedObjects::NamedObjects(const tiering::Archive* archive, const tier::Manifest* manifest)
    : archive_(archive), manifest_(manifest) {
  for (const tier::Garbage& one : manifest->garbage) in_manifest_[one.id.nonce] = Use::kExpired;
  for (const tier::PageRef& one : manifest->pages) in_manifest_[one.id.nonce] = Use::kInUse;
  for (const tier::Segment& one : manifest->segments) in_manifest_[one.id.nonce] = Use::kInUse;
}

rt::Task<objects::Result<NamedObjects::Use>> NamedObjects::use_of(tier::ObjectId id) {
  if (const auto at = in_manifest_.find(id.nonce); at != in_manifest_.end()) co_return at->second;
  const auto page = std::ranges::upper_bound(manifest_->pages, id.base, {}, &tier::PageRef::end);
  if (page == manifest_->pages.end() || id.base < page->id.base) co_return Use::kUnnamed;
  if (page_ != &*page) {
    const tier::Page read = CO_TRY(co_await archive_->read_page(*page));
    page_ = &*page;
    in_page_.clear();
    for (std::size_t i = 0; i < read.segments.size(); ++i) {
      in_page_[read.segments[i].id.nonce] = i < page->dropped ? Use::kExpired : Use::kInUse;
    }
  }
  const auto at = in_page_.find(id.nonce);
  co_return at == in_page_.end() ? Use::kUnnamed : at->second;
}

}  // namespace moldau::backup
