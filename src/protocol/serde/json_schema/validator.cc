#include "serde/json_schema/validator.h"

#include <algorithm>

#include "base/utf8.h"

namespace moldau::serde::json_schema {
namespace {

constexpr std::size_t kVisitDepthMax = 10 * kDepthMax;
constexpr std::size_t kRememberedMax = 65'536;

Types type_of(const json::Value& value) {
  switch (value.kind) {
    case json::Kind::kNull:
      return kNull;
    case json::Kind::kBoolean:
      return kBoolean;
    case json::Kind::kNumber:
      if (value.text.find_first_of(".eE") == std::string_view::npos) return kInteger;
      return base::Decimal::parse(value.text).is_integer() ? kInteger : kFraction;
    case json::Kind::kString:
      return kString;
    case json::Kind::kArray:
      return kArray;
    case json::Kind::kObject:
      return kObject;
  }
  std::unreachable();
}

}  // namespace

Result<void> Validator::validate(const Node& node, const json::Value& value) {
  const bool ok = fits(&node, value);
  if (auto why = std::exchange(gave_up_, std::nullopt)) return std::unexpected(*std::move(why));
  if (!ok) return std::unexpected(std::move(error_));
  return {};
}

std::optional<std::string_view> Validator::unchecked() const {
  return doubts_ > 0 ? std::optional(unchecked_) : std::nullopt;
}

std::optional<bool> Validator::accepts(const Node& node, const json::Value& value) {
  const Fit fit = trial(node, value);
  if (std::exchange(gave_up_, std::nullopt) || fit == Fit::kPerhaps) return std::nullopt;
  return fit == Fit::kYes;
}

std::optional<bool> Validator::finds(const Regex& regex, std::string_view text) {
  const Fit fit = matches(regex, text);
  if (std::exchange(gave_up_, std::nullopt) || fit == Fit::kPerhaps) return std::nullopt;
  return fit == Fit::kYes;
}

template <class Describe>
bool Validator::fail(Describe describe) {
  if (!in_trial_) error_ = describe();
  return false;
}

bool Validator::give_up(Error why) {
  if (!gave_up_) gave_up_ = std::move(why);
  return false;
}

bool Validator::spend(std::size_t steps) {
  if (gave_up_) return false;
  if ((steps_ -= static_cast<std::int64_t>(steps)) >= 0) return true;
  return give_up(
      error("Checking the record takes more than the limit of {} steps and {} for each byte. "
            "Simplify the schema's combinations or patterns.",
            kStepsPerRecord, kStepsPerByte));
}

Validator::Fit Validator::matches(const Regex& regex, std::string_view text) {
  if (!regex.compiled) {
    unchecked_ = regex.text;
    return spend(1) ? Fit::kPerhaps : Fit::kNo;
  }
  const bool found = spend(1 + regex.compiled->steps_per_byte * (text.size() + 1) / 64) &&
                     regex.compiled->matches(text);
  return found ? Fit::kYes : Fit::kNo;
}

Validator::Fit Validator::trial(const Node& node, const json::Value& value) {
  const bool was_in_trial = std::exchange(in_trial_, true);
  const std::size_t doubts = doubts_;
  const std::size_t evaluated = evaluated_.size();
  const bool ok = fits(&node, value);
  if (!ok) evaluated_.resize(evaluated);
  in_trial_ = was_in_trial;
  const bool is_sure = std::exchange(doubts_, doubts) == doubts;
  if (!ok) return Fit::kNo;
  return is_sure ? Fit::kYes : Fit::kPerhaps;
}

bool Validator::may_hold(Fit fit) {
  if (fit == Fit::kPerhaps) ++doubts_;
  return fit != Fit::kNo;
}

void Validator::note_evaluated(const json::Value& value, std::size_t index) {
  if (tracked_ == &value) evaluated_.push_back(static_cast<std::uint32_t>(index));
}

bool Validator::fits(const Node* node, const json::Value& value) {
  if (node == nullptr) return true;
  if (!spend(1 + value.text.size() / 32)) return false;
  const std::size_t doubts = doubts_;
  if (!node->opaque.empty()) {
    unchecked_ = node->opaque;
    ++doubts_;
  }
  if (depth_ == kVisitDepthMax) {
    return give_up(error("Subschemas lead to each other more than {} deep.", kVisitDepthMax));
  }
  // Below a shared node that fails for good, the error is wanted. Of one that fits a tracked value,
  // the evaluated members are.
  if (node->is_shared) {
    const auto known = known_.find({node, &value});
    if (known != known_.end() && (known->second ? tracked_ != &value : in_trial_))
      return known->second;
  }
  const std::int64_t before = steps_;
  ++depth_;
  const Node* rest =
      value.is(json::Kind::kObject) ? node->unevaluated_properties : node->unevaluated_items;
  const bool ok = rest == nullptr || value.items.empty()
                      ? fits_anew(*node, value)
                      : fits_with_unevaluated(*node, *rest, value);
  --depth_;
  constexpr std::int64_t kWorthRemembering = 16;
  if (node->is_shared && !gave_up_ && doubts_ == doubts && before - steps_ > kWorthRemembering) {
    if (known_.size() == kRememberedMax) known_.clear();
    known_[{node, &value}] = ok;
  }
  return ok;
}

bool Validator::fits_anew(const Node& node, const json::Value& value) {
  if (node.types == 0) return fail([] { return error("The schema allows no value here."); });
  if (decimals_ == Decimals::kAlsoBase64 && value.is(json::Kind::kString) &&
      node.connect_type.logical == avro::Logical::kDecimal && !node.connect_type.is_variable) {
    return true;
  }
  if (node.types != kAnyType && (node.types & type_of(value)) == 0) {
    return fail([&] {
      return error("The value is {}, and must be of type {}.", shown(value), described(node.types));
    });
  }
  if (node.values) {
    const std::string identity = identity_of(value);
    if (!spend(identity.size() / 4) || !node.values->contains(identity)) {
      return fail(
          [&] { return error("The value is {}, which the schema does not list.", shown(value)); });
    }
  }
  if (value.is(json::Kind::kNumber) && !fits_number(node, value)) return false;
  if (value.is(json::Kind::kString) && !fits_string(node, value)) return false;
  if (value.is(json::Kind::kArray) && !fits_array(node, value)) return false;
  if (value.is(json::Kind::kObject) && !fits_object(node, value)) return false;
  for (const Node* part : node.all) {
    if (!fits(part, value)) return false;
  }
  if (!node.choices.empty() && !fits_choices(node, value)) return false;
  const std::size_t evaluated = evaluated_.size();
  const Fit negated = node.negated == nullptr ? Fit::kNo : trial(*node.negated, value);
  evaluated_.resize(evaluated);
  if (negated == Fit::kYes) {
    return fail([] { return error("The value fits the schema under \"not\"."); });
  }
  if (negated == Fit::kPerhaps) ++doubts_;
  if (node.condition == nullptr) return true;
  const Fit met = trial(*node.condition, value);
  if (met == Fit::kPerhaps) return may_hold(met);
  return fits(met == Fit::kYes ? node.if_met : node.if_not_met, value);
}

bool Validator::fits_with_unevaluated(const Node& node, const Node& rest,
                                      const json::Value& value) {
  const json::Value* outer = std::exchange(tracked_, &value);
  const std::size_t begin = evaluated_.size();
  const std::size_t doubts = doubts_;
  const bool ok = fits_anew(node, value) && spend(value.items.size());
  tracked_ = outer;
  std::vector<bool> is_evaluated(ok ? value.items.size() : 0);
  for (std::size_t i = begin; ok && i < evaluated_.size(); ++i) is_evaluated[evaluated_[i]] = true;
  evaluated_.resize(begin);
  // A part that cannot be checked may have evaluated any member.
  if (!ok || doubts_ != doubts) return ok;
  const bool is_object = value.is(json::Kind::kObject);
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    const json::Value& member = value.items[i];
    note_evaluated(value, i);
    if (is_evaluated[i] || (is_object ? fits_other_property(rest, member) : fits(&rest, member)))
      continue;
    if (!in_trial_) is_object ? in_field(error_, member.key) : in_item(error_, i);
    return false;
  }
  return true;
}

