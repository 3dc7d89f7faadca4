// What a query needs of a cluster, and what it tells its user. SQLite asks for a row and waits for
// it, so each call here blocks. All records are committed ones. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "sql/error.h"
#include "sql/row.h"

namespace moldau::schema_client {
struct ReadingPlan;
}  // namespace moldau::schema_client

namespace moldau::sql {

// By partition.
using Offsets = std::vector<base::Offset>;

struct Range {
  base::PartitionIndex partition;
  base::Offset from;
  std::optional<base::Offset> end;  // none: on and on
};

// What a topic holds.
struct Extent {
  Offsets starts;
  Offsets ends;
  // Grows whenever records below the ends of an earlier extent were cut off. Their offsets may have
  // other records by now.
  std::uint64_t truncations = 0;
};

struct Chunk {
  std::vector<Row> rows;        // none when nothing came for a moment
  std::shared_ptr<void> owner;  // of their bytes
  std::vector<Range> rest;      // of each range, behind these rows and the markers after them
  bool last = false;
};

class Reader {
 public:
  virtual ~Reader() = default;
  [[nodiscard]] virtual Result<Chunk> next() = 0;
};

// The newest record of a key in each partition that has one, tombstones too.
using Versions = std::vector<KeptRow>;

class Source {
 public:
  virtual ~Source() = default;

  [[nodiscard]] virtual Result<std::vector<base::TopicName>> topics() = 0;
  [[nodiscard]] virtual Result<Offsets> starts(const base::TopicName& topic) = 0;
  // A partition ends where its first open transaction begins.
  [[nodiscard]] virtual Result<Offsets> ends(const base::TopicName& topic) = 0;
  // Both. It fails with kTransient while the topic is a mirror that is not whole.
  [[nodiscard]] virtual Result<Extent> extent(const base::TopicName& topic) = 0;
  // These move with each write, also behind an open transaction.
  [[nodiscard]] virtual Result<Offsets> high_watermarks(const base::TopicName& topic) = 0;
  // Of the first record that is not older; kNoOffset where all are.
  [[nodiscard]] virtual Result<Offsets> offsets_at(const base::TopicName& topic,
                                                   base::Timestamp time) = 0;
  [[nodiscard]] virtual std::unique_ptr<Reader> read(const base::TopicName& topic,
                                                     std::vector<Range> ranges) = 0;
  // In the order of the keys, and below these offsets if any are given. Nothing when the topic has
  // no index of its keys.
  [[nodiscard]] virtual Result<std::optional<std::vector<Versions>>> look_up(
      const base::TopicName& topic, const std::vector<std::string>& keys, const Offsets& below) = 0;
  // Once, before decode(): older records are to be read by the latest version of their subject.
  virtual void plan_decoding(const schema_client::ReadingPlan& /*plan*/) {}
  // Appends a key or a value as JSON, by the schema that it or this header names. False if neither
  // names one.
  [[nodiscard]] virtual Result<bool> decode(base::Bytes bytes, std::optional<base::Bytes> header,
                                            std::string& out) = 0;
};

struct Progress {
  std::uint64_t records = 0;  // fetched
  std::uint64_t bytes = 0;
  std::int64_t offsets_left = 0;  // of the scans that have begun
};

class Observer {
 public:
  virtual ~Observer() = default;
  // A sentence about something that does not end the query.
  virtual void notice(const std::string& text) = 0;
  // The query has found that its result is wrong. It goes on only if this is true, which tests use
  // to compare that result with SQLite's.
  [[nodiscard]] virtual bool tolerates(const std::string& /*mistake*/) { return false; }
  // Called many times a second. False cancels the query.
  [[nodiscard]] virtual bool carry_on(const Progress& progress) = 0;
};

}  // namespace moldau::sql
