// From the keywords of every draft to one graph. Unknown keywords are annotations.
#include <algorithm>
#include <array>
#include <deque>
#include <utility>

#include "base/result.h"
#include "serde/avro/connect.h"
#include "serde/json_schema/model.h"
#include "serde/json_schema/uri.h"

namespace moldau::serde::json_schema {
namespace {

using json::Kind;
using json::Value;

// A schema that names no draft is read as draft 7, with the keywords of later drafts.
enum class Draft : std::uint8_t { k3, k4, k6, k7, k2019, k2020, kUnnamed };

Draft draft_of(const Value& root) {
  constexpr std::array<std::string_view, 6> kNames = {"draft-03", "draft-04", "draft-06",
                                                      "draft-07", "2019-09",  "2020-12"};
  const Value* uri = root.find("$schema");
  for (std::uint8_t i = 0; uri != nullptr && i < kNames.size(); ++i) {
    if (uri->text.contains(kNames[i])) return Draft{i};
  }
  return Draft::kUnnamed;
}

Draft first_draft_with(std::string_view key) {
  if (key == "const" || key == "contains" || key == "propertyNames") return Draft::k6;
  if (key == "if") return Draft::k7;
  if (key == "dependentRequired" || key == "dependentSchemas" || key == "minContains" ||
      key == "maxContains" || key == "unevaluatedItems" || key == "unevaluatedProperties") {
    return Draft::k2019;
  }
  return key == "prefixItems" ? Draft::k2020 : Draft::k4;
}

Result<void> expect(const Value& value, Kind kind) {
  if (value.is(kind)) return {};
  return refuse("This is {}, and must be {}.", json::described(value.kind), json::described(kind));
}

Result<void> read_types(Node& node, const Value& value) {
  node.types = 0;
  for (const Value& name : value.is(Kind::kArray) ? value.items : std::span(&value, 1)) {
    const Types types = name.is(Kind::kString) ? types_named(name.text) : 0;
    if (types == 0) {
      return refuse("The type is {}. Use object, array, string, number, integer, boolean or null.",
                    shown(name));
    }
    node.types |= types;
  }
  return {};
}

Result<void> read_required(Node& node, const Value& names) {
  TRY(expect(names, Kind::kArray));
  for (const Value& name : names.items) {
    if (!name.is(Kind::kString)) return refuse("The name of each property must be a string.");
    node.required.insert(name.text);
  }
  return {};
}

void read_values(Node& node, std::span<const Value> values) {
  auto& known = node.values.emplace();
  for (const Value& value : values) known.emplace(identity_of(value), &value);
}

std::size_t* count_named(Node& node, std::string_view key) {
  if (!key.starts_with("min") && !key.starts_with("max")) return nullptr;
  const std::string_view what = key.substr(3);
  Range* range = nullptr;
  if (what == "Length") range = &node.length;
  if (what == "Items") range = &node.item_count;
  if (what == "Properties") range = &node.property_count;
  if (what == "Contains") range = &node.contained;
  if (range == nullptr) return nullptr;
  return key.starts_with("min") ? &range->least : &range->most;
}

Result<void> read_count(std::size_t& count, const Value& value) {
  TRY(expect(value, Kind::kNumber));
  const base::Decimal number = base::Decimal::parse(value.text);
  if (number.negative || !number.is_integer()) return refuse("A count is a whole number from 0.");
  count = static_cast<std::size_t>(number.as_integer().value_or(INT64_MAX));
  return {};
}

// Up to draft 7, the keywords beside a $ref do not count. A schema that names no draft shows by
// unevaluatedProperties or unevaluatedItems that it means a later one.
bool has_only_ref(const Value& schema, Draft draft) {
  if (schema.find("$ref") == nullptr) return false;
  if (draft != Draft::kUnnamed) return draft <= Draft::k7;
  return !schema.find("unevaluatedProperties") && !schema.find("unevaluatedItems");
}

// The name by which a dynamic reference may leave this schema for an outer one. It is empty for
// $recursiveAnchor.
std::optional<std::string_view> dynamic_anchor_of(const Value& schema) {
  if (const Value* anchor = schema.find("$dynamicAnchor")) return anchor->text;
  const Value* flag = schema.find("$recursiveAnchor");
  return flag != nullptr && flag->is_true() ? std::optional<std::string_view>("") : std::nullopt;
}

struct Resource;

// A text within which $id and $ref are understood.
struct Scope {
  Draft draft = Draft::kUnnamed;
  std::map<std::string, const Source*> references;
  std::map<std::string, Resource*> resources;
};

// A schema with a URI of its own.
struct Resource {
  Scope* scope = nullptr;
  std::string uri;
  const Value* root = nullptr;
  std::map<std::string_view, const Value*> anchors;
};

struct Link {
  Node* from = nullptr;
  std::string_view target;
  Resource* within = nullptr;
  // Up to draft 7 an $id beside the $ref does not change its base, which is then this one. Stored
  // schemas rely on that $id, so it still counts for a $ref that would else lead nowhere.
  Resource* outer = nullptr;
};

// $dynamicRef or $recursiveRef.
struct DynamicLink {
  Node* from = nullptr;
  const Value* keyword = nullptr;
  const Resource* within = nullptr;
};

class Builder {
 public:
  explicit Builder(NamedSources reachable) {
    for (const auto& [name, source] : reachable) {
      reachable_.emplace(resolve_uri("", name), source);
      const Value* id = id_of(source->document.root());
      if (id != nullptr && id->text.size() <= kUriBytesMax) {
        reachable_.emplace(id->text.substr(0, id->text.find('#')), source);
      }
    }
  }

