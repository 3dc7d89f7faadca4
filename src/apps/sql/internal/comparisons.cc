#include "sql/internal/comparisons.h"

#include <utility>

#include <fmt/core.h>

namespace moldau::sql::internal {

void Comparisons::note_key(const Origin& origin, int affinity) {
  if (origin.sort != Sort::kBytes || origin.text != "key") return;
  findings_->review.keys_as_numbers =
      findings_->review.keys_as_numbers || affinity >= kNumericAffinity;
}

void Comparisons::compare(const Origin& left, const Origin& right, int affinity,
                          Relation relation) {
  const bool ordered = relation != Relation::kEqual;
  for (const auto& [a, b] : {std::pair(&left, &right), std::pair(&right, &left)}) {
    compare_forms(*a, *b, ordered, relation == (a == &left ? Relation::kGreater : Relation::kLess));
    if (a->is_text_of_time() && affinity < kTextAffinity) compare_time_text(*a, *b);
    if (!ordered) note_key(*a, affinity);
    if (a->sort == Sort::kMilliseconds) compare_time(*b, true);
    if (a->sort == Sort::kSeconds && b->sort == Sort::kField) mix_units(*b, kLikeMilliseconds);
    if (a->sort == Sort::kBytes) compare_bytes(*a, *b, affinity == kTextAffinity && ordered);
    if (a->sort == Sort::kJson) compare_json(*a, *b);
    if (a->sort == Sort::kField && affinity < kTextAffinity) compare_field(*a, *b, ordered);
  }
}

void Comparisons::mix_units(const Origin& field, unsigned like) {
  findings_->doubt_field(field, like,
                         like == kLikeSeconds
                             ? "looks like seconds since 1970, and is held against milliseconds"
                             : "looks like milliseconds since 1970, and is held against seconds");
  findings_->doubt_field(field, kLikeMicroseconds,
                         "looks like microseconds or nanoseconds since 1970, and is held against " +
                             std::string(like == kLikeSeconds ? "milliseconds" : "seconds"));
}

void Comparisons::compare_time_text(const Origin& time, const Origin& other) {
  if (other.is_number() && !other.is_text_of_time() && other.sort != Sort::kMilliseconds) {
    findings_->doubt(
        "a function of dates gives text, which is greater than any number that it is compared "
        "with; write unixepoch(...) or CAST(strftime(...) AS INTEGER)");
  } else if (other.sort == Sort::kField && time.sort == Sort::kSeconds) {
    findings_->doubt_field(
        other, kAnyNumber,
        "holds numbers, which are less than the text that strftime('%s') gives; write "
        "unixepoch(...)");
  }
}

// Times are compared as text, so both must be written alike. `above`: the comparison is
// time > other or time <= other.
void Comparisons::compare_forms(const Origin& time, const Origin& other, bool ordered, bool above) {
  constexpr std::string_view kHint = "; times are compared as text, so put datetime() around both";
  const auto mixed = [&](const Origin& one, unsigned form, std::string_view what) {
    const std::string rest = std::string(what).append(kHint);
    if (one.sort == Sort::kField) findings_->doubt_field(one, form, "holds times " + rest);
    if ((form_of_time(one.example) & form) != 0) findings_->doubt("the query has a time " + rest);
  };
  if (time.sort == Sort::kField && other.sort == Sort::kField) {
    findings_->doubt("the fields " + excerpt_of(time.text) + " and " + excerpt_of(other.text) +
                         " hold times with and without a T" + std::string(kHint),
                     {{time.text, kTimeAfterT}, {other.text, kTimeAfterSpace}});
  }
  if (other.example.empty()) return;
  const unsigned form = form_of_time(other.example);
  if (form == kTimeAfterSpace) mixed(time, kTimeAfterT, "with a T, held against one with a space");
  if ((form & kTimeAfterT) != 0 && time.sort == Sort::kField) {
    mixed(time, kTimeAfterSpace, "with a space, held against one with a T");
  }
  if (form != 0 && other.example.ends_with('Z')) {
    mixed(time, kTimeNotInUtc, "in another zone, held against one in UTC");
  }
  // A day's text is less than that of its midnight, where many buckets begin.
  if (form == 0 && (!ordered || (above && among(time.text, {"time_bucket", "date_trunc"})))) {
    mixed(time, kTimeAfterT | kTimeAfterSpace, "of day, held against a bare date");
  }
}

void Comparisons::compare_time(const Origin& other, bool with_text) {
  if (other.sort == Sort::kField) mix_units(other, kLikeSeconds);
  const bool text = other.sort == Sort::kDateText ||
                    (other.sort == Sort::kStringLiteral && !is_numeric(other.text));
  if (other.is_seconds() || (text && with_text)) {
    findings_->doubt(
        fmt::format("the column timestamp counts milliseconds since 1970, and is held against "
                    "{}; write, for example, (unixepoch() - 3600) * 1000",
                    text ? "text" : "what looks like seconds or days"));
  } else if (like_milliseconds(other.number.value_or(0) / 1000)) {
    findings_->doubt(
        "the column timestamp counts milliseconds since 1970, and is held against what looks "
        "like microseconds");
  } else if (other.sort == Sort::kField && with_text) {
    findings_->doubt_field(
        other, kOtherString,
        "holds text, and is compared with milliseconds; write unixepoch(...) * 1000");
  }
}

void Comparisons::compare_bytes(const Origin& column, const Origin& other, bool ordered_as_text) {
  if (ordered_as_text && other.is_number()) {
    findings_->doubt(
        fmt::format("the column {0} is compared with a number as text, where '10' is less than "
                    "'9'; write CAST({0} AS REAL)",
                    column.text));
  }
  if (other.sort == Sort::kBlobLiteral) {
    findings_->doubt(
        fmt::format("a {0} with the bytes of that x'...' is text, and equals no blob; write "
                    "CAST({0} AS BLOB)",
                    column.text));
  }
}

void Comparisons::compare_json(const Origin& json, const Origin& other) {
  const char* hint = json_hint(json);
  if (other.is_number()) findings_->doubt(hint, {{json.text, kAnyNumber | kAnyString}});
  if (other.sort == Sort::kField || other.sort == Sort::kBytes ||
      (other.sort == Sort::kStringLiteral && !walk_json(other.text))) {
    findings_->doubt(hint, {{json.text, kAnyString}});
  }
}

void Comparisons::compare_field(const Origin& field, const Origin& other, bool ordered) {
  const bool literal = other.sort == Sort::kStringLiteral;
  if (other.is_number() || (literal && !other.text.empty() && !other.text.starts_with('['))) {
    findings_->doubt_field(
        field, kArray,
        "holds arrays, and is compared with one value; json_each(t.value, '$.name') gives "
        "the elements");
  }
  if (other.is_number()) {
    findings_->doubt_field(field, ordered ? kAnyString : kNumericString,
                           "holds text, which is greater than any number that it is compared with; "
                           "CAST(... AS REAL) makes it a number");
  } else if (other.sort == Sort::kField) {
    findings_->doubt(
        fmt::format("the field {} holds numbers as text, and is compared with numbers in {}, "
                    "which no text equals; CAST(... AS INTEGER) makes them alike",
                    excerpt_of(field.text), excerpt_of(other.text)),
        {{field.text, kNumericString}, {other.text, kAnyNumber}});
    if (ordered) order(field);
  } else if (literal && among(other.text, {"true", "false", "True", "False", "TRUE", "FALSE"})) {
    findings_->doubt_field(field, kBoolean,
                           "holds true or false, and is compared with text; leave out "
                           "the quotes");
  } else if (literal ? ordered || is_numeric(other.text) : other.sort == Sort::kDateText) {
    findings_->doubt_field(field, kAnyNumber,
                           "holds numbers, which are less than any text that they are "
                           "compared with");
    if (ordered && is_numeric(other.text)) order(field, kNumericString);
  }
}

void Comparisons::order(const Origin& origin, unsigned any) {
  // Keys are names, whose order mostly only has to be the same each time.
  if (origin.sort == Sort::kBytes && origin.text == "value") {
    findings_->doubt_bytes(
        origin, {.any = any, .none = kOtherString},
        "is ordered as text, where '10' comes before '9'; CAST({0} AS REAL) orders "
        "numbers by size");
  }
  if (origin.sort == Sort::kJson) findings_->doubt(json_hint(origin), {{origin.text, kAnyNumber}});
  if (origin.sort != Sort::kField) return;
  findings_->doubt_field(origin, any,
                         "holds numbers as text, where '10' comes before '9'; "
                         "CAST(... AS REAL) orders them by size");
  group(origin);
}

void Comparisons::group(const Origin& origin) {
  if (origin.sort != Sort::kField) return;
  findings_->doubt("the field " + excerpt_of(origin.text) +
                       " holds numbers both with and without quotes, " +
                       "and 7 is not '7'; CAST(... AS REAL) makes them alike",
                   {{origin.text, kNumericString}, {origin.text, kAnyNumber}});
}

}  // namespace moldau::sql::internal
