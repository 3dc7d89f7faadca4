#include "serde/json_schema/lookahead.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/number_text.h"
#include "base/result.h"
#include "base/utf8.h"
#include "serde/schema.h"

namespace moldau::serde::json_schema {
namespace {

constexpr std::size_t kLookaheadInstructionsMax = 20'000;
// As in RE2. With more, a text of that length would take more steps than a record may.
constexpr std::size_t kLookaheadRepetitionsMax = 1000;
// For compiling it, beside those of its program.
constexpr std::size_t kInstructionsPerClass = 16;

bool is_word_byte(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

// Of the letter, escape or class with which `text` begins.
std::size_t atom_bytes(std::string_view text) {
  if (text.starts_with('[')) {
    std::size_t at = 1;
    while (at < text.size() && text[at] != ']') at += text[at] == '\\' ? 2U : 1U;
    return at + 1;
  }
  if (!text.starts_with('\\')) return std::max<std::size_t>(base::utf8_character_bytes(text), 1);
  if (text.size() < 3 || !std::string_view("xpP").contains(text[1])) return 2;
  if (text[2] == '{') return std::min(text.find('}'), text.size()) + 1;
  return text[1] == 'x' ? 4 : 3;
}

bool names_only_ascii(std::string_view atom) {
  return std::ranges::none_of(atom, [](char c) { return (c & 0x80) != 0; }) &&
         std::ranges::adjacent_find(atom, [](char first, char second) {
           return first == '\\' && std::string_view("xpP234567").contains(second);
         }) == atom.end();
}

}  // namespace

class LookaheadPattern::Compiler {
 public:
  template <class T>
  using Or = std::expected<T, std::string>;

  explicit Compiler(std::string_view text) : rest_(text) {}

  Or<LookaheadPattern> run() && {
    const Choices choices = TRY(read_choices(0));
    if (!rest_.empty()) return std::unexpected("its brackets do not match");
    pattern_.start_ = TRY(emit_choices(choices, add({})));
    return std::move(pattern_);
  }

 private:
  struct Term;
  using Choices = std::vector<std::vector<Term>>;

  struct Term {
    Op op = Op::kEither;  // which stands for a group
    std::size_t character_class = 0;
    Choices inner;
    std::size_t least = 1;
    std::optional<std::size_t> most = 1;
  };

  bool take(std::string_view start) {
    if (!rest_.starts_with(start)) return false;
    rest_.remove_prefix(start.size());
    return true;
  }

  std::optional<std::size_t> take_count() {
    const std::string_view digits = rest_.substr(0, rest_.find_first_not_of("0123456789"));
    if (digits.empty()) return std::nullopt;
    rest_.remove_prefix(digits.size());
    return base::parse_integer<std::size_t>(digits).value_or(SIZE_MAX);
  }

  Or<void> spend(std::size_t instructions) {
    // Each loop around a state may have it computed once more.
    pattern_.instructions_ += instructions * (1 + loops_);
    if (pattern_.instructions_ <= kLookaheadInstructionsMax) return {};
    return std::unexpected("it is too large for a pattern with a lookahead");
  }

  Or<Choices> read_choices(std::size_t depth) {
    if (depth > kDepthMax) return std::unexpected("its groups nest too deep");
    Choices choices(1);
    while (!rest_.empty() && !rest_.starts_with(')')) {
      if (take("|")) {
        choices.emplace_back();
        continue;
      }
      Term term = TRY(read_term(depth));
      TRY(read_repetition(term));
      choices.back().push_back(std::move(term));
    }
    return choices;
  }

  Or<Term> read_term(std::size_t depth) {
    if (take("^")) return Term{.op = Op::kBegin};
    if (take("$")) return Term{.op = Op::kEnd};
    if (take("\\b")) return Term{.op = Op::kBorder};
    if (take("\\B")) return Term{.op = Op::kNoBorder};
    Term term;
    if (take("(?=")) {
      term.op = Op::kAhead;
    } else if (take("(?!")) {
      term.op = Op::kNotAhead;
    } else if (!take("(?:") && !take("(")) {
      term.op = Op::kCharacter;
      term.character_class = TRY(read_class());
      return term;
    }
    if (take("?")) return std::unexpected("it has a lookbehind, a flag or a named group");
    term.inner = TRY(read_choices(depth + 1));
    if (!take(")")) return std::unexpected("its brackets do not match");
    return term;
  }

  Or<void> read_repetition(Term& term) {
    if (take("?")) {
      term.least = 0;
    } else if (take("*")) {
      term.least = 0;
      term.most.reset();
    } else if (take("+")) {
      term.most.reset();
    } else if (take("{")) {
      const std::optional<std::size_t> least = take_count();
      term.most = take(",") ? take_count() : least;
      if (!least || !take("}") || term.most.value_or(SIZE_MAX) < *least) {
        return std::unexpected("it has a { that begins no repetition");
      }
      if (term.most.value_or(*least) > kLookaheadRepetitionsMax) {
        return std::unexpected("it has a repetition of over " +
                               std::to_string(kLookaheadRepetitionsMax));
      }
      term.least = *least;
    } else {
      return {};
    }
    take("?");  // A lazy repetition matches the same texts.
    return {};
  }