  Result<Model> run(const Source& source) && {
    const Resource* root = TRY(load(source, ""));
    // Following a link may add more.
    for (std::size_t i = 0; i < links_.size(); ++i) {
      const Link link = links_[i];
      Node* target = TRY(follow(link));
      connect(*link.from, *target);
      targets_.emplace(link.from, target);
    }
    for (const DynamicLink& link : dynamic_links_) follow_dynamic(link, *root);
    for (const Link& link : links_) TRY(check_chain(link));
    return std::move(model_);
  }

 private:
  static const Value* id_of(const Value& schema) {
    const Value* id = schema.find("$id");
    if (id == nullptr && draft_of(schema) <= Draft::k4) id = schema.find("id");
    return id != nullptr && id->is(Kind::kString) ? id : nullptr;
  }

  Node& add_node() {
    Node& node = *model_.nodes.emplace_back(std::make_unique<Node>());
    node.number = static_cast<std::uint32_t>(model_.nodes.size());
    return node;
  }

  Node& add_part(Node& whole) {
    Node& part = add_node();
    whole.all.push_back(&part);
    return part;
  }

  void connect(Node& from, Node& target) {
    target.is_shared = true;
    from.all.push_back(&target);
    model_.targets.push_back(target.number);
  }

  void note_unordered(const Value& list) {
    if (list.is(Kind::kArray)) model_.unordered.insert(&list);
  }

  void cannot_check(const std::string& what) {
    if (model_.unchecked.size() == errors::kReportedMax) return;
    Error one = error("Moldau cannot check {}.", what);
    if (std::ranges::count(model_.unchecked, one.message, &Error::message) > 0) return;
    model_.unchecked.push_back(std::move(one));
  }

  void mark_opaque(Node& node, std::string_view key) {
    node.opaque = key;
    cannot_check(fmt::format("this use of the keyword {}", key));
  }

