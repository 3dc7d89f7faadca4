// Goes through a program once, and keeps for each register where its value comes from.
#include "sql/internal/doubts.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>

#include <fmt/core.h>

#include "sql/internal/rows.h"
#include "sql/internal/time_units.h"
#include "sql/internal/tokens.h"

namespace moldau::sql::internal {
namespace {

// SQLite's affinities. Those from kNumeric on turn text that is a number into one.
constexpr int kAffinityMask = 0x47;
constexpr int kTextAffinity = 'B';
constexpr int kNumericAffinity = 'C';
constexpr int kIntegerAffinity = 'D';
constexpr int kRealAffinity = 'E';

constexpr unsigned kAnyNumber = kInteger | kReal;
constexpr unsigned kAnyString = kNumericString | kOtherString;
// An expression of more fields is taken for unknown.
constexpr std::size_t kSignsMax = 16;

enum class Sort : std::uint8_t {
  kUnknown,
  kNull,
  kWhole,  // if its signs show; a number in any case
  kFraction,
  kSeconds,  // or any unit of time but Kafka's
  kMilliseconds,
  kDateText,
  kStringLiteral,
  kBlobLiteral,  // of bytes that are text
  kBytes,        // the key or the value
  kField,
  kJson,  // of -> or decode(), in which a string has its quotes
};

// Of a comparison, whichever way its jump goes: < and >= part the same pairs, as do > and <=.
enum class Relation : std::uint8_t { kEqual, kLess, kGreater };

struct Origin {
  Sort sort = Sort::kUnknown;
  std::string text;  // a literal, a path, or the column's name
  std::optional<double> number;
  std::vector<Sign> signs;
  std::optional<std::size_t> quotient;  // of that division
  std::string example;                  // of the time that a literal or a function gives as text

  [[nodiscard]] bool is_number() const {
    return sort >= Sort::kWhole && sort <= Sort::kMilliseconds;
  }
  // What strftime('%s') gives is digits.
  [[nodiscard]] bool is_text_of_time() const {
    return sort == Sort::kDateText || (sort == Sort::kSeconds && text == "%s");
  }
  [[nodiscard]] bool is_seconds() const {
    return sort == Sort::kSeconds || like_seconds(number.value_or(0));
  }
};

bool among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

// Of the two branches of a CASE or a coalesce().
Origin either(const Origin& a, const Origin& b) {
  for (const Sort first : {Sort::kUnknown, Sort::kFraction, Sort::kField}) {
    if (a.sort == first || b.sort == first) return a.sort == first ? a : b;
  }
  if (a.sort == Sort::kNull || b.sort == Sort::kNull) return a.sort == Sort::kNull ? b : a;
  if (a.sort != b.sort || !a.is_number()) return {};
  return {.sort = a.sort, .signs = a.signs.empty() ? b.signs : a.signs};
}

// Empty if the text does not begin with a day.
std::string example_of_time(const std::string& function, const std::string& format) {
  if (function == "time") return "";
  if (among(function, {"date", "current_date"})) return "2026-01-31";
  if (function != "strftime") return "2026-01-31 12:00:00Z";
  constexpr std::string_view kDay = "%Y-%m-%d";
  return format.starts_with(kDay) ? "2026-01-31" + format.substr(kDay.size()) : "";
}

class Reviewer {
 public:
  explicit Reviewer(const Program& program) : program_(&program) {}

  Review run() && {
    // The first instruction jumps to the end, where the constants are made.
    const int constants = program_->front().p2;
    for (int at = constants; at < std::ssize(*program_); ++at) follow(at);
    for (int at = 1; at < constants; ++at) follow(at);
    for (Division& division : divisions_) {
      if (division.meant) continue;
      doubt(
          "/ drops the fraction when both numbers are whole: write 1.0 * a / b to keep it, or "
          "CAST(a / b AS INTEGER) to say that this is meant",
          std::move(division.signs));
    }
    return std::move(review_);
  }

 private:
  struct Division {
    std::vector<Sign> signs;
    std::optional<double> divisor;
    bool meant = false;
  };

  void doubt(std::string warning, std::vector<Sign> signs = {}) {
    review_.doubts.push_back({std::move(warning), std::move(signs)});
  }

