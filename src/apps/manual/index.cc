#include "manual/index.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <ranges>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/nearest_word.h"
#include "base/text.h"

namespace moldau::manual {
namespace {

constexpr std::string_view kFrontPage = "README.md";
constexpr std::string_view kFrontPageName = "manual";

// The pages whose tables have a row for each name.
bool lists_names(const Page& page) {
  constexpr std::string_view kPaths[] = {"reference/configuration.md", "reference/findings.md",
                                         "reference/keys-without-effect.md",
                                         "reference/metrics.md"};
  return std::ranges::count(kPaths, page.path) > 0;
}

std::string_view without_extension(std::string_view path) {
  return path.ends_with(".md") ? path.substr(0, path.size() - 3) : path;
}

std::string_view short_name(const Page& page) {
  if (page.path == kFrontPage) return kFrontPageName;
  return without_extension(page.path.substr(page.path.find('/') + 1));
}

// A metric's labels are no part of its name.
std::vector<std::string> names_in(std::string_view cell) {
  std::vector<std::string> names;
  bool in_code = false;
  for (const auto part : std::views::split(cell, '`')) {
    const std::string_view text(part.begin(), part.end());
    if (in_code) names.emplace_back(text.substr(0, text.find('{')));
    in_code = !in_code;
  }
  return names;
}

// In small letters, with a blank before each word, so that a search can match beginnings of words.
std::string searchable(std::string_view text) {
  std::string words = " ";
  for (const char c : text) {
    const bool is_capital = c >= 'A' && c <= 'Z';
    const bool is_ascii = static_cast<unsigned char>(c) < 0x80;
    if (is_capital || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || !is_ascii) {
      words += base::lower(c);
    } else if (words.back() != ' ') {
      words += ' ';
    }
  }
  if (words.back() == ' ') words.pop_back();
  return words;
}

// So that "lagging" finds "lag", and "restore" finds "restoring".
std::string stem_of(std::string word) {
  constexpr std::size_t kLettersMin = 3;
  for (const std::string_view ending : {"ing", "ed", "es", "s", "e"}) {
    if (!word.ends_with(ending) || word.size() <= kLettersMin + ending.size()) continue;
    word.resize(word.size() - ending.size());
    if (word.size() > kLettersMin + 1 && word.back() == word[word.size() - 2]) word.pop_back();
    break;
  }
  return word;
}

// A stem, and those that people use for the same thing.
std::vector<std::string> stems_for(const std::string& word) {
  static constexpr std::string_view kAlike[] = {
      "node,broker,server", "dead,lost,died,gone", "tls,ssl",
      "failback,fail back", "lag,behind",          "enable,turn on,set up"};
  const std::string stem = stem_of(word);
  for (const std::string_view words : kAlike) {
    std::vector<std::string> stems;
    for (const auto part : std::views::split(words, ',')) {
      stems.push_back(stem_of(searchable({part.begin(), part.end()})));
    }
    if (std::ranges::count(stems, stem) > 0) return stems;
  }
  return {stem};
}

bool is_filler(std::string_view word) {
  constexpr std::string_view kFillers[] = {" a",   " an",  " are", " can",  " do",  " does", " for",
                                           " how", " i",   " in",  " is",   " it",  " my",   " of",
                                           " on",  " the", " to",  " what", " why", " with"};
  return word.empty() || std::ranges::count(kFillers, word) > 0;
}

std::size_t occurrences(std::string_view text, std::string_view stem) {
  std::size_t count = 0;
  for (std::size_t at = 0; (at = text.find(stem, at)) != std::string_view::npos; ++at) ++count;
  return count;
}

struct Candidate {
  const Entry* entry;
  std::string title;
  std::string heading;
  std::string body;
  std::size_t words_found = 0;
  double score = 0;

