// The calls of GET for schemas, subjects and versions.
#include <algorithm>
#include <ranges>
#include <set>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"
#include "metadata/schemas_topic.h"
#include "registry/bundle.h"
#include "registry/internal/calls.h"
#include "serde/numbering.h"

namespace moldau::registry {
namespace {

// A list with offset and limit. It stops growing once it is too large to be sent.
class Page {
 public:
  static Result<Page> of(const Call& call) {
    const auto number = [&call](std::string_view name, std::string_view unset) {
      return base::parse_integer<std::int32_t>(call.option(name).empty() ? unset
                                                                         : call.option(name));
    };
    const auto offset = number("offset", "0");
    const auto limit = number("limit", "-1");
    if (!offset || !limit) return refuse(Code::kBadRequest, "Offset and limit are whole numbers.");
    Page page;
    page.skip_ = *offset;
    page.left_ = *limit > 0 ? *limit : -1;
    return page;
  }

  [[nodiscard]] bool full() const {
    return left_ == 0 || text_.size() > metadata::kRegistryResponseBytesMax;
  }
  template <class Make>
  void add(Make make) {
    if (skip_-- > 0 || full()) return;
    --left_;
    if (text_.size() > 1) text_ += ',';
    text_ += json::serialize(json::value(make()));
  }
  [[nodiscard]] std::string text() const { return text_ + "]"; }

