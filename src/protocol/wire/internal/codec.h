// What generated encoders and decoders are made of: put() writes a value to a Writer,
// get() reads one from a Reader, each for values, strings, bytes, arrays and nullable ones. Structs
// are reached by argument-dependent lookup: put(out, struct, version) and get(in, struct, version).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/strong.h"
#include "base/uuid.h"
#include "wire/error_code.h"
#include "wire/internal/message_codec.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::wire::internal {

inline constexpr std::uint32_t kNoMoreTags = std::numeric_limits<std::uint32_t>::max();

// ---- put: one value; `flexible` matters to strings and bytes only.

inline void put(Writer& out, bool value, bool) { out.boolean(value); }
inline void put(Writer& out, std::int8_t value, bool) { out.i8(value); }
inline void put(Writer& out, std::int16_t value, bool) { out.i16(value); }
inline void put(Writer& out, std::int32_t value, bool) { out.i32(value); }
inline void put(Writer& out, std::int64_t value, bool) { out.i64(value); }
inline void put(Writer& out, std::uint16_t value, bool) { out.u16(value); }
inline void put(Writer& out, std::uint32_t value, bool) { out.u32(value); }
inline void put(Writer& out, double value, bool) { out.f64(value); }
inline void put(Writer& out, ErrorCode value, bool) { out.error_code(value); }
inline void put(Writer& out, const base::Uuid& value, bool) { out.uuid(value); }
template <class Tag>
void put(Writer& out, const base::StrongUuid<Tag>& value, bool) {
  out.uuid(value.uuid);
}
template <class Tag, class Rep>
void put(Writer& out, base::Strong<Tag, Rep> value, bool flexible) {
  put(out, value.value(), flexible);
}
template <class Rep, class Period>
void put(Writer& out, std::chrono::duration<Rep, Period> value, bool flexible) {
  put(out, value.count(), flexible);
}
inline void put(Writer& out, const std::string& value, bool flexible) {
  out.string(value, flexible);
}
template <class Tag>
void put(Writer& out, const base::StrongString<Tag>& value, bool flexible) {
  out.string(value.view(), flexible);
}
inline void put(Writer& out, const base::SharedBytes& value, bool flexible) {
  out.bytes(value, flexible);
}
inline void put(Writer& out, const base::ByteChain& value, bool flexible) {
  out.records(value, flexible);
}
template <class T>
void put(Writer& out, const std::vector<T>& values, bool flexible) {
  out.array(values.size(), flexible);
  for (const T& value : values) put(out, value, flexible);
}

inline void put_null(Writer& out, const std::string*, bool flexible) { out.null_string(flexible); }
template <class Tag>
void put_null(Writer& out, const base::StrongString<Tag>*, bool flexible) {
  out.null_string(flexible);
}
inline void put_null(Writer& out, const base::SharedBytes*, bool flexible) {
  out.null_bytes(flexible);
}
inline void put_null(Writer& out, const base::ByteChain*, bool flexible) {
  out.null_bytes(flexible);
}
template <class T>
void put_null(Writer& out, const std::vector<T>*, bool flexible) {
  out.null_array(flexible);
}

// A value that may be null in some version; `nullable` says whether in this one.
template <class T>
void put_nullable(Writer& out, const std::optional<T>& value, bool flexible, bool nullable) {
  if (value) {
    put(out, *value, flexible);
    return;
  }
  if (!nullable) out.fail(WireError::kUnexpectedNull);
  put_null(out, static_cast<const T*>(nullptr), flexible);
}

inline void put_error_message(Writer& out, const std::optional<std::string>& value, bool flexible,
                              bool nullable) {
  value ? out.error_message(*value, flexible) : put_nullable(out, value, flexible, nullable);
}

// ---- put: structs.

