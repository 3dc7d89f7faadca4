// moldau schema: the subjects of a schema registry, and their versions.
#include <iostream>
#include <unistd.h>

#include "base/result.h"
#include "base/text.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/schema/schema_calls.h"
#include "cmd/moldau/usage/value_checks.h"
#include "schema_client/stored_schema.h"

namespace moldau::cmd {
namespace {

using schema_client::Registry;

std::string deleted_query(const SchemaOptions& options) {
  return options.deleted ? "?deleted=true" : "";
}

rt::Task<schema_client::Result<boost::json::array>> ask_for_list(Registry* registry,
                                                                 std::string target) {
  boost::json::value list = CO_TRY(co_await ask_registry(registry, "GET", std::move(target)));
  if (list.is_array()) co_return std::move(list.get_array());
  co_return schema_client::fail(schema_client::ErrorKind::kRefused,
                                registry->name() + " responds with no list; is it a registry?");
}

rt::Task<SchemaOutcome> list_schema_versions(Registry* registry, const SchemaOptions* options) {
  const std::string path = options->subject_path() + "/versions";
  const std::string query = deleted_query(*options);
  const boost::json::array versions = CO_TRY(co_await ask_for_list(registry, path + query));
  boost::json::array documents;
  Table table({">VERSION", ">ID", "TYPE", "REFERENCES"});
  for (const boost::json::value& version : versions) {
    const std::string target = path + "/" + schema_client::escaped(shown_value(version)) + query;
    documents.push_back(CO_TRY(co_await ask_registry(registry, "GET", target)));
    const auto stored = CO_TRY(schema_client::parse_stored_schema(json_text(documents.back())));
    const std::string references = base::join(stored.references, " ", [](const auto& each) {
      return each.name + "=" + each.subject + ":" + std::to_string(each.version);
    });
    table.add({std::to_string(stored.version), std::to_string(stored.id),
               std::string(serde::name_of(stored.format)), references.empty() ? "-" : references});
  }
  if (options->client.json) {
    print_json(documents);
  } else {
    table.print();
  }
  co_return kExitDone;
}

rt::Task<SchemaOutcome> list_schemas(Registry* registry, const SchemaOptions* options) {
  if (options->subject) co_return co_await list_schema_versions(registry, options);
  const boost::json::array subjects =
      CO_TRY(co_await ask_for_list(registry, "/subjects" + deleted_query(*options)));
  if (options->client.json) {
    print_json(subjects);
    co_return kExitDone;
  }
  for (const boost::json::value& subject : subjects) std::cout << shown_value(subject) << "\n";
  if (subjects.empty()) print_error("there are no subjects; `moldau schema add` adds one");
  co_return kExitDone;
}

rt::Task<SchemaOutcome> get_schema(Registry* registry, const SchemaOptions* options) {
  if (!options->subject && !options->id) {
    print_error("name a subject, or an id with --id");
    co_return kExitUsage;
  }
  const std::string target = options->id ? schema_client::path_of(*options->id)
                                         : options->version_path() + deleted_query(*options);
  const boost::json::value document = CO_TRY(co_await ask_registry(registry, "GET", target));
  if (options->client.json) {
    print_json(document);
    co_return kExitDone;
  }
  const auto stored = CO_TRY(schema_client::parse_stored_schema(json_text(document)));
  std::string text;
  append_escaped(stored.text, is_terminal(STDOUT_FILENO) ? Escape::kTerminal : Escape::kNone, text);
  std::cout << text << (text.ends_with('\n') ? "" : "\n");
  co_return kExitDone;
}

void print_registrys_warning(const boost::json::value& response) {
  const boost::json::value warning = member_of(response, "warning");
  if (warning.is_string()) print_error("warning: " + shown_value(warning));
}

// Unlike a connector, a person can correct a change that would make readers misread old records.
rt::Task<schema_client::Result<boost::json::value>> post_strictly(Registry* registry,
                                                                  std::string target,
                                                                  boost::json::value body) {
  target += target.contains('?') ? "&strict=true" : "?strict=true";
  co_return co_await ask_registry(registry, "POST", std::move(target), std::move(body));
}

rt::Task<SchemaOutcome> add_schema_version(Registry* registry, const SchemaOptions* options) {
  const auto schema = options->file.body();
  if (!schema) {
    print_error(schema.error());
    co_return kExitUsage;
  }
  boost::json::object body = *schema;
  if (options->id) body["id"] = *options->id;
  if (options->version) body["version"] = *options->version;
  const std::string path = options->subject_path();
  const std::string query = options->file.normalize ? "?normalize=true" : "";
  const boost::json::value added =
      CO_TRY(co_await post_strictly(registry, path + "/versions" + query, std::move(body)));
  print_registrys_warning(added);
  boost::json::value version = member_of(added, "version");
  if (version.is_null()) {
    // Older registries tell only the id. The schema is added, whatever this call says.
    const auto found = co_await ask_registry(registry, "POST", path + query, *schema);
    if (found) version = member_of(*found, "version");
  }
  const std::string subject = options->subject.value_or("");
  const boost::json::value id = member_of(added, "id");
  if (options->client.json) {
    print_json(boost::json::object{{"subject", subject}, {"version", version}, {"id", id}});
  } else {
    std::cout << "subject " << printable(subject) << " has the schema"
              << (version.is_null() ? "" : " as version " + shown_value(version))
              << ", with the id " << shown_value(id) << "\n";
  }
  co_return kExitDone;
}

rt::Task<SchemaOutcome> check_schema(Registry* registry, const SchemaOptions* options) {
  auto body = options->file.body();
  if (!body) {
    print_error(body.error());
    co_return kExitUsage;
  }
  const std::string target =
      "/compatibility" +
      (options->version ? options->version_path() : options->subject_path() + "/versions") +
      "?verbose=true" + (options->file.normalize ? "&normalize=true" : "");
  const boost::json::value verdict =
      CO_TRY(co_await post_strictly(registry, target, std::move(*body)));
  print_registrys_warning(verdict);
  const bool compatible = member_of(verdict, "is_compatible") == true;
  if (options->client.json) {
    print_json(verdict);
  } else {
    std::cout << (compatible ? "compatible" : "not compatible") << "\n";
    if (const boost::json::value reasons = member_of(verdict, "messages"); reasons.is_array()) {
      for (const auto& each : reasons.get_array()) std::cout << "  " << shown_value(each) << "\n";
    }
  }
  co_return compatible ? kExitDone : kExitFailed;
}

rt::Task<SchemaOutcome> delete_schema(Registry* registry, const SchemaOptions* options) {
  // Confluent's codes for a subject and a version that are not deleted softly yet.
  constexpr std::array<std::int64_t, 2> kNotSoftlyDeleted{40'405, 40'407};
  const std::string path = options->version ? options->version_path() : options->subject_path();
  auto deleted = co_await ask_registry(registry, "DELETE",
                                       path + (options->permanent ? "?permanent=true" : ""));
  if (!deleted && std::ranges::count(kNotSoftlyDeleted, deleted.error().code) > 0) {
    deleted.error().message = "nothing is deleted: run this command without --permanent first";
  }
  if (!deleted) co_return std::unexpected(std::move(deleted).error());
  boost::json::array versions;
  if (deleted->is_array()) {
    versions = deleted->get_array();
  } else {
    versions.push_back(*deleted);
  }
  const std::string subject = options->subject.value_or("");
  if (options->client.json) {
    print_json(boost::json::object{
        {"subject", subject}, {"versions", versions}, {"permanent", options->permanent}});
    co_return kExitDone;
  }
  std::cout << "deleted " << base::plural(versions.size(), "version") << " "
            << base::join(versions, ", ", shown_value) << " of subject " << printable(subject)
            << (options->permanent ? " permanently\n" : "; records can still be decoded\n");
  co_return kExitDone;
}

CLI::Option* add_schema_version_option(const SchemaCommand& command, const char* help) {
  return command.app->add_option("--version", command.options->version, help)->check(above_zero());
}

void add_schema_readers(CLI::App& parent, Action& action) {
  SchemaCommand command = add_schema_command(
      parent, "list", "Show the subjects, or the versions of one", &list_schemas, action);
  command.app->add_flag("--deleted", command.options->deleted, "Also what is deleted softly");
  command.app->footer("Examples:\n  moldau schema list\n  moldau schema list orders-value");

  command = add_schema_command(parent, "get", "Print a schema", &get_schema, action);
  add_schema_version_option(command, "This version (default: the latest)")->needs(command.subject);
  command.app->add_option("--id", command.options->id, "The schema with this id")
      ->check(above_zero())
      ->excludes(command.subject);
  command.app->add_flag("--deleted", command.options->deleted, "Also if it is deleted softly");
  command.app->footer("Examples:\n  moldau schema get orders-value\n  moldau schema get --id 7");

  command = add_schema_command(parent, "check", "Tell whether a subject would accept a schema",
                               &check_schema, action);
  command.subject->required();
  command.options->file.add_to(*command.app);
  add_schema_version_option(command, "Compare with this version (default: as the level demands)");
  command.app->footer(
      "The exit code is 1 if it is not compatible.\n\n"
      "Example:\n  moldau schema check orders-value order.avsc");
}

void add_schema_writers(CLI::App& parent, Action& action) {
  SchemaCommand command =
      add_schema_command(parent, "add", "Add a schema to a subject, unless it has it already",
                         &add_schema_version, action);
  command.subject->required();
  command.options->file.add_to(*command.app);
  command.app->add_option("--id", command.options->id, "In the mode IMPORT: its id")
      ->check(above_zero());
  add_schema_version_option(command, "In the mode IMPORT: its version")->needs("--id");
  command.app->footer(
      "Examples:\n"
      "  moldau schema add orders-value order.avsc\n"
      "  moldau schema add bets-value bet.proto --reference money.proto=money:1");

  command = add_schema_command(parent, "delete", "Delete a subject, or one of its versions",
                               &delete_schema, action);
  command.subject->required();
  add_schema_version_option(command, "Only this version");
  command.app->add_flag("--permanent", command.options->permanent,
                        "Forget what is deleted already: its records may become unreadable");
  command.app->footer("Example:\n  moldau schema delete orders-value --version 1");
}

}  // namespace

void add_schema(CLI::App& app, Action& action) {
  CLI::App* schema = app.add_subcommand("schema", "The subjects and schemas of a schema registry");
  schema->require_subcommand(1);
  schema->footer(
      "Examples:\n"
      "  moldau schema add orders-value order.avsc\n"
      "  moldau schema list\n"
      "  moldau schema get orders-value --registry http://localhost:8081");
  add_schema_readers(*schema, action);
  add_schema_writers(*schema, action);
  add_schema_settings(*schema, action);
  add_schema_import(*schema, action);
}

}  // namespace moldau::cmd
