// moldau user list|set|delete: the users that log in with SCRAM. A password is never an argument,
// where other users of the machine could read it, and it never leaves this process.
#include <array>
#include <iostream>
#include <memory>
#include <termios.h>
#include <unistd.h>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text_file.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "security/scram.h"
#include "survey/access.h"
#include "wire/describe_user_scram_credentials_request.h"
#include "wire/describe_user_scram_credentials_response.h"
#include "wire/plain_users.h"

namespace moldau::cmd {
namespace {

using security::ScramMechanism;
using ScramUser = wire::DescribeUserScramCredentialsResponse::DescribeUserScramCredentialsResult;

struct UserOptions {
  ClientOptions client;
  std::string name;
  std::string only;  // "256" or "512"; empty: both
  std::int32_t iterations = security::kScramIterationsMin;
  bool generate = false;

  [[nodiscard]] bool concerns(ScramMechanism mechanism) const {
    return security::scram_name(mechanism).ends_with(only);
  }
};

rt::Task<client::ClientResult<std::vector<ScramUser>>> scram_users(client::Cluster* cluster) {
  auto response = CO_TRY(co_await cluster->call_any<wire::DescribeUserScramCredentialsResponse>(
      wire::DescribeUserScramCredentialsRequest(), cluster->default_deadline()));
  if (response.error_code != wire::ErrorCode::kNone) {
    co_return survey::user_refusal("cannot read the users", response.error_code,
                                   response.error_message);
  }
  co_return std::move(response.results);
}

void warn_of_plain_passwords(const std::vector<wire::PlainUser>& users) {
  for (const wire::PlainUser& user : users) {
    print_error(fmt::format(
        "the PLAIN password of {0} on listener {1} stays valid. To end it, remove the option "
        "user_{0} from {2}, on every node that has it; with the last user, also remove PLAIN from "
        "sasl.enabled.mechanisms. A changed file needs a restart of its node.",
        printable(user.name), printable(user.listener), printable(user.source)));
  }
}

rt::Task<int> list_users(client::Cluster* cluster, const UserOptions* options) {
  const auto users = co_await scram_users(cluster);
  if (!users) co_return failed(users.error());
  Table table({"USER", "MECHANISM", ">ITERATIONS"});
  boost::json::array documents;
  for (const ScramUser& user : *users) {
    for (const auto& info : user.credential_infos) {
      const auto known = security::scram_numbered(info.mechanism);
      const std::string mechanism(known ? security::scram_name(*known) : "unknown");
      table.add({user.user, mechanism, std::to_string(info.iterations)});
      documents.push_back(boost::json::object{
          {"user", user.user}, {"mechanism", mechanism}, {"iterations", info.iterations}});
    }
  }
  if (options->client.json) {
    print_json(documents);
    co_return kExitDone;
  }
  if (users->empty()) {
    std::cout << "No SCRAM users: `moldau user set alice` adds one.\n";
  } else {
    table.print();
  }
  const std::vector<wire::PlainUser> plain = co_await survey::plain_users(cluster, "");
  if (plain.empty()) co_return kExitDone;
  std::cout << "\nThe broker that was asked also has these users, which `moldau user` does not "
               "change:\n";
  Table others({"PLAIN USER", "LISTENER", "FROM"});
  for (const wire::PlainUser& user : plain) others.add({user.name, user.listener, user.source});
  others.print();
  co_return kExitDone;
}

std::expected<std::string, std::string> hidden_line(std::string_view prompt) {
  termios before{};
  const bool terminal = tcgetattr(STDIN_FILENO, &before) == 0;
  if (terminal) {
    termios silent = before;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    tcsetattr(STDIN_FILENO, TCSANOW, &silent);
    std::cerr << prompt << std::flush;
  }
  std::string line;
  base::TextDecoder decoder(base::TextRule::kNoZero);
  std::expected<void, std::string> decoded;
  for (char byte = 0; decoded && std::cin && !line.ends_with('\n');) {
    const bool ended = !std::cin.get(byte);
    decoded = decoder.append({&byte, ended ? 0UZ : 1UZ}, ended, line);
  }
  if (terminal) {
    tcsetattr(STDIN_FILENO, TCSANOW, &before);
    std::cerr << "\n";
  }
  if (!decoded) return std::unexpected("the password " + decoded.error());
  if (line.ends_with('\n')) line.pop_back();
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

std::expected<std::string, std::string> new_password() {
  std::string password = TRY(hidden_line("New password: "));
  if (password.empty()) {
    return std::unexpected(
        "the password is empty: type it, give it as the first line of standard input, or use "
        "--generate");
  }
  if (is_terminal(STDIN_FILENO) && hidden_line("Again: ") != password) {
    return std::unexpected("the two passwords differ; nothing was changed");
  }
  return password;
}

std::string random_scram_bytes(rt::Loop& loop) {
  std::array<std::byte, security::kScramRandomBytes> bytes{};
  loop.fill_random(bytes);
  return std::string(base::as_text(bytes));
}

void report_user(const UserOptions& options, std::string_view done,
                 const std::vector<ScramMechanism>& mechanisms, const std::string& generated,
                 const std::vector<wire::PlainUser>& plain) {
  boost::json::array names;
  for (const ScramMechanism mechanism : mechanisms) {
    names.emplace_back(security::scram_name(mechanism));
    if (options.client.json) continue;
    std::cout << done << " the " << security::scram_name(mechanism) << " password of "
              << printable(options.name) << "\n";
  }
  if (options.client.json) {
    boost::json::object document{{"user", options.name}, {"mechanisms", std::move(names)}};
    if (!generated.empty()) document["password"] = generated;
    boost::json::array staying;
    for (const wire::PlainUser& user : plain) {
      staying.push_back(boost::json::object{{"listener", user.listener}, {"source", user.source}});
    }
    if (!staying.empty()) document["plain"] = std::move(staying);
    print_json(document);
    return;
  }
  if (!generated.empty()) std::cout << "password: " << generated << "\n";
  warn_of_plain_passwords(plain);
}

rt::Task<int> set_user(client::Cluster* cluster, const UserOptions* options) {
  const auto password = options->generate
                            ? base::to_hex(base::as_bytes(random_scram_bytes(cluster->loop())))
                            : new_password();
  if (!password) {
    print_error(password.error());
    co_return kExitUsage;
  }
  // First: the caller may be changing its own password.
  const std::vector<wire::PlainUser> plain = co_await survey::plain_users(cluster, options->name);
  std::vector<ScramMechanism> done;
  int status = kExitDone;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    if (!options->concerns(mechanism)) continue;
    const auto changed = co_await survey::set_scram_password(
        cluster, options->name, mechanism, base::Secret(*password), options->iterations);
    if (changed) {
      done.push_back(mechanism);
    } else {
      status = failed(changed.error());
      // A full cluster refuses a further mechanism, but replaces the password of the other.
      if (changed.error().code != wire::ErrorCode::kPolicyViolation) break;
    }
  }
  if (!done.empty()) report_user(*options, "set", done, options->generate ? *password : "", plain);
  co_return status;
}

rt::Task<int> delete_user(client::Cluster* cluster, const UserOptions* options) {
  const std::vector<wire::PlainUser> plain = co_await survey::plain_users(cluster, options->name);
  std::vector<ScramMechanism> done;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    if (!options->concerns(mechanism)) continue;
    const auto had = co_await survey::delete_scram_password(cluster, options->name, mechanism);
    if (!had) co_return failed(had.error());
    if (*had) done.push_back(mechanism);
  }
  if (done.empty()) {
    print_error("user " + options->name + " has no such SCRAM password; see `moldau user list`");
    warn_of_plain_passwords(plain);
    co_return kExitFailed;
  }
  report_user(*options, "deleted", done, "", plain);
  co_return kExitDone;
}

void add_user_name(CLI::App& command, UserOptions& options) {
  command.add_option("name", options.name, "The user, whose principal is User:NAME")->required();
  command
      .add_option("--scram", options.only, "Only SCRAM-SHA-256 or SCRAM-SHA-512 (default: both)")
      ->check(CLI::IsMember({"256", "512"}));
}

}  // namespace

