// Replaces ${provider:[path:]key} in the values of a node's settings, as Kafka's config providers
// do (KIP-297, KIP-421). The three providers that come with Kafka are built in: EnvVar, File and
// Directory. Pure: the caller reads the files. Source: ConfigTransformer.java, AbstractConfig.java.
#pragma once

#include <expected>
#include <functional>
#include <string>
#include <vector>

#include "config/broker_config.h"
#include "config/properties.h"
#include "config/value.h"

namespace moldau::config {

struct ProviderSources {
  Values environment;
  // The error is a sentence that names the file.
  std::function<std::expected<std::string, std::string>(const std::string& path)> read_file;
};

// Returns an error for each value with a reference that does not resolve, and leaves that value as
// it is. In a setting without effect that is no error. A replacement is not searched again.
[[nodiscard]] std::vector<Problem> resolve_references(Properties& properties,
                                                      const ProviderSources& sources);

}  // namespace moldau::config
