// Backup is a directory of a simulated node at one moment, as a snapshot of its file system has it:
// with all that the page cache held. Called from outside the loops.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim_runtime/node.h"

namespace moldau::sim {

class Backup {
 public:
  // Copies `directory` with all that is in it. The node may be running.
  Backup(Node& node, std::string_view directory);

  // Replaces the directory with the saved copy, and makes that durable. The node must be down.
  void restore(Node& node) const;

 private:
  struct Entry {
    std::string path;
    std::optional<std::vector<std::byte>> bytes;  // the file's content; nullopt for a directory
  };

  void add(FileSystem& files, const std::string& path);

  std::vector<Entry> entries_;  // each directory before what is in it
};

}  // namespace moldau::sim