void add_user(CLI::App& app, Action& action) {
  CLI::App* user = app.add_subcommand("user", "The users that log in with SCRAM");
  user->require_subcommand(1);
  user->footer(
      "Examples:\n"
      "  moldau user set alice\n"
      "  moldau user list\n"
      "  moldau user delete alice");

  CLI::App* command = add_client_command(*user, "list", "Show the users and their mechanisms",
                                         std::make_shared<UserOptions>(), &list_users, action);
  command->footer("Example:\n  moldau user list --json");

  auto set = std::make_shared<UserOptions>();
  command =
      add_client_command(*user, "set", "Add a user, or change a password", set, &set_user, action);
  add_user_name(*command, *set);
  command->add_flag("--generate", set->generate, "Make a random password, and print it");
  command->add_option("--iterations", set->iterations, "How often the password is hashed")
      ->check(CLI::Range(security::kScramIterationsMin, security::kScramIterationsMax));
  command->footer(
      "The password is asked for, or is the first line of standard input.\n\n"
      "Examples:\n"
      "  moldau user set alice < password.txt\n"
      "  moldau user set billing --generate");

  auto gone = std::make_shared<UserOptions>();
  command = add_client_command(*user, "delete",
                               "Delete a user's passwords and delegation tokens; its ACLs stay",
                               gone, &delete_user, action);
  add_user_name(*command, *gone);
  command->footer("Example:\n  moldau user delete alice");
}

}  // namespace moldau::cmd
