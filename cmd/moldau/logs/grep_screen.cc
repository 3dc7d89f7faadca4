// RE2's prefilter knows which pieces of text, its atoms, a match needs.
#include "cmd/moldau/logs/grep_screen.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include <re2/filtered_re2.h>
#include <re2/re2.h>

#include "logformat/log_line.h"

namespace moldau::cmd {
namespace {

// Choosing among them takes quadratic time.
constexpr std::size_t kScreenAtomsMax = 1000;

// A word may be in every line, as "time" is. So there are several lists, of other words if
// possible.
constexpr std::size_t kScreenListsMax = 3;

struct ScreenAtom {
  int id = 0;
  std::string word;
  int lists = 0;  // that have it
};

// An expression for words of which each match has one. Empty if there are no such words.
std::string next_word_list(const re2::FilteredRE2& filter, std::vector<ScreenAtom>& atoms) {
  // In this order atoms are taken for granted, as long as a match still needs one of the others.
  std::ranges::sort(atoms, {}, [](const ScreenAtom& atom) {
    return std::tuple(!atom.word.empty(), -atom.lists, atom.word.size(), atom.id);
  });
  std::vector<int> granted;
  std::string any;
  bool is_new = false;
  for (ScreenAtom& atom : atoms) {
    granted.push_back(atom.id);
    std::vector<int> possible;
    filter.AllPotentials(granted, &possible);
    if (possible.empty()) continue;
    if (atom.word.empty()) return {};
    granted.pop_back();
    if (atom.lists++ == 0) is_new = true;
    any.append(any.empty() ? "(?i)" : "|").append(re2::RE2::QuoteMeta(atom.word));
  }
  return is_new ? any : "";
}

}  // namespace

GrepScreen::GrepScreen(const re2::RE2& grep) {
  re2::FilteredRE2 filter(1);
  int id = 0;
  if (filter.Add(grep.pattern(), grep.options(), &id) != re2::RE2::NoError) return;
  std::vector<std::string> texts;
  filter.Compile(&texts);
  if (texts.size() > kScreenAtomsMax) return;
  std::vector<ScreenAtom> atoms;
  atoms.reserve(texts.size());
  for (const std::string& text : texts) {
    atoms.push_back({.id = static_cast<int>(atoms.size()),
                     .word = std::string(logformat::longest_verbatim_word(text))});
  }
  while (lists_.size() < kScreenListsMax) {
    const std::string any = next_word_list(filter, atoms);
    auto list = std::make_shared<const re2::RE2>(any, grep.options());
    if (any.empty() || !list->ok()) return;
    lists_.push_back(std::move(list));
  }
}

bool GrepScreen::rules_out(std::string_view value) const {
  return !lists_.empty() && logformat::has_words_verbatim(value) &&
         std::ranges::any_of(lists_, [value](const auto& list) {
           return !re2::RE2::PartialMatch({value.data(), value.size()}, *list);
         });
}

}  // namespace moldau::cmd
