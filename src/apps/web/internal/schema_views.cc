// The subjects of the cluster's schema registry, and the versions of one.
#include <algorithm>
#include <limits>

#include "schema_client/cluster_registry.h"
#include "schema_client/stored_schema.h"
#include "web/internal/ask.h"
#include "web/internal/views.h"

namespace moldau::web {
namespace {

using schema_client::Registry;
using SchemaErrorKind = schema_client::ErrorKind;

// The page shows more of each subject than its name, which takes a call for each.
constexpr std::size_t kSubjectsInPageMax = 100;

std::unexpected<console::Response> registry_refusal(const schema_client::Error& error) {
  const bool missing =
      error.kind == SchemaErrorKind::kUnknown || error.kind == SchemaErrorKind::kOff;
  return refusal(missing                                   ? 404
                 : error.kind == SchemaErrorKind::kRefused ? 403
                                                           : 503,
                 error.kind == SchemaErrorKind::kOff ? "The cluster has no schema registry."
                                                     : "Cannot read it: " + error.message);
}

rt::Task<schema_client::Result<json::value>> ask_registry(Registry* registry, std::string target) {
  const std::string body = CO_TRY(co_await registry->body_of({.target = std::move(target)}));
  json::error_code error;
  json::value document = json::parse(body, error);
  if (error) co_return schema_client::fail(SchemaErrorKind::kAway, "its response is not JSON");
  co_return document;
}

rt::Task<schema_client::Result<schema_client::StoredSchema>> ask_version(Registry* registry,
                                                                         std::string subject,
                                                                         std::string version) {
  const std::string body = CO_TRY(co_await registry->body_of(
      {.target = schema_client::subject_path(subject) + "/versions/" + version}));
  co_return schema_client::parse_stored_schema(body);
}

rt::Task<Refusable<json::value>> version_document(Registry* registry, std::string subject,
                                                  std::int64_t version) {
  const auto stored = co_await ask_version(registry, std::move(subject), std::to_string(version));
  if (!stored) co_return registry_refusal(stored.error());
  json::array references;
  for (const schema_client::StoredReference& each : stored->references) {
    references.push_back(
        json::object{{"name", each.name}, {"subject", each.subject}, {"version", each.version}});
  }
  co_return json::object{{"version", stored->version},
                         {"id", stored->id},
                         {"format", name_of(stored->format)},
                         {"text", stored->text},
                         {"references", std::move(references)}};
}

}  // namespace

rt::Task<Reply> view_subjects(Call* call) {
  Listing listing = CO_TRY(call->listing({"name"}));
  listing.page.limit = std::min(listing.page.limit, kSubjectsInPageMax);
  schema_client::ClusterRegistry registry(*call->cluster);
  const auto listed = co_await ask_registry(&registry, "/subjects");
  if (!listed && listed.error().kind != SchemaErrorKind::kOff) {
    co_return registry_refusal(listed.error());
  }
  std::vector<std::string_view> names;
  if (listed && listed->is_array()) {
    call->pace_by(listed->get_array().size() + 50 * listing.page.limit);
    for (const json::value& name : listed->get_array()) {
      if (name.is_string() && listing.matches(name.get_string()))
        names.push_back(name.get_string());
    }
  }
  std::ranges::sort(names);
  if (listing.descending) std::ranges::reverse(names);
  json::object document = listing.page.of(names, [](std::string_view name) {
    return json::object{{"name", name}, {"format", nullptr}, {"version", nullptr}, {"id", nullptr}};
  });
  NotSeen not_seen;
  for (json::value& item : document["items"].get_array()) {
    json::object& subject = item.get_object();
    const auto latest =
        co_await ask_version(&registry, std::string(subject["name"].get_string()), "latest");
    // It was deleted since the list was made.
    if (!latest && latest.error().kind == SchemaErrorKind::kUnknown) continue;
    if (!latest) {
      not_seen.push_back("some latest versions: " + latest.error().message);
      break;
    }
    subject["format"] = name_of(latest->format);
    subject["version"] = latest->version;
    subject["id"] = latest->id;
  }
  document["enabled"] = listed.has_value();
  document["not_seen"] = texts_document(not_seen);
  co_return document;
}

rt::Task<Reply> view_subject(Call* call) {
  constexpr std::int64_t kVersionMax = std::numeric_limits<std::int32_t>::max();
  const auto wanted = CO_TRY(call->number("version", 1, kVersionMax));
  auto against = CO_TRY(call->number("against", 1, kVersionMax));
  schema_client::ClusterRegistry registry(*call->cluster);
  const auto listed =
      co_await ask_registry(&registry, schema_client::subject_path(call->name) + "/versions");
  if (!listed) co_return registry_refusal(listed.error());
  std::vector<std::int64_t> versions;
  if (const json::array* all = listed->if_array()) {
    for (const json::value& each : *all) {
      if (each.is_int64()) versions.push_back(each.get_int64());
    }
  }
  if (versions.empty()) co_return refusal(404, "The subject has no version.");
  std::ranges::sort(versions);
  const std::int64_t version = wanted.value_or(versions.back());
  if (const auto at = std::ranges::lower_bound(versions, version);
      !against && at != versions.begin()) {
    against = *std::prev(at);
  }
  json::object document{{"name", call->name},
                        {"versions", json::array(versions.begin(), versions.end())},
                        {"against", nullptr},
                        {"compatibility", nullptr}};
  json::value shown = CO_TRY(co_await version_document(&registry, call->name, version));
  document["schema"] = std::move(shown);
  if (against) {
    json::value other = CO_TRY(co_await version_document(&registry, call->name, *against));
    document["against"] = std::move(other);
  }
  const auto config = co_await ask_registry(
      &registry, "/config/" + schema_client::escaped(call->name) + "?defaultToGlobal=true");
  json::error_code error;
  const json::value* level = config ? config->find_pointer("/compatibilityLevel", error) : nullptr;
  if (level != nullptr && level->is_string()) document["compatibility"] = *level;
  call->pause = 3 * kShortestPause;
  co_return document;
}

}  // namespace moldau::web
