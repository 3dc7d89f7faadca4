#include "sql/internal/comparisons.h"

#include <utility>

#include <fmt/core.h>

#include "sql/internal/instant.h"

namespace moldau::sql::internal {
namespace {

// As '2026-4-1' or 'now'. The start of a date has its place in an order, and = may look for a word.
bool is_misspelled_time(const std::string& text, bool ordered) {
  if (instant_of(text) || resembles_instant(text)) return false;
  if (!ordered) return !text.empty() && text.find_first_not_of("0123456789-/.:T ") == text.npos;
  return text.size() > 11 ||
         !begins_with_day(text + std::string("0000-00-00T").substr(text.size()));
}

}  // namespace

void Comparisons::note_key(const Origin& origin, int affinity) {
  if (origin.sort != Sort::kBytes || origin.text != "key") return;
  findings_->review.keys_as_numbers =
      findings_->review.keys_as_numbers || affinity >= kNumericAffinity;
}

void Comparisons::compare(const Origin& left, const Origin& right, int affinity,
                          Relation relation) {
  const bool ordered = relation != Relation::kEqual;
  for (const auto& [a, b] : {std::pair(&left, &right), std::pair(&right, &left)}) {
    compare_instants(*a, *b, relation);
    if (a->is_text_of_time() && affinity < kTextAffinity) compare_time_text(*a, *b);
    compare_types(*a, *b, affinity, ordered);
    if (!ordered) note_key(*a, affinity);
    if (a->sort == Sort::kMilliseconds) compare_time(*b, true);
    if (a->sort == Sort::kSeconds && b->sort == Sort::kField) mix_units(*b, kLikeMilliseconds);
    if (a->sort == Sort::kBytes) compare_bytes(*a, *b, affinity == kTextAffinity && ordered);
    if (a->sort == Sort::kJson) compare_json(*a, *b);
    if (a->sort == Sort::kField && affinity < kTextAffinity) compare_field(*a, *b, ordered);
  }
}

void Comparisons::compare_types(const Origin& one, const Origin& other, int affinity,
                                bool ordered) {
  if (one.sort == Sort::kField && affinity == kTextAffinity) {
    findings_->doubt_field(one, ordered ? kAnyNumber : unsigned{kReal},
                           "holds numbers that are compared as text, where 1.5 is not 1.50 and 10 "
                           "is less than 9; CAST both sides AS DECIMAL, or both AS TEXT");
  }
  if (affinity >= kTextAffinity) return;
  const bool made = other.sort == Sort::kText || other.sort == Sort::kJoinedText;
  const char* warning =
      "a number is compared with text, which is greater than any number; leave "
      "out the quotes, or write CAST(... AS DECIMAL) around the text";
  if (one.sort == Sort::kField && made) findings_->doubt(warning, {{one.text, kAnyNumber}});
  if (one.is_number() && !one.is_text_of_time() && (made || other.sort == Sort::kStringLiteral)) {
    findings_->doubt(warning);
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

void Comparisons::compare_instants(const Origin& time, const Origin& other, Relation relation) {
  const bool literal = other.sort == Sort::kStringLiteral;
  if (literal && is_misspelled_time(other.text, relation != Relation::kEqual)) {
    const std::string warning = excerpt_of(other.text) +
                                " is compared with times as text; write a time like "
                                "'2026-01-31 08:00', or datetime('now')";
    if (time.sort == Sort::kDateText && !among(time.text, {"time", "strftime"})) {
      findings_->doubt(warning);
    } else if (time.sort == Sort::kField && time.text != kElementField) {
      findings_->doubt(warning, {{time.text, kTimeOfDay | kBareDay}});
    }
  }
  const bool day = literal ? begins_with_day(other.text) && !other.text.contains(':')
                           : other.sort == Sort::kDateText && other.text.ends_with("date");
  if (day && relation == Relation::kEqual && time.sort == Sort::kField) {
    findings_->doubt_field(time, kTimeOfDay,
                           "holds times of day, and a bare date equals only its midnight; put "
                           "date() around the field");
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
                    "'9'; write CAST({0} AS DECIMAL)",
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
                           "CAST(... AS DECIMAL) makes it a number");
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
        "is ordered as text, where '10' comes before '9'; CAST({0} AS DECIMAL) orders "
        "numbers by size");
  }
  if (origin.sort == Sort::kJson) findings_->doubt(json_hint(origin), {{origin.text, kAnyNumber}});
  if (origin.sort != Sort::kField) return;
  findings_->doubt_field(origin, any,
                         "holds numbers as text, where '10' comes before '9'; "
                         "CAST(... AS DECIMAL) orders them by size");
  group(origin);
}

void Comparisons::group(const Origin& origin) {
  if (origin.sort != Sort::kField) return;
  findings_->doubt("the field " + excerpt_of(origin.text) +
                       " holds numbers both with and without quotes, " +
                       "and 7 is not '7'; CAST(... AS DECIMAL) makes them alike",
                   {{origin.text, kNumericString}, {origin.text, kAnyNumber}});
}

}  // namespace moldau::sql::internal
