// Picks records of one type out of the metadata log without decoding the others. The function is
// pure, and runs on any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "metadata/record.h"

namespace moldau::broker {

// Returns the decoded record if `value` has the type `Record`, and nullopt otherwise. A corrupt
// record also gives nullopt; the code that applies the log reports the corruption.
template <class Record>
[[nodiscard]] std::optional<Record> record_of_type(const base::SharedBytes& value) {
  // A record starts with its frame version and its type, a byte each.
  if (value.size() < 2 || std::to_integer<int>(value.data()[1]) != Record::kRecordType) {
    return std::nullopt;
  }
  auto decoded = metadata::decode_record(value);
  auto* record = decoded ? std::get_if<Record>(&decoded->record) : nullptr;
  if (record == nullptr) return std::nullopt;
  return std::move(*record);
}

}  // namespace moldau::broker
