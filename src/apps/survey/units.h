// Times and sizes in settings as people say them: "7d", "512MiB". Kafka takes plain numbers, whose
// unit is in the key's name: retention.ms, segment.bytes, producer_byte_rate. Pure.
#pragma once

#include <string>
#include <string_view>

namespace moldau::survey {

// "7d" for retention.ms is "604800000". Anything else stays as it is: the cluster judges it.
[[nodiscard]] std::string plain_value(std::string_view key, const std::string& value);

// The way back, for a number that is one of whole units: "7d". Empty where that says nothing new.
[[nodiscard]] std::string spoken_value(std::string_view key, const std::string& value);

// "604800000 (7d)", or the value alone.
[[nodiscard]] std::string explained_value(std::string_view key, const std::string& value);

}  // namespace moldau::survey