  // RE2 says what a class means, so that it means the same as in other patterns.
  Or<std::size_t> read_class() {
    const std::string_view atom = rest_.substr(0, atom_bytes(rest_));
    rest_.remove_prefix(atom.size());
    if (atom.size() == 2 && atom[0] == '\\' && std::string_view("AzQEC0").contains(atom[1])) {
      return std::unexpected("it has a lookahead and " + std::string(atom));
    }
    const auto [known, is_new] = classes_.try_emplace(atom, classes_.size());
    if (!is_new) return known->second;
    pattern::Compact compiled = TRY(pattern::Compact::compile(atom));
    TRY(spend(kInstructionsPerClass + compiled.instructions()));
    CharacterClass& added = pattern_.classes_.emplace_back();
    for (std::size_t code = 0; code < added.ascii.size(); ++code) {
      added.ascii[code] = compiled.matches(std::string(1, static_cast<char>(code)));
    }
    added.has_others = compiled.matches("\xc3\xa9");
    if (!names_only_ascii(atom)) added.others = std::move(compiled);
    return known->second;
  }

  std::size_t add(State state) {
    pattern_.states_.push_back(state);
    return pattern_.states_.size() - 1;
  }

  // These return the state from which the part is matched, and then `next`.
  Or<std::size_t> emit_choices(const Choices& choices, std::size_t next) {
    std::size_t all = 0;
    for (const std::vector<Term>& terms : choices) {
      TRY(spend(1 + terms.size()));
      std::size_t start = next;
      for (auto term = terms.rbegin(); term != terms.rend(); ++term) {
        start = TRY(emit_repeated(*term, start));
      }
      all = &terms == choices.data() ? start : add({Op::kEither, start, all});
    }
    return all;
  }

  Or<std::size_t> emit_repeated(const Term& term, std::size_t next) {
    std::size_t start = next;
    if (!term.most) {
      start = add({Op::kLoop, next});
      ++loops_;
      const std::size_t body = TRY(emit_once(term, start));
      --loops_;
      add({Op::kLoopEnd, start, body});
    }
    for (std::size_t i = term.least; i < term.most.value_or(0); ++i) {
      const std::size_t body = TRY(emit_once(term, start));
      start = add({Op::kEither, body, next});
    }
    for (std::size_t i = 0; i < term.least; ++i) start = TRY(emit_once(term, start));
    return start;
  }

  Or<std::size_t> emit_once(const Term& term, std::size_t next) {
    TRY(spend(2));
    if (term.op == Op::kEither) return emit_choices(term.inner, next);
    if (term.inner.empty()) return add({term.op, next, term.character_class});
    const std::size_t ahead = TRY(emit_choices(term.inner, add({})));
    return add({term.op, next, ahead});
  }

  std::string_view rest_;
  LookaheadPattern pattern_;
  std::map<std::string_view, std::size_t> classes_;
  std::size_t loops_ = 0;
};

std::expected<LookaheadPattern, std::string> LookaheadPattern::compile(std::string_view text) {
  return Compiler(text).run();
}

bool LookaheadPattern::CharacterClass::has(std::string_view character) const {
  const auto first = static_cast<unsigned char>(character.front());
  if (first < ascii.size()) return ascii[first];
  return others ? others->matches(character) : has_others;
}

// At the text's end `character` is empty, and no state of `after` is set.
void LookaheadPattern::fill(Row& row, const Row& after, std::string_view before,
                            std::string_view character) const {
  const bool at_border = (!before.empty() && is_word_byte(before.back())) !=
                         (!character.empty() && is_word_byte(character.front()));
  const auto leads_to_match = [&](const State& state) -> bool {
    switch (state.op) {
      case Op::kMatch:
        return true;
      case Op::kCharacter:
        return after[state.next] && classes_[state.other].has(character);
      case Op::kEither:
        return row[state.next] || row[state.other];
      case Op::kAhead:
        return row[state.next] && row[state.other];
      case Op::kNotAhead:
        return row[state.next] && !row[state.other];
      case Op::kBegin:
        return row[state.next] && before.empty();
      case Op::kEnd:
        return row[state.next] && character.empty();
      case Op::kBorder:
        return row[state.next] && at_border;
      case Op::kNoBorder:
        return row[state.next] && !at_border;
      case Op::kLoop:
        return row[state.next];
      case Op::kLoopEnd:
        return row[state.other];
    }
    std::unreachable();
  };
  std::ranges::fill(row, 0);
  for (std::size_t i = 0; i < states_.size(); ++i) {
    const State& state = states_[i];
    row[i] = row[i] || leads_to_match(state);
    if (state.op != Op::kLoopEnd || !row[i] || row[state.next]) continue;
    // The loop matches by its body, whose states were computed without knowing that.
    i = state.next;
    row[i] = 1;
  }
}

bool LookaheadPattern::matches(std::string_view text) const {
  Row row(states_.size());
  Row after(states_.size());
  fill(row, after, text, {});
  while (!row[start_] && !text.empty()) {
    std::size_t at = text.size() - 1;
    while (at > 0 && (text[at] & 0xc0) == 0x80) --at;
    row.swap(after);
    fill(row, after, text.substr(0, at), text.substr(at));
    text = text.substr(0, at);
  }
  return row[start_];
}

std::size_t LookaheadPattern::heap_bytes_max() const {
  std::size_t bytes = states_.capacity() * sizeof(State);
  for (const CharacterClass& one : classes_) {
    bytes += sizeof(one) + (one.others ? one.others->heap_bytes_max() : 0);
  }
  return bytes;
}

}  // namespace moldau::serde::json_schema
