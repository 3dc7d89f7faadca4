// The operators and functions that are known to be exact, each with the form that it needs. All
// others get their arguments through Term::inexact().
#include <algorithm>
#include <array>
#include <optional>

#include <fmt/core.h>

#include "base/text.h"
#include "sql/internal/arithmetic.h"
#include "sql/internal/comparisons.h"
#include "sql/internal/null_order.h"
#include "sql/internal/probes.h"
#include "sql/internal/terms.h"
#include "sql/internal/time_units.h"

namespace moldau::sql::internal {
namespace {

constexpr std::string_view kCompute = "moldau_compute";
constexpr std::string_view kField = "moldau_field";
constexpr std::string_view kCastToDecimal = "moldau_decimal";
// Each operator takes two of the 127 arguments that SQLite allows a function.
constexpr int kChainedMax = 60;

bool is_named(const TermCall& call, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, call.name) > 0;
}

Term made_by(std::string_view maker, std::string arguments) {
  return {.holds = Term::Holds::kTyped, .sql = std::move(arguments), .maker = maker};
}

// `spell` gets each argument and its index.
std::string call_text(std::string_view name, const TermCall& call, const auto& spell) {
  std::string list;
  for (std::size_t i = 0; i < call.arguments.size(); ++i)
    base::append_listed(list, spell(call.arguments[i], i));
  return fmt::format("{}({}{}{}", name, call.distinct ? "DISTINCT " : "", list, call.end);
}

std::string call_in(Form form, const TermCall& call) {
  return call_text(call.name, call, [&](const Term& one, std::size_t) {
    if (!call.distinct || !one.is_typed()) return one.in(form);
    return fmt::format("{} COLLATE {}", one.in(form),
                       one.collation.empty() ? kBoxCollation : one.collation);
  });
}

// A quotient is exact only for so many places, which the query has to spell out.
Term before_rounding(const Term& value, const Term& places) {
  const Digits digits = Digits::of(places.sql);
  if (value.to_round.empty() || !places.small || !digits.complete ||
      digits.nearest() > kQuotientPlacesMax)
    return value;
  if (value.maker != kCompute) return Term::loose(value.to_round);
  const auto count = static_cast<int>(std::max(digits.nearest(), 0.0));
  return made_by(kCompute, fmt::format("{}, {}", value.to_round, count));
}

Term rounded_term(const Term& value, const Term& places, Rounding rounding) {
  return made_by("moldau_round",
                 fmt::format("{}, {}, {}", before_rounding(value, places).in(Form::kLoose),
                             places.in(Form::kTruncated), static_cast<int>(rounding)));
}

std::optional<Term> arithmetic_call(const TermCall& call) {
  const Term& first = call.arguments.front();
  const Term& last = call.arguments.back();
  const Term zero = Term::literal("0");
  if (call.name == "abs") return made_by("moldau_abs", first.in(Form::kLoose));
  if (call.name == "round")
    return rounded_term(first, &last == &first ? zero : last, Rounding::kHalfAway);
  if (call.name == "floor") return rounded_term(first, zero, Rounding::kDown);
  if (call.name == "trunc")
    return rounded_term(first.whole_as_meant(), zero, Rounding::kTowardZero);
  if (is_named(call, {"ceil", "ceiling"})) return rounded_term(first, zero, Rounding::kUp);
  if (call.name == "mod")
    return computed_term(computed_term(first, '%', last), '+', Term::literal("0.0"));
  if (!is_named(call, {"sum", "total", "avg", "median", "percentile", "percentile_cont",
                       "percentile_disc"})) {
    return std::nullopt;
  }
  const bool takes_chain = first.maker == kCompute && is_named(call, {"sum", "total", "avg"}) &&
                           !call.distinct && !call.end.contains(" OVER ");
  const auto spell = [&](const Term& one, std::size_t i) {
    if (takes_chain) return one.sql;
    return i > 0 ? one.in(Form::kPlain) : call.distinct ? one.in_box() : one.in(Form::kLoose);
  };
  Term term = Term::loose(call_text("moldau_" + call.name, call, spell));
  if (call.name == "avg") term.to_round = call_text("moldau_avg_to_round", call, spell);
  return term;
}

Term comparing_call(const TermCall& call) {
  const auto all = [&](const auto& test) { return std::ranges::all_of(call.arguments, test); };
  if (all([](const Term& one) { return one.holds == Term::Holds::kInteger; })) {
    return Term::integer(call_in(Form::kPlain, call));
  }
  if (!all([](const Term& one) { return one.collation.empty(); })) {
    return Term::plain(
        call_text(call.name, call, [](const Term& one, std::size_t) { return one.collated(); }));
  }
  if (call.name == "nullif" &&
      all([](const Term& one) { return one.holds == Term::Holds::kBytes || one.quoted; }) &&
      !call.arguments[0].quoted) {
    return text_term(call_in(Form::kPlain, call), call.arguments);
  }
  return Term::loose(
      call_text(call.name, call, [](const Term& one, std::size_t) { return one.in_box(); }));
}

// min(), max() and nullif() compare their arguments, without any affinity, and give one of them.
Term extreme_call(Comparisons& comparisons, TermCall call) {
  const Asked asked = call.name == "nullif" ? Asked::kEquality : Asked::kOrder;
  std::vector<Term>& all = call.arguments;
  if (all.size() == 1) all[0] = comparisons.among_itself(all[0], asked);
  std::vector<Term> bare;
  for (std::size_t i = 0; all.size() > 1 && i < all.size(); ++i) {
    all[i] = comparisons.watched_beside(
        all[i], i == 0 ? std::span(all).subspan(1) : std::span(all).first(1), asked);
    bare.emplace_back(all[i]).affinity = Term::Affinity::kNone;
    if (i > 0) comparisons.add(bare[0], bare[i], asked);
  }
  Term term = comparing_call(call);
  term.inherit_from(std::span(all).first(asked == Asked::kOrder ? all.size() : 1));
  if (term.origin == Term::Origin::kLiteral) term.origin = Term::Origin::kOther;
  if (asked == Asked::kOrder && all.size() > 1) term.sql = watched_extreme(term.sql);
  return term;
}

std::optional<Term> choosing_call(const TermCall& call) {
  // Hints to the planner, which leave the affinity behind.
  if (is_named(call, {"likely", "unlikely", "likelihood"})) {
    return chosen_term(std::span(call.arguments).first(1), std::array<std::string, 2>{"(+(", "))"});
  }
  const bool counts = is_named(call, {"lag", "lead", "nth_value"});
  const bool tests = is_named(call, {"iif", "if"});
  if (!counts && !tests && !is_named(call, {"coalesce", "ifnull", "first_value", "last_value"})) {
    return std::nullopt;
  }
  std::vector<Term> choices;
  std::vector<std::string> around{call.name + "("};
  for (std::size_t i = 0; i < call.arguments.size(); ++i) {
    if (i > 0) around.back() += ", ";
    if ((counts && i == 1) || (tests && i % 2 == 0 && i + 1 < call.arguments.size())) {
      around.back() += call.arguments[i].in(tests ? Form::kTruth : Form::kPlain);
    } else {
      choices.push_back(call.arguments[i]);
      around.emplace_back();
    }
  }
  around.back() += call.end;
  return chosen_term(choices, around);
}

Term json_call(const TermCall& call) {
  if (call.name.ends_with("_extract") && call.arguments.size() == 2) {
    return field_term(call.arguments[0], call.arguments[1]);
  }
  const auto ends = [&](std::string_view end) { return call.name.ends_with(end); };
  if (ends("_array") || ends("_quote")) return Term::plain(call_in(Form::kJson, call));
  const bool edits = ends("_set") || ends("_insert") || ends("_replace");
  const std::string sql = call_text(call.name, call, [&](const Term& one, std::size_t i) {
    const bool is_value = i % 2 == 1 ? ends("_object") : edits && i > 0;
    return one.in(is_value ? Form::kJson : Form::kText);
  });
  return ends("_valid") || ends("_length") ? Term::integer(sql) : Term::plain(sql);
}

// Each argument in the form that its conversion needs, if the query spells the format out.
Term printf_call(const TermCall& call) {
  std::string_view format = call.arguments[0].sql;
  if (!call.arguments[0].quoted || format.contains('*')) format = {};
  std::string sql = call_text(call.name, call, [&](const Term& one, std::size_t i) {
    if (i == 0) return one.in(Form::kText);
    std::string_view conversion = "%";
    while (conversion.ends_with('%')) {
      const std::size_t begin = format.find('%');
      const std::size_t end = format.find_first_not_of("0123456789.,-+ #!l", begin + 1);
      if (begin == format.npos || end == format.npos) return one.inexact(call.name + "()");
      conversion = format.substr(begin, end + 1 - begin);
      format.remove_prefix(end + 1);
    }
    if (std::string_view("szqQwc").contains(conversion.back())) return one.in(Form::kText);
    if (std::string_view("diuxXo").contains(conversion.back())) return one.in(Form::kWhole);
    if (conversion.back() != 'f') return one.inexact(call.name + "()");
    const std::size_t point = conversion.find('.');
    const Term places = Term::literal(
        point == conversion.npos ? "6" : Digits::of(conversion.substr(point + 1)).text);
    return rounded_term(one, places, Rounding::kHalfAway).in(Form::kDouble);
  });
  return text_term(std::move(sql), call.arguments);
}

// A modifier such as 'unixepoch' says what a number counts, also that of a counted time.
std::string date_call_text(const TermCall& call) {
  const std::size_t time = call.name == "strftime" ? 1 : 0;
  const auto names_unit = [&](const char* unit) {
    return time + 1 < call.arguments.size() &&
           sqlite3_stricmp(call.arguments[time + 1].sql.c_str(), unit) == 0;
  };
  const bool is_count = names_unit("'unixepoch'") || names_unit("'julianday'");
  return call_text(call.name, call, [&](const Term& one, std::size_t i) {
    return one.in(i == time && !is_count ? Form::kTime : Form::kText);
  });
}

Term date_call(TermCall call) {
  const bool bare = call.arguments.size() <= 1;
  if (call.name == "date" && call.arguments.size() == 1)
    call.arguments[0] = call.arguments[0].cut_as_meant();
  for (Term& argument : call.arguments) argument = argument.whole_as_meant();
  // With a modifier, a time may have a fraction or none.
  Term term{.sql = date_call_text(call),
            .canonical = is_named(call, {"date", "time"}) || (call.name == "datetime" && bare),
            .cuts = call.name != "date"};
  if (call.name != "unixepoch") term.origin = Term::Origin::kTimeText;
  if (call.name == "unixepoch" || (!call.arguments.empty() && call.arguments[0].sql == "'%s'"))
    term.unit = Term::Unit::kSeconds;
  term.whole_time =
      call.name != "strftime" && sqlite3_strlike("%subsec%", term.sql.c_str(), 0) != 0;
  // Of this column whole seconds are meant, as a whole quotient is.
  const auto is_timestamp = [](const Term& one) {
    return one.holds == Term::Holds::kInteger &&
           (one.name == "timestamp" || one.sql.contains("`timestamp`"));
  };
  return std::ranges::any_of(call.arguments, is_timestamp) ? term.cut_as_meant() : term;
}

// Those that see a number as its digits, or need no more of it than its sign.
std::optional<Term> text_call(const TermCall& call) {
  if (is_named(call, {"time_bucket", "date_trunc"})) {
    const auto spell = [](const Term& one, std::size_t i) {
      return one.whole_as_meant().in(i == 1 ? Form::kTime : Form::kText);
    };
    return Term{.sql = call_text(call.name, call, spell),
                .canonical = true,
                .origin = Term::Origin::kTimeText};
  }
  const std::span<const Term> first = std::span(call.arguments).first(1);
  if (is_named(call, {"lower", "upper", "trim", "ltrim", "rtrim", "replace", "group_concat",
                      "string_agg"})) {
    return text_term(call_in(Form::kText, call), first);
  }
  if (is_named(call, {"concat", "concat_ws"}))
    return text_term(call_in(Form::kText, call), call.arguments);
  if (is_named(call, {"hex", "unhex"})) {
    return Term::plain(call_in(Form::kText, call));
  }
  if (is_named(call, {"length", "octet_length", "unicode"}))
    return Term::integer(call_in(Form::kText, call));
  if (is_named(call, {"like", "glob", "regexp", "instr"}))
    return Term::integer(call_in(Form::kSearched, call));
  if (is_named(call, {"substr", "substring", "regexp_extract", "regexp_replace"})) {
    return text_term(call_in(Form::kSearched, call), first);
  }
  if (call.name == "typeof") return Term::plain(call_in(Form::kPlain, call));
  if (call.name == "decode") return marked_term(call_in(Form::kPlain, call));
  if (call.name == "quote") return Term::plain(call_in(Form::kDouble, call));
  if (is_named(call, {"printf", "format"})) return printf_call(call);
  return std::nullopt;
}

Term::Unit unit_after(const Term& left, char operation, const Term& right) {
  using enum Term::Unit;
  const bool of_left = left.unit != kNone;
  const Term& time = of_left ? left : right;
  const Term& other = of_left ? right : left;
  if (time.unit == kNone) return kNone;
  const double number = Digits::of(other.written).nearest();
  if (operation == '+' || operation == '-') {
    const bool shifts = other.constant && other.unit == kNone && !like_seconds(number) &&
                        !like_milliseconds(number) && (of_left || operation == '+');
    // A duration is a number like any other.
    return shifts ? time.unit : operation == '+' ? kDerived : kNone;
  }
  if (number != 1000 || other.origin != Term::Origin::kLiteral) return kDerived;
  if (operation == '*' && time.unit == kSeconds) return kMilliseconds;
  return operation == '/' && of_left && time.unit == kMilliseconds ? kSeconds : kDerived;
}

Term chained_term(const Term& left, char operation, const Term& right) {
  // Of these columns a whole quotient is meant, so nobody has to see its remainder.
  const bool buckets = operation == '/' && (left.name == "timestamp" || left.name == "offset");
  if (left.holds == Term::Holds::kInteger && (buckets || operation == '%') && right.small &&
      Digits::of(right.sql).nearest() > 0) {
    return Term::integer(fmt::format("{} {} {}", left.sql, operation, right.sql));
  }
  // The present is no exact time to begin with.
  if (operation == '-' && right.cuts &&
      (left.sql == "unixepoch()" || left.sql == "unixepoch('now')")) {
    return chained_term(left, operation, right.cut_as_meant());
  }
  // A chain grows only at its end, and round(100 * (a / b), 2) is exact only as one.
  if ((operation == '*' || operation == '+') && left.maker != kCompute && right.maker == kCompute) {
    return chained_term(right, operation, left);
  }
  // A CAST to DECIMAL asks for the fraction, also of whole numbers.
  if (operation == '/' && (left.maker == kCastToDecimal || right.maker == kCastToDecimal)) {
    return computed_term(computed_term(left, '+', Term::literal("0.0")), '/',
                         Term::loose(right.in(Form::kLoose)));
  }
  // One call for a chain, which is faster, and spares the short stack of SQLite's parser.
  const bool goes_on = left.maker == kCompute && left.chained < kChainedMax;
  const std::string operands =
      (goes_on ? left.sql : left.in(Form::kLoose)) + ", " + right.in(Form::kLoose);
  // A quotient of a time makes buckets, and a field may turn out to be a time.
  const bool of_time = left.unit != Term::Unit::kNone || right.unit != Term::Unit::kNone;
  const bool of_field = left.maker == kField || left.boxed;
  const int meaning = of_time ? kMeansWhole : of_field ? kMeansWholeOfTimes : 0;
  Term term = made_by(
      kCompute, fmt::format("{}, {}", operands, operation + (operation == '/' ? meaning : 0)));
  term.whole_time = std::string_view("+-*").contains(operation) && left.has_whole_seconds() &&
                    right.has_whole_seconds();
  term.chained = goes_on ? left.chained + 1 : 1;
  if (operation == '/' || (goes_on && !left.to_round.empty())) term.to_round = term.sql;
  return term;
}

}  // namespace

