// Finds the fields that a test names, and compares them.
#include "logformat/field_filter.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "base/utf8.h"
#include "logformat/search.h"

namespace moldau::logformat {
namespace {

constexpr std::size_t kFieldExampleBytesMax = 60;

// Of several fields with one name the highest counts.
enum class FieldFit : std::uint8_t { kAbsent, kDiffers, kNotComparable, kFits };

FieldFit fit_if(bool fits) { return fits ? FieldFit::kFits : FieldFit::kDiffers; }

// Also of strings: Protobuf's JSON has large integers so, and journald all numbers.
std::partial_ordering field_order(std::string_view text, const FieldTest& test) {
  if (!test.number && !test.time) return std::partial_ordering::unordered;
  const auto number = parse_exact_number(text);
  if (number && test.number) return *number <=> *test.number;
  const auto time = number ? ExactTime::since_epoch(*number) : ExactTime::parse(text);
  if (time && test.time) return *time <=> *test.time;
  return std::partial_ordering::unordered;
}

bool is_truth_value(std::string_view text) { return text == "true" || text == "false"; }

FieldFit equality_fit(const JsonField& field, const FieldTest& test) {
  const std::string& wanted = test.wanted;
  if (!field.is_scalar()) {
    if (wanted.starts_with('{') || wanted.starts_with('[') || wanted == "*") {
      return fit_if(WholeMatch(wanted, WholeMatch::Stars::kStandForAnything).matches(field.text));
    }
    const bool differs = field.kind == JsonField::Kind::kArray || wanted == "null";
    return differs ? FieldFit::kDiffers : FieldFit::kNotComparable;
  }
  if (matches_pattern(wanted, field.text)) return FieldFit::kFits;
  // True, 1 and yes may mean true.
  if (field.kind == JsonField::Kind::kAtom && is_truth_value(field.text)) {
    const bool plain = is_truth_value(wanted) || wanted == "null" || wanted.contains('*');
    return plain || test.quoted || test.ambiguous ? FieldFit::kDiffers : FieldFit::kNotComparable;
  }
  // A date may mean its midnight or the whole day.
  if (test.time && !wanted.contains(':')) {
    const bool is_instant = field.text.starts_with(wanted) || parse_exact_number(field.text);
    return is_instant ? FieldFit::kNotComparable : FieldFit::kDiffers;
  }
  if (field_order(field.text, test) != 0) return FieldFit::kDiffers;
  if (test.time || field.kind == JsonField::Kind::kAtom) return FieldFit::kFits;
  // The string "1.10" equals 1.1 as an amount, but not as a version.
  return test.quoted ? FieldFit::kDiffers : FieldFit::kNotComparable;
}

FieldFit field_fit(const JsonField& field, const FieldTest& test) {
  const bool is_null = field.kind == JsonField::Kind::kAtom && field.text == "null";
  if (test.comparison.empty()) return fit_if(!is_null);
  if (!test.orders()) return equality_fit(field, test);
  if (is_null || field.kind == JsonField::Kind::kArray) return FieldFit::kDiffers;
  const std::partial_ordering order = field_order(field.text, test);
  if (order == std::partial_ordering::unordered) return FieldFit::kNotComparable;
  return fit_if((test.comparison[0] == '<' ? order < 0 : order > 0) ||
                (test.comparison.size() == 2 && order == 0));
}

struct FieldSearch {
  const FieldTest* test = nullptr;
  std::string example = {};

  FieldFit best_fit(std::string_view json, std::string_view name, std::size_t depth) {
    FieldFit best = FieldFit::kAbsent;
    const bool valid = visit_json(json, [&](const JsonField& field) {
      if (best == FieldFit::kFits || field.path.empty()) return;
      best = std::max({best, own_fit(field, name), inner_fit(field, name, depth + 1)});
    });
    return valid ? best : FieldFit::kAbsent;
  }

  FieldFit own_fit(const JsonField& field, std::string_view name) {
    JsonField attribute = field;
    if (field.path[0].name == "attributes") attribute.path = field.path.subspan(1);
    if (!field.is_named(name) && !attribute.is_named(name)) return FieldFit::kAbsent;
    const FieldFit fit = field_fit(field, *test);
    if (fit == FieldFit::kNotComparable) {
      example = base::utf8_prefix(field.text, kFieldExampleBytesMax);
      if (field.kind == JsonField::Kind::kString) example = '"' + example + '"';
    }
    return fit;
  }

