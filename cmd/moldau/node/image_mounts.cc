#include "cmd/moldau/node/image_mounts.h"

#include <algorithm>
#include <filesystem>
#include <sys/stat.h>
#include <system_error>
#include <utility>

#include "base/result.h"
#include "cmd/moldau/node/settings_file.h"

namespace moldau::cmd {
namespace {

bool holds_a_node(const std::string& directory) {
  std::error_code ignored;
  return std::filesystem::exists(directory + "/meta.properties", ignored);
}

// The image has these folders too, so that a new volume gets their owner: only the device tells.
bool is_on_a_volume(std::filesystem::path directory) {
  // A read-only container has a /tmp of its own, which keeps nothing. Podman copies the image's
  // folders into it.
  const bool in_tmp = directory.string().starts_with("/tmp/");
  struct stat around{};
  struct stat own{};
  while (directory.has_relative_path() && ::stat(directory.c_str(), &own) != 0) {
    directory = directory.parent_path();
  }
  return directory.has_relative_path() && ::stat(in_tmp ? "/tmp" : "/", &around) == 0 &&
         own.st_dev != around.st_dev;
}

}  // namespace

std::expected<std::string, std::string> use_mounted_file(config::Properties& properties) {
  for (std::string& path : config::split_list(properties.get("moldau.image.files").value_or(""))) {
    std::error_code unknown;
    // One that cannot be looked at may hold the node's guards.
    if (!std::filesystem::exists(path, unknown) && !unknown) continue;
    config::Properties mounted = TRY(read_settings_file(path));
    for (const auto& [key, property] : properties.entries()) {
      const bool stays =
          key.starts_with("moldau.") || (key == "log.dirs" && !mounted.contains("log.dir"));
      if (stays && !mounted.contains(key)) mounted.set(key, property.value);
    }
    properties = std::move(mounted);
    return std::move(path);
  }
  return "";
}

void choose_data_directories(const std::string& image_dirs, config::Properties& properties,
                             config::AppliedEnvironment& environment) {
  if (image_dirs.empty() || environment.variables.contains("log.dirs")) return;
  std::string named_by = "a mounted file";
  if (const auto variable = environment.variables.find("log.dir");
      variable != environment.variables.end()) {
    named_by = variable->second;
  }
  if (properties.get("log.dirs") == image_dirs) {
    const auto volumes = config::split_list(properties.get("moldau.image.volumes").value_or(""));
    auto volume = std::ranges::find_if(volumes, holds_a_node);
    if (volume == volumes.end()) volume = std::ranges::find_if(volumes, is_on_a_volume);
    if (volume == volumes.end()) return;
    properties.set("log.dirs", *volume);
    named_by = "a mounted volume";
  }
  if (std::ranges::none_of(config::split_list(image_dirs), holds_a_node)) return;
  const std::string wanted(
      properties.get("log.dirs").value_or(properties.get("log.dir").value_or("")));
  properties.set("log.dirs", image_dirs);
  if (wanted == image_dirs) return;
  environment.hints.push_back(
      named_by + " puts the data into " + wanted + ", but this node has its data in " + image_dirs +
      " and keeps using that; to move it, stop the node and move the files");
}

void choose_object_store(config::Properties& properties) {
  const std::string folder = "/var/lib/moldau-tier";
  if (!properties.contains("moldau.image.volumes") ||
      !properties.contains("remote.log.storage.system.enable") ||
      properties.contains("remote.log.storage.manager.class.name") ||
      !properties.get("moldau.tier.url").value_or("").empty()) {
    return;
  }
  std::error_code ignored;
  const bool lasts = std::filesystem::exists(folder, ignored) && is_on_a_volume(folder);
  properties.set("moldau.tier.url", lasts ? "file://" + folder : "none");
}

}  // namespace moldau::cmd