template <class T>
void put_structs(Writer& out, const std::vector<T>& values, bool flexible, std::int16_t version) {
  out.array(values.size(), flexible);
  for (const T& value : values) put(out, value, version);
}
template <class T>
void put_nullable_structs(Writer& out, const std::optional<std::vector<T>>& values, bool flexible,
                          bool nullable, std::int16_t version) {
  if (values) {
    put_structs(out, *values, flexible, version);
    return;
  }
  if (!nullable) out.fail(WireError::kUnexpectedNull);
  out.null_array(flexible);
}
// A nullable struct has a byte in front, -1 for null and 1 otherwise; as a tagged field, a varint.
template <class T>
void put_nullable_struct(Writer& out, const std::optional<T>& value, bool nullable, bool tagged,
                         std::int16_t version) {
  if (!value && !nullable) out.fail(WireError::kUnexpectedNull);
  if (nullable && tagged) out.uvarint(value ? 1 : 0);
  if (nullable && !tagged) out.i8(static_cast<std::int8_t>(value ? 1 : -1));
  if (value) put(out, *value, version);
}

// ---- put: tagged fields.

// `field` writes the value, twice: it is only counted first, since the size goes in front.
template <class Field>
void put_tagged(Writer& out, std::uint32_t tag, const Field& field) {
  const std::size_t size = out.size_of(field);
  out.uvarint(tag);
  out.uvarint(size);
  field();
}
inline void put_unknown_tags(Writer& out, const UnknownTags& tags) {
  std::size_t next = 0;
  out.uvarint(tags.size());
  out.unknown_tags(tags, next, kNoMoreTags);
}
inline void get_unknown_tags(Reader& in, UnknownTags& tags) {
  for (std::uint32_t left = in.tag_count(); left > 0 && in.ok(); --left) {
    in.unknown_tag(in.begin_tag(), tags);
  }
}

// ---- get: one value.

inline void get(Reader& in, bool& value, bool) { value = in.boolean(); }
inline void get(Reader& in, std::int8_t& value, bool) { value = in.i8(); }
inline void get(Reader& in, std::int16_t& value, bool) { value = in.i16(); }
inline void get(Reader& in, std::int32_t& value, bool) { value = in.i32(); }
inline void get(Reader& in, std::int64_t& value, bool) { value = in.i64(); }
inline void get(Reader& in, std::uint16_t& value, bool) { value = in.u16(); }
inline void get(Reader& in, std::uint32_t& value, bool) { value = in.u32(); }
inline void get(Reader& in, double& value, bool) { value = in.f64(); }
inline void get(Reader& in, ErrorCode& value, bool) { value = static_cast<ErrorCode>(in.i16()); }
inline void get(Reader& in, base::Uuid& value, bool) { value = in.uuid(); }
template <class Tag>
void get(Reader& in, base::StrongUuid<Tag>& value, bool) {
  value.uuid = in.uuid();
}
template <class Tag, class Rep>
void get(Reader& in, base::Strong<Tag, Rep>& value, bool flexible) {
  Rep number{};
  get(in, number, flexible);
  value = base::Strong<Tag, Rep>(number);
}
template <class Rep, class Period>
void get(Reader& in, std::chrono::duration<Rep, Period>& value, bool flexible) {
  Rep number{};
  get(in, number, flexible);
  value = std::chrono::duration<Rep, Period>(number);
}

// True when there is a value, false for null and after an error.
inline bool get_present(Reader& in, std::string& value, bool flexible, bool nullable) {
  const auto text = in.string(flexible, nullable);
  if (text) value.assign(*text);
  return text.has_value();
}
template <class Tag>
bool get_present(Reader& in, base::StrongString<Tag>& value, bool flexible, bool nullable) {
  const auto text = in.string(flexible, nullable);
  if (text) value = base::StrongString<Tag>(*text);
  return text.has_value();
}
inline bool get_present(Reader& in, base::SharedBytes& value, bool flexible, bool nullable) {
  auto bytes = in.sized_bytes(flexible, nullable);
  if (bytes) value = std::move(*bytes);
  return bytes.has_value();
}
inline bool get_present(Reader& in, base::ByteChain& value, bool flexible, bool nullable) {
  auto bytes = in.sized_bytes(flexible, nullable);
  if (bytes) value = base::ByteChain(std::move(*bytes));
  return bytes.has_value();
}