  Result<Resource*> load(const Source& source, std::string uri) {
    if (const auto known = loaded_.find(&source); known != loaded_.end()) return known->second;
    if ((loaded_bytes_ += source.bytes) > kLoadedBytesMax) {
      return refuse("The schema and its references have more than {} bytes.", kLoadedBytesMax);
    }
    model_.sources.push_back(&source);
    const Value& root = source.document.root();
    Scope& scope = scopes_.emplace_back(Scope{.draft = draft_of(root)});
    for (const auto& [name, other] : source.references) {
      scope.references.emplace(resolve_uri("", name), other);
    }
    Resource& resource = add_resource(scope, std::move(uri), root);
    TRY(read(root, resource));
    return loaded_[&source] = built_[&root].second;
  }

  Resource& add_resource(Scope& scope, std::string uri, const Value& root) {
    Resource& resource =
        resources_.emplace_back(Resource{.scope = &scope, .uri = std::move(uri), .root = &root});
    scope.resources.emplace(resource.uri, &resource);
    return resource;
  }

  Result<Resource*> enter(const Value& schema, Resource& outer) {
    Resource* resource = &outer;
    const Value* id = schema.find(outer.scope->draft <= Draft::k4 ? "id" : "$id");
    if (id != nullptr && id->is(Kind::kString)) {
      const std::string_view name = id->text.substr(0, id->text.find('#'));
      if (!name.empty()) {
        resource = &add_resource(*outer.scope, resolve_uri(outer.uri, name), schema);
        if (resource->uri.size() > kUriBytesMax || resources_.size() > kIdsMax) {
          return refuse("The limits are {} ids of {} bytes each.", kIdsMax, kUriBytesMax);
        }
      }
      if (name != id->text) resource->anchors.emplace(id->text.substr(name.size() + 1), &schema);
    }
    for (const std::string_view key : {"$anchor", "$dynamicAnchor"}) {
      if (const Value* anchor = schema.find(key)) resource->anchors.emplace(anchor->text, &schema);
    }
    if (const auto name = dynamic_anchor_of(schema)) ++dynamic_anchors_[*name];
    return resource;
  }

  static const Value* find_fragment(const Resource& resource, std::string_view fragment) {
    if (fragment.empty() || fragment.starts_with('/')) {
      return follow_pointer(*resource.root, fragment);
    }
    const auto anchor = resource.anchors.find(fragment);
    return anchor == resource.anchors.end() ? nullptr : anchor->second;
  }

  Result<Node*> follow(const Link& link) {
    const std::string_view name = link.target.substr(0, link.target.find('#'));
    const std::string_view fragment =
        link.target.substr(std::min(name.size() + 1, link.target.size()));
    Resource* resource = nullptr;
    const Value* target = nullptr;
    for (Resource* base : {link.outer, link.within}) {
      if (base == nullptr || target != nullptr) continue;
      resource = name.empty() ? base : TRY(find_resource(name, *base));
      if (resource != nullptr) target = find_fragment(*resource, fragment);
      // A bundled document may have the name of its own definition.
      if (base == link.outer && target == link.within->root) target = nullptr;
    }
    if (resource == nullptr) return &stand_in(resolve_uri(link.within->uri, name), fragment);
    if (target == nullptr) return refuse("The $ref {} leads nowhere.", cited(link.target));
    model_.referred.insert(target);
    return in_field(read(*target, *resource), link.target);
  }

  // It leads to the outermost schema with its anchor on the way there. That is the same on every
  // way if the root has the anchor, or if only one schema has it.
  void follow_dynamic(const DynamicLink& link, const Resource& root) {
    model_.has_dynamic_keywords = true;
    const bool is_local = link.keyword->text.starts_with('#');
    const std::string_view name = link.keyword->text.substr(is_local ? 1 : 0);
    const Value* target = is_local ? find_fragment(*link.within, name) : nullptr;
    if (target != nullptr && dynamic_anchor_of(*target) == name && dynamic_anchors_[name] > 1) {
      target = find_fragment(root, name);
      if (target != nullptr && dynamic_anchor_of(*target) != name) target = nullptr;
    }
    const auto known = built_.find(target);
    if (known == built_.end()) return mark_opaque(*link.from, link.keyword->key);
    model_.referred.insert(target);
    connect(*link.from, *known->second.first);
  }

