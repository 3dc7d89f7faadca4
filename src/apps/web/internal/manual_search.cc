#include "web/internal/manual_search.h"

#include <ranges>
#include <vector>

#include "manual/index.h"
#include "web/internal/call.h"

namespace moldau::web {
namespace {

constexpr std::size_t kManualResultsMax = 30;

json::object manual_result(const manual::Index& index, const manual::Entry& entry,
                           std::span<const std::string> stems) {
  const std::string page = "docs/" + std::string(entry.page->path);
  return {{"manual", entry.anchor.empty() ? page : page + "#" + entry.anchor},
          {"title", index.title(*entry.page)},
          {"heading", entry.level > 1 ? json::value(entry.heading) : json::value()},
          {"name", entry.names.empty() ? json::value() : json::value(entry.names.front())},
          {"excerpt", texts_document(manual::excerpt_of(entry, stems))}};
}

}  // namespace

json::object search_manual(const std::string& text) {
  const manual::Index index(manual::pages(), {});
  const std::vector<std::string> words = manual::words_to_look_up({&text, 1});
  manual::Index::Search search = index.search(words);
  if (words.size() == 1) {
    // For the name of a row or a page, `moldau help` prints that and does not search.
    std::vector<const manual::Entry*> named = index.rows(words.front());
    if (const manual::Entry* page = index.section(words.front())) named.push_back(page);
    for (const manual::Entry* entry : named) std::erase(search.found, entry);
    search.found.insert(search.found.begin(), named.begin(), named.end());
    search.complete = !search.found.empty();
  }
  json::array items;
  for (const manual::Entry* entry : std::views::take(search.found, kManualResultsMax)) {
    items.push_back(manual_result(index, *entry, search.stems));
  }
  return {
      {"total", search.found.size()}, {"complete", search.complete}, {"items", std::move(items)}};
}

}  // namespace moldau::web
