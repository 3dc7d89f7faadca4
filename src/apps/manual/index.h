// Finds what somebody asks the manual for: a page or a section by its address, a setting, metric or
// finding by its name, and sections by words. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "manual/markdown.h"
#include "manual/pages.h"

namespace moldau::manual {

// A heading with the blocks up to the next one, or a named row of a reference page.
struct Entry {
  const Page* page = nullptr;
  std::string_view heading;             // for a row, that of its table
  std::size_t level = 0;                // of the heading; 0 for a row
  std::string anchor = {};              // empty for a page's title
  std::vector<std::string> names = {};  // of a row
  std::vector<Block> blocks = {};       // for a row, a table that has only this row
};

class Index {
 public:
  // `commands` are the names for which `moldau help` prints a command's help, and so no page.
  Index(std::span<const Page> pages, std::span<const std::string_view> commands);

  // By "disks", "operating/disks" or "docs/operating/disks.md", each with or without "#anchor".
  [[nodiscard]] const Entry* section(std::string_view address) const;
  // The section that a link on that page leads to, or null if it leaves these pages.
  [[nodiscard]] const Entry* follow(const Page& from, std::string_view target) const;
  // A section with those below it. For a title, that is the whole page.
  [[nodiscard]] std::span<const Entry> with_subsections(const Entry& section) const;
  [[nodiscard]] std::vector<const Entry*> rows(std::string_view name) const;

  struct Search {
    std::vector<const Entry*> found;   // the best first
    std::vector<std::string> unknown;  // the words that the manual does not have
    std::vector<std::string> stems;    // of the words and their synonyms, for excerpt_of()
    bool complete = false;             // the found entries have all of the words
  };
  [[nodiscard]] Search search(std::span<const std::string> words) const;
  // The name of a page or row, or else the word of a heading, that is nearest to a mistyped one.
  [[nodiscard]] std::optional<std::string> nearest(std::string_view word) const;

  // The shortest word by which `moldau help` finds this entry.
  [[nodiscard]] std::string address(const Entry& entry) const;
  [[nodiscard]] std::string_view title(const Page& page) const;

 private:
  void add_page(const Page& page);
  void add_rows(const Entry& section);

  std::vector<Entry> sections_;
  std::vector<Entry> rows_;
  std::vector<std::string_view> commands_;
};

// Splits at blanks: an argument in quotes, or the text of a search field, may have several words.
[[nodiscard]] std::vector<std::string> words_to_look_up(std::span<const std::string> texts);

// The entry's plain text around the first word that has one of the stems. Every second part is such
// a word.
[[nodiscard]] std::vector<std::string> excerpt_of(const Entry& entry,
                                                  std::span<const std::string> stems);

}  // namespace moldau::manual
