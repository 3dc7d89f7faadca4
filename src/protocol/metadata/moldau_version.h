// The feature moldau.version guards the metadata that Apache Kafka would drop. At level 0 Kafka may
// join the cluster and take its directories. The first use of such metadata raises the level to
// kMoldauLevel, and only a command lowers it. docs/formats.md has the rules.
#pragma once

#include <cstdint>
#include <string_view>

namespace moldau::metadata {

inline constexpr std::string_view kMoldauVersionFeature = "moldau.version";
// Stored metadata can also have the levels 1 to 8, until the controller has raised them.
inline constexpr std::int16_t kMoldauLevel = 9;

}  // namespace moldau::metadata
