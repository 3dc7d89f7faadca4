#include "cmd/moldau/node/settings_file.h"

#include <cerrno>
#include <fstream>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "base/result.h"
#include "config/principal.h"

namespace moldau::cmd {
namespace {

// At most one byte more than settings may have: the path may name a segment, or /dev/zero.
std::expected<std::string, std::string> read_start_of(const std::string& path) {
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  std::string bytes(config::kPropertiesBytesMax + 1, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!file.is_open() || file.bad()) {
    const bool missing = errno == ENOENT;
    return std::unexpected(
        "cannot read " + path + ": " +
        (missing ? "is the path right?" : std::generic_category().message(errno)));
  }
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  return bytes;
}

}  // namespace

std::expected<config::Properties, std::string> read_settings_file(const std::string& path) {
  auto parsed = config::Properties::parse(TRY(read_start_of(path)));
  if (parsed) return std::move(*parsed);
  const int line = parsed.error().line;
  return std::unexpected(path + (line > 0 ? ":" + std::to_string(line) : "") + ": " +
                         parsed.error().message);
}

config::ProviderSources process_sources() {
  config::ProviderSources sources{.environment = {}, .read_file = &read_start_of};
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos) continue;
    sources.environment.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return sources;
}

void log_problems(base::Logger& log, const std::vector<config::Problem>& problems,
                  const config::Layers& layers) {
  for (const config::Problem& problem : problems) LOG_WARN(log, "config", "{}", problem.message);
  for (const auto& [key, value] : layers.file) {
    for (const config::Mismatch& mismatch : config::setting_mismatches(key, value)) {
      LOG_WARN(log, "config", "{}", mismatch.text());
    }
  }
}

}  // namespace moldau::cmd
