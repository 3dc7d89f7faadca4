// What a compose file for Kafka mounts where those images look for it: a volume for the data, and a
// properties file. Only the file of our image asks for that, by moldau.image.*.
#pragma once

#include <expected>
#include <string>

#include "config/environment.h"
#include "config/properties.h"

namespace moldau::cmd {

// Replaces the image's settings by the first of moldau.image.files that exists, and returns its
// path; empty when there is none.
[[nodiscard]] std::expected<std::string, std::string> use_mounted_file(
    config::Properties& properties);

// After the variables: moves the data to the first of moldau.image.volumes that is on a volume,
// unless a variable or a mounted file names a place. A node never starts empty beside the data that
// it has in `image_dirs`, the log.dirs of the file that it was started with.
void choose_data_directories(const std::string& image_dirs, config::Properties& properties,
                             config::AppliedEnvironment& environment);

// For a node of the image that may tier and names no store: /var/lib/moldau-tier if a volume is
// mounted there, else none. A container's own files would go with it, and the records with them.
void choose_object_store(config::Properties& properties);

}  // namespace moldau::cmd
