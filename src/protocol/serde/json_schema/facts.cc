#include "serde/json_schema/facts.h"

#include <algorithm>
#include <array>

namespace moldau::serde::json_schema {
namespace {

// How far into properties two choices are searched for what tells them apart.
constexpr std::size_t kDiscriminatorDepthMax = 3;

constexpr std::array<json::Value, 3> kConstants = {
    {{.kind = json::Kind::kNull, .text = "null"},
     {.kind = json::Kind::kBoolean, .text = "true"},
     {.kind = json::Kind::kBoolean, .text = "false"}}};

bool is_empty(Range range) { return range.least > range.most; }

bool is_open(Range range) { return range.least == 0 && range.most == SIZE_MAX; }

// As a $ref does. Two sets that differ only in such nodes are the same.
bool only_leads_on(const Node& node) {
  return node.types == kAnyType && !node.values && node.number_rules.empty() &&
         is_open(node.length) && !node.regex && is_open(node.item_count) && !node.item(0) &&
         !node.unique_items && !node.contains && is_open(node.property_count) &&
         node.required.empty() && node.properties.empty() && node.pattern_properties.empty() &&
         !node.other_properties && !node.property_names && node.dependencies.empty() &&
         node.choices.empty() && !node.negated && !node.condition && node.missing.empty() &&
         !node.has_unevaluated();
}

bool bounds_exclude(const Facts& facts) {
  const NumberRule* lower = nullptr;
  const NumberRule* upper = nullptr;
  for (const Node* node : facts.nodes) {
    for (const NumberRule& rule : node->number_rules) {
      if (rule.kind == NumberRule::Kind::kMultiple) continue;
      const NumberRule*& tightest = rule.kind == NumberRule::Kind::kLower ? lower : upper;
      if (tightest == nullptr || !rule.allows(tightest->number)) tightest = &rule;
    }
  }
  return lower && upper && !(lower->allows(upper->number) && upper->allows(lower->number));
}

}  // namespace

Range Facts::range(Range Node::* which) const {
  Range both;
  for (const Node* node : nodes) {
    both.least = std::max(both.least, (node->*which).least);
    both.most = std::min(both.most, (node->*which).most);
  }
  return both;
}

bool Facts::require(std::string_view name) const {
  return std::ranges::any_of(nodes, [name](const Node* n) { return n->required.contains(name); });
}

const Facts& FactFinder::combine(std::vector<const Node*> nodes, std::vector<const Node*> more) {
  std::set<const Node*> seen(nodes.begin(), nodes.end());
  for (std::size_t i = 0; i < more.size() && spend(1); ++i) {
    const Node* node = more[i];
    if (node == nullptr || !seen.insert(node).second) continue;
    if (!only_leads_on(*node)) nodes.push_back(node);
    more.insert(more.end(), node->all.begin(), node->all.end());
    if (!node->has_unevaluated()) continue;
    more.push_back(rule_for_unevaluated(*node, [](const Node&, const Node&) { return true; }));
  }
  spend(2 + 2 * nodes.size());
  std::vector<const Node*> key = nodes;
  std::ranges::sort(key);
  const auto [entry, is_new] = known_.try_emplace(std::move(key));
  Facts& facts = entry->second;
  if (!is_new) return facts;
  spend(16);
  facts.nodes = std::move(nodes);
  for (const Node* node : facts.nodes) facts.types &= node->types;
  if (bounds_exclude(facts)) facts.types &= kAnyType ^ kNumber;
  if (is_empty(facts.range(&Node::length))) facts.types &= kAnyType ^ kString;
  if (is_empty(facts.range(&Node::item_count))) facts.types &= kAnyType ^ kArray;
  list_values(facts);
  return facts;
}

void FactFinder::list_values(Facts& facts) {
  std::vector<const json::Value*> values;
  const auto listing =
      std::ranges::find_if(facts.nodes, [](auto* n) { return n->values.has_value(); });
  if (listing != facts.nodes.end()) {
    if (const auto& listed = (*listing)->values) {
      for (const auto& [identity, value] : *listed) values.push_back(value);
    }
  } else if ((facts.types & ~(kNull | kBoolean)) == 0) {
    for (const json::Value& value : kConstants) values.push_back(&value);
  } else {
    return;
  }
  std::erase_if(values, [&](const json::Value* value) {
    return steps_ < 0 ||
           std::ranges::any_of(
               facts.nodes,
               [&](const Node* node) { return validator_.accepts(*node, *value) == false; });
  });
  if (values.empty()) facts.types = 0;
  facts.values = std::move(values);
}

const Facts& FactFinder::choosing(const Facts& facts, const Node& among, std::size_t index) {
  std::vector<const Node*> rest = facts.nodes;
  std::erase(rest, &among);
  return combine(std::move(rest), {among.choices[index]});
}

const Facts& FactFinder::of_item(const Facts& facts, std::size_t index) {
  std::vector<const Node*> nodes;
  for (const Node* node : facts.nodes) nodes.push_back(node->item(index));
  return of(std::move(nodes));
}

const Facts& FactFinder::of_property(const Facts& facts, std::string_view name) {
  std::vector<const Node*> nodes;
  for (const Node* node : facts.nodes) {
    if (!spend(1 + node->pattern_properties.size())) break;
    const auto declared = node->properties.find(name);
    bool is_other = declared == node->properties.end();
    if (!is_other) nodes.push_back(declared->second);
    for (const auto& [regex, inner] : node->pattern_properties) {
      const std::optional<bool> found = validator_.finds(*regex, name);
      if (found == true) nodes.push_back(inner);
      if (found != false) is_other = false;
    }
    if (is_other) nodes.push_back(node->other_properties);
  }
  return of(std::move(nodes));
}

const Node* FactFinder::typed(Types types) {
  Node& node = typed_[types];
  node.types = types;
  return &node;
}

// The node itself, and the subschemas that it applies to the same value.
std::vector<const Node*> FactFinder::evaluators_of(const Node& node, const Matches& matches) {
  std::vector<const Node*> found = {&node};
  std::set<const Node*> seen = {&node};
  for (std::size_t i = 0; i < found.size(); ++i) {
    const Node& whole = *found[i];
    const auto add = [&](const Node* part, bool always) {
      if (part == nullptr || !spend(1) || seen.contains(part)) return;
      if (always || matches(whole, *part)) found.push_back(*seen.insert(part).first);
    };
    for (const Node* part : whole.all) add(part, true);
    for (const Node* part : whole.choices) add(part, false);
    for (const auto& [name, part] : whole.dependencies) add(part, false);
    if (whole.condition == nullptr) continue;
    for (const Node* part : {whole.condition, whole.if_met, whole.if_not_met}) add(part, false);
  }
  return found;
}

const Node* FactFinder::rule_for_unevaluated(const Node& node, const Matches& matches) {
  const auto [entry, is_new] = rules_for_unevaluated_.try_emplace(evaluators_of(node, matches));
  Node& rule = entry->second;
  if (!is_new) return &rule;
  const Node* any = typed(kAnyType);
  rule.other_items = node.unevaluated_items;
  rule.other_properties = node.unevaluated_properties;
  spend(64);
  for (const Node* one : entry->first) {
    if (!spend(4 * one->properties.size() + one->pattern_properties.size() +
               one->first_items.size()))
      break;
    for (const auto& [name, inner] : one->properties) rule.properties.emplace(name, any);
    for (const auto& [regex, inner] : one->pattern_properties)
      rule.pattern_properties.emplace_back(regex, any);
    rule.first_items.resize(std::max(rule.first_items.size(), one->first_items.size()), any);
    const bool is_inner = one != &node;
    // An opaque part may evaluate anything.
    const bool is_opaque = !one->opaque.empty() && matches(*one, *one);
    if (is_opaque || one->other_properties || (is_inner && one->unevaluated_properties))
      rule.other_properties = nullptr;
    if (is_opaque || one->other_items || (is_inner && one->unevaluated_items) ||
        (one->contains && matches(*one, *one->contains)))
      rule.other_items = nullptr;
  }
  return &rule;
}

bool FactFinder::exclude(const Facts& one, const Facts& other, std::size_t depth) {
  if (!spend(1) || (one.types & other.types) == 0) return true;
  std::vector<const Node*> nodes = one.nodes;
  nodes.insert(nodes.end(), other.nodes.begin(), other.nodes.end());
  const Facts& both = combine({}, std::move(nodes));
  if (both.types != kObject || depth == kDiscriminatorDepthMax) return both.types == 0;
  for (const Node* node : both.nodes) {
    for (const std::string_view name : node->required) {
      if (exclude(of_property(one, name), of_property(other, name), depth + 1)) return true;
    }
  }
  return false;
}

}  // namespace moldau::serde::json_schema
