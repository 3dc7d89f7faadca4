// Replaces ${provider:[path:]key} in the values of a settings file, as Kafka's config providers
// do (KIP-297, KIP-421). The three providers that come with Kafka are built in: EnvVar, File and
// Directory. Pure: the caller reads the files. Source: ConfigTransformer.java, AbstractConfig.java.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "config/broker_config.h"
#include "config/properties.h"
#include "config/value.h"

namespace moldau::config {

struct ProviderSources {
  Values environment;
  // Reads a file. An error is a sentence that names the file.
  std::function<std::expected<std::string, std::string>(const std::string& path)> read_file;
};

// The kind of process that the settings file is for, which decides the keys that are read.
enum class SettingsOf : std::uint8_t { kNode, kEdge, kClient };

// Replaces the references in `properties`. Returns an error for each value with a reference that
// does not resolve, and leaves that value as it is. In a setting that has no effect, such a
// reference is no error. Replaced text is not searched again.
[[nodiscard]] std::vector<Problem> resolve_references(Properties& properties,
                                                      const ProviderSources& sources,
                                                      SettingsOf reader = SettingsOf::kNode);

// Reports whether the text contains a ${...}.
[[nodiscard]] bool has_reference(std::string_view text);

// A node resolves no reference in the settings that the cluster stores, because anyone who may
// change settings could then make it read any file or variable. So a secret with a reference is
// neither stored nor used. These two functions detect such a secret.
[[nodiscard]] bool is_secret_with_reference(std::string_view broker_name, std::string_view text);
[[nodiscard]] std::expected<void, std::string> check_stored_references(const Values& set);

}  // namespace moldau::config
