// A further judgement of each record of a produced batch, by its content. validate() calls it on
// whichever thread it runs, with whole records also of a compressed batch.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace moldau::record {

// Valid during the call that it is passed to. validate() has checked the headers' lengths.
struct CheckedRecord {
  std::optional<base::Bytes> key;
  std::optional<base::Bytes> value;
  std::int32_t header_count = 0;
  base::Bytes encoded_headers;

  // The value of the last header of that name. Nothing if there is none, or its value is null.
  [[nodiscard]] std::optional<base::Bytes> last_header(std::string_view name) const;
};

// The keys, or the values, that a check need not see: null, all, or those that begin alike.
struct Passing {
  bool all = false;
  std::optional<std::array<std::byte, 5>> opening;

  [[nodiscard]] bool includes(const std::optional<base::Bytes>& bytes) const {
    return all || !bytes ||
           (opening && bytes->size() >= opening->size() &&
            std::memcmp(bytes->data(), opening->data(), opening->size()) == 0);
  }
};

class RecordCheck {
 public:
  virtual ~RecordCheck() = default;

  // Why the record is refused, or empty. The text is valid until the next call.
  [[nodiscard]] virtual std::string_view objection(const CheckedRecord& record) = 0;

  // A record without headers passes without that call if both include it. The call would take a
  // quarter of the time that validate() needs for a small record.
  Passing keys;
  Passing values;
};

}  // namespace moldau::record
