// The calls that bring a schema: to find it in a subject, to check it, and to register it.
#include <algorithm>
#include <limits>

#include <fmt/core.h>

#include "base/hash.h"
#include "base/result.h"
#include "base/text.h"
#include "registry/internal/calls.h"
#include "serde/numbering.h"
#include "serde/resolving.h"

namespace moldau::registry {
namespace {

constexpr std::int32_t kNumberMax = std::numeric_limits<std::int32_t>::max();
// Of all comparisons of one call. Building an old version counts a step for so many of its bytes,
// since a short text can bring in large references.
constexpr serde::Steps kComparedStepsMax = 50'000'000;
constexpr std::size_t kBuiltBytesPerStep = 256;
// What a text of many small values takes, which is known only once it has been parsed.
constexpr std::size_t kBuiltBytesPerTextByte = 64;

struct Candidate {
  Definition given;  // with the text in `form`
  // With the metadata and rules that a new version would inherit, and those of the configuration.
  Definition completed;
  serde::SchemaPtr schema;
  serde::Sent sent;
  std::string old_text;  // as releases before 0.10.0 stored it
  serde::TextForm form = serde::TextForm::kCanonical;
  std::int32_t id = 0;       // that the request asks for, or 0
  std::int32_t version = 0;  // the same
  json::object config;
};

Result<void> resolve_references(Turn& turn, Definition& definition) {
  if (definition.references.size() > serde::kReferencesMax) {
    return refuse(Code::kInvalidSchema,
                  fmt::format("A schema has at most {} references.", serde::kReferencesMax));
  }
  for (Reference& reference : definition.references) {
    // A denial names it to another broker, in one of Kafka's strings.
    if (reference.subject.size() > kTargetBytesMax) {
      return refuse(Code::kInvalidSchema,
                    fmt::format("The subject of a reference has over {} bytes.", kTargetBytesMax));
    }
    reference.subject = std::string(without_default_context(reference.subject));
    turn.outcome.sees_all_of.push_back(reference.subject);
    if (reference.version != kLatest) continue;
    const Place latest = latest_of(turn.state, reference.subject, false);
    if (latest.version != nullptr) reference.version = latest.number;
  }
  return {};
}

Result<void> check_affordable(const Turn& turn, const Definition& definition) {
  const std::size_t most = turn.circumstances.built_bytes_max / kBuiltBytesPerTextByte;
  if (definition.text.size() <= most || most >= serde::kSchemaBytesMax) return {};
  return refuse(Code::kSchemaTooLarge,
                fmt::format("The schema has {} bytes, and the broker's memory limit allows {}. "
                            "Shorten it, or give the brokers more memory.",
                            definition.text.size(), most));
}

// A rule that encrypts the fields with some tag would miss them.
Result<void> check_no_tag_changes(const json::object& body) {
  for (const char* name : {"schemaTagsToAdd", "schemaTagsToRemove"}) {
    const json::value* tags = field(body, name);
    if (tags == nullptr || *tags == json::array()) continue;
    return refuse(Code::kNotPermitted,
                  fmt::format("This registry has no {}. Write the tags into the schema.", name));
  }
  return {};
}

Result<Candidate> candidate_of(Turn& turn) {
  const json::object body = TRY(body_of(turn));
  auto read = read_definition(body);
  if (!read) return refuse(Code::kInvalidSchema, std::move(read).error());
  TRY(check_metadata(field(body, "metadata")));
  TRY(check_rule_set(field(body, "ruleSet")));
  TRY(check_no_tag_changes(body));
  Candidate candidate;
  Definition& given = candidate.given = std::move(*read);
  TRY(check_affordable(turn, given));
  TRY(resolve_references(turn, given));
  const Version* latest = latest_of(turn.state, turn.call.subject, false).version;
  const Definition* before = latest == nullptr ? nullptr : &latest->schema->definition;
  candidate.sent.normalizes = turn.call.flag("normalize") && !given.text.empty();
  candidate.sent.prints_fields_first = turn.call.flag("fieldsFirst") && !given.text.empty();
  if (given.text.empty()) {
    // Such a request changes only the metadata or the rules.
    if (before == nullptr || (given.metadata.empty() && given.rule_set.empty())) {
      return refuse(Code::kInvalidSchema,
                    "The request has no schema: give its text as \"schema\".");
    }
    given = {before->type, before->text, before->references, given.metadata, given.rule_set};
  }
  candidate.config = config_in_force(turn);
  const bool normalize = turn.call.flag("normalize") || flag_at(candidate.config, "normalize");
  if (normalize) {
    candidate.form = serde::TextForm::kNormalized;
    std::ranges::sort(given.references);
    given.references.erase(std::ranges::unique(given.references).begin(), given.references.end());
  }
  auto schema = turn.parsed.of(given);
  if (!schema) {
    if (schema.error().code == Code::kSchemaTooLarge) return std::unexpected(schema.error());
    return refuse(schema.error().code, fmt::format("The {:.40} schema is invalid. {}", given.type,
                                                   schema.error().message));
  }
  candidate.schema = std::move(*schema);
  candidate.sent.schema = candidate.schema.get();
  candidate.id = std::max(number_at(body, "id").value_or(0), 0);
  candidate.old_text = serde::text_of_old_id(*candidate.schema, candidate.form);
  if (candidate.id == 0) {
    given.text = serde::text_for_new_id(candidate.sent, candidate.form);
  } else if (given.text != candidate.old_text) {
    // An imported id has records already, so its numbering and its GUID must stay as they are.
    given.text = candidate.schema->text(candidate.form);
  }
  candidate.version = std::max(number_at(body, "version").value_or(0), 0);
  candidate.completed = given;
  if (mode_in_force(turn) == "IMPORT") return candidate;
  if (before != nullptr) {
    if (field(body, "metadata") == nullptr) candidate.completed.metadata = before->metadata;
    if (field(body, "ruleSet") == nullptr) candidate.completed.rule_set = before->rule_set;
  }
  complete_contract(candidate.config, candidate.completed);
  return candidate;
}

std::uint64_t text_hash(std::string_view text) {
  base::Fnv64 hash;
  hash.add(text);
  return hash.value() | 1;
}

// A candidate in the form in which stored schemas are compared with it.
struct Sought {
  Sought(const Candidate& candidate, serde::TextForm in)
      : Sought(candidate, in,
               in == candidate.form && candidate.id == 0 ? candidate.given.text
                                                         : candidate.schema->text(in)) {}
  Sought(const Candidate& candidate, serde::TextForm in, std::string spelled)
      : given(&candidate.given), form(in), text(std::move(spelled)), hash(text_hash(text)) {}

