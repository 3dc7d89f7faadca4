#include "sim_runtime/backup.h"

#include "base/assert.h"
#include "sim_runtime/file_system.h"

namespace moldau::sim {

Backup::Backup(Node& node, std::string_view directory) {
  add(node.file_system(), std::string(directory));
}

void Backup::add(FileSystem& files, const std::string& path) {
  const auto inode = files.find(path);
  ASSERT(inode.has_value());
  Entry& entry = entries_.emplace_back(Entry{.path = path});
  if (!(*inode)->is_directory) {
    static_cast<void>((*inode)->content.read(0, entry.bytes.emplace((*inode)->content.size())));
  }
  for (const auto& [name, child] : (*inode)->entries) add(files, path + "/" + name);
}

void Backup::restore(Node& node) const {
  node.wipe(entries_.front().path);
  FileSystem& files = node.file_system();
  for (const Entry& entry : entries_) {
    const auto at = files.place(entry.path);
    ASSERT(at.has_value());
    if (entry.bytes) {
      const auto file = files.open(*at, rt::OpenMode::kCreate, node.wall_now());
      ASSERT(file.has_value());
      FileContent& content = (*file)->content;
      if (!entry.bytes->empty()) content.write(0, *entry.bytes);
      content.make_durable(content.version());
    } else {
      const bool made = files.make_directory(*at, node.wall_now()).has_value();
      ASSERT(made);
    }
    files.sync_directory(*at->directory, files.version());
  }
}

}  // namespace moldau::sim
