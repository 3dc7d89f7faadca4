// Scans, lookups and the local copy of one table.
#include "sql/internal/table.h"

#include <algorithm>
#include <deque>

#include "base/result.h"
#include "schema_client/decoder.h"
#include "sql/internal/probes.h"

namespace moldau::sql::internal {
namespace {

// A request takes about as long as scanning so many records.
constexpr std::int64_t kRequestCost = 200;
// A key with more versions in one partition is found sooner by a scan: each costs a request.
constexpr std::size_t kHistoryStepsMax = 256;
constexpr std::size_t kCacheEntryBytes = 128;
constexpr std::int64_t kRescanWarningRows = 5'000'000;

class FoundRows final : public Rows {
 public:
  explicit FoundRows(std::shared_ptr<const Versions> found) : found_(std::move(found)) {}
  Result<const Row*> next() override {
    return at_ < found_->size() ? &(*found_)[at_++].row() : nullptr;
  }

 private:
  std::shared_ptr<const Versions> found_;
  std::size_t at_ = 0;
};

class OneRow final : public Rows {
 public:
  explicit OneRow(const Row* row) : row_(row) {}
  Result<const Row*> next() override { return std::exchange(row_, nullptr); }

 private:
  const Row* row_;
};

std::size_t index_of(base::PartitionIndex partition) {
  return static_cast<std::size_t>(partition.value());
}

std::optional<serde::SchemaName> key_schema_of(const Row& row) {
  if (!row.record.key) return std::nullopt;
  return schema_client::schema_named_by({*row.record.key, schema_header_of(row, kKey)});
}

// The version that counts, unless it deletes the key.
std::shared_ptr<const Versions> newest_of(const Versions& versions) {
  const auto newest = std::ranges::max_element(versions, {}, [](const KeptRow& version) {
    return std::pair(version.row().record.timestamp, version.row().partition);
  });
  const bool live = newest != versions.end() && newest->row().record.value.has_value();
  return std::make_shared<const Versions>(live ? Versions{*newest} : Versions());
}

}  // namespace

Result<void> Context::took(const Chunk& chunk) {
  progress.records += chunk.rows.size();
  for (const Row& row : chunk.rows) progress.bytes += row.record.size;
  if (!observer->carry_on(progress)) return cancelled();
  return {};
}

// One partition after the other, so that the order of rows is the same each time.
class Table::Scan final : public Rows {
 public:
  Scan(Table& table, std::deque<Range> ranges, std::optional<std::string> key)
      : table_(&table), ranges_(std::move(ranges)), key_(std::move(key)) {
    for (const Range& range : ranges_) count_left(range.end.value_or(range.from) - range.from);
  }
  ~Scan() override { count_left(-left_); }

  Result<const Row*> next() override {
    do {
      while (at_ < chunk_.rows.size()) {
        const Row& row = chunk_.rows[at_++];
        const std::optional<base::Bytes>& key = row.record.key;
        if (!key_ || (key && base::as_text(*key) == *key_)) return &row;
      }
    } while (TRY(fetch()));
    return nullptr;
  }

 private:
  void count_left(std::int64_t change) {
    left_ += change;
    table_->context_->progress.offsets_left += change;
  }

  Result<bool> fetch() {
    if (ranges_.empty()) return false;
    Context& context = *table_->context_;
    if (reader_ == nullptr) {
      reader_ = context.source->read(table_->topic_, {ranges_.front()});
      table_->spent_ += kRequestCost;
    }
    at_ = 0;
    chunk_ = {};
    chunk_ = TRY(reader_->next());
    table_->spent_ += std::ssize(chunk_.rows);
    const base::Offset position = chunk_.rest.front().from;
    count_left(std::exchange(ranges_.front().from, position) - position);
    TRY(context.took(chunk_));
    if (chunk_.last) {
      reader_.reset();
      ranges_.pop_front();
    }
    return true;
  }

