// Values of types that SQLite lacks, such as exact decimals. Such a value travels through a query
// in a "box": a text that consists of kBoxMark, the value's Kind, and the value as text. The
// rewritten query (rewrite.h) asks for each value in the Form that its use needs, so no box reaches
// an operator or function that does not know boxes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sql/internal/counted_time.h"
#include "sql/internal/functions.h"

namespace moldau::sql::internal {

// The first byte of a "box", the text that encodes a value of a type that SQLite lacks. Valid UTF-8
// never has this byte. Ordinary text that begins with it is put in a box too.
inline constexpr char kBoxMark = '\xff';
// The collation that compares values of Form::kBoxed by their sort keys.
inline constexpr std::string_view kBoxCollation = "moldau_boxed";
// The collation under which two boxes are equal if their values are equal under any of BINARY,
// NOCASE and RTRIM.
inline constexpr std::string_view kCoarseBoxCollation = "moldau_boxed_coarse";
// The collation for Form::kBesideBytes. Under it a text equals only the same bytes, and the box of
// a counted time equals both its digits and its key_of_count().
inline constexpr std::string_view kKeyCollation = "moldau_boxed_key";

enum class Kind : char {
  kNull = 0,
  kBlob = 1,
  kText = 't',
  kInteger = 'i',  // a 64-bit integer
  kDecimal = 'd',  // an exact decimal, or an integer beyond 64 bits
  // A decimal that is not computed from a decimal in a record, like 1.0 * count(*). It may be
  // rounded.
  kFraction = 'f',
  kReal = 'r',  // a double, which has been rounded
  kBoolean = 'b',
  kContainer = 'c',  // a field's array or object
  kJson = 'j',       // the result of a JSON function
};

enum class Form : std::uint8_t {
  // A value in one of the next three forms may be a "box" (see kBoxMark), and is read with
  // Typed::unboxed().
  kLoose,    // a box only if SQLite lacks the value's type
  kBoxed,    // every number is a box, since a collation sees only text
  kNumeric,  // like kLoose, but text that spells a number becomes that number
  // The remaining forms are ordinary SQLite values.
  kSortKey,   // a key that compares and sorts as the value does
  kPlain,     // exact enough for typeof(), and for comparing with an integer below 2^52
  kTruth,     // a condition; it rejects text that is no number
  kText,      // text, with a decimal as its digits; it warns of true and false
  kTime,      // like kText, but a counted time (counted_time.h) as that time
  kDocument,  // like kText, but JSON keeps the marks of its counted times
  kJson,      // an argument of json_object()
  // The remaining forms warn of a value that they cannot represent exactly.
  kBesideInteger,
  kDouble,
  kTruncated,
  kWhole,
  kSearched,     // for LIKE, substr() and similar functions
  kBesideBytes,  // for testing equality with a key; a counted time stays in its box
  kBesideText,   // for text made of a key; like kDouble, but a counted time as key_of_count()
  kDistance,     // for the RANGE of a window; an instant as seconds
};

struct Typed {
  Kind kind = Kind::kNull;
  std::string_view text;     // may be empty for kInteger and kReal
  std::int64_t integer = 0;  // the value of kInteger and of kBoolean
  double real = 0;
  serde::CountOf unit = serde::CountOf::kNothing;  // if the kInteger is a counted time

  // plain() reads an ordinary SQLite value. unboxed() also decodes a box.
  [[nodiscard]] static Typed plain(sqlite3_value* value);
  [[nodiscard]] static Typed unboxed(sqlite3_value* value);
  [[nodiscard]] static Typed unboxed(std::string_view text);
  // Makes a value from `text`, which must be a number and nothing else.
  [[nodiscard]] static Typed number(std::string_view text, Kind kind = Kind::kDecimal);

  [[nodiscard]] bool is_time() const { return unit != serde::CountOf::kNothing; }
  [[nodiscard]] bool is_json() const { return kind == Kind::kJson || kind == Kind::kContainer; }
  [[nodiscard]] bool is_decimal() const {
    return kind == Kind::kDecimal || kind == Kind::kFraction;
  }
  [[nodiscard]] bool is_integer() const { return kind == Kind::kInteger || kind == Kind::kBoolean; }
  [[nodiscard]] bool is_number() const {
    return is_decimal() || is_integer() || kind == Kind::kReal;
  }
};

// How a query uses a value. code() packs this into one integer, which is the first argument of each
// SQL function that returns a typed value.
struct Use {
  Form form;
  // The entry of Comparisons (comparisons.h) to which the value is reported, or 0 for none.
  std::size_t seen;

  Use(Form wanted, std::size_t entry = 0) : form(wanted), seen(entry) {}
  [[nodiscard]] std::size_t code() const { return seen << 8 | static_cast<std::size_t>(form); }
};

[[nodiscard]] inline Use use_in(const Call& call) {
  const auto code = static_cast<std::size_t>(sqlite3_value_int64(call.arguments[0]));
  return {static_cast<Form>(code & 0xff), code >> 8};
}

// Converts typed values to the Form that a query asks for, as the results of SQL functions.
class Forms {
 public:
  explicit Forms(Functions& functions) : functions_(&functions) {}

  // Registers the collations and the SQL functions moldau_as(form, loose), moldau_from(form,
  // plain), moldau_text(plain) and moldau_inexact(operation, loose). This object must then outlive
  // the SQLite connection.
  [[nodiscard]] Result<void> install();
  void give(sqlite3_context* result, Use use, const Typed& value);
  // Gives a warning that consists of the value followed by `what`, once for each `what`.
  void warn(const Typed& value, std::string_view what);
  // Rejects the result (Functions::reject()) with such a sentence, as the record's fault.
  void reject(const Typed& value, std::string_view what);
  // For text that counts as a number, and is none. `lenient` is for sum() and CAST, where 0 for
  // 'n/a' and 12 for '12 ms' may be what the query means.
  void report_no_number(const Typed& value, bool lenient);

 private:
  void give_as_it_is(sqlite3_context* result, Use use, const Typed& value);
  void give_box(sqlite3_context* result, const Typed& value);
  void give_number(sqlite3_context* result, Form form, const Typed& value);
  void give_decimal(sqlite3_context* result, Form form, const Typed& value);
  void give_other(sqlite3_context* result, Form form, const Typed& value);
  void give_distance(sqlite3_context* result, const Typed& value);
  void give_inexact(const Call& call);
  void make_sort_key(std::string& out, const Typed& value);
  [[nodiscard]] int compare_as_times(const Typed& left, const Typed& right);
  [[nodiscard]] int compare_boxed(std::string_view left, std::string_view right);
  [[nodiscard]] int compare_coarsely(std::string_view left, std::string_view right);
  [[nodiscard]] int compare_keys(std::string_view left, std::string_view right);

  Functions* functions_;
  // Scratch buffers, kept to avoid allocations.
  std::string made_;
  std::string other_;
  std::string unmarked_;
  // The last left operand and its sort key. They are cached because max() compares each value with
  // the greatest so far.
  std::string last_left_;
  std::string last_left_key_;
};

}  // namespace moldau::sql::internal
