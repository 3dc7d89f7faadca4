// TLS by variables. Apache's and Confluent's images name files of one folder. Bitnami's finds
// stores by their names, and demands client certificates unless it is told otherwise.
#include <algorithm>

#include "base/text.h"
#include "config/image_variables.h"
#include "config/internal/variable_reader.h"

namespace moldau::config::internal {
namespace {

void apply_secrets_folder(VariableReader& reader) {
  for (const ImageVariable& row : image_variables()) {
    const bool is_path = row.use == VariableUse::kSecretsPath;
    const std::string name = reader.value(row.name);
    if (!is_path && row.use != VariableUse::kSecretsText) continue;
    if (name.empty() || reader.is_from_variable(row.target)) continue;
    const std::string path = "/etc/kafka/secrets/" + name;
    if (const auto text = reader.read(path, row.name)) {
      reader.set(row.target, is_path ? path : without_last_newlines(*text), row.name);
    }
  }
}

// Empty when no folder has it.
std::string find_bitnami_store(const VariableReader& reader, const std::string& name) {
  for (const std::string& folder : bitnami_folders(reader)) {
    const std::string path = (folder + "/certs/").append(name);
    if (reader.sources().read_file(path)) return path;
  }
  return {};
}

// Kafka takes a store as a file or as text, never both.
void use_bitnami_store(VariableReader& reader, const std::string& store, const std::string& path,
                       std::string_view text_key, std::string_view variable) {
  if (reader.is_from_variable(store + ".location") || reader.is_from_variable(text_key)) return;
  reader.set(store + ".location", path, variable);
  const bool pem = base::lower(reader.value("KAFKA_TLS_TYPE")) == "pem";
  reader.set(store + ".type", pem ? "PEM" : "JKS", "KAFKA_TLS_TYPE");
}

// False when there is no key in Bitnami's folders.
bool apply_bitnami_stores(VariableReader& reader) {
  constexpr std::string_view kTypeVariable = "KAFKA_TLS_TYPE";
  const std::string type = base::lower(reader.value(kTypeVariable));
  const bool pem = type == "pem";
  const std::string ending = pem ? "pem" : "jks";
  const std::string keys = find_bitnami_store(reader, "kafka.keystore." + ending);
  if (!keys.empty() && !pem && !type.empty() && type != "jks") {
    reader.fail(kTypeVariable, "is " + reader.value(kTypeVariable) + ", and must be JKS or PEM");
  }
  if (!keys.empty() && !pem) {
    use_bitnami_store(reader, "ssl.keystore", keys, "ssl.keystore.key", kTypeVariable);
  } else if (!keys.empty() && !reader.is_from_variable("ssl.keystore.location")) {
    const auto key = reader.read(keys.substr(0, keys.size() - 3) + "key", kTypeVariable);
    reader.properties().erase("ssl.keystore.location");
    reader.set("ssl.keystore.type", "PEM", kTypeVariable);
    reader.set("ssl.keystore.key", key.value_or(""), kTypeVariable);
    reader.set("ssl.keystore.certificate.chain", reader.read(keys, kTypeVariable).value_or(""),
               kTypeVariable);
  }
  constexpr std::string_view kTrustVariable = "KAFKA_TLS_TRUSTSTORE_FILE";
  std::string trust = reader.value(kTrustVariable);
  if (trust.empty()) trust = find_bitnami_store(reader, "kafka.truststore." + ending);
  if (!trust.empty() && !reader.is_from_variable("ssl.truststore.location") &&
      reader.read(trust, kTrustVariable)) {
    use_bitnami_store(reader, "ssl.truststore", trust, "ssl.truststore.certificates",
                      kTrustVariable);
  }
  constexpr std::string_view kPasswordVariable = "KAFKA_CERTIFICATE_PASSWORD";
  if (const std::string password = reader.value(kPasswordVariable); !password.empty()) {
    reader.set("ssl.key.password", password, kPasswordVariable);
    for (const std::string store : {"ssl.keystore", "ssl.truststore"}) {
      if (reader.setting(store + ".location").empty()) continue;
      if (reader.setting(store + ".type") == "PEM") continue;
      reader.set(store + ".password", password, kPasswordVariable);
    }
  }
  return !keys.empty();
}

void set_client_auth(VariableReader& reader, const std::string& key, const std::string& value,
                     const std::string& variable) {
  if (value != "none" && value != "requested" && value != "required") {
    reader.fail(variable, "is " + value + ", and must be none, requested or required");
  } else if (reader.is_from_variable(key) && reader.setting(key) != value) {
    reader.warn(variable, "has no effect: " + reader.applied().variables.at(key) + " wins");
  } else {
    reader.set(key, value, variable);
  }
}

// KAFKA_TLS_CLIENT_AUTH, and KAFKA_TLS_<LISTENER>_CLIENT_AUTH.
void apply_client_auth(VariableReader& reader, const std::vector<UsedListener>& listeners) {
  const std::string of_all = "KAFKA_TLS_CLIENT_AUTH";
  if (const std::string value(base::trim(reader.value(of_all))); !value.empty()) {
    set_client_auth(reader, "ssl.client.auth", value, of_all);
    const auto heeds = [](const UsedListener& each) { return each.tls && !each.sasl; };
    if (value != "none" && std::ranges::none_of(listeners, heeds)) {
      reader.warn(of_all,
                  "has no effect: no listener has the protocol SSL. For one with SASL_SSL, set "
                  "KAFKA_TLS_<LISTENER>_CLIENT_AUTH");
    }
  }
  for (const auto& [variable, value] : reader.sources().environment) {
    if (!is_client_auth_of_listener(variable) || base::trim(value).empty()) continue;
    const auto listener = std::ranges::find_if(listeners, [&](const UsedListener& each) {
      return each.tls && base::lower(variable) == "kafka_tls_" + each.name + "_client_auth";
    });
    if (listener != listeners.end()) {
      set_client_auth(reader, listener->key("ssl.client.auth"), std::string(base::trim(value)),
                      variable);
    } else if (base::trim(value) != "none") {
      reader.warn(variable, "has no effect: the node has no listener of that name with TLS");
    }
  }
}

bool has_key_store(const VariableReader& reader) {
  return std::ranges::any_of(reader.properties().entries(), [](const auto& entry) {
    return entry.first.ends_with("keystore.location") || entry.first.ends_with("keystore.key");
  });
}

// A node that Kafka's own keys describe keeps Kafka's ssl.client.auth, wherever its stores lie.
void apply_bitnami_defaults(VariableReader& reader) {
  constexpr std::string_view kAuthVariable = "KAFKA_TLS_CLIENT_AUTH";
  const bool by_keys = has_key_store(reader) &&
                       std::ranges::none_of(image_variables(), [&](const ImageVariable& row) {
                         return row.use == VariableUse::kTls &&
                                row.name != "ALLOW_PLAINTEXT_LISTENER" &&
                                !reader.value(row.name).empty();
                       });
  if (!apply_bitnami_stores(reader) || !reader.setting("ssl.client.auth").empty()) return;
  if (by_keys) {
    reader.applied().hints.push_back(
        std::string(kAuthVariable) +
        " is not set, and ssl.client.auth keeps Kafka's default: none. Bitnami's image would "
        "demand client certificates; for that, set the variable to required");
  } else {
    reader.set("ssl.client.auth", "required", kAuthVariable);
  }
}

void refuse_open_listeners(VariableReader& reader, const std::vector<UsedListener>& listeners) {
  constexpr std::string_view kVariable = "ALLOW_PLAINTEXT_LISTENER";
  const std::string allowed = base::lower(reader.value(kVariable));
  if (allowed != "no" && allowed != "false" && allowed != "0") return;
  for (const UsedListener& listener : listeners) {
    if (listener.tls || listener.sasl || listener.of_controllers) continue;
    reader.fail(kVariable, "is " + allowed + ", and the listener " + listener.name +
                               " has neither TLS nor SASL: give it one of them");
  }
}

}  // namespace

bool is_client_auth_of_listener(std::string_view variable) {
  return variable.starts_with("KAFKA_TLS_") && variable.ends_with("_CLIENT_AUTH") &&
         variable != "KAFKA_TLS_CLIENT_AUTH";
}

void apply_tls_variables(VariableReader& reader) {
  const std::vector<UsedListener> listeners = reader.listeners();
  refuse_open_listeners(reader, listeners);
  apply_client_auth(reader, listeners);
  // Nodes often share their variables, and only some of them have TLS and its files.
  if (std::ranges::none_of(listeners, &UsedListener::tls)) return;
  apply_secrets_folder(reader);
  apply_bitnami_defaults(reader);
  if (has_key_store(reader)) return;
  if (reader.is_from_variable("listeners") || reader.is_from_variable("advertised.listeners") ||
      !reader.value("KAFKA_TLS_TYPE").empty()) {
    reader.applied().hints.push_back(
        "no variable leads to a key store: name a file of /etc/kafka/secrets in "
        "KAFKA_SSL_KEYSTORE_FILENAME, or put kafka.keystore.jks, or with KAFKA_TLS_TYPE=PEM "
        "kafka.keystore.pem and .key, into " +
        bitnami_folders(reader).front() + "/certs, readable for this user");
  }
}

}  // namespace moldau::config::internal