  void doubt_field(const Origin& field, unsigned any, std::string_view rest) {
    doubt("the field " + excerpt_of(field.text) + " " + std::string(rest), {{field.text, any}});
  }

  // `rest` has {0} for the column's name.
  void doubt_bytes(const Origin& column, Sign sign, const char* rest) {
    sign.path = review_.paths.emplace_back(column.text == "key" ? kKeyField : kValueField);
    doubt("the column " + column.text + " " + fmt::format(fmt::runtime(rest), column.text), {sign});
  }

  void put(int place, Origin origin) {
    registers_[place] = std::move(origin);
    written_ = place;
  }

  void follow(int at) {
    const Instruction& one = (*program_)[static_cast<std::size_t>(at)];
    for (auto [join, end] = joins_.equal_range(at); join != end; ++join) {
      const auto& [place, origin] = join->second;
      put(place, either(origin, registers_[place]));
    }
    const std::optional<int> written = std::exchange(written_, std::nullopt);
    if (written && among(one.opcode, {"Goto", "NotNull"}) && one.p2 > at) {
      joins_.emplace(one.p2, std::pair(*written, registers_[*written]));
    }
    follow_constants(one);
    follow_tables(one);
    follow_operators(one);
    if (among(one.opcode, {"Sort", "SorterSort"})) sorted(at, one.p1);
  }

  void follow_constants(const Instruction& one) {
    const std::string& code = one.opcode;
    const auto literal = [&] { return std::strtod(one.p4.c_str(), nullptr); };
    if (code == "Integer") put(one.p2, {.sort = Sort::kWhole, .number = one.p1});
    if (code == "Int64") put(one.p2, {.sort = Sort::kWhole, .number = literal()});
    if (code == "Real") put(one.p2, {.sort = Sort::kFraction, .number = literal()});
    if (code == "String8") {
      put(one.p2, {.sort = Sort::kStringLiteral,
                   .text = one.p4,
                   .example = begins_with_day(one.p4) ? one.p4 : ""});
    }
    if (code == "Blob") {
      const bool text = std::ssize(one.p4) == one.p1 && is_text(base::as_bytes(one.p4));
      put(one.p2, {.sort = text ? Sort::kBlobLiteral : Sort::kUnknown});
    }
    for (int place = one.p2; code == "Null" && place <= std::max(one.p2, one.p3); ++place) {
      put(place, {.sort = Sort::kNull});
    }
    const int count = code == "Copy" ? one.p3 + 1 : code == "Move" ? one.p3 : code == "SCopy";
    for (int i = 0; i < count; ++i) put(one.p2 + i, registers_[one.p1 + i]);
  }

  void follow_tables(const Instruction& one) {
    const std::string& code = one.opcode;
    if (one.begins(kWholePlan) || one.begins(kStreamPlan)) topics_.insert(one.p1);
    // json_each() with a path: the count of its arguments, and they.
    if (code == "VFilter" && !topics_.contains(one.p1) && registers_[one.p3 + 1].number == 2) {
      field(registers_[one.p3 + 3], false);
    }
    if (code == "VColumn") put(one.p3, topics_.contains(one.p1) ? topic_column(one.p2) : Origin());
    if (code == "Column") put(one.p3, stored(one.p1, one.p2));
    if (code == "MakeRecord") {
      std::vector<Origin>& record = records_[one.p3] = {};
      for (int i = 0; i < one.p2; ++i) record.push_back(registers_[one.p1 + i]);
      put(one.p3, {});
    }
    if (among(code, {"Insert", "IdxInsert", "SorterInsert"})) tables_[one.p1] = records_[one.p2];
    if (among(code, {"OpenEphemeral", "SorterOpen"}) && one.p4.starts_with("k(")) {
      sort_keys_[one.p1] = std::atoi(one.p4.c_str() + 2);
    }
    if (code == "SorterData") twins_[one.p3] = one.p1;
    if (code == "OpenDup") twins_[one.p1] = one.p2;
    if (code == "Affinity") {
      affinities_.clear();
      for (int i = 0; i < std::ssize(one.p4); ++i) {
        const int affinity = affinities_[one.p1 + i] = one.p4[static_cast<std::size_t>(i)];
        note_key(registers_[one.p1 + i], affinity);
      }
    }
    // IN, or a lookup in an automatic index.
    if (among(code, {"Found", "NotFound", "SeekGE"})) {
      for (int i = 0; i < std::atoi(one.p4.c_str()); ++i) {
        compare(registers_[one.p3 + i], stored(one.p1, i), affinities_[one.p3 + i],
                Relation::kEqual);
      }
    }
  }

