#include "sql/internal/typed.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <tuple>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"
#include "base/text.h"
#include "sql/internal/comparisons.h"
#include "sql/internal/digits.h"
#include "sql/internal/instant.h"

namespace moldau::sql::internal {
namespace {

constexpr std::string_view kLosesDigits = "has more digits than a double holds, and is rounded";
constexpr std::string_view kIsCut =
    "is cut off to an integer, where other databases round; write round() or trunc()";
constexpr std::string_view kIsTooLong =
    "does not fit an integer of 64 bits; CAST(... AS DECIMAL) keeps it";
constexpr std::string_view kHasNoDistance =
    "orders a window with a RANGE, whose edges are exact only for integers and for times in "
    "seconds; order by cents or by unixepoch()";

std::string spelling_of(const Typed& value) {
  if (value.kind == Kind::kReal) return text_of_real(value.real);
  if (value.is_integer()) return std::to_string(value.integer);
  std::string scratch;
  return std::string(value.is_json() ? without_time_marks(value.text, scratch) : value.text);
}

// Two documents are equal if they read alike, whether or not they have the marks of counted times.
std::string_view text_as_shown(const Typed& value, std::string& scratch) {
  return value.is_json() ? without_time_marks(value.text, scratch) : value.text;
}

// Whether the count of `time` means nothing beside the other value.
bool needs_its_time(const Typed& time, const Typed& other) {
  return time.is_time() && (other.is_time() ? other.unit != time.unit : other.kind == Kind::kText);
}

// Whether the number at the text's start, if any, leaves out a digit: as in '1,200' and '$5'.
bool has_stray_digit(std::string_view text) {
  const std::size_t end = text.find_first_not_of("0123456789.", text.find_first_not_of(" +-"));
  return text.find_first_of("0123456789", end) != text.npos ||
         std::ranges::count(text.substr(0, end), '.') > 1;
}

bool is_beyond_double(const Typed& value) {
  return value.integer > kDoubleIntegerMax || value.integer < -kDoubleIntegerMax;
}

void give_as_json(sqlite3_context* result, std::string_view json) {
  give_text(result, json);
  sqlite3_result_subtype(result, kJsonSubtype);
}

template <auto kCompare>
Result<void> define_collation(sqlite3* database, std::string_view name, Forms* forms) {
  const auto compare = [](void* own, int a_size, const void* a, int b_size, const void* b) {
    return (static_cast<Forms*>(own)->*kCompare)(
        {static_cast<const char*>(a), static_cast<std::size_t>(a_size)},
        {static_cast<const char*>(b), static_cast<std::size_t>(b_size)});
  };
  const int code =
      sqlite3_create_collation(database, std::string(name).c_str(), SQLITE_UTF8, forms, compare);
  if (code != SQLITE_OK) return last_error(database, ErrorKind::kFailed);
  return {};
}

}  // namespace

// --- Reading ------------------------------------------------------------------------------------

Typed Typed::plain(sqlite3_value* value) {
  const int type = sqlite3_value_type(value);
  if (type == SQLITE_INTEGER)
    return {.kind = Kind::kInteger, .integer = sqlite3_value_int64(value)};
  if (type == SQLITE_FLOAT) return {.kind = Kind::kReal, .real = sqlite3_value_double(value)};
  if (type == SQLITE_NULL) return {};
  // As text it would be copied to get a zero at its end.
  const auto* bytes = static_cast<const char*>(sqlite3_value_blob(value));
  const std::string_view text(bytes != nullptr ? bytes : "",
                              static_cast<std::size_t>(sqlite3_value_bytes(value)));
  if (type == SQLITE_BLOB) return {Kind::kBlob, text};
  return {sqlite3_value_subtype(value) == kJsonSubtype ? Kind::kJson : Kind::kText, text};
}

[[gnu::flatten]] Typed Typed::unboxed(sqlite3_value* value) {
  Typed found = plain(value);
  if (found.kind == Kind::kText) found = unboxed(found.text);
  return found;
}

Typed Typed::unboxed(std::string_view text) {
  if (text.size() < 2 || text[0] != kBoxMark) return {Kind::kText, text};
  Typed found{static_cast<Kind>(text[1]), text.substr(2)};
  if (found.kind == Kind::kInteger) return number(found.text);
  if (found.kind == Kind::kBoolean) found.integer = found.text == "true" ? 1 : 0;
  if (found.kind == Kind::kReal) found.real = Digits::of(found.text).nearest();
  return found;
}

Typed Typed::number(std::string_view text, Kind kind) {
  const auto integer = base::parse_integer(text);
  if (integer && text != "-0") return {Kind::kInteger, text, *integer};
  // Few numbers are as long as a mark.
  if (std::string_view digits = text; text.size() > serde::kTimeMark.size()) {
    const serde::CountOf unit = serde::take_time_mark(digits);
    if (const auto count = base::parse_integer(digits)) {
      return {.kind = Kind::kInteger, .text = digits, .integer = *count, .unit = unit};
    }
  }
  return {kind, text};
}

// --- Comparing ----------------------------------------------------------------------------------

void Forms::make_sort_key(std::string& out, const Typed& value) {
  out.clear();
  if (value.is_number()) {
    if (value.text.empty() || value.kind == Kind::kBoolean) {
      return append_sort_key(out, Digits::of(spelling_of(value)));
    }
    return append_sort_key(out, Digits::of(value.text));
  }
  out += '\4';
  if (may_be_instant(value.text)) {
    if (const auto instant = instant_of(value.text)) return append_sort_key(out, *instant);
    if (resembles_instant(value.text)) {
      warn(value, "is no time like 2026-01-31T12:00:00+01:00, and is compared as text");
    }
    // A line of a log keeps its place among instants, whose keys have a T for the space.
    const std::string_view rest = value.text.substr(10);
    if (rest.starts_with(' ') || rest.starts_with('T')) {
      out.append(value.text.substr(0, 10)).append("T").append(rest.substr(1)) += {'\1', rest[0]};
      return;
    }
  }
  out += value.text;
}

int Forms::compare_as_times(const Typed& left, const Typed& right) {
  const bool of_day = is_of_day(left.unit) || is_of_day(right.unit);
  const auto make_key = [&](std::string& out, const Typed& value) {
    const std::string text = value.is_time()
                                 ? text_of_count(value.integer, value.unit)
                                 : std::string(of_day ? kDateOfTimesOfDay : "").append(value.text);
    make_sort_key(out, {Kind::kText, text});
  };
  make_key(made_, left);
  make_key(other_, right);
  return made_.compare(other_);
}

int Forms::compare_boxed(std::string_view left, std::string_view right) {
  const Typed a = Typed::unboxed(left);
  const Typed b = Typed::unboxed(right);
  if (needs_its_time(a, b) || needs_its_time(b, a)) return compare_as_times(a, b);
  if (a.is_integer() && b.is_integer()) return a.integer < b.integer ? -1 : a.integer > b.integer;
  if (!a.is_number() && !b.is_number() && !may_be_instant(a.text) && !may_be_instant(b.text)) {
    return text_as_shown(a, made_).compare(text_as_shown(b, other_));
  }
  if (left.empty() || left != last_left_) {
    last_left_ = left;
    make_sort_key(last_left_key_, a);
  }
  make_sort_key(made_, b);
  return last_left_key_.compare(made_);
}

int Forms::compare_coarsely(std::string_view left, std::string_view right) {
  const auto make_key = [this](std::string& out, const Typed& value) {
    if (value.is_number()) return make_sort_key(out, value);
    // Under a collation an instant is text.
    std::string scratch;
    const std::string_view text = text_as_shown(value, scratch);
    out.assign("\4").append(text.substr(0, text.find_last_not_of(' ') + 1));
  };
  make_key(made_, Typed::unboxed(left));
  make_key(other_, Typed::unboxed(right));
  return sqlite3_stricmp(made_.c_str(), other_.c_str());
}

// SQLite may search an index of keys for a time, or one of times for a key. So numbers and times
// each stand together, and both in the order of time.
int Forms::compare_keys(std::string_view left, std::string_view right) {
  if (left == right) return 0;
  const auto is_time = [](std::string_view text) {
    return may_be_instant(text) || may_be_time_of_day(text);
  };
  const auto place_of = [&](std::string_view text, std::string_view other, std::string& scratch) {
    if (const Typed value = Typed::unboxed(text); value.is_time()) {
      scratch = is_time(other) ? key_of_count(value.integer, value.unit) : spelling_of(value);
      text = scratch;
    }
    const std::optional<std::int64_t> number = base::parse_integer(text);
    return std::tuple(!number, !is_time(text), number.value_or(0), text);
  };
  const auto order = place_of(left, right, made_) <=> place_of(right, left, other_);
  return std::is_lt(order) ? -1 : int{std::is_gt(order)};
}

// --- Giving -------------------------------------------------------------------------------------

void Forms::warn(const Typed& value, std::string_view what) {
  if (functions_->has_warned(what)) return;
  functions_->warn(what, fmt::format("{} {}", excerpt_of(spelling_of(value)), what));
}

void Forms::reject(const Typed& value, std::string_view what) {
  functions_->reject(Blame::kRecord, fmt::format("{} {}", excerpt_of(spelling_of(value)), what));
}

void Forms::report_no_number(const Typed& value, bool lenient) {
  if (value.text.starts_with('{'))
    return reject(value, "is an object, and no number; a field of JSON is value ->> 'name'");
  if (value.is_json() && value.text != "null") {
    return reject(value,
                  "is JSON as text, and no number; ->> gives the string or the number within it");
  }
  if (instant_of(value.text))
    return reject(value, "is a time, and no number; unixepoch() gives its seconds");
  // A decimal of Connect in base64 need not have a digit.
  if (lenient && !has_stray_digit(value.text) && !is_truth_text(value.text) &&
      !functions_->has_warned("base64")) {
    return warn(value, "is text that is no number, and counts as 0 or as the digits at its start");
  }
  reject(value,
         "is text that is no number; leave such rows out with WHERE or nullif(), or make a number "
         "of it with replace() or regexp_extract()");
}

void Forms::give_box(sqlite3_context* result, const Typed& value) {
  // Most boxes are short, and a string costs a scan a few percent.
  if (std::array<char, 32> box;
      !value.text.empty() && value.text.size() + 2 <= box.size() && !value.is_time()) {
    box[0] = kBoxMark;
    box[1] = static_cast<char>(value.kind);
    return give_text(result, {box.data(), std::ranges::copy(value.text, &box[2]).out});
  }
  made_.clear();
  made_ += kBoxMark;
  made_ += static_cast<char>(value.kind);
  if (value.text.empty()) {
    made_ += spelling_of(value);
  } else {
    made_ += value.text;
  }
  if (value.is_time()) serde::append_time_mark(made_, value.unit);
  give_text(result, made_);
}

void Forms::give(sqlite3_context* result, Use use, const Typed& value) {
  if (!value.is_json() || use.form <= Form::kBoxed || use.form == Form::kDocument)
    return give_as_it_is(result, use, value);
  give_as_it_is(result, use, {value.kind, without_time_marks(value.text, unmarked_)});
}

void Forms::give_as_it_is(sqlite3_context* result, Use use, const Typed& value) {
  if (value.kind == Kind::kNull) return;
  if (use.seen != 0 && functions_->comparisons != nullptr)
    functions_->comparisons->note(use.seen, value);
  if (use.form == Form::kTime && value.is_time())
    return give_text(result, text_of_count(value.integer, value.unit));
  if (use.form == Form::kBesideText) {
    if (value.is_time()) return give_text(result, key_of_count(value.integer, value.unit));
    use.form = Form::kDouble;
  }
  const bool is_text = use.form == Form::kTime || use.form == Form::kDocument;
  const Form form = is_text ? Form::kText : use.form;
  if (value.kind == Kind::kBlob) {
    return sqlite3_result_blob64(result, value.text.data(), value.text.size(), SQLITE_TRANSIENT);
  }
  if (form == Form::kSortKey) {
    // ALTER TABLE changes the unit of a column, and older records keep theirs.
    const serde::CountOf unit = value.is_time() && functions_->comparisons != nullptr
                                    ? functions_->comparisons->unit_of_sort(use.seen)
                                    : serde::CountOf::kNothing;
    if (unit != serde::CountOf::kNothing && unit != value.unit) {
      make_sort_key(made_, {Kind::kDecimal, count_in_unit(value.integer, value.unit, unit)});
      return give_text(result, made_);
    }
    if (CountKey key; value.kind == Kind::kInteger && value.integer > 0) {
      return give_text(result, sort_key_of_count(value.integer, key));
    }
    make_sort_key(made_, value);
    return give_text(result, made_);
  }
  if (value.is_decimal()) return give_decimal(result, form, value);
  value.is_number() ? give_number(result, form, value) : give_other(result, form, value);
}

void Forms::give_number(sqlite3_context* result, Form form, const Typed& value) {
  if (form == Form::kBoxed ||
      (value.is_time() && (form == Form::kLoose || form == Form::kBesideBytes)))
    return give_box(result, value);
  if (value.kind == Kind::kReal) {
    const bool spelled = form == Form::kText || form == Form::kJson || form == Form::kTruncated ||
                         form == Form::kBesideBytes;
    if (!spelled || std::isinf(value.real)) return sqlite3_result_double(result, value.real);
    return give_decimal(result, form, {Kind::kFraction, text_of_real(value.real)});
  }
  if (form == Form::kSearched && value.is_time()) {
    warn(value,
         "is the stored count of a time, and its digits are cut or searched; date() or "
         "strftime() give the time, and CAST(... AS TEXT) says that the digits are meant");
  }
  if (value.kind == Kind::kBoolean && form < Form::kSortKey) return give_box(result, value);
  if (value.kind == Kind::kBoolean && form == Form::kJson) return give_as_json(result, value.text);
  if (value.kind == Kind::kBoolean && (form == Form::kText || form == Form::kSearched)) {
    warn({Kind::kText, value.text},
         "counts as a digit, since true or false as text is '1' or '0'; -> in place of ->> gives "
         "the words");
  }
  sqlite3_result_int64(result, value.integer);
}

void Forms::give_decimal(sqlite3_context* result, Form form, const Typed& value) {
  if (form < Form::kSortKey) return give_box(result, value);
  if (form == Form::kJson) return give_as_json(result, value.text);
  if (form == Form::kText || form == Form::kSearched || form == Form::kBesideBytes) {
    return give_text(result, value.text);
  }
  const Digits digits = Digits::of(value.text);
  const std::optional<std::int64_t> whole = digits.truncated();
  // For typeof(), 5.0 stays a real.
  const bool stays_real =
      form <= Form::kDouble && !digits.integer && digits.magnitude <= kDoubleDigits;
  if (whole && form == Form::kTruncated && digits.rounds_away()) warn(value, kIsCut);
  if (whole && (form == Form::kTruncated || (digits.is_whole() && !stays_real))) {
    return sqlite3_result_int64(result, *whole);
  }
  const double real = beside_integers(digits);
  const bool among_integers = std::abs(real) >= 0x1p52 && std::abs(real) <= 0x1p63;
  if ((form == Form::kBesideInteger && among_integers) ||
      (form == Form::kDouble && !digits.fits_double())) {
    warn(value, kLosesDigits);
  }
  if (form == Form::kTruncated || form == Form::kWhole)
    whole ? warn(value, kIsCut) : reject(value, kIsTooLong);
  if (form == Form::kDistance) warn(value, kHasNoDistance);
  sqlite3_result_double(result, real);
}

void Forms::give_other(sqlite3_context* result, Form form, const Typed& value) {
  if (form == Form::kNumeric || form == Form::kTruncated || form == Form::kWhole) {
    const Digits digits = Digits::of(value.text);
    if (digits.complete) return give(result, form, Typed::number(digits.text));
    if (form != Form::kNumeric) report_no_number(value, form == Form::kTruncated);
  }
  if (form < Form::kSortKey && (value.kind != Kind::kText || value.text.starts_with(kBoxMark))) {
    return give_box(result, value);
  }
  if (form == Form::kDistance) return give_distance(result, value);
  if (form == Form::kTruth && !Digits::of(value.text).complete) {
    constexpr std::string_view kIsNoCondition =
        "is text and stands for a condition, where even 'true' is false; compare it with a text";
    const bool means_false = value.text.empty() || base::same_in_any_case(value.text, "false");
    means_false ? warn(value, kIsNoCondition) : reject(value, kIsNoCondition);
  }
  if (form == Form::kJson && value.kind != Kind::kText) return give_as_json(result, value.text);
  const bool as_text = form == Form::kDouble || form == Form::kBesideBytes;
  if (const auto instant =
          as_text || form == Form::kSearched ? instant_of(value.text) : std::nullopt) {
    if (as_text && instant->has_time) {
      warn(value, "is a time, and counts as text here; CAST(... AS TEXT) says that this is meant");
    } else if (instant->shifted) {
      warn(value,
           "is cut or searched as text, in its own zone; datetime() gives it in UTC, and "
           "CAST(... AS TEXT) says that this is meant");
    }
  }
  give_text(result, value.text);
}

void Forms::give_distance(sqlite3_context* result, const Typed& value) {
  const std::optional<Instant> instant = instant_of(value.text);
  if (!instant || !instant->has_time) {
    warn(value, kHasNoDistance);
    return give_text(result, value.text);
  }
  if (instant->fraction.empty()) return sqlite3_result_int64(result, instant->seconds);
  // From 2004 to 2038 doubles have one spacing, below a microsecond: equal fractions round alike.
  if (instant->fraction.size() > 6 || instant->seconds >> 30 != 1) warn(value, kHasNoDistance);
  const double fraction = Digits::of(made_.assign(".").append(instant->fraction)).nearest();
  sqlite3_result_double(result, static_cast<double>(instant->seconds) + fraction);
}

void Forms::give_inexact(const Call& call) {
  const Typed value = Typed::unboxed(call.arguments[1]);
  const Typed meant =
      !value.is_number() && Digits::of(value.text).complete ? Typed::number(value.text) : value;
  // A spread has no exact value, so only digits that get lost on the way in are worth a warning.
  const bool spread = call.text(0).starts_with("stddev") || call.text(0).starts_with("var");
  const bool number =
      is_beyond_double(meant) ||
      (meant.kind == Kind::kDecimal && !(spread && Digits::of(meant.text).fits_double()));
  if (number || resembles_instant(value.text)) {
    other_.assign("goes into ").append(call.text(0));
    warn(value, other_ += number ? " as a double, so the result may not be exact; CAST(... AS "
                                   "REAL) says that this is meant"
                                 : " as text, not as a time; unixepoch() gives its seconds");
  }
  give(call.result, Form::kPlain, value);
}

Result<void> Forms::install() {
  TRY(functions_->define("moldau_as", 2, [this](const Call& call) -> Result<void> {
    give(call.result, use_in(call), Typed::unboxed(call.arguments[1]));
    return {};
  }));
  TRY(functions_->define("moldau_from", 2, [this](const Call& call) -> Result<void> {
    give(call.result, use_in(call), Typed::plain(call.arguments[1]));
    return {};
  }));
  // Unlike a CAST, the affinity of text leaves a blob as it is.
  TRY(functions_->define("moldau_text", 1, [this](const Call& call) -> Result<void> {
    const Typed value = Typed::plain(call.arguments[0]);
    give(call.result, Form::kText, value.is_number() ? Typed{Kind::kText, call.text(0)} : value);
    return {};
  }));
  TRY(functions_->define("moldau_inexact", 2, [this](const Call& call) -> Result<void> {
    give_inexact(call);
    return {};
  }));
  TRY(define_collation<&Forms::compare_boxed>(functions_->database(), kBoxCollation, this));
  TRY(define_collation<&Forms::compare_keys>(functions_->database(), kKeyCollation, this));
  return define_collation<&Forms::compare_coarsely>(functions_->database(), kCoarseBoxCollation,
                                                    this);
}

}  // namespace moldau::sql::internal
