// RE2's prefilter knows which pieces of text, its atoms, a match needs.
#include "cmd/moldau/logs/grep_screen.h"

#include <algorithm>
#include <numeric>
#include <string>
#include <vector>

#include <re2/filtered_re2.h>
#include <re2/re2.h>

#include "logformat/log_line.h"

namespace moldau::cmd {
namespace {

// Choosing among them takes quadratic time.
constexpr std::size_t kScreenAtomsMax = 1000;

// Each match has one of them, in some case. None if that cannot be said of any words.
std::vector<std::string> words_needed_by(const re2::RE2& grep) {
  re2::FilteredRE2 filter(1);
  int id = 0;
  if (filter.Add(grep.pattern(), grep.options(), &id) != re2::RE2::NoError) return {};
  std::vector<std::string> atoms;
  filter.Compile(&atoms);
  if (atoms.size() > kScreenAtomsMax) return {};
  for (std::string& atom : atoms) atom = std::string(logformat::longest_verbatim_word(atom));
  const auto word_of = [&atoms](int atom) -> auto& {
    return atoms[static_cast<std::size_t>(atom)];
  };
  std::vector<int> order(atoms.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, {}, [&](int atom) { return word_of(atom).size(); });
  // Short words are in many lines. So as many as can be are taken for granted, while a match still
  // needs one of the others.
  std::vector<int> granted;
  std::vector<std::string> words;
  for (const int atom : order) {
    granted.push_back(atom);
    std::vector<int> possible;
    filter.AllPotentials(granted, &possible);
    if (possible.empty()) continue;
    if (word_of(atom).empty()) return {};
    granted.pop_back();
    words.push_back(word_of(atom));
  }
  return words;
}

}  // namespace

GrepScreen::GrepScreen(const re2::RE2& grep) {
  std::string any;
  for (const std::string& word : words_needed_by(grep)) {
    any.append(any.empty() ? "(?i)" : "|").append(re2::RE2::QuoteMeta(word));
  }
  if (any.empty()) return;
  auto words = std::make_shared<const re2::RE2>(any, grep.options());
  if (words->ok()) words_ = std::move(words);
}

bool GrepScreen::rules_out(std::string_view value) const {
  return words_ != nullptr && logformat::has_words_verbatim(value) &&
         !re2::RE2::PartialMatch({value.data(), value.size()}, *words_);
}

}  // namespace moldau::cmd
