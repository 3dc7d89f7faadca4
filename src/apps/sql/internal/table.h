// A topic as a table of one query. It picks how each pass gets its rows: by a scan, by the brokers'
// key index, or from a local copy. All three give the same rows.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "serde/framing.h"
#include "sql/internal/local_copy.h"
#include "sql/internal/rows.h"
#include "sql/source.h"

namespace moldau::sql::internal {

// Of the responses of the key index that a table remembers.
inline constexpr std::size_t kKeyCacheBytesMax = std::size_t{16} << 20;
// Of one table; each is an index of its copy.
inline constexpr std::size_t kProbesMax = 16;
// Of the schemas of one table's keys. Java longs can seem to name any number of them.
inline constexpr std::size_t kKeySchemasMax = 8;

class Probes;

// What the tables of a query share.
struct Context {
  Source* source = nullptr;
  Observer* observer = nullptr;
  Probes* probes = nullptr;
  bool continuous = false;
  Progress progress;
  const Row* stream_row = nullptr;
  // In a rehearsal keys are not looked up but noted, to be asked for together.
  bool rehearsing = false;
  std::size_t keys_asked = 0;

  // Counts what was fetched; fails when the user has cancelled.
  [[nodiscard]] Result<void> took(const Chunk& chunk);
};

class Table {
 public:
  enum class Kind : std::uint8_t {
    kRecords,  // all, up to `ends`
    kLatest,   // the newest record of each key that is not deleted
    kStream,   // only the Context's stream_row
  };

  Table(Context& context, base::TopicName topic, Kind kind, Extent extent);

  [[nodiscard]] const base::TopicName& topic() const { return topic_; }
  [[nodiscard]] Kind kind() const { return kind_; }
  [[nodiscard]] const Offsets& ends() const { return ends_; }
  [[nodiscard]] Extent extent() const { return {starts_, ends_, truncations_}; }
  // At least the number of its rows.
  [[nodiscard]] std::int64_t size() const;
  // Whether the brokers have an index of its keys. Asks them once.
  [[nodiscard]] Result<bool> indexed();

  // Before the first pass. Yields its number, unless the table has too many.
  [[nodiscard]] std::optional<std::size_t> add_probe(const Probe& probe);
  void forget_probes() { probes_.clear(); }

  [[nodiscard]] Result<std::unique_ptr<Rows>> open(const Filter& filter);
  // The last pass again; null if there was none.
  [[nodiscard]] Result<std::unique_ptr<Rows>> reopen();

  // Between passes: forgets what has left the topic, and moves the ends to where they are now.
  [[nodiscard]] Result<void> refresh();
  // After the last pass: an error if some of its rows may have been cut off, or replaced.
  [[nodiscard]] Result<void> check_not_truncated();
  [[nodiscard]] Result<void> ask_noted_keys();

 private:
  class Scan;
  using Found = std::shared_ptr<const Versions>;

  [[nodiscard]] Result<std::unique_ptr<Rows>> scan(const Filter& filter);
  [[nodiscard]] Result<Found> scan_latest(const std::string& key);
  [[nodiscard]] Result<void> update_copy();
  [[nodiscard]] Result<void> copy_to_ends();
  [[nodiscard]] Result<void> forget_lost(const Extent& now);
  void clear_cache();
  // Null when the index cannot tell.
  [[nodiscard]] Result<Found> by_index(const std::string& key);
  [[nodiscard]] Result<Found> history_of(const std::string& key);
  [[nodiscard]] Result<std::vector<Found>> latest_of(const std::vector<std::string>& keys);
  void remember(const std::string& key, Found found);
  void warn_of_rescans();
  void note_key_schema(const Row& row);
  [[nodiscard]] Result<void> check_key_schemas();

  Context* context_;
  base::TopicName topic_;
  Kind kind_;
  Offsets starts_;
  Offsets ends_;
  std::uint64_t truncations_;
  std::optional<Filter> last_filter_;
  std::int64_t spent_ = 0;      // on scans and lookups, counted in records
  std::int64_t rescanned_ = 0;  // rows of whole passes over the copy

  std::optional<bool> indexed_;
  std::map<std::string, Found, std::less<>> cache_;
  std::size_t cache_bytes_ = 0;
  Offsets cached_at_;  // high watermarks from before all that the cache has
  std::set<std::string> noted_;

  std::vector<Probe> probes_;
  std::unique_ptr<LocalCopy> copy_;
  Offsets copied_to_;
  bool copy_complete_ = false;
  struct KeySchema {
    std::string unsure_key;  // its first key, if that may be a Java long instead
    bool live = false;       // one of its keys may not be deleted
  };
  std::map<serde::SchemaName, KeySchema> key_schemas_;  // that keys have named
  bool key_schemas_changed_ = false;
};

}  // namespace moldau::sql::internal
