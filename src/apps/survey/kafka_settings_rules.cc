// What a node of Moldau would refuse or ignore in the settings of one of Apache Kafka.
#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "base/text.h"
#include "config/table.h"
#include "security/sasl_messages.h"
#include "server/login_settings.h"
#include "survey/replace_rules.h"
#include "survey/settings_rules.h"

namespace moldau::survey {
namespace {

std::string lower_case_of(std::string_view text) { return base::lower(base::trim(text)); }

// Without the prefixes of a listener and a mechanism.
std::string_view bare_key(std::string_view key) {
  const auto split = config::split_listener_key(key);
  return split ? split->key : key;
}

Finding start_refusal(RuleName rule, std::string what) {
  return {.gravity = Gravity::kDanger,
          .rule = rule,
          .what = std::move(what),
          .why = "A node of Moldau does not start with these settings.",
          .fix = "change that under Kafka first, with its clients"};
}

// The classes that a value names, and that are not Kafka's own.
std::vector<std::string> plug_ins_of(std::string_view key, std::string_view value) {
  const bool names_classes = key.ends_with(".class") || key.ends_with(".class.name") ||
                             key.ends_with(".reporters") || key.ends_with(".assignors") ||
                             key == "security.providers";
  std::vector<std::string> classes;
  if (!names_classes) return classes;
  for (const auto& name : config::split_list(value)) {
    // An assignor may have a short name.
    if (name.contains('.') && !name.starts_with("org.apache.kafka.")) classes.emplace_back(name);
  }
  return classes;
}

std::optional<Finding> plug_in_finding(const std::string& key, std::string_view value) {
  const std::vector<std::string> classes = plug_ins_of(key, value);
  const std::string_view bare = bare_key(key);
  // Only tiered topics need those of the remote log, and they have a rule of their own.
  if (classes.empty() || bare.starts_with("remote.log.")) return std::nullopt;
  Finding finding =
      start_refusal("java-plug-in", key + " loads the Java class " + some_of(classes));
  if (const auto guard = guard_finding(key, value)) {
    finding.why =
        "Moldau loads no Java classes, and does not start with this one. Without it: " + guard->why;
    finding.fix = guard->fix;
  } else if (bare.starts_with("sasl.") || bare.starts_with("config.providers.") ||
             bare == "authorizer.class.name") {
    finding.why = "Moldau loads no Java classes, and does not start without a way to do this job.";
  } else {
    finding.gravity = Gravity::kWarning;
    finding.why = "Moldau loads no Java classes. It starts, and runs without this one.";
    finding.fix = "make sure that nothing depends on it, and remove the setting";
  }
  return finding;
}

struct Switch {
  std::string_view key;
  Gravity gravity;
  std::string_view why;
  std::string_view fix;
};

// Settings whose value `true` matters. Moldau starts with each.
constexpr std::array<Switch, 5> kSwitches{{
    {"zookeeper.metadata.migration.enable", Gravity::kDanger,
     "Moldau takes no part in the migration from ZooKeeper.", "finalize the migration first"},
    {"transaction.two.phase.commit.enable", Gravity::kDanger,
     "Moldau serves no two-phase commit, so producers that use it fail.",
     "turn it off, if no producer sets it"},
    {"unstable.api.versions.enable", Gravity::kWarning,
     "Moldau serves no request that is under development.", "turn it off, if no client needs it"},
    {"unstable.feature.versions.enable", Gravity::kWarning,
     "Moldau may not read the records of a feature that is under development.",
     "make sure that no such feature is on, and turn it off"},
    {"remote.log.storage.system.enable", Gravity::kWarning,
     "A broker of Moldau ends when a topic of which it has a replica enters Kafka's tier.",
     "turn it off, or let nobody set remote.storage.enable until the last node is replaced"},
}};

std::optional<Finding> value_finding(const std::string& key, std::string_view value) {
  if (auto plug_in = plug_in_finding(key, value)) return plug_in;
  const std::string word = lower_case_of(value);
  const std::string_view bare = bare_key(key);
  if ((bare == "ssl.keystore.type" || bare == "ssl.truststore.type") && word != "pem" &&
      word != "pkcs12" && word != "jks") {
    Finding finding = start_refusal("store-type", key + " is " + std::string(value));
    finding.fix = "convert the store: keytool -importkeystore -deststoretype PKCS12";
    return finding;
  }
  const auto* on = std::ranges::find(kSwitches, key, &Switch::key);
  if (on == kSwitches.end() || word != "true") return std::nullopt;
  return Finding{.gravity = on->gravity,
                 .rule = "not-served",
                 .what = key + " is true",
                 .why = std::string(on->why),
                 .fix = std::string(on->fix)};
}

// Asks the code that starts a listener, with an empty login module in place of each hidden one.
void refused_logins(const config::BrokerConfig& node, Findings& found) {
  bool uses_kerberos = false;
  for (const auto* listeners :
       {&node.network.broker_listeners, &node.network.controller_listeners}) {
    for (const config::Listener& listener : *listeners) {
      if (listener.protocol != config::SecurityProtocol::kSaslPlaintext &&
          listener.protocol != config::SecurityProtocol::kSaslSsl) {
        continue;
      }
      config::Layers layers = node.layers;
      for (const char* mechanism : {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"}) {
        const std::string key = "listener.name." + lower_case_of(listener.name) + "." +
                                lower_case_of(mechanism) + ".sasl.jaas.config";
        layers.dynamic_broker[key] =
            std::string(security::login_module_of(mechanism).value_or("")) + " required;";
      }
      // A file shows this one, and Java takes options there that give a node of Moldau no keytab.
      layers.file.emplace(
          "listener.name." + lower_case_of(listener.name) + ".gssapi.sasl.jaas.config",
          std::string(security::kKerberosLoginModule) +
              " required keyTab=hidden principal=hidden;");
      const auto logins = broker::login_settings_of(layers, {}, listener.name);
      if (logins) {
        uses_kerberos = uses_kerberos || logins->has(security::kKerberosMechanism);
        continue;
      }
      const bool kerberos = broker::is_kerberos_error(logins.error());
      found.push_back(start_refusal(kerberos ? RuleName("kerberos") : RuleName("login-not-served"),
                                    logins.error()));
    }
  }
  if (!uses_kerberos) return;
  found.push_back(
      {.gravity = Gravity::kNote,
       .rule = "kerberos",
       .what = "a listener has Kerberos; its keytab and krb5.conf are not checked",
       .why = "Moldau uses MIT's library in place of Java's, and does not start without it.",
       .fix = "install libgssapi-krb5-2 or krb5-libs there, and try the keytab with kinit -k"});
}

}  // namespace

Findings check_kafka_settings(config::Properties settings) {
  Findings found;
  std::vector<std::string> reported;
  for (const auto& [key, property] : settings.entries()) {
    auto finding = value_finding(key, property.value);
    if (!finding) continue;
    found.push_back(std::move(*finding));
    reported.push_back(key);
  }
  // The checks below end at their first error, and would repeat these.
  for (const std::string& key : reported) settings.erase(key);
  const config::LoadedConfig loaded = config::load(settings);
  std::string ignored;
  for (const config::Problem& problem : loaded.problems) {
    if (problem.kind == config::Problem::Kind::kError) {
      found.push_back(start_refusal("invalid", problem.message));
    } else {
      base::append_listed(ignored, problem.key);
    }
  }
  refused_logins(loaded.config, found);
  if (!ignored.empty()) {
    found.push_back({.gravity = Gravity::kNote,
                     .rule = "no-effect",
                     .what = "Moldau ignores " + ignored,
                     .why = "`moldau check FILE` gives the reason for each.",
                     .fix = "leave them in the file, for the way back"});
  }
  return found;
}

}  // namespace moldau::survey
