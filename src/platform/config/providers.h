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
  // The error is a sentence that names the file.
  std::function<std::expected<std::string, std::string>(const std::string& path)> read_file;
};

// Whose file it is, and so which keys are read.
enum class SettingsOf : std::uint8_t { kNode, kEdge, kClient };

// Returns an error for each value with a reference that does not resolve, and leaves that value as
// it is. In a setting without effect that is no error. A replacement is not searched again.
[[nodiscard]] std::vector<Problem> resolve_references(Properties& properties,
                                                      const ProviderSources& sources,
                                                      SettingsOf reader = SettingsOf::kNode);

// Whether the text has a ${...}.
[[nodiscard]] bool has_reference(std::string_view text);

// A node resolves nothing that the cluster stores: who may change settings could otherwise make it
// read any file or variable. So a secret with a reference is not stored, and not used.
[[nodiscard]] bool is_secret_with_reference(std::string_view broker_name, std::string_view text);
[[nodiscard]] std::expected<void, std::string> check_stored_references(const Values& set);

}  // namespace moldau::config