inline void get(Reader& in, std::string& value, bool flexible) {
  get_present(in, value, flexible, false);
}
template <class Tag>
void get(Reader& in, base::StrongString<Tag>& value, bool flexible) {
  get_present(in, value, flexible, false);
}
inline void get(Reader& in, base::SharedBytes& value, bool flexible) {
  get_present(in, value, flexible, false);
}

// Elements are charged before they exist, a few at a time: a claimed length costs little. After an
// error some may be left that were not read. resize() and not emplace_back(), which is twice the
// code in each of hundreds of types.
template <class T, class GetOne>
bool get_elements(Reader& in, std::vector<T>& values, bool flexible, bool nullable,
                  const GetOne& get_one) {
  const auto count = in.array(flexible, nullable);
  if (!count) return false;
  values.clear();  // a tagged array may come twice: the last one counts, as in Kafka
  // A list of single bytes names nothing.
  const std::size_t enclosing = in.begin_entries(sizeof(T) > 1 ? *count : 0);
  for (std::size_t i = 0; i < *count && in.ok(); ++i) {
    if (i == values.size()) {
      const std::size_t ahead = std::min(*count, std::max(2 * i, kElementsPreallocatedMax));
      if (!in.charge((ahead - i) * sizeof(T))) break;
      values.resize(ahead);
    }
    get_one(values[i]);
    in.end_entry(enclosing);
  }
  return true;
}

template <class T>
bool get_present(Reader& in, std::vector<T>& values, bool flexible, bool nullable) {
  return get_elements(in, values, flexible, nullable,
                      [&in, flexible](T& value) { get(in, value, flexible); });
}
template <class T>
void get(Reader& in, std::vector<T>& values, bool flexible) {
  get_present(in, values, flexible, false);
}
template <class T>
void get_nullable(Reader& in, std::optional<T>& value, bool flexible, bool nullable) {
  if (!get_present(in, value.emplace(), flexible, nullable)) value.reset();
}

// ---- get: structs.

template <class T>
bool get_structs(Reader& in, std::vector<T>& values, bool flexible, std::int16_t version,
                 bool nullable = false) {
  return get_elements(in, values, flexible, nullable,
                      [&in, version](T& value) { get(in, value, version); });
}
template <class T>
void get_nullable_structs(Reader& in, std::optional<std::vector<T>>& values, bool flexible,
                          bool nullable, std::int16_t version) {
  if (!get_structs(in, values.emplace(), flexible, version, nullable)) values.reset();
}
template <class T>
void get_nullable_struct(Reader& in, std::optional<T>& value, bool nullable, bool tagged,
                         std::int16_t version) {
  const bool present = !nullable || (tagged ? in.uvarint() != 0 : in.i8() >= 0);
  if (present) {
    get(in, value.emplace(), version);
  } else {
    value.reset();
  }
}

// ---- whole messages.

template <class Message>
bool has_version(std::int16_t version) {
  return version >= Message::kMinVersion && version <= Message::kMaxVersion;
}
template <class Message>
std::size_t size_message(const Message& message, std::int16_t version) {
  if (!has_version<Message>(version)) return 0;
  return Writer::size_of(&message, version, [](Writer& out, const void* any, std::int16_t at) {
    put(out, *static_cast<const Message*>(any), at);
  });
}
template <class Message>
void encode_message(const Message& message, std::int16_t version, Writer& out) {
  if (!has_version<Message>(version)) {
    out.fail(WireError::kUnsupportedVersion);
    return;
  }
  put(out, message, version);
}
template <class Message>
std::expected<void, WireError> decode_message(Message& message, std::int16_t version, Reader& in) {
  // As good as `message = Message{}`, which compiles a move of each field.
  std::destroy_at(&message);
  std::construct_at(&message);
  if (has_version<Message>(version)) {
    get(in, message, version);
  } else {
    in.fail(WireError::kUnsupportedVersion);
  }
  return in.status();
}

template <class Message>
std::expected<void, WireError> reread(Reader& in, std::int16_t version, Printer* text,
                                      Writer* bytes) {
  Message message;
  auto decoded = decode(message, version, in);
  if (decoded && text != nullptr) print(message, version, *text);
  if (decoded && bytes != nullptr) encode(message, version, *bytes);
  return decoded;
}

}  // namespace moldau::wire::internal