  FieldFit inner_fit(const JsonField& field, std::string_view name, std::size_t depth) {
    const bool may_nest = field.kind == JsonField::Kind::kString && depth < kJsonInStringsMax;
    const std::string_view inner = may_nest ? json_object_in(field.text) : "";
    if (inner.empty()) return FieldFit::kAbsent;
    FieldFit best = best_fit(inner, name, depth);
    // The name may also lead through the string, as "message.user" does.
    for (std::size_t dot = name.find('.'); dot != std::string_view::npos;
         dot = name.find('.', dot + 1)) {
      if (!field.is_named(name.substr(0, dot))) continue;
      best = std::max(best, best_fit(inner, name.substr(dot + 1), depth));
    }
    return best;
  }
};

}  // namespace

bool FieldFilter::Tracked::passes(std::string_view json) {
  FieldSearch search{.test = &test};
  const FieldFit fit = search.best_fit(without_schema_id(json), test.name, 0);
  FieldEvidence met = FieldEvidence::kUnderstood;
  if (fit == FieldFit::kAbsent) met = FieldEvidence::kNoField;
  if (fit == FieldFit::kDiffers && test.ambiguous) met = FieldEvidence::kNoSuchValue;
  if (fit == FieldFit::kNotComparable) met = FieldEvidence::kNotComparable;
  if (met > evidence) {
    evidence = met;
    example = std::move(search.example);
  }
  return (fit == FieldFit::kFits) != (test.comparison == "!=");
}

std::string FieldFilter::Tracked::warning(std::string_view noun) const {
  if (evidence == FieldEvidence::kNoField) {
    return fmt::format(
        "no {} that was searched has the field {}; names count case, and begin at the top of the "
        "JSON, as in user.id",
        noun, test.name);
  }
  if (evidence == FieldEvidence::kNoSuchValue) {
    return fmt::format(
        "`{}` was read as one text, which the field {} has in no {} that was searched; join whole "
        "tests, as in `a=1 or a=2`, or put the text in quotes",
        test.wanted, test.name, noun);
  }
  if (evidence != FieldEvidence::kNotComparable) return "";
  std::string_view advice = "give a range with >= and <=, or the exact text in quotes";
  if (test.time) advice = "for a whole day give a range with >= and <";
  if (test.orders()) advice = test.time ? "that is not a time" : "that is not a number";
  if (is_truth_value(example)) advice = "write =true or =false";
  if (example.starts_with('{')) advice = "name a field of that object";
  return fmt::format("`{}{}{}` cannot judge a {} whose field is `{}`; {}", test.name,
                     test.comparison, test.wanted, noun, example, advice);
}

std::expected<void, std::string> FieldFilter::add(std::string_view text) {
  for (FieldTest& test : TRY(parse_field_tests(text))) tests_.push_back({std::move(test)});
  tests_.back().ends_condition = true;
  return {};
}

bool FieldFilter::passes(std::string_view json) {
  bool conditions_hold = true;
  bool earlier_holds = false;  // an alternative before the last `or`
  bool holds = true;
  for (Tracked& one : tests_) {
    if (one.test.follows_or) earlier_holds = std::exchange(holds, true) || earlier_holds;
    const bool decides = conditions_hold && !earlier_holds && holds;
    if (decides || one.evidence < FieldEvidence::kUnderstood) holds = one.passes(json) && holds;
    if (!one.ends_condition) continue;
    conditions_hold = conditions_hold && (earlier_holds || holds);
    earlier_holds = false;
    holds = true;
  }
  return conditions_hold;
}

bool FieldFilter::is_understood() const {
  return std::ranges::all_of(
      tests_, [](const Tracked& one) { return one.evidence >= FieldEvidence::kUnderstood; });
}

std::vector<FieldFinding> FieldFilter::findings(std::string_view noun) const {
  std::vector<FieldFinding> all;
  for (const Tracked& one : tests_) all.push_back({one.evidence, one.warning(noun)});
  return all;
}

}  // namespace moldau::logformat
