#include "storage/internal/log/note_files.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage::internal {
namespace {

using namespace testing;

TEST(NoteFiles, HaveFrozenNames) {
  const std::pair<Note, std::string> cases[] = {
      {{NoteKind::kLost, Offset(42)}, ".lost"},
      {{NoteKind::kWanted, Offset(42)}, ".wanted"},
      {{NoteKind::kGone, Offset(42)}, ".gone"},
      {{NoteKind::kUnshared, Offset(42), base::LeaderEpoch(7)}, ".7.unshared"},
      {{NoteKind::kGeneration, Offset(42)}, ".generation"},
      {{NoteKind::kCompacting, Offset(42)}, ".compacting"},
      {{NoteKind::kPurged, Offset(42)}, ".purged"}};
  for (const auto& [note, ending] : cases) {
    const std::string name = "00000000000000000042" + ending;
    EXPECT_EQ(NoteFiles::name_of(note), name);
    EXPECT_EQ(NoteFiles::parse(name), note) << name;
    EXPECT_EQ(NoteFiles::is_copied_by_move(name),
              note.kind != NoteKind::kUnshared && note.kind != NoteKind::kPurged)
        << name;
  }
}

TEST(NoteFiles, IgnoreOtherNames) {
  for (const char* name :
       {"", ".lost", "x.lost", "-1.lost", "1.7.lost", "1.lost.tmp", "99999999999999999999.gone",
        "00000000000000000042.log", "00000000000000000042.unshared", "42.7.unshared",
        "00000000000000000042.x.unshared"}) {
    EXPECT_FALSE(NoteFiles::parse(name).has_value()) << name;
  }
}

TEST(NoteFiles, AreCreatedListedAndRemoved) {
  World world(1);
  const NoteFiles files(world.node->disk(), std::string(kPath));
  const Note note{NoteKind::kLost, Offset(5)};
  // The second time, the note exists.
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(world.run(0, files.create_durably(note)).has_value());
  EXPECT_EQ(world.run(0, files.list()).value(), std::vector{note});
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(world.run(0, files.remove(note)).has_value());
  EXPECT_TRUE(world.run(0, files.list()).value().empty());
}

TEST(NoteFiles, ReplaceANoteWhetherItExistsOrNot) {
  World world(2);
  const NoteFiles files(world.node->disk(), std::string(kPath));
  for (const std::int64_t offset : {1, 2}) {
    const Note next{NoteKind::kPurged, Offset(offset)};
    const Note old{NoteKind::kPurged, Offset(offset - 1)};
    EXPECT_TRUE(world.run(0, files.replace(old, next)).has_value());
    EXPECT_EQ(world.run(0, files.list()).value(), std::vector{next});
  }
}

TEST(NoteFiles, NameThePathInAnError) {
  World world(3);
  const std::string missing = std::string(kPath) + "/missing";
  const NoteFiles files(world.node->disk(), missing);
  const Note note{NoteKind::kGone, Offset(5)};
  const auto created = world.run(0, files.create_durably(note));
  ASSERT_FALSE(created.has_value());
  EXPECT_TRUE(created.error().message.contains(files.path_of(note)));
  const auto listed = world.run(0, files.list());
  ASSERT_FALSE(listed.has_value());
  EXPECT_TRUE(listed.error().message.contains(missing));
}

}  // namespace
}  // namespace moldau::storage::internal
