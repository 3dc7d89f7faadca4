// The parts that the generated codecs of our tagged fields are made of. Only tag_codecs.cc includes
// this header. schema/README.md describes the encodings. Pure; any loop.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/uuid.h"
#include "wire/reader.h"
#include "wire/tag_content.h"
#include "wire/writer.h"

namespace moldau::wire::tag_codec {

// How the number of a list's elements is written.
enum class Count : std::uint8_t { kCompact, kInt32, kUint8 };

// Which bodies a decoder accepts.
enum class Fit : std::uint8_t {
  kAtLeast,  // Bytes behind the last field are ignored.
  kExact,    // Bytes behind the last field make the body malformed.
  kLenient,  // Any body but an empty one is accepted. Fields are zero from the first error on.
};

// Writes a scalar. The generated code specialises this function and get() for each struct.
template <class T>
void put(Writer& out, const T& body) {
  if constexpr (std::same_as<T, std::string>) {
    out.string(body, true);
  } else if constexpr (std::same_as<T, base::SharedBytes>) {
    out.raw(body.span());
  } else if constexpr (std::same_as<T, base::Uuid>) {
    out.uuid(body);
  } else if constexpr (!std::integral<T>) {
    put(out, body.value());
  } else if constexpr (sizeof(T) == sizeof(std::int8_t)) {
    out.i8(static_cast<std::int8_t>(body));
  } else if constexpr (sizeof(T) == sizeof(std::int16_t)) {
    out.i16(static_cast<std::int16_t>(body));
  } else if constexpr (sizeof(T) == sizeof(std::int32_t)) {
    out.i32(static_cast<std::int32_t>(body));
  } else {
    out.i64(static_cast<std::int64_t>(body));
  }
}

template <class T>
void get(Reader& in, T& body) {
  if constexpr (std::same_as<T, std::string>) {
    body = in.string(true, false).value_or("");
  } else if constexpr (std::same_as<T, base::SharedBytes>) {
    body = in.bytes(in.remaining());
  } else if constexpr (std::same_as<T, base::Uuid>) {
    body = in.uuid();
  } else if constexpr (!std::integral<T>) {
    auto value = body.value();
    get(in, value);
    body = T(value);
  } else if constexpr (sizeof(T) == sizeof(std::int8_t)) {
    body = static_cast<T>(in.i8());
  } else if constexpr (sizeof(T) == sizeof(std::int16_t)) {
    body = static_cast<T>(in.i16());
  } else if constexpr (sizeof(T) == sizeof(std::int32_t)) {
    body = static_cast<T>(in.i32());
  } else {
    body = static_cast<T>(in.i64());
  }
}

template <class T>
void put_elements(Writer& out, const std::vector<T>& list) {
  for (const T& element : list) put(out, element);
}

template <class T>
void put_list(Writer& out, const std::vector<T>& list, Count count) {
  if (count == Count::kCompact) out.array(list.size(), true);
  if (count == Count::kInt32) out.i32(static_cast<std::int32_t>(list.size()));
  if (count == Count::kUint8) out.i8(static_cast<std::int8_t>(list.size()));
  put_elements(out, list);
}

// A negative count stands for no elements.
[[nodiscard]] inline std::size_t get_count(Reader& in, Count count) {
  if (count == Count::kCompact) return in.array(true, false).value_or(0);
  if (count == Count::kInt32) return static_cast<std::size_t>(std::max(in.i32(), 0));
  return static_cast<std::uint8_t>(in.i8());
}

// The list grows as its elements decode, and ends before the first malformed one.
template <class T>
void get_list(Reader& in, std::vector<T>& list, Count count,
              std::size_t limit = std::numeric_limits<std::size_t>::max()) {
  const std::size_t size = get_count(in, count);
  if (size > limit) in.fail(WireError::kTooManyElements);
  while (in.ok() && list.size() < size) {
    T element{};
    get(in, element);
    if (in.ok()) list.push_back(std::move(element));
  }
}

// Reads as many whole elements as are left.
template <class T>
void get_rest(Reader& in, std::vector<T>& list, std::size_t element_bytes) {
  list.resize(in.remaining() / element_bytes);
  for (T& element : list) get(in, element);
}

template <class Body>
[[nodiscard]] std::size_t size_of(const Body& body) {
  Writer out;
  return out.size_of([&] { put(out, body); });
}

// Encodes `body` as the tagged field `tag`. `size` is the size of the encoded body, so that the
// buffer is allocated only once.
template <class Body>
[[nodiscard]] UnknownTag write(std::uint32_t tag, const Body& body, std::size_t size) {
  Writer out(size);
  put(out, body);
  const auto bytes = out.finish();
  ASSERT(bytes.has_value());
  return {.tag = tag, .bytes = bytes->flatten()};
}

template <class Body>
[[nodiscard]] std::optional<Body> read(const UnknownTags& tags, std::uint32_t tag, Fit fit) {
  const auto found = std::ranges::find(tags, tag, &UnknownTag::tag);
  if (found == tags.end()) return std::nullopt;
  Reader in(found->bytes);
  Body body;
  get(in, body);
  if (fit == Fit::kLenient ? found->bytes.empty() : !in.ok()) return std::nullopt;
  if (fit == Fit::kExact && in.remaining() > 0) return std::nullopt;
  return body;
}

}  // namespace moldau::wire::tag_codec
