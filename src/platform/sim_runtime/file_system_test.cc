// What a power loss may take from a file system, told before it comes.
#include "sim_runtime/file_system.h"

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

TEST(FileSystem, CountsWhatIsNotSynced) {
  FileSystem files;
  const InodeRef root = files.find("/").value();
  const auto file =
      files.open(files.place("/file").value(), rt::OpenMode::kCreateNew, base::Timestamp(1));
  ASSERT_TRUE(file.has_value());
  EXPECT_EQ(files.unsynced(), 1U) << "its name";
  FileContent& content = (*file)->content;
  content.write(0, std::vector<std::byte>(3));
  content.write(3, std::vector<std::byte>(3));
  EXPECT_EQ(files.unsynced(), 2U) << "its name and its bytes";
  files.sync_directory(*root, files.version());
  EXPECT_EQ(files.unsynced(), 1U);
  content.make_durable(content.version());
  EXPECT_EQ(files.unsynced(), 0U);
}

}  // namespace
}  // namespace moldau::sim
