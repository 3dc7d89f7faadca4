#include "config/describe.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "config/rack_settings.h"
#include "config/stored_checks.h"
#include "config/table.h"

namespace moldau::config {
namespace {

std::optional<std::string> shown(const Key& key, const std::optional<std::string>& text) {
  if (!text || key.sensitive()) return std::nullopt;
  const auto value = parse_value(key, *text);
  return value ? canonical_text(*value) : text;
}

constexpr std::string_view kWithoutEffect = " Without effect on this node: ";

std::string documentation_of(const Key& key) {
  std::string text(key.doc);
  if (!key.honoured()) text += std::string(kWithoutEffect) + std::string(key.no_effect) + ".";
  return text;
}

void fill(Entry& entry, const Key& key, const std::optional<std::string>& own, Source own_source) {
  entry.name = std::string(key.name);
  entry.type = key.type;
  entry.sensitive = key.sensitive();
  entry.documentation = documentation_of(key);
  if (own) {
    entry.synonyms.insert(entry.synonyms.begin(),
                          {.name = entry.name, .value = shown(key, own), .source = own_source});
  }
  entry.source = entry.synonyms.empty() ? Source::kDefault : entry.synonyms.front().source;
}

std::optional<std::string> text_of(const Values& values, std::string_view key) {
  const auto at = values.find(key);
  if (at == values.end()) return std::nullopt;
  return at->second;
}

// A setting by its name alone, which may have a listener's prefix or be a stranger's. What is not
// known may be secret.
Entry set_entry(const Layers& broker, const std::string& name, const std::string& text) {
  const Key* key = find_broker_key(name);
  const Key* in_table = find_key(Scope::kBroker, name);
  Entry entry;
  entry.name = name;
  entry.synonyms = broker.synonyms(name);
  entry.source = entry.synonyms.empty() ? Source::kDefault : entry.synonyms.front().source;
  entry.sensitive = key == nullptr || key->sensitive();
  // So Kafka says of all names that are not in its table.
  entry.read_only = in_table == nullptr || in_table->update == Update::kReadOnly;
  if (key != nullptr) {
    entry.type = key->type;
    entry.documentation = documentation_of(*key);
    entry.value = shown(*key, text);
  }
  const bool stored = broker.dynamic_broker.contains(name) || broker.dynamic_default.contains(name);
  const auto reason = no_stored_effect(name);
  if (stored && reason && (key == nullptr || key->honoured())) {
    add_reason_without_effect(entry, *reason);
  }
  return entry;
}

// The value of a topic key that the topic does not set, in the topic's unit.
std::optional<std::string> topic_fallback(const Layers& broker, const Key& key) {
  for (const auto& synonym : broker_synonyms(key.name)) {
    const auto text = broker.get(synonym.broker_key);
    const Key* broker_key = find_key(Scope::kBroker, synonym.broker_key);
    if (!text || broker_key == nullptr) continue;
    auto value = parse_value(*broker_key, text);
    if (!value) continue;
    if (auto* number = std::get_if<std::int64_t>(&*value)) *number *= synonym.factor;
    return canonical_text(*value);
  }
  const auto text = key.default_text();
  return text ? std::optional(std::string(*text)) : std::nullopt;
}

}  // namespace

std::vector<Entry> describe_topic(const Layers& broker, const Values& overrides) {
  std::vector<Entry> entries;
  for (const Key& key : keys(Scope::kTopic)) {
    const auto own = text_of(overrides, key.name);
    auto for_all = is_rack_key(key.name) ? text_of(broker.dynamic_default, key.name) : std::nullopt;
    if (for_all && !is_readable(key.name, *for_all)) for_all.reset();
    if (key.internal && !own && !for_all) continue;
    Entry entry;
    const auto synonyms = broker_synonyms(key.name);
    if (!synonyms.empty()) entry.synonyms = broker.synonyms(synonyms.front().broker_key);
    entry.value = shown(key, own ? own : topic_fallback(broker, key));
    if (for_all) {
      entry.synonyms.push_back({.name = std::string(key.name),
                                .value = shown(key, for_all),
                                .source = Source::kDynamicDefaultBroker});
      if (!own) entry.value = shown(key, for_all);
    }
    // Tools that keep topics as they are declared delete every other override.
    entry.read_only = key.update == Update::kReadOnly;
    fill(entry, key, own, entry.read_only ? Source::kDefault : Source::kTopic);
    entries.push_back(std::move(entry));
  }
  return entries;
}

void show_default(std::vector<Entry>& entries, std::string_view key, std::int32_t value) {
  const auto entry = std::ranges::find(entries, key, &Entry::name);
  if (entry == entries.end() || entry->source != Source::kDefault) return;
  entry->value = std::to_string(value);
  for (Synonym& synonym : entry->synonyms) synonym.value = entry->value;
}

std::vector<Entry> describe_broker(const Layers& broker) {
  std::vector<Entry> entries;
  for (const Key& key : keys(Scope::kBroker)) {
    const auto text = broker.get(key.name);
    Entry entry;
    entry.synonyms = broker.synonyms(key.name);
    const bool is_set =
        !entry.synonyms.empty() && entry.synonyms.front().source != Source::kDefault;
    if (key.internal && !is_set) continue;
    entry.value = shown(key, text ? std::optional(std::string(*text)) : std::nullopt);
    entry.read_only = key.update == Update::kReadOnly;
    fill(entry, key, std::nullopt, Source::kUnknown);
    if (is_rack_key(key.name) && entry.source != Source::kDynamicDefaultBroker) {
      add_reason_without_effect(entry, kOnlyForAllBrokers);
    }
    entries.push_back(std::move(entry));
  }
  for (const Values* layer : {&broker.dynamic_broker, &broker.dynamic_default, &broker.file}) {
    for (const auto& [name, text] : *layer) {
      if (find_key(Scope::kBroker, name) != nullptr) continue;
      if (std::ranges::find(entries, name, &Entry::name) != entries.end()) continue;
      entries.push_back(set_entry(broker, name, text));
    }
  }
  return entries;
}

std::vector<Entry> describe_broker_defaults(const Layers& broker) {
  std::vector<Entry> entries;
  for (const auto& [name, text] : broker.dynamic_default) {
    Entry entry = set_entry(broker, name, text);
    std::erase_if(entry.synonyms, [](const Synonym& synonym) {
      return synonym.source != Source::kDynamicDefaultBroker;
    });
    entry.source = Source::kDynamicDefaultBroker;
    entries.push_back(std::move(entry));
  }
  return entries;
}

std::vector<Entry> describe_group(const Layers& broker, const Values& overrides) {
  std::vector<Entry> entries;
  for (const Key& key : keys(Scope::kGroup)) {
    const auto own = text_of(overrides, key.name);
    if (key.internal && !own) continue;
    Entry entry;
    std::optional<std::string> text;
    if (const auto broker_key = group_synonym(key.name)) {
      entry.synonyms = broker.synonyms(*broker_key);
      if (const auto value = broker.get(*broker_key)) text = std::string(*value);
      // The broker lists assignors; a group names one.
      if (text && key.name == "streams.assignor.name") text = text->substr(0, text->find(','));
    } else if (const auto value = key.default_text()) {
      text = std::string(*value);
      entry.synonyms.push_back(
          {.name = std::string(key.name), .value = shown(key, text), .source = Source::kDefault});
    }
    entry.value = shown(key, own ? own : text);
    fill(entry, key, own, Source::kGroup);
    entries.push_back(std::move(entry));
  }
  return entries;
}

std::vector<Entry> describe_client_metrics(const Layers& broker, const Values& values) {
  std::vector<Entry> entries;
  for (const Key& key : keys(Scope::kClientMetrics)) {
    const auto own = text_of(values, key.name);
    Entry entry;
    const auto text = key.default_text();
    entry.value = shown(key, own ? own : std::optional(std::string(text.value_or(""))));
    fill(entry, key, own, Source::kClientMetrics);
    if (base::trim(broker.get("moldau.client.metrics.topic").value_or("")).empty()) {
      add_reason_without_effect(entry, "moldau.client.metrics.topic is not set");
    }
    entries.push_back(std::move(entry));
  }
  return entries;
}

void add_reason_without_effect(Entry& entry, std::string_view reason) {
  entry.documentation += std::string(kWithoutEffect) + std::string(reason) + ".";
}

std::string_view reason_without_effect(std::string_view documentation) {
  const std::size_t at = documentation.find(kWithoutEffect);
  if (at == std::string_view::npos) return {};
  documentation.remove_prefix(at + kWithoutEffect.size());
  if (documentation.ends_with('.')) documentation.remove_suffix(1);
  return documentation;
}

}  // namespace moldau::config