  static Origin topic_column(int column) {
    if (column == kTimestamp) return {.sort = Sort::kMilliseconds};
    if (column != kKey && column != kValue) return {};
    return {.sort = Sort::kBytes, .text = column == kKey ? "key" : "value"};
  }

  Origin stored(int cursor, int column) {
    const auto twin = twins_.find(cursor);
    const std::vector<Origin>& columns = tables_[twin != twins_.end() ? twin->second : cursor];
    return column < std::ssize(columns) ? columns[static_cast<std::size_t>(column)] : Origin();
  }

  void follow_operators(const Instruction& one) {
    const std::string& code = one.opcode;
    if (among(code, {"Eq", "Ne", "Lt", "Le", "Gt", "Ge"})) {
      compare(registers_[one.p3], registers_[one.p1], one.p5 & kAffinityMask,
              among(code, {"Eq", "Ne"})   ? Relation::kEqual
              : among(code, {"Lt", "Ge"}) ? Relation::kLess
                                          : Relation::kGreater);
    } else if (among(code, {"Add", "Subtract", "Multiply", "Divide", "Remainder"})) {
      put(one.p3, computed(code[0], registers_[one.p2], registers_[one.p1]));
    } else if (among(code, {"Function", "PureFunc", "AggStep"})) {
      put(one.p3, called(one.p4, one.p2));
    } else if (code == "AggValue") {
      put(one.p3, registers_[one.p1]);
    } else if (code == "Cast") {
      put(one.p1, cast(registers_[one.p1], one.p2));
    } else if (among(code, {"Concat", "And", "Or", "BitAnd", "BitOr", "ShiftLeft", "ShiftRight"})) {
      put(one.p3, {});
    } else if (among(code, {"Not", "BitNot", "IsTrue", "ZeroOrNull", "Rowid", "NewRowid",
                            "IdxRowid", "Sequence", "Count", "Variable", "RowData", "IntCopy"})) {
      put(one.p2, {.sort = code == "ZeroOrNull" ? Sort::kWhole : Sort::kUnknown});
    }
  }

  // --- Comparisons ---

  void note_key(const Origin& origin, int affinity) {
    if (origin.sort != Sort::kBytes || origin.text != "key") return;
    review_.keys_as_numbers = review_.keys_as_numbers || affinity >= kNumericAffinity;
  }

  void compare(const Origin& left, const Origin& right, int affinity, Relation relation) {
    const bool ordered = relation != Relation::kEqual;
    for (const auto& [a, b] : {std::pair(&left, &right), std::pair(&right, &left)}) {
      compare_forms(*a, *b, ordered,
                    relation == (a == &left ? Relation::kGreater : Relation::kLess));
      if (a->is_text_of_time() && affinity < kTextAffinity) compare_time_text(*a, *b);
      if (!ordered) note_key(*a, affinity);
      if (a->sort == Sort::kMilliseconds) compare_time(*b, true);
      if (a->sort == Sort::kSeconds && b->sort == Sort::kField) mix_units(*b, kLikeMilliseconds);
      if (a->sort == Sort::kBytes) compare_bytes(*a, *b, affinity == kTextAffinity && ordered);
      if (a->sort == Sort::kJson) compare_json(*a, *b);
      if (a->sort == Sort::kField && affinity < kTextAffinity) compare_field(*a, *b, ordered);
    }
  }

  void mix_units(const Origin& field, unsigned like) {
    doubt_field(field, like,
                like == kLikeSeconds
                    ? "looks like seconds since 1970, and is held against milliseconds"
                    : "looks like milliseconds since 1970, and is held against seconds");
    doubt_field(field, kLikeMicroseconds,
                "looks like microseconds or nanoseconds since 1970, and is held against " +
                    std::string(like == kLikeSeconds ? "milliseconds" : "seconds"));
  }

