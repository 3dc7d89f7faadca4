// Soft and permanent deletion of versions and subjects.
#include <algorithm>

#include <fmt/core.h>

#include "base/result.h"
#include "registry/internal/calls.h"

namespace moldau::registry {
namespace {

// A deleted version is still read by its id, so it needs its references until it is gone too.
Result<void> check_unreferenced(const Turn& turn, std::int32_t number, bool permanent) {
  const bool whole_subject = turn.call.route == Route::kDeleteSubject;
  for (const Place& referrer : turn.state.referrers_of(turn.call.subject, number)) {
    if (referrer.version->deleted && !permanent) continue;
    if (whole_subject && referrer.subject == turn.call.subject) continue;
    // The caller may have no right to see that schema.
    return refuse(Code::kReferenced,
                  fmt::format("Another schema refers to version {} of subject '{}'. Delete that "
                              "schema {}first: the version's /referencedby{} lists it.",
                              number, turn.call.subject, permanent ? "permanently " : "",
                              permanent ? "?deleted=true" : ""));
  }
  return {};
}

void drop_settings(Turn& turn) {
  for (const KeyKind kind : {KeyKind::kConfig, KeyKind::kMode}) {
    if (turn.state.setting(kind, turn.call.subject).empty()) continue;
    turn.state.add_tombstones({.kind = kind, .subject = turn.call.subject}, turn.outcome.records);
  }
}

void drop_versions(Turn& turn, const std::vector<std::int32_t>& numbers) {
  const std::string& subject = turn.call.subject;
  std::vector<Record>& records = turn.outcome.records;
  records.push_back(turn.state.ids().record());
  for (const std::int32_t number : numbers) {
    turn.state.add_tombstones({.kind = KeyKind::kSchema, .subject = subject, .version = number},
                              records);
  }
  if (numbers.size() < turn.state.versions(subject)->size()) return;
  turn.state.add_tombstones({.kind = KeyKind::kDeleteSubject, .subject = subject}, records);
  drop_settings(turn);
}

}  // namespace

Body delete_subject(Turn& turn) {
  const std::string& subject = turn.call.subject;
  const bool permanent = turn.call.flag("permanent");
  const Versions* versions = TRY(find_subject(turn, true));
  const bool has_live = latest_of(turn.state, subject, false).version != nullptr;
  if (permanent && has_live) {
    return refuse(
        Code::kSubjectNotSoftDeleted,
        fmt::format("Subject '{}' is in use. Delete it without permanent=true first.", subject));
  }
  if (!permanent && !has_live) {
    return refuse(
        Code::kSubjectSoftDeleted,
        fmt::format("Subject '{}' is deleted already. Add permanent=true to remove it.", subject));
  }
  TRY(check_writable(turn));
  std::vector<std::int32_t> numbers;
  for (const auto& [number, version] : *versions) {
    if (version.deleted && !permanent) continue;
    TRY(check_unreferenced(turn, number, permanent));
    numbers.push_back(number);
  }
  if (permanent) {
    drop_versions(turn, numbers);
  } else {
    // The highest of all, because compaction leaves only the last of these records.
    const json::object value{{"subject", subject}, {"version", versions->rbegin()->first}};
    turn.outcome.records.push_back(
        {.key = Key{.kind = KeyKind::kDeleteSubject, .subject = subject}.text(),
         .value = json::serialize(value)});
  }
  turn.outcome.change =
      fmt::format("deleted subject {}{}", subject, permanent ? " permanently" : "");
  return json::serialize(json::array(numbers.begin(), numbers.end()));
}

Body delete_version(Turn& turn) {
  const std::string& subject = turn.call.subject;
  const bool permanent = turn.call.flag("permanent");
  const Place place = TRY(find_version(turn, permanent || turn.call.version != kLatest));
  const Version& version = *place.version;
  if (permanent && !version.deleted) {
    return refuse(Code::kVersionNotSoftDeleted,
                  fmt::format("Version {} of subject '{}' is in use. Delete it without "
                              "permanent=true first.",
                              place.number, subject));
  }
  if (!permanent && version.deleted) {
    return refuse(
        Code::kVersionSoftDeleted,
        fmt::format("Version {} of subject '{}' is deleted already. Add permanent=true to "
                    "remove it.",
                    place.number, subject));
  }
  TRY(check_writable(turn));
  TRY(check_unreferenced(turn, place.number, permanent));
  if (permanent) {
    drop_versions(turn, {place.number});
  } else {
    const Key key{.kind = KeyKind::kSchema, .subject = subject, .version = place.number};
    const SchemaValue value{.id = version.schema->id,
                            .guid = version.schema->guid,
                            .definition = version.schema->definition,
                            .deleted = true,
                            .unknown = version.unknown};
    turn.outcome.records.push_back({.key = key.text(), .value = value.text(key)});
  }
  turn.outcome.change = fmt::format("deleted version {} of subject {}{}", place.number, subject,
                                    permanent ? " permanently" : "");
  return std::to_string(place.number);
}

}  // namespace moldau::registry
