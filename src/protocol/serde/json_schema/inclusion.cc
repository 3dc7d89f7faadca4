// Whether the reader's schema accepts every value that the writer's does. What is not proved counts
// as a difference. One exception is Confluent's: a newly required property may have a default.
#include <algorithm>
#include <array>

#include "serde/internal/verdicts.h"
#include "serde/json_schema/facts.h"
#include "serde/json_schema/model.h"

namespace moldau::serde::json_schema {
namespace {

using errors::add_all;
using errors::Errors;

void compare_ranges(Errors& found, Range reader, Range writer, std::string_view what) {
  if (reader.least > writer.least) {
    found.push_back(error("The reader demands at least {} {}, and the writer allows fewer.",
                          reader.least, what));
  }
  if (reader.most < writer.most) {
    found.push_back(
        error("The reader allows at most {} {}, and the writer allows more.", reader.most, what));
  }
}

bool implies(const NumberRule& given, const NumberRule& wanted, bool integers) {
  if (given.kind != wanted.kind) return false;
  if (wanted.allows(given.number)) return true;
  if (given.kind == NumberRule::Kind::kMultiple || !given.exclusive) return false;
  const std::optional<std::int64_t> whole = given.number.as_integer();
  if (!integers || !whole || *whole == INT64_MAX || *whole == INT64_MIN) {
    return given.number == wanted.number;
  }
  const std::int64_t nearest = *whole + (given.kind == NumberRule::Kind::kLower ? 1 : -1);
  return wanted.allows(base::Decimal::parse(std::to_string(nearest)));
}

const Node* under_pattern(const Node& node, const Regex& regex) {
  for (const auto& [own, inner] : node.pattern_properties) {
    if (own->text == regex.text) return inner;
  }
  return nullptr;
}

class Inclusion {
 public:
  explicit Inclusion(Steps& steps) : verdicts_(steps) {}

  Errors run(const Node& reader, const Node& writer) {
    return verdicts_.finish(compare(&reader, find_.of({&writer})));
  }

 private:
  Errors compare(const Node* reader, const Facts& writer) {
    if (reader == nullptr || writer.types == 0) return {};
    return verdicts_.of(*reader, writer, [&] { return compare_anew(*reader, writer); });
  }

  bool includes(const Node* reader, const Facts& writer) { return compare(reader, writer).empty(); }
  bool includes(const Node* reader, const Node* writer) {
    return includes(reader, find_.of({writer}));
  }
  bool are_equal(const Node* one, const Node* other) {
    return includes(one, other) && includes(other, one);
  }

  template <class Test>
  bool any_fact(const Facts& writer, Test test) {
    return std::ranges::any_of(writer.nodes,
                               [&](const Node* fact) { return verdicts_.spend(1) && test(*fact); });
  }

  // False once more would not be reported.
  bool goes_on(const Errors& found) {
    return found.size() < errors::kReportedMax && verdicts_.spend(1);
  }

  Errors compare_anew(const Node& reader, const Facts& writer) {
    if (std::optional<Errors> listed = compare_values(reader, writer)) return std::move(*listed);
    Errors found = compare_keywords(reader, writer);
    if (found.empty()) return found;
    // What does not follow from the writer as a whole may follow from each of its choices.
    for (const Node* fact : writer.nodes) {
      for (std::size_t i = 0; i < fact->choices.size(); ++i) {
        found = compare(&reader, find_.choosing(writer, *fact, i));
        if (!found.empty()) return found;
      }
      if (found.empty()) break;
    }
    return found;
  }

  std::optional<Errors> compare_values(const Node& reader, const Facts& writer) {
    if (!writer.values) return std::nullopt;
    Errors found;
    for (const json::Value* value : *writer.values) {
      if (!goes_on(found)) break;
      const std::optional<bool> accepted = find_.validator().accepts(reader, *value);
      if (!accepted) return std::nullopt;
      if (*accepted) continue;
      found.push_back(error("The writer allows {}, and the reader does not.", shown(*value)));
    }
    return found;
  }

