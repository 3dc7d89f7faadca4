// Reads OTLP's Protobuf with libprotobuf's wire reader. Generated classes would hold a whole
// request as objects, many times its size, and would bring the descriptor pool into every start.
#include <bit>
#include <google/protobuf/io/coded_stream.h>
#include <limits>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/result.h"
#include "logformat/internal/otlp_entries.h"

namespace moldau::logformat::internal {
namespace {

// The fields of one message, in their order.
class ProtobufFields {
 public:
  explicit ProtobufFields(std::string_view message)
      : message_(message),
        in_(reinterpret_cast<const std::uint8_t*>(message.data()),
            static_cast<int>(message.size())) {}

  // False at the end.
  OtlpResult<bool> next() {
    if (position() == message_.size()) return false;
    tag_ = in_.ReadTag();
    if (tag_ >> 3 != 0 && read_value()) return true;
    return malformed_otlp("their Protobuf is damaged or cut off");
  }

  // A field of another wire type counts as unknown, as in generated code.
  [[nodiscard]] bool is_varint(std::uint32_t field) const { return tag_ == (field << 3 | kVarint); }
  [[nodiscard]] bool is_fixed(std::uint32_t field) const { return tag_ == (field << 3 | kFixed64); }
  [[nodiscard]] bool is_bytes(std::uint32_t field) const { return tag_ == (field << 3 | kBytes); }
  [[nodiscard]] std::uint64_t number() const { return number_; }
  [[nodiscard]] std::string_view bytes() const { return bytes_; }

 private:
  static constexpr std::uint32_t kVarint = 0;
  static constexpr std::uint32_t kFixed64 = 1;
  static constexpr std::uint32_t kBytes = 2;
  static constexpr std::uint32_t kFixed32 = 5;

  [[nodiscard]] std::size_t position() const {
    return static_cast<std::size_t>(in_.CurrentPosition());
  }

  bool read_value() {
    switch (tag_ & 7) {
      case kVarint:
        return in_.ReadVarint64(&number_);
      case kFixed64:
        return in_.ReadLittleEndian64(&number_);
      case kFixed32:
        return in_.Skip(sizeof(std::uint32_t));
      case kBytes:
        if (!in_.ReadVarint64(&number_) || number_ > message_.size() - position()) return false;
        bytes_ = message_.substr(position(), number_);
        return in_.Skip(static_cast<int>(number_));
      default:
        return false;
    }
  }

