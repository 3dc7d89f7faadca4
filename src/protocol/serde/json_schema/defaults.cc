#include "serde/json_schema/defaults.h"

#include <algorithm>

#include "base/result.h"
#include "serde/avro/connect.h"
#include "serde/avro/logical.h"
#include "serde/internal/errors.h"

namespace moldau::serde::json_schema {

Defaults::Defaults(const Node& written, const Node& latest, Reading& reading)
    : reading_(&reading), root_(place_of({{&written, true}}, {{&latest, true}})) {}

Defaults::Place* Defaults::place_of(Nodes written, Nodes latest) {
  if (written.empty() && latest.empty()) return nullptr;
  auto& [nodes, place] = *places_.try_emplace({std::move(written), std::move(latest)}).first;
  place.nodes = &nodes;
  return &place;
}

Defaults::Nodes Defaults::with_parts(const Nodes& nodes) {
  Nodes all;
  std::vector<std::pair<const Node*, bool>> left(nodes.begin(), nodes.end());
  while (!left.empty() && --steps_ >= 0) {
    const auto [node, certain] = left.back();
    left.pop_back();
    if (node == nullptr || (all.contains(node) && (all[node] || !certain))) continue;
    all[node] = certain;
    steps_ -= std::ssize(node->properties) + std::ssize(node->required);
    for (const Node* part : node->all) left.emplace_back(part, certain);
    // An optional object is mostly written as a choice between it and null.
    const auto nests = [](const Node* choice) { return (choice->types & (kObject | kArray)) != 0; };
    const bool only_one = std::ranges::count_if(node->choices, nests) == 1;
    for (const Node* one : node->choices) left.emplace_back(one, certain && only_one && nests(one));
    for (const Node* part : {node->if_met, node->if_not_met}) left.emplace_back(part, false);
    for (const auto& [name, part] : node->dependencies) left.emplace_back(part, false);
  }
  return all;
}

void Defaults::open(Place& place) {
  struct Inner {
    std::map<std::string_view, Nodes> properties;
    std::set<std::string_view> required;
    Nodes others;
    Nodes items;
  };
  const auto inner_of = [this](const Nodes& nodes) {
    Inner inner;
    for (const auto [node, certain] : with_parts(nodes)) {
      for (const auto& [name, one] : node->properties) inner.properties[name][one] |= certain;
      inner.required.insert(node->required.begin(), node->required.end());
      for (const auto& [regex, one] : node->pattern_properties) inner.others.emplace(one, false);
      for (const Node* one : node->first_items) inner.items.emplace(one, false);
      if (node->other_properties)
        inner.others[node->other_properties] |= certain && node->pattern_properties.empty();
      if (node->other_items) inner.items[node->other_items] |= certain && node->first_items.empty();
    }
    return inner;
  };
  place.is_open = true;
  Inner written = inner_of(place.nodes->first);
  const Inner latest = inner_of(place.nodes->second);
  for (const auto& [name, nodes] : written.properties) {
    if (latest.properties.contains(name)) continue;
    reading_->warn_if_named(name);
    place.properties[name] = place_of(nodes, latest.others);
  }
  for (const auto& [name, nodes] : latest.properties) {
    const bool is_new = !written.properties.contains(name);
    if (is_new || latest.required.contains(name)) add_default(place, name, nodes);
    if (is_new && !place.defaults.contains(name) && reading_->names.contains(name)) {
      reading_->warn(fmt::format(
          "an older schema lacks the field {}, and the latest has no default for it", name));
    }
    place.properties[name] = place_of(written.properties[name], nodes);
  }
  // These add nothing to the output, whose size bounds the work for each object.
  std::erase_if(place.defaults, [this](const auto& one) {
    return one.second == nullptr && !reading_->names.contains(one.first);
  });
  place.others = place_of(written.others, latest.others);
  place.items = place_of(written.items, latest.items);
}

void Defaults::add_default(Place& place, std::string_view name, const Nodes& nodes) {
  // A default beside a $ref goes before that of its target.
  for (const Nodes& level : {nodes, with_parts(nodes)}) {
    for (const auto [node, certain] : level) {
      if (node->fallback == nullptr) continue;
      const json::Value*& known = place.defaults.try_emplace(name, node->fallback).first->second;
      if (!certain || known != node->fallback) known = nullptr;
    }
    if (place.defaults.contains(name)) return;
  }
}

// An optional column is a choice between null and its type. Other choices leave the type open.
avro::ConnectType Defaults::connect_type_of(const Nodes& nodes) {
  avro::ConnectType found;
  for (const auto [node, certain] : with_parts(nodes)) {
    const auto holds_values = [](const Node* choice) { return choice->types != kNull; };
    if (node->condition != nullptr || std::ranges::count_if(node->choices, holds_values) > 1) {
      return {};
    }
    if (!node->connect_type.is_known()) continue;
    if (found.is_known()) return {};
    found = node->connect_type;
  }
  return found;
}

Result<void> Defaults::check_time_units(const json::Value& value, Place* place) {
  if (place == nullptr || steps_ < 0) return {};
  if (value.is(json::Kind::kNumber)) {
    if (!place->connect_type) place->connect_type = connect_type_of(place->nodes->first);
    const avro::ConnectType type = *place->connect_type;
    if (!type.is_time()) return {};
    const avro::Kind kind =
        type.logical == avro::Logical::kDate ? avro::Kind::kInt : avro::Kind::kLong;
    const avro::Type time = avro::logical_form_of(type, kind);
    const auto number = avro::parse_integer({.kind = avro::Kind::kLong}, value);
    const auto why = number ? avro::wrong_unit(time, *number) : std::nullopt;
    if (why) return errors::refuse("{} Write it in that unit.", *why);
  }
  if (!value.items.empty() && !place->is_open) open(*place);
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    const json::Value& item = value.items[i];
    if (!value.is(json::Kind::kObject)) {
      TRY(errors::in_item(check_time_units(item, place->items), i));
      continue;
    }
    const auto found = place->properties.find(item.key);
    Place* inner = found != place->properties.end() ? found->second : place->others;
    TRY(errors::in_field(check_time_units(item, inner), item.key));
  }
  return {};
}