bool Validator::fits_count(Range range, std::size_t count, std::string_view what) {
  if (count >= range.least && count <= range.most) return true;
  return fail([&] {
    const bool few = count < range.least;
    return error("The number of {} is {}, and must be at {} {}.", what, count,
                 few ? "least" : "most", few ? range.least : range.most);
  });
}

bool Validator::fits_number(const Node& node, const json::Value& value) {
  if (node.number_rules.empty()) return true;
  const base::Decimal number = base::Decimal::parse(value.text);
  for (const NumberRule& rule : node.number_rules) {
    if (spend(1 + value.text.size() / 4) && rule.allows(number)) continue;
    return fail(
        [&] { return error("The value is {}, and must be {}.", shown(value), rule.text()); });
  }
  return true;
}

bool Validator::fits_string(const Node& node, const json::Value& value) {
  if (node.length.least > 0 || node.length.most < value.text.size()) {
    if (!fits_count(node.length, base::utf8_length(value.text), "characters")) return false;
  }
  return node.regex == nullptr || may_hold(matches(*node.regex, value.text)) || fail([&] {
           return error("{} does not match the pattern {}.", shown(value), cited(node.regex->text));
         });
}

bool Validator::fits_array(const Node& node, const json::Value& value) {
  if (!fits_count(node.item_count, value.items.size(), "items")) return false;
  if (node.item(0) == nullptr && !node.unique_items && node.contains == nullptr) return true;
  std::set<std::string> seen;
  std::size_t contained = 0;
  bool is_counted = true;
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    const json::Value& item = value.items[i];
    bool ok = spend(1) && fits(node.item(i), item);
    if (ok && node.unique_items) {
      const auto [identity, is_new] = seen.insert(identity_of(item));
      ok = spend(4 + identity->size() / 4) &&
           (is_new || fail([] { return error("The items must be unique, and this one is not."); }));
    }
    if (!ok) {
      if (!in_trial_) in_item(error_, i);
      return false;
    }
    const Fit fit = node.contains == nullptr ? Fit::kNo : trial(*node.contains, item);
    if (may_hold(fit)) ++contained;
    if (node.item(i) != nullptr || fit != Fit::kNo) note_evaluated(value, i);
    if (fit == Fit::kPerhaps) is_counted = false;
  }
  return node.contains == nullptr || !is_counted ||
         fits_count(node.contained, contained, "items that fit \"contains\"");
}

