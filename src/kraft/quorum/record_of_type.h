// Picks records of one type out of the metadata log without decoding the others. Pure; any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "metadata/record.h"

namespace moldau::broker {

// Nothing also for a record that cannot be read: whoever applies the log reports that.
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
