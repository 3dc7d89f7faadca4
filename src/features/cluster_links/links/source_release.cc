#include "links/source_release.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "metadata/moldau_version.h"
#include "wire/api_key.h"

namespace moldau::links {

std::string old_source_refusal(const wire::ApiVersionsResponse& versions) {
  // The highest moldau.version that release 0.21.0 serves, and no release before it.
  constexpr std::int16_t kServedLevelMin = 9;
  const bool is_moldau = std::ranges::any_of(versions.api_keys, [](const auto& api) {
    return api.api_key == std::to_underlying(wire::ApiKey::kVisitSource);
  });
  const bool is_recent = std::ranges::any_of(versions.supported_features, [](const auto& feature) {
    return feature.name == metadata::kMoldauVersionFeature &&
           feature.max_version >= kServedLevelMin;
  });
  if (!is_moldau || is_recent) return {};
  return "A broker of the source runs a release before 0.21.0, which does not report all that a "
         "link relies on. Upgrade the source to 0.21.0 or later. The link then continues by "
         "itself.";
}

}  // namespace moldau::links
