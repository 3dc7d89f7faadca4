// Archive reads and writes the objects under one partition's key prefix. It keeps no state, and
// verifies all that it reads: a damaged object gives an error of the kind kRefused. It must outlive
// its calls. One loop.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "objects/store.h"
#include "rt/loop.h"
#include "tier/manifest.h"
#include "tier/segment_builder.h"

namespace moldau::tiering {

using objects::Result;

// Returns an error of the kind kRefused, which an operator has to look into.
[[nodiscard]] std::unexpected<objects::Error> refusal(std::string message);

[[nodiscard]] bool is_loss(const objects::Error& error);

// Fails unless the store has the marker, the object with the store's id, at `key`. An unmounted
// directory looks like an empty store, so another object counts as absent only if the marker is
// found afterwards.
[[nodiscard]] rt::Task<Result<void>> find_marker(objects::Store* store, std::string key,
                                                 objects::Limit limit);

// Returns all pages of a listing, joined into one.
[[nodiscard]] rt::Task<Result<objects::Page>> list_all(objects::Store* store, std::string prefix,
                                                       bool shallow, objects::Limit limit);

struct Stored {
  tier::Manifest manifest;
  // The version of the manifest's object, or nullopt if the store has no manifest.
  std::optional<objects::Version> version;
};

struct CutTerms {
  base::Offset end{0};
  base::LeaderEpoch writer{0};
  // If true, a batch that reaches beyond `end` keeps its records below `end`, as when a topic is
  // forked (copied up to a point in its past). If false, the whole batch is dropped.
  bool inside_batch = false;
  // When the truncated objects may be deleted. Nullopt means that they belong to another manifest,
  // and are left alone.
  std::optional<base::Timestamp> garbage_due;
};

class Archive {
 public:
  // If `marker` is the key of the store's marker, load() confirms the absence of a manifest with
  // find_marker().
  Archive(rt::Loop& loop, objects::Store& store, std::string prefix, objects::Limit limit,
          std::string marker = {});

  [[nodiscard]] const std::string& prefix() const { return prefix_; }

  [[nodiscard]] rt::Task<Result<Stored>> load() const;
  // Writes next.manifest if the stored manifest still has next.version, or creates it if that is
  // nullopt. After a write whose outcome is unknown, it reads the manifest to learn the outcome.
  // After any error, call load() again. Unless `keeps_inline` is set, segment indexes that are
  // embedded in the manifest are first written as separate objects.
  [[nodiscard]] rt::Task<Result<Stored>> commit(Stored next, bool keeps_inline = false) const;

  // Reads a page, an object that lists older segments (tier/manifest.h), including its expired
  // segments. If the page's id has a key prefix of its own (`home`), its segments' ids get one too.
  [[nodiscard]] rt::Task<Result<tier::Page>> read_page(tier::PageRef page) const;
  // Returns all segments that have not expired, oldest first.
  [[nodiscard]] rt::Task<Result<std::vector<tier::Segment>>> all_segments(
      tier::Manifest manifest) const;
  // Returns the first segment that ends above the offset, or nullopt if there is none.
  [[nodiscard]] rt::Task<Result<std::optional<tier::Segment>>> segment_at(
      const tier::Manifest* manifest, base::Offset offset) const;
  [[nodiscard]] rt::Task<Result<tier::Index>> read_index(tier::Segment segment) const;
  // Returns the producer state at the end of the manifest's last segment. The state is empty if
  // there is no segment.
  [[nodiscard]] rt::Task<Result<logstate::ProducerState>> last_producers(
      const tier::Manifest* manifest) const;
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read_chunk(tier::Segment segment,
                                                               std::size_t chunk) const;
  // Returns whether the chunks with offsets in [from, upto) exist and match their checksums. Each
  // request downloads as many chunks as fit into `bytes_max`.
  [[nodiscard]] rt::Task<Result<bool>> holds(tier::Segment segment, base::Offset from,
                                             base::Offset upto, std::size_t bytes_max) const;

