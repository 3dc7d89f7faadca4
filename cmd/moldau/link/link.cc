// moldau link: its command line, and create|alter|pause|resume|delete|forget.
#include "cmd/moldau/link/link.h"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <memory>
#include <utility>

#include "base/base64.h"
#include "base/text.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/profiles.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/link/link_stops.h"
#include "cmd/moldau/usage/value_checks.h"
#include "rt/sleep.h"
#include "security/kerberos_login.h"
#include "security/sasl_messages.h"
#include "survey/units.h"
#include "wire/link_unreadable.h"

namespace moldau::cmd {
namespace {

namespace link_setting = wire::link_setting;
using LinkTask = rt::Task<int> (*)(client::Cluster*, const LinkOptions*);

// How long `create` waits to tell what the link has found.
constexpr base::Duration kFirstRoundTime = std::chrono::seconds(8);
constexpr base::Duration kFirstRoundLook = std::chrono::milliseconds(50);

void add_link_setting(wire::ManageLinkRequest& request, std::string_view name, std::string value) {
  request.settings.emplace_back().name = name;
  request.settings.back().value = std::move(value);
}

void add_link_tls(wire::ManageLinkRequest& request, const rt::TlsSettings& tls) {
  add_link_setting(request, link_setting::kTls, "true");
  if (!tls.check_host) add_link_setting(request, link_setting::kTlsAnyHost, "true");
  if (tls.key_password)
    add_link_setting(request, link_setting::kTlsKeySecret, tls.key_password->reveal());
  const auto add = [&](std::string_view name, const std::optional<rt::TlsStore>& store) {
    if (!store) return;
    add_link_setting(request, name, base::to_base64(store->content.value_or("").reveal()));
    if (!store->password) return;
    add_link_setting(request, std::string(name) + std::string(link_setting::kPassword),
                     store->password->reveal());
  };
  add(link_setting::kTlsTrust, tls.trust);
  add(link_setting::kTlsIdentity, tls.identity);
  add(link_setting::kTlsKey, tls.key);
}

std::expected<void, std::string> add_link_login(wire::ManageLinkRequest& request,
                                                config::Values login) {
  const security::SettingLookup get = lookup_in(login);
  if (!get(link_setting::kMechanisms) && !get(link_setting::kMechanism)) {
    if (!security::mentions_kerberos(get)) {
      return std::unexpected("the source's settings ask for SASL, and name no sasl.mechanism");
    }
    login.emplace(link_setting::kMechanism, security::kKerberosMechanism);
  }
  // The broker says what is wrong with a login.
  const auto kerberos = security::sasl_login_of(get).value_or(security::SaslLogin()).kerberos;
  if (const std::string path = kerberos ? kerberos->who.keytab.value_or("") : ""; !path.empty()) {
    login.emplace(security::kKeytabContentKey,
                  base::to_base64(TRY(read_credential_file(path, "the keytab " + path))));
  }
  for (const auto& [name, value] : login) {
    if (name.starts_with("sasl.")) add_link_setting(request, name, value);
  }
  return {};
}

// The files are read here, and the brokers get what is in them.
std::expected<void, std::string> add_link_security(wire::ManageLinkRequest& request,
                                                   const LinkOptions& options) {
  config::Properties file;
  if (!options.source_config.empty()) file = TRY(read_client_properties(options.source_config));
  const auto wanted = wanted_security(std::move(file), options.source_security);
  if (!wanted) {
    std::string why = wanted.error();
    if (const std::size_t flag = why.find("--"); flag != why.npos) why.insert(flag + 2, "source-");
    return std::unexpected(std::move(why));
  }
  if (const auto& tls = wanted->tls) add_link_tls(request, *tls);
  if (const auto& login = wanted->login) TRY(add_link_login(request, *login));
  return {};
}

std::expected<wire::ManageLinkRequest, std::string> link_creation(const LinkOptions& options) {
  wire::ManageLinkRequest request = options.request(wire::LinkCommand::kCreate);
  config::Values settings = options.settings;
  settings.emplace(link_setting::kMode, options.mode);
  settings.emplace(link_setting::kGroups, ".*");
  if (options.mode == "merge") settings.erase(std::string(link_setting::kGroups));
  if (options.flag) settings.emplace(link_setting::kConflicts, "true");
  for (const auto& [name, value] : settings) {
    if (!value.empty()) add_link_setting(request, name, value);
  }
  TRY(add_link_security(request, options));
  return request;
}

// A setting of TLS or of the login replaces the stored ones that belong with it, even when empty.
std::expected<wire::ManageLinkRequest, std::string> link_alteration(const LinkOptions& options) {
  wire::ManageLinkRequest request = options.request(wire::LinkCommand::kAlter);
  const bool whole = !options.source_config.empty();
  if (whole || options.source_security.tls) add_link_setting(request, link_setting::kTlsTrust, "");
  for (const auto name :
       {link_setting::kTls, link_setting::kTlsIdentity, link_setting::kMechanism}) {
    if (whole) add_link_setting(request, name, "");
  }
  for (const auto& [name, value] : options.settings) add_link_setting(request, name, value);
  TRY(add_link_security(request, options));
  if (!request.settings.empty()) return request;
  return std::unexpected("name what to change, as with --topics; see moldau link alter --help");
}

rt::Task<int> create_link(client::Cluster* cluster, const LinkOptions* options) {
  auto request = link_creation(*options);
  if (!request) {
    print_error(request.error());
    co_return kExitUsage;
  }
  const auto created = co_await client::manage_link(cluster, std::move(*request));
  if (!created) co_return failed(created.error());
  const base::Instant deadline = cluster->loop().now() + kFirstRoundTime;
  for (;;) {
    const auto link = co_await describe_one_link(cluster, options->name, false);
    // Who may create a link need not be able to look at it.
    const bool starting =
        link ? link->state == wire::link_word::kStarting ||
                   std::ranges::count(link->topics, wire::link_word::kStarting,
                                      &wire::DescribeLinksResponse::Topic::state) > 0
             : link.error().code == wire::ErrorCode::kResourceNotFound;
    if (starting && cluster->loop().now() < deadline) {
      co_await rt::sleep_for(cluster->loop(), kFirstRoundLook);
      continue;
    }
    if (options->client.json) {
      print_json(link ? link_document(*link) : boost::json::object{{"name", options->name}});
    } else {
      std::cout << "created link " << escaped(options->name) << "\n";
      if (link) print_link_topics(*link);
      if (link) print_link_access(*link);
    }
    co_return kExitDone;
  }
}

// `done`: "paused link". `about_topics`: said when the command concerns some.
rt::Task<int> change_link(client::Cluster* cluster, const LinkOptions* options,
                          wire::ManageLinkRequest request, std::string done,
                          std::string about_topics) {
  const auto topics = co_await client::manage_link(cluster, std::move(request));
  if (!topics) co_return failed(topics.error());
  if (options->client.json) {
    boost::json::array names;
    for (const base::TopicName& name : *topics) names.emplace_back(name.value());
    print_json(boost::json::object{{"name", options->name}, {"topics", std::move(names)}});
    co_return kExitDone;
  }
  std::cout << done << " " << escaped(options->name) << "\n";
  if (!topics->empty() && !about_topics.empty()) {
    std::cout << base::counted(topics->size(), "topic") << " " << about_topics << "\n";
  }
  co_return kExitDone;
}

rt::Task<int> alter_link(client::Cluster* cluster, const LinkOptions* options) {
  auto request = link_alteration(*options);
  if (!request) {
    print_error(request.error());
    co_return kExitUsage;
  }
  co_return co_await change_link(cluster, options, std::move(*request), "altered link", "");
}

rt::Task<int> pause_link(client::Cluster* cluster, const LinkOptions* options) {
  co_return co_await change_link(cluster, options, options->request(wire::LinkCommand::kPause),
                                 "paused link", "");
}

rt::Task<int> resume_link(client::Cluster* cluster, const LinkOptions* options) {
  if (options->skips_gap) co_return co_await skip_link_gaps(cluster, options);
  wire::ManageLinkRequest request = options->request(wire::LinkCommand::kResume);
  if (options->flag) add_link_setting(request, link_setting::kSkipLost, "true");
  co_return co_await change_link(cluster, options, std::move(request), "resumed link", "");
}

rt::Task<int> delete_link(client::Cluster* cluster, const LinkOptions* options) {
  co_return co_await change_link(
      cluster, options, options->request(wire::LinkCommand::kDelete), "deleted link",
      "will keep all records, and a new link resumes at the end offsets. "
      "Merged topics stay writable.\nMirrors stay read-only until: moldau link failover " +
          escaped(options->name) +
          "\nThat makes writable copies. To replace the source as the writer, add --take-over.");
}

rt::Task<int> encrypt_credentials(client::Cluster* cluster, const LinkOptions* options) {
  co_return co_await change_link(cluster, options, options->request(wire::LinkCommand::kEncrypt),
                                 "encrypted the credentials of link", "");
}

rt::Task<int> decrypt_credentials(client::Cluster* cluster, const LinkOptions* options) {
  co_return co_await change_link(cluster, options, options->request(wire::LinkCommand::kDecrypt),
                                 "decrypted the credentials of link", "");
}

rt::Task<int> forget_cluster(client::Cluster* cluster, const LinkOptions* options) {
  wire::ManageLinkRequest request = options->request(wire::LinkCommand::kForget);
  if (options->name == wire::kForgetUnreadable) {
    co_return co_await change_link(cluster, options, std::move(request), "forgot what was",
                                   "had such settings, and will continue without them.");
  }
  co_return co_await change_link(
      cluster, options, std::move(request), "forgot cluster",
      "had a copy there, and will no longer wait for it.\n"
      "Any that it had fenced take writes here again. If that cluster writes them too, they have "
      "two writers: see moldau link describe there.");
}

rt::Task<int> undelete_topics(client::Cluster* cluster, const LinkOptions* options) {
  co_return co_await change_link(
      cluster, options, options->request(wire::LinkCommand::kUndelete),
      "lifted the deletion for link",
      "will be mirrored if the source has them. If no other cluster writes them, wait for a lag of "
      "0, and make them writable with: moldau link failover " +
          escaped(options->name) + " --topic TOPIC");
}

struct LinkSubcommand {
  CLI::App* command;
  std::shared_ptr<LinkOptions> options;

