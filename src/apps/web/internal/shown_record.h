// Which records the console shows, and what of each: its bytes, their plain JSON where they name a
// schema, and the log line that they hold. Pure; any one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "logformat/field_filter.h"
#include "logformat/log_line.h"
#include "logformat/search.h"
#include "record/reader.h"
#include "serde/framing.h"

namespace moldau::web {

inline constexpr std::size_t kShownHeadersMax = 32;
// Of a key, and of all headers of a record together.
inline constexpr std::size_t kShownKeyBytesMax = 2048;

// Of a key or value that names a schema.
struct Decoding {
  enum class State : std::uint8_t { kDone, kFailed, kWaits };

  State state = State::kWaits;
  serde::SchemaName schema;
  std::string format;
  std::string text;          // the JSON, or why there is none
  std::string message = {};  // of Protobuf; empty for the first of its schema
};
// Gets the bytes, and the header that may name their schema.
using Decode = std::function<std::optional<Decoding>(base::Bytes, std::optional<base::Bytes>)>;

struct ShownBytes {
  std::string first;
  std::size_t size = 0;  // of all
  std::optional<Decoding> decoding = std::nullopt;
  std::size_t decoded_size = 0;  // its text is cut, too
};

struct ShownHeader {
  std::string key;
  std::optional<ShownBytes> value;
};

struct ShownLog {
  std::optional<logformat::Microseconds> time;
  std::optional<logformat::Severity> severity;
  std::string host;
  std::string app;
  std::string message;
  std::string stack;
  std::size_t lines = 0;  // that pass; an OTLP request has several
};

struct ShownRecord {
  base::PartitionIndex partition;
  base::Offset offset;
  base::Timestamp time;
  std::optional<ShownBytes> key;
  std::optional<ShownBytes> value;
  std::vector<ShownHeader> headers;
  std::size_t header_count = 0;
  std::optional<ShownLog> log;
};

struct ScanOptions {
  bool backward = true;
  std::size_t limit = 50;
  std::size_t bytes_max = 4096;  // of a value
  std::string text;              // in the key, the value or a header
  std::optional<std::string> key;
  std::optional<logformat::Severity> severity;  // this or a higher one
  logformat::FieldFilter fields;                // of the value
  Decode decode;                                // may be empty

  [[nodiscard]] bool filters() const { return !text.empty() || key || tests_lines(); }
  [[nodiscard]] bool tests_lines() const { return severity || fields.test_count() > 0; }
};

class RecordChoice {
 public:
  explicit RecordChoice(ScanOptions options);

  [[nodiscard]] const ScanOptions& options() const { return options_; }
  // Nothing when the record does not match, and when it has to wait for a schema.
  [[nodiscard]] std::optional<ShownRecord> take(base::PartitionIndex partition,
                                                const record::RecordView& record);
  // Of the last record.
  [[nodiscard]] const std::optional<serde::SchemaName>& awaited() const { return awaited_; }
  // Why the first record that was passed over without being decoded could not be; else empty.
  [[nodiscard]] const std::string& undecoded() const { return undecoded_; }
  // Whether a line was passed over only because it has no severity.
  [[nodiscard]] bool met_unrated() const { return met_unrated_; }
  // Names a tested field that the values of one schema lack and others have; else empty.
  [[nodiscard]] std::string doubt_of_fields() const;

 private:
  struct Part {
    std::optional<base::Bytes> bytes;
    std::optional<Decoding> decoding;

    [[nodiscard]] bool is(Decoding::State state) const {
      return decoding && decoding->state == state;
    }
    // Decoded, if it could be.
    [[nodiscard]] std::string_view text() const;
    [[nodiscard]] std::optional<ShownBytes> shown(std::size_t bytes_max) const;
  };

  [[nodiscard]] Part part_of(const record::RecordView& record, bool is_key);
  [[nodiscard]] bool has_key(const Part& key) const;
  [[nodiscard]] bool has_text(const record::RecordView& record, const Part& key, const Part& value);
  // False when no line passes.
  [[nodiscard]] bool read_lines(std::string_view value, std::optional<ShownLog>& log);
  void note_fields(const Part& value);

  ScanOptions options_;
  logformat::FieldFilter unused_fields_;
  std::map<serde::SchemaName, logformat::FieldFilter> fields_by_schema_;  // for their evidence
  logformat::TextSearch search_;
  logformat::WholeMatch key_;
  std::optional<serde::SchemaName> awaited_;
  std::string undecoded_;
  bool met_unrated_ = false;
};

}  // namespace moldau::web
