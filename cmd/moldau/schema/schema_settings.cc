// moldau schema compatibility, moldau schema mode: a setting of a subject, or of all.
#include <iostream>

#include "base/result.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/schema/schema_calls.h"

namespace moldau::cmd {
namespace {

// The API reads a level under another name than it writes it.
struct RegistrySetting {
  const char* path;
  const char* written_as;
  const char* read_as;
};
constexpr RegistrySetting kLevelSetting{"/config", "compatibility", "compatibilityLevel"};
constexpr RegistrySetting kModeSetting{"/mode", "mode", "mode"};

template <const RegistrySetting* kSetting>
rt::Task<SchemaOutcome> registry_setting(schema_client::Registry* registry,
                                         const SchemaOptions* options) {
  const std::string path =
      kSetting->path + (options->subject ? "/" + schema_client::escaped(*options->subject) : "");
  if (options->set) {
    boost::json::object body;
    body[kSetting->written_as] = *options->set;
    const std::string target = path + (options->force ? "?force=true" : "");
    CO_TRY(co_await ask_registry(registry, "PUT", target, std::move(body)));
  } else if (options->unset) {
    const auto deleted = co_await ask_registry(registry, "DELETE", path);
    if (!deleted && deleted.error().kind != schema_client::ErrorKind::kUnknown) {
      co_return std::unexpected(deleted.error());
    }
  }
  auto read = co_await ask_registry(registry, "GET", path);
  const bool inherited = read ? member_of(*read, kSetting->read_as).is_null()
                              : read.error().kind == schema_client::ErrorKind::kUnknown;
  if (inherited) read = co_await ask_registry(registry, "GET", kSetting->path);
  const boost::json::value value = member_of(CO_TRY(std::move(read)), kSetting->read_as);
  if (options->client.json) {
    print_json(boost::json::object{{kSetting->written_as, value}, {"inherited", inherited}});
  } else {
    std::cout << shown_value(value) << (inherited ? " (the default of all subjects)" : "") << "\n";
  }
  co_return kExitDone;
}

CLI::Option* add_setting_options(const SchemaCommand& command, std::vector<std::string> values) {
  command.subject->description("The subject (default: the setting for all that have none)");
  CLI::Option* set = command.app->add_option("--set", command.options->set, "Change it")
                         ->transform(CLI::IsMember(std::move(values), CLI::ignore_case));
  command.app->add_flag("--unset", command.options->unset, "Let the subject follow the default")
      ->needs(command.subject)
      ->excludes(set);
  return set;
}

}  // namespace

void add_schema_settings(CLI::App& parent, Action& action) {
  SchemaCommand command =
      add_schema_command(parent, "compatibility", "Show or set which new versions are accepted",
                         &registry_setting<&kLevelSetting>, action);
  add_setting_options(command, {"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE",
                                "FULL", "FULL_TRANSITIVE", "NONE"});
  command.app->footer(
      "Examples:\n"
      "  moldau schema compatibility\n"
      "  moldau schema compatibility orders-value --set full_transitive");

  command = add_schema_command(parent, "mode", "Show or set whether schemas may be added",
                               &registry_setting<&kModeSetting>, action);
  CLI::Option* set = add_setting_options(command, {"READWRITE", "READONLY", "IMPORT"});
  command.app->add_flag("--force", command.options->force, "Set IMPORT although there are schemas")
      ->needs(set);
  command.app->footer(
      "Examples:\n"
      "  moldau schema mode --set readonly\n"
      "  moldau schema mode orders-value --set import");
}

}  // namespace moldau::cmd
