#include "sql/internal/comparisons.h"

#include <algorithm>
#include <array>
#include <cmath>

#include <fmt/core.h>

#include "base/hex_text.h"
#include "base/number_text.h"
#include "base/text.h"
#include "base/utf8.h"
#include "sql/internal/digits.h"
#include "sql/internal/instant.h"
#include "sql/internal/time_units.h"
#include "sql/row.h"

namespace moldau::sql::internal {
namespace {

constexpr std::size_t kShapesMax = 4;
constexpr std::size_t kShapeBytesMax = 24;
constexpr std::size_t kLabelBytesMax = 60;
constexpr std::size_t kQuotesHashes = 1 << 14;

// The bits of Seen::kinds.
enum SeenKind : std::uint32_t {
  kNumber = 1 << 0,
  kWithPoint = 1 << 1,
  kPartOfDay = 1 << 2,  // as a Julian day, it is no midnight
  kTruthValue = 1 << 3,
  kList = 1 << 4,
  kBlobOfText = 1 << 5,
  kLikeSeconds = 1 << 6,
  kLikeMilliseconds = 1 << 7,
  kLikeFinerUnit = 1 << 8,
  kLikeDays = 1 << 9,  // only by Term::Unit
  // Text is one of these three.
  kNumericText = 1 << 10,
  kOtherText = 1 << 11,
  kUnseenText = 1 << 12,  // SQLite compares it as it is, so nothing notes its values
  // More about text.
  kWordText = 1 << 13,  // it is not empty, and does not look like JSON
  kTruthText = 1 << 14,
  kDigitsText = 1 << 15,  // it has a shape
  kJsonText = 1 << 16,    // of -> or decode()
  kQuotedText = 1 << 17,
  kDayText = 1 << 18,  // a date, with a time or without
  kBareDay = 1 << 19,
  kPastMidnight = 1 << 20,
  kNoTimeText = 1 << 21,  // it has no place in the order of times, as '2026-03' has
  // A counted time also has the kinds of its count and of its text.
  kCountedTime = 1 << 22,
  kSeveralUnits = 1 << 23,
  kLikeRecentTime = 1 << 24,
  // A value that the query seeks or groups has come in another type, as '7' for 7.
  kLookAlike = 1 << 25,
};
constexpr std::uint32_t kAnyDay = kDayText | kBareDay | kPastMidnight;
constexpr std::uint32_t kAnyText = kNumericText | kOtherText | kUnseenText;
constexpr std::uint32_t kAnyUnit = kLikeSeconds | kLikeMilliseconds | kLikeFinerUnit | kLikeDays;

// --- The kinds of a value -----------------------------------------------------------------------

std::uint32_t likeness_to_time(double number) {
  if (number < 1e8) return 0;
  const std::uint32_t unit = like_seconds(number)        ? kLikeSeconds
                             : like_milliseconds(number) ? kLikeMilliseconds
                                                         : kLikeFinerUnit;
  return unit | (like_recent_time(number) ? kLikeRecentTime : 0U);
}

std::uint32_t likeness_to_time(std::string_view digits) {
  if (digits.size() <= 8) return 0;
  return likeness_to_time(static_cast<double>(base::leading_integer(digits).value_or(0)));
}

// As '2026-03' or '2026-03-31/7', with which a range of times may begin or end.
bool has_place_among_times(std::string_view text) {
  constexpr std::string_view kStart = "0000-00-00T";
  if (text.size() > kStart.size())
    return begins_with_day(text) && text[10] != ' ' && text[10] != 'T';
  return begins_with_day(std::string(text).append(kStart.substr(text.size())));
}

std::uint32_t kinds_of_text(std::string_view text) {
  constexpr std::uint32_t kWord = kOtherText | kWordText;
  if (text.empty()) return kOtherText;
  if (text[0] < '0' || text[0] > '9') {
    if (text[0] == '-' && is_numeric(text)) return kNumericText | kNoTimeText;
    if (text[0] == '"') return kOtherText | kNoTimeText | kQuotedText;
    const bool is_json = text[0] == '[' || text[0] == '{' || text == "null";
    return kNoTimeText | (is_truth_text(text) ? kOtherText | kTruthText
                          : is_json           ? kOtherText
                                              : kWord);
  }
  if (text.size() == 10 && begins_with_day(text)) return kWord | kDayText | kBareDay;
  if (resembles_instant(text)) {
    const bool midnight = text.find_first_of("123456789", 11) == text.npos;
    return kWord | kDayText | (midnight ? 0U : kPastMidnight);
  }
  if (is_numeric(text))
    return kNumericText | likeness_to_time(text) | (text.size() > 4 ? kNoTimeText : 0U);
  return kWord | (has_place_among_times(text) ? 0U : kNoTimeText);
}

std::uint32_t kinds_of_time(const Typed& value) {
  const std::uint32_t own =
      kCountedTime | kNumber | likeness_to_time(static_cast<double>(value.integer));
  if (is_of_day(value.unit)) return own;
  if (value.unit == serde::CountOf::kDays) return own | kDayText | kBareDay;
  return own | kDayText | (value.integer % count_of_one_day(value.unit) != 0 ? kPastMidnight : 0U);
}

std::uint32_t kinds_of(const Typed& value) {
  if (value.is_time()) return kinds_of_time(value);
  switch (value.kind) {
    case Kind::kNull:
      return 0;
    case Kind::kBlob:
      return is_text(base::as_bytes(value.text)) ? kBlobOfText : 0U;
    case Kind::kInteger:
      return kNumber | likeness_to_time(static_cast<double>(value.integer));
    case Kind::kReal:
      return kNumber | kWithPoint | likeness_to_time(value.real) |
             (value.real - std::floor(value.real) != 0.5 ? kPartOfDay : 0U);
    case Kind::kDecimal:
    case Kind::kFraction:
      return kNumber | likeness_to_time(value.text) | (value.text.contains('.') ? kWithPoint : 0U);
    case Kind::kBoolean:
      return kTruthValue;
    case Kind::kContainer:
      return value.text.starts_with('[') ? kList : 0U;
    default:
      return kinds_of_text(value.text) | (value.kind == Kind::kJson ? kJsonText : 0U);
  }
}

// Within `letters`; empty if the text has none.
std::string_view shape_of(std::string_view text, std::array<char, kShapeBytesMax>& letters) {
  if (text.empty() || text.size() > letters.size()) return {};
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char one = text[i];
    const bool digit = one >= '0' && one <= '9';
    if (!digit && one != '-' && (i == 0 || !std::string_view(".:/ T").contains(one))) return {};
    letters[i] = digit ? '0' : one;
  }
  return {letters.data(), text.size()};
}

bool add_shape(Seen& seen, std::string_view shape) {
  if (seen.shapes.size() == kShapesMax || std::ranges::count(seen.shapes, shape) > 0) return false;
  seen.shapes.emplace_back(shape);
  return true;
}

// The same for 7 and '7.0', for true, 'true' and 1, and for all times of one day.
std::string meaning_of_value(const Typed& value, std::uint32_t kinds) {
  if ((kinds & (kTruthValue | kTruthText)) != 0)
    return base::same_in_any_case(value.text, "true") ? "1" : "0";
  if ((kinds & kDayText) != 0) {
    const std::string text =
        value.is_time() ? text_of_count(value.integer, value.unit) : std::string(value.text);
    const std::optional<Instant> instant = instant_of(text);
    return instant
               ? fmt::format("day {}", std::floor(static_cast<double>(instant->seconds) / 86'400))
               : text;
  }
  if (value.kind == Kind::kInteger) return std::to_string(value.integer);
  if (value.kind == Kind::kReal) return fmt::format("{}", value.real);
  if ((kinds & (kNumber | kNumericText)) == 0) return std::string(value.text);
  const Digits digits = Digits::of(value.text);
  const std::optional<std::int64_t> whole = digits.is_whole() ? digits.truncated() : std::nullopt;
  return whole ? std::to_string(*whole) : fmt::format("{}", digits.nearest());
}

// The kinds of values that may mean what a literal of these kinds means, and do not equal it.
std::uint32_t look_alikes_of(std::uint32_t kinds) {
  if ((kinds & (kNumber | kTruthValue)) != 0) return kNumericText | kTruthText | kList;
  if ((kinds & (kNumericText | kTruthText)) != 0) return kNumber | kTruthValue | kList;
  return (kinds & kBareDay) != 0 ? kPastMidnight | kList : kList;
}

bool looks_like_sought(const Seen& seen, const Typed& value, std::uint32_t kinds) {
  if ((kinds & kList) != 0) {
    return std::ranges::any_of(seen.sought,
                               [&](const auto& one) { return value.text.contains(one.first); });
  }
  const auto found = seen.sought.find(meaning_of_value(value, kinds));
  return found != seen.sought.end() && (found->second & kinds) != 0;
}

// Whether these digits have now come both with quotes and without. Among thousands of each sort,
// two hashes are equal by chance.
bool has_both_spellings(Seen& seen, const Typed& value) {
  const bool quoted = value.kind == Kind::kText;
  if (value.text.empty() || (quoted ? value.text[0] > '9' : !value.is_number())) return false;
  seen.quotes.resize(kQuotesHashes);
  std::uint8_t& bits = seen.quotes[std::hash<std::string_view>()(value.text) % kQuotesHashes];
  bits |= quoted ? 1 : 2;
  return bits == 3;
}

// --- The rules ----------------------------------------------------------------------------------

struct Mismatch {
  enum class Proof : std::uint8_t {
    kNone,  // a correct query can have this
    // If a field is to equal a literal, a value that only looks like the literal proves the
    // mistake.
    kLookAlike,
    kKinds,
  };

  std::string text;  // empty if the sides fit
  Proof proof = Proof::kKinds;
  bool of_units = false;  // the records after this one have it too
};

Mismatch::Proof proof_if(bool sure) {
  return sure ? Mismatch::Proof::kKinds : Mismatch::Proof::kNone;
}

// An operand with what it has held.
struct Held {
  const Operand* operand;
  std::uint32_t kinds;
  std::span<const std::string> shapes;
  serde::CountOf unit = serde::CountOf::kNothing;

  [[nodiscard]] bool has(std::uint32_t any) const { return (kinds & any) != 0; }
  [[nodiscard]] const std::string& label() const { return operand->label; }
  [[nodiscard]] bool is_literal() const { return operand->origin == Term::Origin::kLiteral; }
  [[nodiscard]] std::string holds(std::string_view one, std::string_view many) const {
    return fmt::format("{} {} {}", label(), is_literal() ? "is" : "holds",
                       is_literal() ? one : many);
  }
  [[nodiscard]] bool is_mixed() const {
    return (has(kNumber | kTruthValue) && has(kAnyText)) ||
           (has(kList) && has(kNumber | kTruthValue | kAnyText)) ||
           (has(kDayText) && has(kNoTimeText));
  }
};

std::uint32_t kind_of_unit(Term::Unit unit) {
  if (unit == Term::Unit::kSeconds) return kLikeSeconds;
  if (unit == Term::Unit::kMilliseconds) return kLikeMilliseconds;
  return unit == Term::Unit::kJulianDays ? kLikeDays : 0U;
}

std::string_view name_of_unit(std::uint32_t kinds) {
  if ((kinds & kLikeSeconds) != 0) return "seconds since 1970";
  if ((kinds & kLikeMilliseconds) != 0) return "milliseconds since 1970";
  return (kinds & kLikeDays) != 0 ? "days" : "microseconds or nanoseconds since 1970";
}

Mismatch several_units_in(const Held& times) {
  return {.text = times.label() +
                  " holds times that are stored in different units, so their counts cannot be "
                  "compared or computed with; put unixepoch() or datetime() around it",
          .of_units = true};
}

Mismatch mismatch_of_units(const Held& time, const Held& other, Asked asked) {
  if (time.has(kSeveralUnits) && time.has(kNumber) && other.has(kLikeRecentTime) &&
      !other.has(kCountedTime)) {
    return several_units_in(time);
  }
  if (asked == Asked::kDifference && time.has(kCountedTime) && other.has(kCountedTime) &&
      count_of_one_day(time.unit) != count_of_one_day(other.unit)) {
    return {.text = fmt::format("{} and {} are stored in different units; subtract the "
                                "unixepoch() of the two",
                                time.label(), other.label()),
            .of_units = true};
  }
  const std::uint32_t own = kind_of_unit(time.operand->unit);
  // Beside the column timestamp it is the other side that is wrong, and a constant only shifts.
  if (own == 0 || other.operand->unit == Term::Unit::kMilliseconds ||
      (asked == Asked::kDifference && other.operand->constant &&
       other.operand->unit == Term::Unit::kNone)) {
    return {};
  }
  const std::uint32_t known = kind_of_unit(other.operand->unit);
  if (const std::uint32_t odd = (known != 0 ? known : other.kinds) & kAnyUnit & ~own; odd != 0) {
    // A month in milliseconds looks like seconds since 1970.
    const bool may_be_duration = asked == Asked::kDifference && odd == kLikeSeconds;
    return {fmt::format("{} looks like {}, and {} counts {}; give both one unit, as in timestamp > "
                        "(unixepoch() - 3600) * 1000",
                        other.label(), name_of_unit(odd), time.label(), name_of_unit(own)),
            proof_if(known != 0 || (other.has(kLikeRecentTime) && !may_be_duration))};
  }
  // The present is no exact time to begin with.
  if (asked != Asked::kDifference || own != kLikeDays || !time.has(kPartOfDay) ||
      time.operand->constant || other.operand->constant) {
    return {};
  }
  return {time.label() +
              " is a double for times of day, so an hour may come out as 3599.99998 seconds; "
              "subtract the unixepoch() of the two",
          Mismatch::Proof::kNone};
}

std::string json_advice(const Held& json) {
  return json.label() +
         " gives JSON as text, in which a string has quotes; ->> gives the string or the number, "
         "as in value ->> 'name' and decode(key) ->> '$'. CAST(... AS TEXT) says that the quotes "
         "are meant";
}

Mismatch mismatch_of_types(const Held& a, const Held& b, bool ordered) {
  const std::uint32_t plain_text = kWordText | kUnseenText | (b.is_literal() ? 0U : kNumericText);
  if (a.has(kJsonText) && (b.has(kNumber | kTruthValue) ||
                           (a.has(kQuotedText) && b.has(plain_text) && !b.has(kJsonText)))) {
    return {json_advice(a)};
  }
  if (a.has(kList) && b.has(kNumber | kTruthValue | kNumericText | plain_text)) {
    return {a.label() +
                " holds arrays, and is compared with one value; json_each(t.value, '$.name') gives "
                "the elements",
            Mismatch::Proof::kLookAlike};
  }
  if (a.has(kAnyText) && b.has(kBlobOfText)) {
    return {
        fmt::format("{0} holds text, which equals no blob, not even {1}; write CAST({0} AS BLOB)",
                    a.label(), b.label())};
  }
  // A word like 'n/a' is rightly unequal to each number.
  const std::uint32_t misleading = kNumericText | kUnseenText | kTruthText | kDigitsText | kDayText;
  const bool with_number = b.has(kNumber) && a.has(ordered ? kAnyText : misleading);
  if (!with_number && !(b.has(kTruthValue) && a.has(kTruthText | kNumericText))) return {};
  // Text that nothing notes may be the words that the other side has too.
  const bool may_be_words = !ordered && !a.has(misleading & ~kUnseenText) && b.has(kAnyText);
  const char* advice = b.operand->unit == Term::Unit::kMilliseconds
                           ? "write unixepoch(...) * 1000 around a time"
                       : a.operand->origin == Term::Origin::kTimeText
                           ? "write unixepoch(...) or CAST(strftime(...) AS INTEGER)"
                       : a.is_literal()    ? "leave out the quotes"
                       : a.has(kTruthText) ? "compare it with 'true' or 'false'"
                                           : "CAST(... AS DECIMAL) makes the text a number, and an "
                                             "earlier condition can leave it out";
  return {fmt::format(
              "{}, and {}. A number that is compared with text is never equal, and always "
              "less; {}",
              a.holds("text", "text"),
              with_number ? b.holds("a number", "numbers") : b.holds("a truth", "true or false"),
              advice),
          a.has(kNumericText | kTruthText) ? Mismatch::Proof::kLookAlike : proof_if(!may_be_words)};
}

// As "00:00" is of "00:00:00", and "0" is not.
bool is_first_part(std::string_view part, std::string_view shape) {
  return shape.starts_with(part) && !shape.substr(part.size()).starts_with('0');
}

// Digits have their order as text only where they are equally many.
Mismatch mismatch_of_shapes(const Held& a, const Held& b, bool ordered) {
  for (const std::string& x : a.shapes) {
    const bool is_time = a.operand->origin == Term::Origin::kTimeText || x.starts_with("00:00");
    bool unlike =
        ordered && b.is_literal() && b.shapes.empty() && b.has(kWordText) && !b.has(kDayText);
    for (const std::string& y : b.shapes) {
      if (ordered && is_numeric(x) && is_numeric(y) && (x != y || x[0] == '-')) {
        const Held& named = a.is_literal() ? b : a;
        // Among words, digits are names.
        return {fmt::format("{0} holds numbers as text, where '10' comes before '9'; CAST({0} AS "
                            "DECIMAL) orders them by size, and CAST({0} AS TEXT) says that this "
                            "order is meant",
                            named.label()),
                proof_if(!named.has(kWordText))};
      }
      unlike = unlike || (x != y && !(ordered && (is_first_part(x, y) || is_first_part(y, x))));
    }
    if (is_time && unlike) {
      // Two fields that each have several forms may well be equal row by row.
      return {fmt::format("{} has the form '{}', and is compared as text with another form in {}; "
                          "write each digit of a time, as in '09:00:00'",
                          a.label(), x, b.label()),
              proof_if(ordered || a.shapes.size() == 1 || b.shapes.size() == 1)};
    }
  }
  return {};
}

Mismatch mismatch_of_days(const Held& a, const Held& b, bool ordered) {
  if (a.has(kDayText) &&
      (ordered ? b.has(kNoTimeText) : b.has(kDigitsText) && !a.has(kNumericText))) {
    // In a field of any text, a date is one text among others.
    const bool any_text = ordered && a.has(kNoTimeText) && !b.has(kDigitsText);
    return {fmt::format("{}, and {} is compared with times as text; write a time like "
                        "'2026-01-31 08:00', or datetime('now')",
                        a.holds("a time", "times"), b.label()),
            proof_if(!any_text)};
  }
  if (ordered || !a.has(kPastMidnight) || !b.has(kBareDay) || b.has(kPastMidnight)) return {};
  return {a.holds("a time of day", "times of day") +
              ", and a bare date equals only its midnight; put date() around it",
          Mismatch::Proof::kLookAlike};
}

// What is left of a side once SQLite has converted it for the affinity of the other.
Held converted(Held side, const Operand& other) {
  const Term::Affinity own = side.operand->affinity;
  if (other.affinity == Term::Affinity::kNumeric && own != other.affinity) {
    if (side.has(kNumericText)) side.kinds |= kNumber;
    side.kinds &= ~(kNumericText | kUnseenText | kDigitsText);
    side.shapes = {};
  }
  if (other.affinity == Term::Affinity::kText && own == Term::Affinity::kNone)
    side.kinds &= ~(kNumber | kTruthValue);
  return side;
}

// A counted time is a time beside text or another time, and its count beside anything else.
Held as_it_meets(Held side, const Held& other) {
  if (!side.has(kCountedTime)) return side;
  const bool has_affinity =
      std::max(side.operand->affinity, other.operand->affinity) > Term::Affinity::kBlob;
  if (has_affinity || !other.has(kAnyText | kCountedTime)) {
    side.kinds &= ~kAnyDay;
  } else {
    side.kinds = (side.kinds & ~(kNumber | kAnyUnit)) | kOtherText | kWordText;
  }
  return side;
}

// The one judge of two sides. It is asked both ways round.
Mismatch mismatch(const Held& left, const Held& right, Asked asked) {
  Mismatch found = mismatch_of_units(left, right, asked);
  if (!found.text.empty() || asked == Asked::kDifference) return found;
  const bool ordered = asked == Asked::kOrder;
  const Held a = converted(left, *right.operand);
  const Held b = converted(right, *left.operand);
  if (left.has(kNumber) && !a.has(kNumber) &&
      (ordered || (left.has(kWithPoint) && !left.is_literal()))) {
    return {fmt::format("{} compared as text, where 1.5 is not 1.50 and 10 is less than 9; write "
                        "CAST({} AS DECIMAL)",
                        left.holds("a number that is", "numbers that are"), right.label()),
            proof_if(ordered)};
  }
  for (const auto rule : {&mismatch_of_types, &mismatch_of_days, &mismatch_of_shapes}) {
    if (found.text.empty()) found = rule(a, b, ordered);
  }
  return found;
}

Mismatch mismatch_between(const Held& a, const Held& b, Asked asked) {
  const Held left = as_it_meets(a, b);
  const Held right = as_it_meets(b, a);
  Mismatch found = mismatch(left, right, asked);
  if (found.text.empty() || found.proof == Mismatch::Proof::kNone) {
    Mismatch other = mismatch(right, left, asked);
    if (!other.text.empty() && (found.text.empty() || other.proof != found.proof))
      found = std::move(other);
  }
  // Row by row, two mixed sides may hold the same kind.
  if (left.is_mixed() && right.is_mixed()) found.proof = Mismatch::Proof::kNone;
  return found;
}

// Whether the field has held a value of the literal's kind.
bool can_equal(const Held& field, const Held& literal) {
  if (literal.has(kNumber | kTruthValue)) return field.has(kNumber | kTruthValue);
  if (const std::uint32_t own = literal.kinds & (kNumericText | kTruthText | kDayText); own != 0)
    return field.has(own);
  if (!literal.has(kDigitsText)) return field.has(kWordText);
  return std::ranges::find_first_of(field.shapes, literal.shapes) != field.shapes.end();
}

// A sort or a grouping has a place for values of any type, so only their look-alikes mislead.
Mismatch mismatch_within(const Held& all, Asked asked, bool sure) {
  if (asked == Asked::kDifference)
    return all.has(kSeveralUnits) ? several_units_in(all) : Mismatch();
  if (all.has(kNumericText) && all.has(kNumber)) {
    return {all.label() +
                " holds numbers both with and without quotes, and 7 is not '7'; CAST(... AS "
                "DECIMAL) makes them alike",
            proof_if(sure)};
  }
  if (asked != Asked::kOrder) return {};
  if (all.has(kJsonText) && all.has(kNumericText)) return {json_advice(all)};
  if (all.operand->origin == Term::Origin::kValue && all.has(kOtherText)) return {};
  Mismatch found = mismatch_of_shapes(all, all, true);
  if (!sure && all.has(kNumericText)) found.proof = Mismatch::Proof::kNone;
  return found;
}

std::string label_of(std::string_view text) {
  const std::string_view start =
      base::utf8_prefix(text, std::min(text.find_first_of("\r\n"), kLabelBytesMax));
  return std::string(start) + (start.size() < text.size() ? "..." : "");
}

Operand operand_of(const Term& term) {
  return {.label = label_of(term.written.empty() ? term.name : term.written),
          .seen = term.seen,
          .origin = term.origin,
          .unit = term.unit,
          .affinity = term.affinity,
          .constant = term.constant,
          .typed = term.is_typed() && !term.constant && term.origin != Term::Origin::kTimeText};
}

Held held_by(const Operand& operand, const Seen& seen) {
  return {&operand, seen.kinds, seen.shapes, seen.unit};
}

}  // namespace

Term Comparisons::literal(std::string_view text, std::string_view unquoted) {
  Term term = Term::literal(text);
  term.seen = seen_.size();
  seen_.emplace_back();
  if (term.quoted && text[0] != '\'' && text[0] != '"') {
    note(term.seen,
         {Kind::kBlob, base::bytes_of_hex(text.substr(2, text.size() - 3)).value_or("")});
    return term;
  }
  const Typed value = term.quoted ? Typed{Kind::kText, unquoted} : Typed::number(text);
  note(term.seen, value);
  seen_.back().meaning = meaning_of_value(value, seen_.back().kinds);
  return term;
}

// Equal terms share their entry. They then have equal SQL, by which SQLite knows an aggregate or a
// window that it has computed already.
Term Comparisons::watched(Term term) {
  if (term.seen != 0 || term.sql == "null") return term;
  const std::size_t hash = std::hash<std::string>()(std::string(term.maker) + term.sql);
  const auto [entry, added] = by_hash_.try_emplace(hash, seen_.size());
  if (added) {
    const bool is_truth = term.sql == "true" || term.sql == "false";
    seen_.push_back({.kinds = is_truth                              ? kTruthValue
                              : term.holds == Term::Holds::kInteger ? kNumber
                              : term.holds == Term::Holds::kBytes   ? kUnseenText
                                                                    : 0U});
  }
  term.seen = entry->second;
  // Keys and what is made of them are names, whose order mostly only has to be the same each time.
  term.notes = term.holds > Term::Holds::kBytes || term.origin == Term::Origin::kValue;
  return term;
}

// Equal terms in equal places share their entry, as in watched().
Term Comparisons::watched_apart(Term term, std::string_view place) {
  const std::size_t hash =
      std::hash<std::string>()(fmt::format("{} {}{}", place, term.maker, term.sql));
  const auto [entry, added] = by_hash_.try_emplace(hash, seen_.size());
  if (added) seen_.emplace_back();
  term.seen = entry->second;
  term.notes = true;
  return term;
}

Term Comparisons::watched_beside(Term term, std::span<const Term> others, Asked asked) {
  const bool joins =
      asked != Asked::kOrder && others.size() == 1 && !others[0].constant && !others[0].small;
  if (!term.is_typed() || term.constant || term.notes || joins) return watched(std::move(term));
  term = watched_apart(std::move(term), base::join(others, ",", &Term::sql));
  if (asked == Asked::kOrder) return term;
  for (const Term& other : others) {
    const bool is_truth = other.sql == "true" || other.sql == "false";
    const std::string meaning = !is_truth             ? seen_[other.seen].meaning
                                : other.sql == "true" ? "1"
                                                      : "0";
    if (meaning.empty()) continue;
    const std::uint32_t kinds = look_alikes_of(is_truth ? kTruthValue : seen_[other.seen].kinds);
    Seen& entry = seen_[term.seen];
    // A list may have both spellings.
    entry.sought.try_emplace(meaning, kinds).first->second &= kinds;
    entry.suspects |= kinds;
  }
  return term;
}

Term Comparisons::counted(Term term, std::string_view other) {
  if (!may_meet_times || !term.is_typed() || term.constant || term.chained > 0 || term.notes)
    return term;
  term = watched_apart(std::move(term), fmt::format("counted {}", other));
  pairs_.push_back({.left = operand_of(term), .asked = Asked::kDifference, .alone = true});
  return term;
}

std::size_t Comparisons::merged(std::span<const Term> terms) {
  if (terms.size() == 1) return terms[0].seen;
  Seen& column = seen_.emplace_back();
  for (const Term& term : terms) column.parts.push_back(term.seen);
  return seen_.size() - 1;
}

void Comparisons::add(const Term& left, const Term& right, Asked asked) {
  pairs_.push_back({operand_of(left), operand_of(right), asked});
  const auto converts = [](const Term& number, const Term& column) {
    return (number.affinity == Term::Affinity::kNumeric || number.may_be_numeric) &&
           !column.name.empty() && !column.is_typed() && column.holds != Term::Holds::kInteger;
  };
  if (asked == Asked::kEquality && (converts(left, right) || converts(right, left)))
    keys_as_numbers_ = true;
}

void Comparisons::add_values_of(std::string_view written, std::size_t seen) {
  const std::string label = label_of(written);
  for (const Pair& pair : pairs_) {
    for (const Operand* side : {&pair.left, &pair.right}) {
      if (side->seen != 0 && side->label == label) seen_[side->seen].of_indexes.push_back(seen);
    }
  }
}

Term Comparisons::among_itself(Term term, Asked asked, Sorting sorting) {
  if (term.holds <= Term::Holds::kBytes && term.origin != Term::Origin::kValue) return term;
  const bool apart = term.is_typed() && !term.constant;
  term = apart ? watched_apart(std::move(term), "sorted") : watched(std::move(term));
  seen_[term.seen].sorted = apart;
  among_rows(term, asked, sorting);
  return term;
}

void Comparisons::among_rows(const Term& column, Asked asked, Sorting sorting) {
  if (column.holds <= Term::Holds::kBytes && column.origin != Term::Origin::kValue) return;
  Seen& entry = seen_[column.seen];
  entry.grouped = entry.grouped || (asked == Asked::kEquality && entry.parts.empty());
  pairs_.push_back({.left = operand_of(column), .asked = asked, .alone = true, .sorting = sorting});
}

void Comparisons::note(std::size_t seen, const Typed& value) {
  // A query can call our functions with any number.
  if (seen >= seen_.size()) return;
  Seen& entry = seen_[seen];
  const auto add = [&](std::uint32_t kinds) {
    if ((kinds & ~entry.kinds) != 0) news_ = true;
    entry.kinds |= kinds;
  };
  if (entry.grouped && has_both_spellings(entry, value)) add(kLookAlike);
  if (value.is_time() && entry.unit != value.unit) {
    if (entry.unit != serde::CountOf::kNothing) add(kSeveralUnits);
    if (entry.unit == serde::CountOf::kNothing) entry.unit = value.unit;
  }
  std::array<char, kShapeBytesMax> letters;
  const bool of_text = value.kind == Kind::kText || value.kind == Kind::kJson;
  const std::string_view shape =
      of_text && !resembles_instant(value.text) ? shape_of(value.text, letters) : "";
  // The shape of a text that is too short for a date or a time since 1970 tells all its kinds.
  if (!shape.empty() && shape.size() <= 8 && value.kind == Kind::kText &&
      (entry.suspects & kNumericText) == 0 && std::ranges::count(entry.shapes, shape) > 0) {
    return;
  }
  std::uint32_t kinds = kinds_of(value);
  if (shape.contains('0') && (kinds & kDayText) == 0) {
    kinds |= kDigitsText;
    if (add_shape(entry, shape)) news_ = true;
  }
  if ((kinds & entry.suspects) != 0 && looks_like_sought(entry, value, kinds)) kinds |= kLookAlike;
  add(kinds);
}

serde::CountOf Comparisons::unit_of_sort(std::size_t seen) const {
  return seen < seen_.size() && seen_[seen].sorted ? seen_[seen].unit : serde::CountOf::kNothing;
}

void Comparisons::return_to_start() {
  if (start_.empty()) return;
  std::vector<Seen> fresh = start_;
  for (const Seen& entry : start_) {
    for (const std::size_t index : entry.of_indexes) fresh[index] = seen_[index];
  }
  seen_ = std::move(fresh);
  news_ = true;
}

// Whether the query also compares the side with the literal's other spelling, as in id = 7 OR
// id = '7'.
bool Comparisons::has_twin(const Pair& pair) const {
  const auto sides_of_pair = [](const Pair& one) {
    const bool swapped = one.left.origin == Term::Origin::kLiteral;
    return std::pair(swapped ? &one.right : &one.left, swapped ? &one.left : &one.right);
  };
  const auto [side, literal] = sides_of_pair(pair);
  if (pair.alone || pair.asked != Asked::kEquality || literal->origin != Term::Origin::kLiteral)
    return false;
  return std::ranges::any_of(pairs_, [&](const Pair& other) {
    const auto [own, twin] = sides_of_pair(other);
    return other.asked == Asked::kEquality && own->label == side->label &&
           twin->label != literal->label &&
           base::trim(twin->label, "'") == base::trim(literal->label, "'");
  });
}

void Comparisons::judge(const Pair& pair, Functions& functions, Judged judged) {
  using Proof = Mismatch::Proof;
  Held left = held_by(pair.left, seen_[pair.left.seen]);
  Held right = held_by(pair.right, seen_[pair.right.seen]);
  const bool sure = pair.asked == Asked::kOrder
                        ? pair.sorting == Sorting::kDecides
                        : left.has(kLookAlike) || !seen_[pair.left.seen].grouped;
  Mismatch found = pair.alone ? mismatch_within(left, pair.asked, sure)
                              : mismatch_between(left, right, pair.asked);
  if (found.text.empty() && !pair.alone) {
    // An index gives the comparison no row if the sides cannot agree.
    for (Held* side : {&left, &right}) {
      for (const std::size_t index : seen_[side->operand->seen].of_indexes) {
        side->kinds |= seen_[index].kinds;
        if (side->shapes.empty()) side->shapes = seen_[index].shapes;
      }
    }
    found = mismatch_between(left, right, pair.asked);
    if (left.is_mixed() || right.is_mixed()) found.proof = Proof::kNone;
  }
  if (found.text.empty()) return;
  if (seen_[pair.left.seen].sought.empty()) std::swap(left, right);
  // Values of another kind are rightly unequal to a literal, unless one means the same, or the
  // field never has the literal's kind.
  if (!pair.alone && !seen_[left.operand->seen].sought.empty() && left.operand->typed &&
      !found.of_units && !left.has(kLookAlike) && found.proof != Proof::kNone) {
    const bool may_show_later = judged == Judged::kRecord && found.proof == Proof::kLookAlike;
    if (can_equal(left, right) || may_show_later) {
      found.proof = Proof::kNone;
    } else if (judged == Judged::kSoFar) {
      undecided_ = true;
      return;
    }
  }
  // One warning is enough for all elements of a list.
  const std::string subject = "compared " + pair.left.label;
  if ((found.proof == Proof::kNone && functions.has_warned(subject)) || has_twin(pair)) return;
  if (found.proof == Proof::kNone) return functions.warn(subject, found.text);
  const bool of_record = (pair.left.typed || pair.right.typed) && !found.of_units;
  functions.reject(of_record ? Blame::kRecordUnlessFirst : Blame::kQuery, std::move(found.text));
}

void Comparisons::judge(Functions& functions, Judged judged) {
  if (!std::exchange(news_, false) && (!undecided_ || judged == Judged::kSoFar)) return;
  undecided_ = false;
  for (Seen& column : seen_) {
    for (const std::size_t part : column.parts) {
      column.kinds |= seen_[part].kinds;
      for (const std::string& shape : seen_[part].shapes) add_shape(column, shape);
    }
  }
  for (const Pair& pair : pairs_) {
    if (!functions.mistake) judge(pair, functions, judged);
  }
}

}  // namespace moldau::sql::internal
