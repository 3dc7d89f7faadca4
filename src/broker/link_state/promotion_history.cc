// The text is "1", and for each term "|ID;WRITER;BEGAN;OFFSETS".
#include "link_state/promotion_history.h"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/number_text.h"
#include "link_state/topic_state.h"

namespace moldau::links {
namespace {

constexpr std::string_view kLineageVersion = "1";
// So that kLineageTermsMax terms without offsets always fit.
constexpr std::size_t kTermWordBytesMax = 64;
// So that the next term can be later.
constexpr std::int64_t kTermTimeMax = std::numeric_limits<std::int64_t>::max() / 2;

std::string term_text(const Term& term) {
  return "|" + term.id + ";" + term.writer + ";" + std::to_string(term.began.value()) + ";" +
         config::offsets_text(term.starts).value_or("");
}

std::optional<Term> parse_term(std::string_view text) {
  std::vector<std::string_view> fields = config::fields_of(text, ';');
  fields.resize(4);
  const std::int64_t began = base::parse_integer(fields[2]).value_or(-1);
  if (fields[0].empty() || !is_term_word(fields[0]) || !is_term_word(fields[1]) || began < 0 ||
      began > kTermTimeMax) {
    return std::nullopt;
  }
  Term term{.id = std::string(fields[0]),
            .writer = std::string(fields[1]),
            .began = base::Timestamp(began),
            .starts = config::offsets_of(fields[3])};
  if (term_text(term).substr(1) != text) return std::nullopt;
  return term;
}

// A partition that one of them lacks was made later, and has nothing in common.
Offsets lower_of(const Offsets& one, const Offsets& other) {
  Offsets lower;
  for (std::size_t i = 0; i < std::max(one.size(), other.size()); ++i) {
    lower.push_back(std::min(offset_at(one, i), offset_at(other, i)));
  }
  return lower;
}

Succession claim_against(const PromotionHistory& lineage, std::size_t place) {
  return place < lineage.first_replaced() ? Succession::kCopied : lineage.succession_of(place);
}

Verdict verdict_on_rivals(const PromotionHistory& own, std::size_t own_place,
                          const PromotionHistory& other, std::size_t other_place) {
  const Term& ours = own.last();
  const Term& theirs = other.last();
  const Succession own_way = claim_against(own, own_place);
  const Succession other_way = claim_against(other, other_place);
  Verdict verdict{.rivals = true, .by = std::max(own_way, other_way)};
  const bool timed = verdict.by == Succession::kPromoted &&
                     std::max(ours.began, theirs.began) > base::Timestamp(0);
  if (own_way == other_way && !timed) return verdict;
  if (std::tie(own_way, ours.began, ours.id) > std::tie(other_way, theirs.began, theirs.id)) {
    verdict.action = Verdict::Action::kStandBy;
    return verdict;
  }
  verdict.action = Verdict::Action::kFailBack;
  const std::optional<Offsets> own_end = own.end_of(own_place);
  const std::optional<Offsets> other_end = other.end_of(other_place);
  if (own_end && other_end) verdict.boundary = lower_of(*own_end, *other_end);
  return verdict;
}

}  // namespace

bool is_term_word(std::string_view word) {
  return word.size() <= kTermWordBytesMax && std::ranges::all_of(word, [](char c) {
           return c > ' ' && c <= '~' && c != '|' && c != ';';
         });
}

base::TopicId Term::topic_id() const {
  const auto topic = base::Uuid::parse(std::string_view(id).substr(0, id.find('/')));
  return base::TopicId(topic.value_or(base::kZeroUuid));
}

PromotionHistory PromotionHistory::of(const base::TopicId& id, const TopicState& state,
                                      std::string_view cluster_id) {
  PromotionHistory lineage(
      Term{.id = state.history.term.empty() ? id.to_string() : state.history.term});
  if (!state.history.parent.empty() && state.history.parent != lineage.last().id) {
    lineage.terms_[0].starts = state.history.ends;
    lineage.terms_.insert(lineage.terms_.begin(), Term{.id = state.history.parent});
  }
  if (const std::optional<PromotionHistory>& stored = state.history.lineage) {
    const bool current = stored->last().id == lineage.last().id;
    lineage = current ? *stored : lineage.completed_by(*stored);
  }
  if (state.history.restored) lineage = lineage.completed_by(*state.history.restored);
  for (Term& one : lineage.terms_) {
    one.spared = std::ranges::count(state.history.spared, one.id) > 0;
    if (one.writer.empty() && one.topic_id() == id && is_term_word(cluster_id)) {
      one.writer = cluster_id;
    }
  }
  return lineage;
}

std::optional<PromotionHistory> PromotionHistory::parse(std::string_view text) {
  if (text.size() > kLineageBytesMax) return std::nullopt;
  const std::vector<std::string_view> fields = config::fields_of(text, '|');
  if (fields.size() < 2 || fields.size() > kLineageTermsMax + 1 || fields[0] != kLineageVersion) {
    return std::nullopt;
  }
  PromotionHistory lineage;
  for (std::size_t i = 1; i < fields.size(); ++i) {
    std::optional<Term> term = parse_term(fields[i]);
    if (!term || lineage.place_of(term->id)) return std::nullopt;
    lineage.terms_.push_back(std::move(*term));
  }
  return lineage;
}

bool PromotionHistory::is_well_formed(std::string_view text) {
  const std::vector<std::string_view> fields = config::fields_of(text, '|');
  return fields.size() >= 2 && fields[0] == kLineageVersion &&
         std::all_of(fields.begin() + 1, fields.end(),
                     [](std::string_view term) { return parse_term(term).has_value(); });
}

std::string PromotionHistory::text() const {
  std::string text(kLineageVersion);
  for (const Term& term : terms_) text += term_text(term);
  return text;
}

std::optional<std::size_t> PromotionHistory::place_of(std::string_view term_id) const {
  const auto found = std::ranges::find(terms_, term_id, &Term::id);
  if (found == terms_.end()) return std::nullopt;
  return static_cast<std::size_t>(found - terms_.begin());
}

// A mirror may be promoted before it has reached the start of the term that it knows of.
std::optional<Offsets> PromotionHistory::end_of(std::size_t place) const {
  ASSERT(place + 1 < terms_.size());
  Offsets end = terms_[place + 1].starts;
  for (std::size_t i = place + 1; i < terms_.size(); ++i) {
    if (terms_[i].starts.empty()) return std::nullopt;
    end = lower_of(end, terms_[i].starts);
  }
  return end;
}

// The id of a restored term is that of its topic, without a step.
Succession PromotionHistory::succession_of(std::size_t place) const {
  if (place + 1 >= terms_.size()) return Succession::kNone;
  for (std::size_t i = place + 1; i < terms_.size(); ++i) {
    if (terms_[i].id != terms_[i].topic_id().to_string()) return Succession::kPromoted;
  }
  return terms_[place + 1].began > terms_[place].began ? Succession::kTakenOver
                                                       : Succession::kCopied;
}

std::size_t PromotionHistory::first_replaced() const {
  std::size_t place = terms_.size() - 1;
  while (place > 0 && !terms_[place - 1].spared) --place;
  return place;
}

bool PromotionHistory::ends_as_copy() const {
  return terms_.size() > 1 && succession_of(terms_.size() - 2) == Succession::kCopied;
}

PromotionHistory PromotionHistory::restored_as(Term next, bool takes_over) const {
  ASSERT(next.began == base::Timestamp(0));
  PromotionHistory longer = followed_by(std::move(next));
  if (!takes_over) longer.terms_.back().began = last().began;
  return longer;
}

PromotionHistory PromotionHistory::followed_by(Term next) const {
  PromotionHistory longer = *this;
  next.began = std::min(std::max(next.began, last().began + 1), base::Timestamp(kTermTimeMax));
  if (!is_term_word(next.writer)) next.writer.clear();
  longer.terms_.push_back(std::move(next));
  longer.fit_limits();
  return longer;
}

PromotionHistory PromotionHistory::completed_by(const PromotionHistory& known) const {
  PromotionHistory whole = *this;
  for (std::size_t i = 0; i < terms_.size(); ++i) {
    const std::optional<std::size_t> place = known.place_of(terms_[i].id);
    if (!place) continue;
    const Term& same = known.terms_[*place];
    Term& term = whole.terms_[i];
    if (term.writer.empty()) term.writer = same.writer;
    term.began = std::max(term.began, same.began);
    const bool same_parent =
        i == 0 || (*place > 0 && known.terms_[*place - 1].id == terms_[i - 1].id);
    if (term.starts.empty() && same_parent) term.starts = same.starts;
  }
  const auto earlier = static_cast<std::ptrdiff_t>(known.place_of(terms_[0].id).value_or(0));
  const auto until = known.terms_.begin() + earlier;
  // Two lineages that have their terms in different orders are not of one history.
  if (std::none_of(known.terms_.begin(), until,
                   [&](const Term& term) { return place_of(term.id).has_value(); })) {
    whole.terms_.insert(whole.terms_.begin(), known.terms_.begin(), until);
  }
  whole.fit_limits();
  return whole;
}

PromotionHistory PromotionHistory::as_claim() const {
  PromotionHistory brief;
  brief.terms_.assign(terms_.begin() + static_cast<std::ptrdiff_t>(first_replaced()), terms_.end());
  for (Term& term : brief.terms_) term.starts.clear();
  return brief;
}

void PromotionHistory::fit_limits() {
  while (terms_.size() > kLineageTermsMax) {
    terms_[0].spared = terms_[0].spared || terms_[1].spared;
    terms_.erase(terms_.begin() + 1);
    terms_[1].starts.clear();
  }
  std::size_t bytes = text().size();
  for (auto term = terms_.begin(); term != terms_.end() && bytes > kLineageBytesMax; ++term) {
    bytes -= config::offsets_text(std::exchange(term->starts, {})).value_or("").size();
  }
}

void PromotionHistory::store(TopicState& state) const {
  state.history.term = last().id;
  state.history.parent = terms_.size() > 1 ? terms_[terms_.size() - 2].id : "";
  state.history.ends = last().starts;
  state.history.spared.clear();
  for (const Term& term : terms_) {
    if (term.spared) state.history.spared.push_back(term.id);
  }
  state.history.lineage = *this;
}

Verdict verdict_on(const PromotionHistory& own, const PromotionHistory& other) {
  for (std::size_t place = own.terms().size(); place-- > 0;) {
    const std::optional<std::size_t> other_place = other.place_of(own.terms()[place].id);
    if (!other_place) continue;
    const bool own_goes_on = place + 1 < own.terms().size();
    const bool other_goes_on = *other_place + 1 < other.terms().size();
    if (own_goes_on && other_goes_on) return verdict_on_rivals(own, place, other, *other_place);
    if (other_goes_on) {
      return {.action = Verdict::Action::kFailBack,
              .boundary = other.end_of(*other_place),
              .by = claim_against(other, *other_place)};
    }
    return {.action = own_goes_on ? Verdict::Action::kStandBy : Verdict::Action::kCopy,
            .by = claim_against(own, place)};
  }
  return {};
}

}  // namespace moldau::links