  Errors compare_keywords(const Node& reader, const Facts& writer) {
    if (!reader.missing.empty() &&
        any_fact(writer, [&](const Node& fact) { return fact.missing == reader.missing; })) {
      return {};
    }
    if (!reader.opaque.empty()) {
      return {error("The reader has {}, with which no change can be proved compatible.",
                    reader.opaque)};
    }
    if (reader.types == 0) return {error("The writer allows a value here, and the reader none.")};
    if (const auto lost = static_cast<Types>(writer.types & ~reader.types)) {
      return {error("The writer allows the type {}, and the reader only {}.", described(lost),
                    described(reader.types))};
    }
    Errors found;
    if (reader.values && !lists_fewer(reader, writer)) {
      found.push_back(error("The reader lists its values, and the writer allows others."));
    }
    if ((writer.types & kNumber) != 0) compare_numbers(found, reader, writer);
    if ((writer.types & kString) != 0) compare_strings(found, reader, writer);
    if ((writer.types & kArray) != 0) compare_arrays(found, reader, writer);
    if ((writer.types & kObject) != 0) compare_objects(found, reader, writer);
    for (const Node* part : reader.all) {
      if (goes_on(found)) add_all(found, compare(part, writer));
    }
    if (!reader.choices.empty()) add_all(found, compare_choices(reader, writer));
    compare_conditions(found, reader, writer);
    if (reader.has_unevaluated() && found.empty()) found = compare_unevaluated(reader, writer);
    found.resize(std::min(found.size(), errors::kReportedMax));
    return found;
  }

  bool lists_fewer(const Node& reader, const Facts& writer) {
    return writer.values && std::ranges::all_of(*writer.values, [&](const json::Value* value) {
             const std::string identity = identity_of(*value);
             return verdicts_.spend(1 + identity.size() / 4) && reader.values &&
                    reader.values->contains(identity);
           });
  }

  void compare_numbers(Errors& found, const Node& reader, const Facts& writer) {
    const bool integers = (writer.types & kFraction) == 0;
    for (const NumberRule& rule : reader.number_rules) {
      if (integers && rule.kind == NumberRule::Kind::kMultiple && rule.allows({.digits = "1"})) {
        continue;
      }
      const auto has_it = [&](const Node& fact) {
        return std::ranges::any_of(fact.number_rules, [&](const NumberRule& given) {
          return verdicts_.spend(given.number.digits.size() / 4) && implies(given, rule, integers);
        });
      };
      if (any_fact(writer, has_it)) continue;
      found.push_back(error("The reader demands {}, and the writer does not.", rule.text()));
    }
  }

  void compare_strings(Errors& found, const Node& reader, const Facts& writer) {
    compare_ranges(found, reader.length, writer.range(&Node::length), "characters");
    if (reader.regex == nullptr) return;
    const std::string_view text = reader.regex->text;
    if (any_fact(writer, [text](const Node& n) { return n.regex && n.regex->text == text; }))
      return;
    found.push_back(error("The reader has the pattern {}, and the writer has not.", cited(text)));
  }

  void compare_arrays(Errors& found, const Node& reader, const Facts& writer) {
    Range count = writer.range(&Node::item_count);
    std::size_t listed = reader.first_items.size();
    for (const Node* fact : writer.nodes) listed = std::max(listed, fact->first_items.size());
    for (std::size_t i = 0; i <= listed && i < count.most && goes_on(found); ++i) {
      const Facts& item = find_.of_item(writer, i);
      if (item.types == 0) count.most = i;
      add_all(found, compare(reader.item(i), item),
              [&](Error& one) { i < listed ? in_item(one, i) : errors::in_each(one); });
    }
    compare_ranges(found, reader.item_count, count, "items");
    if (reader.unique_items && count.most > 1 &&
        !any_fact(writer, [](const Node& fact) { return fact.unique_items; })) {
      found.push_back(error("The reader demands unique items, and the writer does not."));
    }
    const auto contains_as_many = [&](const Node& fact) {
      return fact.contains != nullptr && fact.contained.least >= reader.contained.least &&
             fact.contained.most <= reader.contained.most &&
             (reader.contained.most == SIZE_MAX ? includes(reader.contains, fact.contains)
                                                : are_equal(reader.contains, fact.contains));
    };
    if (reader.contains != nullptr && !any_fact(writer, contains_as_many)) {
      found.push_back(error("The reader's \"contains\" demands more than the writer does."));
    }
  }