Term computed_term(const Term& left, char operation, const Term& right) {
  // As in ms / 1000 % 60 and ms / 100 * 100.
  const auto beside = [&](const Term& quotient, const Term& other) {
    const bool meant =
        operation == '%' ? &quotient == &left
                         : operation == '*' && other.constant && quotient.divisor == other.written;
    return meant ? quotient.whole_as_meant() : quotient;
  };
  Term term = chained_term(beside(left, right), operation, beside(right, left));
  term.unit = unit_after(left, operation, right);
  term.constant = left.constant && right.constant;
  if (operation == '/') term.divisor = right.written;
  return term;
}

Term text_term(std::string sql, std::span<const Term> sources) {
  const auto is_bytes = [](const Term& one) {
    return one.holds == Term::Holds::kBytes && !one.quoted;
  };
  if (std::ranges::none_of(sources, is_bytes))
    return {.sql = std::move(sql), .origin = Term::Origin::kText};
  // A collation within an expression holds for all of it.
  if (sql.contains(kBoxCollation)) sql = "(" + sql + ") COLLATE BINARY";
  return {.holds = Term::Holds::kBytes, .sql = std::move(sql), .origin = Term::Origin::kText};
}

Term field_term(const Term& document, const Term& path) {
  return made_by(kField, document.in(Form::kDocument) + ", " + path.in(Form::kText));
}