  Node& stand_in(const std::string& uri, std::string_view fragment) {
    Node& node = add_node();
    node.opaque = "a $ref to a document that is not among its references";
    node.missing = *model_.missing_targets.insert(fmt::format("{}#{}", uri, fragment)).first;
    if (missing_.insert(uri).second) model_.missing.push_back(uri);
    cannot_check(fmt::format("the $ref {}, which is not among the references", cited(uri)));
    return node;
  }

  // Null if the document is not there.
  Result<Resource*> find_resource(std::string_view name, Resource& within) {
    if (name.size() > kUriBytesMax) return refuse("A $ref has over {} bytes.", kUriBytesMax);
    Scope& scope = *within.scope;
    const std::string uri = resolve_uri(within.uri, name);
    const auto among = [&](const std::map<std::string, const Source*>& sources) {
      auto found = sources.find(uri);
      if (found == sources.end()) found = sources.find(resolve_uri("", name));
      return found != sources.end() ? found->second : nullptr;
    };
    const Source* source = among(scope.references);
    const auto own = scope.resources.find(uri);
    if (source == nullptr && own != scope.resources.end()) return own->second;
    if (source == nullptr) source = among(reachable_);
    if (source != nullptr) return in_field(load(*source, uri), name);
    if (model_.missing_targets.size() < kReferencesMax) return nullptr;
    return refuse("Over {} $ref lead to documents that are not among the references.",
                  kReferencesMax);
  }

  Result<void> check_chain(const Link& link) const {
    const Node* node = link.from;
    for (std::size_t i = 0; i <= kDepthMax; ++i) {
      const auto next = targets_.find(node);
      if (next == targets_.end()) return {};
      node = next->second;
    }
    return refuse("The $ref {} leads into a circle, or through more than {} others.",
                  cited(link.target), kDepthMax);
  }

  Result<Node*> read(const Value& schema, Resource& outer) {
    if (const auto known = built_.find(&schema); known != built_.end()) return known->second.first;
    if (!schema.is(Kind::kObject) && !schema.is(Kind::kBoolean)) {
      return refuse("A schema is an object, true or false, and this is {}.",
                    json::described(schema.kind));
    }
    if (model_.nodes.size() >= kSubschemasMax) {
      return refuse("The schema has more than {} subschemas.", kSubschemasMax);
    }
    if (depth_ > kDepthMax) return refuse("Subschemas nest more than {} deep.", kDepthMax);
    Node& node = add_node();
    Resource& resource = *TRY(enter(schema, outer));
    built_[&schema] = {&node, &resource};
    if (schema.is(Kind::kBoolean) && !schema.is_true()) node.types = 0;
    node.fallback = schema.find("default");
    if (const Value* title = schema.find("title")) {
      node.connect_type = avro::connect_type_named(title->text, schema);
      model_.has_connect_types = model_.has_connect_types || node.connect_type.is_known();
    }
    const Draft draft = resource.scope->draft;
    if (draft == Draft::k3) {
      mark_opaque(node, "$schema for draft 3");
      return &node;
    }
    const bool only_ref = has_only_ref(schema, draft);
    ++depth_;
    for (const Value& member : schema.items) {
      const std::string_view key = member.key;
      if (only_ref && key != "$ref" && key != "definitions" && key != "$defs") continue;
      if (first_draft_with(key) > draft) {
        cannot_check(fmt::format("the keyword {} by the draft in $schema, which lacks it", key));
      }
      TRY(in_field(read_keyword(node, schema, member, resource), key));
      if (key == "$ref" && only_ref && &resource != &outer && outer.root != &schema) {
        links_.back().outer = &outer;
      }
    }
    --depth_;
    return &node;
  }

