// Downloads is a loop's cache of what it has read from the object store: chunks (runs of batches),
// pages (lists of older segments) and segment indexes; see tier/manifest.h. A lookup never waits:
// on a miss it starts a download that outlives the caller, and notifies the caller when the
// download has ended. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "rt/scope.h"
#include "tiering/archive.h"
#include "tiering/pace.h"

namespace moldau::tiering {

// The interface of a partition that requests downloads.
class Downloader {
 public:
  virtual ~Downloader() = default;
  [[nodiscard]] virtual const base::TopicIdPartition& id() const = 0;
  [[nodiscard]] virtual Archive archive(rt::StopToken token) const = 0;
  virtual void download_ended() = 0;
};

struct Download {
  bool ended = false;
  // True if the download began as read-ahead, before any reader needed it.
  bool ahead = false;
  base::Instant ended_at;
  // The entry is not evicted before this time.
  base::Instant kept_until;
  // Once the download has ended, one of the following four members is set.
  std::optional<objects::Error> error;
  base::SharedBytes chunk;
  std::shared_ptr<const tier::Page> page;
  std::shared_ptr<const tier::Index> index;
};

class Downloads {
 public:
  struct Counters {
    std::uint64_t bytes = 0;
    // The number of reads that found their first chunk in the cache.
    std::uint64_t hits = 0;
    // The number of chunks that a read had to wait for.
    std::uint64_t misses = 0;
    std::map<objects::Error::Kind, std::uint64_t> failures;
  };
  using Asker = std::shared_ptr<Downloader>;

  Downloads(rt::Loop& loop, std::size_t bytes_max, Pace& pace);

  // Returns the cache's entry and starts its download if needed, or returns null if the cache has
  // no room now. The pointer is valid until the next call. With `ahead` the request is read-ahead:
  // it leaves room for other entries, and nobody is notified of its end.
  [[nodiscard]] Download* chunk(const Asker& asker, const tier::Segment& segment, std::size_t chunk,
                                bool ahead);
  [[nodiscard]] Download* page(const Asker& asker, const tier::PageRef& page, bool ahead);
  [[nodiscard]] Download* index(const Asker& asker, const tier::Segment& segment, bool ahead);

  // Returns how many bytes one reader may download ahead.
  [[nodiscard]] std::size_t window_bytes() const;
  [[nodiscard]] std::size_t bytes() const { return chunks_.bytes + lists_.bytes; }
  [[nodiscard]] Counters& counters() { return counters_; }
  // Returns the scope of the downloads, for other tasks that outlive their partition.
  [[nodiscard]] rt::Scope& scope() { return scope_; }

 private:
  struct Key {
    base::TopicIdPartition partition;
    std::uint64_t nonce = 0;
    // The number of a chunk in its segment. A page or an index has a constant from downloads.cc.
    std::int64_t part = 0;

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Entry : Download {
    Key key;
    std::size_t bytes = 0;
    std::vector<std::weak_ptr<Downloader>> askers;
  };
  // A part of the cache with its own size limit. Pages and indexes have a pool apart from the
  // chunks, so that chunks do not evict the entries that are needed to find them.
  struct Pool {
    std::size_t bytes_max = 0;
    std::size_t bytes = 0;
    // The least recently used entry comes first.
    std::list<Entry> entries;
    std::map<Key, std::list<Entry>::iterator> by_key;
  };
  struct Place {
    Entry* entry = nullptr;
    bool is_new = false;
  };

  [[nodiscard]] Place find_or_add(Pool& pool, const Key& key, std::size_t bytes,
                                  const Asker* asker);
  [[nodiscard]] bool make_room(Pool& pool, std::size_t bytes_max);
  rt::Task<> get_chunk(Entry* entry, Archive archive, tier::Segment segment, std::size_t chunk);
  rt::Task<> get_page(Entry* entry, Archive archive, tier::PageRef page);
  rt::Task<> get_index(Entry* entry, Archive archive, tier::Segment segment);
  void end(Entry& entry, const objects::Error* error);

  rt::Loop* loop_;
  Pace* pace_;
  Pool chunks_;
  Pool lists_;
  Counters counters_;
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

}  // namespace moldau::tiering
