#include "registry/definition.h"

#include "registry/internal/json.h"
#include "security/md5.h"

namespace moldau::registry {
namespace {

// All names and texts, in order.
void add_texts(const json::value* value, std::string& out) {
  if (value == nullptr) return;
  if (const json::string* text = value->if_string()) out += view_of(*text);
  if (const json::array* list = value->if_array()) {
    for (const json::value& item : *list) add_texts(&item, out);
  }
  if (const json::object* map = value->if_object()) {
    for (const auto& entry : *map) {
      out += view_of(entry.key());
      add_texts(&entry.value(), out);
    }
  }
}

void add_rules(const json::value* rules, std::string& out) {
  if (rules == nullptr || !rules->is_array()) return;
  for (const json::value& item : rules->get_array()) {
    const json::object* rule = item.if_object();
    if (rule == nullptr) continue;
    for (const char* name : {"name", "doc"}) add_texts(field(*rule, name), out);
    out += text_at(*rule, "kind").value_or("TRANSFORM");
    out += text_at(*rule, "mode").value_or("WRITEREAD");
    for (const char* name : {"type", "tags", "params", "expr", "onSuccess", "onFailure"}) {
      add_texts(field(*rule, name), out);
    }
    if (flag_at(*rule, "disabled")) out += '\1';
  }
}

std::uint64_t big_endian_at(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes.substr(0, 8)) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

}  // namespace

std::size_t Definition::bytes() const {
  std::size_t sum = type.size() + text.size() + metadata.size() + rule_set.size();
  for (const Reference& reference : references) {
    sum += sizeof(Reference) + reference.name.size() + reference.subject.size();
  }
  return sum;
}

base::Uuid guid_of(const Definition& definition) {
  std::string all = definition.text;
  for (const Reference& reference : definition.references) {
    all += reference.name + reference.subject;
    for (int shift = 24; shift >= 0; shift -= 8)
      all += static_cast<char>(reference.version >> shift);
  }
  if (!definition.metadata.empty()) {
    all += '\1';
    const json::object metadata = object_of(definition.metadata);
    for (const char* name : {"tags", "properties", "sensitive"})
      add_texts(field(metadata, name), all);
  }
  if (!definition.rule_set.empty()) {
    all += '\1';
    const json::object rules = object_of(definition.rule_set);
    for (const char* name : kRuleLists) add_rules(field(rules, name), all);
    add_texts(field(rules, "enableAt"), all);
  }
  return guid_of_digest(security::md5_of(all));
}

base::Uuid guid_of_digest(std::string_view digest) {
  return {.msb = big_endian_at(digest), .lsb = big_endian_at(digest.substr(8))};
}

}  // namespace moldau::registry