Term marked_term(std::string sql) { return made_by("moldau_from", std::move(sql)); }

// SQLite goes by parts of the type's name, in this order.
Term cast_term(const Term& value, const std::string& type, std::span<const Term> sizes) {
  const auto has = [&](std::initializer_list<const char*> parts) {
    return std::ranges::any_of(parts, [&](const char* part) { return type.contains(part); });
  };
  Term term;
  if (has({"int"})) {
    // A warning may show the places.
    term = Term::integer(
        "CAST(" + before_rounding(value.whole_as_meant(), Term::literal("6")).in(Form::kTruncated) +
        " AS INTEGER)");
  } else if (const bool text = has({"char", "clob", "text"}); text || has({"blob"})) {
    return {.holds = text ? Term::Holds::kBytes : Term::Holds::kPlain,
            .sql = fmt::format("CAST({} AS {})", value.in(Form::kText), text ? "TEXT" : "BLOB"),
            .affinity = text ? Term::Affinity::kText : Term::Affinity::kBlob,
            .collation = value.collation};
  } else if (has({"real", "floa", "doub"})) {
    term = computed_term(Term::loose(value.in(Form::kLoose)), kCastToReal, Term::literal("0"));
  } else if (!has({"dec", "num"})) {
    term = Term::plain("CAST(" + value.inexact("a CAST") + " AS NUMERIC)");
  } else if (sizes.empty()) {
    term = made_by(kCastToDecimal, value.in(Form::kLoose));
  } else {
    const Term places = sizes.size() > 1 ? sizes[1] : Term::literal("0");
    term = made_by(kCastToDecimal,
                   fmt::format("{}, {}, {}", before_rounding(value, places).in(Form::kLoose),
                               sizes[0].in(Form::kPlain), places.in(Form::kPlain)));
  }
  term.affinity = Term::Affinity::kNumeric;
  term.unit = value.unit;
  return term;
}