bool Validator::fits_object(const Node& node, const json::Value& value) {
  if (!fits_count(node.property_count, value.items.size(), "properties")) return false;
  const auto failed_at = [this](std::string_view name) {
    if (!in_trial_) in_field(error_, name);
    return false;
  };
  for (const std::string_view name : node.required) {
    if (spend(1 + name.size() / 32) && value.find(name) != nullptr) continue;
    fail([] { return error("The required property is missing."); });
    return failed_at(name);
  }
  const bool has_rules = !node.properties.empty() || !node.pattern_properties.empty() ||
                         node.other_properties != nullptr || node.property_names != nullptr;
  for (std::size_t i = 0; has_rules && i < value.items.size(); ++i) {
    if (!fits_property(node, value, i)) return failed_at(value.items[i].key);
  }
  return std::ranges::all_of(node.dependencies, [&](const auto& dependency) {
    return spend(1 + dependency.first.size() / 32) &&
           (value.find(dependency.first) == nullptr || fits(dependency.second, value));
  });
}

bool Validator::fits_property(const Node& node, const json::Value& object, std::size_t index) {
  const json::Value& member = object.items[index];
  if (!spend(1 + member.key.size() / 32)) return false;
  if (node.property_names != nullptr) {
    // The name has no lasting address to be remembered by.
    Validator of_name(steps_);
    const json::Value name{.kind = json::Kind::kString, .text = member.key};
    const Fit fit = of_name.trial(*node.property_names, name);
    if (of_name.gave_up_) return give_up(*of_name.gave_up_);
    if (fit == Fit::kPerhaps) unchecked_ = of_name.unchecked_;
    if (!may_hold(fit)) return fail([] { return error("The name does not fit propertyNames."); });
  }
  const auto declared = node.properties.find(member.key);
  bool is_known = declared != node.properties.end();
  if (is_known && !fits(declared->second, member)) return false;
  for (const auto& [regex, inner] : node.pattern_properties) {
    const Fit applies = matches(*regex, member.key);
    if (!may_hold(applies)) continue;
    if (applies == Fit::kYes && !fits(inner, member)) return false;
    is_known = true;
  }
  if (!is_known && node.other_properties == nullptr) return true;
  note_evaluated(object, index);
  return is_known || fits_other_property(*node.other_properties, member);
}

bool Validator::fits_other_property(const Node& rest, const json::Value& member) {
  if (rest.types != 0) return fits(&rest, member);
  return fail([] { return error("The schema has no such property, and allows no others."); });
}

bool Validator::fits_choices(const Node& node, const json::Value& value) {
  std::size_t decisive =
      tracked_ == &value ? SIZE_MAX : 1;  // each choice that fits may evaluate more
  if (node.exactly_one) decisive = 2;
  std::size_t fitting = 0;
  bool is_counted = true;
  for (const Node* choice : node.choices) {
    if (gave_up_) return false;
    const Fit fit = trial(*choice, value);
    if (fit == Fit::kPerhaps) is_counted = false;
    if (fit == Fit::kYes && ++fitting == decisive) break;
  }
  if (fitting < decisive && !is_counted) return may_hold(Fit::kPerhaps);
  if (fitting == 1 || (fitting > 1 && !node.exactly_one)) return true;
  if (in_trial_) return false;
  if (fitting > 1)
    return fail([] { return error("The value fits more than one choice of oneOf."); });
  // If only one choice has the value's type, its error says more.
  const auto has_type = [type = type_of(value)](const Node* one) {
    return (one->types & type) != 0;
  };
  if (std::ranges::count_if(node.choices, has_type) == 1) {
    return fits(*std::ranges::find_if(node.choices, has_type), value);
  }
  return fail([&] {
    return error("The value is {}, which fits no choice of {}.", shown(value),
                 node.exactly_one ? "oneOf" : "anyOf");
  });
}

}  // namespace moldau::serde::json_schema
