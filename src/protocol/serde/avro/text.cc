// A schema as Java's Avro prints it, which is what Confluent's registry stores. The normalized form
// also sorts own properties and aliases. The identity has names in the place of definitions, and
// then each definition, so it does not matter which of them references hold.
#include <algorithm>
#include <initializer_list>
#include <set>
#include <utility>

#include "base/base64.h"
#include "base/digits.h"
#include "serde/avro/model.h"
#include "serde/avro/reals.h"

namespace moldau::serde::avro {
namespace {

using Keys = std::initializer_list<std::string_view>;

void append_by_value(std::string& out, const json::Value& value) {
  if (value.is(json::Kind::kNumber)) {
    std::string stored;
    json::append(stored, value, {.java_doubles = true});
    const base::Decimal number = base::Decimal::parse(stored);
    out += fmt::format("{}0{}e{}", number.negative ? "-" : "", number.digits, number.exponent);
    return;
  }
  if (value.items.empty()) return json::append(out, value);
  const bool is_object = value.is(json::Kind::kObject);
  out += is_object ? '{' : '[';
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    const json::Value& item = is_object ? value.sorted(i) : value.items[i];
    json::append_string(out, item.key);
    append_by_value(out, item);
  }
  out += ']';
}

class Printer {
 public:
  Printer(const Model& model, TextForm form)
      : model_(model),
        identity_(form == TextForm::kIdentity),
        normalized_(identity_ || form == TextForm::kNormalized) {}

  std::string print() && {
    put_type(*model_.root, "");
    std::string text = std::exchange(out_, {});
    std::set<std::string> definitions;
    while (!undefined_.empty()) {
      const Type* type = undefined_.back();
      undefined_.pop_back();
      put_definition(*type, "");
      definitions.insert(std::exchange(out_, {}));
    }
    for (const std::string& definition : definitions) text += definition;
    return text;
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
    const bool is_new = defined_.insert(&type).second;
    if (is_new && identity_) undefined_.push_back(&type);
    if (is_new && !identity_ && type.owner == &model_) return put_definition(type, space);
    // A name that its namespace lacks so far is sought among those without one. Java knows no other
    // way to name these.
    const bool found_anyway =
        !identity_ && type.space().empty() && !is_known(full_name(type.name, space));
    json::append_string(out_, found_anyway ? type.name : relative(type.name, space));
  }

  bool is_known(std::string_view name) const {
    const auto found = model_.named.find(name);
    return found != model_.named.end() &&
           (found->second->owner != &model_ || defined_.contains(found->second));
  }

  void put_definition(const Type& type, std::string_view space) {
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
  static std::string relative(const std::string& name, std::string_view space) {
    const std::size_t dot = name.rfind('.');
    if (dot != std::string::npos) return name.substr(0, dot) == space ? name.substr(dot + 1) : name;
    return space.empty() ? name : "." + name;
  }

  void put_field(const Field& field, std::string_view space) {
    out_ += "{\"name\":";
    json::append_string(out_, field.name);
    put_key("type");
    put_type(*field.type, space);
    put_string_of(*field.source, "doc");
    if (const json::Value* fallback = field.source->find("default"))
      put_default(*field.type, *fallback);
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

  // Java reads "1.5" as the default 1.5, and prints it so.
  void put_default(const Type& type, json::Value value) {
    const bool is_real = type.kind == Kind::kFloat || type.kind == Kind::kDouble;
    if (identity_ && is_real && std::isfinite(real_in<double>(value).value_or(NAN))) {
      value.kind = json::Kind::kNumber;
    }
    put_member(value);
    if (!identity_) return;
    // Equal numbers may encode differently, like 0 and -0.0.
    const std::optional<std::string> bytes = encode_default(type, value, steps_);
    if (bytes) out_ += "=" + base::to_base64(*bytes);
  }

  void put_aliases(std::vector<std::string> aliases) {
    if (aliases.empty()) return;
    if (normalized_) std::ranges::sort(aliases);
    if (identity_) aliases.erase(std::ranges::unique(aliases).begin(), aliases.end());
    put_key("aliases");
    put_list(aliases, [&](const std::string& alias) { json::append_string(out_, alias); });
  }

  void put_properties(const Type& type) {
    if (type.source == nullptr) return;
    // Other libraries see no decimal in one with the scale 2.0.
    for (const std::string_view key : {"precision", "scale"}) {
      if (!identity_ || type.logical != Logical::kDecimal) break;
      const json::Value* given = type.source->find(key);
      if (given != nullptr && given->text.find_first_of(".eE") != std::string_view::npos)
        out_ += '~';
    }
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
    if (identity_) return append_by_value(out_, value);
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
  bool identity_;
  bool normalized_;
  Steps steps_ = kStepsPerText;
  std::set<const Type*> defined_;
  std::vector<const Type*> undefined_;
  std::string out_;
};

}  // namespace

std::string text_of(const Model& model, TextForm form) { return Printer(model, form).print(); }

}  // namespace moldau::serde::avro
