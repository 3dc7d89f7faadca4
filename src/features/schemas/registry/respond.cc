#include "registry/respond.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/core.h>

#include "base/json_values.h"
#include "metadata/derived_topic.h"
#include "metadata/schemas_topic.h"
#include "registry/internal/calls.h"

namespace moldau::registry {
namespace {

Body decide(Turn& turn) {
  using enum Route;
  switch (turn.call.route) {
    case kRoot:
      return "{}";
    case kTypes:
      return R"(["JSON","PROTOBUF","AVRO"])";
    case kContexts:
      return R"(["."])";
    case kSchemas:
      return list_schemas(turn);
    case kSchema:
    case kSchemaText:
    case kBundle:
      return read_schema(turn);
    case kSchemaSubjects:
    case kSchemaVersions:
      return list_places(turn);
    case kForeignIds:
      return refuse(Code::kNoRoute, "This call is not for the leader.");
    case kSubjects:
      return list_subjects(turn);
    case kVersions:
      return list_versions(turn);
    case kVersion:
    case kVersionText:
      return read_version(turn);
    case kReferencedBy:
      return list_referrers(turn);
    case kByMetadata:
      return find_by_metadata(turn);
    case kLookUp:
      return look_up(turn);
    case kCheck:
      return check_schema(turn);
    case kConfig:
      return read_config(turn);
    case kMode:
      return read_mode(turn);
    case kRegister:
      return register_schema(turn);
    case kDeleteSubject:
      return delete_subject(turn);
    case kDeleteVersion:
      return delete_version(turn);
    case kSetConfig:
      return set_config(turn);
    case kDeleteConfig:
      return delete_config(turn);
    case kSetMode:
      return set_mode(turn);
    case kDeleteMode:
      return delete_mode(turn);
    case kSkipIds:
      return skip_ids(turn);
  }
  std::unreachable();
}

}  // namespace

Result<json::object> body_of(const Turn& turn) {
  std::string_view text = turn.body;
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) {
    return refuse(Code::kBadRequest, "The body is UTF-16. Send it as UTF-8.");
  }
  if (text.empty())
    return refuse(Code::kMalformedBody, "The call needs a JSON object as its body.");
  if (base::count_json_values(text) > kBodyValuesMax) {
    return refuse(Code::kOverLimit,
                  fmt::format("The body has more than {} values of JSON, which would take too much "
                              "memory. Send less metadata and fewer rules.",
                              kBodyValuesMax));
  }
  auto object = parse_object(text);
  if (object) return std::move(*object);
  return refuse(Code::kBadRequest,
                "The body is not a JSON object in UTF-8: " + object.error() + ".");
}

Result<void> check_room(const Turn& turn, std::size_t bytes) {
  if (turn.call.subject.size() > kSubjectBytesMax &&
      turn.state.versions(turn.call.subject) == nullptr) {
    return refuse(Code::kInvalidSubject,
                  fmt::format("A subject's name has at most {} bytes.", kSubjectBytesMax));
  }
  if (turn.state.bytes() + bytes <= turn.circumstances.bytes_max) return {};
  return refuse(Code::kOverLimit,
                fmt::format("The registry holds {} bytes, and its limit is {}. Delete unused "
                            "subjects permanently, or give the brokers more memory.",
                            turn.state.bytes(), turn.circumstances.bytes_max));
}

Outcome respond(const State& state, const Call& call, std::string_view body,
                const Circumstances& circumstances) {
  // Serializers name a subject after its topic, and the registry of a standby takes no new one.
  if (call.subject.starts_with(metadata::kRehearsalPrefix) &&
      state.versions(call.subject) == nullptr) {
    Call original = call;
    original.subject.erase(0, metadata::kRehearsalPrefix.size());
    Circumstances reading = circumstances;
    reading.read_only = "A rehearsal only reads the subject " + original.subject +
                        ". Make the change under that name, in the cluster that writes _schemas.";
    if (state.versions(original.subject) != nullptr) return respond(state, original, body, reading);
  }
  Outcome outcome;
  Turn turn{.state = state,
            .call = call,
            .body = body,
            .circumstances = circumstances,
            .outcome = outcome};
  Body decided = decide(turn);
  if (decided && !outcome.records.empty() && !circumstances.read_only.empty()) {
    decided = refuse(Code::kNotPermitted, circumstances.read_only);
  }
  // A topic would refuse valid records without its bundle, which the size of the state limits.
  if (decided && call.route != Route::kBundle &&
      decided->size() > metadata::kRegistryResponseBytesMax) {
    decided = refuse(Code::kOverLimit,
                     fmt::format("The response would be over {} bytes. Ask for a list in parts, "
                                 "with offset and limit.",
                                 metadata::kRegistryResponseBytesMax));
  }
  if (decided) {
    outcome.response.body = std::move(*decided);
  } else {
    outcome.response = decided.error().response();
    outcome.records.clear();
  }
  if (outcome.records.empty()) outcome.change.clear();
  return outcome;
}

IdsValue after_skip(IdsValue ids, std::uint64_t chance) {
  const std::int64_t highest = std::int64_t{ids.highest} + kSkippedIdsMin +
                               static_cast<std::int64_t>(chance % kSkippedIdsMin);
  ids.highest = static_cast<std::int32_t>(
      std::min<std::int64_t>(highest, std::numeric_limits<std::int32_t>::max()));
  return ids;
}

}  // namespace moldau::registry