  void compare_objects(Errors& found, const Node& reader, const Facts& writer) {
    compare_ranges(found, reader.property_count, writer.range(&Node::property_count), "properties");
    for (const std::string_view name : reader.required) {
      if (!goes_on(found) || !verdicts_.spend(writer.nodes.size())) break;
      const auto declared = reader.properties.find(name);
      if (declared != reader.properties.end() && declared->second->fallback) continue;
      if (writer.require(name)) continue;
      found.push_back(
          error("The reader requires this property and has no default for it, and the "
                "writer may leave it out."));
      in_field(found.back(), name);
    }
    compare_named_properties(found, reader, writer);
    compare_unnamed_properties(found, reader, writer);
    if (reader.property_names != nullptr) {
      std::vector<const Node*> names = {find_.typed(kString)};
      for (const Node* fact : writer.nodes) names.push_back(fact->property_names);
      if (!includes(reader.property_names, find_.of(std::move(names)))) {
        found.push_back(error("The reader's propertyNames allows fewer names than the writer's."));
      }
    }
    for (const auto& [name, demanded] : reader.dependencies) {
      if (!goes_on(found) || find_.of_property(writer, name).types == 0) continue;
      std::vector<const Node*> given = {find_.typed(kObject)};
      for (const Node* fact : writer.nodes) {
        verdicts_.spend(fact->dependencies.size() / 4);
        for (const auto& [own, inner] : fact->dependencies) {
          if (own == name) given.push_back(inner);
        }
      }
      if (includes(demanded, find_.with(writer, std::move(given)))) continue;
      found.push_back(error("With this property, the reader demands more than the writer does."));
      in_field(found.back(), name);
    }
  }

  void compare_named_properties(Errors& found, const Node& reader, const Facts& writer) {
    std::map<std::string_view, bool> names;  // and whether the writer declares it
    for (const auto& [name, inner] : reader.properties) names[name] = false;
    const bool limits_others = reader.other_properties || !reader.pattern_properties.empty();
    for (const Node* fact : writer.nodes) {
      if ((!limits_others && names.empty()) || !verdicts_.spend(fact->properties.size())) break;
      for (const auto& [name, inner] : fact->properties) names[name] = true;
    }
    verdicts_.spend(names.size());
    for (const auto& [name, is_written] : names) {
      if (!goes_on(found)) break;
      const Facts& given = find_.of_property(writer, name);
      Errors more = compare_property(reader, writer, name, given);
      if (!more.empty() && !is_written && given.nodes.empty()) {
        more = {
            error("The reader adds this property, where the writer's open content model allows "
                  "any value. Properties can be added to a schema that has "
                  "\"additionalProperties\": false.")};
      }
      add_all(found, std::move(more), [&](Error& one) { in_field(one, name); });
    }
  }

  Errors compare_property(const Node& reader, const Facts& writer, std::string_view name,
                          const Facts& given) {
    const auto declared = reader.properties.find(name);
    bool is_other = declared == reader.properties.end();
    Errors found = is_other ? Errors{} : compare(declared->second, given);
    for (const auto& [regex, inner] : reader.pattern_properties) {
      if (!goes_on(found)) break;
      const std::optional<bool> applies = find_.validator().finds(*regex, name);
      if (applies == true) is_other = false;
      // A pattern that both have is compared as such.
      if (applies != false && shared_pattern(writer, *regex).nodes.empty()) {
        add_all(found, compare(inner, given));
      }
    }
    if (!is_other) return found;
    if (reader.other_properties != nullptr && reader.other_properties->types == 0 &&
        given.types != 0) {
      return {
          error("The writer has this property, and the reader's closed content model lacks it.")};
    }
    add_all(found, compare(reader.other_properties, given));
    return found;
  }

