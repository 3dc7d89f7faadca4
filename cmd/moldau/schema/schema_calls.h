// What the subcommands of `moldau schema` share: their options, and calls that return JSON.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <boost/json.hpp>

#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/registry_options.h"
#include "cmd/moldau/schema/schema_file.h"

namespace moldau::cmd {

struct SchemaOptions;
// The exit code, or the registry's error.
using SchemaOutcome = schema_client::Result<int>;
using SchemaTask = rt::Task<SchemaOutcome> (*)(schema_client::Registry*, const SchemaOptions*);

struct SchemaOptions {
  ClientOptions client;
  RegistryOptions registry;
  SchemaTask task = nullptr;
  std::optional<std::string> subject;
  std::optional<std::int32_t> version;
  std::optional<std::int32_t> id;
  SchemaFile file;
  bool deleted = false;
  bool permanent = false;
  std::optional<std::string> set;
  bool unset = false;
  bool force = false;

  // "/subjects/S", and the same with "/versions/N" or "/versions/latest".
  [[nodiscard]] std::string subject_path() const;
  [[nodiscard]] std::string version_path() const;
};

struct SchemaCommand {
  CLI::App* app;
  SchemaOptions* options;
  CLI::Option* subject;
};
// With the options of a client, and the subject as its first argument.
SchemaCommand add_schema_command(CLI::App& parent, const char* name, const char* help,
                                 SchemaTask task, Action& action);
// `schema compatibility` and `schema mode`.
void add_schema_settings(CLI::App& parent, Action& action);
void add_schema_import(CLI::App& parent, Action& action);

rt::Task<schema_client::Result<boost::json::value>> ask_registry(schema_client::Registry* registry,
                                                                 const char* method,
                                                                 std::string target,
                                                                 boost::json::value body = {});
// Null when it is missing.
[[nodiscard]] boost::json::value member_of(const boost::json::value& document,
                                           std::string_view name);
// A string without its quotes, safe for a terminal.
[[nodiscard]] std::string shown_value(const boost::json::value& value);

}  // namespace moldau::cmd
