// VariableReader is the state that the parts of apply_environment() share: the values of the
// container images' variables, with aliases resolved to their main names, and the settings as far
// as they are known.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/environment.h"

namespace moldau::config::internal {

struct UsedListener {
  std::string name;  // in lower case, as keys have it
  bool tls = false;
  bool sasl = false;
  bool of_controllers = false;
  bool between_brokers = false;

  [[nodiscard]] std::string key(std::string_view rest) const {
    return "listener.name." + name + "." + std::string(rest);
  }
};

class VariableReader {
 public:
  // The arguments must outlive the reader.
  VariableReader(const ProviderSources& sources, Properties& properties,
                 AppliedEnvironment& applied);

  [[nodiscard]] const ProviderSources& sources() const { return *sources_; }
  [[nodiscard]] Properties& properties() const { return *properties_; }
  [[nodiscard]] AppliedEnvironment& applied() const { return *applied_; }

  // Returns the value of a variable that image_variables() lists; empty if it is not set.
  [[nodiscard]] std::string value(std::string_view variable) const;
  // Returns the name under which the user has set the variable, which may be an alias.
  [[nodiscard]] std::string spelling(std::string_view variable) const;
  // Returns the value of a setting, without blanks around it; empty if it is not set.
  [[nodiscard]] std::string setting(std::string_view key) const;
  [[nodiscard]] bool is_from_variable(std::string_view key) const;
  [[nodiscard]] bool has_role(std::string_view role) const;
  // Returns the listeners that the node binds, and the controller listener to which it connects.
  [[nodiscard]] std::vector<UsedListener> listeners() const;

  // Sets `key` on behalf of `variable`. That replaces a value from the settings file, but not one
  // from another variable.
  void set(std::string_view key, std::string_view value, std::string_view variable);
  // Returns the text of the file at `path`, which `variable` names. If the file cannot be read,
  // records an error and returns nothing.
  std::optional<std::string> read(const std::string& path, std::string_view variable);
  // These record an error or a warning. Its message is the variable's name followed by `clause`.
  void fail(std::string_view variable, const std::string& clause);
  void warn(std::string_view variable, const std::string& clause);

 private:
  const ProviderSources* sources_;
  Properties* properties_;
  AppliedEnvironment* applied_;
  Values values_;
  Values spellings_;
};

// Returns the NAME of NAME://host:port or NAME:PROTOCOL, in lower case.
[[nodiscard]] std::string listener_name_of(std::string_view entry);
// Removes trailing newlines, as a shell does when it reads a file into a variable.
[[nodiscard]] std::string without_last_newlines(std::string text);
// Returns the folders in which Bitnami's image looks for mounted settings, in order of precedence.
[[nodiscard]] std::vector<std::string> bitnami_folders(const VariableReader& reader);

// Reports whether the variable has the form KAFKA_TLS_<LISTENER>_CLIENT_AUTH.
[[nodiscard]] bool is_client_auth_of_listener(std::string_view variable);
// Reports whether the settings name a single controller, on a loopback address.
[[nodiscard]] bool is_for_lone_node(const VariableReader& reader);

// Call these three in this order, because the first determines the listeners. `was_alone` is the
// result of is_for_lone_node() before any variable was applied.
void apply_cluster_variables(VariableReader& reader, bool was_alone);
void apply_tls_variables(VariableReader& reader);
void apply_login_variables(VariableReader& reader);

}  // namespace moldau::config::internal