  [[nodiscard]] tier::ObjectId new_id(base::Offset base, base::LeaderEpoch writer) const;
  // write_segment() and write_page() upload new objects, which take effect only once a committed
  // manifest names them.
  [[nodiscard]] rt::Task<Result<void>> write_segment(tier::BuiltSegment built) const;
  [[nodiscard]] rt::Task<Result<tier::PageRef>> write_page(tier::Page page,
                                                           base::LeaderEpoch writer,
                                                           std::uint32_t dropped = 0) const;
  // Keeps the manifest small: if it lists many segments, this moves the entries of the older ones
  // into separate objects, called pages.
  [[nodiscard]] rt::Task<Result<void>> seal_pages(tier::Manifest* manifest,
                                                  base::LeaderEpoch writer) const;
  // Returns the manifest truncated to terms.end, without committing it. The segment that holds that
  // offset is written again under this Archive's prefix, and so is each segment whose index lists
  // an abort marker that the truncation removes.
  [[nodiscard]] rt::Task<Result<tier::Manifest>> cut(tier::Manifest manifest, CutTerms terms) const;
  // Puts `fresh` into the manifest in place of the segment with the same base offset. The old
  // segment becomes garbage, which may be deleted at the time `garbage_due`.
  [[nodiscard]] rt::Task<Result<void>> replace(tier::Manifest* manifest, tier::Segment fresh,
                                               base::Timestamp garbage_due) const;
  // Merges the manifest's last `count` segments into one. `newest` is the manifest's last segment,
  // and becomes the merged one. It is not uploaded yet, so a merge costs no extra write. `batches`
  // holds the batches of the other segments to merge. An error leaves `manifest` and `newest`
  // unchanged.
  [[nodiscard]] rt::Task<Result<void>> merge(tier::Manifest* manifest, std::size_t count,
                                             base::ByteChain batches, tier::BuiltSegment* newest,
                                             base::Timestamp garbage_due) const;

  // Records in the store that this partition has taken over the objects under the key prefix
  // `from`. A partition owns all objects under such a prefix, and under the prefixes that the
  // former owner had taken over in turn, even if its manifest names none of them.
  [[nodiscard]] rt::Task<Result<void>> note_inheritance(std::string from) const;
  [[nodiscard]] rt::Task<Result<std::set<std::string>>> inherited_prefixes(
      const tier::Manifest* manifest) const;

  [[nodiscard]] rt::Task<Result<void>> remove(std::vector<tier::Garbage> garbage) const;
  // Returns the keys of the segments and pages that the manifest does not name, in ascending order.
  // It searches this prefix and `prefixes`.
  [[nodiscard]] rt::Task<Result<std::vector<std::string>>> list_orphans(
      tier::Manifest manifest, std::set<std::string> prefixes = {}) const;
  // Reads the batches of a segment that no manifest names. Their checksum is not known, so two
  // downloads must agree.
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read_unnamed(tier::ObjectId id) const;
  // Deletes objects that no manifest names. The keys must have been listed right after a commit of
  // the manifest, with no write under way, and none may have been written by a later leader.
  [[nodiscard]] rt::Task<Result<void>> remove_orphans(std::vector<std::string> keys) const;
  // Commits a manifest that says that the topic is deleted, and that lists all objects as garbage
  // (to be deleted).
  [[nodiscard]] rt::Task<Result<Stored>> close(Stored stored) const;
  // Deletes all objects of a deleted topic's partition, except for a manifest that records the
  // deletion. It skips a partition that another cluster has taken over. Several brokers may do this
  // at once.
  [[nodiscard]] rt::Task<Result<void>> erase() const;

 private:
  [[nodiscard]] rt::Task<Result<void>> write_indexes(std::vector<tier::Segment>* segments) const;
  // Reads a range of an object. It returns fewer bytes where the object ends.
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read_range(std::string key,
                                                               std::uint64_t position,
                                                               std::size_t bytes) const;
  [[nodiscard]] rt::Task<Result<void>> unseal_last_page(tier::Manifest* manifest,
                                                        CutTerms terms) const;
  [[nodiscard]] rt::Task<Result<void>> cut_last_segment(tier::Manifest* manifest,
                                                        CutTerms terms) const;
  [[nodiscard]] rt::Task<Result<void>> forget_later_aborts(tier::Manifest* manifest,
                                                           CutTerms terms) const;
  // Returns the segments that are to be deleted together with the page that `garbage` names. If the
  // page is lost, it returns none, and the page's segments stay in the store as orphans.
  [[nodiscard]] rt::Task<Result<tier::Page>> segments_in(tier::Garbage garbage) const;
  [[nodiscard]] rt::Task<Result<void>> remove_all(std::vector<std::string> keys) const;
  [[nodiscard]] rt::Task<Result<tier::Page>> read_page_at(tier::ObjectId id) const;

  rt::Loop* loop_;
  objects::Store* store_;
  std::string prefix_;
  objects::Limit limit_;
  std::string marker_;
};

}  // namespace moldau::tiering