  void compare_time_text(const Origin& time, const Origin& other) {
    if (other.is_number() && !other.is_text_of_time() && other.sort != Sort::kMilliseconds) {
      doubt(
          "a function of dates gives text, which is greater than any number that it is compared "
          "with; write unixepoch(...) or CAST(strftime(...) AS INTEGER)");
    } else if (other.sort == Sort::kField && time.sort == Sort::kSeconds) {
      doubt_field(other, kAnyNumber,
                  "holds numbers, which are less than the text that strftime('%s') gives; write "
                  "unixepoch(...)");
    }
  }

  // Times are compared as text, so both must be written alike. `above`: the comparison is
  // time > other or time <= other.
  void compare_forms(const Origin& time, const Origin& other, bool ordered, bool above) {
    constexpr std::string_view kHint =
        "; times are compared as text, so put datetime() around both";
    const auto mixed = [&](const Origin& one, unsigned form, std::string_view what) {
      const std::string rest = std::string(what).append(kHint);
      if (one.sort == Sort::kField) doubt_field(one, form, "holds times " + rest);
      if ((form_of_time(one.example) & form) != 0) doubt("the query has a time " + rest);
    };
    if (time.sort == Sort::kField && other.sort == Sort::kField) {
      doubt("the fields " + excerpt_of(time.text) + " and " + excerpt_of(other.text) +
                " hold times with and without a T" + std::string(kHint),
            {{time.text, kTimeAfterT}, {other.text, kTimeAfterSpace}});
    }
    if (other.example.empty()) return;
    const unsigned form = form_of_time(other.example);
    if (form == kTimeAfterSpace)
      mixed(time, kTimeAfterT, "with a T, held against one with a space");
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

  void compare_time(const Origin& other, bool with_text) {
    if (other.sort == Sort::kField) mix_units(other, kLikeSeconds);
    const bool text = other.sort == Sort::kDateText ||
                      (other.sort == Sort::kStringLiteral && !is_numeric(other.text));
    if (other.is_seconds() || (text && with_text)) {
      doubt(
          fmt::format("the column timestamp counts milliseconds since 1970, and is held against "
                      "{}; write, for example, (unixepoch() - 3600) * 1000",
                      text ? "text" : "what looks like seconds or days"));
    } else if (like_milliseconds(other.number.value_or(0) / 1000)) {
      doubt(
          "the column timestamp counts milliseconds since 1970, and is held against what looks "
          "like microseconds");
    } else if (other.sort == Sort::kField && with_text) {
      doubt_field(other, kOtherString,
                  "holds text, and is compared with milliseconds; write unixepoch(...) * 1000");
    }
  }

  void compare_bytes(const Origin& column, const Origin& other, bool ordered_as_text) {
    if (ordered_as_text && other.is_number()) {
      doubt(
          fmt::format("the column {0} is compared with a number as text, where '10' is less than "
                      "'9'; write CAST({0} AS REAL)",
                      column.text));
    }
    if (other.sort == Sort::kBlobLiteral) {
      doubt(
          fmt::format("a {0} with the bytes of that x'...' is text, and equals no blob; write "
                      "CAST({0} AS BLOB)",
                      column.text));
    }
  }

  static const char* json_hint(const Origin& json) {
    return json.text == kDecodedField
               ? "decode() gives JSON as text, in which a string has quotes; "
                 "decode(...) ->> '$' gives the string or the number"
               : "-> gives JSON as text, in which a string has quotes; ->> gives "
                 "the string or the number";
  }

  void compare_json(const Origin& json, const Origin& other) {
    const char* hint = json_hint(json);
    if (other.is_number()) doubt(hint, {{json.text, kAnyNumber | kAnyString}});
    if (other.sort == Sort::kField || other.sort == Sort::kBytes ||
        (other.sort == Sort::kStringLiteral && !walk_json(other.text))) {
      doubt(hint, {{json.text, kAnyString}});
    }
  }

  void compare_field(const Origin& field, const Origin& other, bool ordered) {
    const bool literal = other.sort == Sort::kStringLiteral;
    if (other.is_number() || (literal && !other.text.empty() && !other.text.starts_with('['))) {
      doubt_field(
          field, kArray,
          "holds arrays, and is compared with one value; json_each(t.value, '$.name') gives "
          "the elements");
    }
    if (other.is_number()) {
      doubt_field(field, ordered ? kAnyString : kNumericString,
                  "holds text, which is greater than any number that it is compared with; "
                  "CAST(... AS REAL) makes it a number");
    } else if (other.sort == Sort::kField) {
      doubt(fmt::format("the field {} holds numbers as text, and is compared with numbers in {}, "
                        "which no text equals; CAST(... AS INTEGER) makes them alike",
                        excerpt_of(field.text), excerpt_of(other.text)),
            {{field.text, kNumericString}, {other.text, kAnyNumber}});
      if (ordered) order(field);
    } else if (literal && among(other.text, {"true", "false", "True", "False", "TRUE", "FALSE"})) {
      doubt_field(field, kBoolean,
                  "holds true or false, and is compared with text; leave out "
                  "the quotes");
    } else if (literal ? ordered || is_numeric(other.text) : other.sort == Sort::kDateText) {
      doubt_field(field, kAnyNumber,
                  "holds numbers, which are less than any text that they are "
                  "compared with");
      if (ordered && is_numeric(other.text)) order(field, kNumericString);
    }
  }

  void order(const Origin& origin, unsigned any = kUnevenStrings) {
    // Keys are names, whose order mostly only has to be the same each time.
    if (origin.sort == Sort::kBytes && origin.text == "value") {
      doubt_bytes(origin, {.any = any, .none = kOtherString},
                  "is ordered as text, where '10' comes before '9'; CAST({0} AS REAL) orders "
                  "numbers by size");
    }
    if (origin.sort == Sort::kJson) doubt(json_hint(origin), {{origin.text, kAnyNumber}});
    if (origin.sort != Sort::kField) return;
    doubt_field(origin, any,
                "holds numbers as text, where '10' comes before '9'; "
                "CAST(... AS REAL) orders them by size");
    group(origin);
  }

  void group(const Origin& origin) {
    if (origin.sort != Sort::kField) return;
    doubt("the field " + excerpt_of(origin.text) + " holds numbers both with and without quotes, " +
              "and 7 is not '7'; CAST(... AS REAL) makes them alike",
          {{origin.text, kNumericString}, {origin.text, kAnyNumber}});
  }

  // GROUP BY goes on to compare each row with the one before.
  void sorted(int at, int cursor) {
    const auto next =
        std::find_if(program_->begin() + at + 1, program_->end(),
                     [](const auto& one) { return !among(one.opcode, {"SorterData", "Column"}); });
    const bool groups = next != program_->end() && next->opcode == "Compare";
    for (int i = 0; i < sort_keys_[cursor]; ++i) {
      groups ? group(stored(cursor, i)) : order(stored(cursor, i));
    }
  }

  // --- Numbers ---

  Origin as_number(const Origin& origin, unsigned unless = 0) {
    if (origin.sort == Sort::kDateText && origin.text != "strftime") {
      doubt(
          "arithmetic on a date's text sees only its first number; subtract the unixepoch() of "
          "two dates, or give date() a modifier such as '-1 day'");
    }
    if (origin.sort == Sort::kBytes) {
      doubt_bytes(origin, {.any = kOtherString},
                  "holds text that is no number, which counts as 0 or as the digits at its start; "
                  "a field of JSON is {0} ->> 'name'");
    }
    if (origin.sort == Sort::kJson)
      doubt(json_hint(origin), {{origin.text, kAnyString | kBoolean}});
    if (origin.sort == Sort::kSeconds) return {.sort = Sort::kSeconds};
    if (origin.sort != Sort::kField) return origin.is_number() ? origin : Origin();
    doubt_field(origin, kOtherString,
                "holds text that is no number, which counts as 0 or as the digits at its start");
    return {.sort = Sort::kWhole,
            .signs = {
                {origin.text, kInteger | kWholeString, unless | kLikeSeconds | kLikeMilliseconds}}};
  }

  void mean_division(const Origin& origin) {
    if (origin.quotient) divisions_[*origin.quotient].meant = true;
  }

  // `operation` is the first letter of the opcode.
  Origin computed(char operation, const Origin& left, const Origin& right) {
    const Origin a = as_number(left);
    const Origin b = as_number(right);
    if (operation == 'R') mean_division(a);
    for (const auto& [x, y] : {std::pair(&left, &right), std::pair(&right, &left)}) {
      // As in ms / 100 * 100.
      if (operation == 'M' && x->quotient && y->number && !y->quotient &&
          divisions_[*x->quotient].divisor == y->number) {
        mean_division(*x);
      }
      if (operation != 'S') continue;
      if (x->sort == Sort::kMilliseconds && !y->number) compare_time(*y, false);
      if (x->sort == Sort::kSeconds && y->sort == Sort::kField) mix_units(*y, kLikeMilliseconds);
    }
    if (a.sort >= Sort::kSeconds || b.sort >= Sort::kSeconds) return computed_time(operation, a, b);
    if (a.sort == Sort::kFraction || b.sort == Sort::kFraction) return {.sort = Sort::kFraction};
    if (a.sort != Sort::kWhole || b.sort != Sort::kWhole) return {};
    Origin result{.sort = Sort::kWhole, .signs = a.signs};
    result.signs.insert(result.signs.end(), b.signs.begin(), b.signs.end());
    if (result.signs.size() > kSignsMax) return {};
    if (a.number && b.number && (operation == 'A' || operation == 'S')) {
      result.number = *a.number + (operation == 'A' ? *b.number : -*b.number);
    }
    if (operation == 'D') {
      result.quotient = divisions_.size();
      divisions_.push_back({.signs = result.signs, .divisor = b.number});
    }
    return result;
  }

  static Origin computed_time(char operation, const Origin& a, const Origin& b) {
    const Origin& time = a.sort >= Sort::kSeconds ? a : b;
    const Origin& other = a.sort >= Sort::kSeconds ? b : a;
    const bool shifts = other.sort == Sort::kWhole && other.signs.empty() &&
                        (operation == 'A' || (operation == 'S' && &time == &a));
    if (shifts && !other.is_seconds()) return {.sort = time.sort};
    if (other.number == 1000 && operation == (time.sort == Sort::kSeconds ? 'M' : 'D')) {
      return {.sort = operation == 'M' ? Sort::kMilliseconds : Sort::kSeconds};
    }
    return {.sort = Sort::kFraction};
  }

  Origin cast(const Origin& origin, int affinity) {
    if (affinity < kNumericAffinity) return {};
    const Origin number = as_number(origin);
    if (affinity == kIntegerAffinity) mean_division(number);
    if (number.sort >= Sort::kSeconds) return number;
    if (affinity == kRealAffinity) return {.sort = Sort::kFraction};
    if (affinity != kIntegerAffinity) return number;
    Origin whole{.sort = Sort::kWhole, .signs = number.signs};
    for (Sign& sign : whole.signs) sign.any = kPresent;
    return whole;
  }

  // --- Functions ---

  Origin called(const std::string& whole_name, int first) {
    const std::string name = whole_name.substr(0, whole_name.find('('));
    const Origin a = registers_[first];
    const Origin b = registers_[first + 1];
    if (among(name, {"->>", "->", "json_extract"})) return field(b, name == "->");
    if (name == "decode") {
      review_.decodes = true;
      review_.paths.emplace_back(kDecodedField);
      return {.sort = Sort::kJson, .text = std::string(kDecodedField)};
    }
    if (name == "json_array_length" && whole_name.ends_with("(2)")) field(b, false);
    if (among(name, {"count", "length", "instr", "json_array_length"}))
      return {.sort = Sort::kWhole};
    if (name == "sum")
      return {.sort = as_number(a).sort == Sort::kWhole ? Sort::kWhole : Sort::kFraction,
              .signs = as_number(a, kReal).signs};
    if (name == "abs") return as_number(a);
    if (among(name, {"avg", "total", "round"})) {
      as_number(a);
      return {.sort = Sort::kFraction};
    }
    if (name == "min" || name == "max") {
      order(a);
      return a.number ? Origin() : a;
    }
    if (among(name, {"unixepoch", "julianday"}) || (name == "strftime" && a.text == "%s")) {
      return {.sort = Sort::kSeconds, .text = name == "strftime" ? a.text : ""};
    }
    if (!among(name, {"date", "time", "datetime", "strftime", "time_bucket", "date_trunc",
                      "current_date", "current_timestamp"})) {
      return {};
    }
    if (!name.starts_with("current")) mean_division(name == "strftime" ? b : a);
    return {.sort = Sort::kDateText, .text = name, .example = example_of_time(name, a.text)};
  }

  Origin field(const Origin& path, bool quoted) {
    if (path.sort != Sort::kStringLiteral) return {};
    review_.paths.push_back(path.text);
    doubt("no record that the query has looked into has the field " + excerpt_of(path.text) +
              "; names count case, and a name with a dot is written '$.a.\"b.c\"'",
          {{path.text, kSought, kPresent}});
    return {.sort = quoted ? Sort::kJson : Sort::kField, .text = path.text};
  }

  const Program* program_;
  Review review_;
  std::map<int, Origin> registers_;
  std::map<int, std::vector<Origin>> records_;  // by register
  std::map<int, int> affinities_;               // by register, as last applied
  std::optional<int> written_;                  // by the instruction before
  // What a register holds on a jump forward, by the jump's target.
  std::multimap<int, std::pair<int, Origin>> joins_;
  // By cursor.
  std::set<int> topics_;
  std::map<int, std::vector<Origin>> tables_;
  std::map<int, int> twins_;
  std::map<int, int> sort_keys_;
  std::vector<Division> divisions_;
};

// Whether the SELECT that has this alias groups by the bare name.
bool groups_by(const std::vector<Token>& tokens, std::size_t alias) {
  const int depth = tokens[alias].depth;
  bool grouping = false;
  for (std::size_t at = alias + 1; at + 1 < tokens.size() && tokens[at].depth >= depth; ++at) {
    const Token& token = tokens[at];
    if (token.depth > depth) continue;
    if (token.is_one_of({"SELECT", "HAVING", "ORDER", "LIMIT", "WINDOW"})) return false;
    grouping = grouping || token.is("GROUP");
    const bool whole_term =
        tokens[at - 1].is_one_of({"BY", ","}) &&
        (tokens[at + 1].kind != Token::Kind::kSymbol || tokens[at + 1].is_one_of({",", ")", ";"}));
    if (grouping && whole_term && token.has_name_of(tokens[alias])) return true;
  }
  return false;
}

// SQLite takes a type that it does not know for a number.
std::optional<Doubt> doubt_about_casts(const std::vector<Token>& tokens) {
  for (std::size_t at = 1; at + 2 < tokens.size(); ++at) {
    if (!tokens[at].is("CAST") || !tokens[at + 1].is("(")) continue;
    const auto as = std::find_if(
        tokens.begin() + static_cast<std::ptrdiff_t>(at), tokens.end() - 1,
        [&](const Token& one) { return one.is("AS") && one.depth == tokens[at].depth + 1; });
    if (as != tokens.end() - 1 &&
        as[1].is_one_of({"DATE", "TIME", "DATETIME", "TIMESTAMP", "TIMESTAMPTZ"})) {
      return Doubt{.warning = fmt::format("SQLite has no type {}, and this CAST gives a number; "
                                          "write date(x), time(x) or datetime(x)",
                                          as[1].text)};
    }
  }
  return std::nullopt;
}

}  // namespace

bool Doubt::confirmed_by(const JsonFields& fields) const {
  return std::ranges::all_of(signs, [&](const Sign& sign) {
    const unsigned held = fields.held_by(sign.path);
    return (held & sign.any) != 0 && (held & sign.none) == 0;
  });
}

Review review_of(const Program& program) {
  return program.empty() ? Review() : Reviewer(program).run();
}

std::vector<Doubt> doubts_about_names(sqlite3* database, std::string_view sql) {
  std::vector<Doubt> doubts;
  const std::vector<Token> tokens = tokens_of(sql);
  if (auto cast = doubt_about_casts(tokens)) doubts.push_back(std::move(*cast));
  for (std::size_t at = 2; at < tokens.size() && doubts.size() < kWarningsMax; ++at) {
    const Token& alias = tokens[at];
    if (!tokens[at - 1].is("AS") || !alias.names_column() || tokens[at - 2].has_name_of(alias) ||
        !groups_by(tokens, at)) {
      continue;
    }
    // A column of the result cannot use an alias, so this compiles only if a table has the name.
    std::string trial(sql);
    trial.insert(static_cast<std::size_t>(tokens[at - 1].text.data() - sql.data()),
                 fmt::format(" || {} ", alias.text));
    if (!prepare(database, trial)) continue;
    doubts.push_back(
        {.warning = fmt::format("GROUP BY {0} means the table's column, and not what the query "
                                "calls AS {0}; group by the column's number, or rename it",
                                alias.text)});
  }
  return doubts;
}

}  // namespace moldau::sql::internal
