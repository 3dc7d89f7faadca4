// A record as one line of JSON: what `consume --json` prints and `produce --json-lines` reads, so
// that a topic can be saved, looked at, changed and written again. Keys and values that are not
// UTF-8 are base64 under key_base64 and value_base64; null is null.
#pragma once

#include <array>
#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json.hpp>

#include "base/ids.h"
#include "record/builder.h"
#include "record/reader.h"
#include "serde/framing.h"

namespace moldau::cmd {

// Of a key or value that is decoded: its schema's id or GUID as JSON. Else empty.
struct DecodedSchemas {
  std::string key;
  std::string value;
  // The full name of a Protobuf message that is not the first of its schema.
  std::string key_message;
  std::string value_message;
};

// Without a line end. What is decoded is written as the JSON that it is, with key_schema or
// value_schema after it.
void append_record_json(const base::TopicPartition& partition, const record::RecordView& record,
                        std::string& out, const DecodedSchemas& schemas = {});

struct DecodedFrom {
  serde::SchemaName schema;
  std::string message;
};

struct InputRecord {
  record::NewRecord record;
  std::optional<base::PartitionIndex> partition;
  bool saved = false;  // the line has an offset, so `consume` has printed it
  std::optional<DecodedFrom> key_from;
  std::optional<DecodedFrom> value_from;
};

class JsonRecordReader {
 public:
  // Of keys and values that are going to be encoded, a string is its JSON text too.
  struct Encoded {
    bool keys = false;
    bool values = false;
  };
  JsonRecordReader() = default;
  explicit JsonRecordReader(Encoded encoded) : encoded_(encoded) {}

  // Fails with a sentence. The record's views are valid until the next call. Topic and offset are
  // passed over: they say where the record was. Headers may also be written {"name": "value"}.
  // A key or value that is an object, an array, a number or a boolean is its own JSON text.
  [[nodiscard]] std::expected<InputRecord, std::string> parse(std::string_view line);

 private:
  using Failure = std::optional<std::string>;
  using MaybeBytes = std::optional<base::Bytes>;

  Failure take(std::string_view name, const boost::json::value& value, InputRecord& into);
  Failure take_schema(std::string_view name, const boost::json::value& value,
                      InputRecord& into) const;
  Failure take_bytes(std::string_view name, const boost::json::value& value, MaybeBytes& into);
  Failure take_headers(const boost::json::value& value);
  Failure take_header(const boost::json::object& header);

  Encoded encoded_{false, false};
  // Of a document; what does not fit comes from the heap.
  std::array<unsigned char, std::size_t{16} << 10> buffer_;
  std::optional<boost::json::monotonic_resource> memory_;
  boost::json::parser parser_;
  std::optional<boost::json::value> document_;
  std::vector<std::vector<std::byte>> decoded_;
  std::vector<record::NewHeader> headers_;
};

}  // namespace moldau::cmd