  Result<void> read_keyword(Node& node, const Value& schema, const Value& value, Resource& at) {
    const std::string_view key = value.key;
    if (key == "type" || key == "required" || key == "enum") note_unordered(value);
    if (key == "type") return read_types(node, value);
    // Generators leave draft 3's "required": true behind, to which later drafts give no meaning.
    if (key == "required" && !value.is(Kind::kBoolean)) return read_required(node, value);
    if (std::size_t* count = count_named(node, key)) return read_count(*count, value);
    if (key == "$ref") {
      TRY(expect(value, Kind::kString));
      links_.push_back({.from = &node, .target = value.text, .within = &at});
    } else if (key == "$dynamicRef" || key == "$recursiveRef") {
      dynamic_links_.push_back({.from = &node, .keyword = &value, .within = &at});
    } else if (key == "enum") {
      TRY(expect(value, Kind::kArray));
      read_values(node, value.items);
    } else if (key == "const") {
      read_values(add_part(node), {&value, 1});
    } else if (key == "pattern") {
      TRY(expect(value, Kind::kString));
      node.regex = &regex(value.text);
    } else if (key == "uniqueItems") {
      TRY(expect(value, Kind::kBoolean));
      node.unique_items = value.is_true();
    } else if (key == "allOf" || key == "anyOf" || key == "oneOf") {
      return read_combination(node, value, at);
    } else if (key == "prefixItems" || (key == "items" && value.is(Kind::kArray))) {
      return read_list(node.first_items, value, at);
    } else if (key == "unevaluatedProperties" || key == "unevaluatedItems") {
      return read_unevaluated(node, schema, value, at);
    } else if (const Node** slot = slot_named(node, schema, key)) {
      *slot = TRY(read(value, at));
    } else {
      TRY(read_number_rule(node, schema, value));
      TRY(read_table(node, value, at));
    }
    return {};
  }

  static const Node** slot_named(Node& node, const Value& schema, std::string_view key) {
    if (key == "items") return &node.other_items;
    if (key == "additionalItems") {
      const Value* items = schema.find("items");
      return items != nullptr && items->is(Kind::kArray) ? &node.other_items : nullptr;
    }
    if (key == "contains") return &node.contains;
    if (key == "additionalProperties") return &node.other_properties;
    if (key == "propertyNames") return &node.property_names;
    if (key == "not") return &node.negated;
    if (key == "if") return &node.condition;
    if (key == "then") return &node.if_met;
    return key == "else" ? &node.if_not_met : nullptr;
  }

  Result<void> read_list(std::vector<const Node*>& into, const Value& list, Resource& at) {
    TRY(expect(list, Kind::kArray));
    for (std::size_t i = 0; i < list.items.size(); ++i) {
      into.push_back(TRY(in_item(read(list.items[i], at), i)));
    }
    return {};
  }

  Result<void> read_combination(Node& node, const Value& list, Resource& at) {
    if (list.key == "allOf") return read_list(node.all, list, at);
    Node& part = add_part(node);
    part.exactly_one = list.key == "oneOf";
    if (list.items.empty()) part.types = 0;
    return read_list(part.choices, list, at);
  }

  Result<void> read_unevaluated(Node& node, const Value& schema, const Value& value, Resource& at) {
    const Node* rest = TRY(read(value, at));
    const bool of_items = value.key == "unevaluatedItems";
    for (const std::string_view key :
         {"allOf", "anyOf", "oneOf", "if", "$ref", "contains", "dependentSchemas", "dependencies",
          "$dynamicRef", "$recursiveRef"}) {
      if (schema.find(key) == nullptr) continue;
      (of_items ? node.unevaluated_items : node.unevaluated_properties) = rest;
      model_.has_dynamic_keywords = true;
      return {};
    }
    // Where no other subschema looks at the same value, it means what is left over here.
    const Node*& slot = of_items ? node.other_items : node.other_properties;
    if (slot == nullptr) slot = rest;
    return {};
  }