  std::string_view message_;
  google::protobuf::io::CodedInputStream in_;
  std::uint32_t tag_ = 0;
  std::uint64_t number_ = 0;
  std::string_view bytes_;
};

OtlpResult<OtlpValue> protobuf_value(std::string_view message, OtlpNesting nesting);

OtlpResult<std::pair<std::string_view, OtlpValue>> protobuf_pair(std::string_view message,
                                                                 OtlpNesting nesting) {
  std::pair<std::string_view, OtlpValue> pair;
  ProtobufFields fields(message);
  while (TRY(fields.next())) {
    if (fields.is_bytes(1)) pair.first = fields.bytes();
    if (fields.is_bytes(2)) pair.second = TRY(protobuf_value(fields.bytes(), nesting));
  }
  return pair;
}

// An ArrayValue or a KeyValueList.
OtlpResult<OtlpValue> protobuf_container(std::string_view message, bool is_map,
                                         OtlpNesting nesting) {
  TRY(nesting.check_depth());
  OtlpContainer container(is_map, nesting.bytes_max);
  ProtobufFields fields(message);
  while (TRY(fields.next())) {
    if (!fields.is_bytes(1)) continue;
    if (is_map) {
      const auto pair = TRY(protobuf_pair(fields.bytes(), nesting));
      TRY(container.add(pair.first, pair.second));
    } else {
      const OtlpValue element = TRY(protobuf_value(fields.bytes(), nesting));
      TRY(container.add({}, element));
    }
  }
  return container.finish();
}

OtlpResult<OtlpValue> protobuf_value(std::string_view message, OtlpNesting nesting) {
  OtlpValue value;
  ProtobufFields fields(message);
  while (TRY(fields.next())) {
    if (fields.is_bytes(1)) value = {std::string(fields.bytes()), true};
    if (fields.is_varint(2)) value = {fields.number() != 0 ? "true" : "false"};
    if (fields.is_varint(3)) value = {std::to_string(static_cast<std::int64_t>(fields.number()))};
    if (fields.is_fixed(4)) value = OtlpValue::of_double(std::bit_cast<double>(fields.number()));
    if (fields.is_bytes(5) || fields.is_bytes(6)) {
      value = TRY(protobuf_container(fields.bytes(), fields.is_bytes(6), nesting.deeper()));
    }
    if (fields.is_bytes(7)) value = {base::to_base64(fields.bytes()), true};
  }
  return value;
}

OtlpResult<void> protobuf_attribute(std::string_view message, OtlpAttributes& into,
                                    OtlpNesting nesting) {
  auto pair = TRY(protobuf_pair(message, nesting));
  return into.set(pair.first, std::move(pair.second));
}

// An id of zeros is none.
std::string protobuf_id(std::string_view bytes) {
  if (bytes.find_first_not_of('\0') == std::string_view::npos) return {};
  return base::to_hex(base::as_bytes(bytes));
}

OtlpResult<OtlpRecord> protobuf_record(std::string_view message, OtlpNesting nesting) {
  OtlpRecord record;
  ProtobufFields fields(message);
  while (TRY(fields.next())) {
    if (fields.is_fixed(1)) record.time_ns = fields.number();
    if (fields.is_varint(2)) record.severity = fields.number();
    if (fields.is_bytes(3)) record.severity_text = fields.bytes();
    if (fields.is_bytes(5)) record.body = TRY(protobuf_value(fields.bytes(), nesting));
    if (fields.is_bytes(6)) TRY(protobuf_attribute(fields.bytes(), record.attributes, nesting));
    if (fields.is_bytes(9)) record.trace_id = protobuf_id(fields.bytes());
    if (fields.is_bytes(10)) record.span_id = protobuf_id(fields.bytes());
    if (fields.is_fixed(11)) record.observed_ns = fields.number();
    if (fields.is_bytes(12)) record.event_name = fields.bytes();
  }
  return record;
}

// Of a ScopeLogs.
OtlpResult<OtlpScope> protobuf_scope(std::string_view message, OtlpNesting nesting) {
  OtlpScope scope;
  ProtobufFields heads(message);
  while (TRY(heads.next())) {
    if (!heads.is_bytes(1)) continue;
    ProtobufFields fields(heads.bytes());
    while (TRY(fields.next())) {
      if (fields.is_bytes(1)) scope.name = fields.bytes();
      if (fields.is_bytes(2)) scope.version = fields.bytes();
      if (fields.is_bytes(3)) TRY(protobuf_attribute(fields.bytes(), scope.attributes, nesting));
    }
  }
  return scope;
}

// Of a ResourceLogs.
OtlpResult<OtlpAttributes> protobuf_resource(std::string_view message, OtlpNesting nesting) {
  OtlpAttributes resource;
  ProtobufFields heads(message);
  while (TRY(heads.next())) {
    if (!heads.is_bytes(1)) continue;
    ProtobufFields fields(heads.bytes());
    while (TRY(fields.next())) {
      if (fields.is_bytes(1)) TRY(protobuf_attribute(fields.bytes(), resource, nesting));
    }
  }
  return resource;
}

// Fields come in any order, so the resource and each scope are looked for first.
OtlpResult<void> protobuf_resource_logs(std::string_view message, OtlpEntries& entries) {
  const auto resource = protobuf_resource(message, entries.top());
  ProtobufFields scopes(message);
  while (TRY(scopes.next())) {
    if (!scopes.is_bytes(2)) continue;
    const auto scope = protobuf_scope(scopes.bytes(), entries.top());
    ProtobufFields records(scopes.bytes());
    while (TRY(records.next())) {
      if (!records.is_bytes(2)) continue;
      TRY(entries.add(resource, scope, protobuf_record(records.bytes(), entries.top())));
    }
  }
  return {};
}

}  // namespace

OtlpResult<void> read_otlp_protobuf(std::string_view body, OtlpEntries& entries) {
  ASSERT(body.size() <= static_cast<std::size_t>(std::numeric_limits<int>::max()));
  ProtobufFields fields(body);
  while (TRY(fields.next())) {
    if (fields.is_bytes(1)) TRY(protobuf_resource_logs(fields.bytes(), entries));
  }
  return {};
}

}  // namespace moldau::logformat::internal
