// moldau: a Kafka node and the tools around it, in one binary.
#include <algorithm>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/usage/command_tree.h"
#include "cmd/moldau/usage/command_words.h"
#include "cmd/moldau/usage/completion.h"
#include "cmd/moldau/usage/help.h"
#include "cmd/moldau/usage/usage_error.h"
#include "config/java_options.h"

namespace moldau::cmd {
namespace {

struct TopCommand {
  std::string_view name;
  void (*add)(CLI::App&, Action&);
};

// In the order of the help.
constexpr TopCommand kTopCommands[] = {
    {"start", add_start},       {"edge", add_edge},
    {"storage", add_storage},   {"topic", add_topic},
    {"group", add_group},       {"txn", add_txn},
    {"produce", add_produce},   {"consume", add_consume},
    {"get", add_get},           {"schema", add_schema},
    {"logs", add_logs},         {"sql", add_sql},
    {"config", add_config},     {"quota", add_quota},
    {"user", add_user},         {"acl", add_acl},
    {"security", add_security}, {"cluster", add_cluster},
    {"link", add_link},         {"residency", add_residency},
    {"tier", add_tier},         {"quorum", add_quorum},
    {"metrics", add_metrics},   {"check", add_check},
    {"log", add_log},           {"bench", add_bench},
    {"sim", add_sim},           {"completion", add_completion},
    {"version", add_version},
};

// Only the command that `first_word` names, or else all. Declaring the options of all commands
// would be half of a short command's CPU time.
void add_top_commands(CLI::App& app, Action& action, std::string_view first_word) {
  const bool is_known = std::ranges::count(kTopCommands, first_word, &TopCommand::name) > 0;
  for (const TopCommand& command : kTopCommands) {
    if (!is_known || command.name == first_word) command.add(app, action);
  }
}

// Hidden: parses the words that follow and runs nothing, to test the commands that messages name.
constexpr std::string_view kParseCommand = "__parse";

// Spellings from other tools. `moldau --config FILE` (or -c) is `moldau start --config FILE`, for
// harnesses that start Kafka that way.
std::vector<const char*> usual_spelling(int argc, char** argv) {
  std::vector<const char*> arguments(argv, argv + argc);
  const std::string_view first = argc > 1 ? argv[1] : "";
  if (first == "-c" || first == "--config" || first.starts_with("--config=")) {
    arguments.insert(arguments.begin() + 1, "start");
  } else if (first == "--version") {
    arguments[1] = "version";
  } else if (first == "help") {
    arguments.erase(arguments.begin() + 1);
    arguments.push_back("--help");
  }
  return arguments;
}

void unmark_values(CLI::App& command) {
  const auto unmark = [](std::string& value) {
    if (value.ends_with('\0')) value.pop_back();
    return std::string();
  };
  for (CLI::Option* option : command.get_options()) option->transform(CLI::Validator(unmark, ""));
  for (CLI::App* inner : command.get_subcommands({})) unmark_values(*inner);
}

bool takes_keys(const std::vector<const char*>& arguments) {
  const std::string_view first = arguments.size() > 1 ? arguments[1] : "";
  const auto is_erase = [](std::string_view word) { return word == "erase"; };
  return first == "get" || (first == "topic" && std::ranges::any_of(arguments, is_erase));
}

// CLI11 would take the key "-hQ3x" for -h, print the help, and exit with 0.
void refuse_key_that_asks_for_help(const std::vector<const char*>& arguments) {
  for (const std::string_view word : arguments) {
    if (word == "--") return;
    if (!word.starts_with("-h") || word == "-h") continue;
    throw CLI::ValidationError(std::string(word) +
                               " is no option. If it is a key, put -- before the first key");
  }
}

// CLI11 takes "[a,b]" for the two values a and b, and "++" for the end of a command. But they may
// be keys. So it gets such words with a zero byte behind them, which no argument can have. Scripts
// may give lists to the other commands in that way.
void parse_as_written(CLI::App& app, const std::vector<const char*>& arguments) {
  std::vector<std::string> reversed(arguments.rbegin(), arguments.rend() - 1);
  bool marked = false;
  for (std::string& word : reversed) {
    if (!takes_keys(arguments) || (word != "++" && !word.ends_with(']'))) continue;
    word += '\0';
    marked = true;
  }
  if (marked) unmark_values(app);
  app.name(arguments.front());
  try {
    app.parse(reversed);
  } catch (const CLI::CallForHelp&) {
    if (takes_keys(arguments)) refuse_key_that_asks_for_help(arguments);
    throw;
  }
}

// With their aliases.
std::vector<std::string_view> top_command_names(const CLI::App& app) {
  std::vector<std::string_view> names;
  for (const CLI::App* command : commands_of(app)) {
    names.emplace_back(command->get_name());
    names.insert(names.end(), command->get_aliases().begin(), command->get_aliases().end());
  }
  return names;
}

// The words behind `help`, up to the first option.
std::vector<std::string> words_for_help(int argc, char** argv) {
  std::vector<std::string> words;
  if (argc < 2 || argv[1] != std::string_view("help")) return words;
  for (int at = 2; at < argc && argv[at][0] != '-'; ++at) words.emplace_back(argv[at]);
  return words;
}

// Kafka's scripts name krb5.conf to Java, and MIT's library reads only its own variable. Before any
// thread starts.
void pass_on_krb5_conf() {
  const char* options = std::getenv("KAFKA_OPTS");
  if (options == nullptr) return;
  const std::string path = config::java_property(options, "java.security.krb5.conf");
  if (!path.empty()) ::setenv("KRB5_CONFIG", path.c_str(), 0);
}

}  // namespace
}  // namespace moldau::cmd

