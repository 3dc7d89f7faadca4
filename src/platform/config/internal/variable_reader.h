// VariableReader is what the parts of apply_environment() share: the values of the images'
// variables under their first names, and the settings as far as they are known.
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
  // The arguments outlive it.
  VariableReader(const ProviderSources& sources, Properties& properties,
                 AppliedEnvironment& applied);

  [[nodiscard]] const ProviderSources& sources() const { return *sources_; }
  [[nodiscard]] Properties& properties() const { return *properties_; }
  [[nodiscard]] AppliedEnvironment& applied() const { return *applied_; }

  // Of a variable of the table; empty when it is not set.
  [[nodiscard]] std::string value(std::string_view variable) const;
  // The name under which the user has set it.
  [[nodiscard]] std::string spelling(std::string_view variable) const;
  // Of a key, without blanks around it; empty when it is not set.
  [[nodiscard]] std::string setting(std::string_view key) const;
  [[nodiscard]] bool is_from_variable(std::string_view key) const;
  [[nodiscard]] bool has_role(std::string_view role) const;
  // Those that the node binds, and that of the controllers, which it dials.
  [[nodiscard]] std::vector<UsedListener> listeners() const;

  // Replaces the file's value, but not that of another variable.
  void set(std::string_view key, std::string_view value, std::string_view variable);
  // The text of a file that the variable leads to; an error if there is none.
  std::optional<std::string> read(const std::string& path, std::string_view variable);
  // `clause` follows the variable's name.
  void fail(std::string_view variable, const std::string& clause);
  void warn(std::string_view variable, const std::string& clause);

 private:
  const ProviderSources* sources_;
  Properties* properties_;
  AppliedEnvironment* applied_;
  Values values_;
  Values spellings_;
};

[[nodiscard]] std::string in_lower_case(std::string_view text);
// Of NAME://host:port or NAME:PROTOCOL, in lower case.
[[nodiscard]] std::string listener_name_of(std::string_view entry);
// As a shell reads a file into a variable.
[[nodiscard]] std::string without_last_newlines(std::string text);
// Bitnami's folders of mounted settings, the strongest first.
[[nodiscard]] std::vector<std::string> bitnami_folders(const VariableReader& reader);

// KAFKA_TLS_<LISTENER>_CLIENT_AUTH.
[[nodiscard]] bool is_client_auth_of_listener(std::string_view variable);
// Whether the settings name one controller, on loopback.
[[nodiscard]] bool is_for_lone_node(const VariableReader& reader);

// In this order: the cluster's part settles the listeners. `was_alone` is is_for_lone_node() before
// any variable was applied.
void apply_cluster_variables(VariableReader& reader, bool was_alone);
void apply_tls_variables(VariableReader& reader);
void apply_login_variables(VariableReader& reader);

}  // namespace moldau::config::internal