  const Facts& shared_pattern(const Facts& writer, const Regex& regex) {
    std::vector<const Node*> nodes;
    for (const Node* fact : writer.nodes) {
      if (!verdicts_.spend(fact->pattern_properties.size())) break;
      nodes.push_back(under_pattern(*fact, regex));
    }
    return find_.of(std::move(nodes));
  }

  // Whether `demanded` holds for the properties that the writer does not name, leaving out those
  // that match a pattern of `except`.
  bool holds_for_unnamed(const Node* demanded, const Facts& writer, const Node& except) {
    return includes(demanded, find_.of({})) || any_fact(writer, [&](const Node& fact) {
             return includes(demanded, fact.other_properties) &&
                    std::ranges::all_of(fact.pattern_properties, [&](const auto& one) {
                      return verdicts_.spend(1 + except.pattern_properties.size()) &&
                             (under_pattern(except, *one.first) || includes(demanded, one.second));
                    });
           });
  }

  void compare_unnamed_properties(Errors& found, const Node& reader, const Facts& writer) {
    for (const auto& [regex, inner] : reader.pattern_properties) {
      if (!goes_on(found)) break;
      const Facts& given = shared_pattern(writer, *regex);
      if (!given.nodes.empty()) {
        add_all(found, compare(inner, given), [&](Error& one) { in_field(one, regex->text); });
      } else if (!holds_for_unnamed(inner, writer, *find_.typed(kAnyType))) {
        found.push_back(
            error("The reader limits the properties that match {}, and the writer does not.",
                  cited(regex->text)));
      }
    }
    if (reader.other_properties && !holds_for_unnamed(reader.other_properties, writer, reader)) {
      found.push_back(error("The writer allows additional properties that the reader does not."));
    }
  }

  void compare_conditions(Errors& found, const Node& reader, const Facts& writer) {
    const auto excludes_more = [&](const Node& fact) {
      return fact.negated != nullptr && includes(fact.negated, reader.negated);
    };
    if (reader.negated != nullptr && !any_fact(writer, excludes_more) &&
        !find_.exclude(writer, find_.of({reader.negated}))) {
      found.push_back(error("The reader's \"not\" may exclude values that the writer allows."));
    }
    if (reader.condition == nullptr) return;
    const auto follows = [&](const Node* if_met, const Node* if_not_met) {
      return includes(reader.if_met, find_.with(writer, {reader.condition, if_met})) &&
             includes(reader.if_not_met, find_.with(writer, {if_not_met}));
    };
    const auto decides_alike = [&](const Node& fact) {
      return fact.condition != nullptr && are_equal(reader.condition, fact.condition) &&
             follows(fact.if_met, fact.if_not_met);
    };
    if (!any_fact(writer, decides_alike) && !follows(nullptr, nullptr)) {
      found.push_back(error("The reader's \"if\" may demand more than the writer does."));
    }
  }

  // The reader counts only on what it evaluates in every value of the writer, and the writer is
  // taken to evaluate all that it might.
  Errors compare_unevaluated(const Node& reader, const Facts& writer) {
    const auto surely = [&](const Node& whole, const Node& part) {
      if (&part == &whole || &part == whole.contains) return false;
      if (&part == whole.if_met) return includes(whole.condition, writer);
      if (&part == whole.if_not_met) return find_.exclude(writer, find_.of({whole.condition}));
      for (const auto& [name, inner] : whole.dependencies) {
        if (!verdicts_.spend(1) || inner == &part) return writer.require(name);
      }
      return includes(&part, writer);
    };
    const auto possibly = [&](const Node& whole, const Node& part) {
      if (whole.choices.empty()) return true;
      const auto rules_it_out = [&](const Node* other) {
        return other != &part && includes(other, writer);
      };
      return !find_.exclude(writer, find_.of({&part})) &&
             !(whole.exactly_one && std::ranges::any_of(whole.choices, rules_it_out));
    };
    std::vector<const Node*> rules;
    for (const Node* fact : writer.nodes) {
      if (fact->has_unevaluated()) rules.push_back(find_.rule_for_unevaluated(*fact, possibly));
    }
    return compare(find_.rule_for_unevaluated(reader, surely),
                   find_.with(writer, std::move(rules)));
  }

