// Whatever the bytes, parse() ends with a result or an error; what it accepts survives a round trip
// through to_text(), and load() finds a verdict about it.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/assert.h"
#include "config/broker_config.h"
#include "config/environment.h"
#include "config/properties.h"
#include "config/providers.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using moldau::config::Properties;
  const auto parsed = Properties::parse({reinterpret_cast<const char*>(data), size});
  if (!parsed) return 0;
  const auto again = Properties::parse(parsed->to_text("again"));
  ASSERT(again.has_value());
  ASSERT(again->size() == parsed->size());
  for (const auto& [key, property] : parsed->entries()) {
    ASSERT(again->get(key) == std::string_view(property.value));
  }
  // The input is also the environment, and every file that a provider reads.
  moldau::config::ProviderSources sources;
  for (const auto& [key, property] : parsed->entries()) sources.environment[key] = property.value;
  sources.read_file = [&](const std::string&) { return parsed->to_text(); };
  Properties settings = *parsed;
  moldau::config::apply_environment(sources, settings);
  static_cast<void>(moldau::config::resolve_references(settings, sources));
  static_cast<void>(moldau::config::load(settings).ok());
  return 0;
}
