// The records of share groups as bytes. As values they are those of a consumer group whose members
// share partitions, and ShareTopics. Pure; any loop. Source: GroupCoordinatorRecordHelpers.java
// (4.4).
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "coord/internal/consumer_record.h"

namespace moldau::coord {

void write_share_key(wire::Writer& out, const ConsumerRecord& record);
void write_share_value(wire::Writer& out, const ConsumerRecord& record);
// `key` stands behind the type. Nothing when the type is not one of a share group.
[[nodiscard]] std::expected<std::optional<ConsumerRecord>, std::string> read_share_record(
    std::int16_t type, wire::Reader& key, const std::optional<base::SharedBytes>& value);

}  // namespace moldau::coord
