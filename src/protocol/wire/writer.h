// Writer builds a message in one growable block. Byte fields of kSplicedBytesMin and more are not
// copied: the result is a chain of block parts and of the caller's slices between them. The first
// error latches and finish() returns it. Lengths on the wire are int32: a message over
// kMessageBytesMax is an error. size_of() counts what a function would write without writing it.
// The generated encoders call these functions for each field of hundreds of messages: they are not
// inline, which would double the time to compile them. One owner, any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/reused_memory.h"
#include "base/uuid.h"
#include "base/varint.h"
#include "wire/error_counts.h"
#include "wire/unknown_tag.h"
#include "wire/wire_error.h"

namespace moldau::wire {

inline constexpr std::size_t kSplicedBytesMin = 1024;
inline constexpr std::size_t kMessageBytesMax = 0x7fffffff;

class Writer {
 public:
  Writer() = default;
  explicit Writer(std::size_t expected_bytes) : block_(expected_bytes) {}
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  [[nodiscard]] bool ok() const { return !error_.has_value(); }
  // Bytes so far, spliced ones included.
  [[nodiscard]] std::size_t size() const { return block_.size() + spliced_bytes_; }
  // How many bytes `write()` adds when it writes to this Writer; none is added now. Errors latch.
  template <class Write>
  [[nodiscard]] std::size_t size_of(const Write& write) {
    const bool nested = std::exchange(counting_, true);
    const std::size_t before = counted_;
    write();
    counting_ = nested;
    return std::exchange(counted_, before) - before;
  }
  // The size of a whole message, for encoded_size() of hundreds of types: little code in each.
  using WriteMessage = void (*)(Writer& out, const void* message, std::int16_t version);
  [[nodiscard]] static std::size_t size_of(const void* message, std::int16_t version,
                                           WriteMessage write);
  // Latches; only the first call counts.
  void fail(WireError error) {
    if (!error_) error_ = error;
  }
  // Everything written since construction or the last finish().
  [[nodiscard]] std::expected<base::ByteChain, WireError> finish();
  // The errors that a response tells, of all that was written since the last call.
  [[nodiscard]] ErrorCounts take_error_codes() { return std::exchange(error_codes_, {}); }

  void boolean(bool value) { i8(value ? 1 : 0); }
  void i8(std::int8_t value);
  void i16(std::int16_t value);
  void i32(std::int32_t value);
  void i64(std::int64_t value);
  void u16(std::uint16_t value) { i16(static_cast<std::int16_t>(value)); }
  void u32(std::uint32_t value) { i32(static_cast<std::int32_t>(value)); }
  void f64(double value);
  void uuid(const base::Uuid& value);
  void uvarint(std::uint64_t value);
  void varint(std::int32_t value) { uvarint(base::zigzag(value)); }
  void varlong(std::int64_t value) { uvarint(base::zigzag(value)); }
  // Also counts it.
  void error_code(ErrorCode code);
  // Copied as they are.
  void raw(base::Bytes bytes);
  // Shared when large enough.
  void shared(const base::SharedBytes& bytes);

  // Length-prefixed forms; `flexible` picks the compact prefix.
  void string(std::string_view text, bool flexible);
  // Cuts a text that is too long: it may quote a name of any length, and the error must arrive.
  void error_message(std::string_view text, bool flexible);
  void bytes(const base::SharedBytes& bytes, bool flexible);
  void records(const base::ByteChain& records, bool flexible);
  void array(std::size_t count, bool flexible);
  void null_string(bool flexible) { flexible ? uvarint(0) : i16(-1); }
  void null_bytes(bool flexible) { flexible ? uvarint(0) : i32(-1); }
  void null_array(bool flexible) { null_bytes(flexible); }

  // Unknown tags from `next` on that are below `limit`, the next tag the schema defines.
  void unknown_tags(const UnknownTags& tags, std::size_t& next, std::uint32_t limit) {
    if (!tags.empty()) write_unknown_tags(tags, next, limit);
  }

  // Replaces four bytes written earlier with i32(); `at` counts unspliced bytes (see mark()).
  [[nodiscard]] std::size_t mark() const { return block_.size(); }
  void patch_i32(std::size_t at, std::int32_t value);

 private:
  struct Splice {
    std::size_t at;  // position in the block
    base::SharedBytes bytes;
  };

  template <class T>
  void number(T value);
  void write_unknown_tags(const UnknownTags& tags, std::size_t& next, std::uint32_t limit);
  void length(std::size_t size, bool flexible);

  base::ByteBuffer block_;
  base::ReusedVector<Splice> splices_;
  std::size_t spliced_bytes_ = 0;
  std::optional<WireError> error_;
  ErrorCounts error_codes_;
  bool counting_ = false;
  std::size_t counted_ = 0;
};

}  // namespace moldau::wire
