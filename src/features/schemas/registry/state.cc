#include "registry/state.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hash.h"
#include "registry/internal/json.h"

namespace moldau::registry {
namespace {

// The nodes of the maps and sets, beside the texts.
constexpr std::size_t kVersionOverhead = 480;
constexpr std::size_t kEntryOverhead = 128;

std::uint64_t hash_of(const Definition& definition) {
  base::Fnv64 hash;
  hash.add(definition.text);
  hash.add(definition.metadata);
  hash.add(definition.rule_set);
  for (const Reference& reference : definition.references) {
    hash.add(reference.subject);
    hash.add(reference.version);
  }
  return hash.value();
}

std::size_t bytes_of(std::string_view subject, const Version& version) {
  return kVersionOverhead + subject.size() + version.unknown.size() +
         (version.schema->definition.references.size() * kEntryOverhead);
}

std::size_t bytes_of(const Stored& stored) { return sizeof(Stored) + stored.definition.bytes(); }

}  // namespace

void State::replay(std::string_view key, std::optional<std::string_view> value) {
  const std::optional<Key> parsed = Key::parse(key);
  // Each context of Confluent's registry has ids of its own.
  if (!parsed || parsed->subject.starts_with(":.") || !apply(*parsed, value)) {
    ++passed_over_;
    return;
  }
  if (parsed->kind != KeyKind::kNoop) note_spelling(*parsed, key, value.has_value());
}

void State::remember(const std::vector<TextHash>& hashes) {
  for (const TextHash& one : hashes) {
    const Stored* stored = with_id(one.id);
    if (stored == nullptr || stored->guid != one.guid) continue;
    stored->text_hashes.at(std::to_underlying(one.form)) = one.hash;
  }
}

bool State::apply(const Key& key, std::optional<std::string_view> value) {
  if (key.kind == KeyKind::kConfig || key.kind == KeyKind::kMode) return set(key, value);
  if (!value) {
    if (key.kind == KeyKind::kSchema) remove(key.subject, key.version);
  } else if (key.kind == KeyKind::kSchema) {
    std::optional<SchemaValue> schema = SchemaValue::parse(*value);
    if (!schema) {
      // Records may carry its id all the same.
      ids_.highest = std::max(ids_.highest, number_at(object_of(*value), "id").value_or(0));
      return false;
    }
    put(key, std::move(*schema));
  } else if (key.kind == KeyKind::kDeleteSubject) {
    const auto last = number_at(object_of(*value), "version");
    if (!last) return false;
    const auto subject = subjects_.find(key.subject);
    if (subject == subjects_.end()) return true;
    for (auto& [number, version] : subject->second) version.deleted |= number <= *last;
  } else if (key.kind == KeyKind::kClearSubject) {
    clear_deleted(key.subject);
  } else if (key.subject == kIdsSubject) {
    std::optional<IdsValue> ids = IdsValue::parse(*value);
    if (!ids) return false;
    saved_id_ = ids->highest;
    ids_ = {.highest = std::max(ids_.highest, saved_id_), .promotion = std::move(ids->promotion)};
  }
  return true;
}

void State::note_spelling(const Key& key, std::string_view spelling, bool has_value) {
  std::string ours = key.text();
  if (ours == spelling) return;
  const std::size_t bytes = kEntryOverhead + ours.size() + spelling.size();
  std::pair entry(std::move(ours), std::string(spelling));
  if (!has_value) {
    bytes_ -= bytes * spellings_.erase(entry);
  } else if (spellings_.insert(std::move(entry)).second) {
    bytes_ += bytes;
  }
}

void State::add_tombstones(const Key& key, std::vector<Record>& records) const {
  const std::string ours = key.text();
  for (auto at = spellings_.lower_bound({ours, {}}); at != spellings_.end() && at->first == ours;
       ++at) {
    records.push_back({.key = at->second, .value = std::nullopt});
  }
  records.push_back({.key = ours, .value = std::nullopt});
}

void State::put(const Key& key, SchemaValue value) {
  remove(key.subject, key.version);
  ids_.highest = std::max(ids_.highest, value.id);
  Version version{.schema = nullptr, .deleted = value.deleted, .unknown = std::move(value.unknown)};
  const auto other = places_.lower_bound({value.id, {}});
  if (other != places_.end() && other->first == value.id) {
    const auto& known = place_of(other->second).version->schema;
    if (known->guid == value.guid && known->definition == value.definition) version.schema = known;
  }
  if (version.schema == nullptr) {
    auto stored = std::make_shared<Stored>();
    stored->id = value.id;
    stored->guid = value.guid;
    stored->definition = std::move(value.definition);
    bytes_ += bytes_of(*stored);
    version.schema = std::move(stored);
  }
  auto& [subject, versions] = *subjects_.try_emplace(key.subject).first;
  const Name name(subject, key.version);
  const Stored& stored = *version.schema;
  places_.emplace(stored.id, name);
  guids_.emplace(stored.guid, stored.id, name);
  hashes_.emplace(hash_of(stored.definition), stored.id, name);
  for (const Reference& reference : stored.definition.references) {
    referrers_.emplace(Name(reference.subject, reference.version), name);
  }
  bytes_ += bytes_of(subject, version);
  versions.emplace(key.version, std::move(version));
}

void State::remove(std::string_view subject, std::int32_t number) {
  const auto versions = subjects_.find(subject);
  if (versions == subjects_.end()) return;
  const auto version = versions->second.find(number);
  if (version == versions->second.end()) return;
  const Name name(subject, number);
  const Stored& stored = *version->second.schema;
  places_.erase({stored.id, name});
  guids_.erase({stored.guid, stored.id, name});
  hashes_.erase({hash_of(stored.definition), stored.id, name});
  for (const Reference& reference : stored.definition.references) {
    referrers_.erase({Name(reference.subject, reference.version), name});
  }
  if (version->second.schema.use_count() == 1) bytes_ -= bytes_of(stored);
  bytes_ -= bytes_of(subject, version->second);
  versions->second.erase(version);
  if (versions->second.empty()) subjects_.erase(versions);
}

void State::clear_deleted(std::string_view subject) {
  std::vector<std::pair<std::string, std::int32_t>> gone;
  const auto [first, last] = subject.empty() ? std::pair(subjects_.begin(), subjects_.end())
                                             : subjects_.equal_range(subject);
  for (auto at = first; at != last; ++at) {
    for (const auto& [number, version] : at->second) {
      if (version.deleted) gone.emplace_back(at->first, number);
    }
  }
  for (const auto& [name, number] : gone) remove(name, number);
}

bool State::set(const Key& key, std::optional<std::string_view> value) {
  if (value && !parse_object(*value)) return false;
  const std::size_t overhead = kEntryOverhead + key.subject.size();
  if (const auto old = settings_.extract({key.kind, key.subject})) {
    bytes_ -= overhead + old.mapped().size();
  }
  if (!value) return true;
  settings_.emplace(std::pair(key.kind, key.subject), *value);
  bytes_ += overhead + value->size();
  return true;
}

std::string_view State::setting(KeyKind kind, std::string_view subject) const {
  const auto found = settings_.find({kind, std::string(subject)});
  return found == settings_.end() ? std::string_view() : found->second;
}

std::int32_t State::next_id() const {
  ASSERT(ids_.highest < INT32_MAX);
  const std::int32_t id = ids_.highest + 1;
  // Records may carry any id that was replayed, also that of a deleted schema.
  ASSERT(id > saved_id_);
  ASSERT(places_.empty() || id > places_.rbegin()->first);
  return id;
}

bool State::ids_unsaved() const {
  return ids_.highest > saved_id_ && with_id(ids_.highest) == nullptr;
}

const Versions* State::versions(std::string_view subject) const {
  const auto found = subjects_.find(subject);
  return found == subjects_.end() ? nullptr : &found->second;
}

const Version* State::version(std::string_view subject, std::int32_t number) const {
  const Versions* all = versions(subject);
  if (all == nullptr) return nullptr;
  const auto found = all->find(number);
  return found == all->end() ? nullptr : &found->second;
}

Place State::place_of(Name name) const {
  const Version* found = version(name.first, name.second);
  ASSERT(found != nullptr);
  return {.subject = name.first, .number = name.second, .version = found};
}

std::vector<Place> State::places_of(std::int32_t id) const {
  std::vector<Place> places;
  for (auto at = places_.lower_bound({id, {}}); at != places_.end() && at->first == id; ++at) {
    places.push_back(place_of(at->second));
  }
  return places;
}

std::vector<Place> State::referrers_of(std::string_view subject, std::int32_t number) const {
  const Name name(subject, number);
  std::vector<Place> places;
  for (auto at = referrers_.lower_bound({name, {}}); at != referrers_.end() && at->first == name;
       ++at) {
    places.push_back(place_of(at->second));
  }
  return places;
}

const Stored* State::with_id(std::int32_t id) const {
  const auto at = places_.lower_bound({id, {}});
  if (at == places_.end() || at->first != id) return nullptr;
  return place_of(at->second).version->schema.get();
}

const Stored* State::with_guid(const base::Uuid& guid) const {
  const auto at = guids_.lower_bound({guid, 0, {}});
  if (at == guids_.end() || std::get<0>(*at) != guid) return nullptr;
  return place_of(std::get<2>(*at)).version->schema.get();
}

const Stored* State::with_definition(const Definition& definition) const {
  const std::uint64_t hash = hash_of(definition);
  for (auto at = hashes_.lower_bound({hash, 0, {}});
       at != hashes_.end() && std::get<0>(*at) == hash; ++at) {
    // Not by the place, because readers of the id must get this very schema.
    const Stored* stored = with_id(std::get<1>(*at));
    if (stored->definition == definition) return stored;
  }
  return nullptr;
}

}  // namespace moldau::registry
