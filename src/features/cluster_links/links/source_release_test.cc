#include "links/source_release.h"

#include <utility>

#include <gtest/gtest.h>

#include "wire/api_key.h"

namespace moldau::links {
namespace {

TEST(SourceRelease, OnlyMoldauBefore0210IsRefused) {
  wire::ApiVersionsResponse versions;
  versions.api_keys.push_back({.api_key = std::to_underlying(wire::ApiKey::kFetch)});
  versions.supported_features.push_back({.name = "metadata.version", .max_version = 30});
  EXPECT_EQ(old_source_refusal(versions), "") << "Apache Kafka";
  versions.api_keys.push_back({.api_key = std::to_underlying(wire::ApiKey::kVisitSource)});
  EXPECT_NE(old_source_refusal(versions), "") << "0.1.0 lists no moldau.version";
  versions.supported_features.push_back({.name = "moldau.version", .max_version = 8});
  EXPECT_TRUE(old_source_refusal(versions).contains("Upgrade the source to 0.21.0"));
  versions.supported_features.back().max_version = 9;
  EXPECT_EQ(old_source_refusal(versions), "") << "0.21.0";
  versions.supported_features.back().max_version = 10;
  EXPECT_EQ(old_source_refusal(versions), "") << "a later release";
}

}  // namespace
}  // namespace moldau::links
