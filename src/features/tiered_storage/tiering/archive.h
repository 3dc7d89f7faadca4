// Archive reads and writes the objects under one partition's prefix. It keeps no state, and checks
// all that it reads: damage is an error of the kind kRefused. It must outlive its calls. One loop.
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

// An error that an operator has to look into.
[[nodiscard]] std::unexpected<objects::Error> refusal(std::string message);

[[nodiscard]] bool is_loss(const objects::Error& error);

// A mount that is gone looks like an empty store. So an absence counts only if the cluster's marker
// is found after it.
[[nodiscard]] rt::Task<Result<void>> find_marker(objects::Store* store, std::string key,
                                                 objects::Limit limit);

// All pages of a listing as one.
[[nodiscard]] rt::Task<Result<objects::Page>> list_all(objects::Store* store, std::string prefix,
                                                       bool shallow, objects::Limit limit);

struct Stored {
  tier::Manifest manifest;
  std::optional<objects::Version> version;  // nothing: the store has no manifest
};

struct CutTerms {
  base::Offset end{0};
  base::LeaderEpoch writer{0};
  // A batch that reaches beyond `end` keeps its records below it, as in a fork. Else it goes.
  bool inside_batch = false;
  // When what is cut off may be deleted. Nothing: it is not this manifest's, and is left alone.
  std::optional<base::Timestamp> garbage_due;
};

class Archive {
 public:
  // With the key of a marker, load() uses find_marker().
  Archive(rt::Loop& loop, objects::Store& store, std::string prefix, objects::Limit limit,
          std::string marker = {});

  [[nodiscard]] const std::string& prefix() const { return prefix_; }

  [[nodiscard]] rt::Task<Result<Stored>> load() const;
  // Replaces the version that `next` has, or creates the manifest. After a write whose outcome is
  // unknown it reads the manifest to learn it. After any error, load() again.
  // Without `keeps_inline`, inline indexes become objects first, which every release can read.
  [[nodiscard]] rt::Task<Result<Stored>> commit(Stored next, bool keeps_inline = false) const;

  // With the dropped segments. Where the page has a home, its segments have one too.
  [[nodiscard]] rt::Task<Result<tier::Page>> read_page(tier::PageRef page) const;
  // All that have not expired, oldest first.
  [[nodiscard]] rt::Task<Result<std::vector<tier::Segment>>> all_segments(
      tier::Manifest manifest) const;
  // The first one that ends above the offset.
  [[nodiscard]] rt::Task<Result<std::optional<tier::Segment>>> segment_at(
      const tier::Manifest* manifest, base::Offset offset) const;
  [[nodiscard]] rt::Task<Result<tier::Index>> read_index(tier::Segment segment) const;
  // At the end of the manifest's last segment; none without one.
  [[nodiscard]] rt::Task<Result<logstate::ProducerState>> last_producers(
      const tier::Manifest* manifest) const;
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read_chunk(tier::Segment segment,
                                                               std::size_t chunk) const;
  // Whether the chunks with offsets in [from, upto) are there and have their checksums. A request
  // takes as many as fit into `bytes_max`.
  [[nodiscard]] rt::Task<Result<bool>> holds(tier::Segment segment, base::Offset from,
                                             base::Offset upto, std::size_t bytes_max) const;

  [[nodiscard]] tier::ObjectId new_id(base::Offset base, base::LeaderEpoch writer) const;
  // These write new objects, which count only once a commit names them.
  [[nodiscard]] rt::Task<Result<void>> write_segment(tier::BuiltSegment built) const;
  [[nodiscard]] rt::Task<Result<tier::PageRef>> write_page(tier::Page page,
                                                           base::LeaderEpoch writer,
                                                           std::uint32_t dropped = 0) const;
  // Moves older segments of the manifest into pages, when it has many.
  [[nodiscard]] rt::Task<Result<void>> seal_pages(tier::Manifest* manifest,
                                                  base::LeaderEpoch writer) const;
  // The manifest without the offsets from terms.end on. A segment that holds that offset is written
  // anew, under this prefix, and so is each whose index lists an abort marker that is cut off.
  [[nodiscard]] rt::Task<Result<tier::Manifest>> cut(tier::Manifest manifest, CutTerms terms) const;
  // Puts the segment in the place of the one with its base offset, which becomes garbage.
  [[nodiscard]] rt::Task<Result<void>> replace(tier::Manifest* manifest, tier::Segment fresh,
                                               base::Timestamp garbage_due) const;
  // Makes the last `count` segments one. `newest` is the last of them before and after the call,
  // and is not written yet, so a merge costs no write. An error leaves both as they were.
  // `batches` are those of the others.
  [[nodiscard]] rt::Task<Result<void>> merge(tier::Manifest* manifest, std::size_t count,
                                             base::ByteChain batches, tier::BuiltSegment* newest,
                                             base::Timestamp garbage_due) const;

  // A partition owns all objects under the prefixes that it or a predecessor has taken over, also
  // when its manifest names none there.
  [[nodiscard]] rt::Task<Result<void>> note_inheritance(std::string from) const;
  [[nodiscard]] rt::Task<Result<std::set<std::string>>> inherited_prefixes(
      const tier::Manifest* manifest) const;

  [[nodiscard]] rt::Task<Result<void>> remove(std::vector<tier::Garbage> garbage) const;
  // The keys of the segments and pages that the manifest does not name, ascending, under this
  // prefix and the further ones.
  [[nodiscard]] rt::Task<Result<std::vector<std::string>>> list_orphans(
      tier::Manifest manifest, std::set<std::string> prefixes = {}) const;
  // The batches of such a segment. Their checksum is not known, so two downloads must agree.
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read_unnamed(tier::ObjectId id) const;
  // Only for those listed right after a commit, with no write under way, and none of a later
  // leader.
  [[nodiscard]] rt::Task<Result<void>> remove_orphans(std::vector<std::string> keys) const;
  // For a deleted topic: commits a manifest that says so, in which all objects are garbage.
  [[nodiscard]] rt::Task<Result<Stored>> close(Stored stored) const;
  // For a deleted topic: deletes all, and leaves a manifest that says so. It leaves alone what was
  // taken over. Several brokers may do this at once.
  [[nodiscard]] rt::Task<Result<void>> erase() const;

 private:
  [[nodiscard]] rt::Task<Result<void>> write_indexes(std::vector<tier::Segment>* segments) const;
  // Fewer bytes where the object ends.
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read_range(std::string key,
                                                               std::uint64_t position,
                                                               std::size_t bytes) const;
  [[nodiscard]] rt::Task<Result<void>> unseal_last_page(tier::Manifest* manifest,
                                                        CutTerms terms) const;
  [[nodiscard]] rt::Task<Result<void>> cut_last_segment(tier::Manifest* manifest,
                                                        CutTerms terms) const;
  [[nodiscard]] rt::Task<Result<void>> forget_later_aborts(tier::Manifest* manifest,
                                                           CutTerms terms) const;
  // The segments of a page that is garbage with them. Those of a lost page are orphans.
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
