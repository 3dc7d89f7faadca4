// Logins by variables: the JAAS file that KAFKA_OPTS names, and Bitnami's lists of users. Bitnami's
// image has default passwords, which everybody knows; here a password is never made up.
#include <algorithm>
#include <utility>

#include "base/text.h"
#include "config/internal/variable_reader.h"
#include "config/java_options.h"

namespace moldau::config::internal {
namespace {

constexpr std::string_view kJaasFileSetting = "moldau.sasl.jaas.file";
constexpr std::string_view kUsersVariable = "KAFKA_CLIENT_USERS";
constexpr std::string_view kPasswordsVariable = "KAFKA_CLIENT_PASSWORDS";

struct ImageLogin {
  std::string name;
  base::Secret password;
};

// How nodes log in to each other at one kind of listener.
struct NodeLoginVariables {
  std::string_view user;
  std::string_view default_user;
  std::string_view password;
  std::string_view mechanism_key;
};
constexpr NodeLoginVariables kBrokerLogin{"KAFKA_INTER_BROKER_USER", "user",
                                          "KAFKA_INTER_BROKER_PASSWORD",
                                          "sasl.mechanism.inter.broker.protocol"};
constexpr NodeLoginVariables kControllerLogin{"KAFKA_CONTROLLER_USER", "controller_user",
                                              "KAFKA_CONTROLLER_PASSWORD",
                                              "sasl.mechanism.controller.protocol"};

void find_jaas_file(VariableReader& reader) {
  if (reader.properties().contains(kJaasFileSetting)) return;
  if (const std::string path = java_jaas_file(reader.value("KAFKA_OPTS")); !path.empty()) {
    reader.set(kJaasFileSetting, path, "KAFKA_OPTS");
  }
  if (std::ranges::none_of(reader.listeners(), &UsedListener::sasl)) return;
  for (const std::string& folder : bitnami_folders(reader)) {
    const std::string path = folder + "/kafka_jaas.conf";
    if (reader.sources().read_file(path)) {
      reader.set(kJaasFileSetting, path, "KAFKA_MOUNTED_CONF_DIR");
    }
  }
}

std::vector<std::string> words_of_users(std::string text) {
  std::ranges::replace_if(text, [](char c) { return c == ';' || c == ' ' || c == '\n'; }, ',');
  std::vector<std::string> words = split_list(text);
  std::erase(words, "");
  return words;
}

std::vector<ImageLogin> client_logins(VariableReader& reader) {
  const auto passwords = words_of_users(reader.value(kPasswordsVariable));
  auto names = words_of_users(reader.value(kUsersVariable));
  if (names.empty() && !passwords.empty()) names = {"user"};
  if (names.size() != passwords.size()) {
    reader.fail(kUsersVariable,
                "names " + std::to_string(names.size()) + " users, and " +
                    reader.spelling(kPasswordsVariable) + " has " +
                    std::to_string(passwords.size()) +
                    " passwords: give one for each. Commas, semicolons and blanks separate them");
    return {};
  }
  std::vector<ImageLogin> logins;
  for (std::size_t i = 0; i < names.size(); ++i) logins.push_back({names[i], passwords[i]});
  return logins;
}

std::optional<ImageLogin> node_login(const VariableReader& reader, const NodeLoginVariables& of) {
  const std::string name = reader.value(of.user);
  const std::string password = reader.value(of.password);
  if (password.empty()) return std::nullopt;
  return ImageLogin{name.empty() ? std::string(of.default_user) : name, password};
}

std::string jaas_word(std::string_view text) {
  std::string word = "\"";
  for (const char c : text) {
    if (c == '\n' || c == '\r') {
      word += c == '\n' ? "\\n" : "\\r";
      continue;
    }
    if (c == '"' || c == '\\') word += '\\';
    word += c;
  }
  return word + '"';
}

std::string jaas_entry(bool plain, const std::optional<ImageLogin>& own,
                       std::vector<ImageLogin> users) {
  std::string text = "org.apache.kafka.common.security.";
  text += plain ? "plain.PlainLoginModule required" : "scram.ScramLoginModule required";
  if (own) {
    text += " username=" + jaas_word(own->name) + " password=" + jaas_word(own->password.reveal());
    std::erase_if(users, [&](const ImageLogin& user) { return user.name == own->name; });
    users.push_back(*own);
  }
  if (!plain) users.clear();
  for (const ImageLogin& user : users) {
    text += " " + jaas_word("user_" + user.name) + "=" + jaas_word(user.password.reveal());
  }
  return text + ";";
}

void add_first_user(VariableReader& reader, const std::string& mechanism, const ImageLogin& login) {
  if (!mechanism.starts_with("SCRAM-")) return;
  auto& users = reader.applied().first_format.users;
  std::erase_if(users, [&](const FirstUser& user) {
    return user.mechanism == mechanism && user.name == login.name;
  });
  users.push_back({.mechanism = mechanism, .name = login.name, .password = login.password});
}

std::vector<std::string> mechanisms_at(const VariableReader& reader, const UsedListener& listener) {
  const std::string own = reader.setting(listener.key("sasl.enabled.mechanisms"));
  return split_list(own.empty() ? reader.setting("sasl.enabled.mechanisms") : own);
}

void write_jaas(VariableReader& reader, const UsedListener& listener,
                const std::vector<ImageLogin>& clients) {
  const NodeLoginVariables& of = listener.of_controllers ? kControllerLogin : kBrokerLogin;
  const bool of_nodes = listener.of_controllers || listener.between_brokers;
  const auto own = of_nodes ? node_login(reader, of) : std::nullopt;
  if (own && reader.setting(of.mechanism_key).empty()) {
    reader.set(of.mechanism_key, "PLAIN", of.password);
  }
  const std::string used = reader.setting(of.mechanism_key);
  if (own && listener.of_controllers) {
    reader.set(listener.key("sasl.enabled.mechanisms"), used, of.password);
  }
  for (const std::string& mechanism : mechanisms_at(reader, listener)) {
    const bool plain = mechanism == "PLAIN";
    const std::string key = listener.key(base::lower(mechanism) + ".sasl.jaas.config");
    if (!plain && !mechanism.starts_with("SCRAM-")) continue;
    const bool needs_own = of_nodes && (used.empty() || used == mechanism);
    if (own || (!needs_own && !listener.of_controllers && !clients.empty())) {
      const auto users = listener.of_controllers ? std::vector<ImageLogin>() : clients;
      reader.set(key, jaas_entry(plain, own, users), own ? of.password : kUsersVariable);
    } else if (!reader.properties().contains(key) && (needs_own || plain)) {
      reader.applied().hints.push_back(
          (needs_own ? std::string(of.password)
                     : "KAFKA_CLIENT_USERS with KAFKA_CLIENT_PASSWORDS") +
          " is not set, and there is no default password: the listener " + listener.name +
          " needs it for " + mechanism);
      return;
    }
  }
}

}  // namespace

void apply_login_variables(VariableReader& reader) {
  find_jaas_file(reader);
  std::vector<UsedListener> listeners = reader.listeners();
  std::erase_if(listeners, [](const UsedListener& each) { return !each.sasl; });
  std::vector<std::string_view> given{kUsersVariable, kPasswordsVariable, kBrokerLogin.password,
                                      kControllerLogin.password};
  std::erase_if(given, [&](std::string_view each) { return reader.value(each).empty(); });
  // A controller stores the users of the brokers' listeners.
  if (listeners.empty() && reader.has_role("broker")) {
    for (const std::string_view each : given) {
      reader.warn(each, "has no effect: no listener has SASL, so clients need no login");
    }
    return;
  }
  const bool has_jaas = reader.properties().contains(kJaasFileSetting) ||
                        reader.properties().contains("sasl.jaas.config");
  const auto source = reader.applied().variables.find("listeners");
  const bool of_bitnami =
      source != reader.applied().variables.end() && source->second.starts_with("KAFKA_CFG_");
  if (given.empty() && (!of_bitnami || has_jaas || listeners.empty())) return;
  if (reader.setting("sasl.enabled.mechanisms").empty()) {
    reader.properties().set("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
  }
  const std::vector<ImageLogin> clients = client_logins(reader);
  if (has_jaas) {
    reader.applied().hints.push_back(reader.spelling(given.front()) +
                                     " counts only for SCRAM in a new cluster: the JAAS file or "
                                     "sasl.jaas.config has the other passwords");
  } else {
    for (const UsedListener& listener : listeners) write_jaas(reader, listener, clients);
  }
  listeners.emplace_back();  // stands for the mechanisms of all listeners
  for (const UsedListener& listener : listeners) {
    for (const std::string& mechanism : mechanisms_at(reader, listener)) {
      for (const ImageLogin& client : clients) add_first_user(reader, mechanism, client);
    }
  }
  for (const NodeLoginVariables& of : {kBrokerLogin, kControllerLogin}) {
    if (const auto login = node_login(reader, of)) {
      add_first_user(reader, reader.setting(of.mechanism_key), *login);
    }
  }
}

}  // namespace moldau::config::internal