Term chosen_term(std::span<const Term> choices, std::span<const std::string> around) {
  Term term = Term::integer(around[0]);
  for (const Term& choice : choices) term.holds = std::max(term.holds, choice.holds);
  const auto is_number = [](const Term& one) {
    return one.holds == Term::Holds::kInteger && one.sql != "null";
  };
  if (term.holds == Term::Holds::kBytes && std::ranges::any_of(choices, is_number))
    term.holds = Term::Holds::kPlain;
  for (std::size_t i = 0; i < choices.size(); ++i) {
    const std::string& sql = choices[i].sql;
    if (term.is_typed() && (sql == "true" || sql == "false")) {
      // The default in coalesce(value ->> 'paid', false) has the type of the field.
      term.sql += std::string{'\'', kBoxMark, static_cast<char>(Kind::kBoolean)} + sql + "'";
    } else {
      term.sql += term.is_typed() ? choices[i].in(Form::kLoose) : sql;
    }
    term.sql += around[i + 1];
  }
  term.inherit_from(choices);
  if (term.origin == Term::Origin::kLiteral) term.origin = Term::Origin::kOther;
  return term;
}

Term called_term(Comparisons& comparisons, const TermCall& call) {
  if (is_named(call, {"count", "sign", "random", "row_number", "rank", "dense_rank", "ntile"}) ||
      call.name.starts_with(kProbeFunction)) {
    return Term::integer(call_text(call.name, call, [&](const Term& one, std::size_t i) {
      // A probe gets each value of the other side, and the comparison only those that match.
      if (i == 1) return comparisons.watched(one).in(Form::kPlain);
      if (!call.distinct || call.name != "count") return one.in(Form::kPlain);
      return comparisons.among_itself(one, Asked::kEquality).grouped();
    }));
  }
  if (call.distinct && is_named(call, {"group_concat", "json_group_array"}) &&
      call.arguments.size() == 1 && call.arguments[0].is_typed() &&
      call.arguments[0].collation.empty()) {
    return Term::plain(call_text("moldau_" + call.name, call,
                                 [](const Term& one, std::size_t) { return one.in_box(); }));
  }
  if (is_named(call, {"date", "time", "datetime", "unixepoch", "strftime"})) return date_call(call);
  if (call.name == "julianday") {
    return {.sql = date_call_text(call),
            .unit = Term::Unit::kJulianDays,
            .constant = call.arguments.empty() || call.arguments[0].sql == "'now'"};
  }
  if (call.name.starts_with("json")) return json_call(call);
  if (!call.arguments.empty()) {
    if (is_named(call, {"min", "max", "nullif"})) return extreme_call(comparisons, call);
    for (const auto known : {&arithmetic_call, &choosing_call, &text_call}) {
      if (std::optional<Term> term = known(call)) return *std::move(term);
    }
  }
  const auto spell = [&](const Term& one, std::size_t) { return one.inexact(call.name + "()"); };
  const std::string sql = call_text(call.name, call, spell);
  if (!is_named(call, {"sqrt", "ln", "log", "log2", "log10", "pow", "power", "acos", "asin",
                       "acosh", "atanh"})) {
    return Term::plain(sql);
  }
  return Term::plain(
      fmt::format("coalesce({}, {})", sql, call_text("moldau_undefined", call, spell)));
}

}  // namespace moldau::sql::internal
