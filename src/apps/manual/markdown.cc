#include "manual/markdown.h"

#include <algorithm>
#include <ranges>

#include "base/text.h"

namespace moldau::manual {
namespace {

constexpr std::size_t kNowhere = std::string_view::npos;

std::size_t indent_of(std::string_view line) {
  return std::min(line.find_first_not_of(' '), line.size());
}

// "-" or "12." if the text begins an item of a list.
std::string_view marker_of(std::string_view text) {
  if (text.starts_with("- ")) return text.substr(0, 1);
  const std::size_t digits = text.find_first_not_of("0123456789");
  if (digits == 0 || digits == kNowhere || !text.substr(digits).starts_with(". ")) return {};
  return text.substr(0, digits + 1);
}

// Adds a line outside code. `continues` says that the line before it had text.
void add_line(std::vector<Block>& blocks, std::string_view line, bool continues) {
  using enum Block::Kind;
  const std::size_t indent = indent_of(line);
  const std::string_view text = line.substr(indent);
  const std::size_t level = text.find_first_not_of('#');
  const Block::Kind open = continues ? blocks.back().kind : kHeading;
  if (level != 0 && level != kNowhere && text[level] == ' ') {
    blocks.push_back({.kind = kHeading, .indent = level, .lines = {text.substr(level + 1)}});
  } else if (text.starts_with('|')) {
    if (open != kTable) blocks.push_back({.kind = kTable, .indent = indent});
    if (text.find_first_not_of("|-: ") != kNowhere || blocks.back().lines.empty()) {
      blocks.back().lines.push_back(text);
    }
  } else if (const std::string_view marker = marker_of(text); !marker.empty()) {
    blocks.push_back({.kind = kItem,
                      .indent = indent,
                      .marker = marker,
                      .lines = {text.substr(marker.size() + 1)}});
  } else if (open == kParagraph || open == kItem) {
    blocks.back().lines.push_back(text);
  } else {
    blocks.push_back({.kind = kParagraph, .indent = indent, .lines = {text}});
  }
}

}  // namespace

std::vector<Block> blocks_of(std::string_view text) {
  std::vector<Block> blocks;
  bool in_code = false;
  bool continues = false;
  for (const auto part : std::views::split(text, '\n')) {
    const std::string_view line(part.begin(), part.end());
    const std::string_view words = line.substr(indent_of(line));
    if (words.starts_with("```")) {
      in_code = !in_code;
      if (in_code) blocks.push_back({.kind = Block::Kind::kCode, .indent = indent_of(line)});
      continues = false;
    } else if (in_code) {
      blocks.back().lines.push_back(line.substr(std::min(indent_of(line), blocks.back().indent)));
    } else if (words.empty() || words == ">" || words.starts_with("<!--") ||
               words.starts_with("![")) {
      continues = false;
    } else {
      add_line(blocks, words.starts_with("> ") ? words.substr(2) : line, continues);
      continues = true;
    }
  }
  return blocks;
}

std::string anchor_of(std::string_view heading) {
  std::string anchor;
  for (const char c : heading) {
    if (c >= 'A' && c <= 'Z') {
      anchor += base::lower(c);
    } else if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-') {
      anchor += c;
    } else if (c == ' ') {
      anchor += '-';
    }
  }
  return anchor;
}

std::vector<std::string> cells_of(std::string_view row) {
  std::vector<std::string> cells;
  std::string cell;
  for (std::size_t at = 1; at < row.size(); ++at) {
    if (row.substr(at).starts_with("\\|")) {
      cell += row[++at];
    } else if (row[at] == '|') {
      cell.erase(cell.find_last_not_of(' ') + 1);
      cells.push_back(cell.substr(indent_of(cell)));
      cell.clear();
    } else {
      cell += row[at];
    }
  }
  return cells;
}

std::optional<Link> first_link(std::string_view text) {
  bool in_code = false;
  std::size_t open = kNowhere;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '`') in_code = !in_code;
    if (in_code) continue;
    if (text[at] == '[') open = at;
    if (open == kNowhere || !text.substr(at).starts_with("](")) continue;
    const std::size_t close = text.find(')', at);
    if (close == kNowhere) break;
    return Link{.begin = open,
                .end = close + 1,
                .label = text.substr(open + 1, at - open - 1),
                .target = text.substr(at + 2, close - at - 2)};
  }
  return std::nullopt;
}

}  // namespace moldau::manual
