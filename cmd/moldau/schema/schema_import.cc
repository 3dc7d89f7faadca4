// moldau schema import: brings back the schemas of a part of _schemas that was set aside.
#include <chrono>
#include <iostream>
#include <map>
#include <utility>

#include "base/result.h"
#include "client/consumer.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/schema/schema_calls.h"

namespace moldau::cmd {
namespace {

struct SchemaImportOptions {
  ClientOptions client;
  RegistryOptions registry;
  std::string topic;
};

using SubjectVersion = std::pair<std::string, std::int64_t>;
using LostSchemas = std::map<SubjectVersion, boost::json::object>;

// Of a record's key, or of a reference. The version is 0 if it names none.
SubjectVersion subject_version_of(const boost::json::value& document) {
  const boost::json::value subject = member_of(document, "subject");
  const boost::json::value version = member_of(document, "version");
  if (!subject.is_string() || !version.is_int64()) return {};
  return {std::string(subject.get_string()), version.get_int64()};
}

void replay_lost_schema(const record::RecordView& record, LostSchemas& schemas) {
  const auto parse = [](const std::optional<base::Bytes>& bytes) {
    boost::json::error_code malformed;
    return boost::json::parse(bytes ? base::as_text(*bytes) : "null", malformed);
  };
  const boost::json::value key = parse(record.key);
  const boost::json::value value = parse(record.value);
  if (member_of(key, "keytype") == "DELETE_SUBJECT") {
    const SubjectVersion last = subject_version_of(value);
    for (auto at = schemas.lower_bound({last.first, 0}); at != schemas.end() && at->first <= last;
         ++at) {
      at->second["deleted"] = true;
    }
  }
  if (member_of(key, "keytype") != "SCHEMA") return;
  const SubjectVersion name = subject_version_of(key);
  schemas.erase(name);
  // The mode of an empty subject would be that of all.
  if (value.is_object() && !name.first.empty()) schemas[name] = value.get_object();
}

rt::Task<client::ClientResult<LostSchemas>> read_lost_schemas(rt::Loop* loop,
                                                              client::Consumer* consumer,
                                                              std::string topic) {
  LostSchemas schemas;
  CO_TRY(co_await consumer->assign(base::TopicName(std::move(topic)), {}, {}));
  while (!consumer->reached_ends()) {
    auto batch = CO_TRY(co_await consumer->poll(loop->now() + std::chrono::seconds(1)));
    for (record::RecordView record; batch && CO_TRY(batch->next(record));) {
      replay_lost_schema(record, schemas);
    }
  }
  co_return schemas;
}

// These two yield its version.
rt::Task<schema_client::Result<boost::json::value>> add_lost_schema(
    schema_client::Registry* registry, std::string subject, boost::json::object schema) {
  const std::string path = schema_client::subject_path(subject) + "/versions";
  auto added = co_await ask_registry(registry, "POST", path, schema);
  if (!added && added.error().kind == schema_client::ErrorKind::kRefused) {
    schema.erase("version");  // Another schema may have got it since.
    added = co_await ask_registry(registry, "POST", path, schema);
  }
  const boost::json::value version = member_of(CO_TRY(std::move(added)), "version");
  if (schema["deleted"] == true) {
    CO_TRY(co_await ask_registry(registry, "DELETE", path + "/" + shown_value(version)));
  }
  co_return version;
}

rt::Task<schema_client::Result<boost::json::value>> import_lost_schema(
    schema_client::Registry* registry, std::string subject, boost::json::object schema) {
  const auto known = co_await ask_registry(
      registry, "POST", schema_client::subject_path(subject) + "?deleted=true", schema);
  if (known && member_of(*known, "id") == schema["id"]) co_return member_of(*known, "version");
  const std::string path = "/mode/" + schema_client::escaped(subject);
  const auto mode = co_await ask_registry(registry, "GET", path);
  if (!mode && mode.error().kind != schema_client::ErrorKind::kUnknown) co_return mode;
  CO_TRY(co_await ask_registry(registry, "PUT", path + "?force=true",
                               boost::json::object{{"mode", "IMPORT"}}));
  auto version = co_await add_lost_schema(registry, std::move(subject), std::move(schema));
  auto reset =
      co_await ask_registry(registry, mode ? "PUT" : "DELETE", path, mode.value_or(nullptr));
  // In an older registry, the deletion of a subject's last version has taken its mode along.
  if (!reset && reset.error().kind != schema_client::ErrorKind::kUnknown) co_return reset;
  co_return version;
}

struct SchemaImport {
  // First what it refers to, whose version may change.
  rt::Task<> bring_back(SubjectVersion name);

  schema_client::Registry* registry = nullptr;
  bool json = false;
  LostSchemas left;
  std::map<SubjectVersion, boost::json::value> versions;  // null for one that is not back
  boost::json::array imported;
};

rt::Task<> SchemaImport::bring_back(SubjectVersion name) {
  boost::json::object schema = std::move(left.extract(name).mapped());
  versions[name] = nullptr;
  const boost::json::value id = schema["id"];
  const std::string what = "id " + shown_value(id) + " of subject " + printable(name.first);
  if (!schema["references"].is_array()) schema["references"].emplace_array();
  for (boost::json::value& reference : schema["references"].get_array()) {
    const SubjectVersion other = subject_version_of(reference);
    // Also the earlier versions of that subject, so that their order stays.
    while (left.contains(other))
      co_await bring_back(left.lower_bound({other.first, INT64_MIN})->first);
    if (!versions.contains(other)) continue;
    if (versions[other].is_null()) {
      print_error(what + " is not imported, because a schema that it refers to is not");
      co_return;
    }
    reference.get_object()["version"] = versions[other];
  }
  const auto version = co_await import_lost_schema(registry, name.first, std::move(schema));
  if (!version) {
    print_error("the import of " + what + " has failed: " + printable(version.error().message));
    co_return;
  }
  versions[name] = *version;
  imported.push_back(
      boost::json::object{{"subject", name.first}, {"version", *version}, {"id", id}});
  if (!json) std::cout << what << " is version " << shown_value(*version) << "\n";
}

rt::Task<int> run_schema_import(client::Cluster* cluster, const SchemaImportOptions* options) {
  const auto registry = options->registry.open(*cluster);
  if (!registry) {
    print_error(registry.error());
    co_return kExitUsage;
  }
  client::Consumer consumer(*cluster, {.read_committed = true, .awaits_transactions = true});
  auto lost = co_await read_lost_schemas(&(*registry)->loop(), &consumer, options->topic);
  co_await consumer.close();
  if (!lost) co_return failed(lost.error());
  SchemaImport all{
      .registry = registry->get(), .json = options->client.json, .left = std::move(*lost)};
  if (all.left.empty() && !all.json) std::cout << "the topic has no schemas\n";
  while (!all.left.empty()) co_await all.bring_back(all.left.begin()->first);
  if (all.json) print_json(all.imported);
  co_return all.imported.size() == all.versions.size() ? kExitDone : kExitFailed;
}

}  // namespace

void add_schema_import(CLI::App& parent, Action& action) {
  const auto options = std::make_shared<SchemaImportOptions>();
  CLI::App* command =
      add_client_command(parent, "import", "Bring back schemas from another topic, with their ids",
                         options, &run_schema_import, action);
  options->registry.add_to(*command);
  command->add_option("topic", options->topic, "A topic with records of _schemas")->required();
  command->footer(
      "A schema whose version is taken becomes the latest of its subject.\n\n"
      "Example:\n  moldau schema import _schemas.diverged-1");
}

}  // namespace moldau::cmd