int main(int argc, char** argv) {
  using namespace moldau::cmd;
  CLI::App app("Moldau: a Kafka-compatible broker in C++, one binary");
  app.require_subcommand(1);
  app.footer(
      "Run `moldau COMMAND --help` or `moldau help COMMAND` for its options and examples.\n"
      "`moldau help manual` lists the pages of the manual. `moldau help` also takes a page, a\n"
      "finding, a setting, a metric or any words, as in `moldau help full disk`.\n"
      "`moldau --config FILE` is short for `moldau start --config FILE`.\n\n"
      "First steps:\n"
      "  moldau start --data-dir data\n"
      "  moldau topic create hello --partitions 3\n"
      "  echo world | moldau produce hello\n"
      "  moldau consume hello --from beginning --exit");
  const bool only_parse = argc > 1 && argv[1] == kParseCommand;
  const std::vector<const char*> arguments =
      only_parse ? usual_spelling(argc - 1, argv + 1) : usual_spelling(argc, argv);
  const std::vector<std::string> asked =
      only_parse ? words_for_help(argc - 1, argv + 1) : words_for_help(argc, argv);
  Action action;
  add_top_commands(app, action, arguments.size() > 1 && asked.empty() ? arguments[1] : "");
  if (!find_place(app, asked).stranger.empty()) return print_manual(asked, top_command_names(app));
  if (argc > 1 && argv[1] == kCompleteCommand) {
    return print_candidates(app, {argv + 2, argv + argc});
  }
  if (argc > 1 && argv[1] == kTreeCommand) return print_command_tree(app);
  try {
    parse_as_written(app, arguments);
  } catch (const CLI::Success& help) {
    const int code = app.exit(help);
    if (!asked.empty()) name_related_sections(asked, top_command_names(app));
    return code;
  } catch (const CLI::ParseError& error) {
    print_usage_error(app, {arguments.begin() + 1, arguments.end()}, error);
    return kExitUsage;
  }
  if (only_parse) return kExitDone;
  pass_on_krb5_conf();
  return action ? action() : kExitUsage;
}
