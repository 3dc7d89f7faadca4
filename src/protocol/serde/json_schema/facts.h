// What is known of a writer's values: a set of nodes whose own keywords all hold. Equal sets are
// one object, so that a comparison can remember them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "serde/json_schema/model.h"
#include "serde/json_schema/validator.h"

namespace moldau::serde::json_schema {

struct Facts {
  std::vector<const Node*> nodes;  // with those that their `all` leads to
  Types types = kAnyType;
  // All values that are possible, if the nodes list them.
  std::optional<std::vector<const json::Value*>> values;

  [[nodiscard]] Range range(Range Node::* which) const;
  [[nodiscard]] bool require(std::string_view name) const;
};

class FactFinder {
 public:
  // Takes what it spends off `steps`. Once they are used up, its results mean nothing.
  explicit FactFinder(std::int64_t& steps) : steps_(steps), validator_(steps) {}

  // Null pointers are left out.
  const Facts& of(std::vector<const Node*> nodes) { return combine({}, std::move(nodes)); }
  const Facts& with(const Facts& facts, std::vector<const Node*> more) {
    return combine(facts.nodes, std::move(more));
  }
  // The case that the value fits the choice at `index` of `among`, which is one of the nodes.
  const Facts& choosing(const Facts& facts, const Node& among, std::size_t index);
  const Facts& of_item(const Facts& facts, std::size_t index);
  const Facts& of_property(const Facts& facts, std::string_view name);
  // A node that demands only a type.
  const Node* typed(Types types);

  // Whether to count what `part` evaluates. It is a choice, a branch, a dependent schema or the
  // "contains" of `whole`, or `whole` itself if that is opaque.
  using Matches = std::function<bool(const Node& whole, const Node& part)>;
  // A node that states the `unevaluated_*` of `node` with ordinary keywords. The more parts count,
  // the less it demands.
  const Node* rule_for_unevaluated(const Node& node, const Matches& matches);

  // True only if no value can meet both.
  bool exclude(const Facts& one, const Facts& other, std::size_t depth = 0);

  Validator& validator() { return validator_; }

 private:
  const Facts& combine(std::vector<const Node*> nodes, std::vector<const Node*> more);
  std::vector<const Node*> evaluators_of(const Node& node, const Matches& matches);
  void list_values(Facts& facts);
  bool spend(std::size_t steps) { return (steps_ -= static_cast<std::int64_t>(steps)) >= 0; }

  std::int64_t& steps_;
  Validator validator_;
  std::map<std::vector<const Node*>, Facts> known_;
  std::map<Types, Node> typed_;
  std::map<std::vector<const Node*>, Node> rules_for_unevaluated_;  // by their evaluators
};

}  // namespace moldau::serde::json_schema
