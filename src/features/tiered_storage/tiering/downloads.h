// Downloads is a loop's cache of chunks, pages and indexes. Asking for one never waits: it begins a
// download that outlives whoever asked, and tells him when it has ended. One loop.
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

// A partition that downloads.
class Downloader {
 public:
  virtual ~Downloader() = default;
  [[nodiscard]] virtual const base::TopicIdPartition& id() const = 0;
  [[nodiscard]] virtual Archive archive(rt::StopToken token) const = 0;
  virtual void download_ended() = 0;
};

struct Download {
  bool ended = false;
  bool ahead = false;  // nobody had asked for it when it began
  base::Instant ended_at;
  base::Instant kept_until;  // nothing takes its place before
  // When it has ended, one of these.
  std::optional<objects::Error> error;
  base::SharedBytes chunk;
  std::shared_ptr<const tier::Page> page;
  std::shared_ptr<const tier::Index> index;
};

class Downloads {
 public:
  struct Counters {
    std::uint64_t bytes = 0;
    std::uint64_t hits = 0;    // reads that found their first chunk
    std::uint64_t misses = 0;  // chunks that a read had to wait for
    std::map<objects::Error::Kind, std::uint64_t> failures;
  };
  using Asker = std::shared_ptr<Downloader>;

  Downloads(rt::Loop& loop, std::size_t bytes_max, Pace& pace);

  // Null when the cache has no room now. The result holds until the next call. What is only wanted
  // `ahead` leaves room for others, and its end is told to nobody.
  [[nodiscard]] Download* chunk(const Asker& asker, const tier::Segment& segment, std::size_t chunk,
                                bool ahead);
  [[nodiscard]] Download* page(const Asker& asker, const tier::PageRef& page, bool ahead);
  [[nodiscard]] Download* index(const Asker& asker, const tier::Segment& segment, bool ahead);

  // How far one reader may download ahead.
  [[nodiscard]] std::size_t window_bytes() const;
  [[nodiscard]] std::size_t bytes() const { return chunks_.bytes + lists_.bytes; }
  [[nodiscard]] Counters& counters() { return counters_; }
  // For other tasks that outlive their partition.
  [[nodiscard]] rt::Scope& scope() { return scope_; }

 private:
  struct Key {
    base::TopicIdPartition partition;
    std::uint64_t nonce = 0;
    std::int64_t part = 0;  // a chunk's number, or one of the constants in downloads.cc

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Entry : Download {
    Key key;
    std::size_t bytes = 0;
    std::vector<std::weak_ptr<Downloader>> askers;
  };
  // Pages and indexes have a pool of their own, so that chunks do not push out what leads to them.
  struct Pool {
    std::size_t bytes_max = 0;
    std::size_t bytes = 0;
    std::list<Entry> entries;  // the least recently used first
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
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::tiering