  // The first choice that includes the writer, searched from `start` on, and then from the first.
  std::optional<std::size_t> choice_for(const Node& among, const Facts& writer, std::size_t start) {
    for (std::size_t i = 0; i < among.choices.size() && verdicts_.spend(1); ++i) {
      const std::size_t index = (start + i) % among.choices.size();
      if (includes(among.choices[index], writer)) return index;
    }
    return std::nullopt;
  }

  // Whether each of the writer's choices has one of the reader's, and for oneOf no second. A value
  // of one choice of a oneOf fits none of the others, and so no choice of the reader within those.
  bool pairs_choices(const Node& reader, const Facts& writer, const Node& among) {
    if (among.choices.empty() || (reader.exactly_one && !among.exactly_one)) return false;
    std::vector<std::optional<std::size_t>> within;
    std::size_t next = 0;
    for (const Node* choice : reader.choices) {
      if (!reader.exactly_one) break;
      within.push_back(choice_for(among, find_.of({choice}), next));
      if (const auto found = within.back()) next = *found + 1;
    }
    next = 0;
    for (std::size_t i = 0; i < among.choices.size(); ++i) {
      const Facts& given = find_.choosing(writer, among, i);
      const std::optional<std::size_t> taken = choice_for(reader, given, next);
      if (!taken || !verdicts_.spend(within.size() / 8)) return false;
      next = *taken + 1;
      for (std::size_t other = 0; other < within.size(); ++other) {
        if (other == *taken || within[other].value_or(i) != i) continue;
        if (!find_.exclude(given, find_.of({reader.choices[other]}))) return false;
      }
    }
    return true;
  }

  Errors compare_choices(const Node& reader, const Facts& writer) {
    if (any_fact(writer, [&](const Node& n) { return pairs_choices(reader, writer, n); }))
      return {};
    std::vector<const Node*> possible;
    for (const Node* choice : reader.choices) {
      if (!find_.exclude(writer, find_.of({choice}))) possible.push_back(choice);
    }
    // The writer may allow no value at all, such as with a required property that is forbidden.
    if (possible.empty() && choice_for(reader, writer, 0)) return {};
    Errors found;
    if (possible.size() == 1) {
      found = compare(possible[0], writer);
    } else if (std::ranges::none_of(possible, [&](auto* one) { return includes(one, writer); })) {
      found = {error("No choice of the reader's {} takes all that the writer allows of type {}.",
                     reader.exactly_one ? "oneOf" : "anyOf", described(writer.types))};
    } else if (reader.exactly_one) {
      found = {
          error("A value of the writer may fit several choices of the reader's oneOf. Use "
                "anyOf, or tell the choices apart by a required property with a const.")};
    }
    return found.empty() ? found : compare_each_type(reader, writer, std::move(found));
  }

  // Each of the writer's types may have a choice of its own.
  Errors compare_each_type(const Node& reader, const Facts& writer, Errors as_a_whole) {
    Errors found;
    for (const Types type : {kObject, kArray, kString, kNumber, kBoolean, kNull}) {
      if ((writer.types & ~type) == 0) return as_a_whole;
      if ((writer.types & type) == 0 || !found.empty()) continue;
      found = compare(&reader, find_.with(writer, {find_.typed(type)}));
    }
    return found;
  }

  errors::Verdicts<Node, Facts> verdicts_;
  FactFinder find_{verdicts_.steps()};
};

}  // namespace

std::vector<Error> differences(const Node& reader, const Node& writer, Steps& steps) {
  return Inclusion(steps).run(reader, writer);
}

}  // namespace moldau::serde::json_schema
