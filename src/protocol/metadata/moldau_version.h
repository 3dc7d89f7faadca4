// The feature moldau.version guards the metadata that Apache Kafka would drop. At level 1 a cluster
// may have cluster links and moldau.* topic settings, and every node must support the feature. A
// format that older releases cannot read needs a further level. docs/formats.md has the rules.
#pragma once

#include <cstdint>
#include <string_view>

namespace moldau::metadata {

inline constexpr std::string_view kMoldauVersionFeature = "moldau.version";
// From this level on, links may have encrypted credentials. Release 0.2.1 supports levels up to 1.
inline constexpr std::int16_t kEncryptedLinksLevel = 2;
// From this level on, linked topics keep their whole history of promotions. Release 0.3.0 supports
// levels up to 2.
inline constexpr std::int16_t kPromotionHistoryLevel = 3;
// From this level on, topics may require schemas. Release 0.4.0 supports levels up to 3.
inline constexpr std::int16_t kSchemaChecksLevel = 4;
// From this level on, tiered topics use Moldau's tiered storage; below it, Apache Kafka's. Release
// 0.5.0 supports levels up to 4.
inline constexpr std::int16_t kTiersLevel = 5;
// From this level on, only one of several copies of a cluster changes the object store: that with
// the newest era (docs/internals/eras.md). Release 0.7.0 supports levels up to 5.
inline constexpr std::int16_t kErasLevel = 6;
// From this level on, the manifests of tiered partitions may hold the indexes of small segments.
// Release 0.13.0 supports levels up to 6.
inline constexpr std::int16_t kInlineIndexesLevel = 7;
// From this level on, a commit may need several racks or regions. Release 0.14.0 supports levels up
// to 7.
inline constexpr std::int16_t kRackRulesLevel = 8;
// From this level on, topics may be protected (moldau.retention.*), and share groups may make
// records wait (moldau.share.*). Release 0.20.0 supports levels up to 8.
inline constexpr std::int16_t kHoldsAndWaitsLevel = 9;

}  // namespace moldau::metadata
