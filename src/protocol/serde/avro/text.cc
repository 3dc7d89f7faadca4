// A schema as Java's Avro prints it, which is what Confluent's registry stores. The normalized form
// also sorts own properties and aliases.
#include <algorithm>
#include <initializer_list>
#include <set>

#include "serde/avro/model.h"

namespace moldau::serde::avro {
namespace {

using Keys = std::initializer_list<std::string_view>;

class Printer {
 public:
  Printer(const Model& model, bool normalized) : model_(model), normalized_(normalized) {}

  std::string print() && {
    put_type(*model_.root, "");
    return std::move(out_);
  }

 private:
  void put_type(const Type& type, std::string_view space) {
    if (type.is_named()) return put_named(type, space);
    if (type.kind == Kind::kUnion) {
      return put_list(type.inner, [&](const Type* branch) { put_type(*branch, space); });
    }
    const std::size_t start = out_.size();
    out_.append("{\"type\":\"").append(keyword_of(type.kind)) += '"';
    const std::size_t bare = out_.size();
    if (!type.inner.empty()) {
      put_key(type.kind == Kind::kArray ? "items" : "values");
      put_type(*type.inner[0], space);
    }
    put_properties(type);
    if (out_.size() > bare) {
      out_ += '}';
    } else {
      out_.resize(start);
      json::append_string(out_, keyword_of(type.kind));
    }
  }

  void put_named(const Type& type, std::string_view space) {
    if (type.owner != &model_ || !defined_.insert(&type).second) {
      return json::append_string(out_, relative(type.name, space));
    }
    out_ += "{\"type\":";
    json::append(out_, *type.source->find("type"));
    put_key("name");
    json::append_string(out_, type.short_name());
    if (type.space() != space) {
      put_key("namespace");
      json::append_string(out_, type.space());
    }
    put_string_of(*type.source, "doc");
    if (type.kind == Kind::kRecord) {
      put_key("fields");
      put_list(type.fields, [&](const Field& field) { put_field(field, type.space()); });
    } else if (type.kind == Kind::kEnum) {
      put_member(*type.source->find("symbols"));
      put_string_of(*type.source, "default");
    } else {
      put_key("size");
      out_ += std::to_string(type.size);
    }
    put_properties(type);
    std::vector<std::string> aliases = type.aliases();
    for (std::string& alias : aliases) alias = relative(alias, type.space());
    put_aliases(std::move(aliases));
    out_ += '}';
  }

  // The shortest text that means this full name within `space`.
  std::string relative(const std::string& name, std::string_view space) const {
    const std::size_t dot = name.rfind('.');
    if (dot != std::string::npos) return name.substr(0, dot) == space ? name.substr(dot + 1) : name;
    const bool found_anyway =
        model_.named.contains(name) && !model_.named.contains(full_name(name, space));
    return space.empty() || found_anyway ? name : "." + name;
  }

  void put_field(const Field& field, std::string_view space) {
    out_ += "{\"name\":";
    json::append_string(out_, field.name);
    put_key("type");
    put_type(*field.type, space);
    put_string_of(*field.source, "doc");
    if (const json::Value* fallback = field.source->find("default")) put_member(*fallback);
    if (const json::Value* order = field.source->find("order")) {
      const int initial = order->text[0] | 0x20;
      if (initial != 'a')
        out_ += initial == 'd' ? R"(,"order":"descending")" : R"(,"order":"ignore")";
    }
    std::vector<std::string> aliases;
    for (const json::Value& alias : aliases_in(*field.source)) aliases.emplace_back(alias.text);
    put_aliases(std::move(aliases));
    put_others(*field.source, {"name", "type", "doc", "default", "order", "aliases"});
    out_ += '}';
  }

  void put_aliases(std::vector<std::string> aliases) {
    if (aliases.empty()) return;
    if (normalized_) std::ranges::sort(aliases);
    put_key("aliases");
    put_list(aliases, [&](const std::string& alias) { json::append_string(out_, alias); });
  }

  void put_properties(const Type& type) {
    if (type.source == nullptr) return;
    put_others(*type.source,
               {"type", "name", "namespace", "doc", "fields", "items", "values", "size", "symbols",
                "aliases", type.kind == Kind::kEnum ? "default" : "type"});
  }

  void put_others(const json::Value& source, Keys reserved) {
    for (std::size_t i = 0; i < source.items.size(); ++i) {
      const json::Value& item = normalized_ ? source.sorted(i) : source.items[i];
      if (std::ranges::find(reserved, item.key) == reserved.end()) put_member(item);
    }
  }

  void put_string_of(const json::Value& source, std::string_view key) {
    const json::Value* value = source.find(key);
    if (value != nullptr && value->is(json::Kind::kString)) put_member(*value);
  }

  void put_member(const json::Value& value) {
    put_key(value.key);
    json::append(out_, value, {.sorted = normalized_, .java_doubles = true});
  }

  void put_key(std::string_view key) {
    out_ += ',';
    json::append_string(out_, key);
    out_ += ':';
  }

  template <class Item, class Put>
  void put_list(const std::vector<Item>& items, Put put) {
    out_ += '[';
    for (const Item& item : items) {
      if (&item != items.data()) out_ += ',';
      put(item);
    }
    out_ += ']';
  }

  const Model& model_;
  bool normalized_;
  std::set<const Type*> defined_;
  std::string out_;
};

}  // namespace

std::string text_of(const Model& model, bool normalized) {
  return Printer(model, normalized).print();
}

}  // namespace moldau::serde::avro