 private:
  std::int64_t skip_ = 0;
  std::int64_t left_ = -1;
  std::string text_ = "[";
};

bool is_visible(const Turn& turn, std::string_view subject) {
  return !turn.circumstances.may_see || turn.circumstances.may_see(subject);
}

// Python's client writes deleted_only.
bool wants_only_deleted(const Call& call) {
  return call.flag("deletedOnly") || call.flag("deleted_only");
}

bool is_listed(const Call& call, bool deleted) {
  return wants_only_deleted(call) ? deleted : !deleted || call.flag("deleted");
}

auto subjects_with_prefix(const Turn& turn) {
  std::string_view prefix = without_default_context(turn.call.option("subjectPrefix"));
  if (prefix.starts_with(":*:")) prefix.remove_prefix(3);
  const Subjects& subjects = turn.state.subjects();
  const auto first = subjects.lower_bound(prefix);
  const auto last = prefix.empty() ? subjects.end()
                                   : std::find_if(first, subjects.end(), [prefix](const auto& one) {
                                       return !one.first.starts_with(prefix);
                                     });
  return std::pair(first, last);
}

json::object object_of_version(const Place& place, std::string_view text) {
  const Stored& stored = *place.version->schema;
  json::object out{{"subject", place.subject},
                   {"version", place.number},
                   {"id", stored.id},
                   {"guid", serde::guid_text(stored.guid)}};
  write_definition(stored.definition, out);
  out["schema"] = text;
  if (place.version->deleted) out["deleted"] = true;
  return out;
}

Body text_in_format(Turn& turn, const Stored& stored) {
  const Definition& definition = stored.definition;
  const std::string_view format = turn.call.option("format");
  if (format == "resolved" && definition.type == "AVRO" && !definition.references.empty()) {
    return refuse(Code::kNotPermitted,
                  "This registry has no format=resolved. Leave it out, and read the references.");
  }
  if (format != "serialized" || definition.type != "PROTOBUF") return served_text(definition);
  return TRY(turn.parsed.of(stored))->text(serde::TextForm::kSerialized);
}

bool has_rule_of_type(const Definition& definition, std::string_view type) {
  if (!definition.rule_set.contains(type)) return false;
  const json::object rule_set = object_of(definition.rule_set);
  return std::ranges::any_of(kRuleLists, [&](const char* name) {
    const json::value* rules = field(rule_set, name);
    return rules != nullptr && rules->is_array() &&
           std::ranges::any_of(rules->get_array(), [type](const json::value& rule) {
             return rule.is_object() && text_at(rule.get_object(), "type") == type;
           });
  });
}

struct Found {
  const Stored* stored = nullptr;
  std::vector<Place> places;
};

Result<Found> find_schema(Turn& turn) {
  const auto* guid = std::get_if<base::Uuid>(&turn.call.schema);
  const Stored* stored = guid != nullptr
                             ? turn.state.with_guid(*guid)
                             : turn.state.with_id(std::get<std::int32_t>(turn.call.schema));
  if (stored == nullptr) {
    return refuse(Code::kNoSchema, fmt::format("Schema not found: none has the {}.",
                                               serde::describe(turn.call.schema)));
  }
  Found found{.stored = stored, .places = turn.state.places_of(stored->id)};
  std::vector<std::string>& subjects = turn.outcome.sees_one_of;
  for (const Place& place : found.places) {
    if (subjects.empty() || subjects.back() != place.subject) subjects.emplace_back(place.subject);
  }
  return found;
}

}  // namespace

Place latest_of(const State& state, std::string_view subject, bool with_deleted) {
  const Versions* versions = state.versions(subject);
  if (versions == nullptr) return {};
  for (auto at = versions->rbegin(); at != versions->rend(); ++at) {
    if (with_deleted || !at->second.deleted) return {subject, at->first, &at->second};
  }
  return {};
}

Result<const Versions*> find_subject(const Turn& turn, bool with_deleted) {
  if (latest_of(turn.state, turn.call.subject, with_deleted).version == nullptr) {
    return refuse(Code::kNoSubject, fmt::format("Subject '{}' not found.", turn.call.subject));
  }
  return turn.state.versions(turn.call.subject);
}

Result<Place> find_version(const Turn& turn, bool with_deleted) {
  const Call& call = turn.call;
  TRY(find_subject(turn, with_deleted));
  if (call.version == kLatest) return latest_of(turn.state, call.subject, with_deleted);
  const Version* version = turn.state.version(call.subject, call.version);
  if (version == nullptr || (version->deleted && !with_deleted)) {
    return refuse(Code::kNoVersion, fmt::format("Version {} not found.", call.version));
  }
  return Place{call.subject, call.version, version};
}

std::string served_text(const Definition& definition) {
  if (definition.type != "PROTOBUF") return definition.text;
  if (!serde::declares_entries(definition.text)) return serde::respelled(definition.text);
  return serde::text_with_places(definition.text);
}

Body describe_version(Turn& turn, const Place& place) {
  const std::string text = TRY(text_in_format(turn, *place.version->schema));
  return json::serialize(object_of_version(place, text));
}

Body list_schemas(Turn& turn) {
  Page page = TRY(Page::of(turn.call));
  const bool with_deleted = turn.call.flag("deleted");
  const bool latest_only = turn.call.flag("latestOnly");
  const std::string_view rule_type = turn.call.option("ruleType");
  for (auto [at, end] = subjects_with_prefix(turn); at != end && !page.full(); ++at) {
    const std::string& subject = at->first;
    if (!is_visible(turn, subject)) continue;
    const Version* only =
        latest_only ? latest_of(turn.state, subject, with_deleted).version : nullptr;
    for (const auto& [number, version] : at->second) {
      if ((version.deleted && !with_deleted) || (latest_only && &version != only)) continue;
      if (!rule_type.empty() && !has_rule_of_type(version.schema->definition, rule_type)) continue;
      const Place place{subject, number, &version};
      page.add(
          [&] { return object_of_version(place, served_text(place.version->schema->definition)); });
    }
  }
  return page.text();
}

Body read_schema(Turn& turn) {
  const Found found = TRY(find_schema(turn));
  const Stored& stored = *found.stored;
  if (turn.call.route == Route::kBundle) return bundle_of(turn.state, stored, found.places);
  std::string text = TRY(text_in_format(turn, stored));
  if (turn.call.route == Route::kSchemaText) return text;
  json::object out{{"id", stored.id}, {"guid", serde::guid_text(stored.guid)}};
  write_definition(stored.definition, out);
  out["schema"] = text;
  if (turn.call.flag("fetchMaxId")) out["maxId"] = turn.state.ids().highest;
  return json::serialize(out);
}

Body list_places(Turn& turn) {
  Page page = TRY(Page::of(turn.call));
  const Found found = TRY(find_schema(turn));
  std::string_view last;
  for (const Place& place : found.places) {
    if (!is_listed(turn.call, place.version->deleted) || !is_visible(turn, place.subject)) continue;
    if (turn.call.route == Route::kSchemaVersions) {
      page.add([&] { return json::object{{"subject", place.subject}, {"version", place.number}}; });
    } else if (std::exchange(last, place.subject) != place.subject) {
      page.add([&] { return json::string(place.subject); });
    }
  }
  return page.text();
}

Body list_subjects(Turn& turn) {
  Page page = TRY(Page::of(turn.call));
  const std::array<bool, 2> listed{is_listed(turn.call, false), is_listed(turn.call, true)};
  for (auto [at, end] = subjects_with_prefix(turn); at != end && !page.full(); ++at) {
    const std::string& subject = at->first;
    const bool deleted =
        std::ranges::all_of(at->second, [](const auto& one) { return one.second.deleted; });
    if (!listed.at(deleted ? 1 : 0) || !is_visible(turn, subject)) continue;
    page.add([&subject] { return json::string(subject); });
  }
  return page.text();
}

Body list_versions(Turn& turn) {
  Page page = TRY(Page::of(turn.call));
  const bool with_sign = turn.call.flag("deletedAsNegative");
  const Versions* versions = TRY(find_subject(turn, with_sign || is_listed(turn.call, true)));
  for (const auto& one : *versions) {
    if (!with_sign && !is_listed(turn.call, one.second.deleted)) continue;
    page.add([&] { return with_sign && one.second.deleted ? -one.first : one.first; });
  }
  return page.text();
}

Body read_version(Turn& turn) {
  const Place place = TRY(find_version(turn, turn.call.flag("deleted")));
  if (turn.call.route == Route::kVersionText) return text_in_format(turn, *place.version->schema);
  return describe_version(turn, place);
}

Body list_referrers(Turn& turn) {
  Page page = TRY(Page::of(turn.call));
  const Place place = TRY(find_version(turn, turn.call.version != kLatest));
  std::set<std::int32_t> ids;
  for (const Place& referrer : turn.state.referrers_of(place.subject, place.number)) {
    if (is_listed(turn.call, referrer.version->deleted) && is_visible(turn, referrer.subject)) {
      ids.insert(referrer.version->schema->id);
    }
  }
  for (const std::int32_t id : ids) page.add([id] { return id; });
  return page.text();
}

Body find_by_metadata(Turn& turn) {
  std::vector<std::string_view> keys;
  std::vector<std::string_view> values;
  for (const auto& [name, text] : turn.call.query) {
    if (name == "key") keys.push_back(text);
    if (name == "value") values.push_back(text);
  }
  if (keys.size() != values.size()) return refuse(Code::kBadRequest, "Each key needs a value.");
  const bool with_deleted = turn.call.flag("deleted");
  const Versions* versions = TRY(find_subject(turn, with_deleted));
  for (auto at = versions->rbegin(); at != versions->rend(); ++at) {
    if (at->second.deleted && !with_deleted) continue;
    const json::object metadata = object_of(at->second.schema->definition.metadata);
    const json::value* properties = field(metadata, "properties");
    if (properties == nullptr || !properties->is_object()) continue;
    const auto has = [properties](std::string_view key, std::string_view value) {
      return text_at(properties->get_object(), key) == value;
    };
    if (!std::ranges::equal(keys, values, has)) continue;
    return describe_version(turn, {turn.call.subject, at->first, &at->second});
  }
  return refuse(Code::kNoSchema, "Schema not found: no version of the subject has that metadata.");
}

}  // namespace moldau::registry