  Table* table_;
  std::deque<Range> ranges_;
  std::optional<std::string> key_;
  std::unique_ptr<Reader> reader_;
  Chunk chunk_;
  std::size_t at_ = 0;
  std::int64_t left_ = 0;
};

Table::Table(Context& context, base::TopicName topic, Kind kind, Extent extent)
    : context_(&context),
      topic_(std::move(topic)),
      kind_(kind),
      starts_(std::move(extent.starts)),
      ends_(std::move(extent.ends)),
      truncations_(extent.truncations) {
  starts_.resize(ends_.size());
}

std::int64_t Table::size() const {
  std::int64_t offsets = 0;
  for (std::size_t i = 0; i < ends_.size(); ++i) {
    offsets += std::max<std::int64_t>(ends_[i] - starts_[i], 0);
  }
  return offsets;
}

Result<bool> Table::indexed() {
  if (indexed_) return *indexed_;
  const bool has_index = TRY(context_->source->look_up(topic_, {std::string()}, {})).has_value();
  indexed_ = has_index;
  return has_index;
}

std::optional<std::size_t> Table::add_probe(const Probe& probe) {
  const auto known = std::ranges::find(probes_, probe);
  if (known != probes_.end()) return known - probes_.begin();
  if (probes_.size() == kProbesMax || copy_ != nullptr) return std::nullopt;
  probes_.push_back(probe);
  return probes_.size() - 1;
}

Result<std::unique_ptr<Rows>> Table::open(const Filter& filter) {
  if (kind_ == Kind::kStream) return std::make_unique<OneRow>(context_->stream_row);
  if (filter.partition.empty() || filter.offset.empty() || filter.timestamp.empty()) {
    return std::make_unique<OneRow>(nullptr);
  }
  if (!context_->continuous) last_filter_ = filter;
  // Nobody knows how many passes are to come. The copy is made once those so far have cost more
  // than it will, so a query that reads a topic once or twice never writes it to disk.
  const bool copy_pays = !context_->continuous && spent_ > 3 * size() + 16 * kRequestCost;
  if (copy_ == nullptr && !copy_pays) {
    if (filter.key) {
      Found found = TRY(by_index(*filter.key));
      if (found == nullptr && kind_ == Kind::kLatest && !context_->continuous) {
        found = TRY(scan_latest(*filter.key));
      }
      if (found != nullptr) return std::make_unique<FoundRows>(std::move(found));
    }
    if (kind_ == Kind::kRecords) return scan(filter);
  }
  TRY(update_copy());
  if (!filter.key && !filter.probe && filter.partition.low != filter.partition.high) {
    warn_of_rescans();
  }
  return copy_->open(filter);
}

Result<std::unique_ptr<Rows>> Table::reopen() {
  if (!last_filter_) return nullptr;
  const Filter filter = *last_filter_;
  return open(filter);
}

void Table::warn_of_rescans() {
  const std::int64_t before = std::exchange(rescanned_, rescanned_ + size());
  const std::int64_t limit = std::max(kRescanWarningRows, 4 * size());
  if (before >= limit || rescanned_ < limit) return;
  context_->observer->notice(
      "the query reads all of " + topic_.value() +
      " again and again; a join by = on a column or a field would use an index");
}

void Table::note_key_schema(const Row& row) {
  const std::optional<serde::SchemaName> name = key_schema_of(row);
  if (!name || (key_schemas_.size() == kKeySchemasMax && !key_schemas_.contains(*name))) return;
  const auto [entry, added] = key_schemas_.try_emplace(*name);
  const schema_client::Encoded key{row.record.key.value_or(base::Bytes()),
                                   schema_header_of(row, kKey)};
  if (added && schema_client::may_be_number(key))
    entry->second.unsure_key = base::as_text(key.bytes);
  const bool revives = row.record.value && !std::exchange(entry->second.live, true);
  key_schemas_changed_ = key_schemas_changed_ || added || revives;
}

// Compaction and the brokers' index go by the bytes of a key too. The table is right if all keys of
// the older schemas are deleted.
Result<void> Table::check_key_schemas() {
  if (!key_schemas_changed_ || key_schemas_.size() < 2) return {};
  std::vector<serde::SchemaName> names;
  for (const auto& [name, schema] : key_schemas_) {
    std::string json;
    if (schema.unsure_key.empty() ||
        context_->source->decode(base::as_bytes(schema.unsure_key), std::nullopt, json)
            .value_or(false)) {
      names.push_back(name);
    }
  }
  if (names.size() > 1) {
    for (auto& [name, schema] : key_schemas_) schema.live = false;
    const std::unique_ptr<Rows> rows = TRY(copy_->open({}));
    while (const Row* row = TRY(rows->next())) note_key_schema(*row);
  }
  const auto is_live = [this](const serde::SchemaName& name) { return key_schemas_[name].live; };
  const auto first = std::ranges::find_if(names, is_live);
  // A tombstone of a later id may be meant for a key of the first. GUIDs have no order.
  const auto other = std::find_if(first, names.end(), [&](const serde::SchemaName& name) {
    return name != *first && (is_live(name) || std::holds_alternative<std::int32_t>(name));
  });
  key_schemas_changed_ = other != names.end();
  if (other == names.end()) return {};
  return fail(ErrorKind::kMistake,
              "the keys of topic " + topic_.value() + " name the schemas with the " +
                  serde::describe(*first) + " and the " + serde::describe(*other) +
                  ". Its newest records are found by the bytes of their keys, so one key may count "
                  "once for each schema; write a tombstone for each key of the older schema, or "
                  "read the topic itself and group by the fields of decode(key)");
}

Result<std::unique_ptr<Rows>> Table::scan(const Filter& filter) {
  // Only a lower limit of the time narrows a scan: timestamps need not rise with offsets.
  Offsets not_older;
  if (filter.timestamp.low > 0) {
    not_older = TRY(context_->source->offsets_at(topic_, base::Timestamp(filter.timestamp.low)));
    not_older.resize(ends_.size(), base::kNoOffset);
    spent_ += kRequestCost;
  }
  std::deque<Range> ranges;
  for (std::size_t i = 0; i < ends_.size(); ++i) {
    const base::PartitionIndex partition(static_cast<std::int32_t>(i));
    if (!filter.partition.contains(partition.value())) continue;
    base::Offset from = std::max(starts_[i], base::Offset(filter.offset.low));
    if (!not_older.empty()) {
      from = not_older[i] == base::kNoOffset ? ends_[i] : std::max(from, not_older[i]);
    }
    const base::Offset end = std::min(ends_[i] - 1, base::Offset(filter.offset.high)) + 1;
    if (from < end) ranges.push_back({.partition = partition, .from = from, .end = end});
  }
  return std::make_unique<Scan>(*this, std::move(ranges), filter.key);
}

Result<Table::Found> Table::scan_latest(const std::string& key) {
  const std::unique_ptr<Rows> rows = TRY(scan({.key = key}));
  Versions versions;
  while (const Row* row = TRY(rows->next())) {
    if (!versions.empty() && versions.back().row().partition == row->partition) versions.pop_back();
    versions.emplace_back(*row);
  }
  return newest_of(versions);
}

Result<void> Table::update_copy() {
  while (!copy_complete_) {
    const Result<void> copied = copy_to_ends();
    // A truncation meanwhile fails the reading, or mixes two histories. A query that runs once
    // looks for that at its end.
    if (context_->continuous && (copied || copied.error().kind != ErrorKind::kCancelled)) {
      const Extent now = TRY(context_->source->extent(topic_));
      const bool truncated = now.truncations != truncations_;
      TRY(forget_lost(now));
      if (truncated) continue;
    }
    TRY(copied);
    copy_complete_ = true;
  }
  return check_key_schemas();
}

// After a failure it goes on where it was.
Result<void> Table::copy_to_ends() {
  if (copy_ == nullptr) {
    copy_ = TRY(LocalCopy::create(kind_ == Kind::kLatest, probes_.size()));
    copied_to_ = starts_;
  }
  copied_to_.resize(ends_.size());
  std::deque<Range> ranges;
  for (std::size_t i = 0; i < ends_.size(); ++i) {
    if (copied_to_[i] >= ends_[i]) continue;
    ranges.push_back({.partition = base::PartitionIndex(static_cast<std::int32_t>(i)),
                      .from = copied_to_[i],
                      .end = ends_[i]});
  }
  Scan rows(*this, std::move(ranges), std::nullopt);
  std::vector<std::optional<ProbeHash>> hashes;
  while (const Row* row = TRY(rows.next())) {
    if (kind_ == Kind::kLatest) note_key_schema(*row);
    hashes.clear();
    for (const Probe& probe : probes_) {
      hashes.push_back(TRY(context_->probes->hash_of(topic_, *row, probe)));
    }
    TRY(copy_->add(*row, hashes));
    copied_to_[index_of(row->partition)] = row->record.offset + 1;
  }
  for (std::size_t i = 0; i < ends_.size(); ++i) copied_to_[i] = std::max(copied_to_[i], ends_[i]);
  return {};
}

Result<void> Table::forget_lost(const Extent& now) {
  if (std::exchange(truncations_, now.truncations) != now.truncations) {
    if (copy_ != nullptr) {
      context_->observer->notice("topic " + topic_.value() + " was truncated; it is copied afresh");
    }
    copy_.reset();
    key_schemas_.clear();
    copy_complete_ = false;
    clear_cache();
    starts_ = now.starts;
    ends_ = now.ends;
  }
  for (std::size_t i = 0; i < std::min(starts_.size(), now.starts.size()); ++i) {
    if (now.starts[i] <= starts_[i]) continue;
    if (copy_ != nullptr) TRY(copy_->drop_below(i, now.starts[i]));
    if (i < copied_to_.size()) copied_to_[i] = std::max(copied_to_[i], now.starts[i]);
    starts_[i] = now.starts[i];
    clear_cache();
  }
  return {};
}

Result<void> Table::check_not_truncated() {
  if (TRY(context_->source->extent(topic_)).truncations == truncations_) return {};
  return fail(ErrorKind::kTransient, "topic " + topic_.value() +
                                         " was truncated while it was read, so the rows may be "
                                         "wrong; run the query again");
}

Result<void> Table::refresh() {
  if (kind_ == Kind::kStream) return {};
  Extent now = TRY(context_->source->extent(topic_));
  TRY(forget_lost(now));
  if (now.ends != ends_ && now.ends.size() >= ends_.size()) {
    ends_ = std::move(now.ends);
    starts_.resize(ends_.size());
    clear_cache();
    copy_complete_ = false;
  }
  // The index sees behind an open transaction, where the ends stand still.
  if (!cache_.empty()) {
    const Offsets written = TRY(context_->source->high_watermarks(topic_));
    if (std::exchange(cached_at_, written) != written) {
      clear_cache();
    }
  }
  // Now, and not when it is needed: by then compaction may have removed a tombstone.
  return copy_ != nullptr ? update_copy() : Result<void>();
}

// --- The key index ------------------------------------------------------------------------------

Result<Table::Found> Table::by_index(const std::string& key) {
  if (const auto known = cache_.find(key); known != cache_.end()) return known->second;
  if (!TRY(indexed())) return nullptr;
  ++context_->keys_asked;
  if (context_->rehearsing) {
    noted_.insert(key);
    return newest_of({});
  }
  Found found;
  if (kind_ == Kind::kRecords) {
    found = TRY(history_of(key));
  } else if (std::vector<Found> all = TRY(latest_of({key})); !all.empty()) {
    found = std::move(all.front());
  }
  if (found != nullptr) remember(key, found);
  return found;
}

// Empty when the topic has lost its index.
Result<std::vector<Table::Found>> Table::latest_of(const std::vector<std::string>& keys) {
  if (!context_->observer->carry_on(context_->progress)) return cancelled();
  spent_ += kRequestCost;
  const auto said =
      TRY(context_->source->look_up(topic_, keys, context_->continuous ? Offsets() : ends_));
  std::vector<Found> all;
  indexed_ = said.has_value();
  if (!said) return all;
  for (const Versions& versions : *said) all.push_back(newest_of(versions));
  return all;
}

Result<Table::Found> Table::history_of(const std::string& key) {
  Versions history;
  std::size_t bytes = 0;
  Offsets below = ends_;
  for (std::size_t step = 0; step < kHistoryStepsMax && bytes < kKeyCacheBytesMax; ++step) {
    if (!context_->observer->carry_on(context_->progress)) return cancelled();
    spent_ += kRequestCost;
    const auto said = TRY(context_->source->look_up(topic_, {key}, below));
    indexed_ = said.has_value();
    if (!said) return nullptr;
    const std::size_t known = history.size();
    below.assign(below.size(), base::Offset(0));
    for (const KeptRow& version : said->front()) {
      if (index_of(version.row().partition) >= below.size()) continue;
      below[index_of(version.row().partition)] = version.row().record.offset;
      bytes += version.size();
      history.push_back(version);
    }
    if (history.size() > known) continue;
    std::ranges::sort(history, {}, [](const KeptRow& version) {
      return std::pair(version.row().partition, version.row().record.offset);
    });
    return std::make_shared<const Versions>(std::move(history));
  }
  return nullptr;
}

Result<void> Table::ask_noted_keys() {
  const std::vector<std::string> keys(noted_.begin(), noted_.end());
  noted_.clear();
  // In parts, and no more than the cache holds: the rest is asked for when it is needed.
  constexpr std::size_t kKeysAtOnce = 256;
  if (!keys.empty() && cache_bytes_ > kKeyCacheBytesMax / 2) {
    clear_cache();
  }
  for (std::size_t at = 0; at < keys.size() && cache_bytes_ < kKeyCacheBytesMax * 3 / 4;
       at += kKeysAtOnce) {
    const std::span part = std::span(keys).subspan(at, std::min(kKeysAtOnce, keys.size() - at));
    const std::vector<Found> all = TRY(latest_of({part.begin(), part.end()}));
    for (std::size_t i = 0; i < all.size(); ++i) remember(part[i], all[i]);
  }
  return {};
}

void Table::clear_cache() {
  cache_.clear();
  cache_bytes_ = 0;
}

void Table::remember(const std::string& key, Found found) {
  std::size_t bytes = kCacheEntryBytes + key.size();
  for (const KeptRow& version : *found) bytes += version.size();
  if (cache_bytes_ + bytes > kKeyCacheBytesMax) {
    clear_cache();
  }
  cache_bytes_ += bytes;
  cache_.insert_or_assign(key, std::move(found));
}

}  // namespace moldau::sql::internal