  Result<void> read_number_rule(Node& node, const Value& schema, const Value& value) {
    const std::string_view key = value.key;
    NumberRule rule{.exclusive = key.starts_with("exclusive"), .source = &value};
    if (key == "maximum" || key == "exclusiveMaximum") {
      rule.kind = NumberRule::Kind::kUpper;
    } else if (key == "multipleOf") {
      rule.kind = NumberRule::Kind::kMultiple;
    } else if (key != "minimum" && key != "exclusiveMinimum") {
      return {};
    }
    // Draft 4 has a flag beside the bound.
    if (rule.exclusive && value.is(Kind::kBoolean)) return {};
    if (key == "minimum" || key == "maximum") {
      const Value* flag = schema.find(key == "minimum" ? "exclusiveMinimum" : "exclusiveMaximum");
      rule.exclusive = flag != nullptr && flag->is_true();
    }
    TRY(expect(value, Kind::kNumber));
    rule.number = base::Decimal::parse(value.text);
    if (key == "multipleOf" && rule.number <= base::Decimal{}) return refuse("It must be over 0.");
    if (key == "multipleOf" && rule.number.digits.size() > base::kDivisorDigitsMax) {
      mark_opaque(node, "multipleOf with more than 18 digits");
    } else {
      node.number_rules.push_back(std::move(rule));
    }
    return {};
  }

  // The keywords whose members are subschemas.
  Result<void> read_table(Node& node, const Value& table, Resource& at) {
    const std::string_view key = table.key;
    const bool depends =
        key == "dependencies" || key == "dependentRequired" || key == "dependentSchemas";
    if (!depends && key != "properties" && key != "patternProperties" && key != "definitions" &&
        key != "$defs") {
      return {};
    }
    TRY(expect(table, Kind::kObject));
    for (const Value& member : table.items) {
      Node* inner = nullptr;
      if (depends && member.is(Kind::kArray) && model_.nodes.size() < kSubschemasMax) {
        note_unordered(member);
        inner = &add_node();
        TRY(in_field(read_required(*inner, member), member.key));
      } else {
        inner = TRY(in_field(read(member, at), member.key));
      }
      if (depends) node.dependencies.emplace_back(member.key, inner);
      if (key == "properties") node.properties.emplace(member.key, inner);
      if (key == "patternProperties")
        node.pattern_properties.emplace_back(&regex(member.key), inner);
    }
    return {};
  }

  const Regex& regex(std::string_view text) {
    const auto [entry, is_new] = model_.regexes.try_emplace(text, Regex{.text = text});
    // A pattern that fails may have taken long, so only few are tried.
    if (!is_new || failed_regexes_ > 3) return entry->second;
    auto compiled = compile_regex(text);
    if (!compiled) {
      cannot_check(fmt::format("the pattern {} ({})", cited(text), compiled.error()));
    } else if (model_.regexes.size() > kPatternsMax ||
               model_.instructions + compiled->instructions > kPatternInstructionsMax) {
      cannot_check(fmt::format("more than {} patterns, or {} instructions of patterns",
                               kPatternsMax, kPatternInstructionsMax));
    } else {
      model_.instructions += compiled->instructions;
      entry->second.compiled = std::move(*compiled);
    }
    if (!entry->second.compiled) ++failed_regexes_;
    return entry->second;
  }

  Model model_;
  std::map<std::string, const Source*> reachable_;
  std::map<const Source*, Resource*> loaded_;
  std::set<std::string> missing_;
  std::size_t loaded_bytes_ = 0;
  std::deque<Scope> scopes_;
  std::deque<Resource> resources_;
  std::map<const Value*, std::pair<Node*, Resource*>> built_;
  std::vector<Link> links_;
  std::vector<DynamicLink> dynamic_links_;
  std::map<std::string_view, std::size_t> dynamic_anchors_;  // how many schemas have each
  std::map<const Node*, const Node*> targets_;
  std::size_t depth_ = 0;
  std::size_t failed_regexes_ = 0;
};

}  // namespace

Result<Model> build(const Source& source, NamedSources reachable) {
  return Builder(reachable).run(source);
}

}  // namespace moldau::serde::json_schema