bool Defaults::put_connect_value(std::string& out, const json::Value& value, Place* place,
                                 std::string_view field) {
  if (place == nullptr || !avro::wants_whole(*reading_, field)) return false;
  if (!place->connect_type) {
    const auto& [written, latest] = *place->nodes;
    place->connect_type = connect_type_of(written.empty() ? latest : written);
  }
  const avro::ConnectType type = *place->connect_type;
  return avro::wants_logical(*reading_, field, type) &&
         avro::append_connect_value(out, value, type, *reading_);
}

void Defaults::put(std::string& out, const json::Value& value, Place* place,
                   std::string_view field) {
  if (out.size() <= kFilledBytesMax && put_connect_value(out, value, place, field)) return;
  const bool is_object = value.is(json::Kind::kObject);
  if (place == nullptr || (!is_object && value.items.empty())) return json::append(out, value);
  if (!place->is_open) open(*place);
  if (steps_ < 0 || out.size() > kFilledBytesMax) {
    reading_->warn_of_unread("The schema or the record is too large to fill in defaults.");
    return json::append(out, value);
  }
  out += is_object ? '{' : '[';
  const auto begin_item = [&out, is_object, empty = out.size()](std::string_view key) {
    if (out.size() > empty) out += ',';
    if (!is_object) return;
    json::append_string(out, key);
    out += ':';
  };
  for (const json::Value& item : value.items) {
    begin_item(item.key);
    const auto found = place->properties.find(item.key);
    if (is_object && found != place->properties.end()) {
      put(out, item, found->second, item.key);
    } else {
      put(out, item, is_object ? place->others : place->items, field);
    }
  }
  for (const auto& [name, fallback] : place->defaults) {
    if (!is_object || value.find(name) != nullptr) continue;
    if (fallback != nullptr) {
      begin_item(name);
      if (!put_connect_value(out, *fallback, place->properties[name], name)) {
        json::append(out, *fallback);
      }
    } else {
      reading_->warn_of_unread(fmt::format("The default of {} depends on a choice.", name));
    }
  }
  out += is_object ? '}' : ']';
}

}  // namespace moldau::serde::json_schema
