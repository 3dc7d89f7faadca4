#include "manual/terminal.h"

#include <algorithm>
#include <numeric>
#include <ranges>
#include <vector>

#include "base/utf8.h"

namespace moldau::manual {
namespace {

constexpr std::string_view kBold = "\x1b[1m";
constexpr std::string_view kNotBold = "\x1b[22m";
constexpr std::size_t kColumnGap = 2;

// In characters of UTF-8, without escape codes.
std::size_t width_of(std::string_view text) {
  std::size_t width = base::utf8_length(text);
  for (std::size_t at = 0; (at = text.find('\x1b', at)) != std::string_view::npos; ++at) {
    width -= text.find('m', at) + 1 - at;
  }
  return width;
}

// A command in backticks stays on one line, unless it is long.
std::vector<std::string> words_of(std::string_view text, std::size_t columns) {
  std::vector<std::string> words;
  for (const auto part : std::views::split(text, ' ')) {
    const bool joins = !words.empty() && std::ranges::count(words.back(), '`') % 2 == 1 &&
                       words.back().size() + part.size() < columns;
    if (joins) {
      words.back() += ' ';
    } else if (part.empty()) {
      continue;
    } else {
      words.emplace_back();
    }
    words.back().append(part.begin(), part.end());
  }
  return words;
}

class Printer {
 public:
  Printer(const Index& index, Screen screen) : index_(&index), screen_(screen) {}

  void add(const Entry& entry) {
    page_ = entry.page;
    if (entry.level == 0) {
      separate(false);
      text_ += bold(std::string(index_->title(*page_)) + ": " + std::string(entry.heading)) + '\n';
    }
    for (const Block& block : entry.blocks) {
      separate(block.kind == Block::Kind::kItem);
      add_block(block, entry.level == 0);
    }
  }

  std::string take() { return std::move(text_); }

 private:
  using Row = std::vector<std::string>;

  void separate(bool is_item) {
    if (!text_.empty() && !(is_item && after_item_)) text_ += '\n';
    after_item_ = is_item;
  }

  void add_block(const Block& block, bool by_rows) {
    std::string joined;
    for (const std::string_view line : block.lines) joined.append(line).push_back(' ');
    const std::string indent(block.indent, ' ');
    switch (block.kind) {
      case Block::Kind::kHeading:
        text_ += bold(std::string(block.indent, '#') + ' ' + std::string(block.lines[0])) + '\n';
        return;
      case Block::Kind::kParagraph:
        return wrap(indent, indent.size(), plain(joined));
      case Block::Kind::kItem:
        return wrap(indent + std::string(block.marker) + ' ',
                    indent.size() + block.marker.size() + 1, plain(joined));
      case Block::Kind::kCode:
        return add_code(block, joined.contains("<<") ? "" : indent + "    ");
      case Block::Kind::kTable:
        return add_table(block, by_rows);
    }
  }

  // A here-document gets no indent, because its end has to begin its line.
  void add_code(const Block& code, const std::string& indent) {
    for (const std::string_view line : code.lines) {
      text_.append(line.empty() ? "" : indent).append(line).push_back('\n');
    }
  }

  void add_table(const Block& table, bool by_rows) {
    std::vector<Row> rows;
    std::vector<std::size_t> widths;
    for (const std::string_view line : table.lines) {
      Row& row = rows.emplace_back(cells_of(line));
      row.resize(rows.front().size());
      widths.resize(row.size());
      for (std::size_t at = 0; at < row.size(); ++at) {
        row[at] = plain(row[at]);
        widths[at] = std::max(widths[at], width_of(row[at]) + kColumnGap);
      }
    }
    if (by_rows || std::reduce(widths.begin(), widths.end()) > screen_.columns + kColumnGap) {
      for (std::size_t at = 1; at < rows.size(); ++at) {
        if (at > 1) text_ += '\n';
        add_row_alone(rows.front(), rows[at]);
      }
      return;
    }
    for (const Row& row : rows) {
      std::string line;
      for (std::size_t at = 0; at < row.size(); ++at) {
        line += row[at] + std::string(widths[at] - width_of(row[at]), ' ');
      }
      line.erase(line.find_last_not_of(' ') + 1);
      text_ += (&row == &rows.front() ? bold(line) : line) + '\n';
    }
  }

  void add_row_alone(const Row& heads, const Row& row) {
    for (std::size_t at = 0; at < row.size(); ++at) {
      if (row[at].empty()) continue;
      const std::string label = heads[at].empty() ? "" : heads[at] + ": ";
      wrap(at == 0 ? "" : "    ", at == 0 ? 2 : 6, label + (at == 0 ? bold(row[at]) : row[at]));
    }
  }

  void wrap(std::string line, std::size_t indent, std::string_view text) {
    bool is_empty = true;
    for (const std::string& word : words_of(text, screen_.columns - indent)) {
      if (!is_empty && width_of(line) + 1 + width_of(word) > screen_.columns) {
        text_ += line + '\n';
        line.assign(indent, ' ');
      } else if (!is_empty) {
        line += ' ';
      }
      line += word;
      is_empty = false;
    }
    text_ += line + '\n';
  }

  [[nodiscard]] std::string bold(const std::string& text) const {
    return screen_.bold ? std::string(kBold) + text + std::string(kNotBold) : text;
  }

  [[nodiscard]] std::string plain(std::string_view text) const {
    std::string linked;
    while (const auto link = first_link(text)) {
      linked.append(text.substr(0, link->begin)).append(link->label);
      if (const Entry* target = index_->follow(*page_, link->target)) {
        linked += " (`moldau help " + index_->address(*target) + "`)";
      } else if (link->target.contains("://")) {
        linked += " (" + std::string(link->target) + ")";
      }
      text.remove_prefix(link->end);
    }
    return emphasised(linked.append(text));
  }

  // Without bold text the stars stay, because they mark the warnings.
  [[nodiscard]] std::string emphasised(std::string_view text) const {
    std::string shown;
    bool in_code = false;
    bool in_bold = false;
    for (std::size_t at = 0; at < text.size(); ++at) {
      if (text[at] == '`') in_code = !in_code;
      if (screen_.bold && !in_code && text.substr(at).starts_with("**")) {
        in_bold = !in_bold;
        shown += in_bold ? kBold : kNotBold;
        ++at;
      } else {
        shown += text[at];
      }
    }
    return shown;
  }

  const Index* index_;
  Screen screen_;
  const Page* page_ = nullptr;
  std::string text_;
  bool after_item_ = false;
};

}  // namespace

std::string text_of(const Index& index, std::span<const Entry> entries, Screen screen) {
  Printer printer(index, screen);
  for (const Entry& entry : entries) printer.add(entry);
  return printer.take();
}

std::string list_of(const Index& index, std::span<const Entry* const> entries) {
  std::string text;
  for (const Entry* entry : entries) {
    text += index.title(*entry->page);
    if (entry->level != 1) {
      text += ": " + (entry->level == 0 ? entry->names.front() : std::string(entry->heading));
    }
    text += "\n    moldau help " + index.address(*entry) + '\n';
  }
  return text;
}

}  // namespace moldau::manual