  const Definition* given;
  serde::TextForm form;
  std::string text;
  std::uint64_t hash;
};

// Another registry, or another client, may have stored the same schema in another spelling.
Result<bool> has_same_schema(Turn& turn, const Stored& stored, const Sought& sought) {
  const Definition& definition = stored.definition;
  const Definition& given = *sought.given;
  if (definition.type != given.type) return false;
  if (std::ranges::is_permutation(definition.references, given.references)) {
    if (definition.text == sought.text) return true;
  } else if (sought.form != serde::TextForm::kIdentity ||
             (turn.call.route != Route::kLookUp && !given.references.empty())) {
    // Who registers other references wants a version that has them.
    return false;
  }
  const std::uint64_t known = stored.text_hashes.at(std::to_underlying(sought.form));
  if (known != 0 && known != sought.hash) return false;
  const auto schema = turn.parsed.of(stored);
  if (!schema && schema.error().code == Code::kOverLimit) {
    // The hashes that are known by now let the next call get further.
    return refuse(Code::kTimedOut, "The subject has many large versions to read. Try again.");
  }
  if (!schema) return false;
  const std::string text = turn.parsed.text_of(**schema, sought.form);
  turn.outcome.learned.push_back({stored.id, stored.guid, sought.form, text_hash(text)});
  return text == sought.text;
}

// Those of the versions that `counts` which have the schema, whatever their metadata and rules. The
// newest is first.
template <class Counts>
Result<std::vector<Place>> versions_like(Turn& turn, const Sought& sought, Counts counts) {
  std::vector<Place> places;
  const Versions* versions = turn.state.versions(turn.call.subject);
  if (versions == nullptr) return places;
  for (auto at = versions->rbegin(); at != versions->rend(); ++at) {
    const Place place{turn.call.subject, at->first, &at->second};
    if (counts(place) && TRY(has_same_schema(turn, *at->second.schema, sought))) {
      places.push_back(place);
    }
  }
  return places;
}

bool is_deleted_place(const Place& place) { return place.version->deleted; }

const Place* with_contract_of(const std::vector<Place>& places, const Definition& wanted) {
  const auto found = std::ranges::find_if(places, [&wanted](const Place& place) {
    const Definition& definition = place.version->schema->definition;
    return definition.metadata == wanted.metadata && definition.rule_set == wanted.rule_set;
  });
  return found == places.end() ? nullptr : &*found;
}

const Place* same_version(const std::vector<Place>& places, const Candidate& candidate) {
  const Place* place = with_contract_of(places, candidate.completed);
  // Else a producer that registers its old schema would make a version with the newest rules.
  const bool bare = candidate.given.metadata.empty() && candidate.given.rule_set.empty();
  const bool inherits = candidate.completed != candidate.given;
  if (place == nullptr) place = with_contract_of(places, candidate.given);
  return place == nullptr && bare && inherits && !places.empty() ? &places.front() : place;
}

// Those of `places`, which have the candidate's identity, whose messages are numbered to fit it.
Result<std::vector<Place>> numbered_for(Turn& turn, const Candidate& candidate,
                                        std::vector<Place> places, serde::NumberingFit least) {
  if (candidate.schema->format() != serde::Format::kProtobuf) return places;
  std::vector<Place> fitting;
  for (const Place& place : places) {
    const Definition& stored = place.version->schema->definition;
    const serde::SchemaPtr schema = TRY(turn.parsed.of(stored));
    serde::Sent sent = candidate.sent;
    // Another registry has declared the entries, and its producers keep their id.
    if (stored.text.contains("map_entry") && !serde::declares_entries(stored.text)) {
      sent.normalizes = false;
    }
    if (serde::numbering_fit(sent, *schema) >= least) fitting.push_back(place);
  }
  return fitting;
}

// Under an unclear id, some reader would take this serializer's nested records for others. Keys
// keep their id all the same, since another would move them to other partitions.
bool needs_clear_id(const Turn& turn, const Candidate& candidate) {
  return candidate.id == 0 && candidate.version == 0 && turn.call.subject.ends_with("-value") &&
         serde::has_shifted_record_type(*candidate.schema) &&
         !serde::unclear_numbering(*candidate.schema);
}

// Whether it gets a new version, though `found` has its schema. An older schema must not become
// the latest.
bool outgrows(Turn& turn, const Candidate& candidate, const Stored& found) {
  if (!needs_clear_id(turn, candidate) || found.definition.text == candidate.given.text)
    return false;
  const auto schema = turn.parsed.of(found);
  if (!schema || !serde::unclear_numbering(**schema)) return false;
  const Stored& latest = *latest_of(turn.state, turn.call.subject, false).version->schema;
  return has_same_schema(turn, latest, Sought(candidate, serde::TextForm::kIdentity))
      .value_or(false);
}

std::string old_text_respelled(const Candidate& candidate) {
  const bool is_protobuf = candidate.schema->format() == serde::Format::kProtobuf;
  return is_protobuf ? serde::respelled(candidate.old_text) : candidate.old_text;
}

// A version with the candidate's text wins over one that only means the same.
template <class Counts>
Result<std::optional<Place>> find_same(Turn& turn, const Candidate& candidate, Counts counts) {
  std::vector<std::string> texts{old_text_respelled(candidate)};
  if (texts.front() != candidate.given.text) texts.push_back(candidate.given.text);
  if (needs_clear_id(turn, candidate)) std::ranges::reverse(texts);
  for (std::string& text : texts) {
    const Sought sought(candidate, candidate.form, std::move(text));
    const std::vector<Place> places = TRY(versions_like(turn, sought, counts));
    if (const Place* place = same_version(places, candidate)) return *place;
  }
  const std::vector<Place> alike =
      TRY(versions_like(turn, Sought(candidate, serde::TextForm::kIdentity), counts));
  using enum serde::NumberingFit;
  for (const auto fit : {kWriter, kMapsBetween, kMapsLast, kReader}) {
    if (fit == kReader && turn.call.route != Route::kLookUp) break;
    const std::vector<Place> places = TRY(numbered_for(turn, candidate, alike, fit));
    if (const Place* place = same_version(places, candidate)) return *place;
  }
  return std::nullopt;
}

std::string level_of(const Candidate& candidate) {
  return std::string(text_at(candidate.config, "compatibilityLevel").value_or(""));
}

struct Incompatibilities {
  std::vector<std::string> reasons;
  // Confluent's registry lets these pass, so programs such as Connect rely on that.
  std::vector<std::string> tolerated;
};

Result<void> compare_with(Turn& turn, const Candidate& candidate, const Place& place,
                          serde::Steps& left, Incompatibilities& found) {
  std::vector<std::string>& reasons = found.reasons;
  const Stored& stored = *place.version->schema;
  if (stored.definition.type != candidate.given.type) {
    reasons.push_back(fmt::format("Version {} is of type {:.40}, and the new schema of type {}.",
                                  place.number, stored.definition.type, candidate.given.type));
    return {};
  }
  const auto old = turn.parsed.of(stored);
  if (!old) {
    if (old.error().code == Code::kOverLimit) return std::unexpected(old.error());
    reasons.push_back(
        fmt::format("Version {} cannot be parsed. {}", place.number, old.error().message));
    return {};
  }
  left -= static_cast<serde::Steps>((*old)->heap_bytes() / kBuiltBytesPerStep);
  const std::string level = level_of(candidate);
  const auto compare = [&](const serde::Schema& reader, const serde::Schema& writer,
                           const std::string& head) {
    const std::vector<serde::Error> errors = reader.cannot_read(writer, left);
    const bool passes = !errors.empty() && !turn.call.flag("strict") &&
                        serde::resolves_in_java(reader, writer, left);
    std::vector<std::string>& list = passes ? found.tolerated : reasons;
    for (const serde::Error& error : errors) {
      if (list.size() < kReasonsMax) list.push_back(head + error.text());
    }
  };
  if (!level.starts_with("FORWARD")) {
    compare(*candidate.schema, **old,
            fmt::format("The new schema cannot read version {}: ", place.number));
  }
  if (!level.starts_with("BACKWARD")) {
    compare(**old, *candidate.schema,
            fmt::format("Version {} cannot read the new schema: ", place.number));
  }
  if (left >= 0) return {};
  return refuse(Code::kOverLimit,
                fmt::format("Comparing the schema with the subject's versions takes more than {} "
                            "steps. Delete old versions, or choose a level that is not transitive.",
                            kComparedStepsMax));
}

// Null if there is none, or if it cannot be parsed.
serde::SchemaPtr latest_schema(Turn& turn) {
  const Version* latest = latest_of(turn.state, turn.call.subject, false).version;
  return latest == nullptr ? nullptr : turn.parsed.of(*latest->schema).value_or(nullptr);
}

// Empty if the whole schema is understood.
std::string warning_about(const serde::Schema& schema) {
  std::vector<serde::Error> flaws = schema.unchecked();
  flaws.resize(std::min(flaws.size(), kReasonsMax));
  const std::string text = base::join(flaws, " ", &serde::Error::text);
  if (text.empty() || schema.format() != serde::Format::kJson) return text;
  return text + " A topic with the schema rule full refuses the records that depend on that.";
}

void add_tolerated(std::string& warning, const std::vector<std::string>& tolerated) {
  if (tolerated.empty()) return;
  base::append_listed(warning, "This change passes only because the option strict=true is not set.",
                      " ");
  for (const std::string& one : tolerated) warning += " " + one;
}

// A new version may lack only the documents that the latest lacks, as another registry stored it.
Result<void> check_complete(Turn& turn, const Candidate& candidate) {
  if (candidate.schema->missing().empty()) return {};
  const serde::SchemaPtr old = latest_schema(turn);
  for (const std::string& uri : candidate.schema->missing()) {
    if (old != nullptr && std::ranges::count(old->missing(), uri) > 0) continue;
    return refuse(Code::kInvalidSchema,
                  fmt::format("The JSON schema is invalid. The $ref {} is never fetched. Register "
                              "that schema, and name it as a reference.",
                              json::serialize(json::string(uri))));
  }
  return {};
}

// Against the versions that the level names, or only against `only`.
Result<Incompatibilities> incompatibilities(Turn& turn, const Candidate& candidate,
                                            const Version* only) {
  TRY(check_complete(turn, candidate));
  Incompatibilities found;
  const std::vector<std::string>& reasons = found.reasons;
  serde::Steps left = kComparedStepsMax;
  const std::string level = level_of(candidate);
  const Versions* versions = turn.state.versions(turn.call.subject);
  if (level == "NONE" || versions == nullptr) return found;
  const std::string_view group = text_at(candidate.config, "compatibilityGroup").value_or("");
  const auto own_group = group.empty() ? std::nullopt : property_of(candidate.completed, group);
  for (auto at = versions->rbegin(); at != versions->rend() && reasons.size() < kReasonsMax; ++at) {
    const Version& version = at->second;
    if (version.deleted || (only != nullptr && only != &version)) continue;
    if (!group.empty() && property_of(version.schema->definition, group) != own_group) continue;
    TRY(compare_with(turn, candidate, {turn.call.subject, at->first, &version}, left, found));
    if (!level.ends_with("_TRANSITIVE")) break;
  }
  return found;
}

Result<void> check_compatible(Turn& turn, const Candidate& candidate, std::string& warning) {
  const auto [reasons, tolerated] = TRY(incompatibilities(turn, candidate, nullptr));
  add_tolerated(warning, tolerated);
  if (reasons.empty()) return {};
  std::string message =
      fmt::format("The schema is incompatible with subject '{}', whose level is {}.",
                  turn.call.subject, level_of(candidate));
  for (const std::string& reason : reasons) message += " " + reason;
  // It would let whoever may write do what needs the right to alter the configuration.
  if (turn.call.flag("force")) {
    message += " The option force is not served: set the level to NONE for this one version.";
  }
  return refuse(Code::kIncompatible, std::move(message));
}

Result<void> check_new_definition(const Turn& turn, const Definition& definition, bool imports) {
  for (const Reference& reference : definition.references) {
    if (imports || !turn.state.version(reference.subject, reference.version)->deleted) continue;
    return refuse(
        Code::kInvalidSchema,
        fmt::format("The reference {} names version {} of subject '{}', which is deleted.",
                    reference.name, reference.version, reference.subject));
  }
  std::size_t bytes = definition.bytes();
  for (const Stored* stored : TRY(closure_of(turn.state, definition))) {
    bytes += stored->definition.text.size();
  }
  // The canonical text can be longer than the one that was parsed.
  if (definition.text.size() > serde::kSchemaBytesMax || bytes > kBundleBytesMax ||
      std::max(definition.metadata.size(), definition.rule_set.size()) > kContractBytesMax) {
    return refuse(Code::kSchemaTooLarge,
                  fmt::format("The schema is too large. The limits are {} bytes for its canonical "
                              "text, {} with all that it refers to, and {} each for its metadata "
                              "and its rules.",
                              serde::kSchemaBytesMax, kBundleBytesMax, kContractBytesMax));
  }
  return check_room(turn, definition.bytes());
}

Result<std::int32_t> number_for(const Turn& turn, const Candidate& candidate, bool imports) {
  const std::string& subject = turn.call.subject;
  const std::int32_t last = latest_of(turn.state, subject, true).number;
  if (imports && candidate.version > 0) {
    const Version* taken = turn.state.version(subject, candidate.version);
    if (taken == nullptr || (taken->deleted && taken->schema->id == candidate.id)) {
      return candidate.version;
    }
    return refuse(Code::kNotPermitted,
                  fmt::format("Version {} of subject '{}' has the id {} already. Delete it "
                              "permanently first.",
                              candidate.version, subject, taken->schema->id));
  }
  if (last == kNumberMax) return refuse(Code::kOverLimit, "The subject has used its last version.");
  if (candidate.version > 0 && candidate.version != last + 1) {
    return refuse(Code::kInvalidSchema,
                  fmt::format("The request asks for version {}, and the next one is {}.",
                              candidate.version, last + 1));
  }
  return last + 1;
}

// The keys of two topics are equal only if they have one id, also when a topic is made again.
const Stored* old_id_for(const Turn& turn, const Candidate& candidate) {
  if (candidate.old_text == candidate.given.text) return nullptr;
  const bool is_plain_key =
      turn.call.subject.ends_with("-key") && !serde::has_shifted_record_type(*candidate.schema);
  if (!is_plain_key && old_text_respelled(candidate) != candidate.given.text) return nullptr;
  Definition old = candidate.completed;
  old.text = candidate.old_text;
  return turn.state.with_definition(old);
}

// `again` is a deleted version of the subject with the same schema, or null.
Result<SchemaValue> value_for(Turn& turn, const Candidate& candidate, const Place* again) {
  const State& state = turn.state;
  const Stored* same = state.with_definition(candidate.completed);
  if (candidate.id > 0) {
    const Stored* holder = state.with_id(candidate.id);
    if (holder != nullptr &&
        (holder->definition.metadata != candidate.completed.metadata ||
         holder->definition.rule_set != candidate.completed.rule_set ||
         !TRY(has_same_schema(turn, *holder, Sought(candidate, candidate.form))))) {
      return refuse(Code::kNotPermitted,
                    fmt::format("The id {} belongs to another schema.", candidate.id));
    }
    same = holder;
  } else if (const Stored* old = old_id_for(turn, candidate)) {
    same = old;
  } else if (same == nullptr && again != nullptr) {
    same = again->version->schema.get();
  }
  SchemaValue value;
  if (same != nullptr) {
    value.id = same->id;
    value.guid = same->guid;
    value.definition = same->definition;
    return value;
  }
  if (candidate.id == 0 && state.ids().highest == kNumberMax) {
    return refuse(Code::kOverLimit, "The registry has given out its highest id, 2147483647.");
  }
  value.id = candidate.id > 0 ? candidate.id : state.next_id();
  value.definition = candidate.completed;
  value.guid = guid_of(value.definition);
  // The digest leaves the type out, so an Avro schema and a JSON Schema can have the same.
  for (const Stored* other = state.with_guid(value.guid);
       other != nullptr && other->definition != value.definition;
       other = state.with_guid(value.guid)) {
    ++value.guid.lsb;
  }
  return value;
}

// Clients keep their own text unless they get one, which rules and places make necessary.
std::string registered(const Candidate& candidate, std::int32_t id, const base::Uuid& guid,
                       std::int32_t version, const Definition& definition,
                       const std::string& warning) {
  json::object out{{"id", id}, {"version", version}, {"guid", serde::guid_text(guid)}};
  if (!warning.empty()) out["warning"] = warning;
  const bool renumbers =
      serde::may_count_by_text(*candidate.schema) && serde::declares_entries(definition.text);
  if (renumbers || !definition.metadata.empty() || !definition.rule_set.empty()) {
    write_definition(definition, out);
    out["schema"] = served_text(definition);
  }
  return json::serialize(out);
}

// Of a new version whose text came with a map before a nested message. It may be empty.
std::string numbering_warning(const Candidate& candidate) {
  const std::string manual = " See `moldau help docs/using/schemas.md#message-indexes`.";
  if (candidate.given.text == old_text_respelled(candidate)) {
    return "The request does not tell how its writers number the nested messages beside a map. If "
           "records have such a type, delete this version and add the .proto file with `moldau "
           "schema add`." +
           manual;
  }
  if (!candidate.sent.normalizes) return {};
  return "Java with normalize.schemas=true numbers the nested messages otherwise, and does not "
         "find this version. For it, also register the file with its maps behind them." +
         manual;
}

Body add_version(Turn& turn, const Candidate& candidate, std::string warning) {
  TRY(check_writable(turn));
  const bool imports = mode_in_force(turn) == "IMPORT";
  if (imports != (candidate.id > 0)) {
    return refuse(Code::kNotPermitted,
                  fmt::format(fmt::runtime(imports ? "Subject '{}' is in the mode IMPORT, where a "
                                                     "request gives the schema's id."
                                                   : "Subject '{}' is not in the mode IMPORT, so "
                                                     "the registry chooses the id."),
                              turn.call.subject));
  }
  TRY(check_new_definition(turn, candidate.completed, imports));
  const std::int32_t number = TRY(number_for(turn, candidate, imports));
  if (!imports) TRY(check_compatible(turn, candidate, warning));
  const std::vector<Place> deleted =
      TRY(versions_like(turn, Sought(candidate, candidate.form), is_deleted_place));
  const SchemaValue value =
      TRY(value_for(turn, candidate, with_contract_of(deleted, candidate.completed)));
  const Key key{.kind = KeyKind::kSchema, .subject = turn.call.subject, .version = number};
  turn.outcome.records.push_back({.key = key.text(), .value = value.text(key)});
  turn.outcome.change =
      fmt::format("{} version {} of subject {} with id {}", imports ? "imported" : "registered",
                  number, key.subject, value.id);
  if (!imports && serde::unclear_numbering(*candidate.schema)) {
    warning = numbering_warning(candidate);
  }
  turn.outcome.warning = warning;
  return registered(candidate, value.id, value.guid, number, value.definition, warning);
}

}  // namespace

Body look_up(Turn& turn) {
  const bool with_deleted = turn.call.flag("deleted");
  TRY(find_subject(turn, with_deleted));
  const Candidate candidate = TRY(candidate_of(turn));
  const auto counts = [=](const Place& place) { return with_deleted || !place.version->deleted; };
  const std::optional<Place> place = TRY(find_same(turn, candidate, counts));
  if (place) return describe_version(turn, *place);
  const std::vector<Place> alike =
      TRY(versions_like(turn, Sought(candidate, serde::TextForm::kIdentity), counts));
  if (const Place* other = same_version(alike, candidate)) {
    return refuse(Code::kNoSchema,
                  fmt::format("Schema not found: version {} of subject '{}' has these messages, "
                              "but numbers the nested ones otherwise than this client does. Let "
                              "the client register its schema, or register its file {}.",
                              other->number, turn.call.subject,
                              serde::moves_maps_last(candidate.sent)
                                  ? "with the maps moved behind the nested messages"
                                  : "as it is"));
  }
  return refuse(Code::kNoSchema, fmt::format("Schema not found: it is no version of subject '{}'.",
                                             turn.call.subject));
}

Body check_schema(Turn& turn) {
  const Call& call = turn.call;
  const Version* only = latest_of(turn.state, call.subject, false).version;
  if (call.version != kLatest) {
    only = call.version == 0 ? nullptr : TRY(find_version(turn, false)).version;
  }
  const Candidate candidate = TRY(candidate_of(turn));
  const auto [reasons, tolerated] = TRY(incompatibilities(turn, candidate, only));
  json::object out{{"is_compatible", reasons.empty()}};
  if (call.flag("verbose")) out["messages"] = json::array(reasons.begin(), reasons.end());
  std::string warning = warning_about(*candidate.schema);
  if (reasons.empty()) add_tolerated(warning, tolerated);
  if (call.flag("verbose") && !warning.empty()) out["warning"] = warning;
  return json::serialize(out);
}

Body register_schema(Turn& turn) {
  const Candidate candidate = TRY(candidate_of(turn));
  const std::string warning = warning_about(*candidate.schema);
  const auto counts = [&candidate](const Place& place) {
    return !place.version->deleted &&
           (candidate.version == 0 || candidate.version == place.number) &&
           (candidate.id == 0 || candidate.id == place.version->schema->id);
  };
  // Also when nothing may be written, so that producers go on.
  const std::optional<Place> place = TRY(find_same(turn, candidate, counts));
  if (!place) return add_version(turn, candidate, warning);
  const Stored& stored = *place->version->schema;
  if (outgrows(turn, candidate, stored)) {
    if (Body added = add_version(turn, candidate, warning)) return added;
  }
  return registered(candidate, stored.id, stored.guid, place->number, stored.definition, warning);
}

}  // namespace moldau::registry