  void takes_name() const { command->add_option("name", options->name, "The link")->required(); }
  void takes_topics() const {
    command->add_option("--topic,-t", options->topics, "Only this topic; may be repeated")
        ->allow_extra_args(false);
  }
  void takes_wait(const char* help) const {
    command->add_option("--wait", options->wait_seconds, help)
        ->capture_default_str()
        ->check(above_zero());
  }
};

LinkSubcommand add_link_command(CLI::App& link, Action& action, LinkTask task, const char* name,
                                const char* help, const char* footer) {
  const auto options = std::make_shared<LinkOptions>();
  CLI::App* command = add_client_command(link, name, help, options, task, action);
  command->footer(footer);
  return {.command = command, .options = options};
}

void add_source_security(CLI::App& command, LinkOptions& options) {
  const auto add = [&command](const char* name, std::string& into, const char* type,
                              const char* help) {
    return command.add_option(name, into, help)->type_name(type)->group("Security of the source");
  };
  SecurityFlags& flags = options.source_security;
  add("--source-config", options.source_config, "FILE", "A client.properties for the source");
  command.add_flag("--source-tls", flags.tls, "Use TLS, and trust the brokers' system authorities")
      ->group("Security of the source");
  add("--source-tls-ca", flags.authority, "FILE", "Use TLS, and trust these certificates");
  CLI::Option* certificate =
      add("--source-tls-cert", flags.certificate, "FILE", "Use TLS, and show this certificate");
  add("--source-tls-key", flags.key, "FILE", "Its key, if that is in another file")
      ->needs(certificate);
  CLI::Option* user = add("--source-sasl-user", flags.user, "NAME", "Log in as this user");
  user->needs(
      add("--source-sasl-password-file", flags.password_file, "FILE", "Its password")->needs(user));
  add("--source-sasl-mechanism", flags.mechanism, "NAME",
      "SCRAM-SHA-512 (default), SCRAM-SHA-256, PLAIN");
  add("--source-sasl-token-file", flags.token_file, "FILE", "Log in with this OAUTHBEARER token")
      ->excludes(user);
}

void add_link_settings(CLI::App& command, LinkOptions& options) {
  const auto add = [&](const char* flag, std::string_view name, const char* help) {
    const auto take = [&options, name](const std::string& value) {
      std::string plain = survey::plain_value(name, value);
      if (name == link_setting::kBytesPerSecond && plain == "0") plain.clear();
      options.settings[std::string(name)] = std::move(plain);
    };
    command.add_option_function<std::string>(flag, take, help);
  };
  add("--source", link_setting::kSource, "Brokers of the other cluster, host:port,...");
  add("--topics", link_setting::kTopics, "Regular expression for whole topic names");
  add("--groups", link_setting::kGroups,
      "The same for the groups whose offsets a mirror copies; '' for none");
  add("--region", link_setting::kRegion,
      "Where this cluster is, for a source without logins (default: by broker.rack)");
  add("--own-settings", link_setting::kOwnSettings,
      "Topic settings that a mirror does not take over, with commas between");
  add("--copy", link_setting::kCopy,
      "What else a mirror copies: acls, quotas, users, with commas between; '' for none");
  add("--bytes-per-second", link_setting::kBytesPerSecond,
      "The most that the link fetches, such as 10MB; 0 for no limit");
}

void add_link_alter(CLI::App& link, Action& action) {
  const LinkSubcommand alter = add_link_command(
      link, action, &alter_link, "alter", "Change a link's topics, credentials or limit",
      "What you do not name stays. With another source or other TLS settings, give the credentials "
      "again.\n\nExamples:\n"
      "  moldau link alter from-eu --topics 'orders|payments' --bytes-per-second 10MB\n"
      "  moldau link alter from-eu --source-sasl-user london --source-sasl-password-file new.txt");
  alter.takes_name();
  add_link_settings(*alter.command, *alter.options);
  add_source_security(*alter.command, *alter.options);
}

void add_link_create(CLI::App& link, Action& action) {
  const LinkSubcommand create = add_link_command(
      link, action, &create_link, "create", "Have this cluster copy topics from another",
      "Examples:\n"
      "  moldau link create from-kafka --source kafka-1:9092 --mode mirror --topics '.*'\n"
      "  moldau link create us --source us.example.com:9092 --mode merge --topics 'scores|chat'");
  create.takes_name();
  CLI::App& command = *create.command;
  LinkOptions& options = *create.options;
  add_link_settings(command, options);
  command.get_option("--source")->required();
  command.get_option("--topics")->required();
  command.get_option("--groups")->default_str(".*");
  command
      .add_option("--mode", options.mode,
                  "mirror: a read-only copy with the same offsets; merge: written in every region")
      ->check(CLI::IsMember({"mirror", "merge"}))
      ->capture_default_str();
  command.add_flag("--conflicts", options.flag,
                   "Keep the writes that lose in a merged table, in TOPIC.conflicts");
  add_source_security(command, options);
}

void add_link_verify(CLI::App& link, Action& action) {
  const LinkSubcommand verify = add_link_command(
      link, action, &verify_link, "verify", "Compare mirrors and merged topics with their source",
      "It reads all records of both sides, and fails at a difference.\n\n"
      "Example:\n  moldau link verify from-eu --topic orders");
  verify.takes_name();
  verify.takes_topics();
}

void add_link_encryption(CLI::App& link, Action& action) {
  add_link_command(
      link, action, &encrypt_credentials, "encrypt",
      "Encrypt a link's credentials with the brokers' current key",
      "The key is the first one in moldau.links.key.file. Older records of the metadata log keep "
      "what they held.\n\nExample:\n  moldau link encrypt from-eu")
      .takes_name();
  add_link_command(
      link, action, &decrypt_credentials, "decrypt",
      "Store a link's credentials without encryption",
      "Run it for each encrypted link before you unset moldau.links.key.file. The credentials then "
      "lie unencrypted in the metadata log.\n\nExample:\n  moldau link decrypt from-eu")
      .takes_name();
}

void add_link_resumptions(CLI::App& link, Action& action) {
  const LinkSubcommand resume =
      add_link_command(link, action, &resume_link, "resume", "Continue copying",
                       "Examples:\n  moldau link resume from-kafka\n"
                       "  moldau link resume from-kafka --skip-gap --topic orders");
  resume.takes_name();
  CLI::Option* always = resume.command->add_flag(
      "--skip-lost", resume.options->flag,
      "Skip records that the source has deleted, until a resume without this option");
  CLI::Option* once =
      resume.command
          ->add_flag("--skip-gap", resume.options->skips_gap,
                     "Skip the deleted records at which the link has stopped, and no later ones")
          ->excludes(always);
  resume.takes_topics();
  resume.command->get_option("--topic")->needs(once);

  const LinkSubcommand rejoin = add_link_command(
      link, action, &rejoin_link, "rejoin",
      "Continue after the source has lost records that were copied",
      "The link copies again from the offset at which the source diverged. A merged topic keeps "
      "the lost records, and a mirror moves them into TOPIC.diverged-N.\n\n"
      "Example:\n  moldau link rejoin from-eu --topic orders");
  rejoin.takes_name();
  rejoin.takes_topics();
  rejoin.command->add_flag("--accept-loss", rejoin.options->accepts_loss,
                           "Go on in spite of the loss that a refusal has named");
}

void add_link_promotions(CLI::App& link, Action& action) {
  const LinkSubcommand switchover{
      .command = link.add_subcommand("switchover", "Make mirrors writable, and lose nothing"),
      .options = std::make_shared<LinkOptions>()};
  switchover.options->client.add_to(*switchover.command);
  switchover.takes_name();
  switchover.takes_topics();
  switchover.takes_wait("Seconds after which the switchover is cancelled");
  CLI::Option* cancel =
      switchover.command->add_flag("--cancel", switchover.options->flag,
                                   "Cancel a running switchover, and let the source write again");
  switchover.command
      ->add_flag("--dry-run", switchover.options->dry_run,
                 "Only look: what stands against it, and what it would leave out")
      ->excludes(cancel);
  switchover.command
      ->add_flag("--accept-loss", switchover.options->accepts_loss,
                 "Go on without the topics, records, groups or state that a refusal has named")
      ->excludes(cancel);
  switchover.command->footer(
      "Moldau as a source is fenced. Stop the producers of Apache Kafka first. The command is "
      "refused if it would leave anything out.\n\n"
      "Example:\n  moldau link switchover from-kafka --topic orders");
  switchover.command->callback([options = switchover.options, &action] {
    action = [options] { return with_cluster(*options, &switch_over); };
  });

  const LinkSubcommand failover =
      add_link_command(link, action, &fail_over, "failover",
                       "Make mirrors writable without their source, and report the lost records",
                       "Example:\n  moldau link failover from-eu");
  failover.takes_name();
  failover.takes_topics();
  failover.command->add_flag(
      "--latest", failover.options->flag,
      "Keep all that was copied, and do not go back to the cut; transactions may be torn");
  failover.command->add_flag("--take-over", failover.options->takes_over,
                             "Replace the source as the writer although the link is deleted");
  failover.command->add_flag("--accept-loss", failover.options->accepts_loss,
                             "Exit with 0 although more is missing than the link's lag");
  failover.takes_wait("Seconds to wait for the failover");

  const LinkSubcommand rehearsal = add_link_command(
      link, action, &rehearse, "rehearse", "Try applications on writable forks of the mirrors",
      "The forks and their groups are named __rehearsal.NAME. The link keeps copying.\n\n"
      "Examples:\n  moldau link rehearse from-eu\n  moldau link rehearse from-eu --end");
  rehearsal.takes_name();
  rehearsal.takes_topics();
  rehearsal.command
      ->add_flag("--end", rehearsal.options->flag,
                 "Delete all topics and groups of this cluster that are named __rehearsal.*")
      ->excludes("--topic");
}

}  // namespace

wire::ManageLinkRequest LinkOptions::request(wire::LinkCommand command) const {
  wire::ManageLinkRequest asked = client::link_request(command, name);
  for (const std::string& topic : topics) asked.topics.emplace_back(topic);
  asked.accepts_loss = accepts_loss;
  return asked;
}

void add_link(CLI::App& app, Action& action) {
  CLI::App& link = *app.add_subcommand("link", "Mirror or merge topics of other clusters");
  link.require_subcommand(1);
  link.footer(
      "Give each command to the cluster that receives the records.\n\n"
      "Examples:\n"
      "  moldau link create from-kafka --source kafka-1:9092 --mode mirror --topics '.*'\n"
      "  moldau link describe from-kafka\n"
      "  moldau link switchover from-kafka");
  add_link_create(link, action);
  add_link_alter(link, action);
  const LinkSubcommand list =
      add_link_command(link, action, &list_links, "list", "List the links with their lag",
                       "Example:\n  moldau link list --watch");
  list.options->client.add_watch_to(*list.command);
  const LinkSubcommand describe =
      add_link_command(link, action, &show_link, "describe",
                       "Show a link's topics, their lag, and why one has stopped",
                       "Example:\n  moldau link describe from-kafka --partitions");
  describe.takes_name();
  describe.options->client.add_watch_to(*describe.command);
  describe.command->add_flag("--partitions", describe.options->flag, "With each partition");
  add_link_command(link, action, &pause_link, "pause", "Stop copying for now",
                   "Example:\n  moldau link pause from-kafka")
      .takes_name();
  add_link_resumptions(link, action);
  add_link_verify(link, action);
  add_link_promotions(link, action);
  add_link_encryption(link, action);
  add_link_command(link, action, &delete_link, "delete", "Delete a link; its topics stay",
                   "Example:\n  moldau link delete from-kafka")
      .takes_name();
  const LinkSubcommand undelete = add_link_command(
      link, action, &undelete_topics, "undelete",
      "Copy a topic that was deleted here back from its mirror",
      "No link brings such a topic back by itself. It returns as a read-only mirror.\n\n"
      "Example:\n  moldau link undelete from-us --topic orders");
  undelete.takes_name();
  undelete.command->add_option("--topic,-t", undelete.options->topics, "The topic; may be repeated")
      ->allow_extra_args(false)
      ->required();
  const LinkSubcommand forget = add_link_command(
      link, action, &forget_cluster, "forget",
      "Tell this cluster that another one's copies are gone",
      "Topics stop keeping tombstones for that cluster, and its fences are lifted.\n\n"
      "Example:\n  moldau link forget q1Sh-9_ISia_zwGINzRvyQ --topic orders");
  forget.command
      ->add_option("cluster", forget.options->name,
                   "The other cluster's id, from: moldau residency report --all. Or unreadable, "
                   "for the settings of links that stop a topic")
      ->required();
  forget.takes_topics();
}

}  // namespace moldau::cmd
