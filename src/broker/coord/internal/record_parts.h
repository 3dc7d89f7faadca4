// Reads the parts of a coordinator's record: a key whose type is known, and a value, which begins
// with its version. Pure; any loop. Source: CoordinatorRecordSerde.java (4.4).
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "wire/reader.h"
#include "wire/wire_error.h"

namespace moldau::coord {

[[nodiscard]] inline std::string fault(std::string_view name, std::string_view what) {
  return std::string(name) + ": " + std::string(what);
}

// What follows the type.
template <class Key>
[[nodiscard]] std::expected<Key, std::string> read_key(wire::Reader& in) {
  Key key;
  if (const auto read = decode(key, 0, in); !read) {
    return std::unexpected(fault(Key::kName, wire::to_string(read.error())));
  }
  return key;
}

template <class Value>
[[nodiscard]] std::expected<Value, std::string> read_value(const base::SharedBytes& bytes) {
  wire::Reader in(bytes);
  const std::int16_t version = in.i16();
  if (!in.ok() || version < Value::kMinVersion || version > Value::kMaxVersion) {
    return std::unexpected(
        fault(Value::kName, "version " + std::to_string(version) + " is not known"));
  }
  Value value;
  if (const auto read = decode(value, version, in); !read) {
    return std::unexpected(fault(Value::kName, "version " + std::to_string(version) + ": " +
                                                   std::string(wire::to_string(read.error()))));
  }
  return value;
}

}  // namespace moldau::coord