  // A word in the heading outweighs any number of them in the text, the more so in a short one.
  [[nodiscard]] double weight(std::span<const std::string> stems) const {
    double best = 0;
    for (const std::string& stem : stems) {
      const auto in_body = static_cast<double>(occurrences(body, stem));
      double sum = (title.contains(stem) ? 1 : 0) + (2 * in_body / (in_body + 2));
      if (heading.contains(stem)) sum += 3 + (2 / static_cast<double>(occurrences(heading, " ")));
      best = std::max(best, sum);
    }
    return best;
  }
};

Candidate candidate_of(const Entry& entry, std::string_view title) {
  Candidate made{.entry = &entry, .title = searchable(title), .heading = {}, .body = {}};
  if (entry.level > 0) made.heading = searchable(entry.heading);
  for (const std::string& name : entry.names) made.heading += searchable(name);
  for (const Block& block : entry.blocks) {
    const bool is_table = block.kind == Block::Kind::kTable;
    // The rows of such a table are entries of their own.
    if (is_table && entry.level > 0 && lists_names(*entry.page)) continue;
    for (const auto line : block.lines | std::views::drop(entry.level == 0 ? 1 : 0)) {
      made.body += searchable(line);
    }
  }
  return made;
}

// Adds a word to the scores. A rare word counts more. Returns false if no candidate has it.
bool add_word(std::vector<Candidate>& candidates, std::span<const std::string> stems) {
  std::vector<std::pair<Candidate*, double>> having;
  for (Candidate& each : candidates) {
    if (const double weight = each.weight(stems); weight > 0) having.emplace_back(&each, weight);
  }
  for (const auto& [each, weight] : having) {
    const double rarity =
        std::log1p(static_cast<double>(candidates.size()) / static_cast<double>(having.size()));
    // The pages of these two folders say what to do.
    const std::string_view path = each->entry->page->path;
    const bool instructs = path.starts_with("using/") || path.starts_with("operating/");
    each->score += weight * rarity * (instructs ? 1 : 0.4);
    ++each->words_found;
  }
  return !having.empty();
}

// Without the heading, the targets of links, and the marks of code and of bold text.
std::string plain_text_of(const Entry& entry) {
  std::string markdown;
  for (const Block& block : entry.blocks) {
    if (block.kind == Block::Kind::kHeading) continue;
    const bool is_table = block.kind == Block::Kind::kTable;
    for (const std::string_view line : block.lines | std::views::drop(is_table ? 1 : 0)) {
      markdown += (is_table ? base::join(cells_of(line), " · ") : std::string(line)) + ' ';
    }
  }
  std::string text;
  std::string_view rest = markdown;
  while (const auto link = first_link(rest)) {
    text.append(rest.substr(0, link->begin)).append(link->label);
    rest.remove_prefix(link->end);
  }
  text += rest;
  std::erase(text, '`');
  for (std::size_t at = 0; (at = text.find("**", at)) != std::string::npos;) text.erase(at, 2);
  return text;
}

}  // namespace

Index::Index(std::span<const Page> pages, std::span<const std::string_view> commands)
    : commands_(commands.begin(), commands.end()) {
  for (const Page& page : pages) add_page(page);
  for (const Entry& each : sections_) {
    if (lists_names(*each.page)) add_rows(each);
  }
}

void Index::add_page(const Page& page) {
  std::map<std::string, int> seen;
  for (Block& block : blocks_of(page.text)) {
    if (block.kind == Block::Kind::kHeading) {
      Entry entry{.page = &page, .heading = block.lines.front(), .level = block.indent};
      const std::string anchor = anchor_of(entry.heading);
      const int before = seen[anchor]++;
      if (entry.level > 1) {
        entry.anchor = before == 0 ? anchor : anchor + "-" + std::to_string(before);
      }
      sections_.push_back(std::move(entry));
    }
    ASSERT(!seen.empty());  // A page begins with its title.
    sections_.back().blocks.push_back(std::move(block));
  }
}

void Index::add_rows(const Entry& section) {
  for (const Block& table : section.blocks) {
    if (table.kind != Block::Kind::kTable) continue;
    for (const std::string_view line : table.lines | std::views::drop(1)) {
      const std::vector<std::string> cells = cells_of(line);
      if (cells.empty() || !cells.front().starts_with('`')) continue;
      rows_.push_back({.page = section.page,
                       .heading = section.heading,
                       .names = names_in(cells.front()),
                       .blocks = {{.kind = table.kind, .lines = {table.lines.front(), line}}}});
    }
  }
}

const Entry* Index::section(std::string_view address) const {
  const std::size_t mark = std::min(address.find('#'), address.size());
  const std::string_view anchor = address.substr(std::min(mark + 1, address.size()));
  std::string_view name = without_extension(address.substr(0, mark));
  if (name.starts_with("docs/")) name.remove_prefix(5);
  const auto found = std::ranges::find_if(sections_, [&](const Entry& each) {
    return (without_extension(each.page->path) == name || short_name(*each.page) == name) &&
           (each.anchor == anchor || (each.level == 1 && anchor_of(each.heading) == anchor));
  });
  return found == sections_.end() ? nullptr : &*found;
}

const Entry* Index::follow(const Page& from, std::string_view target) const {
  if (target.starts_with('#')) return section(std::string(from.path) + std::string(target));
  std::string_view folder = from.path.substr(0, from.path.find('/') + 1);
  if (target.starts_with("../") && !folder.empty()) {
    target.remove_prefix(3);
    folder = {};
  }
  const std::string path = std::string(folder) + std::string(target);
  const Entry* found = section(path);
  return found != nullptr && path.starts_with(found->page->path) ? found : nullptr;
}

std::span<const Entry> Index::with_subsections(const Entry& section) const {
  const std::span<const Entry> rest(&section, sections_.data() + sections_.size());
  const auto next = std::ranges::find_if(
      rest.subspan(1), [&](const Entry& each) { return each.level <= section.level; });
  return {rest.begin(), next};
}

std::vector<const Entry*> Index::rows(std::string_view name) const {
  std::vector<const Entry*> found;
  for (const Entry& row : rows_) {
    if (std::ranges::count(row.names, name) > 0) found.push_back(&row);
  }
  return found;
}

Index::Search Index::search(std::span<const std::string> words) const {
  std::vector<Candidate> candidates;
  for (const Entry& each : sections_) candidates.push_back(candidate_of(each, title(*each.page)));
  for (const Entry& each : rows_) candidates.push_back(candidate_of(each, {}));
  Search result;
  std::string phrase;
  std::size_t words_sought = 0;
  for (const std::string& word : words) {
    const std::string plain = searchable(word);
    phrase += plain;
    if (is_filler(plain) && words.size() > 1) continue;
    ++words_sought;
    const auto stems = plain.empty() ? std::vector<std::string>() : stems_for(plain);
    if (!add_word(candidates, stems)) result.unknown.push_back(word);
    result.stems.insert(result.stems.end(), stems.begin(), stems.end());
  }
  // So many words in a row are most often a message that somebody has pasted.
  constexpr std::size_t kPhraseWordsMin = 3;
  for (Candidate& each : candidates) {
    if (words.size() >= kPhraseWordsMin && each.body.contains(phrase)) each.score *= 3;
  }
  std::ranges::sort(candidates, std::greater(), [](const Candidate& each) {
    return std::tie(each.words_found, each.score, each.entry->page->path, each.entry->heading);
  });
  for (const Candidate& each : candidates) {
    if (each.words_found == 0 || each.words_found < candidates.front().words_found) break;
    result.found.push_back(each.entry);
    result.complete = each.words_found == words_sought;
  }
  return result;
}

std::optional<std::string> Index::nearest(std::string_view word) const {
  std::vector<std::string_view> names = commands_;
  std::string headings;
  for (const Entry& each : sections_) {
    if (each.level == 1) names.push_back(short_name(*each.page));
    headings += searchable(each.heading);
  }
  for (const Entry& row : rows_) names.insert(names.end(), row.names.begin(), row.names.end());
  for (const auto part : std::views::split(std::string_view(headings), ' ')) {
    names.emplace_back(part.begin(), part.end());
  }
  return std::optional<std::string>(base::nearest_word(word, names));
}

std::string Index::address(const Entry& entry) const {
  if (!entry.names.empty()) return entry.names.front();
  const std::string_view name = short_name(*entry.page);
  const bool is_taken = section(name)->page != entry.page ||
                        (entry.anchor.empty() && std::ranges::count(commands_, name) > 0);
  const std::string page(is_taken ? without_extension(entry.page->path) : name);
  return entry.anchor.empty() ? page : page + "#" + entry.anchor;
}

std::string_view Index::title(const Page& page) const {
  return std::ranges::find(sections_, &page, &Entry::page)->heading;
}

std::vector<std::string> words_to_look_up(std::span<const std::string> texts) {
  std::vector<std::string> words;
  for (const std::string& text : texts) {
    for (const auto word : std::views::split(text, ' ')) {
      if (!word.empty()) words.emplace_back(word.begin(), word.end());
    }
  }
  return words;
}

std::vector<std::string> excerpt_of(const Entry& entry, std::span<const std::string> stems) {
  constexpr std::size_t kWordsBefore = 10;
  constexpr std::size_t kWordsShown = 36;
  const std::string text = plain_text_of(entry);
  const std::vector<std::string> words = words_to_look_up({&text, 1});
  const auto matches = [stems](const std::string& word) {
    const std::string plain = searchable(word);
    return std::ranges::any_of(stems, [&](const auto& stem) { return plain.contains(stem); });
  };
  const auto first = static_cast<std::size_t>(std::ranges::find_if(words, matches) - words.begin());
  const std::size_t begin = first == words.size() ? 0 : first - std::min(first, kWordsBefore);
  const std::size_t end = std::min(begin + kWordsShown, words.size());
  std::vector<std::string> parts{begin > 0 ? "… " : ""};
  for (std::size_t at = begin; at < end; ++at) {
    if (at > begin) parts.back() += ' ';
    if (matches(words[at])) {
      parts.insert(parts.end(), {words[at], std::string()});
    } else {
      parts.back() += words[at];
    }
  }
  if (end < words.size()) parts.back() += " …";
  return parts;
}

}  // namespace moldau::manual
