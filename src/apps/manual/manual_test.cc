#include <gtest/gtest.h>

#include "manual/index.h"
#include "manual/terminal.h"

namespace moldau::manual {
namespace {

constexpr Page kPages[] = {
    {"operating/disks.md",
     "# Disks\n\nA node syncs.\nSee [sizes](cluster.md) and `[a](b)`.\n\n"
     "## A full disk\n\n> **Never** remove [segments](#files), says [a "
     "note](../internals/x.md).\n\n"
     "1. Run this, which is a long step:\n\n   ```bash\n   # not a heading\n     df -h\n   ```\n"
     "2. Wait.\n\n### Files\n\n| file | has |\n|---|--:|\n| `a\\|b` | 1 |\n\n"
     "## Files\n\nA lagging disk is not full.\n"},
    {"operating/cluster.md", "# Clusters\n\n## Restore a node\n\nIts disk is new.\n"},
    {"reference/metrics.md",
     "# Metrics\n\n## Node\n\n| metric | type | |\n|---|---|---|\n"
     "| `disk_free{dir}`, `free` | gauge | Bytes that are left. |\n"}};
constexpr std::string_view kCommands[] = {"cluster"};

std::string shown(std::string_view address, Screen screen = {}) {
  const Index index(kPages, kCommands);
  const Entry* found = index.section(address);
  return found == nullptr ? "none" : text_of(index, index.with_subsections(*found), screen);
}

std::string found_by(const std::vector<std::string>& words) {
  const Index index(kPages, kCommands);
  const Index::Search search = index.search(words);
  std::string text;
  for (const Entry* entry : search.found) text += index.address(*entry) + " ";
  for (const std::string& word : search.unknown) text += "?" + word;
  return text;
}

TEST(ManualTest, ASectionComesWithThoseBelowIt) {
  EXPECT_EQ(shown("disks#a-full-disk", {.columns = 32}),
            "## A full disk\n\n**Never** remove segments\n(`moldau help disks#files`),\n"
            "says a note.\n\n1. Run this, which is a long\n   step:\n\n"
            "       # not a heading\n         df -h\n\n"
            "2. Wait.\n\n### Files\n\nfile   has\n`a|b`  1\n");
  EXPECT_EQ(shown("operating/disks.md#files-1"), "## Files\n\nA lagging disk is not full.\n");
  EXPECT_EQ(shown("operating/disks"), shown("disks"));
  EXPECT_EQ(shown("disks#none"), "none");
  EXPECT_EQ(shown("using/disks"), "none");
}

TEST(ManualTest, ASearchSaysWhetherOneEntryHasAllWords) {
  const Index index(kPages, kCommands);
  const auto is_complete = [&index](const std::string& text) {
    return index.search(words_to_look_up({&text, 1})).complete;
  };
  EXPECT_TRUE(is_complete("my  disk is full"));
  EXPECT_FALSE(is_complete("lagging restore"));
  EXPECT_FALSE(is_complete("disk zzyzx"));
}

TEST(ManualTest, AnExcerptIsPlainTextWhoseEverySecondPartMatches) {
  using Parts = std::vector<std::string>;
  const Index index(kPages, kCommands);
  const auto excerpt = [&index](const Entry* entry, const std::string& word) {
    return excerpt_of(*entry, index.search({&word, 1}).stems);
  };
  EXPECT_EQ(excerpt(index.section("disks"), "broker"),
            (Parts{"A ", "node", " syncs. See sizes and [a](b)."}));
  EXPECT_EQ(excerpt(index.rows("free").front(), "byte"),
            (Parts{"disk_free{dir}, free · gauge · ", "Bytes", " that are left."}));
  const Entry* steps = index.section("disks#a-full-disk");
  EXPECT_TRUE(excerpt(steps, "zzyzx").front().starts_with("Never remove segments"));
  EXPECT_TRUE(excerpt(steps, "wait").front().starts_with("… "));
}

TEST(ManualTest, ALinkAvoidsTheNameOfACommand) {
  EXPECT_TRUE(shown("disks").starts_with(
      "# Disks\n\nA node syncs. See sizes (`moldau help operating/cluster`) and `[a](b)`.\n"));
}

TEST(ManualTest, ANarrowScreenGetsATableRowByRow) {
  EXPECT_EQ(shown("disks#files", {.columns = 9}),
            "### Files\n\nfile:\n  `a|b`\n    has:\n      1\n");
  EXPECT_TRUE(shown("disks#a-full-disk", {.bold = true}).contains("\x1b[1mNever\x1b[22m remove"));
}

TEST(ManualTest, ARowIsFoundByEachOfItsNames) {
  const Index index(kPages, kCommands);
  ASSERT_EQ(index.rows("disk_free").size(), 1U);
  EXPECT_EQ(index.rows("free"), index.rows("disk_free"));
  EXPECT_EQ(text_of(index, {index.rows("free").front(), 1}, {}),
            "Metrics: Node\n\nmetric: `disk_free{dir}`, `free`\n    type: gauge\n"
            "    Bytes that are left.\n");
}

TEST(ManualTest, HeadingsComeFirstAndEndingsDoNotCount) {
  EXPECT_EQ(found_by({"my", "Disks", "are", "full"}), "disks#a-full-disk disks#files-1 ");
  EXPECT_EQ(found_by({"restoring"}), "cluster#restore-a-node ");
  EXPECT_EQ(found_by({"restore", "broker"}), "cluster#restore-a-node ");
  EXPECT_EQ(found_by({"lags"}), "disks#files-1 ");
  EXPECT_EQ(found_by({"left"}), "disk_free ");
  EXPECT_EQ(found_by({"restroe"}), "?restroe");
  EXPECT_EQ(Index(kPages, kCommands).nearest("restoer"), "restore");
}

// So this reader and tools/tidy agree on the anchors.
TEST(ManualTest, EachLinkBetweenTheEmbeddedPagesCanBeFollowed) {
  const Index index(pages(), {});
  std::size_t followed = 0;
  for (const Page& page : pages()) {
    for (const Entry& section : index.with_subsections(*index.section(page.path))) {
      EXPECT_EQ(index.section(index.address(section)), &section) << index.address(section);
      for (const Block& block : section.blocks) {
        if (block.kind == Block::Kind::kCode) continue;
        for (std::string_view line : block.lines) {
          for (; const auto link = first_link(line); line.remove_prefix(link->end)) {
            const std::string_view file = link->target.substr(0, link->target.find('#'));
            if (!file.empty() && index.follow(page, file) == nullptr) continue;
            EXPECT_NE(index.follow(page, link->target), nullptr) << page.path << link->target;
            ++followed;
          }
        }
      }
    }
  }
  EXPECT_GT(followed, pages().size());
}

}  // namespace
}  // namespace moldau::manual
