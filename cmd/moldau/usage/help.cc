#include "cmd/moldau/usage/help.h"

#include <algorithm>
#include <cstdio>
#include <ranges>
#include <unistd.h>
#include <vector>

#include <fmt/core.h>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/usage/pager.h"
#include "manual/index.h"
#include "manual/terminal.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kSectionsFoundMax = 12;
constexpr std::size_t kSectionsRelatedMax = 5;
// Longer lines are hard to read, and shorter ones have no room for a command.
constexpr std::size_t kHelpColumnsMin = 40;
constexpr std::size_t kHelpColumnsMax = 100;

using ManualEntries = std::vector<const manual::Entry*>;

std::string related_sections(const manual::Index& index, std::span<const std::string> words,
                             const manual::Entry* shown = nullptr) {
  ManualEntries found = index.search(words).found;
  std::erase_if(found, [shown](const manual::Entry* each) {
    return each == shown || each->page->path.starts_with("reference/");
  });
  if (const manual::Entry* page = words.size() == 1 ? index.section(words.front()) : nullptr) {
    std::erase(found, page);
    found.insert(found.begin(), page);
  }
  found.resize(std::min(found.size(), kSectionsRelatedMax));
  return found.empty() ? "" : "\nIn the manual:\n\n" + manual::list_of(index, found);
}

// A finding's row links to the section that says what to do.
const manual::Entry* section_of_finding(const manual::Index& index, const manual::Entry& row) {
  if (row.page->path != "reference/findings.md") return nullptr;
  const auto link = manual::first_link(row.blocks.front().lines.back());
  return link ? index.follow(*row.page, link->target) : nullptr;
}

std::string text_of_name(const manual::Index& index, const std::string& name,
                         manual::Screen screen) {
  // A finding may have the name of a page, which then is its advice.
  const manual::Entry* page = index.section(name);
  const manual::Entry* advice = page;
  std::vector<manual::Entry> entries;
  for (const manual::Entry* row : index.rows(name)) {
    entries.push_back(*row);
    if (advice == nullptr) advice = section_of_finding(index, *row);
  }
  if (advice != nullptr) {
    std::ranges::copy(index.with_subsections(*advice), std::back_inserter(entries));
  }
  const std::string text = manual::text_of(index, entries, screen);
  if (page != nullptr || entries.empty()) return text;
  return text + related_sections(index, {&name, 1}, advice);
}

int refuse_unknown_word(const manual::Index& index, const std::string& word) {
  const auto page = index.section(word.substr(0, word.find('#')));
  const auto near = page != nullptr ? index.address(*page) : index.nearest(word);
  print_error(fmt::format("the manual has nothing on '{}'", word),
              (near ? "Did you mean `moldau help " + *near + "`? " : "") +
                  "`moldau help manual` lists its pages.");
  return kExitUsage;
}

}  // namespace

int print_manual(std::span<const std::string> arguments,
                 std::span<const std::string_view> commands) {
  const manual::Index index(manual::pages(), commands);
  const std::vector<std::string> words = manual::words_to_look_up(arguments);
  const manual::Screen screen{.columns = std::clamp(terminal_columns().value_or(kHelpColumnsMax),
                                                    kHelpColumnsMin, kHelpColumnsMax),
                              .bold = !coloured("", Colour::kBold).empty()};
  std::string text = words.size() == 1 ? text_of_name(index, words.front(), screen) : "";
  if (text.empty()) {
    manual::Index::Search search = index.search(words);
    if (!search.unknown.empty()) {
      const int code = refuse_unknown_word(index, search.unknown.front());
      if (!search.found.empty()) name_related_sections(arguments, commands);
      return code;
    }
    if (search.found.empty()) return refuse_unknown_word(index, arguments.front());
    const std::size_t more = search.found.size() - std::min(search.found.size(), kSectionsFoundMax);
    search.found.resize(search.found.size() - more);
    text = manual::list_of(index, search.found);
    if (more > 0) text += fmt::format("\nAnd {} more. A further word narrows the search.\n", more);
  }
  print_paged(text);
  return kExitDone;
}

void name_related_sections(std::span<const std::string> arguments,
                           std::span<const std::string_view> commands) {
  std::fflush(stdout);
  const manual::Index index(manual::pages(), commands);
  fmt::print(stderr, "{}", related_sections(index, manual::words_to_look_up(arguments)));
}

}  // namespace moldau::cmd
